"""The set ``captions`` counts only the pixels of a presenter that a caption covers."""

from fractions import Fraction
from types import SimpleNamespace

import numpy as np
import pytest

from benchmarks.quality import captions
from gsanet.video import VideoWriter

FRAME = np.full((180, 320, 3), 120, np.uint8)
PRESENTER = np.zeros((180, 320), bool)
PRESENTER[20:, 120:200] = True


@pytest.fixture(scope="module")
def talker(tmp_path_factory):
    """The clip and the file with its alphas."""
    folder = tmp_path_factory.mktemp("talker")
    with VideoWriter(folder / "clip.mp4", Fraction(30)) as writer:
        for _ in range(captions.FRAMES):
            writer.write(FRAME)
    np.savez(folder / "alpha.npz", alpha=np.stack([PRESENTER * np.uint8(255)] * captions.FRAMES))
    return folder / "clip.mp4", folder / "alpha.npz"


@pytest.mark.parametrize("style", captions.STYLES)
def test_only_covered_pixels_of_the_presenter_count(style, talker, monkeypatch):
    def score(masks):
        results = [SimpleNamespace(mask=mask) for mask in masks]
        monkeypatch.setattr(captions, "stream", lambda *_: results)
        return captions.score_caption(*talker, style, None)

    drawn = [captions.add_caption(FRAME, style, index)[1] for index in range(captions.FRAMES)]
    assert score(PRESENTER & caption for caption in drawn) == (100, 100)
    assert score(~(PRESENTER & caption) for caption in drawn) == (0, 0)
    mean, lowest = score([*drawn[:-1], ~PRESENTER])
    assert 90 < mean < 100 and lowest == 0


def test_the_name_bar_slides_in():
    frames, masks = zip(*(captions.add_caption(FRAME, "bar", index) for index in (7, 10, 20)), strict=True)
    assert 0 == masks[0].sum() < masks[1].sum() < masks[2].sum()
    assert (frames[0] == FRAME).all() and (frames[2] != FRAME).any(axis=2)[masks[2]].all()
