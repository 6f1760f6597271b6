"""Says what moves or stands out in the frames of a clip: GSA-Net, or stored masks in its place."""

from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass
from functools import partial

import numpy as np

from gsanet.runtime.interface import Prediction, Reference, Runtime
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.networks.tracker import Features
from gsanet.segment.options import InputView
from gsanet.utils.threads import DeferredErrors, parallel_map
from gsanet.utils.timing import timed
from gsanet.utils.types import ProbMap
from gsanet.video.resize import resize

StoredMaps = Callable[[int], ProbMap | None]
"""Returns the map (h,w) of the frame with an index in earlier results, if it has one."""


@dataclass(frozen=True)
class SaliencyPredictor:
    """Runs the network on the frames of a clip, several of them in parallel."""

    runtime: Runtime
    views: Sequence[InputView]
    """Inputs for each frame, whose predictions are averaged."""
    wait: bool = False
    """Whether frames that need no prediction wait for the next one that does, so that more run in parallel."""
    slots: bool = False
    """Whether all frames get slot maps."""
    keyframe_slots: bool = False
    """Whether those get slot maps on which the network runs anyway."""
    batch: int = 1
    """Frames per forward pass."""
    workers: int = 1
    """Frames in parallel, with one thread each. Threads that share one frame synchronize after every layer."""
    features: Callable[[FrameState], Features] | None = None
    """Returns the detector's features of a frame. They replace those of GSA-Net's own DINOv2."""

    def predict_frames(self, frames: Iterable[FrameState]) -> Generator[FrameState]:
        """Sets what the network finds in the frames that need it."""
        tasks = (partial(self._predict_batch, batch) for batch in self._batches(frames))
        # With key frames, a batch has several frames, so none should wait in addition to those in progress.
        with closing(self._parallel(tasks, 0 if self.wait else 1)) as batches:
            for batch in batches:
                yield from batch

    def _parallel[Result](self, tasks: Iterable[Callable[[], Result]], queued: int = 0) -> Generator[Result]:
        return parallel_map(tasks, self.workers, partial(self.runtime.limit_threads, self.workers), queued)

    def _batches(self, frames: Iterable[FrameState]) -> Iterator[list[FrameState]]:
        """Groups consecutive frames that have the same references."""
        batch: list[FrameState] = []
        source = DeferredErrors(frames)
        for frame in source:
            if batch and frame.references is not batch[0].references:
                yield batch
                batch = []
            batch.append(frame)
            if len(batch) >= self.batch and (frame.is_keyframe or self.slots or not self.wait):
                yield batch
                batch = []
        if batch:
            yield batch
        source.raise_deferred()

    def _predict_batch(self, batch: list[FrameState]) -> list[FrameState]:
        """Runs the network on the full frames of a batch, where that is needed."""
        selected = [frame for frame in batch if (frame.is_keyframe and frame.saliency is None) or self.slots]
        if selected:
            maps, slots = self._predict_full_frames(selected)
            for frame, probability, slot_maps in zip(selected, maps, slots, strict=True):
                frame.saliency, frame.slots = probability, slot_maps
        return batch

    @timed("network")
    def _predict_full_frames(self, frames: Sequence[FrameState]) -> tuple[list[ProbMap], list[dict[str, ProbMap]]]:
        """The probability map of each frame, averaged over the views, and its slot maps."""
        references = frames[0].references or [()] * len(self.views)  # each frame is its own reference
        slots = self.slots or self.keyframe_slots  # they come from the first view
        predictions = [
            self._predict_view(frames, view, references[k], slots and k == 0) for k, view in enumerate(self.views)
        ]
        maps = [average_views(frame_predictions, self.views) for frame_predictions in zip(*predictions, strict=True)]
        return maps, [prediction.slots for prediction in predictions[0]]

    def _predict_view(
        self, frames: Sequence[FrameState], view: InputView, references: Sequence[Reference], slots: bool
    ) -> list[Prediction]:
        with timed("prepare"):
            inputs = [frame.get_inputs().full_frame(view) for frame in frames]
        if self.features is None or view.mirrored:
            return self.runtime(inputs, references, slots)
        return self.runtime.predict_with_features(inputs, [*map(self.features, frames)], references, slots)

    def find(self, frame: FrameState) -> ProbMap:
        """What the network finds in a frame. It runs now, if it has not been asked before."""
        if frame.saliency is not None:
            return frame.saliency
        # With as many threads as in other frames, which changes the rounding.
        ((maps, slots),) = self._parallel([partial(self._predict_full_frames, [frame])])
        frame.slots = slots[0]
        return maps[0]


@dataclass(frozen=True)
class StoredSaliency:
    """Takes the place of a :class:`SaliencyPredictor` in a correction, which has the maps of earlier results."""

    read: StoredMaps
    indices: range
    """The index in these results of each frame of the run."""

    def find(self, frame: FrameState) -> ProbMap:
        """The stored map of a frame. It is empty if there is none."""
        probability = self.read(self.indices[frame.info.index])
        return np.zeros((1, 1), np.float32) if probability is None else probability

    def predict_frames(self, frames: Iterable[FrameState]) -> Generator[FrameState]:
        """Sets the saliency of the key frames."""
        for frame in frames:
            if frame.is_keyframe and frame.saliency is None:
                frame.saliency = self.find(frame)
            yield frame


def average_saliency(frame: FrameState, find: Callable[[FrameState], ProbMap]) -> None:
    """Averages what GSA-Net has found in a key frame with the map of another network that needs no motion."""
    if frame.is_keyframe and frame.saliency is not None:
        other = find(frame)
        frame.saliency = np.mean([resize(frame.saliency, (other.shape[0], other.shape[1])), other], axis=0)


@timed("resize")
def average_views(predictions: Sequence[Prediction], views: Sequence[InputView]) -> ProbMap:
    """The mean probability map of the views of a frame, at the size of the largest view."""
    size = max((view.size for view in views), key=lambda size: size[0] * size[1])
    total = np.zeros(size, np.float32)
    for prediction, view in zip(predictions, views, strict=True):
        probability = prediction.probability
        total += resize(probability[:, ::-1] if view.mirrored else probability, size)
    return total / np.float32(len(views))
