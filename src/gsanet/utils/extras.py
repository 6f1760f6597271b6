"""Says how to install a package, or an optional part of gsanet. All such advice comes from here."""

import re
import sys
from contextlib import suppress
from importlib.util import find_spec
from pathlib import Path

from gsanet.utils.shell import quote_argument


def install_hint(extra: str) -> str:
    """The end of a message. gsanet is in no package index, so its name could install the package of a stranger."""
    return package_hint(f'".[{extra}]"') + " in a checkout of gsanet"  # cmd.exe keeps single quotes


def package_hint(arguments: str) -> str:
    """The end of a message: the command that runs ``pip install`` with these *arguments* for this Python.

    A plain ``pip`` belongs to another Python after pipx, uv or the installer for Windows. Environments of uv lack pip.
    """
    path = re.sub(r"pythonw\.exe$", "python.exe", sys.executable or "python")  # pythonw prints nothing
    python, has_pip = quote_argument(path), find_spec("pip") is not None
    if not has_pip and _is_made_by_uv():
        return f"run `uv pip install {arguments} --python {python}`"
    first = "" if has_pip else f"`{python} -m ensurepip`, then "
    shell = " (PowerShell needs & before it)" if python != path and sys.platform == "win32" else ""
    return f"run {first}`{python} -m pip install {arguments}`{shell}"


def _is_made_by_uv() -> bool:
    with suppress(OSError):
        return re.search(rb"(?m)^uv *=", Path(sys.prefix, "pyvenv.cfg").read_bytes()) is not None
    return False
