"""The three data layouts, and errors for other folders."""

from pathlib import Path

import pytest
from PIL import Image

from gsanet.data.layout import image_pairs, sequences
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.frame_names import natural_key
from gsanet.video.inputs.image_sequence import list_images
from gsanet.video.open_clip import open_clip
from systems import native_paths


def fill(folder: Path, *names: str, size: tuple[int, int] = (8, 6)) -> None:
    """Write tiny images of (width, height) *size*."""
    folder.mkdir(parents=True, exist_ok=True)
    for name in names:
        Image.new("RGB", size).save(folder / name, format="PNG")


@pytest.fixture
def flat(tmp_path: Path) -> Path:
    root = tmp_path / "DAVIS_train"
    names = ["goat_00000", "goat_00001", "bmx-bumps_2", "bmx-bumps_10", "bmx-bumps_1"]
    fill(root / "RGB", *(f"{name}.jpg" for name in names))
    fill(root / "GT", *(f"{name}.png" for name in names))
    return root


@pytest.fixture
def nested(tmp_path: Path) -> Path:
    root = tmp_path / "DAVIS_test"
    for sequence in ("surf10", "surf9"):
        for kind in ("RGB", "GT", "FLOW"):
            fill(root / sequence / kind, "00000.png", "00001.PNG")
    return root


def test_pairs_match_by_name_without_suffix(tmp_path):
    fill(tmp_path / "RGB", "b.JPEG", "a10.webp", "a9.Png", "sun.v2.tif")
    fill(tmp_path / "GT", "b.png", "a10.PNG", "a9.bmp", "sun.v2.png")
    (tmp_path / "RGB" / "Thumbs.db").touch()
    (tmp_path / "RGB" / "._b.png").touch()
    pairs = image_pairs(tmp_path)
    assert [pair.name for pair in pairs] == ["a9", "a10", "b", "sun.v2"]
    assert (pairs[0].rgb, pairs[0].gt) == (tmp_path / "RGB" / "a9.Png", tmp_path / "GT" / "a9.bmp")


def test_flat_sequences_are_split_by_name_and_sorted_by_number(flat):
    videos = sequences(flat, need_gt=True)
    assert [sequence.name for sequence in videos] == ["bmx-bumps", "goat"]
    assert [frame.name for frame in videos[0].frames] == ["bmx-bumps_1", "bmx-bumps_2", "bmx-bumps_10"]
    assert videos[0].frames[0].gt == flat / "GT" / "bmx-bumps_1.png"
    assert videos[0].frames[0].flow is None
    assert {sequence.folder for sequence in videos} == {flat}


@pytest.mark.parametrize(
    "names", [["9a9a80fd-0", "3ceb3ffd-1", "035efa25-2"], ["9998", "9999", "0000"], ["1.5", "1.25"][::-1]]
)
def test_frames_have_the_same_order_as_in_a_clip(tmp_path, names):
    """Scores without the first and last frame, and optical flow, depend on it."""
    fill(tmp_path / "dog/RGB", *(f"{name}.png" for name in names))
    assert [frame.name for frame in sequences(tmp_path)[0].frames] == [
        frame.name for frame in open_clip(tmp_path / "dog")
    ]
    assert [frame.name for frame in sequences(tmp_path)[0].frames] == names


def test_nested_sequences(nested):
    videos = sequences(nested, need_gt=True, need_flow=True)
    assert [sequence.name for sequence in videos] == ["surf9", "surf10"]
    assert [frame.name for frame in videos[0].frames] == ["00000", "00001"]
    assert videos[1].frames[1].flow == nested / "surf10" / "FLOW" / "00001.PNG"
    assert videos[1].folder == nested / "surf10"


def test_single_sequence(tmp_path):
    fill(tmp_path / "cat" / "RGB", "frame10.png", "frame9.png")
    (video,) = sequences(tmp_path / "cat")
    assert (video.name, [frame.name for frame in video.frames]) == ("cat", ["frame9", "frame10"])
    assert [video.name for video in sequences(tmp_path)] == ["cat"]


def test_optional_masks_and_flow_may_be_incomplete(nested):
    (nested / "surf9" / "GT" / "00000.png").unlink()
    (nested / "surf9" / "FLOW" / "00001.PNG").unlink()
    frames = sequences(nested)[0].frames
    assert [frame.gt is None for frame in frames] == [True, False]
    assert [frame.flow is None for frame in frames] == [False, True]


def test_flow_in_another_folder(flat, nested, tmp_path):
    fill(tmp_path / "o" / "FLOW", *(f"{p.stem}.png" for p in (flat / "RGB").iterdir()))
    videos = sequences(flat, need_flow=True, flow_root=tmp_path / "o")
    assert videos[1].frames[0].flow == tmp_path / "o" / "FLOW" / "goat_00000.png"
    (nested / "surf9" / "FLOW").rename(tmp_path / "o" / "surf9")
    with pytest.raises(
        GsanetError, match=native_paths(r"2 of 2 images in .*surf9/RGB have no file of that name in .*o/surf9/FLOW")
    ):
        sequences(nested, need_flow=True, flow_root=tmp_path / "o")


def test_natural_order() -> None:
    names = ["a10", "a9", "a09", "b1", "a", "10", "9", "a9b2", "a9b10"]
    assert sorted(names, key=natural_key) == ["9", "10", "a", "a09", "a9", "a9b2", "a9b10", "a10", "b1"]


def test_missing_masks_are_an_error(flat):
    (flat / "GT" / "goat_00001.png").unlink()
    for load in (image_pairs, lambda root: sequences(root, need_gt=True)):
        with pytest.raises(GsanetError, match=r"1 of 5 images in .*RGB have no file .*GT \(goat_00001\.jpg\)"):
            load(flat)
    assert len(sequences(flat)) == 2


def test_masks_without_image_are_an_error(flat):
    (flat / "RGB" / "goat_00001.jpg").unlink()
    for load in (image_pairs, sequences):
        with pytest.raises(GsanetError, match=r"1 of 5 files in .*GT have no image .*\(goat_00001\.png\)"):
            load(flat)


def test_error_for_missing_flow_names_the_command(flat):
    with pytest.raises(
        GsanetError,
        match=r"5 of 5 images .*FLOW .* --method raft-large",
    ):
        sequences(flat, need_flow=True)


def test_two_files_of_one_name_are_an_error(flat):
    fill(flat / "RGB", "goat_00001.png")
    with pytest.raises(GsanetError, match=r"RGB holds both goat_00001\.jpg and goat_00001\.png"):
        sequences(flat)


def test_size_check_can_be_disabled(flat, nested):
    fill(flat / "GT", "goat_00001.png", size=(6, 8))
    message = native_paths(r"GT/goat_00001\.png is 6x8 and its image .*goat_00001\.jpg is 8x6")
    for load in (image_pairs, sequences):
        with pytest.raises(GsanetError, match=message):
            load(flat)
        assert load(flat, check_sizes=False)
    fill(nested / "surf9" / "FLOW", "00000.png", size=(4, 3))
    with pytest.raises(GsanetError, match=native_paths(r"surf9/FLOW/00000\.png is 4x3")):
        sequences(nested)


def test_empty_image_is_an_error(flat):
    (flat / "RGB" / "goat_00000.jpg").write_bytes(b"")
    with pytest.raises(GsanetError, match=r"goat_00000\.jpg is empty"):
        sequences(flat)


def test_wrong_layouts(tmp_path):
    def check_error(match, load=sequences):
        assert callable(load)
        with pytest.raises(GsanetError, match=match) as caught:
            load(tmp_path / "root")
        assert "\n" not in str(caught.value)

    root = tmp_path / "root"
    check_error("no such folder: .*root")
    root.touch()
    check_error("root is a file, not a folder")
    root.unlink()
    root.mkdir()
    check_error("no sequences in .*root: expected ROOT/RGB")
    check_error("root has no RGB folder", image_pairs)
    fill(root / "rgb", "a_0.png")
    if not (root / "RGB").exists():  # Windows and macOS ignore the case
        check_error(r"no sequences in .*root \(found rgb\): expected ROOT/RGB")
    (root / "rgb" / "a_0.png").unlink()
    (root / "rgb").rmdir()
    (root / "RGB").mkdir()
    check_error("no images in .*RGB")
    fill(root / "RGB" / "bear", "00000.png")
    check_error(r"no images in .*RGB; it holds folders \(bear\)")
    fill(root / "RGB", "00000.png")
    check_error(native_paths("no such folder: .*root/GT"), image_pairs)
    fill(root / "bear" / "RGB", "00000.png")
    check_error("root holds both RGB and bear/RGB")


def test_sequence_without_image_folder_is_an_error(nested):
    (nested / "surf9" / "RGB").rename(nested / "surf9" / "JPEGImages")
    with pytest.raises(GsanetError, match=r"surf9 has no RGB folder \(found FLOW, GT, JPEGImages\)"):
        sequences(nested)


def test_sequences_are_never_merged(tmp_path):
    """Names without a sequence are an error. Several sequences must not become one long video."""
    fill(tmp_path / "dashes" / "RGB", "bear-00000.png", "bear-00001.png", "boat-00000.png")
    with pytest.raises(GsanetError, match=r"3 of 3 names do not end in _<number> \(bear-00000, "):
        sequences(tmp_path / "dashes")
    fill(tmp_path / "sets" / "train" / "RGB", "bear_00000.png", "boat_00000.png")
    with pytest.raises(GsanetError, match=r"train looks like a dataset, not a sequence.*2 sequences \(bear, boat\)"):
        sequences(tmp_path / "sets")


def test_list_images_of_empty_or_missing_folder(tmp_path):
    assert list_images(tmp_path, empty=True) == {}
    assert list_images(tmp_path / "gone", empty=True) == {}
    with pytest.raises(GsanetError, match="no such folder"):
        list_images(tmp_path / "gone")
