"""``gsanet live``: cuts out a camera for OBS and for calls."""

from typing import Annotated, Any

import typer

from gsanet.cli import options as opt
from gsanet.cli.app import command
from gsanet.cli.stopping import handle_stop
from gsanet.utils.errors import GsanetError
from gsanet.utils.startup import stop_signal


@command("gsanet live 0", "gsanet live 0 --virtual-camera --blur 20", "gsanet live holiday.mp4 --background green")
@opt.segmenter_options("device", "matting")
def live(
    source: Annotated[str, typer.Argument(metavar="CAMERA")],
    port: Annotated[int, typer.Option(min=0, max=65535, metavar="N")] = 7861,
    background: Annotated[str | None, typer.Option(metavar="WHAT", show_default="transparent; in calls blur")] = None,
    blur: Annotated[int | None, typer.Option(metavar="N", show_default="10")] = None,
    virtual_camera: Annotated[bool, typer.Option("--virtual-camera")] = False,
    *,
    arguments: dict[str, Any],
) -> None:
    """Cut out a camera, for OBS and for calls.

    Prints an address on this machine. A Media Source of OBS shows it with transparency. Ctrl-C stops it.

    Args:
        source: The number of a camera, from 0. A video file plays as a camera, again and again.
        port: Port of the address.
        background: New background: a color, an image, a video, blur, grayscale, or transparent.
        blur: Strength of the background blur, from 1 to 100.
        virtual_camera: Also show the result as a camera that calls can choose. It needs the package pyvirtualcam.
    """
    from contextlib import nullcontext

    from gsanet.results.background import BLUR, TRANSPARENT, open_background
    from gsanet.results.edits import Edits
    from gsanet.segment import Segmenter
    from gsanet.serve.live import cut_out_live, open_virtual_camera
    from gsanet.serve.live_stream import LiveImage, serve_frames
    from gsanet.utils.latest import LatestValue
    from gsanet.video.open_clip import open_clip

    text = Edits(blur=blur).background_or_blur(background) or (BLUR if virtual_camera else TRANSPARENT)
    if virtual_camera and text == TRANSPARENT:
        raise GsanetError("a virtual camera has no transparency: choose another --background")
    clip, frames = open_clip(source), LatestValue[LiveImage]()
    behind = open_background(text, clip.pixel_aspect, blur)
    with (
        handle_stop("stopped"),
        serve_frames(frames, clip.fps, port) as address,
        open_virtual_camera(clip) if virtual_camera else nullcontext() as show_in_calls,
    ):

        def send(frame: LiveImage) -> None:
            frames.put(frame)
            if show_in_calls:
                show_in_calls(frame.image)

        segmenter = Segmenter.from_pretrained(quality="fast", **arguments)
        typer.echo(address)
        cut_out_live(clip, segmenter, behind, send)
        if clip.warnings and not stop_signal:  # the warning has said why the camera ended
            raise typer.Exit(1)
