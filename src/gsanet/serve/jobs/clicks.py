"""Corrects the mask of one frame by clicks and strokes, while the client waits."""

from dataclasses import dataclass, field
from functools import cache, lru_cache
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

import numpy as np

from gsanet.model_files.models import model_for
from gsanet.preview.frames import PreviewFrame, decode_ids, encode_mask, read_mask
from gsanet.results.correct.marks import corrected_ids, features_for_clicks
from gsanet.results.correct.options import Correction
from gsanet.results.correct.strokes import marks_in_frame, painted_pixels
from gsanet.results.correct.things import list_things, segment_things
from gsanet.runtime.devices import choose_devices
from gsanet.segment.networks.detector import Kind
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tracker import FrameFeatures, box_around
from gsanet.segment.options import Options
from gsanet.segment.result import result_from_masks
from gsanet.serve.jobs.answers import AnsweringProcess
from gsanet.serve.jobs.job import ServedJob
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip, Frame
from gsanet.video.images.io import Mask
from gsanet.video.open_clip import open_clip

_TIMEOUT = 60.0
"""Time limit for one answer, in seconds."""

_SEARCHED_FRAMES = 64
"""Number of frames whose things are kept. Each takes about a megabyte."""


@dataclass(frozen=True)
class _UploadFrame:
    """A frame of an upload. A correction has a hard link to the same file, so its frames are equal to these."""

    clip: Path = field(compare=False)
    time: float
    file_id: tuple[int, ...]

    @classmethod
    def at(cls, clip: Path, time: float) -> _UploadFrame:
        status = clip.stat()
        return cls(clip, time, (status.st_dev, status.st_ino, status.st_size, status.st_mtime_ns))


class ClickedMasks(AnsweringProcess):
    """Corrects masks in a separate process, which keeps the frame and its features for the next click."""

    def __init__(self, device: str = "cpu", free_weights: bool = False) -> None:
        super().__init__(_TIMEOUT, answer_clicks, device, free_weights)
        self._answer = lru_cache(1)(self.ask)  # the client applies what it has seen

    def __call__(self, job: ServedJob, frame: PreviewFrame, correction: Correction) -> bytes:
        """Return the corrected mask of a frame as a PNG file (:func:`gsanet.preview.frames.encode_mask`).

        Raises:
            RequestError: 422, the frame cannot be read, or the network finds no object at the clicks.
        """
        earlier = marks_in_frame(job.preview.corrections_from(), job.preview.views.index(frame))
        return bytes(self._answer((job.folder, job.clip, frame, correction, earlier, job.networks.free_weights)))

    def things(self, job: ServedJob, frame: PreviewFrame) -> Any:
        """The things in a frame (:func:`gsanet.results.correct.things.list_things`)."""
        return self.ask((job.folder, job.clip, frame, None, (), job.networks.free_weights))


def answer_clicks(pipe: Connection, device: str, free_weights: bool = False) -> None:
    """Main function of the process for clicks. With *free_weights*, all jobs get the model ``free``."""

    @lru_cache(1)
    def open_upload(file: Path, file_id: tuple[int, ...]) -> Clip:
        return open_clip(file)  # reads all packets for its index

    @cache
    def networks(is_free: bool) -> Networks:
        return Networks(Options(), devices, model=model_for(is_free))

    @lru_cache(1)
    def open_frame(source: _UploadFrame, is_free: bool) -> tuple[Frame, FrameFeatures]:
        (frame,) = open_clip(open_upload(source.clip, source.file_id), start=source.time).frames_at([0])
        return frame, features_for_clicks(networks(is_free).tracker, frame.image)

    @lru_cache(_SEARCHED_FRAMES)
    def search(source: _UploadFrame, is_free: bool) -> tuple[list[tuple[Kind, Mask]], tuple[int, int]]:
        _, features = open_frame(source, is_free)
        return [*segment_things(features)], features.size

    devices = choose_devices(device)
    _ = networks(free_weights).tracker  # before the first click needs it
    pipe.send("ready")
    while True:
        folder, clip, view, correction, earlier, is_free = pipe.recv()
        is_free |= free_weights
        try:
            source, png = _UploadFrame.at(folder / clip, view.time), read_mask(folder, view)
            if correction is None:
                found, size = search(source, is_free)
                pipe.send(list_things(found, decode_ids(png, size)))
                continue
            frame, features = open_frame(source, is_free)
            ids = decode_ids(png, features.size)
            corrected = corrected_ids(features, ids, correction, earlier)
            if correction.replace and not corrected.any():
                pipe.send("no object was found there: choose a point in its middle")
                continue
            result = result_from_masks(frame, (corrected > 0).astype(np.float32), corrected)
            result.painted = painted_pixels([*earlier, *correction.all_marks], features.size)
            pipe.send(encode_mask(result.copy_with(from_user=True, **networks(is_free).matting_fields)))
            features.crop(box_around([(ids > 0).astype(np.float32)], [], features.size))  # for the next click
        except GsanetError, OSError:
            pipe.send("this frame cannot be read any more: open the file again")
