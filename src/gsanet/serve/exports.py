"""Renders downloads from the masks of a finished job, without running the network on the clip again."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import closing
from functools import cache, partial
from itertools import islice
from math import inf
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageColor

from gsanet.results import render
from gsanet.results.background import Background, composite, open_background
from gsanet.results.writer import ClipWriter
from gsanet.runtime.interface import Runtime
from gsanet.segment import FrameResult, Segmenter
from gsanet.segment.matting.overlay import TINT_WEIGHT
from gsanet.segment.result import result_from_masks
from gsanet.serve.framing import crops_around
from gsanet.serve.job import RESULTS, ServedJob
from gsanet.serve.preview_options import ExportOptions
from gsanet.serve.previews import read_masks
from gsanet.serve.worker import pack, run_jobs
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip
from gsanet.video.open_clip import open_clip
from gsanet.video.resize import limit_size, limited_size, resize
from gsanet.video.writers.output_file import OutputFile

_OUTLINE = 1 / 300
"""Width of the outline, as a fraction of the long side. The shader of the page uses the same value."""

_ASPECTS = {"9:16": 9 / 16, "1:1": 1.0}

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
    results = _results(job, export, clip, on_frame)
    if export.format in ("masks", "coco"):
        (folder / "clip").mkdir()
        with ClipWriter(folder / "clip", clip, (export.format,)) as writer:
            for result in results:
                writer.add(result)
        pack(job, folder / "clip")
        return
    name = "cutout" if export.background == "transparent" else "composite"
    path = folder / f"{name}.{'mov' if export.format == 'prores' else export.format}"
    aspect = None if export.aspect is None else _ASPECTS[export.aspect] / float(clip.pixel_aspect)
    size = (clip.height, clip.width)
    crops = aspect and crops_around((mask for mask, _ in _masks(job, export)), size, aspect, float(clip.fps))
    side, max_bytes = export.size or max(size), (export.max_megabytes or inf) * 1e6
    while True:
        text = job.background or export.background
        background = None if text == "original" else open_background(text, clip.pixel_aspect)
        with OutputFile(path, clip) as file:
            for result in islice(_results(job, export, clip, on_frame), len(job.views)):
                image = styled(result, export, background)
                image = limit_size(image[crops[result.index]] if crops else image, side)
                file.write(np.ascontiguousarray(image), result.time)
        if (written := path.stat().st_size) <= max_bytes or side <= _MIN_SIDE:
            return
        side = max(_MIN_SIDE, int(0.95 * max(image.shape) * (max_bytes / written) ** 0.5))


def _masks(job: ServedJob, export: ExportOptions) -> Iterator[tuple[NDArray[np.float32], NDArray[np.uint16]]]:
    """Probability of the chosen objects and ID of the nearest one, for each frame."""
    for probability, nearest_ids in read_masks(Path(), job.views):
        if export.objects is not None:
            probability = np.where(np.isin(nearest_ids, (0, *export.objects)), probability, np.float32(0))
        yield probability, nearest_ids


def _results(
    job: ServedJob, export: ExportOptions, clip: Clip, on_frame: Callable[[int], object]
) -> Iterator[FrameResult]:
    """Frames of the clip with the masks from the preview file."""
    on_frame(0)
    for done, (frame, (probability, nearest_ids)) in enumerate(zip(clip, _masks(job, export), strict=False), 1):
        yield result_from_masks(frame, probability, nearest_ids if export.format == "coco" else None, export.threshold)
        on_frame(done)


def styled(result: FrameResult, export: ExportOptions, background: Background | None) -> ImageArray:
    """The frame as the page shows it: RGBA if the background is transparent, else RGB."""
    image = result.cutout
    if export.tint is not None:
        tint = np.array(ImageColor.getrgb(export.tint)[:3], np.float32)
        mixed = image[..., :3] * np.float32(1 - TINT_WEIGHT) + tint * np.float32(TINT_WEIGHT)
        image[..., :3] = mixed.astype(np.uint8)
    if export.outline is not None:
        radius = max(1, round(max(result.mask.shape) * _OUTLINE))
        kernel = cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (2 * radius + 1, 2 * radius + 1))
        mask = result.mask.astype(np.uint8)
        line = cv2.dilate(mask, kernel) > mask
        image[line] = (*ImageColor.getrgb(export.outline)[:3], 255)
    if export.background == "transparent":
        return image
    background_image = result.image if background is None else background(result, image[..., 3])
    return composite(image, background_image)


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
