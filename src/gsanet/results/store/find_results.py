"""Finds the result folder that a user means by a path."""

from pathlib import Path

from gsanet.results.store.folder_locks import recover_folder
from gsanet.results.store.summary import read_summary
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.file_kinds import folders_in


def find_results(path: Path) -> Path:
    """The folder of the results in, around or below *path*, which may also be a mask.

    Raises:
        GsanetError: there are none, or those of several clips.
    """
    out = path.parent if path.is_file() else path
    if out.name in ("", ".."):
        out = out.resolve()  # "." has no name
    for folder in (out, out.resolve().parent):
        if folder.name:
            recover_folder(folder)
    if not out.is_dir():
        raise GsanetError(f"no such folder: {out}. Masks to correct are written by `gsanet segment CLIP -o FOLDER`")
    if read_summary(out) is not None:
        return out
    found = [near for near in (out.parent, *folders_in(out)) if read_summary(near)]
    if len(found) > 1:
        raise GsanetError(f"{out} has the results of {len(found)} clips: correct one of them, such as {found[0]}")
    if not found:
        raise no_masks_error(out)
    return found[0]


def no_masks_error(folder: Path) -> GsanetError:
    """The error for a *folder* without results, or with results that lack masks."""
    return GsanetError(f"{folder} has no masks of gsanet segment: save them with `--save masks`")
