"""The user's data folder, and files that other accounts cannot read."""

import os
import re
import secrets
from contextlib import suppress
from pathlib import Path

from platformdirs import user_data_path

from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write

_ADVICE = "Set GSANET_DATA to another folder"


def data_folder() -> Path:
    """``GSANET_DATA``, or else ``gsanet`` in the user's data folder."""
    return Path(os.environ.get("GSANET_DATA") or user_data_path("gsanet", appauthor=False)).expanduser().absolute()


def stored_secret(name: str) -> str:
    """The random text in the file with this *name* in the data folder. The first call creates it.

    Raises:
        GsanetError: the data folder cannot be written.
    """
    file = data_folder() / name
    if not re.fullmatch("[0-9a-f]{32}", secret := read_secret(file)):
        write_secret(file, secret := secrets.token_hex(16))
    return secret


def read_secret(file: Path) -> str:
    """The text of a file. It is empty if the file is missing or damaged."""
    with suppress(OSError, ValueError):
        return file.read_text("ascii").strip()
    return ""


def write_secret(file: Path, text: str) -> None:
    """Replace a file atomically. Only its owner can open it, from its creation on.

    Raises:
        GsanetError: the file cannot be written.
    """
    try:
        file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        with atomic_write(file, mode=0o600) as temp:
            temp.write_text(text, "ascii")
    except OSError as error:
        raise GsanetError(f"cannot write {file}: {error.strerror}. {_ADVICE}") from None
    except GsanetError as error:
        raise GsanetError(f"{error}. {_ADVICE}") from None
