"""Summaries of results that no run has written."""

import json

from gsanet.results.store.summary import parse_summary

REQUIRED = {
    "clip": "clip", "source": "clip.mp4", "width": 96, "height": 64, "fps": 24.0, "frames": 4, "mean_mask_area": 0.1,
    "backend": "onnx", "device": "cpu", "precision": "float32", "saved": ["masks"], "seconds": 1.0,
    "frames_per_second": 4.0, "warnings": [], "model": "lite", "options": {}, "versions": {},
}  # fmt: skip
"""The keys that the summaries of all releases have."""


def summary_text(**values):
    """The file of an earlier release with these values."""
    return json.dumps(REQUIRED | values)


def summary_with(**values):
    return parse_summary(summary_text(**values).encode(), "summary.json")
