"""Converts official downloads to the data layout. One file per dataset, and one table of them in ``datasets.py``."""

from gsanet.prepare.datasets import DATASETS
from gsanet.prepare.plan import PrepareOptions
from gsanet.prepare.run import FrameCounts, PartReport, Report, prepare_dataset

__all__ = ["DATASETS", "FrameCounts", "PartReport", "PrepareOptions", "Report", "prepare_dataset"]
