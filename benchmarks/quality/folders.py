"""Folders of the data that `make quality` scores. README.md names the sources."""

import os
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
RUNS = ROOT / "runs"

LABELS = HERE / "labels"
"""Labels of the public sets, with the list of their clips."""
FETCHED = RUNS / "clips"
"""Output of fetch_clips.py."""

SHARED = Path(os.environ.get("GSANET_SHARED", ROOT.parent / "shared"))
"""Data that is not in the repository."""
COCO, DAVIS, DUTS = (SHARED / "data" / name for name in ("COCO_small", "DAVIS_train", "DUTS_train"))
