"""Removing backgrounds from images, files and arrays."""

import io
import zlib

import cv2
import numpy as np
import pytest
from PIL import Image, ImageOps, ImageSequence

import gsanet
from gsanet import GsanetError

pytestmark = pytest.mark.fake_networks


def test_result_has_the_type_of_the_source(segmenter, tiny_frames, tmp_path):
    frame = tiny_frames[0]
    cutout = gsanet.remove(frame, segmenter=segmenter)
    assert cutout.shape == (64, 96, 4) and 0 < (cutout[..., 3] > 0).mean() < 1
    image = gsanet.remove(Image.fromarray(frame), segmenter=segmenter)
    assert isinstance(image, Image.Image)
    np.testing.assert_array_equal(np.asarray(image), cutout)

    buffer = io.BytesIO()
    Image.fromarray(frame).save(buffer, format="PNG")
    data = gsanet.remove(buffer.getvalue(), segmenter=segmenter)
    assert isinstance(data, bytes)
    np.testing.assert_array_equal(np.asarray(Image.open(io.BytesIO(data))), cutout)

    file = tmp_path / "dog.png"
    file.write_bytes(buffer.getvalue())
    assert gsanet.remove(file, segmenter=segmenter) == tmp_path / "dog-cutout.png"
    np.testing.assert_array_equal(np.asarray(Image.open(tmp_path / "dog-cutout.png")), cutout)
    with pytest.raises(GsanetError, match="exists already"):
        gsanet.remove(file, segmenter=segmenter)
    assert gsanet.remove(str(file), segmenter=segmenter, overwrite=True) == str(tmp_path / "dog-cutout.png")


def test_video_gives_a_webm_video(segmenter, short_clip, tmp_path):
    clip = tmp_path / "clip.mp4"
    clip.write_bytes(short_clip.read_bytes())
    assert gsanet.remove(clip, segmenter=segmenter) == tmp_path / "clip-cutout.webm"


def test_bytes_of_a_video_give_the_bytes_of_its_cutout(segmenter, short_clip, tmp_path, monkeypatch):
    (temporary := tmp_path / "temporary").mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(temporary))
    shown = []
    data = gsanet.remove(
        short_clip.read_bytes(), segmenter=segmenter, resolution="32x32", watch=lambda frame: shown.append(frame.image)
    )
    (tmp_path / "cutout.webm").write_bytes(data)
    cutout = gsanet.open_clip(tmp_path / "cutout.webm")
    assert (cutout.width, cutout.length) == (32, len(shown)) and not [*temporary.rglob("*video*")]


def test_bytes_that_name_other_files_are_refused(segmenter, short_clip, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "own.mp4").write_bytes(short_clip.read_bytes())
    playlist = f"#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\n{tmp_path / 'own.mp4'}\n#EXT-X-ENDLIST\n"
    for data in (b"ffconcat version 1.0\nfile own.mp4\n", playlist.encode(), b"", b"words"):
        with pytest.raises(GsanetError, match="or as a video"):
            gsanet.remove(data, segmenter=segmenter)


def test_callbacks_get_the_frame_and_the_warnings_of_an_image(segmenter):
    steps, frames, warnings = [], [], []
    callbacks = {"progress": lambda *step: steps.append(step), "watch": frames.append, "on_warning": warnings.append}
    gsanet.remove(Image.new("RGB", (32, 32)), segmenter=segmenter, backdrop="#ff00ff", **callbacks)
    assert steps == [(1, 1)] and len(frames) == 1 and warnings[-1].startswith("no backdrop of the color")


def test_other_types_are_refused(segmenter):
    with pytest.raises(GsanetError, match="not int"):
        gsanet.remove(3, segmenter=segmenter)


def test_arrays_of_all_types_give_the_same_masks(segmenter, tiny_frames):
    tiny_frames = tiny_frames[:3]
    expected = segmenter.segment(tiny_frames)
    np.testing.assert_array_equal(segmenter.segment(tiny_frames / np.float32(255)), expected)
    np.testing.assert_array_equal(segmenter.segment(tiny_frames.astype(np.uint16) * 257), expected)
    masks = segmenter.segment(tiny_frames[0])
    assert masks.shape == (1, 64, 96)
    np.testing.assert_array_equal(masks, segmenter.segment(tiny_frames[:1]))


def test_floats_must_be_from_0_to_1(segmenter):
    with pytest.raises(GsanetError, match="from 0 to 1, got 0 to 2"):
        segmenter.segment(np.linspace(0, 2, 2 * 64 * 96 * 3, dtype=np.float32).reshape(2, 64, 96, 3))


@pytest.mark.parametrize("orientation", range(1, 9))
def test_a_pil_image_is_turned_upright(segmenter, tiny_frames, tmp_path, orientation):
    exif = Image.Exif()
    exif[0x0112] = orientation
    Image.fromarray(tiny_frames[0]).save(tmp_path / "phone.jpg", exif=exif)
    with Image.open(tmp_path / "phone.jpg") as photo:
        cutout, upright = gsanet.remove(photo, segmenter=segmenter), ImageOps.exif_transpose(photo)
    np.testing.assert_array_equal(cutout, gsanet.remove(np.array(upright), segmenter=segmenter))
    np.testing.assert_array_equal(cutout, gsanet.remove(upright, segmenter=segmenter))
    assert 0x0112 not in cutout.getexif()


def test_bytes_and_pil_images_keep_their_resolution(segmenter, tiny_frames, tmp_path):
    Image.fromarray(tiny_frames[0]).save(file := tmp_path / "scan.jpg", dpi=(300, 300))
    with Image.open(file) as photo:
        assert gsanet.remove(photo, segmenter=segmenter).info["dpi"] == (300, 300)
    with Image.open(io.BytesIO(gsanet.remove(file.read_bytes(), segmenter=segmenter))) as cutout:
        assert cutout.info["dpi"] == pytest.approx((300, 300), abs=0.1)


def write_photo(path, frame):
    """Writes a *frame* in the variant that the name of the file gives."""
    deep = frame[..., ::-1] * np.uint16(16 if "12" in path.stem else 257)
    if path.suffix == ".hdr":
        deep = deep / np.float32(65535)
    values = frame if path.stem == "plain" else deep[..., 0] if "gray" in path.stem else deep
    data = cv2.imencode(path.suffix, values)[1].tobytes()
    if path.stem == "hdr":
        chunk = b"cICP" + bytes([9, 16, 0, 1])
        data = data[:33] + (4).to_bytes(4) + chunk + zlib.crc32(chunk).to_bytes(4) + data[33:]
    path.write_bytes(data)
    return path


@pytest.mark.parametrize("name", ["gray16.png", "gray12.tif", "rgb12.png", "rgb16.tif", "hdr.png", "plain.bmp"])
def test_bytes_and_pil_images_give_the_result_of_the_path(segmenter, tiny_frames, tmp_path, name):
    file = write_photo(tmp_path / name, tiny_frames[0])
    expected = gsanet.remove(file, segmenter=segmenter).read_bytes()
    assert gsanet.remove(file.read_bytes(), segmenter=segmenter) == expected
    with Image.open(file) as decoded, Image.open(io.BytesIO(file.read_bytes())) as upload:
        decoded.load()
        for image in (decoded, upload, upload, *([decoded.copy()] if "gray" in name else [])):
            np.testing.assert_array_equal(gsanet.remove(image, segmenter=segmenter), Image.open(io.BytesIO(expected)))


def test_bytes_of_a_format_that_pil_lacks(segmenter, tiny_frames, tmp_path):
    file = write_photo(tmp_path / "light.hdr", tiny_frames[0])
    assert (
        gsanet.remove(file.read_bytes(), segmenter=segmenter) == gsanet.remove(file, segmenter=segmenter).read_bytes()
    )


def test_errors_do_not_name_the_temporary_file(segmenter, tiny_frames, tmp_path):
    data = write_photo(tmp_path / "plain.png", tiny_frames[0]).read_bytes()
    with pytest.raises(GsanetError, match=r"^the data cannot be read as an image"):
        gsanet.remove(data[: len(data) // 2], segmenter=segmenter)


def test_a_changed_pil_image_is_not_read_from_its_file(segmenter, tiny_frames, tmp_path):
    with Image.open(write_photo(tmp_path / "plain.png", tiny_frames[0])) as image:
        image.paste("red", (0, 0, 48, 64))
        cutout = gsanet.remove(image, segmenter=segmenter)
        np.testing.assert_array_equal(cutout, gsanet.remove(np.array(image), segmenter=segmenter))


@pytest.fixture(params=[".gif", ".webp", ".png", ".tif"])
def animation(tiny_frames, tmp_path, request):
    first, *others = map(Image.fromarray, tiny_frames[:3])
    first.save(file := tmp_path / f"moving{request.param}", save_all=True, append_images=others, duration=100)
    return file


def test_an_animation_keeps_all_frames(segmenter, animation, tmp_path):
    (tmp_path / "of_bytes.webm").write_bytes(gsanet.remove(animation.read_bytes(), segmenter=segmenter))
    clips = map(gsanet.open_clip, (tmp_path / "of_bytes.webm", gsanet.remove(animation, segmenter=segmenter)))
    np.testing.assert_array_equal(*([frame.image for frame in clip] for clip in clips))
    with Image.open(io.BytesIO(animation.read_bytes())) as image:
        assert gsanet.remove(image, segmenter=segmenter).n_frames == 3
        np.testing.assert_array_equal(segmenter.segment(image), segmenter.segment(animation))


def test_an_animation_that_was_played_keeps_all_frames(animation):
    with Image.open(animation) as image:
        for frame in ImageSequence.Iterator(image):
            frame.load()
        image.seek(0)
        assert gsanet.open_clip(image).length == 3


def test_a_chosen_frame_of_an_animation_stands_for_itself(segmenter, animation):
    warnings = []
    with Image.open(animation) as image:
        frame = ImageSequence.Iterator(image)[1]
        cutout = gsanet.remove(frame, segmenter=segmenter, on_warning=warnings.append)
        np.testing.assert_array_equal(cutout, gsanet.remove(frame.copy(), segmenter=segmenter))
    assert not any("first frame" in warning for warning in warnings)


def test_a_changed_animation_gives_one_frame_and_a_warning(segmenter, animation):
    warnings = []
    with Image.open(animation) as image:
        image.thumbnail((48, 32))
        assert gsanet.remove(image, segmenter=segmenter, on_warning=warnings.append).size == (48, 32)
    assert warnings[0].startswith("only its first frame is used")


def test_rgba_arrays_of_all_types_give_the_same_cutout(segmenter, tiny_frames):
    rgba = np.dstack([tiny_frames[0], np.tile(np.linspace(0, 255, 96).astype(np.uint8), (64, 1))])
    for array in (rgba / 255, rgba * np.uint16(257)):
        np.testing.assert_array_equal(*(gsanet.remove(own, segmenter=segmenter) for own in (array, rgba)))


@pytest.mark.parametrize(
    ("shape", "dtype"), [((3, 64, 96), np.uint8), ((64, 96), np.uint8), ((64, 96, 1), float), ((64, 96, 4), int)]
)
def test_other_arrays_are_refused_with_the_right_shape(segmenter, shape, dtype):
    with pytest.raises(GsanetError, match=r"of shape \(H,W,3\)"):
        gsanet.remove(np.zeros(shape, dtype), segmenter=segmenter)


@pytest.mark.parametrize("edits", [{}, {"crop": True, "feather": 1}])
def test_an_array_of_frames_gives_the_cutouts_of_its_clip(segmenter, tiny_frames, tmp_path, edits):
    frames, reports = tiny_frames[:4], []
    cutouts = gsanet.remove(frames, segmenter=segmenter, progress=lambda *own: reports.append(own), **edits)
    (tmp_path / "film").mkdir()
    for index, frame in enumerate(frames):
        Image.fromarray(frame).save(tmp_path / f"film/{index:05d}.png")
    folder = gsanet.segment_to_folder(tmp_path / "film", tmp_path / "out", segmenter=segmenter, save="cutout", **edits)
    np.testing.assert_array_equal(cutouts, [Image.open(file) for file in sorted(folder.glob("cutout/*"))])
    assert cutouts[..., 3].any() and reports[-1] == (4, 4)


@pytest.mark.process
def test_the_model_and_the_quality_can_be_named(segmenter, tiny_frames):
    expected = gsanet.remove(tiny_frames[0], segmenter=gsanet.Segmenter.from_pretrained("free", quality="fast"))
    np.testing.assert_array_equal(gsanet.remove(tiny_frames[0], model="free", quality="fast"), expected)
    with pytest.raises(GsanetError, match="a segmenter has its model"):
        gsanet.remove(tiny_frames[0], segmenter=segmenter, quality="fast")
