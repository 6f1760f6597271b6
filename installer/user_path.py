"""Adds the command ``gsanet`` to the PATH of the user, or removes it: ``python user_path.py add|remove``.

NSIS cuts strings at 1024 characters, so it would damage a long PATH.
"""

import sys
import winreg
from pathlib import Path

folder = str(Path(sys.executable).with_name("bin"))
with winreg.CreateKey(winreg.HKEY_CURRENT_USER, "Environment") as key:
    try:
        path, kind = winreg.QueryValueEx(key, "Path")
    except FileNotFoundError:
        path, kind = "", winreg.REG_EXPAND_SZ
    others = [entry for entry in path.split(";") if entry and entry.lower() != folder.lower()]
    winreg.SetValueEx(key, "Path", 0, kind, ";".join([*others, folder] if sys.argv[1] == "add" else others))
