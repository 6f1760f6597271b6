"""Reads and writes ``summary.json``, and compares a source with the one that it names."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from gsanet.segment.matting.network import NONE, matting_name, open_matting
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import write_text
from gsanet.utils.text_files import FileFormatError, parse_json
from gsanet.video.inputs.clip_spec import ClipSpec
from gsanet.video.inputs.file_kinds import SUMMARY
from gsanet.video.inputs.fingerprint import hash_files, same_source, source_fingerprint
from gsanet.weights.packaged import MATTING_FILES


def read_summary(folder: Path) -> dict[str, Any] | None:
    """The summary of the results in *folder*; None if it was not made by gsanet.

    Raises:
        GsanetError: the file is damaged.
    """
    file = folder / SUMMARY
    try:
        return parse_summary(file.read_bytes(), str(file)) if file.is_file() else None
    except FileFormatError as error:
        raise GsanetError(f"{error}: repair it, or move its folder away") from None


def parse_summary(text: bytes, name: str) -> dict[str, Any] | None:
    """The summary in the file with this *name*; None if it was not made by gsanet.

    Raises:
        FileFormatError: it is not JSON.
    """
    summary = parse_json(text, name)
    return summary if isinstance(summary, dict) and "versions" in summary else None


def write_summary(folder: Path, summary: Mapping[str, Any]) -> None:
    """Writes the summary of the results in *folder*."""
    write_text(folder / SUMMARY, json.dumps(summary, indent=2) + "\n")


def matting_hash(chosen: str | None, free_weights: bool) -> str | None:
    """Name or hash of the matting network. A wrong file raises a GsanetError, before the clip is segmented."""
    if (name := matting_name(chosen, free_weights)) in (*MATTING_FILES, NONE):
        return name
    open_matting(name, "cpu")
    return hash_files([Path(name)])


def source_mismatch(clip: ClipSpec, folder: str, summary: Mapping[str, Any]) -> str | None:
    """Error message if existing results do not belong to this clip, otherwise None."""
    if clip.is_stream and clip.kind != "address":
        return (
            f"cannot resume {clip.display_name}: it can be read only once. Choose another --out, or use --overwrite to "
            f"replace {folder}"
        )
    stored, current = summary.get("source_facts"), source_fingerprint(clip)
    if stored:
        is_same = same_source(stored, current)
    else:  # early summaries only store the path, which changes if the clip or the working directory moves
        path, stored_path = clip.path or Path(), Path(str(summary.get("source")))
        has_moved = stored_path.name == path.name and not stored_path.exists()
        is_same = has_moved or stored_path.resolve() == path.resolve()
    if is_same:
        return None
    if stored and stored.get("path") == current.get("path"):
        return f"{clip.display_name} has changed since it was segmented into {folder}: --overwrite segments it again"
    return (
        f"{folder} holds the results of another clip, {summary.get('source')}, not of {clip.display_name}: choose "
        "another --out, or --overwrite"
    )
