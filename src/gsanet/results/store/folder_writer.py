"""Writes the results of one clip into its folder."""

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack
from fractions import Fraction
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.results.render.analysis import NO_ANALYSIS, Analysis
from gsanet.results.render.background import DEFAULT_BACKGROUND, TRANSPARENT, open_background
from gsanet.results.render.behind import open_behind
from gsanet.results.render.edits import NO_EDITS, Edits
from gsanet.results.render.ground_truth import PANELS, open_ground_truth
from gsanet.results.render.panel import to_uint8_gray
from gsanet.results.render.renderer import RenderedFrame, Renderer
from gsanet.results.store.annotations import RECORDS, yolo_name
from gsanet.results.store.clip_summary import ClipSummary
from gsanet.results.store.hard_links import link_or_copy
from gsanet.results.store.stored_masks import FROM_OBJECTS
from gsanet.segment.matting.alpha import LONG_SIDE
from gsanet.segment.result import FrameResult
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import make_folder
from gsanet.video.clip import Clip
from gsanet.video.images.io import write_ids, write_image, write_mask
from gsanet.video.open_clip import may_be_image
from gsanet.video.readers.source_colors import SourceColors
from gsanet.video.writers.exr import write_exr
from gsanet.video.writers.metadata import photo_metadata
from gsanet.video.writers.output_file import OutputFile
from gsanet.video.writers.photo import write_photo

IMAGES: dict[str, Callable[[RenderedFrame], Mapping[str, NDArray[Any]]]] = {
    "masks": lambda frame: {"masks": frame.result.mask},
    "cutout": lambda frame: {"cutout": frame.cutout},
    "matte": lambda frame: {"matte": frame.alpha},
    "exr": lambda frame: {"exr": np.dstack((frame.cutout[..., :3], frame.alpha))},
    "panel": lambda frame: {"panel": frame.panel},
    "slots": lambda frame: {f"slots/{name}": to_uint8_gray(values) for name, values in frame.result.slots.items()},
    "flow": lambda frame: {"flow": frame.result.flow},
    "probability": lambda frame: {"probability": to_uint8_gray(frame.result.probability)},
    "ids": lambda frame: {"ids": frame.ids},
}
"""Outputs that are images: name -> folder -> image of a frame. Each file has the name of its frame."""


class VideoOutput(NamedTuple):
    """A video file, named after its output."""

    content: str
    """For :meth:`RenderedFrame.for_file`."""
    suffix: str = ".mp4"
    """Format (:data:`gsanet.video.writers.output_file.CLIP_FORMATS`)."""


VIDEOS: dict[str, VideoOutput] = {
    "overlay": VideoOutput("overlay"),
    "alpha": VideoOutput("cutout", ".webm"),
    "prores": VideoOutput("cutout", ".mov"),
    "composite": VideoOutput("composite"),
    "panel_video": VideoOutput("panel"),
}
"""Outputs that are videos. A composite without a background is like ``alpha``. Outputs of a photo are images, such as
``overlay.png``."""

KINDS = (*VIDEOS, *IMAGES, *RECORDS)
"""All outputs."""

NEED_SLOTS = PANELS | {"slots"}

NOT_RESUMABLE = NEED_SLOTS | {"flow"}
"""Outputs that need more than a journal stores."""

CUTOUTS = frozenset({"cutout", "matte", "exr", "alpha", "prores", "composite"})
"""Outputs that need matting."""

NO_IMAGE = frozenset({"masks", "probability", "slots", "flow", "ids", "rle", "coco", "cvat", "yolo"})
"""Outputs that need no image of the frame. Without images, less memory is needed."""

DEFAULT = ("masks", "overlay")


def _keyframe_panel(frame: RenderedFrame) -> Mapping[str, NDArray[Any]]:
    return {"panel": frame.panel} if frame.result.slots else {}


def video_name(kind: str, background: str | None, is_photo: bool) -> str:
    """File name of one of the :data:`VIDEOS`."""
    is_transparent = kind == "composite" and background == TRANSPARENT
    return kind + (".png" if is_photo else ".webm" if is_transparent else VIDEOS[kind].suffix)


def parse_outputs(save: str | Iterable[str], background: object = None, edits: Edits = NO_EDITS) -> tuple[str, ...]:
    """Checks a list or a text of outputs: ``masks,overlay``. A *background* adds the composite to the default ones.

    Raises:
        GsanetError: an output is unknown, the list is empty, or it has no composite for the background, or no
            cut-out for the *edits*.
    """
    names = (save if isinstance(save, str) else ",".join(save)).split(",")
    kinds = tuple(dict.fromkeys(name.strip() for name in names if name.strip()))
    unknown = [kind for kind in kinds if kind not in KINDS]
    if unknown or not kinds:
        raise GsanetError(f"cannot save {', '.join(unknown) or 'nothing'}: choose from {', '.join(sorted(KINDS))}")
    background = edits.choose_background(None if background is None else str(background))
    if background is not None and kinds == DEFAULT:
        kinds += ("composite",)
    if "composite" not in kinds and edits.of_composite:
        raise GsanetError(f"{edits.of_composite} changes only the output composite: save it, too")
    if background is not None and background != DEFAULT_BACKGROUND and "composite" not in kinds:
        raise GsanetError("a background is only for the output composite: save it, too, or remove the background")
    edits.require_cutout(not CUTOUTS.isdisjoint(kinds), f"save one of {', '.join(sorted(CUTOUTS))}")
    return kinds


class ClipWriter(AbstractContextManager["ClipWriter"]):
    """Writes the results of one clip into the existing *folder*, frame by frame.

    Use it in a ``with`` block. The videos are finished at its end, or removed if it fails.

    Args:
        kinds: from :func:`parse_outputs`.
        background: of a composite (:func:`gsanet.results.render.background.open_background`).
        truth: a folder of ground truth, for panels (:func:`gsanet.results.render.ground_truth.open_ground_truth`).
        fps: constant frame rate of the videos. If None, frames keep their times.
        edits, analysis: for the :class:`Renderer`.
        keyframe_panels: whether only frames with slot maps get a panel.

    Raises:
        GsanetError: the background is invalid, or the clip has no ground truth.
    """

    def __init__(
        self,
        folder: Path,
        clip: Clip,
        kinds: Sequence[str],
        *,
        background: str = DEFAULT_BACKGROUND,
        truth: str | os.PathLike[str] | None = None,
        fps: Fraction | None = None,
        edits: Edits = NO_EDITS,
        analysis: Analysis = NO_ANALYSIS,
        keyframe_panels: bool = False,
    ) -> None:
        self.folder = folder
        self.summary = ClipSummary()
        pixel_aspect = edits.pixel_aspect(clip.pixel_aspect)
        self._renderer = Renderer(
            clip,
            edits,
            open_background(background, pixel_aspect, edits.blur, clip.add_note) if "composite" in kinds else None,
            analysis,
            behind=open_behind(edits, pixel_aspect, clip.add_note) if "composite" in kinds else None,
            truth=None if truth is None else open_ground_truth(Path(truth), clip.name),
            source=SourceColors.of(clip) if "prores" in kinds else None,
            # With tiles, small frames get coarser edges. Only the encoder of a video hides that.
            reuses_tiles=max(clip.height, clip.width) >= LONG_SIDE or CUTOUTS.intersection(kinds).isdisjoint(IMAGES),
        )
        images = IMAGES | ({"panel": _keyframe_panel} if keyframe_panels else {})
        self._images = [images[kind] for kind in kinds if kind in images]
        if "masks" in kinds and not FROM_OBJECTS.isdisjoint(kinds):  # corrected masks need the IDs of their objects
            self._images.append(lambda frame: {} if frame.result.ids is None else {"ids": frame.ids})
        self._unfinished = ExitStack()
        self._videos: list[tuple[OutputFile, str]] = []
        is_photo = clip.length == 1 and clip.path is not None and clip.path.is_file() and may_be_image(clip.path)
        self._write_image: Callable[[Path, Any], None] = (
            partial(write_photo, metadata=photo_metadata(clip)) if is_photo else write_image
        )
        self._writers: dict[str, Callable[[Path, Any], None]] = {"masks": write_mask, "ids": write_ids}
        self._writers["exr"] = partial(write_exr, pixel_aspect=pixel_aspect)
        for kind in kinds:
            if kind in VIDEOS:
                content, path = VIDEOS[kind].content, folder / video_name(kind, background, is_photo)
                keep_aspect = pixel_aspect != 1 if kind in CUTOUTS else content != "panel"
                file = OutputFile(path, clip, fps=fps, keep_aspect=keep_aspect)
                self._videos.append((self._unfinished.enter_context(file), content))
        self._records = [RECORDS[kind](folder, clip.files) for kind in kinds if kind in RECORDS]

    def add(self, result: FrameResult) -> None:
        """Writes one frame.

        Raises:
            GsanetError: a file cannot be written.
        """
        frame = self._renderer(result)
        for images_of in self._images:
            for folder, image in images_of(frame).items():
                make_folder(self.folder / folder)
                write = self._writers.get(folder, self._write_image)
                write(self.folder / folder / f"{result.name}.{'exr' if folder == 'exr' else 'png'}", image)
        for file, content in self._videos:
            file.write(frame.for_file(content, file), result.time)
        for record in self._records:
            record.add(result)
        self.summary.add(result)

    def __exit__(self, kind: type[BaseException] | None, *error: Any) -> None:
        self._unfinished.__exit__(kind, *error)
        if kind is None:
            for record in self._records:
                record.close()
            frames, yolo = self.folder / "frames", self.folder / "yolo"
            if frames.is_dir() and yolo.is_dir():
                make_folder(images := yolo / "images" / "train")  # where Ultralytics expects them
                for image in frames.iterdir():
                    link_or_copy(image, images / yolo_name(image.name))
