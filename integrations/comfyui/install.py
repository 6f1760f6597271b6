"""Installs gsanet and its missing dependencies into the Python of ComfyUI. Installed packages stay as they are.

ComfyUI-Manager runs this file. A plain ``pip install`` would overwrite onnxruntime-gpu and OpenCV's contrib build, and
upgrade NumPy. Other nodes would break.
"""

import subprocess
import sys
import tempfile
from importlib import invalidate_caches, metadata, util
from pathlib import Path

from packaging.requirements import Requirement

FOLDER = Path(__file__).resolve().parent

MODULES = {"onnxruntime": "onnxruntime", "opencv-python-headless": "cv2"}
"""Package -> its module, if other packages install the same module."""


def find_source() -> Path | None:
    """A wheel of gsanet beside this file, or the checkout that contains it."""
    checkout = FOLDER.parent.parent
    return max(FOLDER.glob("gsanet-*.whl"), default=checkout if (checkout / "src" / "gsanet").is_dir() else None)


def installed_version(name: str) -> str | None:
    """Version of a package; None if it is not installed."""
    try:
        return metadata.version(name)
    except metadata.PackageNotFoundError:
        return None


def missing_requirements() -> list[str]:
    """Requirements of gsanet that nothing provides. Prints a line for each installed package that is too old."""
    missing = []
    for requirement in map(Requirement, metadata.requires("gsanet") or ()):
        # ComfyUI has PyTorch and torchvision. With timm, gsanet also uses its GPU.
        extra = "torch" if requirement.name == "timm" else ""
        if requirement.marker and not requirement.marker.evaluate({"extra": extra}):
            continue
        needed, version = f"{requirement.name}{requirement.specifier}", installed_version(requirement.name)
        if version is None and not (requirement.name in MODULES and util.find_spec(MODULES[requirement.name])):
            missing.append(needed)
        elif version is not None and not requirement.specifier.contains(version, prereleases=True):
            print(f"gsanet: {requirement.name} {version} stays. If the node fails, run: pip install '{needed}'")
    return missing


def pip_install(*arguments: str) -> None:
    """Runs pip, or uv in environments without pip."""
    program = ["pip"] if util.find_spec("pip") else ["uv", "pip"]
    if subprocess.run([sys.executable, "-m", *program, "install", *arguments], check=False).returncode:
        sys.exit(f"gsanet: cannot install {arguments[-1]} without changing other packages: see the messages above")
    invalidate_caches()


def main() -> None:
    """Installs gsanet, then what it lacks."""
    if source := find_source():
        pip_install("--no-deps", "--force-reinstall", str(source))
    elif installed_version("gsanet") is None:
        sys.exit(f"gsanet: its source is missing: put its wheel into {FOLDER}, or run this file in its checkout")
    if missing := missing_requirements():
        names = {package.name for package in metadata.distributions() if package.name}
        with tempfile.TemporaryDirectory() as folder:
            pins = Path(folder, "installed.txt")
            pins.write_text("".join(f"{name}=={installed_version(name)}\n" for name in names), encoding="utf-8")
            pip_install("--constraint", str(pins), *missing)


if __name__ == "__main__":
    main()
