"""GSA-Net alone, as in the paper: frames, flow, references, network, mask (docs/method.md).

It serves ``plain`` and ``--refine none``. GSA-Net runs on every frame, once for each scale, mirror and flow.
"""

from collections.abc import Generator, Iterable, Sequence
from contextlib import closing
from dataclasses import replace
from functools import cached_property, partial
from itertools import batched

import numpy as np

from gsanet.runtime.interface import Prediction
from gsanet.segment.engine.pipeline import Pipeline
from gsanet.segment.engine.postprocessing import postprocess
from gsanet.segment.motion.frames import FinishedFrame, FrameState
from gsanet.segment.networks.references import PastReferences, References, clip_references
from gsanet.segment.options import InputView
from gsanet.segment.result import FrameResult
from gsanet.utils.threads import DeferredErrors, parallel_map
from gsanet.utils.timing import timed
from gsanet.utils.types import ProbMap
from gsanet.video.resize import resize


class PaperPipeline(Pipeline):
    """The map of GSA-Net is the result."""

    @cached_property
    def views(self) -> list[InputView]:
        """The inputs of GSA-Net for one frame."""
        return self.options.views(self.clip.height, self.clip.width, self.networks.config)

    def run(self) -> Generator[FrameResult]:
        frames = self._frames_with_flow(self.views, forward_links=self.options.smooth and not self.options.online)
        with closing(frames), closing(self._segment(frames)) as segmented:
            yield from self._results(postprocess(segmented, self.networks, self.plan))

    def _segment(self, frames: Iterable[FrameState]) -> Generator[FinishedFrame]:
        """Runs GSA-Net on all *frames*. Several batches may be in progress."""
        source = DeferredErrors(frames)
        if self.options.online:
            past = PastReferences(self._runtime, self.views)
            tasks = (partial(self._predict, [frame], past.add(frame)) for frame in source)
        else:
            references = clip_references(self._runtime, self.views, self.clip, self.flow_source)
            tasks = (partial(self._predict, batch, references) for batch in batched(source, self._batch, strict=False))
        limit_threads = partial(self._runtime.limit_threads, self._workers)
        with closing(parallel_map(tasks, self._workers, limit_threads)) as batches:
            for batch in batches:
                yield from batch
        source.raise_deferred()

    @timed("network")
    def _predict(self, frames: Sequence[FrameState], references: References) -> list[FinishedFrame]:
        """Gives each of the *frames* the mean map of its views, and the slot maps of the first view."""
        predictions = []
        for view in self.views:
            with timed("prepare"):
                inputs = [frame.inputs.full_frame(view) for frame in frames]
            predictions.append(self._runtime(inputs, references[view], bool(self._slots) and view == self.views[0]))
        return [
            replace(frame.finish(_average(own, self.views), self.views[0]), slots=own[0].slots)
            for frame, own in zip(frames, zip(*predictions, strict=True), strict=True)
        ]


@timed("resize")
def _average(predictions: Sequence[Prediction], views: Sequence[InputView]) -> ProbMap:
    """The mean map of the *views* of a frame, at the size of the largest one."""
    size = max((view.size for view in views), key=lambda size: size[0] * size[1])
    total = np.zeros(size, np.float32)
    for (probability, _), view in zip(predictions, views, strict=True):
        total += resize(probability[:, ::-1] if view.mirrored else probability, size)
    return total / np.float32(len(views))
