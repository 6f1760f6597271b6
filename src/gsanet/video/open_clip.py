"""Opens a clip from a file, folder, stream, array or iterable."""

import os
import weakref
from collections.abc import Iterable
from contextlib import suppress
from fractions import Fraction
from io import BytesIO, IOBase
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import av
import numpy as np
from numpy.typing import NDArray
from PIL import Image as pil

from gsanet.utils.errors import GsanetError
from gsanet.utils.shell import quote_argument
from gsanet.utils.types import ImageArray
from gsanet.video.clip import DEFAULT_FPS, Clip, check_fps
from gsanet.video.color.bit_depth import user_levels
from gsanet.video.images.display import MOVING
from gsanet.video.images.exr_dpx import FILM
from gsanet.video.images.io import SUFFIXES, image_type, open_image
from gsanet.video.images.pil_images import is_animation, original_file
from gsanet.video.images.tiff import list_pages
from gsanet.video.inputs.clip_spec import ClipSpec, camera, parse_clip
from gsanet.video.inputs.file_kinds import VIDEOS, check_not_raw, files_in, folders_in
from gsanet.video.inputs.image_sequence import RGB, shorten_list
from gsanet.video.readers.animation import Animation
from gsanet.video.readers.camera import capture_frames
from gsanet.video.readers.image_folder import ImageFolder
from gsanet.video.readers.memory import ArrayClip, ListClip, LiveClip, image_clip, is_capture, is_tensor, to_numpy
from gsanet.video.readers.stream import StreamClip
from gsanet.video.readers.video_file import VideoFile
from gsanet.video.trim import TimeRange, TrimmedClip

type Source = str | os.PathLike[str] | NDArray[np.uint8] | Iterable[ImageArray] | Clip | Any
"""Path, array (T,H,W,3), iterable of frames (H,W,3), clip, or another source of :func:`open_clip`."""


def open_clip(
    source: Source,
    *,
    fps: Fraction | float | None = None,
    start: float | str = 0.0,
    end: float | str | None = None,
    every: int = 1,
    levels: tuple[float, float] | None = None,
) -> Clip:
    """Opens a clip from any supported source.

    ====================================  ======================================================================
    a path                                video file, image folder, image
    ``shot/%04d.png``, ``shot/*.png``     numbered images as one clip
    ``-``, a named pipe                   any container that can be read without seeking; live
    ``https://``, ``rtsp://`` and others  network stream; live
    ``/dev/video0``, ``0`` or 0           camera; live
    array or torch tensor, uint8 RGB      (T,H,W,3), or a tensor (T,3,H,W)
    list or tuple of frames               each an array (H,W,3), a PIL image or a tensor
    one PIL image                         a clip of one frame, or all frames of an animation
    ``cv2.VideoCapture``                  its remaining frames; live
    any other iterable of frames          live
    ====================================  ======================================================================

    Live clips are segmented online, and can be iterated once.

    Args:
        fps: frame rate of sources without times. The default is 24 for images, and 25 for raw streams such as ``.h264``
            that do not contain their rate.
        start: start time in seconds or as ``1:02.5``. Frames keep the names and times of the whole clip
            (:class:`~gsanet.video.trim.TrimmedClip`).
        end: end time, exclusive.
        every: step between selected frames, counted from the first one in the time range.
        levels: black and white level for images with more than 8 bits. By default, the values of the clip decide.

    Raises:
        GsanetError: the source does not exist, is not supported, or has no frame in the time range. *fps* is not above
            0, or *levels* do not rise.
    """
    time_range = TimeRange.parse(start, end, every)
    if isinstance(source, ClipSpec):
        fps, levels = fps or source.fps, levels or source.levels
    clip = _open(source, None if fps is None else check_fps(fps))
    if levels is not None:
        clip.levels = user_levels(*levels)
    if isinstance(source, ClipSpec):
        clip.keep_location = source.keep_location
    return TrimmedClip(clip, time_range) if time_range else clip


def open_camera(
    source: int | str, *, size: tuple[int, int] | None = None, fps: Fraction | float | None = None
) -> StreamClip:
    """Opens a camera by its number or device, and requests a *size* (width, height) and a frame rate.

    If the camera gives other values, the clip has those and a warning.

    Raises:
        GsanetError: the source is not a camera or cannot be opened, or *size* or *fps* is not above 0.
    """
    spec = camera(source) if isinstance(source, int) else parse_clip(source)
    if spec.kind != "camera":
        raise GsanetError(f"{spec.display_name} is not a camera: leave out the size and the frame rate")
    if size and min(size) < 1:
        raise GsanetError(f"width and height must be more than 0, got {size[0]}x{size[1]}")
    return StreamClip(spec, camera_size=size, camera_fps=None if fps is None else check_fps(fps))


def _open(source: Source, fps: Fraction | None) -> Clip:
    if isinstance(source, Clip):
        return source
    if isinstance(source, int) and not isinstance(source, bool) and source >= 0:
        source = camera(source)
    elif isinstance(source, str | os.PathLike):
        source = parse_clip(source)
    if isinstance(source, ClipSpec):
        return _open_named(source, fps)
    if isinstance(source, pil.Image) and is_animation(source) and (data := original_file(source)):
        folder = TemporaryDirectory(prefix="gsanet-")
        clip = open_file(save_bytes(data, Path(folder.name)), fps)
        weakref.finalize(clip, folder.cleanup)
        return clip
    fps = fps or DEFAULT_FPS
    if isinstance(source, np.ndarray) or is_tensor(source):
        return ArrayClip(to_numpy(source), fps=fps)
    if isinstance(source, pil.Image):
        return image_clip(source, fps)
    if isinstance(source, list | tuple):
        return ListClip(source, fps=fps)
    if is_capture(source):
        return LiveClip(capture_frames(source), fps=fps)
    if not isinstance(source, Iterable) or isinstance(source, bytes | IOBase):  # iterable, but not over frames
        kind = "None" if source is None else f"a {type(source).__name__}"
        raise GsanetError(f"a clip is a path, an array (T,H,W,3) or frames to iterate, not {kind}")
    return LiveClip(source, fps=fps)


def _open_named(spec: ClipSpec, fps: Fraction | None) -> Clip:
    if spec.is_stream:
        return StreamClip(spec, fps)
    if spec.kind == "images":
        return ImageFolder.of_files(spec.name, {file.stem: file for file in spec.images}, fps)
    path = spec.path or Path()
    try:
        if path.is_dir():
            has_images = (path / RGB).is_dir() or files_in(path, SUFFIXES)
            children = [] if has_images else files_in(path, VIDEOS) or folders_in(path)
            if children:
                names = shorten_list([child.name for child in children], 3)
                kind = "folders" if children[0].is_dir() else "videos"
                raise GsanetError(
                    f"{path} contains {kind} ({names}) instead of images: open them one by one, or all with "
                    f"`gsanet segment {quote_argument(path / '*')}`"
                )
            return ImageFolder(path, fps)
        if message := spec.missing_message:
            raise GsanetError(message)
        return open_file(path, fps)
    except PermissionError:
        raise GsanetError(f"{path} cannot be read (permission denied): check its access rights") from None
    except (OSError, ValueError) as error:
        raise GsanetError(f"{path} cannot be opened: {error}") from None


def open_file(file: Path, fps: Fraction | None = None) -> Clip:
    """Opens a video, animation, multi-page image or single image. Only images and raw streams use *fps*: they have no
    timestamps.

    Raises:
        GsanetError: the file cannot be read.
    """
    check_not_raw(file)
    kind = image_type(file)
    if kind in FILM:
        return ImageFolder.of_image(file, fps)
    if not may_be_image(file):
        return VideoFile(file, fps)
    try:
        if kind == "tiff":
            pages, warnings = list_pages(file)
            clip = ImageFolder.of_image(file, fps, pages)
            for warning in warnings:
                clip.add_warning(warning)
            return clip
        with open_image(file) as image:
            image_format, is_animated = image.format, bool(getattr(image, "is_animated", False))
    except GsanetError as error:
        # An image format that PIL does not support, or a video with an image extension.
        if file.stat().st_size and kind != "heif":
            with suppress(GsanetError):
                return VideoFile(file, fps)
        raise error from None
    if image_format == "JPEG" and file.suffix.lower() not in SUFFIXES and (video := VideoFile(file, fps)).length > 1:
        return video  # Motion JPEG of some cameras
    return Animation(file) if image_format in MOVING and is_animated else ImageFolder.of_image(file, fps)


def may_be_image(file: Path) -> bool:
    """Whether a file may be an image, by its extension or first bytes."""
    return file.suffix.lower() in SUFFIXES or image_type(file) is not None


def save_bytes(data: bytes, folder: Path) -> Path:
    """Writes the content of an image or video file into a *folder*, so that :func:`open_file` can read it.

    Raises:
        GsanetError: it is neither, or it is a playlist.
    """
    (file := folder / "data").write_bytes(data)
    try:
        with open_image(file) as image:
            is_image = image.format != "MPEG"  # PIL recognizes this video, but cannot decode it
    except GsanetError:
        if image_type(file) not in (*FILM, "heif") and not _is_whole_video(data):
            raise GsanetError("the data cannot be read as an image or as a video: pass the content of a file") from None
        return file
    # Any suffix of an image chooses the image readers, and these take the format from the content.
    return file.rename(file.with_suffix(".png")) if is_image else file


def _is_whole_video(data: bytes) -> bool:
    """Whether *data* is a video file that needs no other file. A playlist would let FFmpeg open files and URLs."""
    try:
        with av.open(BytesIO(data), options={"protocol_whitelist": "none"}) as container:
            return bool(container.streams.video)
    except av.FFmpegError, OSError, UnicodeError, ValueError:
        return False
