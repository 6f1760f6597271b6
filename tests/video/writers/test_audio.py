"""Audio tracks of written videos."""

from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest
from av.audio.frame import AudioFrame
from av.video.frame import VideoFrame
from sounds import FPS, beeps, ends, flashes, flashing

from gsanet.utils.errors import GsanetError
from gsanet.video import VideoFile, VideoWriter
from gsanet.video.writers.audio import AudioSource
from gsanet.video.writers.formats import H264, PRORES_4444, VP9_ALPHA

FRAME = 1 / FPS


def copy_clip(source, folder, format=H264, **sound):
    """Write the frames and the sound of *source* to a new file. Return its path and the notes."""
    out = folder / f"out.{format.container}"
    notes = []
    clip = VideoFile(source)
    with VideoWriter(out, clip.fps, format=format, sound=AudioSource(source, note=notes.append, **sound)) as writer:
        for frame in clip:
            image = frame.image
            if format.alpha:
                image = np.dstack((image, np.full(image.shape[:2], 255, np.uint8)))
            writer.write(image, frame.time)
    return out, notes


@pytest.mark.parametrize("count", [4, pytest.param(20, marks=pytest.mark.slow)])
def test_a_long_clip_stays_in_sync(tmp_path, count):
    source = flashing(tmp_path / "in.mp4", 9 * count - 6, 9)
    out, notes = copy_clip(source, tmp_path)
    flash_times, beep_times = flashes(out), beeps(out)
    assert len(flash_times) == len(beep_times) == count and not notes
    assert np.abs(np.subtract(flash_times, beep_times)).max() < 0.005
    assert flash_times[-1] == pytest.approx(9 * (count - 1), abs=1e-3)


@pytest.mark.parametrize(
    ("name", "codec", "format", "expected"),
    [
        ("in.mp4", "aac", H264, "aac"),
        ("in.mkv", "libopus", H264, "aac"),
        ("in.mkv", "flac", H264, "aac"),
        ("in.mkv", "libmp3lame", H264, "aac"),
        ("in.ts", "aac", H264, "aac"),
        ("in.ts", "mp2", H264, "aac"),
        ("in.ts", "ac3", H264, "aac"),
        ("in.avi", "pcm_s16le", H264, "aac"),
        ("in.wmv", "wmav2", H264, "aac"),
        ("in.mp4", "aac", VP9_ALPHA, "opus"),
        ("in.mkv", "libopus", VP9_ALPHA, "opus"),
        ("in.mp4", "aac", PRORES_4444, "pcm_f32le"),
        ("in.mkv", "libopus", PRORES_4444, "pcm_f32le"),
        ("in.avi", "pcm_s16le", PRORES_4444, "pcm_s16le"),
    ],
)
def test_sound_is_copied_or_encoded_for_each_format(tmp_path, name, codec, format, expected):
    rate = 48_000 if codec == "libopus" else 44_100
    source = flashing(tmp_path / name, 3, 1, codec=codec, rate=rate)
    delays = np.subtract(beeps(source), flashes(source))
    out, notes = copy_clip(source, tmp_path, format)
    streams = ends(out)
    assert streams["audio"][0] == expected and not notes
    flash_times, beep_times = flashes(out), beeps(out)
    assert len(flash_times) == len(beep_times) == 3
    assert np.abs(np.subtract(beep_times, flash_times) - delays).max() < 0.006
    # The sound ends with the frames, within the length of a packet.
    assert streams["audio"][2] == pytest.approx(streams["video"][2], abs=0.06)


@pytest.mark.parametrize(("rate", "expected"), [(192_000, 96_000), (22_254, 24_000), (5_512, 7_350)])
def test_sample_rates_that_the_encoder_does_not_support(tmp_path, rate, expected):
    source = flashing(tmp_path / "in.avi", 2, 1, codec="pcm_s16le", rate=rate)
    out, notes = copy_clip(source, tmp_path)
    assert not notes and beeps(out) == pytest.approx([0, 1], abs=0.01)
    with av.open(str(out)) as container:
        assert container.streams.audio[0].codec_context.rate == expected


@pytest.mark.parametrize("codec", ["aac", "pcm_s16le"])
@pytest.mark.parametrize(
    ("video_from", "sound_from", "sound_to"), [(0, 0.72, None), (1.52, 0, None), (0, 0, 9.0), (1.0, 0.5, 3.0)]
)
def test_sound_that_starts_or_ends_before_or_after_the_frames(tmp_path, codec, video_from, sound_from, sound_to):
    source = flashing(
        tmp_path / "in.mkv", 6, 2, codec=codec, video_from=video_from, sound_from=sound_from, sound_to=sound_to
    )
    out, notes = copy_clip(source, tmp_path)
    flash_times, beep_times = flashes(out), beeps(out)
    in_sound = [time for time in flash_times if sound_from <= time + video_from < (sound_to or 99)]
    beep_times = [time for time in beep_times if time > 0.03 or (time >= 0 and 0 in flash_times)]
    late = [time for time in in_sound if time > 0.05]
    assert len(late) >= 1 and not notes
    for time in late:
        assert min(abs(time - beep) for beep in beep_times) < FRAME / 2
    video, sound = ends(out)["video"], ends(out)["audio"]
    assert video[1] == 0 and video[2] == pytest.approx(6, abs=1e-3)
    assert sound[2] < video[2] + 0.03


def test_a_time_range_of_a_clip_has_its_sound(tmp_path):
    source = flashing(tmp_path / "in.mp4", 8, 3)
    clip = VideoFile(source)
    out = tmp_path / "out.mp4"
    with VideoWriter(out, clip.fps, sound=AudioSource(source, after=2.0)) as writer:
        for frame in clip:
            if 2 <= frame.time < 7:
                writer.write(frame.image, frame.time - 2)
    assert flashes(out) == pytest.approx([1, 4], abs=1e-3)
    assert beeps(out) == pytest.approx([1, 4], abs=0.005)
    assert ends(out)["audio"][2] == pytest.approx(5, abs=0.03)


def test_sound_after_timestamps_restart(tmp_path):
    data = flashing(tmp_path / "piece.ts", 4, 2).read_bytes()
    source = tmp_path / "in.ts"
    source.write_bytes(data * 2)
    frames = list(VideoFile(tmp_path / "piece.ts"))
    out = tmp_path / "out.mp4"
    with VideoWriter(out, Fraction(FPS), sound=AudioSource(source)) as writer:
        for frame in frames:
            writer.write(frame.image, frame.time)
        for frame in frames:
            writer.write(frame.image, frame.time + 4)
    flash_times, beep_times = flashes(out), beeps(out)
    assert len(flash_times) == len(beep_times) == 4
    assert np.abs(np.subtract(flash_times, beep_times)).max() < 2 * FRAME


def test_a_damaged_first_frame_does_not_shift_the_sound(tmp_path):
    source = flashing(tmp_path / "in.mkv", 5, 2, video_from=50, sound_from=50)
    with av.open(str(source)) as container:
        first = bytes(next(container.demux(video=0)))
    data = source.read_bytes()
    assert data.count(first) == 1
    source.write_bytes(data.replace(first, bytes(len(first))))
    out, _ = copy_clip(source, tmp_path)
    assert flashes(out)[-2:] == pytest.approx([2 - FRAME, 4 - FRAME], abs=1e-3)
    assert beeps(out)[-2:] == pytest.approx([2 - FRAME, 4 - FRAME], abs=0.006)


def test_sound_of_a_file_with_colons_in_its_name(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("12:30:45.mp4").write_bytes(flashing(tmp_path / "in.mp4", 2, 1).read_bytes())
    out, notes = copy_clip(Path("12:30:45.mp4"), tmp_path)
    assert len(beeps(out)) == len(flashes(out)) == 2 and not notes


def test_unknown_codecs(tmp_path):
    """New phones add a sound track that FFmpeg cannot decode."""
    source = flashing(tmp_path / "in.mkv", 1, 1)
    data = source.read_bytes()
    source.write_bytes(data.replace(b"A_AAC", b"A_NEW"))
    out, notes = copy_clip(source, tmp_path)
    assert set(ends(out)) == {"video"} and "a codec that FFmpeg cannot read" in notes[0]
    source.write_bytes(data.replace(b"V_MPEG4", b"V_NEW_4"))
    with pytest.raises(GsanetError, match=r"in\.mkv has a video codec that FFmpeg cannot read"):
        VideoFile(source)


def test_a_clip_without_sound(tmp_path, tiny_clip):
    out, notes = copy_clip(tiny_clip, tmp_path)
    assert set(ends(out)) == {"video"} and not notes


def test_sources_without_video_have_no_sound(tmp_path):
    (tmp_path / "notes.txt").write_text("no video")
    notes = []
    for source in (tmp_path, tmp_path / "notes.txt", tmp_path / "nothing.mp4"):
        with VideoWriter(tmp_path / "out.mp4", Fraction(5), sound=AudioSource(source, note=notes.append)) as writer:
            writer.write(np.zeros((32, 32, 3), np.uint8))
    assert not notes and set(ends(tmp_path / "out.mp4")) == {"video"}


def test_errors_in_the_sound_give_a_note_and_keep_the_video(tmp_path, monkeypatch):
    source = flashing(tmp_path / "in.mp4", 4, 2)
    from gsanet.video.writers import audio

    def raise_error(*args, **kwargs):
        raise av.InvalidDataError(1, "no such sound")

    monkeypatch.setattr(audio.TranscodedAudio, "_encode", raise_error)
    out, notes = copy_clip(source, tmp_path, VP9_ALPHA)
    assert len(notes) == 1 and "ends early (no such sound)" in notes[0]
    assert len(flashes(out)) == 2

    monkeypatch.setattr("gsanet.video.writers.video_writer.attach_sound", raise_error)
    out, notes = copy_clip(source, tmp_path)
    assert len(notes) == 1 and set(ends(out)) == {"video"}


@pytest.mark.parametrize(
    ("codec", "layout", "expected"),
    [("pcm_s16le", "5.1", "5.1"), ("pcm_s16le", "7.1", "7.1"), ("ac3", "5.1(side)", "5.1"), ("ac3", "2.1", "stereo")],
)
def test_sound_of_many_channels(tmp_path, codec, layout, expected):
    source = tmp_path / "in.mkv"
    with av.open(str(source), "w") as container:
        video = container.add_stream("mpeg4", rate=FPS)
        video.codec_context.width = video.codec_context.height = 32
        sound = container.add_stream(codec, rate=48_000)
        sound.codec_context.layout = layout
        samples = np.zeros((1, av.AudioLayout(layout).nb_channels * 48_000), np.int16)
        frame = av.AudioFrame.from_ndarray(samples, format="s16", layout=layout)
        frame.sample_rate = 48_000
        for i in range(25):
            video_frame = av.VideoFrame.from_ndarray(np.zeros((32, 32, 3), np.uint8))
            video_frame.pts = i
            container.mux(video.encode(video_frame))
        container.mux(sound.encode(frame))
        container.mux(video.encode(None))
        container.mux(sound.encode(None))
    out, notes = copy_clip(source, tmp_path)
    with av.open(str(out)) as container:
        assert container.streams.audio[0].codec_context.layout.name == expected
    assert not notes


def write_tracks(path, codec, tones, languages=None):
    """Write a second of video with a mono track for each tone. A tone is (frequency in Hz, amplitude)."""
    with av.open(str(path), "w") as container:
        video = container.add_stream("mpeg2video" if path.suffix == ".mxf" else "mpeg4", rate=FPS)
        video.codec_context.width, video.codec_context.height, video.codec_context.pix_fmt = 64, 64, "yuv420p"
        tracks = [container.add_stream(codec, rate=48_000) for _ in tones]
        for track, language in zip(tracks, languages or [], strict=False):
            track.metadata.update({"language": language, "title": f"{language} 🎤"})
        for track in tracks:
            track.codec_context.layout = "mono"
        for i in range(FPS):
            container.mux(video.encode(VideoFrame.from_ndarray(np.zeros((64, 64, 3), np.uint8))))
            for track, (frequency, amplitude) in zip(tracks, tones, strict=True):
                times = np.arange(i * 1920, (i + 1) * 1920) / 48_000
                samples = (32767 * amplitude * np.sin(2 * np.pi * frequency * times)).astype(np.int16)
                frame = AudioFrame.from_ndarray(samples[None], format="s16", layout="mono")
                frame.sample_rate, frame.pts, frame.time_base = 48_000, i * 1920, Fraction(1, 48_000)
                container.mux(track.encode(frame))
        for track in (video, *tracks):
            container.mux(track.encode(None))
    return path


def frequencies(path):
    """The loudest frequency of each audio track in Hz, rounded to 100."""
    found = []
    with av.open(str(path)) as container:
        count = len(container.streams.audio)
    for i in range(count):
        with av.open(str(path)) as container:
            frames = [
                frame.to_ndarray().reshape(-1)[:: len(frame.layout.channels)] for frame in container.decode(audio=i)
            ]
            rate = container.streams.audio[i].codec_context.rate
        samples = np.concatenate(frames)[:rate]
        found.append(round(np.abs(np.fft.rfft(samples)).argmax() * rate / len(samples), -2))
    return found


NOISE = (3000, 0.0003)


@pytest.mark.parametrize(
    ("name", "codec", "tones", "expected"),
    [
        ("camera.mov", "pcm_s16le", [(500, 0), (1000, 0.5)], [1000]),
        ("camera.mp4", "aac", [(500, 0), (1000, 0.5), (2000, 0.01)], [1000, 2000]),
        ("broadcast.mxf", "pcm_s16le", [NOISE, NOISE, (1000, 0.5), NOISE], [1000]),
        ("recorder.mkv", "flac", [(500, 0.1), (1000, 0), (2000, 0.1)], [500, 2000]),
        ("quiet.mkv", "aac", [(500, 0.0001)], [500]),
    ],
)
@pytest.mark.parametrize("format", [H264, PRORES_4444, VP9_ALPHA])
def test_silent_tracks_are_left_out(tmp_path, name, codec, tones, expected, format):
    """Cameras write a track for each microphone, connected or not. Players play the first."""
    out, notes = copy_clip(write_tracks(tmp_path / name, codec, tones), tmp_path, format)
    assert frequencies(out) == expected and not notes


def test_a_clip_with_only_silent_tracks_has_one(tmp_path):
    out, notes = copy_clip(write_tracks(tmp_path / "in.mkv", "aac", [(500, 0), (500, 0)]), tmp_path)
    with av.open(str(out)) as container:
        assert len(container.streams.audio) == 1 and not notes


@pytest.mark.parametrize("codec", ["aac", "flac"])
@pytest.mark.parametrize("name", ["film.mkv", "film.mp4"])
def test_tracks_keep_their_languages_and_titles(tmp_path, codec, name):
    source = write_tracks(tmp_path / name, codec, [(500, 0.5), (1000, 0.5)], ["deu", "fra"])
    out, _ = copy_clip(source, tmp_path)
    with av.open(str(out)) as container:
        assert [stream.metadata["language"] for stream in container.streams.audio] == ["deu", "fra"]
        assert [stream.metadata["name"] for stream in container.streams.audio] == ["deu 🎤", "fra 🎤"]


def with_tone(path, codec, peak, format):
    """Writes a clip of 0.4 s with a tone of this *peak*, encoded from samples of this *format*."""
    with av.open(str(path), "w") as container:
        video = container.add_stream("mpeg4", rate=FPS, width=32, height=32)
        sound = container.add_stream(codec, rate=48_000, layout="mono", format=format)
        for _ in range(10):
            container.mux(video.encode(VideoFrame.from_ndarray(np.zeros((32, 32, 3), np.uint8))))
        tone = peak * np.sin(np.arange(19_200, dtype=np.float32) / 20)
        frame = AudioFrame.from_ndarray(tone[None], format="flt", layout="mono")
        frame.sample_rate, frame.pts = 48_000, 0
        container.mux([*video.encode(None), *sound.encode(frame), *sound.encode(None)])
    return path


def samples_of(path):
    with av.open(str(path)) as container:
        return np.hstack([frame.to_ndarray()[0] for frame in container.decode(audio=0)])


@pytest.mark.parametrize(
    ("name", "codec", "peak", "format"),
    [
        ("in.mov", "pcm_f32le", 3, "flt"),
        ("in.mov", "pcm_f64le", 3, "dbl"),
        ("in.mkv", "flac", 0.0002, "s32"),
        ("in.mov", "alac", 0.0002, "s32p"),
        ("in.mkv", "flac", 0.5, "s16"),
    ],
)
def test_prores_keeps_every_sample(tmp_path, name, codec, peak, format):
    source = with_tone(tmp_path / name, codec, peak, format)
    np.testing.assert_array_equal(samples_of(copy_clip(source, tmp_path, PRORES_4444)[0]), samples_of(source))


@pytest.mark.parametrize("format", [H264, VP9_ALPHA, PRORES_4444], ids=lambda format: format.container)
@pytest.mark.parametrize(("codec", "samples"), [("pcm_f32le", "flt"), ("aac", "fltp")])
def test_sound_above_full_scale_is_not_clipped(tmp_path, codec, samples, format):
    out, _ = copy_clip(with_tone(tmp_path / "in.mov", codec, 3, samples), tmp_path, format)
    assert samples_of(out)[5000:15000].max() == pytest.approx(3, abs=0.3)
