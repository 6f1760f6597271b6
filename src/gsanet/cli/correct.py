"""``gsanet correct``: corrects stored results."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Any

import typer

from gsanet.cli import options as opt
from gsanet.cli.app import command
from gsanet.cli.choices import split_commas
from gsanet.cli.progress import frame_progress
from gsanet.cli.stopping import handle_stop


@command("gsanet correct out/holiday", "gsanet correct out/holiday --clip films/holiday.mp4 --frames 42,57")
@opt.segmenter_options("device", "matting")
def correct(
    folder: Annotated[str, typer.Argument(metavar="FOLDER")],
    clip: Annotated[str | None, typer.Option(metavar="CLIP", show_default="where it was")] = None,
    background: Annotated[str | None, typer.Option(metavar="WHAT", show_default="where it was")] = None,
    behind: Annotated[str | None, typer.Option(metavar="FILE", show_default="where it was")] = None,
    frames: Annotated[str | None, typer.Option(metavar="NAME,...", show_default="all edited masks")] = None,
    *,
    arguments: dict[str, Any],
) -> None:
    """Correct finished results from the masks that you edited.

    Paint over a mask, such as out/holiday/masks/00042.png, with any image editor. It stays as it is, and all other
    results of its shot are written again.

    Args:
        folder: Results of gsanet segment, with masks.
        clip: The clip, if it has moved.
        background: The background of `--save composite`, if it has moved, or a new one.
        behind: Its image or video behind the subject, if it has moved, or a new one.
        frames: Frames whose masks you edited, separated by commas. Only changed IDs and results of earlier
            releases need it.
    """
    from gsanet.results.clip_warnings import printed_notes
    from gsanet.results.correct.folder import correct_results
    from gsanet.results.store.stored_masks import find_masks, read_stored_mask
    from gsanet.results.store.stored_results import find_results
    from gsanet.video.inputs.image_sequence import shorten_list

    names = split_commas(frames or "")
    stopped = f"stopped; {folder} is as it was, and the same command continues"
    with handle_stop(stopped), printed_notes(), frame_progress(Path(folder).resolve().name) as progress:
        edited = correct_results(
            folder, clip=clip, frames=names, background=background, behind=behind, progress=progress, **arguments
        )
    files = find_masks(find_results(Path(folder)))
    done = "followed from" if any(read_stored_mask(files[name]).any() for name in edited) else "emptied only"
    changed = "background" if behind is None else "layer behind the subject"
    typer.echo(f"{folder}: {done} {shorten_list(edited)}" if edited else f"{folder}: has the new {changed}")
