"""``gsanet live``: cuts out a camera for OBS and for calls."""

import re
from typing import Annotated, Any

import typer

from gsanet.cli import options as opt
from gsanet.cli.app import command
from gsanet.cli.stopping import handle_stop
from gsanet.model_files.models import DEFAULT_MODEL
from gsanet.utils.errors import GsanetError
from gsanet.utils.startup import stop_signal


@command(
    "gsanet live 0",
    "gsanet live 0 --model free",
    "gsanet live 0 --virtual-camera --object people --blur 20",
    "gsanet live holiday.mp4 --background green",
)
@opt.segmenter_options("device")
def live(
    source: Annotated[str, typer.Argument(metavar="CAMERA")],
    port: Annotated[int, typer.Option(min=0, max=65535, metavar="N")] = 7861,
    background: Annotated[str | None, typer.Option(metavar="WHAT", show_default="transparent; in calls blur")] = None,
    blur: Annotated[int | None, typer.Option(metavar="N", show_default="10")] = None,
    virtual_camera: Annotated[bool, typer.Option("--virtual-camera")] = False,
    object: Annotated[str | None, typer.Option(metavar="people|animals|largest|all", show_default=False)] = None,
    camera_size: Annotated[str | None, typer.Option(metavar="WxH", show_default="the camera's own")] = None,
    camera_fps: Annotated[float | None, typer.Option(metavar="N", show_default="the camera's own")] = None,
    backdrop: Annotated[str | None, typer.Option(metavar="COLOR", show_default="none")] = None,
    matting: Annotated[str | None, typer.Option(metavar="lite|free|none|FILE", show_default="none")] = None,
    model: opt.Model = DEFAULT_MODEL,
    *,
    arguments: dict[str, Any],
) -> None:
    """Cut out a camera, for OBS and for calls.

    Prints an address on this machine. A Media Source of OBS shows it with transparency. Ctrl-C stops it.
    The address has a secret token, and stays the same between starts.
    For calls at work and paid streams, add --model free.

    Args:
        source: The number of a camera, from 0. A video file plays as a camera, again and again.
        port: Port of the address.
        background: New background: a color, an image, a video, blur, grayscale, or transparent.
        blur: Strength of the background blur, from 1 to 100.
        virtual_camera: Also show the result as a camera that calls can choose. It needs the package pyvirtualcam.
        object: Show only people, only animals, the largest subject, or also those far behind it. By default, it shows
            the people and animals near the camera, or else an object that moves.
        camera_size: Ask the camera for this size, such as 1280x720.
        camera_fps: Ask the camera for this frame rate.
        backdrop: Key a screen of this color, such as green. It is slower, and keeps all objects before the screen.
        matting: Network for the edges. It is slower.
    """
    from contextlib import nullcontext

    from gsanet.live.cutout import Demand, cut_out_live, open_virtual_camera
    from gsanet.live.stream import LiveImage, serve_frames, stored_token
    from gsanet.results.render.background import BLUR, TRANSPARENT, open_background
    from gsanet.results.render.edits import Edits
    from gsanet.segment.engine.private_pipeline import check_private_choice
    from gsanet.segment.options import NO_BACKDROP
    from gsanet.segment.presets import preset
    from gsanet.segment.segmenter import Segmenter
    from gsanet.utils.latest import LatestValue
    from gsanet.video.open_clip import open_camera, open_clip

    text = Edits(blur=blur).choose_background(background) or (BLUR if virtual_camera else TRANSPARENT)
    if virtual_camera and text == TRANSPARENT:
        raise GsanetError("a virtual camera has no transparency: choose another --background")
    size = None if camera_size is None else _parse_size(camera_size)
    options = preset("fast", {"object": object, "backdrop": backdrop or NO_BACKDROP, "matting": matting})
    check_private_choice(options.choice)
    clip = open_camera(source, size=size, fps=camera_fps) if size or camera_fps is not None else open_clip(source)
    frames, demand, warnings_at_start = LatestValue[LiveImage](), Demand(), len(clip.warnings)
    behind = open_background(text, clip.pixel_aspect, blur, clip.add_note)
    with (
        handle_stop("stopped"),
        serve_frames(frames, clip.fps, port, token=stored_token(), on_demand=demand.request) as address,
        open_virtual_camera(clip) if virtual_camera else nullcontext() as show_in_calls,
    ):

        def send(frame: LiveImage) -> None:
            demand.fulfill()
            frames.put(frame)
            if show_in_calls:
                show_in_calls(frame.image)

        segmenter = Segmenter.from_pretrained(model, options=options, **arguments)
        typer.echo(address)
        cut_out_live(clip, segmenter, behind, send, lambda: virtual_camera or demand.exists())
        if len(clip.warnings) > warnings_at_start and not stop_signal:  # the warning has said why the camera ended
            raise typer.Exit(1)


def _parse_size(text: str) -> tuple[int, int]:
    if not (match := re.fullmatch(r"\s*(\d{1,5})\s*[xX×*,]\s*(\d{1,5})\s*", text)):
        raise GsanetError(f"--camera-size is a width and a height, such as 1280x720; got {text!r}")
    return int(match[1]), int(match[2])
