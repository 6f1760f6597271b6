"""Written videos: colors, pixel aspect, alpha and sizes."""

from fractions import Fraction

import av
import numpy as np
import pytest
from av.video.reformatter import ColorRange, Colorspace

from gsanet.video import VideoFile, VideoWriter
from gsanet.video.writers.formats import H264, PRORES_4444, VP9_ALPHA
from tiny import moving_square

COLORS = [
    (255, 0, 0), (0, 255, 0), (0, 0, 255), (255, 255, 0), (255, 0, 255), (0, 255, 255),
    (255, 90, 60), (20, 20, 20), (235, 235, 235), (128, 128, 128), (200, 30, 90), (30, 120, 10),
]  # fmt: skip
MATRIX = {1: Colorspace.ITU709, 6: Colorspace.ITU601}
SIZES = {(720, 480): 1, (64, 1280): 1, (576, 480): 6}
"""(H,W) -> color matrix that players assume, as numbers of ITU-T H.273."""


def color_stripes(height, width):
    """Vertical stripes of all colors."""
    image = np.zeros((height, width, 3), np.uint8)
    for k, color in enumerate(COLORS):
        image[:, k * width // len(COLORS) :] = color
    return image


def decode_frame(path, matrix):
    """First frame in a player that assumes *matrix*. With None, it reads the color tags."""
    with av.open(str(path)) as container:
        frame = next(container.decode(video=0))
        matrix = MATRIX[frame.colorspace] if matrix is None else matrix
        return frame.to_ndarray(
            format="rgb24",
            src_colorspace=matrix,
            dst_colorspace=matrix,
            src_color_range=ColorRange.MPEG,
            dst_color_range=ColorRange.JPEG,
        )


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize("format", [H264, VP9_ALPHA, PRORES_4444], ids=lambda format: format.container)
def test_colors_in_players_with_and_without_support_for_color_tags(tmp_path, size, format):
    image = color_stripes(*size)
    path = tmp_path / f"out.{format.container}"
    frame = np.dstack((image, np.full(size, 255, np.uint8))) if format.alpha else image
    with VideoWriter(path, Fraction(25), format=format) as writer:
        writer.write(frame)
    with av.open(str(path)) as container:
        context = container.streams.video[0].codec_context
        space = SIZES[size]
        assert (context.colorspace, context.color_primaries, context.color_trc) == (space, 1, 1)
        # ProRes does not store its range, which is always limited. FFmpeg reports it since 8.1.
        has_range = format is not PRORES_4444 or av.library_versions["libavcodec"] >= (62, 28)
        assert context.color_range == int(has_range)
    for matrix in (None, MATRIX[space]):
        decoded = decode_frame(path, matrix)
        for k, color in enumerate(COLORS):
            stripe = decoded[8:-8, k * size[1] // len(COLORS) + 8 : (k + 1) * size[1] // len(COLORS) - 8]
            # Single pixels may differ more.
            assert np.abs(stripe.mean((0, 1)) - color).max() <= 2.5, color
            assert np.abs(stripe.astype(int) - color).max() <= 5, color


def test_a_panorama_wider_than_the_encoder_supports(tmp_path):
    with VideoWriter(tmp_path / "out.mp4", Fraction(24)) as writer:
        writer.write(np.full((32, 20_000, 3), 90, np.uint8))
    clip = VideoFile(tmp_path / "out.mp4")
    assert (clip.width, clip.height, clip.length) == (16_384, 26, 1)


def test_pixel_aspect_is_written(tmp_path):
    for format in (H264, VP9_ALPHA, PRORES_4444):
        path = tmp_path / f"out.{format.container}"
        image = np.zeros((180, 240, 4 if format.alpha else 3), np.uint8)
        with VideoWriter(path, Fraction(25), format=format, pixel_aspect=Fraction(4, 3)) as writer:
            writer.write(image)
        with av.open(str(path)) as container:
            stream = container.streams.video[0]
            assert stream.codec_context.width * (
                stream.sample_aspect_ratio or 1
            ) / stream.codec_context.height == Fraction(16, 9)


def read_alpha(path):
    """Alpha of every frame, (H,W) of 0..255. FFmpeg's own VP9 decoder ignores alpha, so libvpx decodes it."""
    with av.open(str(path)) as container:
        stream = container.streams.video[0]
        if stream.codec_context.name != "vp9":
            return [frame.to_ndarray(format="rgba")[..., 3] for frame in container.decode(stream)]
        assert stream.metadata["alpha_mode"] == "1"
        decoder = av.CodecContext.create("libvpx-vp9", "r")
        packets = [packet for packet in container.demux(stream) if packet.size]
        return [f.to_ndarray(format="rgba")[..., 3] for packet in packets for f in decoder.decode(packet)]


def test_a_moving_mask_leaves_no_specks_in_webm(tmp_path):
    rows, columns = np.mgrid[:180, :320]
    distances = [np.hypot(rows - 90, columns - 60 - 7.3 * min(k, 20)) for k in range(30)]
    with VideoWriter(tmp_path / "a.webm", Fraction(25), format=VP9_ALPHA) as writer:
        for distance in distances:
            writer.write(
                np.dstack([np.full((180, 320, 3), 128), ((40 - distance) * 128).clip(0, 255)]).astype(np.uint8)
            )
    assert np.array(read_alpha(tmp_path / "a.webm"))[np.array(distances) > 48].max() <= 16


@pytest.mark.parametrize("format", [VP9_ALPHA, PRORES_4444], ids=lambda format: format.container)
@pytest.mark.parametrize("size", [(90, 160), (67, 91), (1, 1), (2, 90)])
def test_alpha_is_written_and_read(tmp_path, format, size):
    path = tmp_path / f"out.{format.container}"
    height, width = size
    written = []
    with VideoWriter(path, Fraction(30000, 1001), format=format) as writer:
        for k in range(6):
            image = np.zeros((height, width, 4), np.uint8)
            image[..., :3] = (40, 160, 90)
            ramp = np.clip((np.arange(width) - 5 * k) * 12, 0, 255)
            image[..., 3] = ramp
            image[height // 2 :, :, 3] = 255 - ramp
            written.append(image[..., 3])
            writer.write(image)
    read = read_alpha(path)
    assert len(read) == 6 and read[0].shape == size
    error = np.abs(np.stack(read).astype(int) - np.stack(written))
    assert error.mean() < 4 and np.percentile(error, 99) < 24
    clip = VideoFile(path)
    assert (clip.width, clip.height) == (width, height)
    assert [frame.time for frame in clip] == pytest.approx([k * 1001 / 30000 for k in range(6)], abs=1e-3)
    assert [file.name for file in tmp_path.iterdir()] == [path.name]


def test_an_overlay_keeps_its_colors(shared, tmp_path):
    source = shared / "cases" / "09_overlay_colour" / "hd709.mp4"
    if not source.is_file():
        pytest.skip(f"no clip at {source}")
    image = decode_frame(source, MATRIX[1])
    with VideoWriter(tmp_path / "out.mp4", Fraction(25)) as writer:
        writer.write(image)
    for matrix in (None, MATRIX[1]):
        assert np.abs(decode_frame(tmp_path / "out.mp4", matrix).astype(int) - image).mean() < 3


@pytest.mark.parametrize(
    ("large", "huge", "settings"),
    [
        (10**9, 10**9, {b"subme=1", b"bframes=3"}),
        (0, 10**9, {b"subme=1", b"bframes=0"}),
        (0, 0, {b"subme=0", b"bframes=0"}),
    ],
)
def test_the_encoder_buffers_fewer_large_frames(large, huge, settings, tmp_path, monkeypatch):
    """x264 writes its settings into the stream."""
    monkeypatch.setattr("gsanet.video.writers.formats.LARGE", large)
    monkeypatch.setattr("gsanet.video.writers.formats.HUGE", huge)
    frames = [np.roll(color_stripes(64, 96), 2 * i, axis=1) for i in range(4)]
    with VideoWriter(tmp_path / "a.mp4", Fraction(24)) as writer:
        for image in frames:
            writer.write(image)
    data = (tmp_path / "a.mp4").read_bytes()
    assert {setting for setting in (b"subme=0", b"subme=1", b"bframes=0", b"bframes=3") if setting in data} == settings
    for frame, image in zip(VideoFile(tmp_path / "a.mp4"), frames, strict=True):
        assert np.abs(frame.image.astype(int) - image).mean() < 6


@pytest.mark.parametrize("times", [[0, 1, 8, 9, 10], [0, 7, 8, 9, 10], [0, 1, 2, 3, 10]])
def test_a_pause_among_the_first_frames_does_not_cost_the_last_one(tmp_path, times):
    """Encoders with B-frames then begin long before time zero."""
    with VideoWriter(tmp_path / "a.mp4", Fraction(10)) as writer:
        for index, time in enumerate(times):
            writer.write(np.full((64, 64, 3), 20 * index, np.uint8), time / 10)
    with av.open(str(tmp_path / "a.mp4")) as video:
        assert video.duration / av.time_base == pytest.approx(1.1, abs=1e-3)


def test_quality_makes_the_file_larger(tmp_path):
    frames = moving_square(6, 64, 96)
    sizes = []
    for crf in (10, 40):
        with VideoWriter(tmp_path / f"{crf}.mp4", Fraction(12), crf=crf, preset="medium") as writer:
            for frame in frames:
                writer.write(frame)
        sizes.append((tmp_path / f"{crf}.mp4").stat().st_size)
    assert sizes[0] > 2 * sizes[1]
