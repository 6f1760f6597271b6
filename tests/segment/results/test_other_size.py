"""`render` with the same footage in another size."""

import json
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


def test_a_master_works_without_the_copy_and_gets_a_warning(results, clip, tmp_path, caplog):
    master = copy_of(clip, list)
    expected = render(results, tmp_path / "a.png", clip=master, at=0.25).read_bytes()
    images = [frame.image for frame in open_clip(clip)]
    clip.unlink()
    assert render(results, tmp_path / "b.png", clip=master, at=0.25).read_bytes() == expected
    assert caplog.text.count("is gone, so check that this is the same footage") == 1
    with pytest.raises(GsanetError, match="3 frames instead of 4"):
        render(results, tmp_path / "c.mov", clip=copy_of(master, lambda _: images[:3]))
    with pytest.raises(GsanetError, match=r"is not the clip of .*, or has changed"):
        render(results, tmp_path / "c.mov", clip=copy_of(master, lambda _: images[::-1], (96, 64)))


def test_a_folder_of_frames_gets_results_of_its_own(results, clip, tmp_path):
    (frames := tmp_path / "frames").mkdir()
    for frame in open_clip(copy_of(clip, list)):
        Image.fromarray(frame.image).save(frames / f"shot_{1001 + frame.index}.png")
    summary = json.loads((results / "summary.json").read_text())
    (results / "summary.json").write_text(json.dumps(summary | {"corrected": ["00002"]}))
    folder = render(results, tmp_path / "large", clip=frames, save="masks,ids,cutout")
    assert {Image.open(folder / kind / "shot_1004.png").size for kind in ("masks", "ids", "cutout")} == {(288, 192)}
    summary = json.loads((folder / "summary.json").read_text())
    assert (summary["width"], summary["corrected"]) == (288, ["shot_1003"])
    assert summary["shots"][0]["last_frame"] == "shot_1004" and summary["ids"][0]["box"][2] > 96 / 2
    clip.unlink()
    assert Image.open(render(folder, tmp_path / "a.png", at=0.25)).size == (288, 192)


@pytest.mark.parametrize("out", [None, "out"])
def test_the_results_of_the_copy_stay_as_they_are(results, clip, tmp_path, out):
    with pytest.raises(GsanetError, match="needs a folder of its own"):
        render(results, out and tmp_path / out, clip=copy_of(clip, list), save="cutout", overwrite=True)
