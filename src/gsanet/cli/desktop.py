"""``gsanet app``: opens the page in the browser."""

from pathlib import Path
from threading import Thread
from typing import Annotated, Any

import typer

from gsanet.cli import options as opt
from gsanet.cli.app import command


@command("gsanet app", "gsanet app holiday.mp4")
@opt.segmenter_options("device")
def app(
    clip: Annotated[Path | None, typer.Argument(metavar="[CLIP]")] = None,
    model: opt.Model = "lite",
    *,
    arguments: dict[str, Any],
) -> None:
    """Cut out videos and photos with the mouse, in your browser.

    Nothing leaves this machine. Your work stays until you delete it on the page. The app ends with Quit, or five
    minutes after its last page has closed and its last job has ended.

    Args:
        clip: A video or a photo to open. It is never changed.
    """
    from gsanet.serve.desktop import run_app

    run_app(clip, {"name_or_path": model, **arguments}, _show)


def _show(address: str) -> None:
    import webbrowser

    typer.echo(address)
    opening = Thread(target=webbrowser.open, args=[address], daemon=True)
    opening.start()
    opening.join(10)  # with the variable BROWSER, it lasts until the browser ends
