"""A backdrop does not overrule what a user paints."""

import json

import numpy as np
import pytest
from PIL import Image
from studio import GREEN, WHITE, compose, flat, lit, shape

import gsanet
from gsanet.results.correct.folder import correct_results
from gsanet.results.store.stored_results import StoredResults

pytestmark = pytest.mark.process

SIGN = shape("ellipse", (120, 40, 260, 180))
BAR, HOLE = shape("rectangle", (140, 100, 240, 120)), shape("rectangle", (185, 60, 195, 70))
PAINTED = (SIGN > 0.5) & (HOLE < 0.5)


@pytest.fixture(scope="module")
def bundled():
    return gsanet.Segmenter.from_pretrained(quality="fast")


def segment_sign(backdrop, segmenter, folder):
    """The bar of the sign has the color of the backdrop."""
    Image.fromarray(compose(backdrop, (SIGN - BAR, (200, 20, 30)))).save(folder / "sign.png")
    return gsanet.segment_to_folder(folder / "sign.png", folder, segmenter=segmenter, save="masks,cutout")


@pytest.mark.parametrize("backdrop", [flat(WHITE), flat(GREEN), lit(GREEN)], ids=["white", "green", "screen"])
def test_a_painted_bar_and_a_painted_hole_hold(bundled, tmp_path, backdrop):
    folder = segment_sign(backdrop, bundled, tmp_path)
    assert not np.asarray(Image.open(folder / "cutout" / "sign.png"))[110, 190, 3]
    Image.fromarray(PAINTED).save(folder / "masks" / "sign.png")
    files = [gsanet.render(folder, tmp_path / "before.png"), folder / "cutout" / "sign.png"]
    correct_results(folder)
    files.append(gsanet.render(folder, tmp_path / "after.png"))
    files.append(gsanet.remove(tmp_path / "sign.png", segmenter=bundled, masks={0: PAINTED}))
    for file in files:
        alpha = np.asarray(Image.open(file))[..., 3]
        assert alpha[BAR > 0].min() == 255 and not alpha[HOLE == 1].any(), file.name


def test_results_of_a_release_before_backdrops_have_none(bundled, tmp_path):
    folder = segment_sign(flat(WHITE), bundled, tmp_path)
    summary = json.loads((folder / "summary.json").read_text())
    del summary["options"]["backdrop"]
    (folder / "summary.json").write_text(json.dumps(summary))
    stored = StoredResults.open(folder, None, None)
    assert next(stored.read(stored.clip)).backdrop_choice == "none"
