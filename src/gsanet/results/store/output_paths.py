"""Tells the outputs in a result folder from the files of the user. All paths are relative to the folder.

Users keep notes there, layers of an image editor, files of ``gsanet render``, and networks trained in ``yolo/``.
"""

import re
from pathlib import PurePath

from gsanet.results.store.annotations import RECORDS
from gsanet.results.store.clip_summary import name_pattern
from gsanet.results.store.folder_writer import IMAGES, VIDEOS, video_name
from gsanet.results.store.stored_masks import FROM_OBJECTS
from gsanet.results.store.summary import Summary
from gsanet.video.images.io import SUFFIXES

_OUTPUT = re.compile(
    rf"({'|'.join(VIDEOS)})\.(png|mp4|webm|mov)|({'|'.join((*RECORDS, 'summary'))})\.jsonl?"
    rf"|({'|'.join(IMAGES)}|slots/[^/]+)/[^/]+\.png|exr/[^/]+\.exr"
    rf"|(frames|yolo/images/train)/[^/]+(?i:{'|'.join(map(re.escape, SUFFIXES))})"
    r"|yolo/(data\.yaml|(train|val|labels/train/[^/]+)\.txt)"
)


def is_output(path: PurePath) -> bool:
    """Whether any run may have written *path*."""
    return _OUTPUT.fullmatch(path.as_posix()) is not None


def is_output_of(path: PurePath, summary: Summary | None) -> bool:
    """Whether *path* is an output of the run with this *summary*, and so may be deleted. ``masks/best.png`` is not."""
    if summary is None or not may_be_output_of(path, summary):
        return False
    if path.parent.as_posix() in (".", "yolo"):  # files of the whole clip
        return True
    first_frames = [shot["first_frame"] for shot in summary.shots[:1]] or ["0"]
    return name_pattern(path.stem) in (summary.frame_patterns or map(name_pattern, first_frames))


def may_be_output_of(path: PurePath, summary: Summary | None) -> bool:
    """Whether the run with this *summary* writes *path* if its clip has a frame of this name."""
    if summary is None:
        return False
    kind, saved = PurePath(path.parts[0]).stem, {*summary.saved}
    if saved & FROM_OBJECTS and "masks" in saved:
        saved.add("ids")
    if kind not in saved or not is_output(path):
        return False
    is_photo = summary.frames == 1 and path.suffix == ".png"
    return kind not in VIDEOS or path.name == video_name(kind, summary.background, is_photo)
