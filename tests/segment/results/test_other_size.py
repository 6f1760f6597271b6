"""`render` with the same footage in another size."""

from fractions import Fraction

import cv2
import numpy as np
import pytest
from PIL import Image

from gsanet import GsanetError, open_clip, render, segment_to_folder
from gsanet.video import VideoWriter

pytestmark = pytest.mark.fake_networks


@pytest.fixture
def results(segmenter, known_masks, clip, tmp_path):
    return segment_to_folder(clip, tmp_path / "out", segmenter=segmenter, save="masks,ids")


def copy_of(clip, change, size=(288, 192)):
    with VideoWriter(file := clip.with_name("master.mp4"), Fraction(12), crf=0) as writer:
        for image in change([frame.image for frame in open_clip(clip)]):
            writer.write(cv2.resize(np.ascontiguousarray(image), size, interpolation=cv2.INTER_NEAREST))
    return file


@pytest.mark.parametrize("gain", [1, 0.6])
def test_each_frame_of_the_master_gets_its_enlarged_mask(results, clip, tmp_path, gain):
    master = copy_of(clip, lambda images: [np.uint8(gain * image) for image in images])
    file = render(results, tmp_path / "cutout.mov", clip=master)
    frames = [*open_clip(file)]
    assert len(frames) == 4
    for frame in frames:
        mask = np.asarray(Image.open(results / f"masks/{frame.name}.png").resize((288, 192), Image.NEAREST)) > 0
        assert np.mean((frame.alpha > 127) != mask) < 0.005


def test_objects_and_single_frames_of_the_master(results, clip, tmp_path):
    render(results, tmp_path / "thing{id}.png", clip=copy_of(clip, list), at=0.25)
    first, second = (np.asarray(Image.open(tmp_path / f"thing{id}.png"))[..., 3] > 127 for id in (1, 2))
    assert first[90, 110] and second[100, 220] and not (first & second).any()


@pytest.mark.parametrize(
    ("change", "size", "cause"),
    [
        (lambda images: images[:3], (288, 192), "3 frames instead of 4"),
        (list, (288, 288), "288x288 is another aspect ratio than 96x64"),
        (lambda images: [image[:, ::-1] for image in images], (288, 192), "show something else"),
    ],
)
def test_other_footage_is_refused_with_its_cause(results, clip, tmp_path, change, size, cause):
    with pytest.raises(GsanetError, match=f"is not the clip of .*{cause}"):
        render(results, tmp_path / "cutout.mov", clip=copy_of(clip, change, size))


def test_a_master_cannot_be_compared_without_the_copy(results, clip, tmp_path):
    master = copy_of(clip, list)
    clip.unlink()
    with pytest.raises(GsanetError, match="is not the clip of"):
        render(results, tmp_path / "cutout.mov", clip=master)
