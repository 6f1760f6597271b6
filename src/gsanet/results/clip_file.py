"""Segments one clip into a single file, such as ``holiday.webm``, or an image in memory."""

import os
from collections.abc import Callable, Sequence
from contextlib import closing
from functools import lru_cache, partial
from io import BytesIO
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Unpack, cast

import numpy as np
from PIL import Image

from gsanet.model_files.models import DEFAULT_MODEL
from gsanet.results.render.analysis import Analyzer
from gsanet.results.render.edits import Changes, Edits, split_changes
from gsanet.results.render.renderer import Renderer
from gsanet.results.render.two_passes import Results
from gsanet.results.resume.file_journal import finished_files, locked_journal
from gsanet.results.resume.provenance import Provenance, files_to_keep, hash_settings, hash_source
from gsanet.results.store.file_names import FileName
from gsanet.results.store.file_writer import FileWriter, is_image_file
from gsanet.results.store.write_loop import write_results
from gsanet.segment.object_choice import ALL, prompt_text
from gsanet.segment.options import Quality
from gsanet.segment.prompts.mask_sources import mask_files
from gsanet.segment.result import FrameResult
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.utils.input_files import protect_inputs
from gsanet.utils.paths import find_path
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip
from gsanet.video.images.display import orientation_of_image
from gsanet.video.images.io import SUFFIXES
from gsanet.video.images.pil_images import original_file
from gsanet.video.inputs.clip_spec import ClipSpec, parse_clip
from gsanet.video.inputs.file_kinds import VIDEOS as VIDEO_SUFFIXES
from gsanet.video.inputs.input_files import input_files
from gsanet.video.open_clip import open_clip, save_bytes
from gsanet.video.readers.memory import image_clip, to_frames, to_image
from gsanet.video.readers.single_frame import as_photo
from gsanet.video.trim import TimeRange
from gsanet.video.writers.metadata import print_resolution


def is_output_file(out: str | os.PathLike[str]) -> bool:
    """Whether *out* has the name of a video or image file and not of a folder. The format may be one that cannot be
    written."""
    return Path(out).suffix.lower() in VIDEO_SUFFIXES | SUFFIXES and not Path(out).is_dir()


def segment_to_file(
    source: str | os.PathLike[str] | ClipSpec,
    file: str | os.PathLike[str],
    *,
    segmenter: Segmenter | None = None,
    save: str | None = None,
    background: str | os.PathLike[str] | Sequence[int] | None = None,
    overwrite: bool = False,
    resume: bool = False,
    start: float | str = 0.0,
    end: float | str | None = None,
    every: int = 1,
    progress: Callable[[int, int | None], None] | None = None,
    watch: Callable[[FrameResult], None] | None = None,
    on_warning: Callable[[str], object] | None = None,
    on_file: Callable[[Path], object] | None = None,
    **changes: Unpack[Changes],
) -> Path:
    """Segments one clip into one file. The suffix of *file* decides its format.

    Args:
        source: a video, a folder of frames, an image, or another name that :func:`gsanet.open_clip` takes.
        file: ``{name}`` in it is the name of the clip. With ``{id}``, each object gets a file with all frames.
        segmenter: the default one if None.
        save: what the file shows: ``cutout``, ``overlay``, ``composite``, ``masks`` or ``matte``. If None, the
            composite if there is a *background*, else the cut-out. MP4 and JPEG show it on white.
        background: of the composite (:func:`gsanet.results.render.background.open_background`).
        overwrite: whether to replace an existing file. Without it, a stopped run with the same source and options
            continues.
        resume: whether to keep a finished file of the same source and settings.
        start, end, every: the frames to segment, as in :func:`gsanet.open_clip`.
        progress: called with the number of finished frames and the number of all frames, if it is known. Its exceptions
            end the run. The finished frames then stay in a journal only with *resume*, or after Ctrl-C.
        watch: called with the result of each frame before it is written, for example to show a preview. Its images have
            no edits.
        on_warning: called with each warning about the clip, at the end of the run.
        on_file: called with the path of each finished file.
        changes: edits (:class:`gsanet.results.render.edits.Edits`), such as ``feather``, and options that replace those
            of the segmenter, such as ``hint``.

    Returns:
        The path of the file; with ``{id}``, that of the first object.

    Raises:
        GsanetError: the clip cannot be read, the file exists or cannot be written, or its format cannot hold the clip.
            With *resume*: the file has another source or other settings.
    """
    edits, options = split_changes(changes)
    chosen = None if background is None else str(prompt_text(background))
    time_range = TimeRange.parse(start, end, every)
    clip = open_clip(source, **time_range.to_dict())
    if clip.live and is_image_file(file):
        clip = as_photo(clip)
    named = parse_clip(source) if isinstance(source, str | os.PathLike) else source
    spec = named if isinstance(named, ClipSpec) else None
    fps = spec.fps if spec else None
    writer = FileWriter(clip, file, save, chosen, edits, overwrite or resume, fps)
    segmenter = (segmenter or Segmenter.from_pretrained()).with_options(**options)
    if writer.name.has_id and not (segmenter.options.choice or segmenter.options.has_prompts):
        segmenter = segmenter.with_options(object=ALL)
    with protect_inputs(input_files([source], chosen, edits.behind, *mask_files(segmenter.options.masks))):
        settings = hash_settings(segmenter, spec, time_range, writer.content, writer.background, edits)
        provenance = Provenance(hash_source(spec), settings)
        finished = finished_files(writer.name) if resume and not overwrite else []
        with locked_journal(segmenter, spec, clip, time_range, writer.name) as journal:
            if finished and not (journal and journal.matches()):
                written = files_to_keep(finished, provenance)
                clip.add_note(f"{written[0]} is finished already: --overwrite replaces it")
            elif journal is None:
                stream = partial(segmenter.stream, clip)
                written = writer.write(_watched(stream, watch), provenance, progress, segmenter)
            else:
                resumes = not overwrite or (resume and journal.matches())
                stream = partial(journal.stream, segmenter, clip, resumes=resumes)
                if not resume:
                    progress, watch = journal.cancelling(progress), journal.cancelling(watch)
                written = writer.write(_watched(stream, watch), provenance, progress, segmenter)
                journal.remove()
    _report_warnings(clip, on_warning)
    if on_file is not None:
        for path in written:
            on_file(path)
    return written[0]


def remove[Data](
    data: Data,
    *,
    model: str | os.PathLike[str] | None = None,
    quality: Quality | None = None,
    segmenter: Segmenter | None = None,
    overwrite: bool = False,
    progress: Callable[[int, int | None], None] | None = None,
    watch: Callable[[FrameResult], None] | None = None,
    on_warning: Callable[[str], object] | None = None,
    **changes: Unpack[Changes],
) -> Data:
    """Cuts out the most prominent object. The result has the type of *data*.

    =====================  ===========================================================================================
    array, PIL image       RGBA, of the same size unless it is cropped. The EXIF orientation is applied
    array (T,H,W,3)        the frames of a clip in RGBA, (T,H,W,4)
    animated PIL image     an animated WebP image
    bytes of an image      bytes of a PNG
    bytes of a video       bytes of a WebM file, also for an animation. Playlists are refused: they name other files
    path of an image       path of a new file beside it: ``dog.jpg`` gives ``dog-cutout.png``
    path of a video        the same, ``dog-cutout.webm``
    =====================  ===========================================================================================

    Args:
        model, quality: as for :meth:`gsanet.Segmenter.from_pretrained`. The model stays loaded for the next call.
        segmenter: instead of both.
        overwrite: whether to replace an existing file, if *data* is a path.
        progress, watch, on_warning: as for :func:`segment_to_file`.
        changes: edits (:class:`gsanet.results.render.edits.Edits`), such as ``feather``, and options that replace those
            of the segmenter, such as ``hint``.

    Raises:
        GsanetError: *data* cannot be read, or the new file exists.
    """
    edits, options = split_changes(changes)
    if unused := edits.of_composite:
        raise GsanetError(f"{unused} changes only a composite, and remove gives a cut-out: use segment_to_file")
    if segmenter and (model or quality):
        raise GsanetError("a segmenter has its model and its quality: give it, or give these")
    segmenter = (segmenter or _default_segmenter(os.fspath(model or DEFAULT_MODEL), quality)).with_options(**options)
    callbacks: dict[str, Any] = {"progress": progress, "watch": watch, "on_warning": on_warning}
    arguments = {"segmenter": segmenter, **callbacks, **edits.given()}
    result: Any
    if isinstance(data, str | os.PathLike):
        result = _remove_from_file(Path(find_path(os.fsdecode(data))), ".webm", overwrite=overwrite, **arguments)
        return type(data)(result)  # type: ignore[call-arg]
    if isinstance(data, bytes):
        result = _remove_from_bytes(data, ".webm", **arguments)
    elif isinstance(data, Image.Image):
        if (content := original_file(data)) is not None:
            result = Image.open(BytesIO(_remove_from_bytes(content, ".webp", **arguments)))
        else:
            clip = image_clip(data, orientation=orientation_of_image(data))
            result = Image.fromarray(_remove_from_frames(clip, segmenter, edits, **callbacks)[0])
        if dpi := print_resolution(data):
            result.info["dpi"] = dpi
    elif isinstance(data, np.ndarray) and data.ndim == 4:
        result = _remove_from_frames(open_clip(to_frames(data)), segmenter, edits, **callbacks)
    elif isinstance(data, np.ndarray):
        result = _remove_from_frames(image_clip(to_image(data)), segmenter, edits, **callbacks)[0]
    else:
        raise GsanetError(f"remove() takes a path, bytes, a PIL image or an array, not {type(data).__name__}")
    return cast("Data", result)


def _remove_from_file(source: Path, clip_suffix: str, **arguments: Any) -> Path:
    """Writes the cut-out beside its *source*: as PNG, or with the *clip_suffix* if it has several frames."""
    suffix = ".png" if open_clip(source).length == 1 else clip_suffix
    file = FileName((str(source.with_name(f"{source.stem}-cutout{suffix}")),))  # braces in it are no placeholders
    return segment_to_file(source, file, save="cutout", **arguments)


def _remove_from_bytes(data: bytes, clip_suffix: str, **arguments: Any) -> bytes:
    """:func:`_remove_from_file` for the content of a file. So bytes and paths have the same reader."""
    with TemporaryDirectory(prefix="gsanet-") as folder:
        file = save_bytes(data, Path(folder))
        try:
            return _remove_from_file(file, clip_suffix, **arguments).read_bytes()
        except GsanetError as error:
            error.args = (str(error).replace(str(file), "the data"),)
            raise


def _remove_from_frames(
    clip: Clip,
    segmenter: Segmenter,
    edits: Edits,
    progress: Callable[[int, int | None], None] | None,
    watch: Callable[[FrameResult], None] | None,
    on_warning: Callable[[str], object] | None,
) -> ImageArray:
    """The cut-outs of a *clip* in memory, RGBA (T,H,W,4)."""
    frames: list[FrameResult] = []
    results = _watched(partial(segmenter.stream, clip), watch)(True)
    write_results(results, clip, frames.append, progress, segmenter=segmenter)
    analyzer = Analyzer(clip, edits)
    for frame in frames:
        analyzer.add(frame)
    renderer = Renderer(clip, edits, analysis=analyzer.analysis())
    cutouts = np.stack([renderer(frame).cutout for frame in frames])
    _report_warnings(clip, on_warning)
    return cutouts


def _watched(stream: Callable[..., Results], watch: Callable[[FrameResult], None] | None) -> Callable[[bool], Results]:
    """A function that opens a *stream*, with or without images. *watch* gets each result, always with its image."""
    if watch is None:
        return lambda images: stream(images=images)

    def open_results(images: bool) -> Results:
        with closing(stream(images=True)) as results:
            for result in results:
                watch(result.copy_with())  # reading the image of a result drops its planes
                yield result

    return open_results


def _report_warnings(clip: Clip, on_warning: Callable[[str], object] | None) -> None:
    """Passes on the warnings of a *clip* without its name, which may be that of a temporary file."""
    if on_warning is not None:
        for warning in clip.warnings:
            on_warning(warning.removeprefix(f"{clip.path or clip.name}: "))


@lru_cache(maxsize=1)
def _default_segmenter(model: str, quality: Quality | None) -> Segmenter:
    return Segmenter.from_pretrained(model, quality=quality)
