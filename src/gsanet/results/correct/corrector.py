"""Carries corrected frames through stored results: for ``gsanet correct`` and for the marks of the page."""

from collections.abc import Callable, Generator, Mapping
from contextlib import ExitStack, closing
from dataclasses import dataclass, field
from heapq import merge
from itertools import islice, takewhile
from types import MappingProxyType
from typing import Protocol

from gsanet.results.correct.mends import CorrectedFrames, Mends
from gsanet.results.render.two_passes import Results
from gsanet.segment.label_images import visible_ids
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.saliency import StoredMaps
from gsanet.segment.options import Options
from gsanet.segment.prompts.follow import follow_objects
from gsanet.segment.prompts.other_objects import MaskedFrame
from gsanet.segment.prompts.user_prompts import OTHER
from gsanet.segment.result import FrameResult
from gsanet.segment.resume_point import ResumePoint
from gsanet.segment.settings import SETTINGS
from gsanet.video.clip import Clip
from gsanet.video.frame_range import FrameRange


class ResultFilter(Protocol):
    """Says how much of the followed results replaces the stored ones, in one direction of time."""

    is_finished: bool
    """Whether all further frames stay as they are."""

    def apply(self, followed: FrameResult, mends: Mends) -> FrameResult | None:
        """The new result of the next frame. None if it stays as it is."""


@dataclass(frozen=True)
class Corrector:
    """Follows the objects of corrected frames, and stores each new result at once. So it may be stopped at any time."""

    clip: Clip
    networks: Networks
    stored: StoredMaps
    """They take the place of GSA-Net, and say what else stands out in each key frame."""
    store: Callable[[FrameResult], None]
    finished: Mapping[int, FrameResult] = field(default_factory=dict)
    """What a stopped run of the same correction has stored. Shots count from the first corrected frame."""

    def correct(
        self,
        frames: range,
        start: int,
        corrected: CorrectedFrames,
        limits: Mapping[int, ResultFilter] = MappingProxyType({}),
    ) -> Generator[int, None, None]:
        """Corrects some *frames*, those near *start* first. Yields the index of each one when it is finished.

        Args:
            start: one of the *corrected* frames.
            limits: for the directions 1 (forwards) and -1 (backwards). Without one, all masks are replaced.
        """
        corrected = {index: frame for index, frame in corrected.items() if index in frames}
        forwards, backwards = range(start, frames.stop), range(start, frames.start - 1, -1)
        with closing(Mends(self.clip, corrected)) as mends, ExitStack() as stack:
            directions = []
            for indices in [forwards, backwards] if start > frames.start else [forwards]:
                direction = self._correct(indices, corrected, mends, limits.get(indices.step))
                directions.append(stack.enter_context(closing(direction)))
            for index, result in merge(*directions, key=lambda frame: abs(frame[0] - start)):
                if result is not None:
                    self.store(result)
                yield index

    def _correct(
        self, indices: range, corrected: CorrectedFrames, mends: Mends, limit: ResultFilter | None
    ) -> Generator[tuple[int, FrameResult | None], None, None]:
        """Index and new result of each frame in one direction. Only the forward one yields their common first frame."""
        with closing(self._follow(indices, corrected)) as results:
            for followed in map(mends.apply, results):
                new = limit.apply(followed, mends) if limit else followed
                if indices.step > 0 or followed.index != indices.start:
                    yield followed.index, new
                if limit and limit.is_finished:
                    return

    def _follow(self, indices: range, corrected: CorrectedFrames) -> Results:
        """The tracker's results of the unfinished frames with these *indices*. Shots count from 0 in this order."""
        done, resume = len([*takewhile(self.finished.__contains__, indices)]), None
        if done == len(indices):
            return
        if done > 1:
            resume = ResumePoint(self.finished[indices[done - 1]].copy_with(index=done - 1), {}, 0)
        results = follow_objects(
            FrameRange(self.clip, indices),
            {indices.index(index): frame.ids for index, frame in corrected.items() if index in indices},
            # Only GSA-Net needs another flow than the default one.
            self.networks.with_options(online=False, flow=Options().flow, flow_weights=None),
            stored=lambda index: self.stored(indices[index]),
            resume=resume,
            beyond=self._views_of_hidden_objects(indices, corrected),
        )
        with closing(results):
            for result in islice(results, bool(resume), None):
                yield result.copy_with(index=indices[result.index])

    def _views_of_hidden_objects(self, indices: range, corrected: CorrectedFrames) -> list[MaskedFrame]:
        """The nearest *corrected* frames outside the *indices* with an object that the first of these lacks."""
        shown = {*visible_ids(corrected[indices.start].ids), OTHER}
        others = [index for index in corrected if index not in indices and {*visible_ids(corrected[index].ids)} - shown]
        nearest = sorted(others, key=lambda index: abs(index - indices.start))[: SETTINGS.given_masks]
        return [MaskedFrame(frame.image, corrected[frame.index].ids) for frame in self.clip.frames_at(nearest)]
