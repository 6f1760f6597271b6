"""The photographs and videos whose licenses allow commercial use. The model ``free`` learns only from them."""

import csv
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from train_networks.labels.sources import (
    COCO,
    COCO_TRAIN,
    FRAMES,
    PHOTOGRAPHS,
    Job,
    NamedBox,
    frame_name,
    read_coco_boxes,
    split_name,
)

CREDITS = Path(__file__).with_name("free_files.tsv")

COMMITS = CREDITS.with_name("free_repositories.tsv")
"""The commit of each repository. Later ones lack some files, or have other videos under the same names."""

FREE_LABELS, FREE_CLIPS = CREDITS.with_name("free_labels.jsonl.xz"), CREDITS.with_name("free_clips.jsonl.xz")

_COCO_SPLITS = {"val2017": COCO, "train2017": COCO_TRAIN}


class Credit(NamedTuple):
    """The origin of a photograph or a video."""

    name: str
    """OWNER/REPOSITORY/PATH on GitHub, or the name of an image in the download of COCO."""
    split: str
    """Of COCO, also for a copy on GitHub. It is empty for other files."""
    subject: str
    """See :mod:`train_networks.labels.subjects`. It is empty for a scene and for a video."""
    size: str
    """WIDTHxHEIGHT, only for a small copy that is squeezed to a square. This size restores its proportions."""
    frames: str
    """START:STOP:STEP of the labelled frames of a video."""
    license: str
    author: str
    """Empty for COCO, which does not record it."""
    url: str
    """Of the image on Flickr for COCO, and otherwise of a page about it."""

    @property
    def source(self) -> str:
        """That of its labels."""
        if self.frames:
            return FRAMES
        return PHOTOGRAPHS if "/" in self.name else _COCO_SPLITS[self.split]

    @property
    def repository(self) -> str:
        """OWNER/REPOSITORY. It is empty for the download of COCO."""
        return split_name(self.name)[0] if "/" in self.name else ""

    @property
    def indices(self) -> range:
        """Of the labelled frames. A photograph has none."""
        return range(*map(int, self.frames.split(":"))) if self.frames else range(0)

    @property
    def has_consecutive_frames(self) -> bool:
        """Otherwise, the frames of a video are as far apart as key frames."""
        return bool(self.frames) and self.indices.step == 1


def read_credits() -> list[Credit]:
    """The rows of :data:`CREDITS`."""
    return [Credit(**row) for row in _read_table(CREDITS)]


def read_commits() -> dict[str, str]:
    """The rows of :data:`COMMITS`."""
    return {row["repository"]: row["commit"] for row in _read_table(COMMITS)}


def _read_table(file: Path) -> Iterator[dict[str, str]]:
    return csv.DictReader(file.read_text(encoding="utf-8").splitlines(), delimiter="\t", quoting=csv.QUOTE_NONE)


def list_free_jobs(data: Path, credits: Sequence[Credit]) -> list[Job]:
    """The images and frames to label. COCO has the boxes of its images, in *data*. DETR finds the others."""
    splits = {credit.split for credit in credits} - {""}
    annotations = {name: own for split in splits for name, own in read_coco_boxes(data, split).items()}
    jobs = []
    for credit in credits:
        job = Job(credit.source, credit.name, subject=credit.subject)
        job = job._replace(has_segments=not (credit.subject or credit.has_consecutive_frames))
        if credit.size:
            width, height = map(int, credit.size.split("x"))
            job = job._replace(size=(height, width))
        if credit.split:
            area, boxes = annotations[Path(credit.name).stem]
            scale = (job.size[0] * job.size[1] / area) ** 0.5 if job.size else 1
            job = job._replace(boxes=[NamedBox(own.category, scale * own.box, own.is_certain) for own in boxes])
        jobs += [job._replace(name=frame_name(credit.name, index)) for index in credit.indices] or [job]
    return jobs
