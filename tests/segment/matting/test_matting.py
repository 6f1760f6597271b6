"""Cutouts: transparent away from the object, with soft edges in the colors of the object."""

from importlib import resources

import cv2
import numpy as np
import pytest

from gsanet import GsanetError, open_clip
from gsanet.model_files.models import packaged_models
from gsanet.segment.matting import network
from gsanet.segment.networks.load import Networks
from gsanet.segment.options import Options
from gsanet.segment.result import FrameResult
from gsanet.segment.segmenter import Segmenter
from gsanet.video.color.layer import Layer
from real_networks import LITE

HEIGHT, WIDTH = 240, 426
BACKGROUNDS = {"white": (255, 255, 255), "black": (0, 0, 0), "green": (0, 255, 0)}


@pytest.fixture(params=["lite", "none"])
def each_matting(request, monkeypatch):
    monkeypatch.setenv("GSANET_MATTING", request.param)


def result_of(image, probability, matting=LITE.matting):
    return FrameResult(0, 0.0, "00000", image, probability.astype(np.float32), image, {}, matting=matting)


def texture(rng, color, grain):
    small = rng.standard_normal((HEIGHT // grain + 2, WIDTH // grain + 2, 3)).astype(np.float32)
    noise = cv2.resize(small, (WIDTH, HEIGHT), interpolation=cv2.INTER_CUBIC)
    return np.clip(np.float32(color) + 20 * noise, 0, 255)


def scene(seed, soft):
    """Returns (image, foreground colors, true alpha, probability with an uneven border and haze).

    Args:
        soft: width of the edge in pixels.
    """
    rng = np.random.default_rng(seed)
    colors = [((180, 90, 60), (70, 120, 70)), ((70, 70, 90), (170, 180, 190)), ((210, 210, 200), (90, 100, 140))]
    foreground, background = (texture(rng, color, grain) for color, grain in zip(colors[seed], (12, 5), strict=True))
    y, x = np.mgrid[:HEIGHT, :WIDTH]
    angle, radius = np.arctan2(y - HEIGHT / 2, x - WIDTH / 2), np.hypot(y - HEIGHT / 2, x - WIDTH / 2)
    inside = 70 + 9 * np.sin(5 * angle) - radius
    alpha = np.clip(0.5 + inside / soft, 0, 1).astype(np.float32)
    image = foreground * alpha[..., None] + background * (1 - alpha[..., None])
    wave = cv2.resize(rng.standard_normal((8, 14)).astype(np.float32), (WIDTH, HEIGHT), interpolation=cv2.INTER_CUBIC)
    probability = 1 / (1 + np.exp(-(inside + 1.2 * wave) / 2.5))
    haze = cv2.resize(rng.random((5, 9)).astype(np.float32), (WIDTH, HEIGHT), interpolation=cv2.INTER_CUBIC)
    probability += np.clip(haze - 0.6, 0, 1) * (inside < -15)
    return image.astype(np.uint8), foreground, alpha, np.clip(probability, 0, 1)


def distance_to(mask):
    """Distance of each pixel to the mask, (H,W)."""
    return cv2.distanceTransform((~mask).astype(np.uint8), cv2.DIST_L2, 3)


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("soft", [1.5, 4.0, 7.0])
@pytest.mark.usefixtures("each_matting")
def test_composites_are_close_to_the_true_ones(seed, soft):
    image, foreground, alpha, probability = scene(seed, soft)
    result = result_of(image, probability)
    result_cutout = result.cutout
    edge = (distance_to(alpha > 0.5) < 8) & (distance_to(alpha <= 0.5) < 8)
    plain = np.dstack((image, (probability * 255).astype(np.uint8)))
    hard = np.dstack((image, result.mask * np.uint8(255)))
    for color in BACKGROUNDS.values():
        background = np.full(image.shape, color, np.uint8)
        expected = foreground * alpha[..., None] + background * (1 - alpha[..., None])

        def error(rgba, background=background, expected=expected):
            return float(np.abs(Layer(rgba[..., :3], rgba[..., 3]).over(background) - expected)[edge].mean())

        assert error(result_cutout) < 14
        assert error(result_cutout) < 0.7 * error(plain)
        assert error(result_cutout) < 0.95 * error(hard)


@pytest.mark.usefixtures("each_matting")
def test_background_is_removed_from_the_colors_of_the_edge():
    image, foreground, alpha, _ = scene(0, 6.0)
    result_cutout = result_of(image, alpha).cutout
    edge = (alpha > 0.1) & (alpha < 0.9)
    before, after = (np.abs(colors[edge] - foreground[edge]).mean() for colors in (image, result_cutout[..., :3]))
    assert after < 0.4 * before


@pytest.mark.usefixtures("each_matting")
def test_cutout_is_transparent_away_from_the_object():
    image, _, _, probability = scene(1, 3.0)
    result = result_of(image, probability)
    haze = (distance_to(result.mask) > 10) & (probability > 0.05)
    assert haze.any()
    result_cutout = result.cutout
    far = distance_to(result.mask) > 10
    assert not result_cutout[far][:, 3].any()
    assert (result_cutout[distance_to(~result.mask) > 10][:, 3] == 255).all()
    assert not result_cutout[distance_to(result.mask) > 30].any()


def test_soft_edge_gets_a_wide_band():
    widths = []
    for soft in (1.0, 7.0):
        image, _, _, _ = scene(1, soft)
        probability = scene(1, 5.0)[3]
        alpha = result_of(image, probability).cutout[..., 3]
        widths.append(((alpha > 0.1 * 255) & (alpha < 0.9 * 255)).sum())
    assert widths[1] > 1.5 * widths[0]


@pytest.mark.parametrize("size", [(1, 1), (2, 90), (90, 2), (48, 64)])
@pytest.mark.usefixtures("each_matting")
def test_any_size_and_any_mask(size):
    image = np.full((*size, 3), 100, np.uint8)
    empty = result_of(image, np.zeros(size))
    assert not empty.cutout.any() and not empty.matte.any()
    full_cutout = result_of(image, np.ones(size)).cutout
    assert (full_cutout[..., 3] == 255).all() and np.abs(full_cutout[..., :3].astype(int) - 100).max() <= 1
    half = np.zeros(size)
    half[: -(-size[0] // 2)] = 1
    half_cutout = result_of(image, half).cutout
    assert half_cutout.shape == (*size, 4) and half_cutout[0, 0, 3] > 0


def test_hair_beside_the_mask_is_in_the_cutout():
    """The mask ends at the skin. Dark hair grows out of it, before a bright wall."""
    inside, hair = (np.zeros((360, 640), np.uint8) for _ in range(2))
    cv2.circle(inside, (320, 180), 90, 255, -1)
    for angle in np.linspace(0, 2 * np.pi, 90, endpoint=False):
        ends = ([round(320 + r * np.cos(angle)), round(180 + r * np.sin(angle))] for r in (80, 97))
        cv2.line(hair, *ends, 255, 2, cv2.LINE_AA)
    alpha = np.maximum(inside, hair)[..., None] / 255
    image = (alpha * (60, 40, 30) + (1 - alpha) * (210, 215, 220)).astype(np.uint8)
    matte = result_of(image, cv2.GaussianBlur(inside / 255, (0, 0), 3)).matte / 65535
    outside = (distance_to(inside > 0) > 2) & (distance_to(inside > 0) < 6)
    assert matte[outside & (hair > 200)].mean() > 0.5
    assert matte[outside & (hair == 0)].mean() < 0.3


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.usefixtures("each_matting")
def test_noise_in_the_dark_gives_no_spots_beside_the_object(seed):
    y, x = np.mgrid[:HEIGHT, :WIDTH]
    inside = 70 - np.hypot(y - HEIGHT / 2, x - WIDTH / 2)
    alpha = np.clip(0.5 + inside / 4, 0, 1)[..., None]
    noise = np.random.default_rng(seed).normal(0, 5, (HEIGHT, WIDTH, 1))
    image = np.clip(alpha * (50, 45, 52) + (1 - alpha) * (24, 28, 18) + noise, 0, 255).astype(np.uint8)
    matte = result_of(image, 1 / (1 + np.exp(-inside / 2.5))).matte
    parts, _ = cv2.connectedComponents((matte > 0.03 * 65535).astype(np.uint8))
    assert parts == 2  # background and object


@pytest.mark.usefixtures("each_matting")
def test_matte_is_the_alpha_of_the_cutout():
    image, _, _, probability = scene(2, 4.0)
    result = result_of(image, probability)
    assert result.matte.dtype == np.uint16 and len(np.unique(result.matte)) > 256
    assert np.abs(result.matte / 257 - result.cutout[..., 3]).max() < 0.51


@pytest.mark.process
def test_cutout_of_a_real_clip_is_transparent_away_from_the_object(shared):
    clip = shared / "cases" / "16_cutout" / "base.mp4"
    if not clip.is_file():
        pytest.skip(f"no clip at {clip}")
    for result in Segmenter.from_pretrained().stream(open_clip(clip, every=14)):
        assert result.mask.any()
        assert not (result.cutout[..., 3] * (distance_to(result.mask) > 10)).any()


def disc_before(background, color):
    """A frame, and the distance to the outline of its disc from inside. The background tints the rim."""
    y, x = np.mgrid[:HEIGHT, :WIDTH]
    inside = 80 - np.hypot(y - HEIGHT / 2, x - WIDTH / 2)
    alpha = (np.clip(0.5 + inside / 2, 0, 1) * np.clip(0.6 + inside / 30, 0, 1))[..., None]
    noise = np.random.default_rng(0).normal(0, 2, (HEIGHT, WIDTH, 3))
    return np.clip(alpha * color + (1 - alpha) * background + noise, 0, 255).astype(np.uint8), inside


@pytest.mark.parametrize(
    "screen", [(0, 177, 64), (68, 152, 102), (0, 255, 0), (0, 71, 187), (10, 20, 240), (255, 0, 255), (255, 215, 0)]
)
def test_a_screen_does_not_tint_the_rim(screen):
    image, inside = disc_before(screen, (60, 60, 60))
    rgba = result_of(image, inside > 0).cutout
    visible = rgba[..., 3] > 25
    before, after = (np.ptp(colors[visible], axis=1) for colors in (image, rgba[..., :3]))
    assert np.percentile(before, 95) > 25 and np.percentile(after, 99) < 15
    np.testing.assert_array_equal(rgba[inside > 30, :3], image[inside > 30])


def test_a_green_object_before_a_green_screen_stays_green():
    image, inside = disc_before((0, 177, 64), (30, 90, 40))
    red, green, blue, _ = result_of(image, inside > 0).cutout[(inside > 3) & (inside < 12)].mean(0)
    assert green - max(red, blue) > 45


@pytest.mark.parametrize("background", [(120, 130, 110), "leaves"], ids=str)
def test_backgrounds_without_a_key_color_leave_the_colors_of_the_object(background):
    leaves = texture(np.random.default_rng(0), (40, 130, 60), 5)
    image, inside = disc_before(leaves if background == "leaves" else background, (60, 60, 60))
    rgba = result_of(image, inside > 0).cutout
    opaque = rgba[..., 3] == 255
    assert (opaque & (inside < 10)).any()
    assert np.abs(rgba[opaque, :3].astype(int) - image[opaque]).max() <= 1


def test_cutouts_without_the_network(monkeypatch):
    monkeypatch.setenv("GSANET_MATTING", "none")
    monkeypatch.delattr(network.Graph, "run")
    image, _, alpha, probability = scene(0, 4.0)
    result = result_of(image, probability, Networks(Options()).matting_fields["matting"])
    edge = (distance_to(alpha > 0.5) < 8) & (distance_to(alpha <= 0.5) < 8)
    assert np.abs(result.matte / 65535 - alpha)[edge].mean() < np.abs(result.mask - alpha)[edge].mean()
    assert not result.cutout[distance_to(result.mask) > 10, 3].any()


@pytest.mark.parametrize("threshold", [0, 0.1, 0.5, 0.95])
@pytest.mark.parametrize("map_width", [100, WIDTH, 1500])
def test_the_guided_filter_takes_any_threshold_and_map_size(threshold, map_width):
    ramp = np.tile(np.linspace(-1, 2, map_width).clip(0, 1), (map_width // 2, 1))
    result = result_of(np.full((HEIGHT, WIDTH, 3), 100, np.uint8), ramp)
    matte = result.copy_with(matting=None, backdrop_choice="none", threshold=threshold).matte / 65535
    assert matte.mean() == pytest.approx((2 - threshold) / 3, abs=0.01)
    assert not matte[:, : WIDTH // 3 - 8].any() and (matte[:, -WIDTH // 3 + 8 :] == 1).all()


@pytest.mark.parametrize("side", [1, 3])
def test_the_guided_filter_keeps_a_tiny_object(side):
    image, mask = scene(0, 4.0)[0], np.zeros((HEIGHT, WIDTH), bool)
    mask[120 : 120 + side, 200 : 200 + side] = True
    cutout = result_of(image, mask).copy_with(matting=None).cutout
    np.testing.assert_array_equal(cutout[..., 3], 255 * mask)
    np.testing.assert_array_equal(cutout[mask, :3], image[mask])


def test_each_segmenter_has_its_own_network(tiny_weights, tiny_frames, monkeypatch):
    def mattes(**options):
        segmenter = Segmenter.from_pretrained(tiny_weights, backdrop="none", **options)
        with segmenter.live() as live:
            return np.stack([next(segmenter.stream(tiny_frames[0])).matte, live.step(tiny_frames[0]).matte])

    packaged, filtered = mattes(), mattes(matting="none")
    assert (packaged != filtered).any((1, 2)).all()
    monkeypatch.setenv("GSANET_MATTING", "none")
    np.testing.assert_array_equal(mattes(), filtered)
    np.testing.assert_array_equal(mattes(matting="lite"), packaged)


def test_a_file_replaces_the_network(tmp_path, monkeypatch):
    image, _, _, probability = scene(0, 4.0)
    expected, weights = result_of(image, probability).matte, resources.files("gsanet") / "weights"
    (tmp_path / "own.onnx").write_bytes((weights / "matting.onnx").read_bytes())
    (tmp_path / "text.onnx").write_text("no network")
    monkeypatch.delitem(packaged_models(), "lite")

    def chosen():
        return Networks(Options(), model=LITE).matting_fields["matting"]

    monkeypatch.setenv("GSANET_MATTING", str(tmp_path / "own.onnx"))
    np.testing.assert_array_equal(result_of(image, probability, chosen()).matte, expected)
    for wrong in (tmp_path / "missing.onnx", tmp_path / "text.onnx", weights / "lite.refiner.onnx"):
        monkeypatch.setenv("GSANET_MATTING", str(wrong))
        with pytest.raises(GsanetError, match=wrong.name):
            result_of(image, probability, chosen()).matte  # noqa: B018


def test_alpha_of_a_frame_does_not_depend_on_what_was_read_before(tiny_runtime, tiny_frames):
    results, others = ([*Segmenter(tiny_runtime).stream(tiny_frames[:5])] for _ in range(2))
    mattes = [result.matte for result in results]
    assert mattes[3].any()
    np.testing.assert_array_equal(results[3].matte, mattes[3])
    np.testing.assert_array_equal(others[3].matte, mattes[3])


@pytest.mark.usefixtures("each_matting")
def test_a_large_frame_gets_a_sharp_edge():
    alpha = cv2.circle(np.zeros((1440, 2560), np.uint8), (1200, 700), 600, 255, -1, cv2.LINE_AA) / np.float32(255)
    image = (alpha[..., None] * (60, 40, 30) + (1 - alpha[..., None]) * (210, 215, 220)).astype(np.uint8)
    matte = result_of(image, cv2.GaussianBlur(cv2.resize(alpha, (640, 360)), (0, 0), 1)).matte / 65535
    assert np.abs(matte - alpha).sum() < 0.6 * 2 * np.pi * 600, "less than a pixel along the outline"
