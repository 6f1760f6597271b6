"""Kinds of files and folders: videos, raw files, proxies, results, and those of the system."""

import os
import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path

from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import SUFFIXES, image_type
from gsanet.video.inputs.frame_names import natural_key
from gsanet.video.inputs.image_sequence import RGB

_VIDEOS = (
    "mp4 m4v mov qt mkv webm avi mpg mpeg mpe m2v ts mts m2ts wmv asf flv f4v 3gp 3g2 ogv vob mxf dv y4m h264 h265 "
    "hevc ivf rm rmvb divx mp mod tod 264 265 mjpeg mjpg m1v m2p insv 360 osv"
)
_RAW_ENDINGS = "dng cr2 cr3 nef nrw arw sr2 raf rw2 orf pef srw 3fr iiq x3f braw r3d crm"
VIDEOS = frozenset(f".{ending}" for ending in _VIDEOS.split())
"""Extensions of videos in lower case, for the search in folders. A file that is named directly may have any
extension."""

_NOT_CLIPS = "thm txt nfo asc diz vt bin part crdownload opdownload download tmp bak"
"""Extensions of thumbnails, text and unfinished downloads, which FFmpeg would read as videos."""

RAW_SUFFIXES = frozenset(f".{ending}" for ending in _RAW_ENDINGS.split())
"""Extensions of raw photographs and videos. FFmpeg decodes these as dark sensor data, as a thumbnail, or not at all."""

_PROXIES = frozenset((".lrv", ".lrf"))
"""Extensions of the low-resolution copies that GoPro and DJI cameras write for each video. A copy without its video is
a clip."""

SYSTEM_FOLDERS = frozenset(
    ("@eaDir", "#recycle", "$RECYCLE.BIN", "__MACOSX", "System Volume Information", "lost+found")
)
"""Folders that network storage and operating systems add."""

SUMMARY = "summary.json"
"""File that marks a result folder."""


def may_be_clip(path: Path) -> bool:
    """Whether a path is a folder or has images or video. Files with an unknown extension are opened."""
    suffix = path.suffix.lower()
    if suffix in VIDEOS | SUFFIXES | RAW_SUFFIXES | _PROXIES or not os.access(path, os.R_OK) or path.is_dir():
        return True  # opening a file without access reports it
    source = re.match(r"(.+\.[^\W_]+)[\W_]", path.name)  # clip.mp4_original, clip.mp4:Zone.Identifier
    if suffix[1:] in _NOT_CLIPS.split() or (source and path.with_name(source[1]).exists()):
        return False
    import av  # takes time
    from av.stream import Disposition

    with suppress(av.FFmpegError, OSError, UnicodeError), av.open(f"file:{path}") as container:
        if not re.search("_pipe$|^mjpeg|^ico", container.format.name):  # images, also inside a PDF file
            return any(not stream.disposition & Disposition.attached_pic for stream in container.streams.video)
    return image_type(path) is not None


def is_proxy(file: Path) -> bool:
    """Whether a file is a low-resolution copy of a video, by its name."""
    return file.suffix.lower() in _PROXIES or file.name.startswith("LRV_")  # the latter of Insta360


def check_not_raw(file: Path) -> None:
    """Raises a GsanetError for a raw photograph or video, by its name."""
    if file.suffix.lower() in RAW_SUFFIXES:
        raise GsanetError(f"{file} is a raw photograph or video: develop it first, to JPEG, PNG, TIFF or MP4")


def files_in(folder: Path, suffixes: Collection[str]) -> list[Path]:
    """Files with these *suffixes* directly in a folder, in natural order and without hidden ones. Empty if the folder
    does not exist."""
    try:
        files = [file for file in folder.glob("[!.]*") if file.suffix.lower() in suffixes and file.is_file()]
    except OSError:
        return []
    return sorted(files, key=lambda file: natural_key(file.name))


def folders_in(folder: Path) -> list[Path]:
    """Folders directly in a folder, in natural order."""
    folders = [child for child in folder.glob("[!.]*") if child.is_dir() and child.name not in SYSTEM_FOLDERS]
    return sorted(folders, key=lambda child: natural_key(child.name))


def folders_below(folder: Path) -> Iterator[Path]:
    """Folders below a folder, in natural order, without those of the system, results of gsanet, and folders inside the
    sequences of a dataset."""
    for path, children, files in os.walk(folder):
        shown = [name for name in children if not name.startswith(".") and name not in SYSTEM_FOLDERS]
        children[:] = [] if RGB in children or SUMMARY in files else sorted(shown, key=natural_key)
        if SUMMARY not in files and path != str(folder):
            yield Path(path)


def has_summary(folder: Path) -> bool:
    """Whether a folder has results of gsanet."""
    return (folder / SUMMARY).is_file()


def why_no_clips(folder: Path) -> str | None:
    """Reason why there is no clip in a folder; None if it has images or videos, or is empty. Cameras write folders of
    other files beside their recordings."""
    found: set[str] = set()
    has_results = False
    for _, children, names in os.walk(folder):
        suffixes = {Path(name).suffix.lower() for name in names if name[0] != "."}
        if SUMMARY in names and suffixes.isdisjoint(SUFFIXES):
            has_results, suffixes, children[:] = True, set(), []
        found |= suffixes
    if not found.isdisjoint(VIDEOS | SUFFIXES | RAW_SUFFIXES):
        return None
    return "it has results of gsanet" if has_results else "it has no images or videos" if found else None
