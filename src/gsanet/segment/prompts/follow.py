"""Follows the objects of a user in both directions. The pipeline goes forwards, so earlier frames are reversed."""

from collections.abc import Generator, Iterator, Sequence
from contextlib import closing
from itertools import islice
from types import MappingProxyType
from typing import Any

from gsanet.segment.engine.tracking_pipeline import TrackingPipeline
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.saliency import StoredMaps, StoredSaliency
from gsanet.segment.networks.tracker import FrameFeatures
from gsanet.segment.prompts.other_objects import MaskedFrame
from gsanet.segment.prompts.user_prompts import Clicks, Masks, UserPrompts
from gsanet.segment.result import FrameResult
from gsanet.segment.resume_point import ResumePoint
from gsanet.segment.selection.result_buffer import ResultBuffer
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.video.frame_range import FrameRange


def follow_objects(
    clip: Clip,
    masks: Masks,
    networks: Networks,
    *,
    clicks: Clicks = MappingProxyType({}),
    parts: Sequence[range] | None = None,
    stored: StoredMaps | None = None,
    resume: ResumePoint | None = None,
    beyond: Sequence[MaskedFrame] = (),
    shared: FrameFeatures | None = None,
    **arguments: Any,
) -> Generator[FrameResult]:
    """Yields a result for each frame of *clip*, in order.

    Frames before the first mask are followed backwards, and their results wait on disk. In a live clip, they are empty.

    Args:
        parts: as for :class:`UserPrompts`. Each one has a mask, or the last frame of a stopped run.
        beyond, shared: as for :class:`UserPrompts`.
        stored: takes the place of GSA-Net.
        resume, arguments: of :class:`TrackingPipeline`.

    Raises:
        GsanetError: the clip lacks a frame.
    """
    whole, given, gaps = range(clip.length or 0), {*masks, *clicks}, []
    if not clip.live:
        if missing := given - {frame.index for frame in clip.frames_at(given)}:
            raise GsanetError(f"{clip.path or clip.name} has no frame {min(missing)} to follow an object from")
        gaps = [range(part.start, _first_in(part, masks)) for part in parts or [whole]]
    later_clicks = {index: own for index, own in clicks.items() if not any(index in gap for gap in gaps)}
    resumed = None
    if resume is not None:
        last = resume.last
        gaps = [range(max(gap.start, last.index), gap.stop) for gap in gaps]
        if last.from_user and last.ids is not None and not any(last.index in gap for gap in gaps):
            masks = {**_mask_after_clicks(resume, later_clicks), **masks}
            if last.index not in masks:
                masks, resumed = {last.index: last.ids, **masks}, last.index
    prompts = UserPrompts(networks, clip, masks, later_clicks, parts, beyond, resumed, shared)

    def follow_backwards(gap: range) -> Iterator[FrameResult]:
        """The results of the frames in a *gap* before a mask, in the order of the clip."""
        indices = range(gap.stop, gap.start - 1, -1)
        reverse, later = FrameRange(clip, indices), prompts.other_masks(gap.stop, backwards=True)
        own_clicks = {indices.index(index): own for index, own in clicks.items() if index in gap}
        own_prompts = UserPrompts(networks, reverse, {0: masks[gap.stop]}, own_clicks, beyond=later)
        pipeline = TrackingPipeline(networks, reverse, own_prompts, images=False, saliency=_saliency(stored, indices))
        with closing(ResultBuffer(clip)) as buffer, closing(pipeline.run()) as reversed_results:
            for own in islice(reversed_results, 1, None):
                buffer.put(own.copy_with(index=indices[own.index], flow=None))
            yield from buffer.pop_all()

    pipeline = TrackingPipeline(networks, clip, prompts, saliency=_saliency(stored, whole), resume=resume, **arguments)
    earlier = (result for gap in gaps if gap for result in follow_backwards(gap))
    with closing(pipeline.run()) as results, closing(earlier):
        for result in results:
            yield _with_objects_of(next(earlier), result) if any(result.index in gap for gap in gaps) else result


def _first_in(part: range, masks: Masks) -> int:
    return min((index for index in masks if index in part), default=part.start)


def _mask_after_clicks(resume: ResumePoint, clicks: Clicks) -> Masks:
    """The stored mask of the last frame with clicks before a stop. Earlier masks of the user would undo them."""
    index = max((index for index in clicks if index <= resume.last.index), default=None)
    if index is None:
        return {}
    clicked = resume.read(index) if resume.read else resume.last
    return {} if clicked.ids is None else {clicked.index: clicked.ids}


def _with_objects_of(source: FrameResult, result: FrameResult) -> FrameResult:
    return result.copy_with(
        probability=source.low_res_probability,
        ids=source.ids,
        objects=source.objects,
        predicted_iou=source.predicted_iou,
    )


def _saliency(stored: StoredMaps | None, indices: range) -> StoredSaliency | None:
    """The *stored* maps for a run through the frames with these *indices*."""
    return None if stored is None else StoredSaliency(stored, indices)
