"""Repeats the corrections of a preview on the masks of another model, whose objects have other IDs."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np

from gsanet.segment.label_images import visible_ids
from gsanet.serve.correction_options import Correction
from gsanet.serve.drafts import Drafts
from gsanet.serve.job import EARLIER_PREVIEW, ServedJob
from gsanet.serve.marks import kept_objects
from gsanet.serve.previews import decode_ids, mask_size, read_mask


def repeated_corrections(job: ServedJob, drafts: Drafts) -> Iterator[tuple[int, Correction]]:
    """The corrections of a *job* for its new *drafts*, each with the index of its frame. Apply each before the next.

    The marks come first. If the user has removed objects, a last correction removes the new ones at their places.
    """
    for number, (index, step) in enumerate(job.corrections):
        if step.points:
            owner = None if step.object else step.object
            yield index, replace(step, objects=None, object=owner, replace=step.replace and not number)
    if any(step.objects is not None for _, step in job.corrections):
        votes = _votes(job, drafts)
        kept = {id for id, count in votes.items() if count > 0}
        if kept and kept != votes.keys():
            index = max(drafts.views, key=lambda index: len(kept & dict(drafts.views[index].boxes).keys()))
            yield index, Correction(objects=tuple(sorted(kept)))


def _votes(job: ServedJob, drafts: Drafts) -> Counter[int]:
    """For each object of the *drafts*: its pixels in the objects that the user has kept, minus its other pixels."""
    size, (_, last), votes = mask_size((job.media.height, job.media.width)), job.corrections[-1], Counter[int]()
    for index, view in enumerate(job.replaced_views):
        old, new = decode_ids(read_mask(Path(), view, EARLIER_PREVIEW), size), drafts.ids(index, size)
        is_kept = (old if last.points else kept_objects(old, last)) > 0  # only the last choice may be new
        votes.update({id: int(np.where(is_kept[new == id], 1, -1).sum()) for id in visible_ids(new)})
    return votes
