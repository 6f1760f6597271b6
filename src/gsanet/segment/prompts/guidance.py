"""Follows the object that the options ``masks``, ``hint`` and ``exclude`` show."""

from collections.abc import Callable, Generator, Sequence
from contextlib import closing
from itertools import starmap
from typing import TypeAlias

import numpy as np
from numpy.typing import NDArray

from gsanet.segment.engine.pipeline import Pipeline
from gsanet.segment.networks.tracker import Click, FrameFeatures
from gsanet.segment.object_choice import ALL, PointOrBox, parse_points
from gsanet.segment.options import Options
from gsanet.segment.prompts.clicks import apply_clicks
from gsanet.segment.prompts.follow import Masks, follow_live, follow_objects, object_ids, with_removed
from gsanet.segment.prompts.mask_sources import frame_index, read_masks
from gsanet.segment.prompts.other_objects import with_earlier_objects
from gsanet.segment.result import FrameResult
from gsanet.segment.selection.chosen_objects import NothingAtHintError, objects_at, select_objects
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.video.trim import TimeRange, TrimmedClip

Results: TypeAlias = Generator[FrameResult, None, None]

Points: TypeAlias = dict[int, list[tuple[PointOrBox, bool]]]
"""By index of the frame: each point or box, and whether it is on the object."""


def run_pipeline(pipeline: Pipeline) -> Results:
    """Yields the results of a clip, with the chosen objects if the options name any."""
    options = pipeline.options
    with closing(pipeline.run()) as results:
        if options.choice is None:
            yield from results
        else:
            yield from select_objects(results, options.choice, pipeline.clip, online=options.online)


def follow_prompts(clip: Clip, options: Options, open_pipeline: Callable[[Clip, Options], Pipeline]) -> Results:
    """Results of *clip* with the object that the user shows.

    With hints only, the pipeline finds the objects, and the hints choose among them. An object at a hint that it does
    not find is followed.

    Args:
        open_pipeline: opens the pipeline that finds objects, and helps to follow them.

    Raises:
        GsanetError: a mask or a point is invalid. This call raises it, not the first frame.
    """
    if not options.has_prompts:
        return _follow_missed(clip, options, open_pipeline)
    masks, points = read_masks(clip, options.masks), _points_by_frame(clip, options)
    if both := masks.keys() & points.keys():
        raise GsanetError(f"frame {min(both)} has a mask, which holds exactly: give the hints for it another time")
    if options.hint and len(object_ids(masks.values())) > 1:
        raise GsanetError("--hint works only with masks of one object: show new objects by a mask, too")
    if clip.live and not masks and not options.hint:
        raise GsanetError(f"{clip.name} can be read only once: show the object by a mask or a hint, too")
    return _follow(clip, options, open_pipeline, masks, points)


def _follow_missed(clip: Clip, options: Options, open_pipeline: Callable[[Clip, Options], Pipeline]) -> Results:
    """Chooses among the objects that the pipeline finds. If it misses the one at a hint, that one is followed."""
    count = 0
    try:
        with closing(run_pipeline(open_pipeline(clip, options))) as results:
            for result in results:
                yield result
                count += 1
        return
    except NothingAtHintError:
        clip.add_warning(f"no object found at the hint {options.hint}, so what is there is followed")
        points = _points_by_frame(clip, options)
    yield from _follow(clip, options, open_pipeline, {}, points, start=count)


def _follow(
    clip: Clip,
    options: Options,
    open_pipeline: Callable[[Clip, Options], Pipeline],
    masks: Masks,
    points: Points,
    start: int = 0,
) -> Results:
    without_points = options.change({"hint": None, "exclude": None, "masks": (), "object": ALL})
    pipeline = open_pipeline(clip, without_points)
    networks = pipeline.networks
    if not masks and not clip.live:
        with_hint = [index for index, shown in points.items() if any(on_object for _, on_object in shown)]
        first = min(with_hint or points)
        (frame,) = clip.frames_at([first])
        rest = TrimmedClip(clip, TimeRange(frame.time)) if first else clip
        with closing(run_pipeline(open_pipeline(rest, without_points))) as results:
            found = next(results)
        mask = _segment_points(FrameFeatures(networks.tracker, frame.image), points.pop(first), found)
        if not mask.any():
            raise GsanetError(
                f"{clip.path or clip.name}: no object found at {frame.time:.2f} s: name another time, as in "
                "320,180@1.5, or show the object by a mask"
            )
        masks = {first: with_removed(mask.astype(np.uint16), found.mask)}
    clicks = {index: [*starmap(_to_click, shown)] for index, shown in points.items()}
    if clip.live:
        results = follow_live(clip, masks, networks, clicks, options)
    else:
        options = options.change({"refine_size": pipeline.tracker_side})
        masks = with_earlier_objects(clip, masks, networks.tracker)
        results = follow_objects(clip, masks, networks, options, clicks=clicks, start=start, link=pipeline.find)
    with closing(results):
        for result in results:
            result.backdrop_choice = options.backdrop
            yield result


def _points_by_frame(clip: Clip, options: Options) -> Points:
    hints = options.choice.hints if options.choice else ()
    excluded = parse_points(options.exclude) if options.exclude else ()
    points: Points = {}
    for place in (*hints, *excluded):
        if place.x > clip.width or place.y > clip.height:
            raise GsanetError(f"{place} is outside the frame, which has {clip.width}x{clip.height} pixels")
        points.setdefault(frame_index(clip, place.time), []).append((place, place in hints))
    return points


def _to_click(place: PointOrBox, on_object: bool) -> Click:
    return Click(place.x + place.width / 2, place.y + place.height / 2, on_object, place.width, place.height)


def _segment_points(
    frame: FrameFeatures, points: Sequence[tuple[PointOrBox, bool]], found: FrameResult
) -> NDArray[np.bool_]:
    """Mask (H,W) of the object at *points*.

    Args:
        found: all objects of the frame that were found without the points.
    """
    assert found.ids is not None
    at_hints = [objects_at(place, found) for place, on_object in points if on_object]
    ids = found.ids
    if at_hints and all(at_hints):
        ids = ids * np.isin(ids, [*set().union(*at_hints)])
    return apply_clicks(frame, ids, [*starmap(_to_click, points)], replace=not all(at_hints)) > 0
