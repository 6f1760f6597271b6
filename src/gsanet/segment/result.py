"""The result for one frame."""

import os
from copy import copy
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from typing import Any, Literal, NamedTuple, TypedDict, cast

import cv2
import numpy as np
from numpy.typing import NDArray
from PIL import Image

from gsanet.segment.backdrop.decision import ShotBackdrop
from gsanet.segment.backdrop.finder import BackdropFinder
from gsanet.segment.backdrop.surface import Backdrop
from gsanet.segment.label_images import Ids, nearest_label, visible_ids
from gsanet.segment.matting import overlay
from gsanet.segment.matting.alpha import AnyRegion, estimate_alpha, hold_mask, limit_alpha, matte
from gsanet.segment.matting.colors import cut_out
from gsanet.segment.matting.guided_filter import filter_alpha
from gsanet.segment.matting.key import key_alpha
from gsanet.segment.matting.network import open_matting
from gsanet.segment.matting.tiles import TileCache
from gsanet.segment.matting.user_outline import keep_outline
from gsanet.segment.options import AUTO
from gsanet.segment.settings import SETTINGS
from gsanet.utils.errors import GsanetError
from gsanet.utils.extras import package_hint
from gsanet.utils.files import atomic_write
from gsanet.utils.lazy import Lazy
from gsanet.utils.masks import THRESHOLD, object_mask
from gsanet.utils.paths import find_path
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.clip import Frame
from gsanet.video.color.alpha import composite_on_white
from gsanet.video.color.yuv import Pixels, YuvImage, as_rgb
from gsanet.video.resize import resize

_TRANSPARENT_FORMATS = frozenset(("PNG", "WEBP", "TIFF", "AVIF", "JPEG2000"))
"""Image formats, by PIL's names, that store transparency."""


class TrackedObject(NamedTuple):
    """One object in one frame."""

    id: int
    """ID of the object, from 1. It keeps it when it returns, also in another shot."""
    area: int
    """Pixels."""
    box: tuple[int, int, int, int]
    """x, y, width, height in pixels."""
    picked: bool = True
    """Whether the user chose this object."""

    @classmethod
    def of(cls, id: int, where: NDArray[np.bool_]) -> TrackedObject:
        """The object with the mask *where*, (H,W), which must not be empty."""
        left, top, width, height = cv2.boundingRect(where.view(np.uint8))
        return cls(id, int(np.count_nonzero(where)), (left, top, width, height))


def list_objects(ids: NDArray[np.integer]) -> tuple[TrackedObject, ...]:
    """The objects of a label image (H,W), by ID. 0 is the background."""
    return tuple(TrackedObject.of(id, ids == id) for id in visible_ids(ids))


class _Part(NamedTuple):
    """One object of a frame. Its alpha is cut from that of all objects, so no seam shows where they touch."""

    probability: ProbMap
    pixels: NDArray[np.bool_]
    """Those that are nearest to it, (H,W)."""
    whole: ProbMap
    """The map of all objects."""


class _ResizedProbability(Lazy[ProbMap]):
    """The probability map. It is resized to the frame when it is first read."""

    def __get__(self, result: Any, owner: type[object]) -> ProbMap:
        if result is not None:
            result.probability = result.resize_probability()
        return super().__get__(result, owner)


def no_image() -> ImageArray:
    """Value of :attr:`FrameResult.image` if images were not requested."""
    raise GsanetError("this result has no image: segment with images=True")


class MattingFields(TypedDict):
    """The fields of a :class:`FrameResult` that choose its matting network."""

    matting: Path | None
    device: str


class CutoutFields(MattingFields):
    """The fields that say how the cut-out of a stored mask gets its edges."""

    backdrop_choice: str


@dataclass(repr=False)
class FrameResult:
    """One segmented frame.

    Images and maps are computed on first access.
    """

    index: int
    """From 0."""
    time: float
    """Seconds since the first frame."""
    name: str
    """Frame number such as ``00042``, or the name of the image file."""
    image: Lazy[ImageArray] = Lazy()
    """The frame, RGB (H,W,3). A GsanetError without images (``images=False``)."""
    probability: _ResizedProbability = _ResizedProbability()
    """Probability that a pixel belongs to the prominent object, (H,W). A new value changes :attr:`mask`."""
    flow: Lazy[ImageArray] = Lazy()
    """Flow image of the full frame, (h,w,3), at the size of the network's input."""
    slots: dict[str, ProbMap]  # type: ignore[misc]  # mypy takes the descriptors above for default values
    """Slot maps by name (``GSANetOutput.slot_maps``), each (h/16,w/16); empty unless requested."""
    size: tuple[int, int] | None = None
    """(H,W) of the frame. A smaller probability map is enlarged to it."""
    ids: Ids | None = None
    """ID of the object at each pixel, 0 for none, (H,W). None without tracking
    (:attr:`gsanet.segment.options.Options.object`)."""
    objects: tuple[TrackedObject, ...] = ()
    """All objects of the frame, including those that were not chosen; empty without tracking."""
    shot: int = 0
    """Number of the shot in the clip, from 0."""
    threshold: float = THRESHOLD
    """A pixel with a higher probability is in the mask."""
    predicted_iou: float | None = None
    """Estimate of the mask's intersection over union with the true one. None without the tracker."""
    backdrop: Backdrop | None = None
    """The plain backdrop from which the mask was separated. Its ``name`` is its color, such as ``#00b140``."""
    backdrop_choice: str = AUTO
    """How the cut-out of a given or stored mask finds the backdrop in this frame, as the option ``backdrop``."""
    source_alpha: ImageArray | None = None
    """Of a transparent source, (H,W). The cut-out is never more opaque."""
    matting: Path | None = None
    """The network for the edges of the cut-out. None: a guided filter."""
    from_user: bool = False
    """Whether the mask is painted, clicked, or followed from such a one. A backdrop then changes only its outline."""
    device: str = "cpu"
    """Of the matting network."""
    painted: NDArray[np.bool_] | None = None
    """Pixels under the strokes of a brush, (H,W). There, the alpha of the cut-out equals the mask."""
    shot_backdrop: ShotBackdrop | None = None
    """The decision on the backdrop of its shot. A stopped run continues with it."""

    @property
    def pixels(self) -> Pixels:
        """As :attr:`gsanet.video.clip.Frame.pixels`."""
        stored = vars(self)["_image"]
        return stored if isinstance(stored, YuvImage) else self.image

    @property
    def mask(self) -> NDArray[np.bool_]:
        """The object, (H,W)."""
        stored = self.low_res_probability
        if self.size in (None, stored.shape):
            return object_mask(stored, self.threshold)
        # Only the mask is kept: the enlarged map of an 8K frame takes 130 MB.
        source, threshold, mask = vars(self).get("_mask", (None, None, None))
        if source is not stored or threshold != self.threshold:
            mask = object_mask(self.resize_probability(), self.threshold)
            vars(self)["_mask"] = stored, self.threshold, mask
        return cast("NDArray[np.bool_]", mask)

    @property
    def is_unsure(self) -> bool:
        """Whether the predicted IoU is lower than an inexact outline explains. The mask is then worth a look."""
        if self.predicted_iou is None or self.predicted_iou >= SETTINGS.unsure:
            return False
        mask = object_mask(self.low_res_probability, self.threshold).view(np.uint8)
        outline = np.count_nonzero(cv2.morphologyEx(mask, cv2.MORPH_GRADIENT, np.ones((2, 2), np.uint8)))
        explained = SETTINGS.outline_error * outline / np.sqrt(max(1, cv2.countNonZero(mask)))
        return bool(self.predicted_iou + explained < SETTINGS.unsure)

    @property
    def low_res_probability(self) -> ProbMap:
        """The probability map at the size at which it is stored, (h,w)."""
        return vars(self)["_probability"]

    @low_res_probability.setter
    def low_res_probability(self, probability: ProbMap) -> None:
        self.probability = probability

    def resize_probability(self) -> ProbMap:
        """The probability map at the size of the frame, (H,W), without storing it."""
        stored = self.low_res_probability
        return stored if self.size is None else resize(stored, self.size)

    @property
    def overlay(self) -> ImageArray:
        """The frame with the object tinted and its contour drawn, RGB (H,W,3)."""
        return overlay.overlay(self.image, self.mask)

    @property
    def cutout(self) -> ImageArray:
        """The object on transparency, RGBA (H,W,4). Colors are not multiplied by alpha."""
        return as_rgb(cut_out(self.image, self.estimate_alpha()).packed())

    @property
    def matte(self) -> NDArray[np.uint16]:
        """Alpha of the cut-out, from 0 to 65535, (H,W)."""
        return matte(self.pixels, self.estimate_alpha())

    def estimate_alpha(self, tiles: TileCache | None = None) -> AnyRegion | None:
        """The common part of :attr:`cutout` and :attr:`matte`.

        Args:
            tiles: of the earlier frames of a video. Without them, alpha depends only on this frame.
        """
        image, probability, backdrop = self.pixels, self.low_res_probability, self.backdrop
        part: _Part | None = vars(self).get("_part")
        if part is not None and part.probability is not probability:  # a new map has replaced that of the part
            part = None
        probability = probability if part is None else part.whole
        if backdrop is None:
            finder = BackdropFinder(self.backdrop_choice, self.threshold, adds_things=False)
            keyed, backdrop, _ = finder.key(image, probability, self.source_alpha)
            probability = probability if self.from_user else keyed
        region: AnyRegion | None
        if backdrop is not None:
            region = key_alpha(image, probability, self.threshold, backdrop, keeps_mask=self.from_user)
        elif self.matting:
            network = open_matting(self.matting, self.device)
            region = estimate_alpha(image, probability, self.threshold, network=network, tiles=tiles)
        else:
            region = filter_alpha(image, probability, self.threshold)
        if region is not None and backdrop is None and self.from_user:
            region = keep_outline(region, image, probability, self.threshold)
        if region is not None and part is not None:
            own = part.pixels[region.place]
            region.alpha[: own.shape[0], : own.shape[1]] *= own
        if region is not None and self.painted is not None:
            region = hold_mask(region, self.mask, self.painted)
        return region and limit_alpha(region, image, self.source_alpha)

    def plot(self) -> ImageArray:
        """The overlay with a box and an ID for each selected object, RGB (H,W,3)."""
        image = self.overlay
        for item, _ in self.selected_objects():
            overlay.draw_box(image, item.box, "object" if self.ids is None else f"object {item.id}")
        return image

    def save(self, path: str | os.PathLike[str], image: Literal["cutout", "overlay", "mask"] | None = None) -> Path:
        """Writes one image of this frame, in the format that the suffix of *path* names.

        Args:
            image: what to write. If None, the cut-out. A format without transparency (JPEG) shows it on white.

        Raises:
            GsanetError: PIL cannot write this format, the format has no transparency, or the file cannot be written.
        """
        file = Path(find_path(os.fspath(path)))
        format = Image.registered_extensions().get(file.suffix.lower())
        if format not in Image.SAVE:
            raise GsanetError(f"cannot write {file}: end its name with an image format, such as .png or .jpg")
        transparent = format in _TRANSPARENT_FORMATS
        kind = image or "cutout"
        if kind not in ("cutout", "overlay", "mask"):
            raise GsanetError(f"cannot save {kind!r}: choose cutout, overlay or mask")
        if image == "cutout" and not transparent:
            raise GsanetError(f"cannot write {file}: {format} has no transparency, choose .png")
        pixels = self.mask.view(np.uint8) * np.uint8(255) if kind == "mask" else getattr(self, kind)
        if kind == "cutout" and not transparent:
            pixels = composite_on_white(pixels)
        with atomic_write(file) as temporary:
            Image.fromarray(pixels).save(temporary, format=format)
        return file

    def selected_objects(self) -> list[tuple[TrackedObject, NDArray[np.bool_]]]:
        """The selected objects, each with its mask (H,W). Without tracking, the whole mask is one object."""
        if self.ids is None:
            mask = self.mask
            return [(TrackedObject.of(1, mask), mask)] if mask.any() else []
        return [(item, self.ids == item.id) for item in self.objects if item.picked]

    def only(self, id: int) -> FrameResult:
        """This frame with one of its objects. It is empty if the frame lacks it. Without tracking, the ID is 1.

        The alphas of all objects add up to that of this frame.
        """
        ids = self.mask.astype(np.uint16) if self.ids is None else self.ids
        own = ids == id
        # The soft border around a mask belongs to the nearest object.
        nearest = nearest_label(ids) == id if own.any() else own
        objects = tuple(item for item in self.objects if item.id == id)
        result = self.copy_with(probability=self.resize_probability() * nearest, ids=ids * own, objects=objects)
        if own.any():
            vars(result)["_part"] = _Part(result.low_res_probability, nearest, self.low_res_probability)
        return result

    def to_supervision(self) -> Any:
        """The selected objects as ``supervision.Detections``, with masks, boxes and IDs.

        The confidence of an object is the mean probability in its mask.

        Raises:
            GsanetError: the package ``supervision`` is not installed.
        """
        try:
            supervision = import_module("supervision")
        except ImportError:
            raise GsanetError(f"to_supervision() needs another package: {package_hint('supervision')}") from None
        selected = self.selected_objects()
        if not selected:
            return supervision.Detections.empty()
        boxes = np.array([item.box for item, _ in selected], np.float32)
        boxes[:, 2:] += boxes[:, :2]
        probability = self.resize_probability()
        return supervision.Detections(
            xyxy=boxes,
            mask=np.stack([mask for _, mask in selected]),
            confidence=np.array([probability[mask].mean() for _, mask in selected], np.float32),
            class_id=np.zeros(len(selected), int),
            tracker_id=None if self.ids is None else np.array([item.id for item, _ in selected]),
        )

    def copy_with(self, **changes: Any) -> FrameResult:
        """A copy with other values. Unlike :func:`dataclasses.replace` it computes no image or map."""
        if unknown := changes.keys() - self.__dataclass_fields__.keys():
            raise TypeError(f"a result has no field {min(unknown)}")
        result = copy(self)
        vars(result).pop("_mask", None)
        for name, value in changes.items():
            setattr(result, name, value)
        return result

    def __repr__(self) -> str:
        names = ("index", "time", "name", "size", "objects", "shot", "threshold")
        return f"FrameResult({', '.join(f'{name}={getattr(self, name)!r}' for name in names)})"


def result_from_masks(
    frame: Frame, probability: ProbMap, nearest_ids: Ids | None = None, threshold: float = THRESHOLD
) -> FrameResult:
    """Result of a frame whose masks are given or stored. It has no flow image.

    Args:
        probability: (h,w).
        nearest_ids: ID of the nearest object, (h,w); None without tracking.
    """
    size = frame.size
    result = FrameResult(
        frame.index, frame.time, frame.name, frame.pixels, probability, _no_flow, {}, size, threshold=threshold
    )
    result.source_alpha = frame.alpha
    if nearest_ids is not None:
        ids = cv2.resize(nearest_ids, size[::-1], interpolation=cv2.INTER_NEAREST_EXACT)
        result.ids = np.where(result.mask, ids, np.uint16(0))
        result.objects = list_objects(result.ids)
    return result


def _no_flow() -> ImageArray:
    raise GsanetError("results from given masks have no flow image: leave out --save flow and panel")
