"""Empty masks of a user dataset.

An empty mask teaches the network that a frame has no object. But annotation tools such as CVAT also export empty masks
for the frames that nobody has labeled, and no file tells the two apart.
"""

from collections import Counter
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from gsanet.prepare.plan import Item, Part
from gsanet.prepare.write import WriteJob, jobs_of, merge_masks
from gsanet.utils.errors import GsanetError
from gsanet.utils.input_files import check_not_input
from gsanet.utils.threads import parallel_map
from gsanet.video.images.io import read_mask

_MAX_EMPTY_RATIO = 2
"""Largest number of empty masks per mask with an object in a clip that counts as completely labeled."""


@dataclass(frozen=True)
class EmptyMasks:
    """Frames of a part whose masks are empty."""

    kept: list[WriteJob]
    skipped: list[WriteJob]
    """These frames count as not labeled."""
    is_chosen: bool
    """Whether the user has said what empty masks mean."""

    def warnings(self) -> list[str]:
        """The meaning that was assumed for the masks, and the option that changes it."""
        if self.is_chosen:
            return []
        sentences = []
        if self.skipped:
            sentences.append(
                f"{len(self.skipped):,} empty masks are left out as not labeled, such as {self.skipped[0].item.label}: "
                "if these frames have no object, add --keep-empty"
            )
        if self.kept:
            sentences.append(
                f"{len(self.kept):,} empty masks teach that their frames have no object, such as "
                f"{self.kept[0].item.label}: if nobody has labeled these frames, add --skip-empty"
            )
        return sentences


def skip_unlabeled(part: Part, root: Path, keep: bool | None, threads: int) -> EmptyMasks:
    """Reads all masks of *part*, and takes the empty masks of unlabeled frames out of it. Nothing is written.

    Args:
        keep: as :attr:`~gsanet.prepare.plan.PrepareOptions.keep_empty`.

    Raises:
        GsanetError: no mask would remain, or as :func:`~gsanet.prepare.write.jobs_of`.
    """
    jobs = [job for job in jobs_of(part, root) if job.item.masks]
    with closing(parallel_map((partial(_is_empty, job.item) for job in jobs), threads, queued=threads)) as results:
        empty = [job for job, is_empty in zip(jobs, results, strict=True) if is_empty]
    if keep is None:
        empty_counts = Counter(job.item.sequence for job in empty)
        objects = Counter(job.item.sequence for job in jobs) - empty_counts
        sparse = {clip for clip, count in objects.items() if empty_counts[clip] > _MAX_EMPTY_RATIO * count}
        # Masks of an earlier run keep their meaning.
        skipped = [job for job in empty if job.item.sequence in sparse and not job.gt.exists()]
    else:
        skipped = [] if keep else empty
    if len(skipped) == len(jobs):
        raise GsanetError(f"all {len(jobs):,} masks are empty, such as {jobs[0].item.masks[0]}: label some frames")
    unlabeled = {job.item for job in skipped}
    items = (replace(item, masks=()) if item in unlabeled else item for item in part.items)
    part.items = [item for item in items if item.masks or part.form == "folders"]
    return EmptyMasks([job for job in empty if job.item not in unlabeled], skipped, keep is not None)


def _is_empty(item: Item) -> bool:
    try:
        return not merge_masks(item.masks, item.rule)[0].any()
    except GsanetError:  # the conversion reports it
        return False


def remove_skipped(part: Part, skipped: Sequence[WriteJob]) -> None:
    """Deletes the empty masks that an earlier run wrote for the *skipped* frames. A mask with an object stays.

    Raises:
        GsanetError: such a file is a protected input, or cannot be read or deleted.
    """
    for job in skipped:
        if not job.gt.is_file() or read_mask(job.gt).any():
            continue
        files = [job.gt] if part.form == "folders" else [job.rgb, job.gt]  # a single image needs its mask
        for file in files:
            check_not_input(file)
        try:
            for file in files:
                file.unlink(missing_ok=True)
        except OSError as error:
            raise GsanetError(f"cannot delete {error.filename}: {error.strerror}") from None
