"""Segments one clip into a single file, such as ``holiday.webm``, or an image in memory."""

import os
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from functools import lru_cache, partial
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

import numpy as np
from PIL import Image
from typing_extensions import Unpack

from gsanet.results.background import TRANSPARENT, Background, check_background, open_background
from gsanet.results.clip_folder import write_results
from gsanet.results.clip_warnings import with_warnings
from gsanet.results.edits import NO_EDITS, Box, Edits, steady_box
from gsanet.results.file_names import FileName, warn_of_typos
from gsanet.results.jobs import input_files
from gsanet.results.planes import YuvRenderer
from gsanet.results.render import FrameRenderer
from gsanet.results.two_passes import Progress, Results, TwoPasses
from gsanet.results.writer import CUTOUTS, VIDEOS
from gsanet.segment.object_choice import ALL, prompt_text
from gsanet.segment.options import OptionChanges, warn_no_effect
from gsanet.segment.prompts.mask_sources import mask_files
from gsanet.segment.result import FrameResult
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import make_folder
from gsanet.utils.input_files import check_not_input, protect_inputs
from gsanet.utils.threads import BackgroundWriter
from gsanet.video.clip import Clip
from gsanet.video.images.display import orientation_of_image, rgb_or_rgba
from gsanet.video.images.io import SUFFIXES, encode_image, open_bytes
from gsanet.video.inputs.clip_spec import ClipSpec
from gsanet.video.inputs.file_kinds import VIDEOS as VIDEO_SUFFIXES
from gsanet.video.inputs.image_sequence import shorten_list
from gsanet.video.open_clip import open_clip
from gsanet.video.queues import queue_depth
from gsanet.video.readers.memory import to_frames
from gsanet.video.readers.source_colors import SourceColors
from gsanet.video.writers.formats import H264
from gsanet.video.writers.output_file import CLIP_FORMATS, IMAGE_FORMATS, OutputFile, is_transparent

Data = TypeVar("Data")

CONTENTS = ("cutout", "overlay", "composite", "masks", "matte")
"""Contents of an output file, attributes of a :class:`FrameRenderer`."""

_MATTES = ("masks", "matte")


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
    grow: int = 0,
    feather: float = 0,
    invert: bool = False,
    crop: bool = False,
    overwrite: bool = False,
    start: float | str = 0.0,
    end: float | str | None = None,
    every: int = 1,
    progress: Callable[[int, int | None], None] | None = None,
    on_file: Callable[[Path], object] | None = None,
    **changes: Unpack[OptionChanges],
) -> Path:
    """Segments one clip into one file. The suffix of *file* decides its format.

    Args:
        source: a video, a folder of frames, an image, or another name that :func:`gsanet.open_clip` takes.
        file: ``{name}`` in it is the name of the clip. With ``{id}``, each object gets a file with all frames.
        segmenter: the default one if None.
        save: what the file shows: ``cutout``, ``overlay``, ``composite``, ``masks`` or ``matte``. If None, the
            composite if there is a *background*, else the cut-out, or the overlay in MP4, which has no transparency.
        background: of the composite (:func:`gsanet.results.background.open_background`).
        grow, feather, invert, crop: edits of the cut-out (:class:`gsanet.results.edits.Edits`).
        overwrite: whether to replace an existing file.
        start, end, every: the frames to segment, as in :func:`gsanet.open_clip`.
        progress: called with the number of finished frames and the number of all frames, if it is known.
        on_file: called with the path of each finished file.
        changes: options that replace those of the segmenter, such as ``masks`` or ``hint``.

    Returns:
        The path of the file; with ``{id}``, that of the first object.

    Raises:
        GsanetError: the clip cannot be read, the file exists or cannot be written, or its format cannot hold the clip.
    """
    path, chosen = Path(file), None if background is None else str(prompt_text(background))
    edits = Edits(grow=grow, feather=feather, invert=invert, crop=crop)
    content = choose_content(path, save, chosen, edits)
    clip = open_clip(source, start=start, end=end, every=every)
    name = FileName.parse(file, clip.name)
    warn_of_typos(file)
    if (existing := name.existing()) and not overwrite:
        names, exist = shorten_list([*map(str, existing)]), "exists" if len(existing) == 1 else "exist"
        raise GsanetError(f"{names} {exist} already: --overwrite replaces existing files (from Python overwrite=True)")
    _check_length(clip, path)
    backdrop = check_background(chosen) if content == "composite" else TRANSPARENT
    if chosen and content != "composite":
        warn_no_effect("--background", f"with --save {save}")
    keeps_size, size = content in _MATTES, H264.encoded_size(clip.width, clip.height)
    if CLIP_FORMATS.get(path.suffix.lower()) is H264 and not (keeps_size or crop) and size != (clip.width, clip.height):
        clip.add_warning(f"{path} has {size[0]}x{size[1]} pixels, as players of H.264 need: .webm keeps the size")
    segmenter = (segmenter or Segmenter.from_pretrained()).with_options(**changes)
    if name.has_id and not (segmenter.options.choice or segmenter.options.has_prompts):
        segmenter = segmenter.with_options(object=ALL)
    fps = source.fps if isinstance(source, ClipSpec) else None
    with protect_inputs(input_files([source], chosen, *mask_files(segmenter.options.masks))), ExitStack() as stack:
        for other in existing:
            check_not_input(other)
        make_folder(name.folder)  # a wrong one fails before the clip is segmented
        boxes: dict[int | None, Box | None] = {None: None}
        if crop or name.has_id:
            passes = stack.enter_context(closing(TwoPasses(clip, progress)))
            passes.read(segmenter.stream(clip, images=False), per_object=name.has_id)
            boxes = {id: passes.box(edits, id) for id in passes.ids} if name.has_id else {None: passes.box(edits)}
            results, progress = passes.results(), passes.progress
        else:
            results = segmenter.stream(clip)
        if not boxes:
            raise GsanetError(f"no object was found in {clip.name}, so {path} was not written: show one with --hint")
        targets = []
        for id, box in boxes.items():
            make_folder(name.path(id).parent)
            output = stack.enter_context(OutputFile(name.path(id), clip, fps=fps, is_matte=keeps_size))
            targets.append(_Target(output, id, box, open_background(backdrop, clip.pixel_aspect)))
        _write_targets(results, clip, targets, content, edits, progress, segmenter)
    if earlier := [str(path) for path in existing if path not in {target.output.path for target in targets}]:
        clip.add_warning(f"this run has no object for {shorten_list(earlier)}: the files of an earlier run stay there")
    if on_file is not None:
        for target in targets:
            on_file(target.output.path)
    return targets[0].output.path


class _Target(NamedTuple):
    """An open file, with its object (None for all), its crop and its background."""

    output: OutputFile
    id: int | None
    box: Box | None
    background: Background | None


def _write_targets(
    results: Results,
    clip: Clip,
    targets: Sequence[_Target],
    content: str,
    edits: Edits,
    progress: Progress | None,
    segmenter: Segmenter,
) -> None:
    """Renders the results in one thread, and encodes them in another one."""
    takes_more_bits = targets[0].output.path.suffix.lower() == ".mov" and content in ("cutout", "composite")
    source = SourceColors.of(clip) if takes_more_bits else None
    renderers = [YuvRenderer(content, target.output) for target in targets]
    depth = queue_depth("rendered", clip, bytes_per_pixel=8 if source else 4)
    with BackgroundWriter[Callable[[], None]](lambda encode: encode(), depth) as encoder:

        def write(result: FrameResult) -> None:
            remainder = source.remainder(result.name, result.image) if source else None
            for (output, id, box, background), render in zip(targets, renderers, strict=True):
                frame = FrameRenderer(result if id is None else result.only(id), background, edits=edits, box=box)
                encoder.put(partial(output.write, render(frame, remainder), result.time))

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
    transparent = is_transparent(suffix)
    if save is not None:
        content = VIDEOS[save].content if save in VIDEOS else save
    elif background is not None:
        content = "composite"
    else:
        content = "cutout" if transparent else "overlay"
    if content not in CONTENTS:
        raise GsanetError(f"{file} can show one of {', '.join(CONTENTS)}, not {save}: save the rest into a folder")
    if not transparent and (content == "cutout" or (content == "composite" and background == "transparent")):
        raise GsanetError(f"{file.suffix} has no transparency: choose .webm, .webp or .mov, or a background")
    edits.require_cutout(content in CUTOUTS, f"{file} shows the {content}; give a --background, or --save matte")
    return content


def _check_length(clip: Clip, file: Path) -> None:
    suffix = file.suffix.lower()
    if clip.length != 1 and suffix not in CLIP_FORMATS:
        choices = f"choose {', '.join(CLIP_FORMATS)}" + (", or --each for one clip per image" if clip.files else "")
        raise GsanetError(f"{file} is a single image, and {clip.name} has more frames: {choices}")
    if clip.length == 1 and suffix not in IMAGE_FORMATS:
        raise GsanetError(f"{clip.name} is a single image: choose .png instead of {file.suffix}")


def remove(
    data: Data,
    *,
    segmenter: Segmenter | None = None,
    overwrite: bool = False,
    grow: int = 0,
    feather: float = 0,
    invert: bool = False,
    crop: bool = False,
    **changes: Unpack[OptionChanges],
) -> Data:
    """Cuts out the most prominent object. The result has the type of *data*.

    ====================  ============================================================================================
    array, PIL image      RGBA, of the same size unless it is cropped
    bytes of an image     bytes of a PNG
    path of an image      path of a new file beside it: ``dog.jpg`` gives ``dog-cutout.png``
    path of a video       the same, ``dog-cutout.webm``
    ====================  ============================================================================================

    Args:
        segmenter: the default one if None. It is loaded once per process.
        overwrite: whether to replace an existing file, if *data* is a path.
        grow, feather, invert, crop: edits of the cut-out (:class:`gsanet.results.edits.Edits`).
        changes: options that replace those of the segmenter, such as ``masks`` or ``hint``.

    Raises:
        GsanetError: *data* cannot be read, or the new file exists.
    """
    segmenter = (segmenter or _default_segmenter()).with_options(**changes)
    result: Any
    edits = Edits(grow=grow, feather=feather, invert=invert, crop=crop)
    if isinstance(data, str | os.PathLike):
        source = Path(data)
        suffix = ".png" if open_clip(source).length == 1 else ".webm"
        file = FileName((str(source.with_name(f"{source.stem}-cutout{suffix}")),))  # braces in it are no placeholders
        result = segment_to_file(source, file, segmenter=segmenter, save="cutout", overwrite=overwrite, **edits.given())
        return type(data)(result)  # type: ignore[call-arg]
    if isinstance(data, bytes):
        with open_bytes(data, "the image") as image:
            pixels = orientation_of_image(image).apply(rgb_or_rgba(image))
        result = encode_image(Image.fromarray(remove(pixels, segmenter=segmenter, **edits.given())), "PNG")
    elif isinstance(data, Image.Image):
        result = Image.fromarray(remove(rgb_or_rgba(data), segmenter=segmenter, **edits.given()))
    elif isinstance(data, np.ndarray) and data.ndim == 3:
        clip = open_clip(to_frames(data) if data.shape[-1] == 3 else [Image.fromarray(data)])
        (frame,) = with_warnings(segmenter.stream(clip), clip, segmenter)
        box = steady_box((item.box for item, _ in frame.selected_objects()), data.shape[:2], edits) if crop else None
        result = FrameRenderer(frame, edits=edits, box=box).cutout
    else:
        raise GsanetError(f"remove() takes a path, bytes, a PIL image or an array (H,W,3), not {type(data).__name__}")
    return result


@lru_cache(maxsize=1)
def _default_segmenter() -> Segmenter:
    return Segmenter.from_pretrained()
