"""Follows the objects that a user shows in some frames, through the whole clip."""

from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from itertools import chain, islice, pairwise
from types import MappingProxyType
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.segment.engine.cleaning import join_objects, remove_specks
from gsanet.segment.engine.loop import follow
from gsanet.segment.engine.prompt_follower import KnownFrame, PromptFollower
from gsanet.segment.motion.frames import FrameInfo, FrameState
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.motion.neighbors import with_neighbors
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tracker import INPUT_SIDE, Click, FrameFeatures
from gsanet.segment.options import Options
from gsanet.segment.prompts.clicks import apply_clicks
from gsanet.segment.prompts.other_objects import find_distractors
from gsanet.segment.result import FrameResult, result_from_masks
from gsanet.segment.selection.result_buffer import ResultBuffer
from gsanet.segment.settings import SETTINGS
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import object_mask, wide_parts
from gsanet.utils.types import Maps, ProbMap
from gsanet.video.clip import Clip, Frame
from gsanet.video.resize import resize

Masks = Mapping[int, NDArray[np.integer]]
"""Object IDs (H,W) by index of the frame; 0 is the background. They hold exactly."""

OTHER = 65535
"""ID of what a user has removed from the object. It is followed, too, so that the two stay apart in other frames.

Without another ID beside it, it is an object like all others: the white of a 16-bit mask."""


Clicks = Mapping[int, Sequence[Click]]
"""Clicks by index of the frame. The corrected objects are followed from there on."""

LinkFrames = Callable[[Iterable[Frame]], Iterator[FrameState]]


_CHUNK = 32
"""Frames that are decoded at once to follow an object backwards."""


def follow_objects(
    clip: Clip,
    masks: Masks,
    networks: Networks,
    options: Options,
    *,
    clicks: Clicks = MappingProxyType({}),
    start: int = 0,
    link: LinkFrames | None = None,
) -> Generator[FrameResult, None, None]:
    """Yields a result for each frame of *clip* from number *start* on, in order.

    Frames before the first mask are followed backwards. Their results wait on disk.

    Args:
        link: links consecutive frames, and says what is known about the object in them. :meth:`Pipeline.find` asks
            GSA-Net. None: :func:`link_frames`.

    Raises:
        GsanetError: the clip has no random access or lacks a frame.
    """
    indices = {*masks, *clicks}
    if missing := indices - {frame.index for frame in clip.frames_at(indices)}:
        raise GsanetError(f"{clip.path or clip.name} has no frame {min(missing)} to follow an object from")

    propagate = _ForwardTracker(networks, options, link or partial(link_frames, options=options))
    ids, first = object_ids(masks.values()), min(masks)

    def other_memory_frames(begin: int, end: int) -> list[_MaskedFrame]:
        """The masks in the memory beside that of frame *begin*. Earlier ones would undo its changes."""
        nearest = sorted(masks, key=lambda index: min(abs(index - begin), abs(index - end)))[: SETTINGS.given_masks]
        is_enough = _has_all_ids(masks[begin], _kept_ids(ids) if begin == first else ids)
        others = masks.keys() & {end} if is_enough else {*nearest}
        return [_MaskedFrame(frame, masks[frame.index]) for frame in clip.frames_at(others - {begin})]

    if first > start:
        frames: Iterator[Frame] = _backwards(clip, start, first)
        known = [_MaskedFrame(next(frames), masks[first]), *other_memory_frames(first, first)]
        with closing(ResultBuffer(clip)) as earlier:
            reversed_clicks = {-index: points for index, points in clicks.items()}
            for result in islice(propagate(known, frames, reversed_clicks), 1, None):
                result.index = -result.index
                earlier.put(result)
            yield from earlier.pop_all()
    for begin, end in pairwise([*sorted(masks), clip.length or 0]):
        frames = clip.frames_at(range(begin, end)) if masks.keys() != {0} else iter(clip)
        known = [_MaskedFrame(next(frames), masks[begin])]
        if end != begin + 1:
            results = propagate([*known, *other_memory_frames(begin, end)], frames, clicks)
            yield from (result for result in results if result.index >= start)
        elif begin >= start:  # no frame lies between two masks
            yield _result(known[0].frame, _to_maps(masks[begin], ids), ids, options.threshold)


def follow_live(
    clip: Clip, masks: Masks, networks: Networks, clicks: Clicks, options: Options
) -> Generator[FrameResult, None, None]:
    """Like :func:`follow_objects`, for a clip that can be read only once.

    Frames before the first one with a mask or a click have empty masks. A result waits for one frame at most.
    """
    link = partial(link_frames, options=options.change({"keyframe_interval": 2}))
    propagate, first, frames = _ForwardTracker(networks, options, link), min(masks or clicks), iter(clip)
    for frame in frames:
        nothing = np.zeros(frame.size, np.uint16)
        if frame.index < first:
            yield result_from_masks(frame, nothing.astype(np.float32), nothing, options.threshold)
        else:
            mask = (
                masks[first]
                if masks
                else apply_clicks(FrameFeatures(networks.tracker, frame.image), nothing, clicks[first])
            )
            yield from propagate([_MaskedFrame(frame, mask)], frames, clicks, masks)


def link_frames(
    frames: Iterable[Frame],
    options: Options,
    known: Callable[[FrameInfo], ProbMap | None] | None = None,
    *,
    offset: int = 0,
) -> Iterator[FrameState]:
    """Frames with their flow, without GSA-Net.

    Args:
        known: returns the map of a key frame in earlier results, if it has one. It takes the place of what the first
            network finds.
        offset: added to the index of each frame, so that a part of a clip has the key frames of the whole.
    """
    linker = FlowLinker(lookahead=False)
    for frame in with_neighbors(frames, lookahead=True, size=options.flow_size):
        is_due = (frame.info.index + offset) % options.keyframe_interval == 0
        is_keyframe = is_due or frame.info.index == 0 or not options.keyframes
        state = FrameState(frame.info, None, linker(frame), frame.duplicates, is_keyframe=is_keyframe)
        if is_keyframe and known is not None:
            state.saliency = known(frame.info)
        yield state


class _MaskedFrame(NamedTuple):
    frame: Frame
    mask: NDArray[np.integer]
    """Object IDs (H,W)"""


@dataclass(frozen=True)
class _ForwardTracker:
    """Follows objects in one direction. The fields are those of :func:`follow_objects`."""

    networks: Networks
    options: Options
    link: LinkFrames

    def __call__(
        self, known: list[_MaskedFrame], frames: Iterator[Frame], clicks: Clicks, masks: Masks = MappingProxyType({})
    ) -> Iterator[FrameResult]:
        """Results of the first *known* frame and the *frames* after it. It starts anew at each click and mask."""
        while True:
            first, ids = known[0].frame, object_ids(mask for _, mask in known)
            stop = min((index for index in (*clicks, *masks) if index > first.index), default=None)
            for frame, maps, iou in self._propagate(known, ids, chain([first], _frames_until(frames, stop))):
                if frame.index != stop:
                    clean = self.options.clean and frame.index != first.index
                    yield _result(frame, maps, ids, self.options.threshold, clean=clean).copy_with(predicted_iou=iou)
            if frame.index != stop:
                return
            if stop in masks:
                mask, replaces = masks[stop], _has_all_ids(masks[stop], ids)
            else:
                mask, replaces = self._apply_clicks(frame, maps, ids, clicks[stop])
            known = [_MaskedFrame(frame, mask), *([] if replaces else known)][: SETTINGS.given_masks]

    def _apply_clicks(
        self, frame: Frame, maps: Maps, ids: list[int], clicks: Sequence[Click]
    ) -> tuple[NDArray[np.integer], bool]:
        """The mask (H,W) of a frame after *clicks*, and whether it replaces earlier masks, which would undo them."""
        before = _result(frame, maps, ids, self.options.threshold).ids
        assert before is not None
        after = apply_clicks(FrameFeatures(self.networks.tracker, frame.image), before, clicks)
        if not before.any():  # the clicks show where the first object is
            after = after * np.uint16(ids[0])
        replaces = after.any() and (after != before).any() and _has_all_ids(before, _kept_ids(ids))
        return with_removed(after, object_mask(resize(maps.sum(0), frame.size))), bool(replaces)

    def _propagate(
        self, known: list[_MaskedFrame], ids: list[int], frames: Iterator[Frame]
    ) -> Iterator[tuple[Frame, Maps, float | None]]:
        """The *frames*, of which the first is the first *known* one, with the maps (K,h,w) of *ids* and their IoU."""
        states = self.link(frames)
        start = next(states)
        given = [self._known_frame(frame, ids, start.saliency if frame is known[0] else None) for frame in known]
        kept = _kept_ids(ids)
        follower = PromptFollower(kept, self.networks.tracker, given, self.options.refine_size or INPUT_SIDE)
        offline = self.options.change({"online": False})
        for state, by_id in follow(chain([start], states), follower, offline, self.networks.propagation):
            maps = np.stack([by_id[id] for id in kept])
            for info in (state.info, *state.duplicates):
                assert info.image is not None
                yield Frame(info.index, info.time, info.name, info.image, info.alpha), maps, state.predicted_iou

    def _known_frame(self, known: _MaskedFrame, ids: Sequence[int], found: ProbMap | None) -> KnownFrame:
        """A frame for the memory. Its distractors are what the user has removed, and what else was *found* (h,w)."""
        maps = _to_maps(known.mask, _kept_ids(ids))
        objects = object_mask(maps.max(0))
        distractors = (known.mask > 0) & ~objects
        if found is not None:
            distractors |= find_distractors(FrameFeatures(self.networks.tracker, known.frame.image), found, objects)
        return KnownFrame(known.frame.image, maps, distractors.astype(np.float32) if distractors.any() else None)


def object_ids(masks: Iterable[NDArray[np.integer]]) -> list[int]:
    """IDs of all objects in *masks*; 1 if they are empty."""
    return sorted({int(id) for mask in masks for id in np.unique(mask) if id}) or [1]


def with_removed(ids: NDArray[np.uint16], before: NDArray[np.bool_]) -> NDArray[np.uint16]:
    """The object IDs (H,W) with :data:`OTHER` for parts of the mask *before* a correction that are gone."""
    if not ids[ids != OTHER].any():
        return ids
    return np.where(wide_parts(before & (ids == 0), SETTINGS.removed_width), np.uint16(OTHER), ids)


def _has_all_ids(mask: NDArray[np.integer], ids: Sequence[int]) -> bool:
    """Whether a *mask* (H,W) has all objects. A hidden one needs other masks to be found again."""
    return all((mask == id).any() for id in ids)


def _kept_ids(ids: Sequence[int]) -> Sequence[int]:
    return ids[:-1] if OTHER in ids[1:] else ids


def _to_maps(mask: NDArray[np.integer], ids: Sequence[int]) -> Maps:
    """One map for each object, (K,H,W)."""
    return np.stack([mask == id for id in ids]).astype(np.float32)


def _frames_until(frames: Iterator[Frame], last: int | None) -> Iterator[Frame]:
    """The *frames* up to number *last*. The others stay in the iterator."""
    for frame in frames:
        yield frame
        if frame.index == last:
            return


def _backwards(clip: Clip, start: int, last: int) -> Generator[Frame, None, None]:
    """Frames from number *last* down to *start*. Their indices are negative, and thus ascend."""
    for end in range(last + 1, start, -_CHUNK):
        for frame in reversed([*clip.frames_at(range(max(start, end - _CHUNK), end))]):
            yield frame.with_index(-frame.index)


def _result(frame: Frame, maps: Maps, ids: Sequence[int], threshold: float, *, clean: bool = False) -> FrameResult:
    own = _kept_ids(ids)
    maps = np.stack([remove_specks(own_map, threshold) if clean else own_map for own_map in maps[: len(own)]])
    large = (resize(probability, frame.size) for probability in maps)
    nearest = np.stack([*large]).argmax(0) if len(own) > 1 else np.zeros((1, 1), int)
    together = join_objects([*maps]) if clean else maps.sum(0).clip(0, 1)
    result = result_from_masks(frame, together, np.array(own, np.uint16)[nearest], threshold)
    result.from_user = True
    return result
