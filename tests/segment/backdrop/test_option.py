"""The option ``backdrop`` in whole runs, with the bundled networks."""

import json
import logging

import numpy as np
import pytest
from PIL import Image
from studio import BROWN, DISC, GREEN, compose, flat, shape, textured
from typer.testing import CliRunner

from gsanet import GsanetError, Segmenter
from gsanet.cli.app import app
from gsanet.segment.options import Options

RESTING = shape("rectangle", (290, 100, 330, 160))
FRAMES = [
    compose(flat(GREEN), (np.roll(DISC, 6 * step, axis=1), np.roll(textured(BROWN), 6 * step, 1)), (RESTING, (0, 0, 0)))
    for step in range(4)
]


@pytest.fixture(scope="module")
def bundled():
    return Segmenter.from_pretrained(quality="fast")


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "clip").mkdir()
    for index, image in enumerate(FRAMES):
        Image.fromarray(image).save(tmp_path / "clip" / f"{index}.png")
    return tmp_path / "clip"


def run(folder, *arguments):
    result = CliRunner().invoke(app, ["segment", str(folder), "-o", str(folder.parent / "out"), *arguments])
    assert result.exit_code == 0, result.output
    return json.loads((folder.parent / "out" / "clip" / "summary.json").read_text())


@pytest.mark.parametrize(
    ("value", "name"),
    [("Auto", "auto"), (None, "none"), ("green", "#00b140"), ("FFF", "#ffffff"), ((255, 0, 255), "#ff00ff")],
)
def test_each_value_has_one_name(value, name):
    assert Options(backdrop=value).backdrop == name


@pytest.mark.parametrize("value", ["grene", "", "300,0,0", (1, 2)])
def test_other_values_are_refused(value):
    with pytest.raises(GsanetError, match="unknown backdrop"):
        Options(backdrop=value)


@pytest.mark.process
def test_a_run_names_the_backdrop_once(folder, caplog):
    with caplog.at_level(logging.INFO, "gsanet"):
        summary = run(folder, "--quality", "fast", "--save", "masks")
    assert summary["backdrop"] == summary["shots"][0]["backdrop"] == "#00b140"
    assert sum("plain backdrop (#00b140)" in line for line in caplog.messages) == 1
    assert not summary["warnings"]


@pytest.mark.process
def test_a_color_that_is_missing_gives_a_warning(folder):
    summary = run(folder, "--quality", "fast", "--save", "masks", "--backdrop", "magenta")
    assert "backdrop" not in summary and "no backdrop of the color #ff00ff" in " ".join(summary["warnings"])


@pytest.mark.process
def test_things_are_no_people(bundled):
    assert not bundled.segment(FRAMES[:1], object="people").any()


@pytest.mark.process
def test_each_thing_has_one_id_and_a_hint_chooses(bundled):
    results = [*bundled.stream(FRAMES, object="all")]
    assert len({(result.ids[110, 120], result.ids[130, 310]) for result in results}) == 1
    assert {results[0].ids[110, 120], results[0].ids[130, 310]} == {1, 2}
    for result in bundled.stream(FRAMES, hint=(310, 130)):
        assert np.abs(result.matte / 65535 - RESTING).sum() < 0.02 * RESTING.sum()
