"""Opens the app in the user's browser, and keeps its token from other accounts."""

import os
import sys
import webbrowser
from contextlib import suppress
from html import escape
from pathlib import Path
from threading import Thread

from platformdirs import user_downloads_path

from gsanet.utils.user_data import data_folder, write_secret

_REDIRECT = """<!doctype html>
<meta http-equiv="refresh" content="0; url={address}">
<title>gsanet</title>
<a href="{address}">Open gsanet</a>
"""


def open_browser(address: str) -> None:
    """Open an *address* with a token.

    On Linux, every account can read the command line of the browser. So the browser gets a private file that redirects
    to the address, as with Jupyter. Under WSL, the browser runs in Windows, where that file has another path.
    """
    if sys.platform not in ("win32", "darwin") and "WSL_DISTRO_NAME" not in os.environ:
        write_secret(file := _redirect_file(), _REDIRECT.format(address=escape(address)))
        address = file.as_uri()
    opening = Thread(target=webbrowser.open, args=[address], daemon=True)
    opening.start()
    opening.join(10)  # with the variable BROWSER, it lasts until the browser ends


def remove_redirect_file() -> None:
    """Delete the file of :func:`open_browser`."""
    with suppress(OSError):
        _redirect_file().unlink()


def _redirect_file() -> Path:
    """Browsers from Snap and Flatpak cannot read ``~/.local``, but they can read the folder for downloads."""
    folder, downloads = data_folder(), user_downloads_path()
    is_hidden = folder.is_relative_to(Path.home() / ".local")
    return (downloads if is_hidden and downloads.is_dir() else folder) / ".gsanet-open.html"
