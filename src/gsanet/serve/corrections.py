"""Makes all corrections of a clip hold in both directions."""

from contextlib import closing
from dataclasses import replace
from itertools import islice, pairwise
from pathlib import Path

import numpy as np

from gsanet.segment import Segmenter
from gsanet.segment.networks.load import load_mask_network
from gsanet.segment.networks.mask_network import Click
from gsanet.segment.prompts.follow import OTHER, with_removed
from gsanet.segment.result import Ids
from gsanet.serve.clicks import corrected_ids
from gsanet.serve.job import AFTER, BEFORE, EARLIER_MASKS, MASKS, ServedJob
from gsanet.serve.previews import decode_ids
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.video.trim import TimeRange, TrimmedClip


def corrected_masks(segmenter: Segmenter, clip: Clip, job: ServedJob) -> dict[int, Ids]:
    """Object IDs (H,W) of each corrected frame, by its index. They are also stored for the next job.

    An earlier mask lacks what later clicks change. The objects are therefore followed from one new correction to the
    next, and from the last one to all others. Each frame then gets its clicks again.
    """
    indices, *stored = np.load(EARLIER_MASKS).values() if job.applied else [[]]
    masks: dict[int, Ids] = dict(zip(map(int, indices), stored, strict=True))
    network, new = load_mask_network(device=segmenter.runtime.device), job.corrections[job.applied :]

    def carry(begin: int, end: int) -> None:
        frames = [*clip.frames_at({begin, end})]
        ids, old = masks.get(end, np.zeros_like(masks[begin])), masks.get(end)
        if begin != end and masks[begin].any():
            part = TrimmedClip(clip, TimeRange(frames[0].time, frames[-1].time + 0.001))
            with closing(segmenter.stream(part, masks={begin - frames[0].index: masks[begin]})) as results:
                (result,) = islice(results, end - frames[0].index, end - frames[0].index + 1)
            ids = ids if result.ids is None else result.ids
        before, ids = ids > 0, np.where(ids == OTHER, np.uint16(0), ids)
        for number, (index, step) in enumerate(job.corrections):
            if index == end:
                hint, kept = step.hint, new[0][1].objects or range(1, OTHER)
                if number < job.applied and old is not None:  # a click does not bring a removed object back
                    hint = tuple(point for point in hint if int(old[Click(*point).pixel(old.shape)]) in kept)
                    if step.whole:  # a later correction may have brought a removed thing back
                        step = replace(step, exclude=())
                image = frames[-(begin < end)].image
                ids = corrected_ids(network, image, ids, replace(step, hint=hint, objects=None, replace=False))
        masks[end] = with_removed(ids, before if old is None else before | (old == OTHER))

    if new:
        last, size = new[0][0], (clip.height, clip.width)
        before, after = (decode_ids(Path(name).read_bytes(), size) for name in (BEFORE, AFTER))
        masks[last] = with_removed(after, (before > 0) | (masks.get(last, before) > 0))
        for index, _ in new[1:]:
            carry(last, index)
            last = index
        for others in (sorted(i for i in masks if i > last), sorted((i for i in masks if i < last), reverse=True)):
            for begin, end in pairwise([last, *others]):
                carry(begin, end)
    if not any(map(np.any, masks.values())):
        raise GsanetError("the correction leaves no object: undo it, and also click what should stay")
    np.savez_compressed(MASKS, list(masks), *masks.values())
    return masks
