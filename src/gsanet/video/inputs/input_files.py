"""Lists the files that a run reads."""

import os
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from gsanet.video.images.io import SUFFIXES
from gsanet.video.inputs.clip_spec import STDIN, ClipSpec, parse_clip
from gsanet.video.inputs.image_sequence import RGB, image_files


def input_files(clips: Iterable[Any], *others: str | os.PathLike[str] | None) -> Iterator[Path]:
    """All files and folders that segmenting *clips* reads, for :func:`gsanet.utils.input_files.protect_inputs`.

    Args:
        clips: names or :class:`ClipSpec`. Other sources, such as arrays, have no files.
        others: further inputs, such as a background or a folder of ground truth. Values that name no file are ignored.
    """
    for source in clips:
        clip = parse_clip(source) if isinstance(source, str | os.PathLike) else source
        if not isinstance(clip, ClipSpec):
            continue
        if clip.address == STDIN:
            yield Path("/dev/stdin")  # shares the ID of a redirected file
        if clip.path is not None:
            yield clip.path
            yield from clip.images
            for folder in (clip.path, clip.path / RGB):
                if folder.is_dir():
                    yield from image_files(folder)
    for path in (Path(other) for other in others if other is not None):
        yield path
        if path.is_dir():
            yield from (file for file in path.rglob("*") if file.suffix.lower() in SUFFIXES)
