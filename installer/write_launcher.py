"""Writes the command ``gsanet.exe`` into the subfolder ``bin`` of a Python for Windows.

pip's own commands hold the absolute path of their Python. This one finds it from any folder.
"""

import io
import sys
import zipfile
from pathlib import Path


def write_launcher(python: Path) -> None:
    """A command is distlib's launcher, a line that names the interpreter, and a ZIP file with the script."""
    launcher = python / "Lib/site-packages/pip/_vendor/distlib/t64.exe"
    with zipfile.ZipFile(script := io.BytesIO(), "w") as archive:
        archive.writestr("__main__.py", "from gsanet.cli.main import main\n\nmain()\n")
    interpreter = b"#!<launcher_dir>\\..\\python.exe -I -X utf8\n"
    (python / "bin").mkdir()
    (python / "bin" / "gsanet.exe").write_bytes(launcher.read_bytes() + interpreter + script.getvalue())


if __name__ == "__main__":
    write_launcher(Path(sys.argv[1]))
