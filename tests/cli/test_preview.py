"""Preview of frames in the terminal."""

import io

import numpy as np
import pytest
from rich.console import Console

from gsanet.cli.progress import Preview, frame_progress, half_blocks
from gsanet.results.clip_folder import segment_clip
from gsanet.results.resume.clip_jobs import plan_clips
from gsanet.segment.matting.overlay import TINT
from gsanet.segment.result import FrameResult
from gsanet.segment.segmenter import Segmenter


def result():
    image = np.zeros((90, 160, 3), np.uint8)
    image[:, 80:] = (0, 0, 200)
    probability = np.zeros((90, 160), np.float32)
    probability[20:70, 10:50] = 1
    return FrameResult(0, 0.0, "00000", image, probability, image, {})


def test_a_character_shows_two_pixels():
    text = half_blocks(result(), 80, 30)
    assert text is not None
    lines = text.split("\n", allow_blank=False)
    assert {len(line) for line in lines} == {80} and len(lines) == 22  # 80 x 45 pixels
    console = Console(width=80, color_system="truecolor", force_terminal=True)

    def color(line, column):
        style = lines[line].get_style_at_offset(console, column)
        assert style.color is not None and style.color.triplet is not None
        return tuple(style.color.triplet)

    assert color(10, 70) == (0, 0, 200) and color(1, 2) == (0, 0, 0)
    assert np.argmax(color(10, 15)) == np.argmax(TINT) and min(color(10, 15)) > 0


@pytest.mark.parametrize(("width", "rows"), [(80, 1), (5, 30), (80, -2)])
def test_no_preview_in_a_small_window(width, rows):
    assert half_blocks(result(), width, rows) is None


@pytest.mark.fake_networks
def test_preview_is_shown_in_a_terminal_only(tiny_model, short_clip, tmp_path):
    segmenter = Segmenter(tiny_model, device="cpu", precision="float32")
    for terminal in (True, False):
        output = io.StringIO()
        console = Console(file=output, width=80, height=40, force_terminal=terminal, color_system="truecolor")
        preview = Preview(console)
        (plan,) = plan_clips([short_clip], tmp_path / str(terminal))
        with frame_progress("short [final]", preview) as progress:
            segment_clip(segmenter, plan, save=["masks"], progress=progress, watch=preview)
        assert (preview.image is not None) == ("▀" in output.getvalue()) == terminal
        assert "short [final]" in output.getvalue()
        assert len(list((plan.folder / "masks").iterdir())) == 4
