"""Installs gsanet and its missing dependencies into the Python of ComfyUI. Installed packages stay as they are.

ComfyUI-Manager runs this file. A plain ``pip install`` would overwrite onnxruntime-gpu and OpenCV's contrib build, and
upgrade NumPy. Other nodes would break.
"""

import shutil
import subprocess
import sys
import tempfile
from importlib import invalidate_caches, metadata, util
from pathlib import Path

from packaging.requirements import Requirement

FOLDER = Path(__file__).resolve().parent

MODULES = {"onnxruntime": "onnxruntime", "opencv-python-headless": "cv2"}
"""Package -> its module, if other packages install the same module."""

BUILD_TOOL = "hatchling>=1.33"
BUILD_PROGRAM = """
import sys
sys.path.insert(0, sys.argv[1])
from hatchling.build import build_wheel
build_wheel(sys.argv[2])
"""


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
            command = subprocess.list2cmdline(install_command())
            print(f'gsanet: {requirement.name} {version} stays. If the node fails, run: {command} "{needed}"')
    return missing


def install_command() -> list[str]:
    """Command that installs packages for this Python: pip, or uv in environments without pip."""
    if util.find_spec("pip"):
        return [sys.executable, "-m", "pip", "install"]
    if util.find_spec("uv"):
        return [sys.executable, "-m", "uv", "pip", "install", "--python", sys.executable]
    if uv := shutil.which("uv"):
        return [uv, "pip", "install", "--python", sys.executable]
    sys.exit(f"gsanet: found neither pip nor uv: run `{sys.executable} -m ensurepip`")


def pip_install(*arguments: str) -> None:
    """Installs wheels only: users of ComfyUI rarely have a compiler."""
    if subprocess.run([*install_command(), "--only-binary", ":all:", *arguments], check=False).returncode:
        beside = " beside the installed packages" if "--constraint" in arguments else ""
        sys.exit(f"gsanet: cannot install {arguments[-1]}{beside}: see the messages above")
    invalidate_caches()


def build_wheel(checkout: Path, folder: Path) -> Path:
    """Builds the wheel of a *checkout* in an empty *folder*.

    pip passes its build tools in PYTHONPATH, which the embedded Python of ComfyUI's portable build ignores.
    """
    pip_install("--target", str(folder / "tools"), BUILD_TOOL)
    command = [sys.executable, "-c", BUILD_PROGRAM, str(folder / "tools"), str(folder)]
    if subprocess.run(command, cwd=checkout, check=False).returncode:
        sys.exit(f"gsanet: cannot build a wheel of {checkout}: see the messages above")
    return next(folder.glob("gsanet-*.whl"))


def main() -> None:
    """Installs gsanet, then what it lacks."""
    if source := find_source():
        with tempfile.TemporaryDirectory() as folder:
            wheel = build_wheel(source, Path(folder)) if source.is_dir() else source
            pip_install("--no-deps", "--force-reinstall", str(wheel))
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
