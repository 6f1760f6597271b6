"""``gsanet correct``: corrects stored results."""

from pathlib import Path
from typing import Annotated, Any

import typer

from gsanet.cli import options as opt
from gsanet.cli.app import command
from gsanet.cli.choices import split_commas
from gsanet.cli.progress import frame_progress
from gsanet.cli.stopping import finish_command, handle_stop
from gsanet.utils.errors import GsanetError


@command(
    "gsanet correct out/holiday",
    "gsanet correct out/holiday --keep 320,180@1.5 --remove 30,150@2",
    "gsanet correct out/holiday --undo",
)
@opt.segmenter_options("device", "matting")
def correct(
    folder: Annotated[str, typer.Argument(metavar="FOLDER")],
    keep: Annotated[list[str] | None, typer.Option(metavar="X,Y[@TIME]", show_default=False)] = None,
    remove: Annotated[list[str] | None, typer.Option(metavar="X,Y[@TIME]", show_default=False)] = None,
    undo: Annotated[bool, typer.Option("--undo")] = False,
    clip: Annotated[str | None, typer.Option(metavar="CLIP", show_default="where it was")] = None,
    background: Annotated[str | None, typer.Option(metavar="WHAT", show_default="where it was")] = None,
    behind: Annotated[str | None, typer.Option(metavar="FILE", show_default="where it was")] = None,
    frames: Annotated[str | None, typer.Option(metavar="NAME,...", show_default="all edited masks")] = None,
    *,
    arguments: dict[str, Any],
) -> None:
    """Correct finished results by clicks or painted masks.

    Click a wrong part, or paint over a mask such as out/holiday/masks/00042.png with any image editor. The other
    frames of its shot get the same change, and all results are written again.

    Args:
        folder: Results of gsanet segment, with masks.
        keep: A point on a missing part, in pixels, with the time of its frame. May be given several times.
        remove: The same for a part that should go.
        undo: Return to the masks before the last correction. The masks that you painted stay.
        clip: The clip, if it has moved.
        background: The background of `--save composite`, if it has moved, or a new one.
        behind: Its image or video behind the subject, if it has moved, or a new one.
        frames: Frames whose masks you edited, separated by commas. Only changed IDs need it, and results
            whose summary has no hashes of the masks. Other painted masks wait for the next correction.
    """
    from gsanet.results.clip_warnings import printed_notes
    from gsanet.results.correct.folder import correct_results, undo_correction
    from gsanet.runtime.allocator import keep_freed_memory
    from gsanet.video.inputs.image_sequence import shorten_list

    if undo and (keep or remove or frames):
        raise GsanetError("--undo takes no --keep, --remove or --frames: give these to the next command")
    keep_freed_memory()  # each frame allocates the same large arrays
    arguments |= {"clip": clip, "background": background, "behind": behind, "on_commit": finish_command}
    stopped = f"stopped; {folder} is as it was, and the same command continues"
    with handle_stop(stopped), printed_notes(), frame_progress(Path(folder).resolve().name) as progress:
        if undo:
            names = undo_correction(folder, progress=progress, **arguments)
        else:
            arguments |= {"keep": keep or (), "remove": remove or (), "frames": split_commas(frames or "")}
            names = correct_results(folder, progress=progress, **arguments)
    if undo:
        typer.echo(f"{folder}: has the masks of before again, in {len(names)} frame(s)")
    elif names:
        typer.echo(f"{folder}: {_outcome(Path(folder), names)} {shorten_list(names)}")
    elif background is None and behind is None:
        typer.echo(f"{folder}: nothing has changed")
    else:
        typer.echo(f"{folder}: has the new {'background' if behind is None else 'layer behind the subject'}")


def _outcome(folder: Path, names: list[str]) -> str:
    """What has become of the corrected frames with these *names*. An empty painted mask is not followed."""
    from gsanet.results.store.find_results import find_results
    from gsanet.results.store.stored_masks import find_masks, read_stored_mask

    files = find_masks(find_results(folder))
    return "followed from" if any(read_stored_mask(files[name]).any() for name in names) else "emptied only"
