"""Cuts out a camera. Reading, segmenting and rendering each have a thread, and each takes the newest frame."""

import math
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from importlib import import_module
from itertools import groupby

import cv2

from gsanet.live.stream import LiveImage
from gsanet.results.render.background import Background
from gsanet.results.render.renderer import Renderer
from gsanet.segment.result import FrameResult
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.extras import package_hint
from gsanet.utils.latest import LatestValue
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip

IDLE_TIME = 3.0
"""Seconds without demand after which the networks stop. After a pause, the subject is searched again."""


class Demand:
    """Says whether anybody reads the frames. Several threads may use it."""

    def __init__(self) -> None:
        self._until = -math.inf

    def request(self) -> None:
        """A reader waits for the next frame, however long it takes."""
        self._until = math.inf

    def fulfill(self) -> None:
        """Call it before a frame is sent."""
        self._until = min(self._until, time.monotonic() + IDLE_TIME)

    def exists(self) -> bool:
        """Whether a reader waits, or has got a frame a short time ago."""
        return time.monotonic() < self._until


def cut_out_live(
    clip: Clip,
    segmenter: Segmenter,
    background: Background | None,
    send: Callable[[LiveImage], object],
    is_wanted: Callable[[], bool] = lambda: True,
) -> None:
    """Calls *send* with the cut-outs of a camera until it ends. A file plays at its own speed, again and again.

    Args:
        is_wanted: while it returns False, frames are dropped.

    Raises:
        GsanetError: a network or the camera has failed. The last frame that was sent shows only the background.
    """
    cv2.setNumThreads(1)  # each stage has its own thread, and idle threads of OpenCV would spin
    renderer = Renderer(clip, background=background)

    def segment(frames: LatestValue[LiveImage]) -> Iterator[FrameResult]:
        for wanted, group in groupby(frames, lambda _: is_wanted()):
            if wanted:
                with segmenter.live(fps=clip.fps, private=True) as live:
                    yield from (live.step(frame.image, frame.time - start) for frame in group)

    start, result = time.perf_counter(), None
    try:
        with _in_thread(_play(clip, is_wanted)) as frames, _in_thread(segment(frames)) as results, closing(frames):
            for result in results:
                send(LiveImage(renderer(result).composite, start + result.time))
    except GsanetError:
        if result is not None:  # readers keep showing the last frame
            empty = result.copy_with(probability=0 * result.low_res_probability, backdrop=None, matting=None)
            send(LiveImage(renderer(empty).composite, time.perf_counter()))
        raise


def _play(clip: Clip, is_wanted: Callable[[], bool]) -> Iterator[LiveImage]:
    """A camera is always read, so that its buffer has no old frames. A file pauses, and repeats its last frame."""
    if clip.live:
        yield from (LiveImage(frame.image, time.perf_counter()) for frame in clip)
        return
    while True:
        start = time.perf_counter()
        for frame in clip:
            image = frame.image
            while not is_wanted():
                yield LiveImage(image, time.perf_counter())
                time.sleep(0.1)
                start = time.perf_counter() - frame.time
            time.sleep(max(0, start + frame.time - time.perf_counter()))
            yield LiveImage(image, time.perf_counter())
        time.sleep(clip.last_duration)


@contextmanager
def _in_thread[T](values: Iterator[T]) -> Iterator[LatestValue[T]]:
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
