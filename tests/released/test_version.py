"""The version tells releases apart."""

import json
import re
from pathlib import Path

from gsanet import __version__

ROOT = Path(__file__).parents[2]


def test_all_files_name_the_same_version():
    for name, pattern in (
        ("pyproject.toml", r'^version = "(.*)"'),
        ("integrations/comfyui/pyproject.toml", r'^version = "(.*)"'),
        ("CITATION.cff", r"^version: (.*)"),
        ("CHANGELOG.md", r"^## (.*)"),
    ):
        assert re.findall(pattern, (ROOT / name).read_text(), re.MULTILINE)[0] == __version__, name


def test_no_earlier_release_has_this_version():
    summaries = Path(__file__).parent.glob("*/**/summary.json")
    versions = {json.loads(file.read_text())["versions"]["gsanet"] for file in summaries}
    assert versions and __version__ not in versions
