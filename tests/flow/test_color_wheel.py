"""Flow images and their conversion back to vectors."""

import io

import numpy as np
import pytest
import torch
from numpy.typing import NDArray
from PIL import Image
from torchvision.utils import flow_to_image

from gsanet.flow.color_wheel import STILL, UNKNOWN, flow_to_picture, picture_to_flow, still_threshold, transform_flow


def random_flow(height: int = 60, width: int = 80, scale: float = 6.0, seed: int = 0) -> NDArray[np.float32]:
    return np.random.default_rng(seed).normal(size=(height, width, 2)).astype(np.float32) * np.float32(scale)


def disc(size: int = 201) -> NDArray[np.float32]:
    """Flow with all directions and lengths up to 1. It is zero outside the unit disc."""
    v, u = np.mgrid[-1 : 1 : size * 1j, -1 : 1 : size * 1j]
    return np.where(np.hypot(u, v)[..., None] <= 1, np.stack([u, v], -1), 0).astype(np.float32)


def torchvision_image(flow):
    return flow_to_image(torch.from_numpy(flow).permute(2, 0, 1)).permute(1, 2, 0).numpy()


def difference(a: NDArray[np.uint8], b: NDArray[np.uint8]) -> NDArray[np.int64]:
    return np.abs(a.astype(int) - b)


@pytest.mark.parametrize("scale", [0.01, 6.0, 400.0])
def test_agrees_with_torchvision_to_one_level(scale):
    flow = random_flow(scale=scale)
    assert difference(flow_to_picture(flow, still=0), torchvision_image(flow)).max() <= 1


def test_agrees_with_torchvision_in_all_directions():
    assert difference(flow_to_picture(disc(), still=0), torchvision_image(disc())).max() <= 1


def test_each_frame_has_its_own_scale():
    slow, fast = random_flow(scale=2), random_flow(scale=50, seed=1)
    images = flow_to_picture(np.stack([[slow], [fast]]))
    assert images.shape == (2, 1, 60, 80, 3)
    assert np.array_equal(images[0, 0], flow_to_picture(slow))
    assert np.array_equal(images[1, 0], flow_to_picture(fast))


def test_no_motion_is_exactly_white():
    assert (flow_to_picture(np.zeros((5, 7, 2), np.float32)) == 255).all()
    assert (flow_to_picture(np.zeros((5, 7, 2), np.float32), still=0) == 255).all()


def test_only_noise_is_nearly_white():
    noise = random_flow(scale=0.02)
    assert flow_to_picture(noise).min() > 220
    assert flow_to_picture(noise, still=0).min() < 5
    moving = noise.copy()
    moving[20:40, 20:40] += (3, 0)
    image = flow_to_picture(moving)
    assert image[30, 30].min() < 10
    assert image[0, 0].min() > 240


def test_scale_is_continuous_at_the_still_threshold():
    flow = random_flow(scale=1)
    flow *= STILL / np.hypot(flow[..., 0], flow[..., 1]).max()
    assert difference(flow_to_picture(flow), flow_to_picture(flow, still=0)).max() <= 1


def test_unknown_vectors_are_white_and_do_not_change_the_scale():
    flow = random_flow()
    expected = flow.copy()
    for y, value in enumerate([np.nan, np.inf, -np.inf, 2 * UNKNOWN]):
        flow[y, 3, y % 2] = value
        expected[y, 3] = 0
    with np.errstate(all="raise"):
        image = flow_to_picture(flow)
    assert np.array_equal(image, flow_to_picture(expected))
    assert (image[:4, 3] == 255).all()
    assert (flow_to_picture(np.full((4, 4, 2), np.nan, np.float32)) == 255).all()


def test_empty_flow_and_wrong_shape():
    assert flow_to_picture(np.zeros((0, 4, 5, 2), np.float32)).shape == (0, 4, 5, 3)
    with pytest.raises(ValueError, match=r"H,W,2"):
        flow_to_picture(np.zeros((4, 5, 3), np.float32))


def test_vectors_of_a_flow_image():
    flow = random_flow()
    fastest = np.hypot(flow[..., 0], flow[..., 1]).max()
    vectors = picture_to_flow(torchvision_image(flow))
    assert vectors.dtype == np.float32
    assert np.linalg.norm(vectors - flow / fastest, axis=-1).max() < 0.01


def test_round_trip_of_all_directions_and_lengths():
    error = np.linalg.norm(picture_to_flow(flow_to_picture(disc(), still=0)) - disc(), axis=-1)
    assert error.max() < 0.01
    assert error.mean() < 0.003


def test_flow_image_round_trip():
    image = flow_to_picture(disc())
    second = flow_to_picture(picture_to_flow(image), still=still_threshold(picture_to_flow(image)))
    # At the start of the color wheel, red may lose its small share of blue.
    assert np.percentile(difference(image, second), 99.9) <= 2
    assert difference(image, second)[..., :2].max() <= 2


def test_round_trip_of_a_still_frame():
    image = flow_to_picture(random_flow(scale=0.02))
    vectors = picture_to_flow(image)
    assert difference(flow_to_picture(vectors, still=still_threshold(vectors)), image).max() <= 3


def test_crop_of_a_flow_image_has_a_new_scale():
    flow = np.zeros((40, 40, 2), np.float32)
    flow[:, :20], flow[:, 20:] = (4, 0), (10, 0)
    vectors = picture_to_flow(flow_to_picture(flow))
    crop = flow_to_picture(np.ascontiguousarray(vectors[:, :20]), still=still_threshold(vectors))
    assert difference(crop, flow_to_picture(flow[:, :20])).max() <= 2


def test_vectors_of_a_jpeg_image():
    v, u = np.mgrid[-1:1:90j, -1:1:120j]
    flow = np.stack([5 + 2 * u, 3 * v - 4 * u], -1).astype(np.float32)
    flow[30:60, 40:80] = (-6, 2)
    buffer = io.BytesIO()
    Image.fromarray(flow_to_picture(flow)).save(buffer, "JPEG", quality=75)
    vectors = picture_to_flow(np.array(Image.open(buffer)))
    error = np.linalg.norm(vectors - flow / np.hypot(flow[..., 0], flow[..., 1]).max(), axis=-1)
    assert np.median(error) < 0.03
    assert np.percentile(error, 95) < 0.15


def test_gray_levels_are_no_motion():
    gray_levels = np.repeat(np.arange(256, dtype=np.uint8)[None, :, None], 3, axis=2)
    assert not picture_to_flow(gray_levels).any()


def test_picture_to_flow_needs_a_color_image():
    with pytest.raises(ValueError, match="uint8"):
        picture_to_flow(np.zeros((4, 4), np.uint8))


def test_flipped_flow_has_new_colors():
    """The mirrored scene has mirrored vectors. A flipped flow image would keep the old colors."""
    flow = np.zeros((20, 30, 2), np.float32)
    flow[5:15, 4:12] = (6, 1)
    mirrored_scene = np.zeros_like(flow)
    mirrored_scene[5:15, 18:26] = (-6, 1)
    flipped = transform_flow(flow[:, ::-1], np.array([[-1.0, 0], [0, 1]]))
    assert np.array_equal(flipped, mirrored_scene)
    assert not np.array_equal(flow_to_picture(flow)[:, ::-1], flow_to_picture(mirrored_scene))


def test_rotation_keeps_the_length_of_vectors():
    angle = np.deg2rad(30)
    rotation = np.array([[np.cos(angle), -np.sin(angle)], [np.sin(angle), np.cos(angle)]])
    flow = random_flow()[None]
    rotated = transform_flow(flow, rotation)
    assert rotated.shape == flow.shape
    assert np.allclose(rotated, flow @ rotation.T, atol=1e-5)
    assert np.allclose(np.linalg.norm(rotated, axis=-1), np.linalg.norm(flow, axis=-1), rtol=1e-5)
    with pytest.raises(ValueError, match="2x2"):
        transform_flow(flow, np.eye(3))
