"""Tracks the objects of corrected frames, forwards or backwards from a marked frame."""

from contextlib import closing
from itertools import islice
from typing import NamedTuple

from gsanet.results.correct.changes import ClickedChanges
from gsanet.results.correct.mends import CorrectedFrames
from gsanet.results.correct.store import FrameStore
from gsanet.results.render.two_passes import Results
from gsanet.segment.label_images import visible_ids
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tracker import FrameFeatures
from gsanet.segment.options import Options
from gsanet.segment.prompts.follow import follow_objects
from gsanet.segment.prompts.other_objects import MaskedFrame
from gsanet.segment.prompts.user_prompts import OTHER
from gsanet.segment.resume_point import ResumePoint
from gsanet.segment.settings import SETTINGS
from gsanet.utils.types import ProbMap
from gsanet.video.clip import Clip
from gsanet.video.frame_range import FrameRange


class Direction(NamedTuple):
    """Progress of a correction from its marked frame, forwards or backwards."""

    done: int
    """Number of finished frames, with the marked one."""
    changes: ClickedChanges | None
    """Its regions in the last of them. None if it replaces all masks."""


Directions = dict[int, Direction]
"""The unfinished directions of a correction: 1 is forwards, and -1 backwards."""


def frames_from(marked: int, frames: range, sign: int) -> range:
    """The indices from a *marked* frame to the last one of some *frames* (*sign* 1), or to the first one (-1)."""
    return range(marked, frames.stop if sign > 0 else frames.start - 1, sign)


def track(
    clip: Clip,
    networks: Networks,
    store: FrameStore,
    corrected: CorrectedFrames,
    indices: range,
    done: int,
    shared: FrameFeatures,
) -> Results:
    """The tracker's results of the frames with these *indices*, after the first *done* ones.

    Shots count from 0 in this order. The stored maps take the place of GSA-Net: they say what else stands out.

    Args:
        shared: the features of the first frame, which serve both directions.
    """

    def stored_map(number: int) -> ProbMap | None:
        maps = store.maps(indices[number])
        return None if maps is None else maps.probability

    if done == len(indices):
        return
    resume = _resume_point(clip, store, indices[:done]) if done > 1 else None
    results = follow_objects(
        FrameRange(clip, indices),
        {indices.index(index): frame.ids for index, frame in corrected.items() if index in indices},
        # Only GSA-Net needs another flow than the default one.
        networks.with_options(online=False, flow=Options().flow, flow_weights=None),
        stored=stored_map,
        resume=resume,
        beyond=_views_of_hidden_objects(clip, indices, corrected),
        shared=shared,
        schedules_prompts=True,  # the mends carry small parts
    )
    with closing(results):
        for result in islice(results, bool(resume), None):
            yield result.copy_with(index=indices[result.index])


def _resume_point(clip: Clip, store: FrameStore, finished: range) -> ResumePoint:
    first, last = (store.result(*clip.frames_at([index])) for index in (finished[0], finished[-1]))
    return ResumePoint(last.copy_with(index=len(finished) - 1, shot=abs(last.shot - first.shot), from_user=True), {}, 0)


def _views_of_hidden_objects(clip: Clip, indices: range, corrected: CorrectedFrames) -> list[MaskedFrame]:
    """The nearest *corrected* frames outside the *indices* with an object that the first of these lacks."""
    shown = {*visible_ids(corrected[indices.start].ids), OTHER}
    others = [index for index in corrected if index not in indices and {*visible_ids(corrected[index].ids)} - shown]
    nearest = sorted(others, key=lambda index: abs(index - indices.start))[: SETTINGS.given_masks]
    return [MaskedFrame(frame.image, corrected[frame.index].ids) for frame in clip.frames_at(nearest)]
