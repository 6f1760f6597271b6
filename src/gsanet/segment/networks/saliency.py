"""Tells the tracker what moves or stands out in a key frame: GSA-Net, or stored masks in its place."""

from collections.abc import Callable, Generator, Iterable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Literal

import numpy as np

from gsanet.runtime.interface import Reference, Runtime
from gsanet.segment.motion.frames import FrameState, Keyframe
from gsanet.segment.networks.tracker import Features
from gsanet.segment.options import InputView
from gsanet.utils.threads import parallel_map
from gsanet.utils.timing import timed
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.resize import resize

StoredMaps = Callable[[int], ProbMap | None]
"""Returns the map (h,w) of the frame with an index in earlier results, if it has one."""


@dataclass(frozen=True)
class SaliencyPredictor:
    """Runs GSA-Net on one view of a frame."""

    runtime: Runtime
    view: InputView
    slots: bool | Literal["keyframes"] = False
    """As for :meth:`gsanet.Segmenter.stream`."""
    workers: int = 1
    """Frames in parallel, with one thread each. Threads that share one frame synchronize after every layer."""
    features: Callable[[FrameState], Features] | None = None
    """Returns the detector's features of a frame. They replace those of GSA-Net's own DINOv2."""
    references: Sequence[Reference] = ()
    """Without them, each frame is its own reference."""

    def predict_frames[Frame: FrameState](self, frames: Iterable[Frame]) -> Generator[Frame]:
        """Sets the saliency of the key frames, and the slot maps of all frames that need them."""
        return self._parallel((partial(self._complete, frame) for frame in frames), queued=1)

    def find(self, frame: Keyframe) -> ProbMap:
        """The saliency of a frame. GSA-Net runs now, if it has not been asked before."""
        if frame.saliency is not None:
            return frame.saliency
        (saliency,) = self._parallel([partial(self._predict, frame)])  # the number of threads changes the rounding
        return saliency

    def _parallel[Result](self, tasks: Iterable[Callable[[], Result]], queued: int = 0) -> Generator[Result]:
        return parallel_map(tasks, self.workers, partial(self.runtime.limit_threads, self.workers), queued)

    def _complete[Frame: FrameState](self, frame: Frame) -> Frame:
        if isinstance(frame, Keyframe):
            frame.saliency = self._predict(frame) if frame.saliency is None else frame.saliency
        elif self.slots is True:
            self._predict(frame)
        return frame

    @timed("network")
    def _predict(self, frame: FrameState) -> ProbMap:
        """Also sets the slot maps of the *frame*."""
        with timed("prepare"):
            inputs, slots = [frame.inputs.full_frame(self.view)], bool(self.slots)
        if self.features is None:
            (prediction,) = self.runtime(inputs, self.references, slots)
        else:
            (prediction,) = self.runtime.predict_with_features(inputs, [self.features(frame)], self.references, slots)
        frame.slots = prediction.slots
        return resize(prediction.probability, self.view.size)


@dataclass(frozen=True)
class StoredSaliency:
    """Takes the place of a :class:`SaliencyPredictor` in a correction, which has the maps of earlier results."""

    read: StoredMaps
    indices: range
    """The index in these results of each frame of the run."""

    def find(self, frame: Keyframe) -> ProbMap:
        """The stored map of a frame. It is empty if there is none."""
        probability = self.read(self.indices[frame.info.index])
        return np.zeros((1, 1), np.float32) if probability is None else probability

    def predict_frames[Frame: FrameState](self, frames: Iterable[Frame]) -> Generator[Frame]:
        """Sets the saliency of the key frames."""
        for frame in frames:
            if isinstance(frame, Keyframe) and frame.saliency is None:
                frame.saliency = self.find(frame)
            yield frame


def average_saliency(frame: Keyframe, find: Callable[[ImageArray], ProbMap]) -> None:
    """Averages what GSA-Net has found in a key frame with the map of another network that needs no motion."""
    if frame.saliency is not None:
        other = find(frame.image)
        frame.saliency = np.mean([resize(frame.saliency, (other.shape[0], other.shape[1])), other], axis=0)
