"""Runs that stop at random frames give the results of an unbroken run, in the command and in the app."""

from fractions import Fraction

import cv2
import numpy as np
import pytest
from PIL import Image

from fake_networks import FakeTracker
from gsanet import Segmenter, open_clip, segment_to_folder
from gsanet.preview.frames import decode_mask, read_mask
from gsanet.preview.missing_frames import MissingFrames
from gsanet.preview.state import PreviewState
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.tracker import ScoredMap
from gsanet.video import VideoWriter

pytestmark = pytest.mark.fake_networks

SIZE, FRAMES, CUT = (96, 160), 24, 18
RED, GREEN, BLUE = (240, 20, 20), (20, 240, 20), (20, 20, 240)


def color_labels(image):
    """1, 2 and 3 for red, green and blue; 0 for all other colors."""
    return (1 + image.argmax(2)) * (cv2.cvtColor(image, cv2.COLOR_RGB2HSV)[..., 1] > 170)


def people(image):
    """Maps of a person in red and green, and of one in blue."""
    return [np.float32(np.isin(color_labels(image), colors)) for colors in ((1, 2), (3,))]


class ColorTracker(FakeTracker):
    """Follows the colors in its memory. It cannot find a part that no remembered frame shows."""

    def detect(self, frame):
        return [Detection(person, Kind.PERSON, 1.0, 5) for person in people(frame.image) if person.any()]

    def remember(self, crop, mask):
        labels = color_labels(crop.rgb)
        return {color for color in (1, 2, 3) if mask[labels == color].sum() > 0.6 * np.sum(labels == color)}

    def predict(self, crop, mask, clicks=(), memory=()):
        colors = set().union(*memory) if memory and crop.detected is None else self.remember(crop, mask)
        return ScoredMap.of(np.float32(np.isin(color_labels(crop.rgb), [*colors])))


@pytest.fixture(autouse=True)
def color_networks(monkeypatch):
    monkeypatch.setattr("fake_networks.FakeTracker", ColorTracker)
    monkeypatch.setattr("fake_networks._central_region", lambda image: sum(people(image)))


def room(seed, level):
    gray = cv2.resize(np.random.default_rng(seed).integers(level, level + 70, (12, 20), np.uint8), SIZE[::-1])
    return np.dstack([gray] * 3)


def draw(scene, index):
    """One person walks until the border hides the red half, and returns. The other one sways. A cut leads to a room.

    A card is a drawn backdrop with a title. The same image is a wall if its shot starts with a person at the border.
    """
    if index >= CUT or scene == "room":
        image = room(1, 30) if index >= CUT else room(0, 150)
    else:
        image = np.full((*SIZE, 3), (240, 215, 190), np.uint8)
        image[6:16, 60:110] = 40
    x = int(np.interp(index, [0, 3, 13, 16], [-14, 10, 10, -14] if scene == "wall" else [10, -14, -14, 10]))
    for left, width, color in ((x, 14, RED), (x + 14, 22, GREEN), (100 + 2 * (index % 4), 30, BLUE)):
        cv2.rectangle(image, (left, 36, width, 44), color, cv2.FILLED)
    return image


def run_command(clip, folder, options, progress):
    out = segment_to_folder(clip, folder, save="ids", existing="resume", progress=progress, **options)
    return np.stack([np.asarray(Image.open(file)) for file in sorted(out.glob("ids/*"))])


def run_app(clip, folder, options, progress):
    missing = MissingFrames(Segmenter.from_pretrained(**options), open_clip(clip), PreviewState(), progress)
    masks = [decode_mask(read_mask(folder, frame)) for frame in missing.complete()]
    return np.stack([ids * (probability > 0.5) for probability, ids in masks])


def stop_at(frame):
    def progress(done, total):
        if done == frame:
            raise KeyboardInterrupt

    return progress


@pytest.mark.parametrize("run", [run_command, run_app])
@pytest.mark.parametrize(
    ("seed", "scene", "options"),
    [
        (0, "room", {"masks": "../00000.png"}),
        (1, "room", {"masks": "../00000.png", "exclude": "95,30,50,60@0.04"}),
        (2, "room", {"hint": "30,50"}),
        (3, "room", {"exclude": "95,30,50,60"}),
        (4, "room", {"object": "all"}),
        (5, "card", {"object": "all"}),
        (6, "wall", {"object": "all"}),
    ],
)
def test_a_continued_run_equals_the_unbroken_one(tmp_path, monkeypatch, run, seed, scene, options):
    with VideoWriter(clip := tmp_path / "clip.mp4", Fraction(25)) as writer:
        for index in range(FRAMES):
            writer.write(draw(scene, index))
    first, second = people(draw(scene, 0))
    Image.fromarray(np.uint8(255 * (first + second * ("exclude" in options)))).save(tmp_path / "00000.png")
    options = {"size": 160, "flow": "dis-fast", "flow_size": 160, "keyframes": False, **options}
    stops = sorted(np.random.default_rng(seed).choice(range(1, FRAMES), 3, replace=False))
    results = []
    for folder, frames in ((tmp_path / "unbroken", []), (tmp_path / "stopped", stops)):
        folder.mkdir()
        monkeypatch.chdir(folder)
        for frame in frames:
            with pytest.raises(KeyboardInterrupt):
                run(clip, folder, options, stop_at(frame))
        results.append(run(clip, folder, options, stop_at(None)))
    unbroken, continued = results
    assert unbroken[CUT - 1, 50, 16] and bool(unbroken[CUT - 1, 10, 80]) == (scene == "card")
    errors = np.sum(unbroken != continued, axis=(1, 2)) / np.sum(unbroken > 0, axis=(1, 2))
    assert errors.max() < 0.06, f"stops {stops}: {errors.round(2)}"
