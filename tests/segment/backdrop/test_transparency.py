"""The transparency of a source stays in its cut-outs."""

import subprocess
import sys

import av
import numpy as np
import pytest
from PIL import Image
from studio import BROWN, DISC, HEIGHT, WALL, WHITE, WIDTH, compose, flat, keyed, letters, shape, textured

import gsanet
from gsanet.segment.backdrop.finder import BackdropFinder

ALPHA = np.rint(255 * (DISC + 0.8 * letters(190, 60))).astype(np.uint8)
LOGO = np.dstack([compose(flat((20, 30, 80)), (shape("rectangle", (0, 0, 110, HEIGHT)), WHITE)), ALPHA])


def write(file, frames):
    if file.suffix not in (".webm", ".mov"):
        first, *others = map(Image.fromarray, frames)
        disposal = 2 if file.suffix == ".gif" else 0
        first.save(file, save_all=True, append_images=others, lossless=True, disposal=disposal)
        return
    codec, pixels = ("libvpx-vp9", "yuva420p") if file.suffix == ".webm" else ("prores_ks", "yuva444p10le")
    with av.open(str(file), "w") as container:
        stream = container.add_stream(codec, 24, width=WIDTH, height=HEIGHT, pix_fmt=pixels)
        for frame in frames:
            container.mux(stream.encode(av.VideoFrame.from_ndarray(frame, format="rgba")))
        container.mux(stream.encode())


@pytest.mark.parametrize("suffix", [".png", ".gif", ".webp", ".webm", ".mov"])
@pytest.mark.fake_networks
def test_cutouts_are_never_more_opaque_than_the_source(suffix, segmenter, tmp_path):
    file = tmp_path / f"logo{suffix}"
    write(file, [LOGO, np.roll(LOGO, 4, axis=1)])
    frames = [*gsanet.open_clip(file)]
    assert len(frames) == 2 and np.mean((frames[0].alpha > 127) == (ALPHA > 127)) > 0.99
    for changes in ({"backdrop": "none"}, {"masks": {0: np.ones((HEIGHT, WIDTH), bool)}}):
        for frame, result in zip(frames, segmenter.stream(file, **changes), strict=True):
            result.probability = np.ones((HEIGHT, WIDTH), np.float32)
            assert (result.cutout[..., 3] <= frame.alpha).all() and result.cutout[110, 110, 3] > 250


@pytest.mark.process
def test_frames_from_a_pipe_have_alpha(tmp_path):
    write(tmp_path / "logo.webm", [LOGO, LOGO])
    program = "import gsanet; print(sum(f.alpha[0, 0] < 10 < f.alpha[110, 110] for f in gsanet.open_clip('-')))"
    piped = (tmp_path / "logo.webm").read_bytes()
    assert subprocess.run([sys.executable, "-c", program], input=piped, capture_output=True).stdout.strip() == b"2"


def test_a_cutout_stays_as_it_is():
    (frame,) = gsanet.open_clip([Image.fromarray(LOGO)])
    result = keyed(frame.image, DISC, alpha=frame.alpha)
    assert result.backdrop.name == "transparent"
    assert np.array_equal(result.cutout[..., 3], ALPHA)
    assert np.abs(result.cutout.astype(int) - LOGO)[ALPHA > 100].max() <= 2


def test_a_photograph_with_transparent_corners_is_segmented():
    alpha = np.rint(255 * shape("ellipse", (10, 0, 226, HEIGHT))).astype(np.uint8)
    (frame,) = gsanet.open_clip([Image.fromarray(np.dstack([compose(textured(WALL), (DISC, BROWN)), alpha]))])
    assert np.array_equal(keyed(frame.image, DISC, BackdropFinder(), frame.alpha).mask, DISC > 0.5)


@pytest.mark.process
def test_remove_keeps_the_transparency_of_an_array():
    assert np.array_equal(gsanet.remove(LOGO)[..., 3], ALPHA)


def test_the_glow_of_a_cutout_stays():
    distance = np.hypot(*np.mgrid[-110 : HEIGHT - 110, -110 : WIDTH - 110])
    alpha = np.rint(np.maximum(255 * DISC, 200 - 2 * distance)).astype(np.uint8)
    (frame,) = gsanet.open_clip([Image.fromarray(np.dstack([compose(flat(BROWN)), alpha]))])
    assert np.array_equal(keyed(frame.image, DISC, alpha=frame.alpha).cutout[..., 3], alpha)
