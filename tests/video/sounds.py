"""Writes clips with simultaneous flashes and beeps, and finds these in a clip."""

from fractions import Fraction

import av
import numpy as np
from av.audio.frame import AudioFrame
from av.video.frame import VideoFrame
from av.video.reformatter import VideoReformatter

FPS = 25
RATE = 44_100
FLASH = 0.2
"""Length of a flash and of its beep, in seconds."""


def flashing(
    path,
    seconds,
    every,
    *,
    codec="aac",
    video_from=0.0,
    sound_from=0.0,
    sound_to=None,
    rate=RATE,
    layout="stereo",
    video_codec="mpeg4",
    options=None,
):
    """Write a clip with a flash and a beep every *every* seconds. In between, it is black and silent.

    Args:
        video_from: start of the frames, in seconds.
        sound_from: start of the sound, in seconds.
        sound_to: end of the sound, in seconds. None: the end of the frames.
    """
    with av.open(str(path), "w", **({"options": options} if options else {})) as container:
        video = container.add_stream(video_codec, rate=FPS)
        video.codec_context.width, video.codec_context.height, video.codec_context.pix_fmt = 32, 32, "yuv420p"
        sound = container.add_stream(codec, rate=rate)
        # The MP3 encoder of PyAV 19.2 holds back 50 frames. At 128 kbit/s, they overflow FFmpeg's buffer at the end.
        bit_rate = 64_000 if codec == "libmp3lame" else 128_000
        sound.codec_context.layout, sound.codec_context.bit_rate = layout, bit_rate
        packets = []
        for i in range(round(seconds * FPS)):
            time = video_from + i / FPS
            frame = VideoFrame.from_ndarray(np.full((32, 32, 3), 255 * _loud(time, every), np.uint8))
            frame.pts, frame.time_base = round(time * FPS), Fraction(1, FPS)
            packets += video.encode(frame)
        packets += video.encode(None)
        count = round((sound_to or video_from + seconds) * rate)
        for start in range(round(sound_from * rate), count, 1024):
            times = np.arange(start, min(start + 1024, count)) / rate
            tone = np.where(_loud(times, every), 0.5 * np.sin(2 * np.pi * 1000 * times), 0).astype(np.float32)
            channels = 2 if layout == "stereo" else 1
            audio_frame = AudioFrame.from_ndarray(np.repeat(tone[None], channels, 0), format="fltp", layout=layout)
            audio_frame.sample_rate, audio_frame.pts, audio_frame.time_base = rate, start, Fraction(1, rate)
            packets += sound.encode(audio_frame)
        packets += sound.encode(None)
        for packet in sorted(packets, key=lambda packet: packet.dts * packet.time_base):
            container.mux(packet)
    return path


def _loud(time, every):
    # Without the offset, rounding errors start some flashes one frame late.
    return (time + 1e-6) % every < FLASH


def flashes(path):
    """Start of each flash, in seconds."""
    times, bright, converter = [], False, VideoReformatter()
    with av.open(str(path)) as container:
        for frame in container.decode(video=0):
            white = converter.reformat(frame, format="gray").to_ndarray().mean() > 128
            if white and not bright:
                times.append(float(frame.time))
            bright = bool(white)
    return times


def beeps(path):
    """Start of each beep, in seconds."""
    loud = [np.empty(0)]
    with av.open(str(path)) as container:
        for frame in container.decode(audio=0):
            samples = frame.to_ndarray().astype(np.float64)
            if not frame.format.is_planar:
                samples = samples.reshape(-1, frame.layout.nb_channels).T
            samples = samples[0] / (32768 if frame.format.name.startswith("s16") else 1)
            loud.append(frame.time + np.flatnonzero(np.abs(samples) > 0.1) / frame.sample_rate)
    times = np.concatenate(loud)
    return times[np.diff(times, prepend=-1) > 0.1].tolist()


def ends(path):
    """Stream type -> (codec, start of the first frame, end of the last frame), in seconds."""
    streams = {}
    for stream_type in ("video", "audio"):
        with av.open(str(path)) as container:
            stream = next((stream for stream in container.streams if stream.type == stream_type), None)
            if stream is None:
                continue
            frames = [
                (float(f.time), f.samples / f.sample_rate if isinstance(f, AudioFrame) else 1 / FPS)
                for f in container.decode(stream)
            ]
            streams[stream_type] = (
                stream.codec_context.name,
                frames[0][0],
                max(time + length for time, length in frames),
            )
    return streams
