"""Cuts out a camera. Reading, segmenting and rendering each have a thread, and each takes the newest frame."""

import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from importlib import import_module
from typing import TypeVar

from gsanet.results.background import Background
from gsanet.results.renderer import Renderer
from gsanet.segment import FrameResult, Segmenter
from gsanet.serve.live_stream import LiveImage
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.extras import package_hint
from gsanet.utils.latest import LatestValue
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip

T = TypeVar("T")


def cut_out_live(
    clip: Clip, segmenter: Segmenter, background: Background | None, send: Callable[[LiveImage], object]
) -> None:
    """Calls *send* with the cut-outs of a camera until it ends. A file plays at its own speed, again and again."""
    renderer = Renderer(clip, background=background)

    def segment(frames: LatestValue[LiveImage]) -> Iterator[FrameResult]:
        with segmenter.live(fps=clip.fps, wait=False) as live:
            for frame in frames:
                yield live.step(frame.image, frame.time - start)

    start = time.monotonic()
    with _in_thread(_play(clip)) as frames, _in_thread(segment(frames)) as results, closing(frames):
        for result in results:
            send(LiveImage(renderer(result).composite, start + result.time))


def _play(clip: Clip) -> Iterator[LiveImage]:
    if clip.live:
        yield from (LiveImage(frame.image, time.monotonic()) for frame in clip)
        return
    while True:
        start = time.monotonic()
        for frame in clip:
            time.sleep(max(0, start + frame.time - time.monotonic()))
            yield LiveImage(frame.image, time.monotonic())
        time.sleep(clip.last_duration)


@contextmanager
def _in_thread(values: Iterator[T]) -> Iterator[LatestValue[T]]:
    """Reads the *values* in another thread during the block. Its error is raised at the end."""
    latest = LatestValue[T]()

    def read() -> None:
        with closing(latest):
            for value in values:
                if latest.closed:
                    return
                latest.put(value)

    with ThreadPoolExecutor(1, "gsanet-live") as pool, closing(latest):
        reading = pool.submit(read)
        yield latest
    reading.result()


@contextmanager
def open_virtual_camera(clip: Clip) -> Iterator[Callable[[ImageArray], object]]:
    """Yields a function that shows an RGB image of the *clip* in calls.

    Raises:
        GsanetError: the package or the driver is missing.
    """
    try:
        camera = import_module("pyvirtualcam").Camera(clip.width, clip.height, float(clip.fps))
    except ImportError:
        raise GsanetError(f"--virtual-camera needs another package: {package_hint('pyvirtualcam')}") from None
    except RuntimeError as error:
        driver = "it needs OBS on Windows and macOS, and v4l2loopback on Linux"
        raise GsanetError(f"cannot open a virtual camera ({error_reason(error)}): {driver}") from None
    with camera:
        yield camera.send
