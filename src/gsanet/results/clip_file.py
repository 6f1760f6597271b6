"""Segments one clip into a single file, such as ``holiday.webm``, or an image in memory."""

import os
from collections.abc import Callable, Sequence
from functools import lru_cache, partial
from pathlib import Path
from typing import Any, TypeVar

import numpy as np
from PIL import Image
from typing_extensions import Unpack

from gsanet.results.clip_warnings import with_warnings
from gsanet.results.render.edits import Changes, split_changes
from gsanet.results.render.framing import choose_crop
from gsanet.results.render.renderer import Renderer
from gsanet.results.resume.file_journal import finished_files, locked_journal
from gsanet.results.resume.provenance import Provenance, files_to_keep, hash_settings, hash_source
from gsanet.results.store.file_names import FileName
from gsanet.results.store.file_writer import FileWriter, is_image_file
from gsanet.segment.object_choice import ALL, prompt_text
from gsanet.segment.prompts.mask_sources import mask_files
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.utils.input_files import protect_inputs
from gsanet.video.images.display import orientation_of_image, rgb_or_rgba
from gsanet.video.images.io import SUFFIXES, encode_image, open_bytes
from gsanet.video.inputs.clip_spec import ClipSpec, parse_clip
from gsanet.video.inputs.file_kinds import VIDEOS as VIDEO_SUFFIXES
from gsanet.video.inputs.input_files import input_files
from gsanet.video.open_clip import open_clip
from gsanet.video.readers.memory import to_frames
from gsanet.video.readers.single_frame import as_photo
from gsanet.video.trim import TimeRange
from gsanet.video.writers.metadata import print_resolution

Data = TypeVar("Data")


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
    on_file: Callable[[Path], object] | None = None,
    **changes: Unpack[Changes],
) -> Path:
    """Segments one clip into one file. The suffix of *file* decides its format.

    Args:
        source: a video, a folder of frames, an image, or another name that :func:`gsanet.open_clip` takes.
        file: ``{name}`` in it is the name of the clip. With ``{id}``, each object gets a file with all frames.
        segmenter: the default one if None.
        save: what the file shows: ``cutout``, ``overlay``, ``composite``, ``masks`` or ``matte``. If None, the
            composite if there is a *background*, else the cut-out, or the overlay in MP4, which has no transparency.
        background: of the composite (:func:`gsanet.results.render.background.open_background`).
        overwrite: whether to replace an existing file. Without it, a stopped run with the same source and options
            continues.
        resume: whether to keep a finished file of the same source and settings.
        start, end, every: the frames to segment, as in :func:`gsanet.open_clip`.
        progress: called with the number of finished frames and the number of all frames, if it is known. Its exceptions
            end the run. The finished frames then stay in a journal only with *resume*, or after Ctrl-C.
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
                written = writer.write(
                    lambda images: segmenter.stream(clip, images=images), provenance, progress, segmenter
                )
            else:
                stream = partial(journal.stream, segmenter, clip, resumes=resume or not overwrite)
                progress = progress if resume else journal.cancelling(progress)
                written = writer.write(lambda images: stream(images=images), provenance, progress, segmenter)
                journal.remove()
    if on_file is not None:
        for path in written:
            on_file(path)
    return written[0]


def remove(
    data: Data,
    *,
    segmenter: Segmenter | None = None,
    overwrite: bool = False,
    **changes: Unpack[Changes],
) -> Data:
    """Cuts out the most prominent object. The result has the type of *data*.

    ====================  ============================================================================================
    array, PIL image      RGBA, of the same size unless it is cropped. The EXIF orientation is applied
    bytes of an image     bytes of a PNG
    path of an image      path of a new file beside it: ``dog.jpg`` gives ``dog-cutout.png``
    path of a video       the same, ``dog-cutout.webm``
    ====================  ============================================================================================

    Args:
        segmenter: the default one if None. It is loaded once per process.
        overwrite: whether to replace an existing file, if *data* is a path.
        changes: edits (:class:`gsanet.results.render.edits.Edits`), such as ``feather``, and options that replace those
            of the segmenter, such as ``hint``.

    Raises:
        GsanetError: *data* cannot be read, or the new file exists.
    """
    edits, options = split_changes(changes)
    if unused := edits.given().keys() & {"blur", "behind"}:
        raise GsanetError(f"{min(unused)} changes only a composite, and remove gives a cut-out: use segment_to_file")
    segmenter = (segmenter or _default_segmenter()).with_options(**options)
    result: Any
    if isinstance(data, str | os.PathLike):
        source = Path(data)
        suffix = ".png" if open_clip(source).length == 1 else ".webm"
        file = FileName((str(source.with_name(f"{source.stem}-cutout{suffix}")),))  # braces in it are no placeholders
        result = segment_to_file(source, file, segmenter=segmenter, save="cutout", overwrite=overwrite, **edits.given())
        return type(data)(result)  # type: ignore[call-arg]
    if isinstance(data, bytes):
        with open_bytes(data, "the image") as image:
            upright = _upright(image)
        cutout = remove(upright, segmenter=segmenter, **edits.given())
        result = encode_image(cutout, "PNG", dpi=cutout.info.get("dpi"))
    elif isinstance(data, Image.Image):
        upright = _upright(data)
        result = Image.fromarray(remove(np.array(upright), segmenter=segmenter, **edits.given()))
        result.info = upright.info
    elif isinstance(data, np.ndarray) and data.ndim == 3:
        clip = open_clip(to_frames(data) if data.shape[-1] == 3 else [Image.fromarray(data)])
        (frame,) = with_warnings(segmenter.stream(clip), clip, segmenter)
        box = choose_crop([[item.box for item, _ in frame.selected_objects()]], [frame.shot], clip, edits)
        result = Renderer(clip, edits, crop=box)(frame).cutout
    else:
        raise GsanetError(f"remove() takes a path, bytes, a PIL image or an array (H,W,3), not {type(data).__name__}")
    return result


def _upright(image: Image.Image) -> Image.Image:
    """An *image* as a viewer shows it, in sRGB. Of its metadata, only the print resolution stays."""
    upright = Image.fromarray(orientation_of_image(image).apply(rgb_or_rgba(image)))
    if dpi := print_resolution(image):
        upright.info["dpi"] = dpi
    return upright


@lru_cache(maxsize=1)
def _default_segmenter() -> Segmenter:
    return Segmenter.from_pretrained()
