"""The shots of a preview. A correction changes only the shots in which the user has marked something."""

from collections.abc import Callable, Iterable, Sequence, Set
from contextlib import closing
from itertools import pairwise, starmap

import numpy as np

from gsanet.preview.frames import PreviewFrame
from gsanet.results.render.two_passes import Results
from gsanet.segment.result import FrameResult


def shot_ranges(frames: Sequence[PreviewFrame]) -> list[range]:
    """The indices of each shot of consecutive *frames*. At a flash, the number of the shot rises and falls again."""
    steps = dict(enumerate((after.shot - before.shot for before, after in pairwise(frames)), 1))
    cuts = {index for index, step in steps.items() if step > 0}
    for fall in (index for index, step in steps.items() if step < 0):
        cuts -= {min((abs(cut - fall), cut) for cut in cuts)[1]} if cuts else set()
    return [*starmap(range, pairwise([0, *sorted(cuts), len(frames)]))] if frames else []


def shots_at(frames: Sequence[PreviewFrame], indices: Iterable[int]) -> list[range]:
    """The shots that have one of the *indices*."""
    indices = {*indices}
    return [shot for shot in shot_ranges(frames) if any(index in shot for index in indices)]


def ids_in(frames: Iterable[PreviewFrame]) -> set[int]:
    """The IDs of the objects in some *frames*."""
    return {id for frame in frames for id, _ in frame.boxes}


def best_frame(frames: Sequence[PreviewFrame], indices: Iterable[int], ids: Set[int], near: int = 0) -> int:
    """The one of the *indices* from whose frame the objects with these *ids* are followed.

    It has most of them, and then most others. They are apart there, or they would be one object.
    """

    def score(index: int) -> tuple[int, ...]:
        frame = frames[index]
        return len(ids & ids_in([frame])), len(frame.boxes), not frame.is_unsure, -abs(index - near)

    return max(indices, key=score)


def without_objects(results: Results, is_emptied: Callable[[FrameResult], bool]) -> Results:
    """The *results* of a clip with empty masks in the shots from which the user has removed all objects."""
    with closing(results):
        for result in results:
            if is_emptied(result):
                probability, ids = np.zeros_like(result.low_res_probability), np.zeros_like(result.mask, np.uint16)
                result = result.copy_with(probability=probability, ids=ids, objects=[], predicted_iou=None)
            yield result
