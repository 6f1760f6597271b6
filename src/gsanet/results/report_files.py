"""Writes the files of ``--json``, ``--html`` and ``--report``. They replace only a report of gsanet, of any release."""

import json
import os
import re
from pathlib import Path

from gsanet.migrations.report import migrate_report_fields
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import is_pipe_or_device, write_text
from gsanet.utils.input_files import check_not_input
from gsanet.utils.paths import is_url

EVALUATION_FORMAT = "gsanet-evaluation-1"
"""Value of ``format`` in the JSON of ``evaluate`` and ``score``."""

_FIELDS = {
    "segment": "gsanet begun seconds engine workers counts frames frames_per_second missing clips",
    "prepare": "title root dry_run parts notes",
    "bench": "arguments machine runs stages networks",
    "bench loader": "parts images_per_second images",
}
"""All fields of the other JSON reports, in their order. A file with a further field has work of the user."""

_FIRST_FIELDS = {"format", *(fields.split()[0] for fields in _FIELDS.values())}

_FOOTER = re.compile(rb"<footer>Measured by gsanet [^<]*</footer>")


def check_report_path(path: Path) -> None:
    """Checks that :func:`write_report_file` can write *path*. Commands call it before a long run.

    Raises:
        GsanetError: the file cannot be written, or may not be replaced.
    """
    if is_pipe_or_device(path):
        return
    folder = next(folder for folder in path.absolute().parents if os.access(folder, os.F_OK))
    if is_url(path.as_posix().replace(":/", "://", 1)):  # Path merges the two slashes
        reason = "it must be a file on this machine"
    elif not folder.is_dir():
        reason = f"{folder} is not a folder"
    elif not os.access(folder, os.W_OK | os.X_OK):
        reason = f"{folder} is not writable"
    elif path.is_dir():
        reason = "it is a folder"
    elif path.is_file() and path.stat().st_size and not _is_report(path):
        reason = "it exists and is no report of gsanet, so choose another name"
    else:
        check_not_input(path)
        return
    raise GsanetError(f"cannot write {path}: {reason}")


def write_report_file(path: Path, text: str) -> None:
    """Writes a report atomically, and creates its folder.

    Raises:
        GsanetError: as for :func:`check_report_path`. The run itself may have written a result with this name.
    """
    check_report_path(path)
    write_text(path, text, parents=True)


def _is_report(path: Path) -> bool:
    with path.open("rb") as file:
        start = file.read(100)  # videos and annotations may have gigabytes
    if start.startswith(b"<!doctype html>"):
        return _FOOTER.search(path.read_bytes()) is not None
    if not (first := re.match(rb'\{\s*"(\w+)"', start)) or first[1].decode() not in _FIRST_FIELDS:
        return False
    try:
        values = json.loads(path.read_bytes())
    except ValueError:
        return False
    own_fields = ({*fields.split()} for fields in _FIELDS.values())
    return values.get("format") == EVALUATION_FORMAT or migrate_report_fields(values) in own_fields
