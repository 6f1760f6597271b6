"""Carries the pixels that a user has changed in one frame, a mend, along the optical flow.

The tracker sees a small mend in few patches, and soon repeats its error. So the mend overrules the tracker for as long
as its pixels keep their colors from frame to frame.
"""

import math
from collections.abc import Generator, Iterator, Mapping
from contextlib import closing
from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.flow.dis import DISFlow
from gsanet.flow.warping import AccumulatedFlow, photometric_similarity, warp, warp_labels
from gsanet.results.render.two_passes import Results
from gsanet.segment.label_images import Ids, nearest_label
from gsanet.segment.motion.links import CUT
from gsanet.segment.prompts.user_prompts import OTHER
from gsanet.segment.result import FrameResult, list_objects
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import dilated, eroded, object_mask, overlapping_components
from gsanet.video.clip import Clip
from gsanet.video.color.yuv import resized_rgb
from gsanet.video.frame_range import FrameRange
from gsanet.video.images.io import Mask
from gsanet.video.resize import limited_size, resize_mask

_SIDE = 320
"""Maximum long side of the frames for the flow. Twice as much carries mends no better."""

_ROUND_TRIP = 1.5
"""Pixels by which the flow to the previous frame and back may miss its start."""

_KEPT, _REMOVED = 1, 2

_Signs = NDArray[np.uint16]
""":data:`_KEPT`, :data:`_REMOVED` or 0 for each pixel, (h,w)."""


class CorrectedFrame(NamedTuple):
    """A frame whose mask holds exactly."""

    ids: Ids
    """(H,W), with :data:`OTHER` for removed parts."""
    mend: Mask
    """The pixels (H,W) that the user has kept or removed."""


CorrectedFrames = Mapping[int, CorrectedFrame]
"""By the index of the frame."""


def masks_of(frames: CorrectedFrames) -> dict[int, Ids]:
    """The object IDs of each frame."""
    return {index: frame.ids for index, frame in frames.items()}


class Mend(NamedTuple):
    """The pixels (h,w) of a frame that a user has decided."""

    kept: Mask
    removed: Mask


class Mends:
    """The mends of the *corrected* frames in all frames of their shots. Close it after use."""

    def __init__(self, clip: Clip, corrected: CorrectedFrames) -> None:
        self._corrected = corrected
        self._directions = _MendPropagator(clip, corrected, 1), _MendPropagator(clip, corrected, -1)

    def close(self) -> None:
        """Closes the decoders."""
        for direction in self._directions:
            direction.close()

    def at(self, index: int, size: tuple[int, int]) -> Mend:
        """The mends in a frame, at a *size* (h,w). Where an earlier and a later one disagree, neither holds."""
        forwards, backwards = (direction.at(index) for direction in self._directions)
        signs = resize_mask(forwards | backwards, size)
        return Mend(signs == _KEPT, signs == _REMOVED)

    def apply(self, result: FrameResult) -> FrameResult:
        """A followed *result* with the mends."""
        if result.index in self._corrected or result.ids is None or not result.ids.any():
            return result
        probability = result.low_res_probability
        kept, removed = self.at(result.index, probability.shape[:2])
        if not (kept.any() or removed.any()):
            return result
        # A rough stroke also covers some background, which stays behind when the object moves.
        kept = overlapping_components(kept, object_mask(probability, result.threshold))
        mended = result.copy_with(probability=np.minimum(np.maximum(probability, _soft(kept)), _soft(~removed)))
        mended.ids = nearest_label(result.ids) * mended.mask
        mended.objects = list_objects(mended.ids)
        return mended


def with_mends(results: Results, clip: Clip, corrected: CorrectedFrames) -> Results:
    """The followed *results* of a *clip* with the mends of its *corrected* frames."""
    with closing(results), closing(Mends(clip, corrected)) as mends:
        yield from map(mends.apply, results)


class _MendPropagator:
    """Carries the mends forwards (*step* 1) or backwards (-1), as far as frames are requested."""

    def __init__(self, clip: Clip, corrected: CorrectedFrames, step: int) -> None:
        self._clip, self._corrected, self._step = clip, corrected, step
        self._nothing: _Signs = np.zeros(limited_size((clip.height, clip.width), _SIDE), np.uint16)
        self._reached, self._stop = (-1, clip.length or 0)[::step]
        self._frames = self._carry_all()
        self._png_files: dict[int, NDArray[np.uint8]] = {}

    def close(self) -> None:
        self._frames.close()

    def at(self, index: int) -> _Signs:
        while self._step * (index - self._reached) > 0 and (frame := next(self._frames, None)):
            self._reached, signs = frame
            self._png_files[self._reached] = cv2.imencode(".png", signs)[1]
        png = self._png_files.get(index)
        return self._nothing if png is None else np.asarray(cv2.imdecode(png, cv2.IMREAD_UNCHANGED))

    def _carry_all(self) -> Generator[tuple[int, _Signs]]:
        """Each corrected frame adds its mend, and ends the arriving ones that disagree with its mask."""
        arrived = self._nothing
        for start, stop in pairwise([*sorted(self._corrected)[:: self._step], self._stop]):
            signs, arrived = _signs_of(self._corrected[start], arrived), self._nothing
            yield start, signs
            indices = range(start, self._stop, self._step)[: abs(stop - start) + 1]
            for index, carried in zip(indices[1:], _carry(signs, FrameRange(self._clip, indices)), strict=False):
                if index == stop:
                    arrived = carried
                else:
                    yield index, carried


def _signs_of(frame: CorrectedFrame, arrived: _Signs) -> _Signs:
    """The mend of a corrected *frame*, with those that have *arrived* from other frames."""
    size = arrived.shape[:2]
    mask, mend = (resize_mask(pixels, size) for pixels in ((frame.ids > 0) & (frame.ids != OTHER), frame.mend))
    rim = math.ceil(SETTINGS.coarse_rim * max(size))  # strokes are rough, so the tracker decides the outline
    signs = (_KEPT * eroded(mask, rim) + _REMOVED * eroded(~mask, rim)).astype(np.uint16)
    around_kept = mask & dilated(mend & mask, round(SETTINGS.part_width * max(size)))  # a hole may grow in other frames
    return signs * (mend | around_kept | (signs == arrived))


def _carry(signs: _Signs, clip: Clip) -> Iterator[_Signs]:
    """The *signs* of the first frame of a *clip* in the next ones. It ends with the shot, or when none is left."""
    if not signs.any():
        return
    images = (resized_rgb(frame.pixels, signs.shape[:2]) for frame in clip)
    to_first: AccumulatedFlow | None = None
    flow = DISFlow("link")
    for previous, image in pairwise(images):
        backward, forward = flow(image, previous), flow(previous, image)
        similarity = photometric_similarity(image, previous, backward)
        # The two flows disagree where a pixel is covered or uncovered (Sundaram et al., ECCV 2010).
        returns = np.linalg.norm(backward + warp(forward, backward), axis=2) < _ROUND_TRIP
        to_first = AccumulatedFlow(backward, (object_mask(similarity) & returns).astype(np.float32)).then(to_first)
        carried = warp_labels(signs, to_first.flow) * object_mask(to_first.confidence)
        if similarity.mean() < CUT or not carried.any():
            return
        yield carried


def _soft(mask: Mask) -> NDArray[np.float32]:
    """A *mask* (h,w) with an outline like that of a network's map."""
    return cv2.blur(mask.astype(np.float32), (3, 3))
