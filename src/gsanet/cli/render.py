"""``gsanet render``: writes finished results again."""

from pathlib import Path
from typing import Annotated, Any

import typer

from gsanet.cli import options as opt
from gsanet.cli.app import command
from gsanet.cli.choices import SAVES, choice
from gsanet.cli.help import CUTOUT, RESULTS
from gsanet.cli.progress import frame_progress, print_viewers
from gsanet.cli.stopping import finish_command, handle_stop
from gsanet.results.render.edits import Edits
from gsanet.utils.errors import GsanetError
from gsanet.utils.paths import is_url


@command(
    "gsanet render out/holiday -o sticker.webp --crop --outline white",
    "gsanet render out/holiday -o upright.mp4 --aspect 9:16 --blur 20",
    "gsanet render out/holiday -o shop.jpg --at 0.2 --background white --resolution 1080x1080 --margin 10%",
    "gsanet render out/holiday -o beach.mp4 --background beach.jpg --fill-holes 1% --harden --match-light",
    "gsanet render out/holiday --save alpha --feather 3 --overwrite",
)
@opt.edit_options
@opt.segmenter_options("device", "matting")
def render(
    folder: Annotated[str, typer.Argument(metavar="FOLDER")],
    out: Annotated[
        str | None, typer.Option("--out", "-o", metavar="FILE|FOLDER", show_default="FOLDER", rich_help_panel=CUTOUT)
    ] = None,
    at: Annotated[str | None, typer.Option(metavar="TIME", show_default="all frames", rich_help_panel=CUTOUT)] = None,
    background: Annotated[
        str | None, typer.Option(metavar="WHAT", show_default="that of the results", rich_help_panel=CUTOUT)
    ] = None,
    save: Annotated[
        str | None, choice("--save", SAVES, several=True, default="those of the results", panel=RESULTS)
    ] = None,
    overwrite: Annotated[bool, typer.Option("--overwrite", rich_help_panel=RESULTS)] = False,
    clip: Annotated[
        str | None, typer.Option(metavar="CLIP", show_default="where it was", rich_help_panel=RESULTS)
    ] = None,
    *,
    edits: Edits,
    arguments: dict[str, Any],
) -> None:
    """Write results again with other edits, backgrounds or formats.

    The masks of the results are used as they are, so the clip is not segmented again. The given edits replace all
    earlier ones.

    Args:
        folder: Results of gsanet segment, with masks.
        out: A file or a folder, as for gsanet segment. Without it, the results themselves change, and other edits
            change all their cut-outs.
        at: Write only the frame at this time of the clip, such as 1.5 or 1:02.5, into an image. It has the crop that
            the video would have.
        background: New background: a color, an image, a video, original, blur, grayscale, or transparent.
        save: What to write, separated by commas.
        overwrite: Replace existing files and cut-outs.
        clip: The clip, if it has moved. With --out, also the same footage in another size.
    """
    from gsanet.results import render_again
    from gsanet.results.clip_file import is_output_file
    from gsanet.results.clip_warnings import printed_notes
    from gsanet.results.store.file_writer import choose_content
    from gsanet.runtime.allocator import keep_freed_memory

    if out is not None and is_url(out):
        raise GsanetError(f"render writes only local files and folders, and {out} is a URL")
    keep_freed_memory()  # each frame allocates the same large arrays
    written: list[Path] = []
    options: dict[str, Any] = {"save": save, "background": background, "at": at, "clip": clip, "overwrite": overwrite}
    options |= edits.given()
    label = Path(out or folder).resolve().name
    options |= {"on_file": written.append, "on_commit": finish_command}
    is_file = out is not None and is_output_file(out)  # it may get its name just before the signal
    stopped = "stopped; no file is half written" if is_file else "stopped; nothing was written"
    with handle_stop(stopped), printed_notes(), frame_progress(label) as progress:
        render_again.render(folder, out, progress=progress, **options, **arguments)
    typer.echo("\n".join(map(str, written)))
    if written[0].is_file():
        print_viewers(written[0], choose_content(written[0], save, background, edits), background)
