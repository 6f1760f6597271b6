"""Renders downloads from the masks of a finished job, without running the network on the clip again."""

import shutil
from collections.abc import Callable, Generator, Mapping
from contextlib import closing
from dataclasses import replace
from fractions import Fraction
from functools import cache, partial
from math import inf
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

import numpy as np
from PIL import Image

from gsanet.preview.correct.strokes import painted_in_frame
from gsanet.preview.download import social
from gsanet.preview.download.framing import crops_around
from gsanet.preview.download.options import NO_CUTOUT, ExportOptions
from gsanet.preview.frames import SOUND, decode_mask, read_mask, write_sound
from gsanet.preview.shots import shot_ranges
from gsanet.results import render_again
from gsanet.results.clip_warnings import with_warnings
from gsanet.results.render.background import open_background
from gsanet.results.render.behind import open_behind
from gsanet.results.render.framing import crop_size
from gsanet.results.render.panel import colormap
from gsanet.results.render.renderer import Renderer
from gsanet.results.render.two_passes import MAX_OBJECTS, Progress
from gsanet.results.store.file_writer import Target, write_targets
from gsanet.results.store.folder_writer import ClipWriter
from gsanet.runtime.interface import Runtime
from gsanet.runtime.load import resolve_device
from gsanet.segment.result import FrameResult, result_from_masks
from gsanet.segment.segmenter import Segmenter
from gsanet.serve.jobs.job import RESULTS, STORED, ServedJob
from gsanet.serve.jobs.worker import Messages, open_segmenter, pack, publish, run_jobs
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.video.open_clip import open_clip
from gsanet.video.readers.source_colors import SourceColors
from gsanet.video.resize import limited_size, resize
from gsanet.video.trim import TimeRange, TrimmedClip
from gsanet.video.writers.output_file import OutputFile

_MIN_SIDE = 64
"""Long side in pixels below which an image gets no smaller to save bytes."""

_STEP = 0.85
"""Each further attempt to fit a file into its megabytes reduces the image more, by this factor."""

_MAP_SIZE = 480
"""Long side of the images of flow and slot maps."""


def run_exports(pipe: Connection, arguments: Mapping[str, Any]) -> None:
    """Main function of the export process. It loads the network only for slot maps. *arguments* as for the worker."""
    load_segmenter = cache(partial(open_segmenter, arguments))

    def run(job: ServedJob) -> Messages:
        job.device = resolve_device(arguments.get("device", "auto"))
        if job.export is None:
            return _render_again(job, lambda done, total: pipe.send(("frames", done, total)))
        folder = Path(RESULTS)
        folder.mkdir()
        if job.export.format == "maps":
            _write_maps(job, load_segmenter(job.free_weights).runtime, folder)
            return [], []
        span = job.request.span
        end = min((end for end in (job.export.end, span.end) if end is not None), default=None)
        clip = open_clip(job.clip, start=job.views[0].time, end=end, every=span.every)
        is_cutout = job.export.format not in NO_CUTOUT
        write = _write_objects if job.export.per_object else _write_cutout if is_cutout else _write_masks
        write(job, job.export, clip, folder, lambda done: pipe.send(("frames", done, len(job.views))))
        return clip.warnings, clip.notes

    pipe.send("ready")
    run_jobs(pipe, run)


def _render_again(job: ServedJob, progress: Progress) -> Messages:
    """Writes result files from the masks of another job."""
    for archive in Path(STORED).glob("*.zip"):
        shutil.unpack_archive(archive, STORED)
    request = job.request
    folder = render_again.render(
        STORED,
        RESULTS,
        save=request.save,
        background=job.background or request.background,
        clip=job.clip,
        device=job.device,
        progress=progress,
        **request.edits.given(),
    )
    return publish(job, folder)


def _write_objects(
    job: ServedJob, export: ExportOptions, clip: Clip, folder: Path, on_frame: Callable[[int], object]
) -> None:
    """One file for each object, in a ZIP file."""
    ids = sorted({id for view in job.views for id, _ in view.boxes if export.objects is None or id in export.objects})
    if not 0 < len(ids) <= MAX_OBJECTS:
        raise GsanetError(f"per_object needs 1 to {MAX_OBJECTS} objects, and there are {len(ids)}: choose others")

    def report(finished_objects: int, done: int) -> None:
        on_frame((finished_objects * len(job.views) + done) // len(ids))

    (files := folder / "clip" / "objects").mkdir(parents=True)
    for number, id in enumerate(ids):
        _write_cutout(job, replace(export, objects=(id,)), clip, files, partial(report, number), f"object{id}")
    pack(job, files.parent)


def _write_masks(
    job: ServedJob, export: ExportOptions, clip: Clip, folder: Path, on_frame: Callable[[int], object]
) -> None:
    (folder / "clip").mkdir()
    with ClipWriter(folder / "clip", clip, (export.format,)) as writer:
        for result in with_warnings(_results(job, export, clip, on_frame), clip):
            writer.add(result)
    pack(job, folder / "clip")


def _write_cutout(
    job: ServedJob, export: ExportOptions, clip: Clip, folder: Path, on_frame: Callable[[int], object], name: str = ""
) -> None:
    name = name or ("cutout" if export.background == "transparent" else "composite")
    path = folder / f"{name}.{'mov' if export.format == 'prores' else export.format}"
    crops = crops_around(
        job.views, export, (clip.height, clip.width), float(clip.pixel_aspect), float(clip.fps), Path()
    )
    size, start, max_bytes = crop_size(crops), 0.0, (export.max_megabytes or inf) * 1e6
    side, social_side = min(export.size or inf, max(size)), float(_MIN_SIDE)
    if export.social:
        aspect = export.ratio or size[1] / size[0] * float(clip.pixel_aspect)
        size = social.frame_size(size[0], aspect, export.size or inf)
        side, start, end = max(size), job.views[0].time, job.views[-1].time + clip.last_duration
        social_side = max(social.frame_size(size[0], aspect, 1))  # of the smallest frame within the limits
        with_sound = TrimmedClip(clip, TimeRange())  # a copy, whose file has the converted sound
        with_sound.path = Path(SOUND) if write_sound(job.clip, start, end) else None

    def open_file(long_side: float) -> OutputFile:
        if not export.social:
            return OutputFile(path, clip)
        fps, format = social.frame_rate(clip.fps), social.video_format(end - start, max_bytes, long_side / social_side)
        return OutputFile(path, with_sound, fps=fps, format=format, keep_aspect=False, min_seconds=social.MIN_SECONDS)

    def write(long_side: float) -> int:
        text = job.background or export.background
        pixel_aspect = Fraction(1) if export.social else clip.pixel_aspect
        background = open_background(text, pixel_aspect, export.blur, clip.add_note)
        behind = open_behind(export, pixel_aspect, clip.add_note)
        source = SourceColors.of(clip) if export.format == "prores" else None
        scaled = limited_size(size, int(long_side))
        renderer = Renderer(clip, export, background, crops, scaled, export.tint, behind, source=source)
        with open_file(long_side) as file:
            results = _results(job, export, clip, on_frame)
            write_targets(results, clip, [Target(file, None, renderer)], "composite", None, start=start)
        return path.stat().st_size

    side, written = _shrink_until_it_fits(write, side, social_side, max_bytes)
    if written > max_bytes:
        clip.add_warning(f"the smallest possible file has {written / 1e6:.3g} MB: choose a shorter part")
    elif export.social and side < social_side:
        clip.add_warning(f"to fit its megabytes, the file has fewer than the {social.SIDES[0]} pixels of social")


def _shrink_until_it_fits(
    write: Callable[[float], int], side: float, preferred: float, max_bytes: float
) -> tuple[float, int]:
    """Writes a file with ever smaller frames. Returns their last long side, and the bytes of the file.

    Args:
        write: writes the file with this long side, and returns its bytes.
        preferred: a side that is tried before all smaller ones.
    """
    step = 1.0
    while (written := write(side)) > max_bytes and side > _MIN_SIDE:
        lowest = preferred if side > preferred else _MIN_SIDE
        side = max(lowest, side * min(0.95 * (max_bytes / written) ** 0.5, step))
        step *= _STEP
    return side, written


def _results(
    job: ServedJob, export: ExportOptions, clip: Clip, on_frame: Callable[[int], object]
) -> Generator[FrameResult, None, None]:
    """Frames of the clip with the masks of the chosen objects from the preview file."""
    on_frame(0)
    edges, shots = job.edges, [number for number, shot in enumerate(shot_ranges(job.views)) for _ in shot]
    for done, (view, frame) in enumerate(zip(job.views, clip, strict=False), 1):
        probability, nearest_ids = decode_mask(read_mask(Path(), view))
        if export.objects is not None:
            probability[~np.isin(nearest_ids, (0, *export.objects))] = 0
        ids = nearest_ids if export.format == "coco" else None
        result = result_from_masks(frame, probability, ids, export.threshold)
        edges["from_user"] = view.shot in job.marked_shots or job.request.options.has_prompts
        painted = painted_in_frame(job.corrections, done - 1, frame.size)
        yield result.copy_with(shot=shots[done - 1], painted=painted, **edges)  # writers count shots from 0
        on_frame(done)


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
    images |= {name: colormap(resize(slot, size)) for name, slot in result.slots.items()}
    for name, image in images.items():
        Image.fromarray(image).save(folder / f"{name}.jpg", quality=88)
