"""Reads an uploaded clip itself, also outside the segmented part. The page needs it to choose this part."""

from functools import lru_cache
from multiprocessing.connection import Connection

import cv2

from gsanet.preview.frames import write_sound
from gsanet.preview.state import Playback
from gsanet.segment.motion.flow_source import find_shots
from gsanet.serve.jobs.answers import AnsweringProcess
from gsanet.serve.jobs.job import ServedJob
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.video.frame_range import FrameRange
from gsanet.video.open_clip import open_clip
from gsanet.video.readers.video_file import VideoFile
from gsanet.video.resize import limit_size
from gsanet.video.trim import TimeRange, index_at

_TIMEOUT = 120.0

_IMAGE_SIDE = 960


class SourceReader(AnsweringProcess):
    """Reads uploads in a separate process. Each method raises a RequestError if the file cannot be read."""

    def __init__(self) -> None:
        super().__init__(_TIMEOUT, _serve)

    def times(self, job: ServedJob) -> list[float]:
        """Time of each frame of the whole clip. With the option ``every``, only those in the step of the job."""
        return list(self.ask((job.folder / job.clip, _times, job.settings.span)))

    def first_frame(self, job: ServedJob) -> int:
        """Number of the first of these frames in the clip."""
        return int(self.ask((job.folder / job.clip, _first_frame, job.settings.span)))

    def image(self, job: ServedJob, time: float) -> bytes:
        """The first frame from *time* on, as a JPEG file with square pixels."""
        return bytes(self.ask((job.folder / job.clip, _image, time)))

    def has_cut(self, job: ServedJob, first: float, last: float) -> bool:
        """Whether the frames at two times are in different shots."""
        return bool(self.ask((job.folder / job.clip, _has_cut, first, last, job.settings.options.flow_size)))

    def write_sound(self, job: ServedJob) -> Playback:
        """Writes the sound of a stopped job."""
        last_time = job.preview.views[-1].time
        playback: Playback = self.ask((job.folder / job.clip, _write_sound, job.settings.span, last_time))
        return playback


def _serve(pipe: Connection) -> None:
    open_upload = lru_cache(1)(open_clip)  # it reads all packets for its index
    pipe.send("ready")
    while True:
        file, answer, *arguments = pipe.recv()
        try:
            pipe.send(answer(open_upload(file), *arguments))
        except GsanetError, OSError:
            pipe.send("this part of the clip cannot be read")


def _times(clip: Clip, span: TimeRange) -> list[float]:
    length, times = clip.length or 0, clip.times
    if times is None and (length == 1 or isinstance(clip, VideoFile)):  # decoding a whole video would take too long
        times = [float(index / clip.fps) for index in range(length)]
    times = times or [frame.time for frame in clip]
    return [round(time, 4) for time in times[_first_frame(clip, span) :: span.every]]


def _first_frame(clip: Clip, span: TimeRange) -> int:
    return index_at(clip, clip.length or 0, span.start) % span.every if span.every > 1 else 0


def _image(clip: Clip, time: float) -> bytes:
    frame = next(open_clip(clip, start=time).frames_at([0]), None)
    if frame is None:
        raise GsanetError("the frame is damaged")
    image = cv2.resize(limit_size(frame.image, _IMAGE_SIDE), None, fx=float(clip.pixel_aspect), fy=1)
    return bytes(cv2.imencode(".jpg", image[..., ::-1])[1])


def _has_cut(clip: Clip, first: float, last: float, flow_size: int) -> bool:
    start, stop = (index_at(clip, clip.length or 0, time) for time in (first, last))
    frames = FrameRange(clip, range(start, min(stop + 1, clip.length or 0)))
    return len(next(find_shots(frames, flow_size))) < frames.length


def _write_sound(clip: Clip, span: TimeRange, last_time: float) -> Playback:
    assert clip.path is not None
    fps = float(clip.fps / span.every)
    has_sound = write_sound(clip.path, span.start, last_time + 1 / fps)
    return Playback(fps, float(clip.pixel_aspect), has_sound)
