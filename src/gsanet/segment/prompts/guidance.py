"""Follows the object that the options ``masks``, ``hint`` and ``exclude`` show."""

from collections.abc import Collection, Generator, Sequence
from contextlib import closing
from itertools import islice, starmap
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.segment.engine.open_pipeline import open_pipeline
from gsanet.segment.engine.pipeline import Pipeline
from gsanet.segment.motion.flow_source import find_shots
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tracker import Click, FrameFeatures
from gsanet.segment.object_choice import ALL, PointOrBox, parse_points
from gsanet.segment.options import Options
from gsanet.segment.prompts.clicks import apply_clicks, warn_of_missed_clicks
from gsanet.segment.prompts.follow import follow_objects
from gsanet.segment.prompts.mask_frames import frame_index
from gsanet.segment.prompts.mask_sources import read_masks
from gsanet.segment.prompts.other_objects import complete_masks
from gsanet.segment.prompts.user_prompts import Masks, object_ids, with_removed
from gsanet.segment.result import FrameResult
from gsanet.segment.selection.chosen_objects import NothingAtHintError, PartAtHintError, objects_at, select_objects
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.video.inputs.image_sequence import shorten_list
from gsanet.video.trim import TimeRange, TrimmedClip

type Results = Generator[FrameResult]

type Points = dict[int, list[tuple[PointOrBox, bool]]]
"""By index of the frame: each point or box, and whether it is on the object."""


def run_pipeline(pipeline: Pipeline) -> Results:
    """Yields the results of a clip, with the chosen objects if the options name any."""
    options = pipeline.options
    with closing(pipeline.run()) as results:
        if options.choice is None:
            yield from results
        else:
            yield from select_objects(
                results, options.choice, pipeline.clip, online=options.online, resume=pipeline.resume
            )


def follow_prompts(networks: Networks, clip: Clip, **arguments: Any) -> Results:
    """Results of *clip* with the object that the user shows.

    With hints only, the pipeline finds the objects, and the hints choose among them. An object at a hint that it does
    not find is followed, and so is one that lacks a part at a hint. Excluded points alone change only their own shots.

    Args:
        arguments: of :class:`Pipeline`.

    Raises:
        GsanetError: a mask or a point is invalid. This call raises it, not the first frame.
    """
    options, resume = networks.options, arguments.get("resume")
    if not (options.has_prompts or (resume and resume.last.from_user)):
        return _follow_missed(networks, clip, **arguments)
    masks, points = read_masks(clip, options.masks), _points_by_frame(clip, options)
    if both := masks.keys() & points.keys():
        raise GsanetError(f"frame {min(both)} has a mask, which holds exactly: give the hints for it another time")
    if options.hint and len(object_ids(masks.values())) > 1:
        raise GsanetError("--hint works only with masks of one object: show new objects by a mask, too")
    if clip.live and not masks and not options.hint:
        raise GsanetError(f"{clip.name} can be read only once: show the object by a mask or a hint, too")
    return _follow(networks, clip, masks, points, **arguments)


def _follow_missed(networks: Networks, clip: Clip, **arguments: Any) -> Results:
    """Chooses among the objects that the pipeline finds. If it misses the one at a hint, that one is followed."""
    options, count = networks.options, 0
    try:
        with closing(run_pipeline(open_pipeline(networks, clip, **arguments))) as results:
            for result in results:
                yield result
                count += 1
        return
    except NothingAtHintError as error:
        if not isinstance(error, PartAtHintError):
            clip.add_warning(f"no object found at the hint {options.hint}, so what is there is followed")
        points = _points_by_frame(clip, options)
    with closing(_follow(networks, clip, {}, points, **arguments)) as results:
        yield from islice(results, count, None)


def _follow(networks: Networks, clip: Clip, masks: Masks, points: Points, **arguments: Any) -> Results:
    options, parts = networks.options, None
    networks = networks.with_options(hint=None, exclude=None, masks=())
    if masks and not clip.live:
        masks = complete_masks(clip, masks, networks.tracker)
    elif not clip.live:
        if options.hint:
            starts = [min(index for index, shown in points.items() if any(on_object for _, on_object in shown))]
        else:
            parts = shots_with(points, clip, options)
            starts = [min(index for index in points if index in shot) for shot in parts]
        masks = {index: _mask_at_points(networks, clip, index, points.pop(index)) for index in starts}
    clicks = {index: [*starmap(_to_click, shown)] for index, shown in points.items()}
    yield from _warn_of_empty_shots(
        follow_objects(clip, masks, networks, clicks=clicks, parts=parts, **arguments), clip
    )


def shots_with(indices: Collection[int], clip: Clip, options: Options) -> list[range]:
    """The frame indices of each shot that has one of the *indices*."""
    shots = []
    for shot in find_shots(clip, options.flow_size):
        if any(index in shot for index in indices):
            shots.append(shot)
        if shot.stop > max(indices):
            break
    return shots


def _mask_at_points(
    networks: Networks, clip: Clip, index: int, points: Sequence[tuple[PointOrBox, bool]]
) -> NDArray[np.uint16]:
    """The mask (H,W) that the pipeline finds in a frame, after the *points* there."""
    (frame,) = clip.frames_at([index])
    rest = TrimmedClip(clip, TimeRange(frame.time)) if index else clip
    with closing(run_pipeline(open_pipeline(networks.with_options(object=ALL), rest))) as results:
        found = next(results)
    mask = _segment_points(FrameFeatures(networks.tracker, frame.image), points, found)
    if not mask.any():
        raise GsanetError(
            f"{clip.path or clip.name}: no object found at {frame.time:.2f} s: name another time, as in "
            "320,180@1.5, or show the object by a mask"
        )
    warn_of_missed_clicks(clip, [*starmap(_to_click, points)], found.mask, mask)
    return with_removed(mask.astype(np.uint16), found.mask)


def _warn_of_empty_shots(results: Results, clip: Clip) -> Results:
    """Yields the *results*. Then the *clip* has a warning about the shots in which the user's object is not found."""
    starts: dict[int, float | None] = {}  # by shot; None if it needs no warning
    with closing(results):
        for result in results:
            starts.pop(result.shot + 1, None)  # that was a flash
            is_empty = result.from_user and not result.objects
            starts[result.shot] = starts.get(result.shot, result.time) if is_empty else None
            yield result
    if times := [f"{time:.2f}" for time in starts.values() if time is not None]:
        clip.add_warning(
            f"the object is not found in the shots from {shorten_list(times, 5)} s, so their masks are empty: add a "
            f"mask or a hint for each, as in --hint 320,180@{times[0]}"
        )


def _points_by_frame(clip: Clip, options: Options) -> Points:
    hints = options.choice.hints if options.choice else ()
    excluded = parse_points(options.exclude) if options.exclude else ()
    points: Points = {}
    for place in (*hints, *excluded):
        if problem := place.outside(clip.width, clip.height):
            raise GsanetError(problem)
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
