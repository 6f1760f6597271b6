"""List of the finished frames of an unfinished preview. A job segments only the frames that this list lacks.

The list outlasts a killed process. A job for a wider part of a clip starts with the frames of an earlier job in it.
Each line is one frame as JSON. The frames are consecutive in the clip, but the lines may have any order.
"""

from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from pydantic import TypeAdapter

from gsanet.preview.frames import PREVIEW, PreviewFrame
from gsanet.utils.files import atomic_write

FINISHED = "finished.jsonl"

_LINE = TypeAdapter(PreviewFrame)

_PNG_END = b"IEND\xaeB`\x82"


def read_finished(folder: Path) -> list[PreviewFrame]:
    """The frames up to the first incomplete one, sorted by time. Their shots count from 0."""
    frames = []
    with suppress(OSError, ValueError), (folder / PREVIEW).open("rb") as preview:
        for frame in map(_LINE.validate_json, (folder / FINISHED).read_bytes().splitlines()):
            preview.seek(frame.offset + frame.image_bytes + frame.mask_bytes - len(_PNG_END))
            if preview.read(len(_PNG_END)) != _PNG_END:  # after a power failure
                break
            frames.append(frame)
    frames.sort()
    return [frame._replace(shot=frame.shot - frames[0].shot) for frame in frames]


def write_finished(folder: Path, frames: Iterable[PreviewFrame]) -> None:
    """Replaces the list."""
    with atomic_write(folder / FINISHED) as file:
        file.write_bytes(b"".join(map(_line, frames)))


def append_finished(folder: Path, frame: PreviewFrame) -> None:
    """Adds a frame that is in the preview file."""
    with (folder / FINISHED).open("ab") as file:
        file.write(_line(frame))


def _line(frame: PreviewFrame) -> bytes:
    return _LINE.dump_json(frame) + b"\n"
