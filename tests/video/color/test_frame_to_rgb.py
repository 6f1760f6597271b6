"""Colors of videos and images: matrices, ranges, HDR, transparency. Also pixel aspect."""

import re
import zlib
from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
from PIL import Image

from gsanet.video import VideoFile
from gsanet.video.color.hdr import HLG, PQ, ToneMap
from gsanet.video.open_clip import open_clip

COLORS = np.array(
    [[230, 30, 30], [30, 200, 40], [30, 40, 220], [200, 200, 30], [128, 128, 128], [250, 250, 250], [10, 10, 10]]
)
WEIGHTS = {"709": (0.2126, 0.0722), "601": (0.299, 0.114), "2020": (0.2627, 0.0593)}


def bars(colors, height, width):
    """(H,W,3): stripes of equal width, RGB 0..1."""
    index = np.arange(width) * len(colors) // width
    return np.broadcast_to(colors[index], (height, width, 3)).astype(float)


def stripe_centers(image, count):
    """The color in the middle of each stripe."""
    return image[image.shape[0] // 2, [(2 * i + 1) * image.shape[1] // (2 * count) for i in range(count)]].astype(int)


def write_yuv(path, rgb, matrix, *, full=False, bits=8, frames=2, codec="ffv1", options=None, **tags):
    """Write *rgb* (0..1) as YUV, by the formulas of the standards. The stream and its frames get the *tags*."""
    kr, kb = WEIGHTS[matrix]
    red, green, blue = np.moveaxis(rgb, -1, 0)
    luma = kr * red + (1 - kr - kb) * green + kb * blue
    chroma = (blue - luma) / (2 * (1 - kb)), (red - luma) / (2 * (1 - kr))
    white, half = (2**bits - 1, 2 ** (bits - 1)) if full else (0, 128 << (bits - 8))
    planes = (
        [luma * white, *(half + white * channel for channel in chroma)]
        if full
        else [(16 + 219 * luma) * 2 ** (bits - 8), *(half + 224 * 2 ** (bits - 8) * channel for channel in chroma)]
    )
    pixels = "yuv444p" if bits == 8 else f"yuv444p{bits}le"
    with av.open(str(path), "w") as container:
        stream = container.add_stream(codec, rate=25, options=options)
        stream.codec_context.height, stream.codec_context.width = rgb.shape[:2]
        stream.codec_context.pix_fmt = pixels
        for name, value in tags.items():
            setattr(stream.codec_context, name, value)
        for number in range(frames):
            frame = av.VideoFrame(rgb.shape[1], rgb.shape[0], pixels)
            frame.pts, frame.time_base = number, Fraction(1, 25)
            for name, value in tags.items():
                if hasattr(frame, name) and codec != "prores_ks":  # it would write them into each frame
                    setattr(frame, name, value)
            for plane, values in zip(frame.planes, planes, strict=True):
                rows = np.zeros((rgb.shape[0], plane.line_size), np.uint8)
                data = np.ascontiguousarray(np.round(values).astype(np.uint8 if bits == 8 else "<u2")).view(np.uint8)
                rows[:, : data.shape[1]] = data
                plane.update(rows.tobytes())
            container.mux(stream.encode(frame))
        container.mux(stream.encode(None))
    return path


@pytest.mark.parametrize(
    ("matrix", "full", "size", "tags"),
    [
        ("709", False, (96, 140), {"colorspace": 1, "color_range": 1}),
        ("709", True, (96, 140), {"colorspace": 1, "color_range": 2}),
        ("709", False, (720, 140), {"colorspace": 1, "color_range": 1}),
        ("709", False, (720, 140), {}),
        ("601", False, (480, 140), {}),
        ("601", False, (96, 140), {"colorspace": 5, "color_range": 1}),
        ("601", True, (720, 140), {"colorspace": 6, "color_range": 2}),
    ],
    ids=str,
)
def test_color_matrices_and_ranges(tmp_path, matrix, full, size, tags):
    path = write_yuv(tmp_path / "clip.mkv", bars(COLORS / 255, *size), matrix, full=full, **tags)
    clip = VideoFile(path)
    for frame in clip:
        assert np.abs(stripe_centers(frame.image, len(COLORS)) - COLORS).max() <= 3
    assert clip.notes == []


def pq(light):
    """PQ signal of *light* in cd/m2."""
    power = (light / 10_000) ** 0.1593017578125
    return ((0.8359375 + 18.8515625 * power) / (1 + 18.6875 * power)) ** 78.84375


def hlg(light):
    """HLG signal of *light* in cd/m2. White has 203 cd/m2 and the signal 0.75."""
    scene = light / 203 * 0.265
    return np.where(
        scene <= 1 / 12, np.sqrt(3 * scene), 0.17883277 * np.log(np.maximum(12 * scene - 0.28466892, 1e-9)) + 0.55991073
    )


TO_2020 = np.array([[0.6274, 0.3293, 0.0433], [0.0691, 0.9195, 0.0114], [0.0164, 0.0880, 0.8956]])


@pytest.mark.parametrize(("signal", "transfer"), [(pq, PQ), (hlg, HLG)])
def test_hdr_video_looks_like_standard_video(tmp_path, signal, transfer):
    light = (COLORS / 255) ** 2.4 @ TO_2020.T * 203
    tags = {"colorspace": 9, "color_primaries": 9, "color_trc": transfer, "color_range": 1}
    path = write_yuv(tmp_path / "hdr.mkv", bars(signal(light), 96, 140), "2020", bits=10, **tags)
    clip = VideoFile(path)
    for frame in (*clip, *clip.frames_at([1])):
        colors = stripe_centers(frame.image, len(COLORS))
        assert np.abs(colors - COLORS)[[1, 2, 4, 6]].max() <= 8  # dark colors do not change
        assert np.abs(colors - COLORS).max() <= 22
    assert "high dynamic range" in clip.notes[0] and clip.warnings == []


TO_P3 = np.array([[0.8225, 0.1774, 0], [0.0332, 0.9669, 0], [0.0171, 0.0724, 0.9108]])


@pytest.mark.parametrize(("matrix", "primaries"), [(TO_2020, 9), (TO_P3, 12)])
@pytest.mark.parametrize("transfer", [1, PQ])
def test_wide_color_gamuts(tmp_path, matrix, primaries, transfer):
    light = (COLORS / 255) ** 2.4 @ matrix.T
    signal = pq(light * 203) if transfer == PQ else light ** (1 / 2.4)
    tags = {"colorspace": 1, "color_primaries": primaries, "color_trc": transfer, "color_range": 1}
    (frame, _) = VideoFile(write_yuv(tmp_path / "wide.mkv", bars(signal, 96, 140), "709", bits=10, **tags))
    assert np.abs(stripe_centers(frame.image, len(COLORS)) - COLORS).max() <= (22 if transfer == PQ else 4)


def test_hlg_in_the_metadata_of_a_broadcast(tmp_path):
    """For old receivers, broadcasts tag HLG as a standard transfer function. Its real name is in an SEI message."""
    signal = bars(hlg((COLORS / 255) ** 2.4 @ TO_2020.T * 203), 96, 140)
    # With B-frames, x265 takes the decoding times of a clip of two frames from uninitialized memory.
    params = "log-level=none:bframes=0:crf=4:atc-sei=18:colorprim=bt2020:transfer=bt2020-10:colormatrix=bt2020nc"
    path = tmp_path / "broadcast.mp4"
    write_yuv(path, signal, "2020", bits=10, codec="libx265", options={"x265-params": params})
    for frame in VideoFile(path):
        assert np.abs(stripe_centers(frame.image, len(COLORS)) - COLORS).max() <= 22


def test_hdr_tags_in_the_container(tmp_path):
    signal = bars(pq((COLORS / 255) ** 2.4 @ TO_2020.T * 203), 96, 140)
    tags = {"colorspace": 9, "color_primaries": 9, "color_trc": PQ}
    clip = VideoFile(write_yuv(tmp_path / "edited.mov", signal, "2020", bits=10, codec="prores_ks", **tags))
    for frame in clip:
        assert np.abs(stripe_centers(frame.image, len(COLORS)) - COLORS).max() <= 22
    assert "high dynamic range (PQ)" in clip.notes[0]


def test_radiance_images(tmp_path):
    """The pixels are linear light. White is 1."""
    gray = np.array([0, 20, 64, 128, 200, 255])
    light = np.where(gray > 10, ((gray / 255 + 0.055) / 1.055) ** 2.4, 0)
    cv2.imwrite(str(tmp_path / "lamp.hdr"), bars(light[:, None].repeat(3, 1), 96, 120).astype(np.float32))
    (frame,) = open_clip(tmp_path / "lamp.hdr")
    assert np.abs(stripe_centers(frame.image, 6)[:, 0] - gray).max() <= 2


@pytest.mark.parametrize("file_type", ["png", "png of 16 bits", "avif", "heic"])
def test_hdr_images(tmp_path, file_type):
    """FFmpeg and some cameras write PQ images."""
    signal = bars(pq((COLORS / 255) ** 2.4 @ TO_2020.T * 203), 96, 140)
    image = Image.fromarray(np.rint(signal * 255).astype(np.uint8))
    path = tmp_path / f"hdr.{file_type.split()[0]}"
    if file_type == "avif" and ".avif" not in Image.registered_extensions():
        pytest.skip("this Pillow has no AVIF")
    if file_type == "heic":
        heif = pytest.importorskip("pillow_heif").from_pillow(image)
        heif.save(path, quality=100, chroma=444, color_primaries=9, transfer_characteristics=PQ)
    elif file_type == "avif":
        image.save(path, quality=100, subsampling="4:4:4")
        path.write_bytes(re.sub(rb"(?<=colrnclx).{4}", b"\0\x09\0\x10", path.read_bytes(), flags=re.S))
    else:
        cv2.imwrite(
            str(path),
            np.rint(signal[..., ::-1] * 65535).astype(np.uint16) if "16" in file_type else np.asarray(image)[..., ::-1],
        )
        chunk = b"cICP\x09\x10\0\1"
        data = path.read_bytes()
        path.write_bytes(data[:33] + b"\0\0\0\4" + chunk + zlib.crc32(chunk).to_bytes(4, "big") + data[33:])
    (frame,) = open_clip(path)
    assert np.abs(stripe_centers(frame.image, len(COLORS)) - COLORS).max() <= 32  # PQ in eight bits is coarse


def test_hdr_highlights_keep_their_contrast():
    signal = pq(np.array([100.0, 203, 400, 700, 1000, 5000]))
    gray = np.round(signal * 65535).astype(np.uint16)[None, :, None].repeat(3, 2)
    levels = ToneMap(PQ)(gray)[0, :, 0].astype(int)
    assert np.all(np.diff(levels[:5]) >= [2, 2, 2, 1]) and levels[4] == 255 and levels[5] == 255
    assert ToneMap(PQ, peak=4000)(gray)[0, 4, 0] < 255


def test_shared_hdr_clips(shared):
    folder = shared / "cases" / "07_hdr"
    if not folder.is_dir():
        pytest.skip(f"no cases at {folder}")
    expected = [frame.image.astype(int) for frame in VideoFile(shared / "cases" / "16_cutout" / "base.mp4")]
    for name in ("pq.mp4", "hlg.mp4"):
        frames = [frame.image for frame in VideoFile(folder / name)]
        assert np.mean([np.abs(a - b).mean() for a, b in zip(expected, frames, strict=True)]) < 4


def write_rgba(path, codec, pixels, frames, **options):
    with av.open(str(path), "w") as container:
        stream = container.add_stream(codec, rate=25, options=options)
        stream.codec_context.height, stream.codec_context.width = frames[0].shape[:2]
        stream.codec_context.pix_fmt = pixels
        if pixels == "yuva420p":
            stream.metadata["alpha_mode"] = "1"
        for image in frames:
            container.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="rgba")))
        container.mux(stream.encode(None))
    return path


@pytest.mark.parametrize(
    ("suffix", "codec", "pixels"),
    [("mov", "png", "rgba"), ("mov", "prores_ks", "yuva444p10le"), ("webm", "libvpx-vp9", "yuva420p")],
)
def test_transparent_videos_are_shown_on_white(tmp_path, suffix, codec, pixels):
    rng = np.random.default_rng(0)
    source = np.full((64, 96, 4), (200, 40, 40, 255), np.uint8)
    source[:32, :, :3] = rng.integers(0, 256, 3)
    source[:32, :, 3] = 0
    clip = VideoFile(write_rgba(tmp_path / f"clip.{suffix}", codec, pixels, [source] * 3))
    image = next(iter(clip)).image.astype(int)
    assert np.abs(image[4:28] - 255).max() <= 4
    assert np.abs(image[36:60] - (200, 40, 40)).max() <= 12
    assert clip.notes == ["transparent pixels are shown on white, and stay transparent in cut-outs"]


@pytest.mark.parametrize("rotated", [False, True])
def test_pixel_aspect_is_read(tmp_path, rotated):
    path = tmp_path / "clip.mp4"
    with av.open(str(path), "w") as container:
        stream = container.add_stream("libx264", rate=25)
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 96, 64, "yuv420p"
        stream.codec_context.sample_aspect_ratio = Fraction(4, 3)
        if rotated:
            if not hasattr(stream, "set_display_rotation"):
                pytest.skip("this PyAV cannot write a display matrix")
            stream.set_display_rotation(90)
        container.mux(stream.encode(av.VideoFrame.from_ndarray(np.zeros((64, 96, 3), np.uint8), format="rgb24")))
        container.mux(stream.encode(None))
    assert VideoFile(path).pixel_aspect == (Fraction(3, 4) if rotated else Fraction(4, 3))


def write_raw(path, frames, pixels):
    """Write lossless 16-bit video from gray (H,W) or RGB (H,W,3) frames."""
    with av.open(str(path), "w") as container:
        stream = container.add_stream("ffv1", rate=25)
        stream.codec_context.height, stream.codec_context.width = frames[0].shape[:2]
        stream.codec_context.pix_fmt = pixels
        for frame in frames:
            stored = av.VideoFrame.from_ndarray(frame, format="gray16le" if frame.ndim == 2 else "rgb48le")
            container.mux(stream.encode(stored.reformat(format=pixels)))
        container.mux(stream.encode(None))
    return path


@pytest.mark.parametrize(("pixels", "bits"), [("gray16le", 12), ("gray16le", 16), ("gbrp16le", 12), ("rgb48le", 10)])
def test_a_16_bit_video_has_one_white_level(tmp_path, pixels, bits):
    """A fade from black. The camera uses only some of the bits."""
    gray = pixels.startswith("gray")
    scene = bars(COLORS / 255, 48, 96)
    scene = scene.mean(axis=2) if gray else scene
    fade = [i / 7 * scene for i in range(8)]
    path = write_raw(tmp_path / "raw.mkv", [np.rint(f * (2**bits - 1)).astype(np.uint16) for f in fade], pixels)
    clip = VideoFile(path)
    for frame, expected in zip(clip, fade, strict=True):
        expected = np.repeat(expected[..., None], 3, axis=2) if gray else expected
        assert np.abs(frame.image - 255 * expected).max() <= 2
    (seventh,) = clip.frames_at([6])
    assert np.abs(seventh.image - list(VideoFile(path))[6].image.astype(int)).max() == 0
    notes = [note for note in clip.notes if "is white in all frames" in note]
    assert bool(notes) == (bits < 16) and not clip.warnings


def test_the_white_level_of_a_video_without_seeking(tmp_path, monkeypatch):
    monkeypatch.setattr("gsanet.video.readers.decoder.VideoDecoder.seek", lambda self, stamp: False)
    path = write_raw(tmp_path / "raw.mkv", [np.full((48, 96), v, np.uint16) for v in (0, 200, 4095, 200)], "gray16le")
    assert [int(frame.image.max()) for frame in VideoFile(path)] == [0, 12, 255, 12]


def test_a_dark_16_bit_pipe_gives_a_warning(tmp_path, monkeypatch):
    path = write_raw(tmp_path / "raw.mkv", [np.full((48, 96), 4000, np.uint16)] * 3, "gray16le")
    with path.open("rb") as file:
        monkeypatch.setattr("sys.stdin", file)
        clip = open_clip("-")
        assert len(list(clip)) == 3
    (warning,) = clip.warnings
    assert "reach only 4000 in the first frame" in warning
