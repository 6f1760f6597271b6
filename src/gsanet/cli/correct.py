"""``gsanet correct``: corrects stored results."""

import os
from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gsanet.cli import options as opt
from gsanet.cli.app import command
from gsanet.cli.choices import split_commas
from gsanet.cli.progress import frame_progress
from gsanet.cli.stopping import finish_command, handle_stop

if TYPE_CHECKING:
    from gsanet.results.correct.command import CorrectionResult


@command(
    "gsanet correct out/holiday",
    "gsanet correct out/holiday --keep 320,180@1.5 --remove 30,150@2",
    "gsanet correct out/holiday --undo",
)
@opt.segmenter_options("device", "matting")
def correct(
    folder: Annotated[str, typer.Argument(metavar="FOLDER")],
    keep: Annotated[list[str] | None, typer.Option(metavar="X,Y[,W,H][@TIME]", show_default=False)] = None,
    remove: Annotated[list[str] | None, typer.Option(metavar="X,Y[,W,H][@TIME]", show_default=False)] = None,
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
    frames of its shot get the same change, and all results are written again. An image beside the folder shows the
    changed frames.

    Args:
        folder: Results of gsanet segment, with masks.
        keep: A point on a missing part, or a box around it (x,y,width,height), in pixels, with the time of its frame.
            May be given several times.
        remove: The same for a part that should go.
        undo: Return to the masks before the last correction. The masks that you painted stay.
        clip: The clip, if it has moved.
        background: The background of `--save composite`, if it has moved, or a new one.
        behind: Its image or video behind the subject, if it has moved, or a new one.
        frames: Frames whose masks you edited, separated by commas. Only changed IDs need it, and results
            whose summary has no hashes of the masks. Other painted masks wait for the next correction.
    """
    from gsanet.results.clip_warnings import printed_notes
    from gsanet.results.correct.command import correct as correct_folder
    from gsanet.results.store.find_results import find_results
    from gsanet.runtime.allocator import keep_freed_memory
    from gsanet.video.inputs.image_sequence import shorten_list

    keep_freed_memory()  # each frame allocates the same large arrays
    arguments |= {"keep": keep or (), "remove": remove or (), "frames": split_commas(frames or ""), "undo": undo}
    arguments |= {"clip": clip, "background": background, "behind": behind, "on_commit": finish_command}
    stopped = f"stopped; {folder} is as it was, and the same command continues"
    with handle_stop(stopped), printed_notes(), frame_progress(Path(folder).resolve().name) as progress:
        results = Path(os.path.abspath(find_results(Path(folder))))  # noqa: PTH100 - a link keeps its name
        sheet = results.with_name(f"{results.name}-correction.jpg")
        done = correct_folder(folder, sheet=sheet, progress=progress, **arguments)
    if undo:
        typer.echo(f"{folder}: has the masks of before again, in {len(done.changed)} frame(s)")
    elif done.marked:
        typer.echo(f"{folder}: {_outcome(results, done.marked)} {shorten_list(done.marked)}")
        typer.echo(_changes(results, done))
    elif background is None and behind is None:
        typer.echo(f"{folder}: nothing has changed")
    else:
        typer.echo(f"{folder}: has the new {'background' if behind is None else 'layer behind the subject'}")


def _outcome(folder: Path, names: list[str]) -> str:
    """What has become of the corrected frames with these *names*. An empty painted mask is not followed."""
    from gsanet.results.store.stored_masks import find_masks, read_stored_mask

    files = find_masks(folder)
    return "followed from" if any(read_stored_mask(files[name]).any() for name in names) else "emptied only"


def _changes(folder: Path, done: CorrectionResult) -> str:
    """Names the changed frames as runs, such as ``00003 to 00017``, and their sheet."""
    from gsanet.results.store.stored_masks import find_masks
    from gsanet.video.inputs.image_sequence import shorten_list

    if not done.changed:
        return "no other frame has changed"
    groups = groupby(find_masks(folder), set(done.changed).__contains__)
    runs = [[*names] for has_changed, names in groups if has_changed]
    texts = [run[0] if len(run) == 1 else f"{run[0]} to {run[-1]}" for run in runs]
    return f"changed {len(done.changed)} frame(s): {shorten_list(texts)}" + (
        f"; see {done.sheet}" if done.sheet else ""
    )
