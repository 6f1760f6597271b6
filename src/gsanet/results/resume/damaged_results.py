"""Finds results that a power failure has damaged. Files that were not yet on disk are then empty."""

from collections import Counter
from pathlib import Path

from gsanet.results.store.clip_summary import hash_mask
from gsanet.results.store.output_paths import is_output_of
from gsanet.results.store.stored_masks import find_masks, read_stored_mask
from gsanet.results.store.summary import Summary


def find_empty_output(folder: Path, summary: Summary) -> Path | None:
    """An empty output in a result *folder*. Lists of objects do not count, because a clip may have none."""
    empty = (file for file in folder.rglob("*") if file.suffix not in (".txt", ".jsonl") and not file.lstat().st_size)
    return next((file for file in empty if file.is_file() and is_output_of(file.relative_to(folder), summary)), None)


def has_edited_masks(folder: Path, summary: Summary) -> bool:
    """Whether the user may have corrected a mask. Only the hashes of a summary can rule it out."""
    written = Counter((summary.mask_hashes or "").split())
    masks = (read_stored_mask(file) for file in find_masks(folder).values() if file.stat().st_size)
    return bool(summary.corrected or Counter(map(hash_mask, masks)) - written)
