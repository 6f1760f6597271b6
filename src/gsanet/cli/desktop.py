"""``gsanet app``: opens the page in the browser."""

from pathlib import Path
from typing import Annotated, Any

import typer

from gsanet.cli import options as opt
from gsanet.cli.app import command
from gsanet.model_files.models import DEFAULT_MODEL


@command("gsanet app", "gsanet app holiday.mp4")
@opt.segmenter_options("device")
def app(
    clip: Annotated[Path | None, typer.Argument(metavar="[CLIP]")] = None,
    model: opt.Model = DEFAULT_MODEL,
    *,
    arguments: dict[str, Any],
) -> None:
    """Cut out videos and photos with the mouse, in your browser.

    Nothing leaves this machine, and only your account can open the page. Your work stays until you delete it on the
    page. The app ends with Quit, or five minutes after its last page has closed and its last job has ended.

    Args:
        clip: A video or a photo to open. It is never changed.
    """
    from gsanet.serve.desktop.app import run_app

    run_app(clip, {"name_or_path": model, **arguments}, _show)


def _show(address: str) -> None:
    from gsanet.serve.desktop.browser import open_browser

    typer.echo(address)
    open_browser(address)
