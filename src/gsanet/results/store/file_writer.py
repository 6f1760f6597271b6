"""Writes the results of a clip into a single file, or into one file for each object."""

import os
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, closing
from fractions import Fraction
from functools import partial
from pathlib import Path
from typing import NamedTuple

from gsanet.results.render.analysis import NO_ANALYSIS, Analysis, Analyzer
from gsanet.results.render.background import TRANSPARENT, check_background, open_background
from gsanet.results.render.behind import open_behind
from gsanet.results.render.edits import NO_EDITS, Edits
from gsanet.results.render.renderer import Renderer
from gsanet.results.render.two_passes import Progress, Results, TwoPasses
from gsanet.results.resume.provenance import Provenance
from gsanet.results.store.file_names import FileName, warn_of_typos
from gsanet.results.store.folder_writer import CUTOUTS, VIDEOS
from gsanet.results.store.write_loop import write_results
from gsanet.segment.options import warn_no_effect
from gsanet.segment.result import FrameResult
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import make_folder
from gsanet.utils.input_files import check_not_input
from gsanet.utils.threads import BackgroundWriter
from gsanet.video.clip import Clip
from gsanet.video.inputs.image_sequence import shorten_list
from gsanet.video.queues import queue_depth
from gsanet.video.readers.source_colors import SourceColors
from gsanet.video.writers.formats import H264
from gsanet.video.writers.output_file import CLIP_FORMATS, OutputFile, is_transparent
from gsanet.video.writers.photo import IMAGE_FORMATS

CONTENTS = ("cutout", "overlay", "composite", "masks", "matte")
"""Contents of an output file, for :meth:`gsanet.results.render.renderer.RenderedFrame.for_file`."""

_MATTES = ("masks", "matte")

WHITE = "#ffffff"
"""Background in formats without transparency. A file or folder named ``white`` would replace the name of the color."""


class Target(NamedTuple):
    """An open file, with its object (None for all)."""

    output: OutputFile
    id: int | None
    renderer: Renderer


class FileWriter:
    """Checks its arguments at once, and writes the results of a *clip* later.

    Args:
        file, save, background, overwrite: as for :func:`gsanet.segment_to_file`.
        fps: constant frame rate of the files. If None, frames keep their times.

    Raises:
        GsanetError: a file exists, or its format cannot hold the clip or the contents.
    """

    def __init__(
        self,
        clip: Clip,
        file: str | os.PathLike[str],
        save: str | None,
        background: str | None,
        edits: Edits,
        overwrite: bool,
        fps: Fraction | None,
    ) -> None:
        path, background = Path(file), edits.choose_background(background)
        self._clip, self._edits, self._fps = clip, edits, fps
        self.content = content = choose_content(path, save, background, edits)
        if save is None and background is None and content == "composite":
            background = WHITE
        self.name = FileName.parse(file, clip.name)
        warn_of_typos(file)
        self._existing = existing = self.name.existing()
        if existing and not overwrite:
            names, exist = shorten_list([*map(str, existing)]), "exists" if len(existing) == 1 else "exist"
            raise GsanetError(f"{names} {exist} already: --overwrite replaces files (from Python overwrite=True)")
        _check_length(clip, path)
        self.background = check_background(background, edits) if content == "composite" else TRANSPARENT
        if background and content != "composite":
            warn_no_effect("--background" if edits.blur is None else "--blur", f"with --save {save}")
        height, width = edits.result_size or (clip.height, clip.width)
        size = H264.encoded_size(width, height)
        is_padded = CLIP_FORMATS.get(path.suffix.lower()) is H264 and size != (width, height)
        if is_padded and content not in _MATTES and (edits.result_size or not edits.reframes):
            clip.add_warning(f"{path} has {size[0]}x{size[1]} pixels, as players of H.264 need: .webm keeps the size")

    def write(
        self,
        open_results: Callable[[bool], Results],
        provenance: Provenance,
        progress: Progress | None,
        segmenter: Segmenter | None = None,
        analyses: Mapping[int | None, Analysis] | None = None,
        loop_start: float | None = None,
    ) -> list[Path]:
        """Writes the files, and returns their paths.

        Args:
            open_results: returns the results. Its argument says whether they need their images.
            provenance: for the metadata of each file.
            segmenter: as in :func:`gsanet.results.clip_warnings.with_warnings`.
            analyses: that of each object, or under the key None that of all. If missing, a first pass makes them.
            loop_start: the time at which a video behind the subject starts. If None, that of the first result.

        Raises:
            GsanetError: a file is an input or cannot be written, or no object was found for ``{id}``.
        """
        clip, name, edits = self._clip, self.name, self._edits
        for other in self._existing:
            check_not_input(other)
        make_folder(name.folder)  # a wrong one fails before the clip is segmented
        with ExitStack() as stack:
            if analyses is None and (edits.needs_analysis or name.has_id):
                analyzer = Analyzer(clip, edits, self.background, per_object=name.has_id)
                passes = stack.enter_context(closing(TwoPasses(analyzer, progress)))
                passes.read(open_results(analyzer.needs_images))
                analyses = {id: analyzer.analysis(id) for id in (sorted(analyzer.ids) if name.has_id else [None])}
                results, progress = passes.results(), passes.progress
            else:
                results, analyses = open_results(True), {None: NO_ANALYSIS} if analyses is None else analyses
            if not analyses:
                path = Path(name)
                raise GsanetError(
                    f"no object was found in {clip.name}, so {path} was not written: show one with --hint"
                )
            targets, source = [], SourceColors.of(clip) if Path(name).suffix.lower() == ".mov" else None
            pixel_aspect = edits.pixel_aspect(clip.pixel_aspect)
            for id, analysis in analyses.items():
                make_folder(name.path(id).parent)
                output = OutputFile(
                    name.path(id),
                    clip,
                    fps=self._fps,
                    keep_aspect=pixel_aspect != 1,
                    is_matte=self.content in _MATTES,
                    comment=provenance.comment,
                )
                background = open_background(self.background, pixel_aspect, edits.blur, clip.add_note, loop_start)
                behind = open_behind(edits, pixel_aspect, clip.add_note, loop_start)
                renderer = Renderer(clip, edits, background, analysis, behind=behind, source=source)
                targets.append(Target(stack.enter_context(output), id, renderer))
            write_targets(results, clip, targets, self.content, progress, segmenter)
        written = [target.output.path for target in targets]
        if earlier := [str(path) for path in self._existing if path not in written]:
            clip.add_warning(f"this run has no object for {shorten_list(earlier)}: the files of an earlier run stay")
        return written


def write_targets(
    results: Results,
    clip: Clip,
    targets: Sequence[Target],
    content: str,
    progress: Progress | None,
    segmenter: Segmenter | None = None,
    start: float = 0,
) -> None:
    """Renders the *results* in one thread, and encodes them in another one. *start* is subtracted from their times."""
    depth = queue_depth("rendered", clip, bytes_per_pixel=8 if targets[0].renderer.source else 4)
    with BackgroundWriter[Callable[[], None]](lambda encode: encode(), depth) as encoder:

        def write(result: FrameResult) -> None:
            for output, id, renderer in targets:
                image = renderer(result if id is None else result.only(id)).for_file(content, output)
                encoder.put(partial(output.write, image, result.time - start))

        write_results(results, clip, write, progress, segmenter=segmenter)


def choose_content(file: Path, save: str | None, background: str | None = None, edits: Edits = NO_EDITS) -> str:
    """Chooses the contents of *file*, a key of :data:`CONTENTS`.

    Raises:
        GsanetError: the format is unknown or cannot store these contents, or these do not show the *edits*.
    """
    suffix = file.suffix.lower()
    if suffix not in CLIP_FORMATS | IMAGE_FORMATS:
        images = ", ".join(IMAGE_FORMATS)
        raise GsanetError(
            f"cannot write {file}: end its name with {', '.join(CLIP_FORMATS)}; for a photo with {images}"
        )
    transparent, background = is_transparent(suffix), edits.choose_background(background)
    if save is not None:
        content = VIDEOS[save].content if save in VIDEOS else save
    else:
        content = "cutout" if transparent and background is None else "composite"
    if content not in CONTENTS:
        raise GsanetError(f"{file} can show one of {', '.join(CONTENTS)}, not {save}: save the rest into a folder")
    if not transparent and (content == "cutout" or (content == "composite" and background == "transparent")):
        raise GsanetError(f"{file.suffix} has no transparency: choose .webm, .webp or .mov, or a background")
    if edits.behind is not None and content != "composite":
        raise GsanetError(f"behind changes only a composite: leave out --save {save}")
    if edits.match_light and content != "composite":
        advice = "give a --background" if save is None else f"leave out --save {save}"
        raise GsanetError(f"match_light changes only a composite: {advice}")
    edits.require_cutout(content in CUTOUTS, f"{file} shows the {content}; leave out --save {save}")
    return content


def is_image_file(file: str | os.PathLike[str]) -> bool:
    """Whether the format of *file* holds only one frame."""
    return Path(file).suffix.lower() in IMAGE_FORMATS.keys() - CLIP_FORMATS.keys()


def _check_length(clip: Clip, file: Path) -> None:
    if clip.length != 1 and is_image_file(file):
        choices = f"choose {', '.join(CLIP_FORMATS)}, or `-o FOLDER --save cutout` for an image of each frame"
        choices += ", or --each for one clip per image" if clip.files else ""
        raise GsanetError(f"{file} is a single image, and {clip.name} has more frames: {choices}")
    if clip.length == 1 and file.suffix.lower() not in IMAGE_FORMATS:
        raise GsanetError(f"{clip.name} is a single image: choose .png instead of {file.suffix}")
