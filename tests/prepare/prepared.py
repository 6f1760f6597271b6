"""Prepares a download and reads its masks."""

from pathlib import Path

import numpy as np
from downloads import values, write_download
from PIL import Image

from gsanet.evaluation.protocols import PROTOCOLS
from gsanet.prepare import PartReport, PrepareOptions, Report, prepare_dataset
from gsanet.video.images.io import read_mask

LEFT = values(1) > 0
BOTH = values(1, 0, 1) > 0


def prepare(dataset, files, form, tmp_path, download_name="download", **options):
    path = write_download(files, form, tmp_path / "in", download_name)
    report = prepare_dataset(dataset, [path], tmp_path / "out", choices=PrepareOptions(**options), jobs=2)
    assert {p.protocol for p in report.parts} <= {"", *PROTOCOLS}
    return report


def part(report: Report, folder: str) -> PartReport:
    return next(p for p in report.parts if p.folder == folder)


def read_binary_mask(path: Path) -> np.ndarray:
    with Image.open(path) as image:
        assert (image.format, image.mode) == ("PNG", "1"), path
    return read_mask(path)
