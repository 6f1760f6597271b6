"""Each page has a word limit, so that the manual stays short. Words are counted as by ``wc -w``."""

from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]

MANUAL = {
    "README.md": 800,
    "docs/annotation.md": 350,
    "docs/app.md": 2050,
    "docs/backdrops.md": 600,
    "docs/data.md": 900,
    "docs/editors.md": 650,
    "docs/edits.md": 800,
    "docs/engine.md": 2250,
    "docs/evaluation.md": 650,
    "docs/export.md": 700,
    "docs/fine-tuning.md": 450,
    "docs/flow.md": 450,
    "docs/gpus.md": 450,
    "docs/inputs.md": 900,
    "docs/install.md": 1000,
    "docs/licenses.md": 850,
    "docs/live.md": 500,
    "docs/many-clips.md": 450,
    "docs/method.md": 2800,
    "docs/objects.md": 700,
    "docs/outputs.md": 850,
    "docs/paper.md": 1300,
    "docs/performance.md": 350,
    "docs/python.md": 900,
    "docs/result-folders.md": 800,
    "docs/results.md": 350,
    "docs/resume.md": 550,
    "docs/serve.md": 900,
    "docs/training.md": 1000,
    "docs/tutorial.md": 1250,
    "docs/wrong-mask.md": 1250,
}
"""Page of the manual -> its limit. A page that gains a feature may take words from another one."""

MANUAL_LIMIT = 28_000

OTHER_PAGES = {"CONTRIBUTING.md": 2600, "src/gsanet/weights/README.md": 1200}


def test_each_page_of_the_manual_has_a_limit():
    assert set(MANUAL) == {"README.md", *(f"docs/{page.name}" for page in ROOT.glob("docs/*.md"))}


def test_the_limits_add_up_to_a_short_manual():
    assert sum(MANUAL.values()) <= MANUAL_LIMIT


@pytest.mark.parametrize(("page", "limit"), (MANUAL | OTHER_PAGES).items())
def test_page_is_within_its_limit(page, limit):
    words = len((ROOT / page).read_text(encoding="utf-8").split())
    assert words <= limit, f"{page} has {words} words: remove what the help, a docstring or a message says"
