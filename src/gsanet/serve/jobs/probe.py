"""Reads type, size and length of an upload in a separate process, before the job is queued."""

import os
from contextlib import suppress
from importlib import import_module
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Literal, NamedTuple

from gsanet.serve.jobs.answers import AnsweringProcess
from gsanet.serve.jobs.limits import Limits
from gsanet.utils.errors import GsanetError
from gsanet.utils.extras import install_hint

_PROBE_TIMEOUT = 20.0
"""Time limit for one file, in seconds."""

_MAX_MEMORY = 4 << 30
"""Maximum address space of the process in bytes. The libraries use a quarter of it."""

_IMAGE_SUFFIXES = {
    "PNG": ".png", "JPEG": ".jpg", "MPO": ".jpg", "GIF": ".gif", "WEBP": ".webp", "BMP": ".bmp", "TIFF": ".tif",
    "PPM": ".ppm", "JPEG2000": ".jp2", "AVIF": ".avif", "HEIF": ".heic", "TGA": ".tga",
}  # fmt: skip
"""Allowed image formats of PIL, with a file suffix for each. They contain only pixels. An EPS file is a program."""

_VIDEO_SUFFIXES = {
    "mov": ".mp4", "matroska": ".mkv", "avi": ".avi", "mpegts": ".ts", "mpeg": ".mpg", "mpegvideo": ".mpg",
    "flv": ".flv", "ogg": ".ogv", "asf": ".wmv", "mxf": ".mxf", "ivf": ".ivf", "yuv4mpegpipe": ".y4m",
    "h264": ".h264", "hevc": ".hevc", "mjpeg": ".mjpeg", "obu": ".obu", "m4v": ".m4v", "dv": ".dv", "nut": ".nut",
}  # fmt: skip
"""Allowed containers of FFmpeg, with a file suffix for each. They contain the whole video. Playlists (HLS, DASH,
concat) refer to other files and URLs, which FFmpeg would open."""


class MediaInfo(NamedTuple):
    """Metadata of an upload."""

    suffix: str
    """File suffix of the detected format. It does not depend on the name of the upload."""
    width: int
    height: int
    """Frame size after rotation. Phones may store upright videos sideways."""
    seconds: float
    kind: Literal["image", "animation", "video"] = "video"


class MediaProbe(AnsweringProcess):
    """Probes one file after the other in a separate process. If a file crashes the process, a new one starts."""

    def __init__(self, limits: Limits) -> None:
        super().__init__(_PROBE_TIMEOUT, _serve)
        self._limits = limits

    def __call__(self, file: Path, *, allow_mjpeg: bool = False) -> MediaInfo:
        """Read the metadata of *file* (:func:`probe`) and check its frame size. The caller checks the length.

        Raises:
            RequestError: 422, the file cannot be read; 413, its frames are too large.
        """
        info: MediaInfo = self.ask((str(file), allow_mjpeg))
        self._limits.check_pixels(info.width, info.height, is_photo=info.kind == "image")
        return info


def _serve(pipe: Connection) -> None:
    # Set before NumPy is imported. With 20 CPU cores or more, its threads alone would exceed the memory limit.
    os.environ["OPENBLAS_NUM_THREADS"] = "1"
    with suppress(ImportError, ValueError, OSError):
        import resource

        resource.setrlimit(resource.RLIMIT_AS, (_MAX_MEMORY, _MAX_MEMORY))
    import_module("gsanet.video.open_clip")  # imports most modules that probe() needs
    pipe.send("ready")
    while True:
        file, allow_mjpeg = pipe.recv()
        try:
            pipe.send(probe(Path(file), allow_mjpeg=allow_mjpeg))
        except GsanetError as error:
            pipe.send(str(error).replace(file, "the upload"))
        except MemoryError:
            pipe.send("cannot read the upload: it takes too much memory")


def probe(file: Path, *, allow_mjpeg: bool = False) -> MediaInfo:
    """Read the metadata of a file from its headers. For a video, also decode the first frames.

    Args:
        allow_mjpeg: whether several JPEG images in one file are a video, as some cameras write them. Otherwise the file
            is a photo, and only its first image counts.

    Raises:
        GsanetError: the file is damaged or has no allowed format.
    """
    with file.open("rb") as stream:
        header = stream.read(16)
    if not header:
        raise GsanetError("the upload is empty (0 bytes)")
    if b"%PDF-" in header:  # FFmpeg takes its images for a video
        raise GsanetError("the upload is a PDF document: save its image as JPEG or PNG")
    return _probe_image(file, allow_mjpeg) or _probe_video(file)


def _probe_image(file: Path, allow_mjpeg: bool) -> MediaInfo | None:
    from gsanet.video.color.orientation import UPRIGHT
    from gsanet.video.images.display import ImageRef, display_size, orientation_of_image
    from gsanet.video.images.exr_dpx import FILM
    from gsanet.video.images.io import image_type, open_image
    from gsanet.video.readers.video_file import VideoFile

    if (image_format := image_type(file)) in FILM:
        height, width = display_size(ImageRef(file))
        return MediaInfo(f".{image_format}", width, height, 0.0, "image")
    try:
        with open_image(file) as image:
            format = image.format or ""
            # To search a PNG without EXIF data for it, PIL would decode the image.
            orientation = orientation_of_image(image) if "exif" in image.info else UPRIGHT
            height, width = orientation.size(image.height, image.width)
            count = getattr(image, "n_frames", 1) if format in ("GIF", "WEBP", "PNG", "AVIF") else 1
    except GsanetError as problem:
        if install_hint("heif") in str(problem):  # clients do not get this hint, because it has a path of the server
            raise GsanetError(
                "the upload is a HEIC photograph, and these need pillow-heif: save it as JPEG, or install gsanet "
                "with the extra heif"
            ) from None
        if image_format is None:
            return None
        with suppress(GsanetError):  # FFmpeg reads some files that PIL cannot
            return _probe_video(file)
        raise
    if format not in _IMAGE_SUFFIXES or (format == "JPEG" and allow_mjpeg and VideoFile(file).length > 1):
        return None
    seconds = count / 10 if count > 1 else 0.0
    return MediaInfo(_IMAGE_SUFFIXES[format], width, height, seconds, "animation" if seconds else "image")


def _probe_video(file: Path) -> MediaInfo:
    from gsanet.video.readers.decoder import best_stream, open_container, promised_seconds
    from gsanet.video.readers.video_file import VideoFile

    options = {"format_whitelist": ",".join(_VIDEO_SUFFIXES), "protocol_whitelist": "file"}
    with open_container(file, options) as container:
        stream = best_stream(container, file)
        names = container.format.name.split(",")
        suffix = next((_VIDEO_SUFFIXES[name] for name in names if name in _VIDEO_SUFFIXES), "")
        seconds = promised_seconds(stream)
    clip = VideoFile(file)
    return MediaInfo(suffix, clip.width, clip.height, seconds or float(clip.length / clip.fps))
