"""Segments single frames as they arrive."""

from collections.abc import Generator
from contextlib import nullcontext
from fractions import Fraction

from gsanet.segment.engine.live import keyframe_threads
from gsanet.segment.engine.open_pipeline import open_pipeline
from gsanet.segment.engine.pipeline import Pipeline
from gsanet.segment.engine.private_pipeline import PrivatePipeline
from gsanet.segment.gpu_check import then_check_gpu
from gsanet.segment.networks.load import Networks
from gsanet.segment.prompts.guidance import run_pipeline
from gsanet.segment.result import FrameResult
from gsanet.utils.errors import GsanetError
from gsanet.video.readers.memory import QueueClip, to_rgb_array


class LiveSegmenter:
    """Segments single frames without delay, using past frames only. Created by :meth:`gsanet.Segmenter.live`.

    >>> with segmenter.live(fps=30) as live:  # doctest: +SKIP
    ...     for image in camera:
    ...         show(live.step(image).mask)
    """

    def __init__(self, networks: Networks, fps: Fraction, slots: bool, wait: bool | None, private: bool) -> None:
        self._networks = networks
        self._slots, self._fps, self._wait, self._private = slots, fps, wait, private
        self._clip: QueueClip | None = None
        self._results: Generator[FrameResult] | None = None
        self._closed = False

    def step(self, image: object, time: float | None = None) -> FrameResult:
        """Segments the next frame.

        Args:
            image: uint8 RGB (H,W,3), a PIL image or a tensor. All frames have the same size.
            time: seconds since the first frame; one frame after the last time if None.

        Raises:
            GsanetError: *image* is not an image of that size, or the session is closed.
        """
        if self._closed:
            raise GsanetError("this live session is closed: start a new one with Segmenter.live()")
        if self._clip is None or self._results is None:
            height, width = to_rgb_array(image, 0).shape[:2]
            self._clip = QueueClip(height, width, self._fps)
            pipeline = self._open_pipeline(self._clip)
            self._results = then_check_gpu(run_pipeline(pipeline), pipeline.networks)
        self._clip.push(image, time)
        result = next(self._results, None)
        if result is None:
            raise GsanetError("this live session ended with an error: start a new one with Segmenter.live()")
        return result

    def _open_pipeline(self, clip: QueueClip) -> Pipeline:
        with nullcontext() if self._wait else keyframe_threads():
            if self._private:
                return PrivatePipeline(self._networks, clip)
            return open_pipeline(self._networks, clip, slots=self._slots, threads=False, wait=self._wait)

    def close(self) -> None:
        """Ends the session."""
        self._closed = True
        if self._results is not None:
            self._results.close()

    def __enter__(self) -> LiveSegmenter:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()
