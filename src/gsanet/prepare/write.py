"""Writes a planned dataset: copies of the images, and masks as 1-bit PNG. Existing files are kept.

All writes are atomic, so an interrupted run can simply be repeated.
"""

import os
import shutil
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from threading import Lock

import numpy as np
from PIL import Image, ImageOps

from gsanet.data.layout import GT
from gsanet.data.mask_rules import VOID
from gsanet.prepare.archive import Entry
from gsanet.prepare.plan import Item, Part, Rule, flat_names
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write, make_folder, remove_leftovers
from gsanet.utils.input_files import protect_inputs
from gsanet.utils.processes import Progress
from gsanet.utils.threads import parallel_map
from gsanet.video.color.orientation import UPRIGHT
from gsanet.video.images.display import orientation_of_image
from gsanet.video.images.io import Mask, encode_image, open_bytes, read_mask
from gsanet.video.inputs.image_sequence import RGB
from gsanet.video.resize import resize_mask

_KEPT_FORMATS = (".jpg", ".jpeg", ".png", ".webp")
"""Image formats that are copied byte for byte. Other formats (PPM, BMP, TIFF) are converted to PNG without loss."""
_MAX_NAME_BYTES = 255
"""Maximum bytes of a file name in common file systems."""
_COMPARED_MASKS = 16
"""Approximate number of existing masks per part that are compared with the download. They are evenly spaced."""
_MAX_ASPECT_DIFFERENCE = 0.02
"""Maximum relative difference between the aspect ratios of mask and image. Larger differences are reported."""


@dataclass(frozen=True, slots=True)
class WriteJob:
    """An item with its output paths."""

    item: Item
    rgb: Path
    gt: Path
    need_rgb: bool
    need_gt: bool
    own: bool = False
    """Same as :attr:`Part.own`. Users annotate upright images, so the EXIF orientation is applied to the image."""

    @property
    def done(self) -> bool:
        return not (self.need_rgb or self.need_gt)

    @property
    def is_written(self) -> bool:
        """Whether the output files exist now."""
        return self.rgb.is_file() and (self.gt.is_file() or not self.item.masks)


@dataclass
class WriteReport:
    """Results of one part."""

    written: int = 0
    kept: int = 0
    empty: list[str] = field(default_factory=list)
    """Masks without an object. This and the next fields cover only masks that this run has read."""
    resized: list[str] = field(default_factory=list)
    """Masks whose size differed from their image."""
    stretched: list[str] = field(default_factory=list)
    """Resized masks whose aspect ratio differed too."""
    unreadable: list[str] = field(default_factory=list)
    """Errors of skipped files."""
    with_object: dict[str, int] = field(default_factory=dict)
    """Sequence -> number of masks with an object."""
    assumed: dict[str, list[str]] = field(default_factory=dict)
    """Assumption about the mask format, as a sentence -> masks that it applies to."""


def jobs_of(part: Part, root: Path) -> list[WriteJob]:
    """Output paths of all items in *part*, and which of these files are still needed.

    Raises:
        GsanetError: a name is too long, or the folder contains other data: an image with another extension or content.
    """
    base = root / part.folder
    names = flat_names(part.items) if part.form == "flat" else (item.name for item in part.items)
    existing: dict[Path, dict[str, str]] = {}
    jobs: list[WriteJob] = []
    for item, name in zip(part.items, names, strict=True):
        folder = base / item.sequence if part.form == "folders" else base
        suffix = item.photo.suffix if item.photo.suffix in _KEPT_FORMATS else ".png"
        rgb, gt = folder / RGB / f"{name}{suffix}", folder / GT / f"{name}.png"
        for file_name in (rgb.name, gt.name, item.sequence):
            if len(os.fsencode(file_name)) > _MAX_NAME_BYTES:
                raise GsanetError(f"the name {file_name[:40]}... is longer than {_MAX_NAME_BYTES} bytes: rename it")
        for target in (rgb, gt):
            if target.parent not in existing:
                existing[target.parent] = {file.stem: file.name for file in target.parent.glob("[!.]*")}
            other = existing[target.parent].get(name, target.name)
            if other != target.name:
                raise GsanetError(
                    f"{target.parent} already has {other}, but this download has {target.name}: "
                    "choose another -o, or move the file away"
                )
        need_rgb, need_gt = (part.own or name not in existing[target.parent] for target in (rgb, gt))
        jobs.append(WriteJob(item, rgb, gt, need_rgb, bool(item.masks) and need_gt, part.own))
    _require_same(jobs)
    return jobs


def _require_same(jobs: list[WriteJob]) -> None:
    """Checks that existing files come from this download.

    Other years, resolutions and releases may have the same file names.
    """
    copies = [job for job in jobs if not job.need_rgb and job.rgb.suffix == job.item.photo.suffix]
    different = next((job.rgb for job in copies if job.rgb.stat().st_size != job.item.photo.size), None)
    if different is None:
        existing = [job for job in jobs if job.item.masks and not job.need_gt]
        sample = existing[:: max(1, len(existing) // _COMPARED_MASKS)]
        different = next((job.gt for job in sample if not _has_same_mask(job)), None)
    if different is not None:
        raise GsanetError(
            f"{different} exists already and differs from the file in this download: choose another -o, or move it away"
        )


def _has_same_mask(job: WriteJob) -> bool:
    """Whether the existing mask equals the mask in the download."""
    existing = read_mask(job.gt)
    try:
        mask, _ = merge_masks(job.item.masks, job.item.rule)
    except GsanetError:  # an unreadable source shows no difference
        return True
    return np.array_equal(resize_mask(mask, existing.shape[:2]), existing)


def require_space(root: Path, jobs: list[WriteJob]) -> None:
    """Checks before the conversion that the disk has space for the images.

    Raises:
        GsanetError: the disk has too little space.
    """
    needed = sum(job.item.photo.size for job in jobs if job.need_rgb and not job.rgb.is_file())
    free = shutil.disk_usage(root).free
    if needed > free:
        raise GsanetError(
            f"{root} has {free / 1e6:,.0f} MB free and {needed / 1e6:,.1f} MB are needed: make room first"
        )


def write_jobs(
    jobs: dict[str, list[WriteJob]], threads: int, progress: Progress | None = None
) -> dict[str, WriteReport]:
    """Runs all *jobs*, grouped by part. Unreadable images are skipped and reported.

    Raises:
        GsanetError: a file cannot be written.
    """
    reports = {part: WriteReport(kept=sum(job.done for job in members)) for part, members in jobs.items()}
    todo = [(reports[part], job) for part, members in jobs.items() for job in members if not job.done]
    for folder in dict.fromkeys(path.parent for _, job in todo for path in (job.rgb, job.gt)):
        make_folder(folder, "choose another -o")
        remove_leftovers(folder)
    progress = progress or (lambda done, total: None)
    progress(0, len(todo))
    lock = Lock()
    tasks = (partial(_convert, job, report, lock) for report, job in todo)
    inputs = (entry.path for _, job in todo for entry in (job.item.photo, *job.item.masks))
    with protect_inputs(inputs), closing(parallel_map(tasks, threads, queued=threads)) as converted:
        for done, _ in enumerate(converted, 1):
            progress(done, len(todo))
    for report in reports.values():
        for names in (report.empty, report.resized, report.stretched, report.unreadable, *report.assumed.values()):
            names.sort()
    return reports


def _convert(job: WriteJob, report: WriteReport, lock: Lock) -> None:
    """Converts one item and adds it to the *report* of its part, which several threads share."""
    item, name = job.item, job.item.label
    mask: Mask | None = None
    assumed: list[str] = []
    try:
        photo = item.photo.read()
        with open_bytes(photo, str(item.photo)) as stored:
            if job.own:
                stored.load()  # only decoding finds a truncated file
            rotated = job.own and orientation_of_image(stored) != UPRIGHT
            image = ImageOps.exif_transpose(stored) if rotated else stored
            width, height = image.size
            if job.need_rgb and (rotated or job.rgb.suffix != item.photo.suffix):
                photo = encode_image(image.convert("RGB"), Image.registered_extensions()[job.rgb.suffix], quality=95)
        if job.need_gt:
            mask, assumed = merge_masks(item.masks, item.rule)
    except GsanetError as error:
        report.unreadable.append(str(error))
        return
    changed = job.need_rgb and write_if_changed(job.rgb, photo)
    if mask is not None:
        resized = resize_mask(mask, (height, width))
        changed |= write_if_changed(job.gt, encode_image(Image.fromarray(resized), "PNG"))
    with lock:
        report.written += changed
        report.kept += not changed
        if mask is None:
            return
        if mask.any():
            report.with_object[item.sequence] = report.with_object.get(item.sequence, 0) + 1
        else:
            report.empty.append(name)
        for sentence in assumed:
            report.assumed.setdefault(sentence, []).append(name)
        mask_height, mask_width = mask.shape[:2]
        if (mask_height, mask_width) != (height, width):
            report.resized.append(name)
            if abs(mask_width / mask_height / (width / height) - 1) > _MAX_ASPECT_DIFFERENCE:
                report.stretched.append(f"{name} ({mask_width}x{mask_height} for {width}x{height})")


def merge_masks(files: tuple[Entry, ...], rule: Rule) -> tuple[Mask, list[str]]:
    """Union of the objects in all *files*, (H,W) of the first file, and the assumptions about the format."""
    masks: list[Mask] = []
    assumed: dict[str, None] = {}
    for entry in files:
        with open_bytes(entry.read(), str(entry)) as image:
            binary = rule(image, str(entry))
        masks.append(binary.mask if not masks else resize_mask(binary.mask, masks[0].shape[:2]))
        assumed |= dict.fromkeys(filter(None, (binary.assumed, VOID if binary.void is not None else "")))
    return np.logical_or.reduce(masks), list(assumed)


def write_if_changed(path: Path, data: bytes) -> bool:
    """Writes a file if its content changes, and returns whether it did.

    Training decodes files again that are newer than its cache, so unchanged files keep their date.
    """
    if path.is_file() and path.read_bytes() == data:
        return False
    with atomic_write(path) as temp_file:
        temp_file.write_bytes(data)
    return True
