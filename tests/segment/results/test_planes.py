"""Large frames reach the encoder in the planes of the decoder."""

from fractions import Fraction

import av
import cv2
import numpy as np
import pytest

from fake_networks import FakeMatting
from gsanet import open_clip, sample_clip, segment_to_file
from gsanet.results.render.analysis import Analysis
from gsanet.results.render.background import open_background
from gsanet.results.render.edits import Edits
from gsanet.results.render.renderer import Renderer
from gsanet.segment.matting import tiles
from gsanet.segment.matting.alpha import estimate_alpha
from gsanet.segment.result import result_from_masks
from gsanet.utils.masks import distance_to
from gsanet.video import VideoWriter
from gsanet.video.color.frame_to_rgb import DisplayInfo, RgbConverter
from gsanet.video.color.orientation import of_exif
from gsanet.video.color.yuv import YuvImage, resized_rgb
from gsanet.video.resize import resize
from gsanet.video.writers.output_file import OutputFile
from real_networks import LITE

SIZE = (726, 1302)  # no multiple of a tile


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    path = tmp_path_factory.mktemp("planes") / "large.mp4"
    with VideoWriter(path, Fraction(24)) as writer:
        for frame in open_clip(sample_clip()).frames_at(range(50, 54)):
            writer.write(resize(frame.image, SIZE))
    return open_clip(path)


def disc(x=300, y=160):
    return cv2.blur(cv2.circle(np.zeros((180, 320), np.float32), (x, y), 50, 1, -1), (3, 3))


def render(clip, name, content, probability, background=None, crop=None, **fields):
    """What the file gets, and the same through RGB."""
    first, second = (result_from_masks(next(iter(clip)), probability).copy_with(matting=LITE.matting) for _ in "12")
    second.image = second.image  # without its planes
    file = OutputFile(clip.path.with_name(name), clip)
    fields |= {"background": background, "analysis": Analysis(crop)}
    return [Renderer(clip, **fields)(own).for_file(content, file) for own in (first, second)]


def test_a_frame_keeps_its_planes_until_its_image_is_read(clip):
    frame = next(iter(open_clip(clip.path, start=0.05)))
    assert isinstance(frame.pixels, YuvImage) and frame.size == SIZE
    small = resized_rgb(frame.pixels, (250, 448))
    assert cv2.absdiff(small, resize(frame.image, (250, 448))).mean() < 1.5
    assert frame.pixels is frame.image


@pytest.mark.parametrize("center", [(300, 160), (100, 80)])
def test_the_inside_of_a_cutout_has_the_values_of_the_source(clip, center):
    planes, rgba = render(clip, "a.webm", "cutout", disc(*center))
    inside = cv2.erode(planes.alpha, np.ones((9, 9), np.uint8)) == 255
    assert inside.mean() > 0.03
    np.testing.assert_array_equal(planes()[inside], next(iter(clip)).image[inside])
    soft = (rgba[..., 3] > 50) & (rgba[..., 3] < 200)
    assert cv2.absdiff(np.dstack([planes(), planes.alpha]), rgba)[soft].mean() < 6


@pytest.mark.parametrize("background", ["red", "blur"])
@pytest.mark.parametrize("visible", [1, 0])
def test_a_composite_equals_that_in_rgb(clip, background, visible):
    planes, rgb = render(clip, "a.mp4", "composite", disc() * visible, open_background(background))
    assert cv2.absdiff(planes(), rgb).mean() < 1.5


@pytest.mark.parametrize(("name", "crop"), [("a.mov", None), ("a.gif", None), ("a.webm", (0, 0, 1301, 726))])
def test_other_formats_and_odd_crops_take_rgb(clip, name, crop):
    image, rgba = render(clip, name, "cutout", disc(), crop=crop)
    opaque = (image[..., 3] == 255) & (rgba[..., 3] == 255)
    assert opaque.mean() > 0.03 and cv2.absdiff(image, rgba).mean() < 0.1
    assert cv2.absdiff(image, rgba)[opaque].max() <= 1


@pytest.mark.parametrize(
    "look",
    [
        {"edits": Edits(grow=9, feather=4)},
        {"edits": Edits(invert=True)},
        {"edits": Edits(outline="yellow", outline_width=9), "tint": "blue"},
        {"crop": (131, -21, 500, 700), "size": (840, 600)},
    ],
)
def test_edits_in_planes_equal_those_in_rgb(clip, look):
    planes, rgb = render(clip, "a.mp4", "composite", disc(100, 80), open_background("gray"), **look)
    assert cv2.absdiff(planes(), rgb).mean() < 1.5 and (cv2.absdiff(planes(), rgb) > 40).mean() < 0.002


@pytest.mark.parametrize("edits", [Edits(), Edits(feather=3), Edits(outline="white"), Edits(invert=True)])
def test_hidden_colors_reach_as_far_as_an_encoder_needs(clip, edits):
    planes, rgba = render(clip, "a.webm", "cutout", disc(100, 80), edits=edits)
    for colors, alpha in ((planes(), planes.alpha), (rgba[..., :3], rgba[..., 3])):
        distance = distance_to(alpha > 0)
        assert not colors[distance > 8].any() and colors[(distance > 0) & (distance <= 3)].mean() > 40


@pytest.mark.parametrize("exif", range(2, 9))
def test_a_rotated_frame_has_upright_planes(clip, exif):
    with av.open(str(clip.path)) as file:
        frame = next(file.decode(video=0))
    converter = RgbConverter(DisplayInfo(1, 1, 1, of_exif(exif)))
    np.testing.assert_array_equal(converter.to_pixels(frame)(), converter.to_displayed(frame))


def test_the_guided_filter_gives_planes_the_cutout_of_rgb(clip, monkeypatch):
    monkeypatch.setenv("GSANET_MATTING", "none")
    planes, rgba = render(clip, "a.webm", "cutout", disc())
    converted, _ = render(clip, "a.mov", "cutout", disc())
    inside, soft = distance_to(planes.alpha < 255) > 20, (rgba[..., 3] > 50) & (rgba[..., 3] < 200)
    for cutout in (np.dstack([planes(), planes.alpha]), converted):
        np.testing.assert_array_equal(cutout[inside, :3], next(iter(clip)).image[inside])
        assert cv2.absdiff(cutout, rgba)[soft].mean() < 6


def test_a_close_up_in_a_small_video_is_not_enlarged():
    image, close_up = (
        np.zeros((480, 480, 3), np.uint8),
        cv2.circle(np.zeros((480, 480), np.float32), (240, 240), 220, 1, -1),
    )
    video, photo = (
        estimate_alpha(image, close_up, 0.5, network=FakeMatting(), tiles=cache) for cache in (tiles.TileCache(), None)
    )
    assert len(video.small.pixels) == 480 and len(photo.small.pixels) == 960


def test_only_changed_tiles_get_new_alpha(monkeypatch):
    sizes = []

    def estimate(image, probability, network):
        sizes.append(probability.shape)
        return probability.copy(), np.zeros((len(image) // 4, image.shape[1] // 4, 3), np.float32)

    monkeypatch.setattr(tiles, "estimate", estimate)
    cache, image, place = tiles.TileCache(), np.zeros((160, 320, 3), np.uint8), np.s_[0:160, 0:320]
    still, with_hand = disc(200, 80)[:160], disc(200, 80)[:160]
    with_hand[70:80, 70:80] = 1
    for level, probability in ((0, still), (8, still), (16, with_hand)):
        np.testing.assert_array_equal(cache.estimate(place, image + level, probability, "lite")[0], probability)
    assert sizes == [(160, 320), (96, 96)]
    cache.estimate(place, image + 24, with_hand, "lite")  # small changes of the light have added up
    assert len(sizes) == 3


def test_kept_alpha_follows_an_edge_that_moves_a_little(monkeypatch):
    def edge(shift):
        alpha = np.tile(((np.arange(64, dtype=np.float32) - 24 - shift) / 16).clip(0, 1), (64, 1))
        return np.dstack([np.rint(255 * alpha).astype(np.uint8)] * 3), alpha

    results = [(edge(0)[1], np.full((16, 16, 3), 1 / 3, np.float32))]
    monkeypatch.setattr(tiles, "estimate", lambda *_: results.pop())  # a second call fails
    cache, place = tiles.TileCache(), np.s_[0:64, 0:64]
    cache.estimate(place, *edge(0), "lite")
    alpha, _ = cache.estimate(place, *edge(1), "lite")
    np.testing.assert_allclose(alpha[:, :39], edge(1)[1][:, :39], atol=0.005)


@pytest.mark.process
def test_only_key_frames_become_rgb(clip, tmp_path, monkeypatch):
    converted, convert = set(), YuvImage.__call__
    monkeypatch.setattr(YuvImage, "__call__", lambda self: converted.add(self.y.tobytes()) or convert(self))
    monkeypatch.setattr("gsanet.segment.engine.tracking_pipeline.TrackingPipeline._sample", lambda *_: ())
    file = segment_to_file(clip.path, tmp_path / "out.webm")
    assert len(converted) == 2
    assert [0.05 < frame.alpha.mean() / 255 < 0.25 for frame in open_clip(file)] == [True] * 4
