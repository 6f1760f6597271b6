"""Interlaced video is deinterlaced, with or without its flag. Progressive video does not change."""

import os
from fractions import Fraction
from threading import Thread

import av
import cv2
import numpy as np
import pytest

from gsanet.video.open_clip import open_clip
from gsanet.video.readers.deinterlace import DEINTERLACED
from gsanet.video.sample_clip import sample_clip

FIELDS = 24


def moving_texture(count=FIELDS):
    """Smooth texture (T,H,W,3) that moves 3 pixels to the right in each frame."""
    noise = np.random.default_rng(0).integers(0, 256, (96, 128 + 3 * count), dtype=np.uint8)
    texture = cv2.normalize(cv2.GaussianBlur(noise, (0, 0), 3), None, 20, 235, cv2.NORM_MINMAX)
    frames = [texture[:, 3 * (count - i) :][:, :128] for i in range(count)]
    return np.repeat(np.stack(frames)[..., None], 3, axis=3)


def weave(fields, first=0):
    """Interlaced frames, half as many: lines *first*, *first* + 2 ... are of the earlier field."""
    frames = fields[1::2].copy()
    frames[:, first::2] = fields[::2, first::2]
    return frames


def write(path, frames, *, flagged, pixels="yuv420p", **tags):
    """MPEG-2 with the flag of interlaced video, or H.264 without it."""
    with av.open(str(path), "w") as container:
        options = {"flags": "+ilme+ildct", "qmin": "1", "qmax": "2"} if flagged else {"crf": "12"}
        stream = container.add_stream("mpeg2video" if flagged else "libx264", rate=25, options=options)
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = (
            frames.shape[2],
            frames.shape[1],
            pixels,
        )
        for name, value in tags.items():
            setattr(stream.codec_context, name, value)
        if flagged:
            stream.codec_context.bit_rate = 20_000_000
        for image in frames:
            container.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="rgb24")))
        container.mux(stream.encode(None))
    return path


def combing(image):
    """Mean difference of each line from its neighbors."""
    lines = image[..., 1].astype(float)
    return float(np.abs(lines[:-2] + lines[2:] - 2 * lines[1:-1]).mean())


@pytest.mark.parametrize(("flagged", "first"), [(True, 0), (False, 0), (False, 1)])
def test_interlaced_video_is_deinterlaced(tmp_path, flagged, first):
    fields = moving_texture()
    woven = weave(fields, first)
    clip = open_clip(write(tmp_path / ("tape.mpg" if flagged else "tape.mp4"), woven, flagged=flagged))
    frames = list(clip)
    assert [frame.time for frame in frames] == pytest.approx([i / 25 for i in range(FIELDS // 2)])
    assert DEINTERLACED in clip.notes
    for frame, interlaced, progressive in zip(frames, woven, fields[::2], strict=True):
        assert combing(frame.image) < 0.3 * combing(interlaced)
        assert combing(frame.image) < 2 * combing(progressive) + 1


@pytest.mark.parametrize("pixels", ["yuv420p", "yuv422p10le"])
@pytest.mark.parametrize(
    "tags",
    [{"colorspace": matrix} for matrix in (8, 10, 11, 12, 13, 14)] + [{"color_trc": 9}, {"color_primaries": 22}],
    ids=str,
)
def test_color_tags_do_not_hide_the_combs(tmp_path, pixels, tags):
    clip = open_clip(write(tmp_path / "tape.mp4", weave(moving_texture()), flagged=False, pixels=pixels, **tags))
    assert len([*clip]) == FIELDS // 2 and DEINTERLACED in clip.notes


def test_frames_at_gives_the_same_frames(tmp_path):
    clip = open_clip(write(tmp_path / "tape.mp4", weave(moving_texture()), flagged=False))
    frames = list(clip)
    selected = list(clip.frames_at([0, 4, 5, len(frames) - 1]))
    assert [frame.index for frame in selected] == [0, 4, 5, len(frames) - 1]
    for frame in selected:
        np.testing.assert_array_equal(frame.image, frames[frame.index].image)


@pytest.mark.parametrize("flagged", [True, False])
def test_progressive_video_stays_sharp(tmp_path, flagged):
    path = write(tmp_path / ("film.mpg" if flagged else "film.mp4"), moving_texture(), flagged=flagged)
    clip = open_clip(path)
    with av.open(str(path)) as container:
        stored = [frame.to_ndarray(format="rgb24") for frame in container.decode(video=0)]
    for frame, image in list(zip(clip, stored, strict=True))[1:-1]:
        assert combing(frame.image) == pytest.approx(combing(image), rel=0.05)
    if not flagged:
        assert DEINTERLACED not in clip.notes


def test_scaled_progressive_video_is_not_deinterlaced(tmp_path):
    with av.open(str(sample_clip())) as container:
        images = [frame.to_ndarray(format="rgb24") for frame in container.decode(video=0)][50:62]
    scaled = np.stack([cv2.resize(image, (320, 240), interpolation=cv2.INTER_AREA) for image in images])
    clip = open_clip(write(tmp_path / "scaled.mp4", scaled, flagged=False))
    assert len(list(clip)) == 12 and not clip.notes


def test_still_video_is_not_deinterlaced(tmp_path):
    stripes = np.zeros((12, 64, 96, 3), np.uint8)
    stripes[:, ::2] = 255
    clip = open_clip(write(tmp_path / "stripes.mp4", stripes, flagged=False))
    assert clip.fps == Fraction(25)
    assert all(combing(frame.image) > 200 for frame in clip)


@pytest.mark.skipif(not hasattr(os, "mkfifo"), reason="no named pipes here")
def test_a_piped_tape_is_deinterlaced(tmp_path):
    path = write(tmp_path / "tape.mpg", weave(moving_texture()), flagged=True)
    pipe = tmp_path / "pipe.mpg"
    os.mkfifo(pipe)
    writer = Thread(target=lambda: pipe.write_bytes(path.read_bytes()))
    writer.start()
    clip = open_clip(pipe)
    frames = list(clip)
    writer.join()
    assert DEINTERLACED in clip.notes and len(frames) == FIELDS // 2
    for frame, expected in zip(frames, open_clip(path), strict=True):
        np.testing.assert_array_equal(frame.image, expected.image)


@pytest.mark.parametrize("speed", [3, 4, 7])
def test_a_progressive_wipe_is_not_deinterlaced(tmp_path, speed):
    frames = np.full((8, 64, 96, 3), (0, 255, 0), np.uint8)
    for index, frame in enumerate(frames):
        frame[: 4 + speed * index] = 200, 30, 30
    clip = open_clip(write(tmp_path / "wipe.mp4", frames, flagged=False))
    assert len([*clip]) == 8 and not clip.notes
