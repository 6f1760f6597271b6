"""The packaged networks on clips with known masks."""

from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest
from typer.testing import CliRunner

import gsanet
from gsanet import Segmenter, open_clip
from gsanet.cli.app import app
from gsanet.evaluation import region_similarity
from gsanet.segment.networks.tracker import Click, FrameFeatures
from gsanet.segment.presets import preset
from gsanet.segment.prompts.clicks import apply_clicks
from gsanet.video import VideoWriter
from real_networks import open_tracker

pytestmark = pytest.mark.process

ASSETS = Path(gsanet.__file__).parent / "assets"


@pytest.fixture
def segmenter():
    return Segmenter.from_pretrained(runtime="onnx", device="cpu")


@pytest.fixture(scope="module")
def pasted_rabbit():
    """The rabbit of the sample clip hops over another part of the meadow. Its masks are exact."""
    clip, masks = open_clip(ASSETS / "bunny.mp4", start=1.2, end=1.6), open_clip(ASSETS / "bunny-masks.mp4", end=0.4)
    images = [frame.image for frame in clip]
    meadow = cv2.resize(images[0][:180, 460:], (640, 360))
    truth = np.stack([np.roll(frame.image[..., 0] > 127, 3 * frame.index, 1) for frame in masks])
    moved = np.stack([np.roll(image, 3 * index, 1) for index, image in enumerate(images)])
    return np.where(truth[..., None], moved, meadow), truth


@pytest.mark.parametrize(
    ("quality", "online", "minimum"),
    [
        ("fast", False, 0.9),
        ("balanced", False, 0.93),
        ("best", False, 0.93),
        ("balanced", True, 0.9),
        ("plain", False, 0.85),
    ],
)
def test_each_preset_finds_the_rabbit(pasted_rabbit, quality, online, minimum):
    frames, truth = pasted_rabbit
    masks = Segmenter.from_pretrained(quality=quality, runtime="onnx", device="cpu").segment(frames, online=online)
    assert np.mean([*map(region_similarity, masks, truth, strict=True)]) > minimum


def test_the_command_and_remove_cut_out_the_rabbit(pasted_rabbit, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    frames, truth = (own[:3] for own in pasted_rabbit)
    with VideoWriter(Path("holiday.mp4"), Fraction(25)) as writer:
        for frame in frames:
            writer.write(frame)
    assert CliRunner().invoke(app, ["segment", "holiday.mp4", "-o", "holiday.webm"]).exit_code == 0
    for file in ("holiday.webm", gsanet.remove("holiday.mp4")):
        for frame, mask in zip(open_clip(file), truth, strict=True):
            assert region_similarity(frame.alpha > 127, mask) > 0.9


def test_a_click_on_a_shoe_takes_the_whole_person_and_a_kind_takes_only_its_own(shared, segmenter):
    clip = open_clip(shared / "subjects/clips/dog_and_legs.mp4", end=0.1)
    people, animals = (segmenter.segment(clip, object=kind)[0] for kind in ("people", "animals"))
    label = cv2.imread(str(shared / "subjects/labels/dog_and_legs/00000.png"), cv2.IMREAD_GRAYSCALE)
    assert region_similarity(people | animals, label == 255) > 0.85 and region_similarity(people, animals) < 0.05
    (frame,), (rows, columns) = clip.frames_at([0]), np.nonzero(cv2.erode(people.view(np.uint8), np.ones((11, 11))))
    clicked = apply_clicks(
        FrameFeatures(open_tracker(), frame.image), np.zeros_like(label, np.uint16), [Click(columns[-1], rows[-1])]
    )
    assert region_similarity(clicked > 0, people) > 0.8


def test_live_frames_between_key_frames_do_not_wait(tiny_runtime, tiny_frames):
    with Segmenter(tiny_runtime, quality="fast", refine_size=112).live() as live:
        assert [live.step(image).index for image in tiny_frames[:10]] == [*range(10)]


def test_presets_differ_only_after_the_choice_of_subjects():
    same = {"refine_size": 224, "keyframe_overlap": 0.5}
    assert preset("fast", same) == preset("balanced", same) == preset("best", same)


def test_two_things_on_a_compressed_green_keep_their_ids(shared, segmenter):
    results = segmenter.stream(shared / "released/4d278477/screen.mp4", object="all")
    assert [np.unique(result.ids).tolist() for result in results] == [[0, 1, 2]] * 3
