"""A mask lands on its own frame, or ``prepare folder`` says that it cannot match it."""

import numpy as np
import pytest
from downloads import grey, photo, values
from prepared import prepare, read_binary_mask

from gsanet.data.layout import sequences
from gsanet.utils.errors import GsanetError


def files_of(photos, masks):
    """The mask at position ``i`` has ``i + 1`` columns."""
    files = {f"cat/images/{name}.jpg": photo(seed=i) for i, name in enumerate(photos)}
    columns = np.tile(np.arange(12), (8, 1))
    return files | {f"cat/masks/{name}.png": grey(columns <= i) for i, name in enumerate(masks)}


@pytest.mark.parametrize(
    ("photos", "masks", "way", "expected"),
    [
        ("0000 0008 0016", "mask_0016 mask_0008", "by a part", [None, 1, 0]),
        ("cat_image dog_image", "Mask_dog Mask_cat", "by a part", [1, 0]),
        ("9a9a80fd-img_000 3ceb3ffd-img_001", "img_001", "by a part", [None, 0]),
        ("0001 0002 0003", "mask_0000 mask_0001 mask_0002", "in the order", [0, 1, 2]),
        ("0000 0008 0016", "mask1 mask2 mask3", "in the order", [0, 1, 2]),
    ],
)
def test_other_names_are_matched_with_a_note(photos, masks, way, expected, tmp_path):
    (note,) = prepare("folder", files_of(photos.split(), masks.split()), "folder", tmp_path, "mine").notes
    (cat,) = sequences(tmp_path / "out" / "mine")
    assert [frame.gt and read_binary_mask(frame.gt)[0].sum() - 1 for frame in cat.frames] == expected
    assert note.startswith(f"masks are matched {way} of their names: mine/cat/masks/")


@pytest.mark.parametrize(
    ("photos", "masks"),
    [
        pytest.param("0000 0008 0016", "mask_0008 mask_0016 mask_0024", id="other frames"),
        pytest.param("1 2 3", "obj1_take1 obj1_take2 obj2_take1", id="several numbers"),
        pytest.param("1 2 3", "mask1 mask2", id="a counter"),
        pytest.param("1 2", "f3a9c1d2 b71e0c44", id="random names"),
        pytest.param("cat dog", "mask1 mask2", id="no series"),
    ],
)
def test_names_that_cannot_tell_are_an_error(photos, masks, tmp_path):
    with pytest.raises(GsanetError, match=r"no mask has the name of its image: .*; name each mask like its image$"):
        prepare("folder", files_of(photos.split(), masks.split()), "folder", tmp_path, "mine")


def test_shifted_numbers_in_a_folder_of_several_clips_are_an_error(tmp_path):
    files = {f"RGB/{clip}_{i + 1}.jpg": photo() for clip in ("cat", "dog") for i in range(3)}
    files |= {f"GT/{clip}_{i}.png": grey(values(255)) for clip in ("cat", "dog") for i in range(3)}
    with pytest.raises(GsanetError, match="cat: masks are numbered cat_0 to cat_2 and images cat_1 to cat_3"):
        prepare("folder", files, "folder", tmp_path, "mine")
