"""Renders downloads from the masks of a finished job, without running the network on the clip again."""

from collections.abc import Callable
from dataclasses import replace
from fractions import Fraction
from functools import partial
from math import inf
from pathlib import Path

from gsanet.preview.download import social
from gsanet.preview.download.analysis import analyze, kept_maps, write_analysis
from gsanet.preview.download.framing import crops_around, rendered_indices
from gsanet.preview.download.options import NO_CUTOUT, ExportOptions
from gsanet.preview.download.plan import object_ids, rendered_size
from gsanet.preview.download.request import ExportRequest
from gsanet.preview.frames import SOUND, write_sound
from gsanet.preview.shots import shot_ranges
from gsanet.results.clip_warnings import with_warnings
from gsanet.results.correct.strokes import painted_in_frame
from gsanet.results.render.analysis import Analysis
from gsanet.results.render.background import open_background
from gsanet.results.render.behind import open_behind
from gsanet.results.render.renderer import Renderer
from gsanet.results.render.two_passes import MAX_OBJECTS, Progress, Results
from gsanet.results.store.file_writer import Target, write_targets
from gsanet.results.store.folder_writer import ClipWriter
from gsanet.segment.result import CutoutFields, result_from_masks
from gsanet.utils.errors import GsanetError
from gsanet.video.open_clip import open_clip
from gsanet.video.readers.source_colors import SourceColors
from gsanet.video.resize import limited_size
from gsanet.video.trim import TimeRange, TrimmedClip
from gsanet.video.writers.output_file import OutputFile

_MIN_SIDE = 64
"""Long side in pixels below which an image gets no smaller to save bytes."""

_STEP = 0.85
"""Each further attempt to fit a file into its megabytes reduces the image more, by this factor."""


class DownloadWriter:
    """Writes the files of a *request*. The current folder has its preview.

    Args:
        file: the uploaded clip.
        span: the part of it that the preview shows.
        edges: fields for each result, which decide the edges of its cut-out.
        has_prompts: whether the user has shown the objects of all shots.

    Attributes:
        clip: the frames of the download. It collects the warnings and notes.
    """

    def __init__(
        self, request: ExportRequest, file: str, span: TimeRange, edges: CutoutFields, *, has_prompts: bool
    ) -> None:
        self._request, self._file, self._edges, self._has_prompts = request, file, edges, has_prompts
        end = min((end for end in (request.options.end, span.end) if end is not None), default=None)
        self.clip = open_clip(file, start=request.views[0].time, end=end, every=span.every)

    def write(self, folder: Path, progress: Progress) -> None:
        """Writes a file into a new *folder*. Several files get a subfolder."""
        export = self._request.options
        folder.mkdir(parents=True)
        if export.format == "analysis":
            write_analysis(self._analyze(export, progress), folder / "analysis.json")
        elif export.per_object:
            self._write_objects(export, folder / "objects", progress)
        elif export.format in NO_CUTOUT:
            self._write_masks(export, folder, progress)
        else:
            name = "cutout" if export.background == "transparent" else "composite"
            self._write_cutout(export, folder / name, progress)

    def _analyze(self, export: ExportOptions, progress: Progress) -> Analysis:
        return analyze(self._request.views, export, self._request.background or export.background, self.clip, progress)

    def _write_objects(self, export: ExportOptions, folder: Path, progress: Progress) -> None:
        """One file for each object."""
        ids = object_ids(self._request.views, export)
        if not 0 < len(ids) <= MAX_OBJECTS:
            raise GsanetError(f"per_object needs 1 to {MAX_OBJECTS} objects, and there are {len(ids)}: choose others")

        def report(finished_objects: int, done: int, total: int | None) -> None:
            progress((finished_objects * (total or 0) + done) // len(ids), total)

        folder.mkdir()
        for number, id in enumerate(ids):
            self._write_cutout(replace(export, objects=(id,)), folder / f"object{id}", partial(report, number))

    def _write_masks(self, export: ExportOptions, folder: Path, progress: Progress) -> None:
        with ClipWriter(folder, self.clip, (export.format,)) as writer:
            for result in with_warnings(self._results(export, progress), self.clip):
                writer.add(result)

    def _write_cutout(self, export: ExportOptions, stem: Path, progress: Progress) -> None:
        clip, views = self.clip, self._request.views
        path = stem.with_suffix(export.suffix)
        crops = crops_around(
            views, export, (clip.height, clip.width), float(clip.pixel_aspect), float(clip.fps), Path()
        )
        size, start = rendered_size(crops, export, float(clip.pixel_aspect)), 0.0
        analysis = self._analyze(export, progress)._replace(crop=crops)
        max_bytes, social_side = (export.max_megabytes or inf) * 1e6, float(_MIN_SIDE)
        if export.social:
            start, end = views[0].time, views[-1].time + clip.last_duration
            social_side = max(social.frame_size(size[0], size[1] / size[0], 1))  # the smallest within the limits
            with_sound = TrimmedClip(clip, TimeRange())  # a copy, whose file has the converted sound
            with_sound.path = Path(SOUND) if write_sound(self._file, start, end) else None

        def open_file(long_side: float) -> OutputFile:
            if not export.social:
                return OutputFile(path, clip, keep_aspect=export.resolution is None)
            fps, format = (
                social.frame_rate(clip.fps),
                social.video_format(end - start, max_bytes, long_side / social_side),
            )
            return OutputFile(
                path, with_sound, fps=fps, format=format, keep_aspect=False, min_seconds=social.MIN_SECONDS
            )

        def write(long_side: float) -> int:
            text = self._request.background or export.background
            pixel_aspect = Fraction(1) if export.social else export.pixel_aspect(clip.pixel_aspect)
            loop_start = None if export.at is None else views[0].time
            background = open_background(text, pixel_aspect, export.blur, clip.add_note, loop_start)
            behind = open_behind(export, pixel_aspect, clip.add_note, loop_start)
            source = SourceColors.of(clip) if export.format == "prores" else None
            scaled = limited_size(size, int(long_side))
            renderer = Renderer(clip, export, background, analysis, scaled, export.tint, behind, source=source)
            with open_file(long_side) as file:
                results = self._results(export, progress)
                write_targets(results, clip, [Target(file, None, renderer)], "composite", None, start=start)
            return path.stat().st_size

        side, written = _shrink_until_it_fits(write, max(size), social_side, max_bytes)
        if written > max_bytes:
            clip.add_warning(f"the smallest possible file has {written / 1e6:.3g} MB: choose a shorter part")
        elif export.social and side < social_side:
            clip.add_warning(f"to fit its megabytes, the file has fewer than the {social.SIDES[0]} pixels of social")

    def _results(self, export: ExportOptions, progress: Progress) -> Results:
        """Frames of the clip with the masks of the chosen objects from the preview file."""
        request, views = self._request, self._request.views
        indices = rendered_indices(views, export)
        frames = self.clip if export.at is None else self.clip.frames_at(indices)
        progress(0, len(indices))
        shots = [number for number, shot in enumerate(shot_ranges(views)) for _ in shot]  # writers count them from 0
        for done, (index, frame) in enumerate(zip(indices, frames, strict=False), 1):
            view = views[index]
            probability, nearest_ids = kept_maps(view, export)
            ids = nearest_ids if export.format == "coco" else None
            result = result_from_masks(frame, probability, ids, export.threshold)
            from_user = self._has_prompts or view.shot in request.marked_shots
            painted = painted_in_frame(request.corrections, index, frame.size)
            yield result.copy_with(shot=shots[index], painted=painted, from_user=from_user, **self._edges)
            progress(done, len(indices))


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
