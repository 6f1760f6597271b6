"""Follows the objects that a user shows in some frames, through the whole clip."""

from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from itertools import chain, pairwise
from types import MappingProxyType

import numpy as np
from numpy.typing import NDArray

from gsanet.runtime.load import resolve_device
from gsanet.segment.clicks import apply_clicks
from gsanet.segment.inference.cleaning import remove_specks
from gsanet.segment.inference.follower import KnownFrame, ObjectFollower
from gsanet.segment.inference.frames import FrameInfo, FrameState
from gsanet.segment.inference.mask_network import INPUT_SIDE, Click, MaskNetwork
from gsanet.segment.inference.propagation import link_frames, propagate
from gsanet.segment.inference.refinement import load_refinement_network
from gsanet.segment.options import Options
from gsanet.segment.result import FrameResult, result_from_masks
from gsanet.segment.tracking.result_buffer import ResultBuffer
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import THRESHOLD, wide_parts
from gsanet.utils.types import Maps
from gsanet.video.clip import Clip, Frame
from gsanet.video.resize import resize
from gsanet.weights.packaged import REFINER

Masks = Mapping[int, NDArray[np.integer]]
"""Object IDs (H,W) by index of the frame; 0 is the background. They hold exactly."""

OTHER = 65535
"""ID of what a user has removed from the object. It is followed, too, so that the two stay apart in other frames.

Without another ID beside it, it is an object like all others: the white of a 16-bit mask."""

_WIDE = 0.02
"""Minimum width of a removed part that is followed, relative to the frame. Others only correct the outline."""

Clicks = Mapping[int, Sequence[Click]]
"""Clicks by index of the frame. They also correct the frames after it."""

_REMEMBERED = 4
"""Masks in the memory at once: the nearest ones. A clip may have hundreds of masks."""

_CHUNK = 32
"""Frames that are decoded at once to follow an object backwards."""


def load_mask_network(refine: str | None = None, device: str = "auto", side: int | None = None) -> MaskNetwork:
    """The network *refine* if it can follow objects, otherwise the packaged one.

    Args:
        device: as for :class:`gsanet.Segmenter`.
        side: as for :func:`load_refinement_network`.

    Raises:
        GsanetError: the device is unknown or unavailable.
    """
    network = load_refinement_network(refine or REFINER, resolve_device(device), side)
    assert isinstance(network, MaskNetwork)
    return network


def refiner_device(options: Options, device: str, clip: Clip | None = None) -> str | None:
    """Device of the second network, if the first one runs on *device*. None if only the first one runs."""
    if options.refine is None and not options.has_prompts:
        return None
    shown = None if options.has_prompts else clip
    return load_refinement_network(options.refine or REFINER, device, options.refine_size, shown).device


def follow_objects(
    clip: Clip,
    masks: Masks,
    network: MaskNetwork,
    *,
    clicks: Clicks = MappingProxyType({}),
    threshold: float = THRESHOLD,
    start: int = 0,
    link: Callable[[Iterable[Frame]], Iterator[FrameState]] = link_frames,
    overlap: float = 0,
    input_side: int = INPUT_SIDE,
    clean: bool = False,
) -> Iterator[FrameResult]:
    """Yields a result for each frame of *clip* from number *start* on, in order.

    Frames before the first mask are followed backwards. Their results wait on disk.

    Args:
        link: links consecutive frames, and says what is known about the object in them. :meth:`Pipeline.find` asks the
            first network.
        overlap: as for :func:`propagate`.
        input_side: of the network's input (:meth:`MaskNetwork.encode`).
        clean: whether to remove specks from the masks that were not given.

    Raises:
        GsanetError: the clip has no random access or lacks a frame.
    """
    indices = {*masks, *clicks}
    if missing := indices - {frame.index for frame in clip.frames_at(indices)}:
        raise GsanetError(f"{clip.path or clip.name} has no frame {min(missing)} to follow an object from")
    ids = object_ids(masks)

    def maps_of(index: int) -> Maps:
        return _to_maps(masks[index], ids)

    def remember(*places: int) -> ObjectFollower:
        """Memory with the masks that are nearest to the frames *places*."""
        nearest = sorted(masks, key=lambda index: min(abs(index - place) for place in places))[:_REMEMBERED]
        given = (KnownFrame(frame.image, maps_of(frame.index)) for frame in clip.frames_at(nearest))
        return ObjectFollower(network, given, input_side, has_removed=OTHER in ids[1:])

    def result(info: FrameInfo, maps: Maps) -> FrameResult:
        return _result(info, maps, ids, threshold, clean=clean and info.index not in masks)

    first = min(masks)
    if first > start:
        frames: Iterator[Frame] = _backwards(clip, start, first)
        earlier_clicks = {-index: points for index, points in clicks.items()}
        with closing(ResultBuffer(clip)) as earlier:
            given = {-first: maps_of(first)}
            backwards = propagate(link(frames), remember(first), given, earlier_clicks, overlap=overlap)
            for info, maps in _with_duplicates(backwards):
                if info.index != -first:
                    earlier.put(result(replace(info, index=-info.index), maps))
            yield from earlier.pop_all()
    for begin, end in pairwise([*sorted(masks), clip.length or 0]):
        frames = clip.frames_at(range(begin, end)) if masks.keys() != {0} else iter(clip)
        if end - begin > 1:
            linked, follower = link(frames), remember(begin, end)
        else:  # no frame lies between two masks
            linked, follower = link_frames(frames), ObjectFollower(network)
        followed = propagate(linked, follower, {begin: maps_of(begin)}, clicks, overlap=overlap)
        for info, maps in _with_duplicates(followed):
            if info.index >= start:
                yield result(info, maps)


def follow_live(
    clip: Clip, masks: Masks, network: MaskNetwork, clicks: Clicks, threshold: float, clean: bool = False
) -> Iterator[FrameResult]:
    """Like :func:`follow_objects`, for a clip that can be read only once.

    Frames before the first one with a mask or a click have empty masks.
    """
    first = min(masks or clicks)
    frames = iter(clip)
    for frame in frames:
        nothing = np.zeros(frame.image.shape[:2], np.uint16)
        if frame.index < first:
            yield result_from_masks(frame, nothing.astype(np.float32), nothing, threshold)
            continue
        masks = masks or {first: apply_clicks(network, frame.image, nothing, clicks[first])}
        ids = object_ids(masks)
        given = {index: _to_maps(mask, ids) for index, mask in masks.items()}
        follower = ObjectFollower(network, [KnownFrame(frame.image, given[first])], has_removed=OTHER in ids[1:])
        for info, maps in _with_duplicates(propagate(link_frames(chain([frame], frames)), follower, given, clicks)):
            yield _result(info, maps, ids, threshold, clean=clean and info.index not in masks)


def object_ids(masks: Masks) -> list[int]:
    """IDs of all objects in *masks*; 1 if they are empty."""
    return sorted({int(id) for mask in masks.values() for id in np.unique(mask) if id}) or [1]


def with_removed(ids: NDArray[np.uint16], before: NDArray[np.bool_]) -> NDArray[np.uint16]:
    """The object IDs (H,W) with :data:`OTHER` for parts of the mask *before* a correction that are gone."""
    if not ids.any():
        return ids
    return np.where(wide_parts(before & (ids == 0), _WIDE), np.uint16(OTHER), ids)


def _to_maps(mask: NDArray[np.integer], ids: Sequence[int]) -> Maps:
    """One map for each object, (K,H,W)."""
    return np.stack([mask == id for id in ids]).astype(np.float32)


def _with_duplicates(frames: Iterable[tuple[FrameState, Maps]]) -> Iterator[tuple[FrameInfo, Maps]]:
    """Each frame and its duplicates, with the same maps."""
    for frame, maps in frames:
        yield from ((info, maps) for info in (frame.info, *frame.duplicates))


def _backwards(clip: Clip, start: int, last: int) -> Generator[Frame, None, None]:
    """Frames from number *last* down to *start*. Their indices are negative, and thus ascend."""
    for end in range(last + 1, start, -_CHUNK):
        for frame in reversed([*clip.frames_at(range(max(start, end - _CHUNK), end))]):
            yield replace(frame, index=-frame.index)


def _result(info: FrameInfo, maps: Maps, ids: Sequence[int], threshold: float, *, clean: bool) -> FrameResult:
    assert info.image is not None
    own = ids[:-1] if OTHER in ids[1:] else ids
    maps = np.stack([remove_specks(own_map, threshold) if clean else own_map for own_map in maps[: len(own)]])
    nearest = np.stack([resize(probability, info.size) for probability in maps]).argmax(0)
    frame = Frame(info.index, info.time, info.name, info.image)
    return result_from_masks(frame, maps.sum(0).clip(0, 1), np.array(own, np.uint16)[nearest], threshold)
