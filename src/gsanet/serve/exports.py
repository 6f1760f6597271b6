"""Renders downloads from the masks of a finished job, without running the network on the clip again."""

from collections.abc import Callable, Generator, Mapping
from contextlib import closing
from fractions import Fraction
from functools import cache, partial
from math import ceil, inf
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from PIL import Image, ImageColor

from gsanet.results import render
from gsanet.results.background import BLUR, GRAYSCALE, Background, composite, open_background
from gsanet.results.writer import ClipWriter
from gsanet.runtime.interface import Runtime
from gsanet.segment import FrameResult, Segmenter
from gsanet.segment.matting.overlay import TINT_WEIGHT
from gsanet.segment.result import in_sequence, result_from_masks
from gsanet.serve.framing import ASPECTS, SOCIAL_SIDES, crops_around
from gsanet.serve.job import RESULTS, ServedJob
from gsanet.serve.preview_options import ExportOptions
from gsanet.serve.previews import SOUND, Box, decode_mask, read_mask, write_sound
from gsanet.serve.worker import pack, run_jobs
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip
from gsanet.video.open_clip import open_clip
from gsanet.video.resize import limited_size, resize
from gsanet.video.trim import TimeRange, TrimmedClip
from gsanet.video.writers.output_file import OutputFile

_OUTLINE = 1 / 300
"""Width of the outline, as a fraction of the long side. The shader of the page uses the same value."""

_SOCIAL_FPS = 23, 60
"""Minimum and maximum frame rate for Instagram and TikTok."""

_MIN_SIDE = 64
"""Long side in pixels below which an image gets no smaller to save bytes."""

_MAP_SIZE = 480
"""Long side of the images of flow and slot maps."""


def run_exports(pipe: Connection, arguments: Mapping[str, Any]) -> None:
    """Main function of the export process. It loads the network only for slot maps. *arguments* as for the worker."""
    load_segmenter = cache(partial(Segmenter.from_pretrained, **arguments))

    def run(job: ServedJob) -> list[str]:
        assert job.export is not None
        folder = Path(RESULTS)
        folder.mkdir()
        if job.export.format == "maps":
            _write_maps(job, load_segmenter().runtime, folder)
        else:
            _write(job, job.export, folder, lambda done: pipe.send(("frames", done, len(job.views))))
        return []

    pipe.send("ready")
    run_jobs(pipe, run)


def _write(job: ServedJob, export: ExportOptions, folder: Path, on_frame: Callable[[int], object]) -> None:
    span = job.request.span
    end = min((end for end in (export.end, span.end) if end is not None), default=None)
    clip = open_clip(job.clip, start=job.views[0].time, end=end, every=span.every)
    if export.format in ("masks", "coco"):
        (folder / "clip").mkdir()
        with ClipWriter(folder / "clip", clip, (export.format,)) as writer:
            for result in in_sequence(_results(job, export, clip, on_frame)):
                writer.add(result)
        pack(job, folder / "clip")
        return
    name = "cutout" if export.background == "transparent" else "composite"
    path = folder / f"{name}.{'mov' if export.format == 'prores' else export.format}"
    crops = crops_around(job.views, export, (clip.height, clip.width), float(clip.pixel_aspect), float(clip.fps))
    size, start, fps = (crops[0][3], crops[0][2]), 0.0, None
    if export.social:
        sides = size[0] * np.array([1, ASPECTS.get(export.aspect or "", size[1] / size[0] * float(clip.pixel_aspect))])
        sides *= min(max(1, SOCIAL_SIDES[0] / sides.min()), SOCIAL_SIDES[1] / sides.max())
        size = tuple((2 * np.round(sides / 2)).clip(*SOCIAL_SIDES).astype(int).tolist())
        start, fps = job.views[0].time, min(clip.fps * ceil(_SOCIAL_FPS[0] / clip.fps), Fraction(_SOCIAL_FPS[1]))
        clip = TrimmedClip(clip, TimeRange())  # a copy, whose file has the converted sound
        clip.path = Path(SOUND) if write_sound(job.clip, start, job.views[-1].time + clip.last_duration) else None
    side, max_bytes = min(export.size or inf, max(size)), (export.max_megabytes or inf) * 1e6
    while True:
        text = job.background or export.background
        background = None if text == "original" else open_background(text, clip.pixel_aspect)
        with OutputFile(path, clip, fps=fps, keep_aspect=not export.social) as file:
            for result, crop in zip(in_sequence(_results(job, export, clip, on_frame)), crops, strict=False):
                image = resize(styled(result, export, background, crop), limited_size(size, int(side)))
                file.write(image, result.time - start)
        if (written := path.stat().st_size) <= max_bytes or side <= _MIN_SIDE:
            return
        side = max(_MIN_SIDE, 0.95 * side * (max_bytes / written) ** 0.5)


def _results(
    job: ServedJob, export: ExportOptions, clip: Clip, on_frame: Callable[[int], object]
) -> Generator[FrameResult, None, None]:
    """Frames of the clip with the masks of the chosen objects from the preview file."""
    on_frame(0)
    for done, (view, frame) in enumerate(zip(job.views, clip, strict=False), 1):
        probability, nearest_ids = decode_mask(read_mask(Path(), view))
        if export.objects is not None:
            probability[~np.isin(nearest_ids, (0, *export.objects))] = 0
        yield result_from_masks(frame, probability, nearest_ids if export.format == "coco" else None, export.threshold)
        on_frame(done)


def styled(result: FrameResult, export: ExportOptions, background: Background | None, crop: Box) -> ImageArray:
    """A *crop* of the frame as the page shows it: RGBA if the background is transparent, else RGB."""
    cutout = result.cutout
    image = _cut(cutout, crop)
    if export.tint is not None:
        tint = np.array(ImageColor.getrgb(export.tint)[:3], np.float32)
        image[..., :3] = image[..., :3] * np.float32(1 - TINT_WEIGHT) + tint * np.float32(TINT_WEIGHT)
    if export.outline is not None:
        _draw_outline(image, ImageColor.getrgb(export.outline)[:3], max(cutout.shape[:2]) * _OUTLINE)
    if export.background == "transparent":
        return image
    if background is not None and export.background not in (BLUR, GRAYSCALE):  # it fills the crop
        return composite(image, background(result.copy_with(image=image[..., :3]), image[..., 3]))
    behind = result.image if background is None else background(result, cutout[..., 3])
    return composite(image, _cut(behind, crop, cv2.BORDER_REPLICATE if export.background == BLUR else 0))


def _cut(image: ImageArray, crop: Box, border: int = cv2.BORDER_CONSTANT) -> ImageArray:
    """A copy of a part of an image (H,W,C), which may reach beyond it."""
    x, y, width, height = crop
    part, top, left = image[max(y, 0) : y + height, max(x, 0) : x + width], max(-y, 0), max(-x, 0)
    return cv2.copyMakeBorder(part, top, height - top - part.shape[0], left, width - left - part.shape[1], border)


def _draw_outline(image: ImageArray, color: tuple[int, ...], width: float) -> None:
    """Draw a soft line around the alpha of an RGBA image (H,W,4). Its *width* may be a fraction of pixels."""
    alpha, radius = np.ascontiguousarray(image[..., 3]), int(width)
    distance = np.hypot(*np.mgrid[-radius - 1 : radius + 2, -radius - 1 : radius + 2])
    inner, outer = (cv2.dilate(alpha, (distance < reach + 0.3).view(np.uint8)) for reach in (radius, radius + 1))
    at = (outer > 0) & (alpha < 255)
    line = (inner[at] + (outer[at] - inner[at]) * (width - radius)) / 255 * (1 - alpha[at] / 255)
    own = alpha[at] / 255 * (1 - line)
    mixed = (image[at, :3] * own[:, None] + np.outer(line, color)) / np.maximum(own + line, 1e-6)[:, None]
    image[at] = np.rint(np.column_stack([mixed, 255 * (own + line)]))


def _write_maps(job: ServedJob, network: Runtime, folder: Path) -> None:
    """Optical flow and slot maps of the first frame of the job, as JPEG images."""
    start = job.views[0].time
    clip = open_clip(job.clip, start=start, end=start + 0.5)
    with closing(Segmenter(network, job.request.options).stream(clip, slots=True)) as results:
        result = next(results, None)
    if result is None:
        raise GsanetError("cannot read this frame of the clip: choose another one")
    size = limited_size((clip.height, clip.width), _MAP_SIZE)
    images = {"flow": resize(result.flow, size)}
    images |= {name: render.colormap(resize(slot, size)) for name, slot in result.slots.items()}
    for name, image in images.items():
        Image.fromarray(image).save(folder / f"{name}.jpg", quality=88)
