"""Writes annotations: RLE, COCO and YOLO."""

import json
from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray
from PIL import Image

from gsanet.segment.result import FrameResult
from gsanet.utils.files import atomic_write, write_text
from gsanet.utils.version import __version__


@dataclass
class AnnotationWriter(ABC):
    """Writes one annotation format into *folder*, frame by frame. Memory does not grow with the length of the clip."""

    folder: Path
    files: Mapping[str, str] = field(default_factory=dict)
    """The source file of each frame (:attr:`gsanet.video.clip.Clip.files`)."""

    def __post_init__(self) -> None:  # noqa: B027 - dataclasses call it in subclasses only if it exists here
        """Prepares the files."""

    def image_name(self, result: FrameResult) -> str:
        """File name of a frame's image: that of the source file, or ``FRAME.png`` for a video."""
        return self.files.get(result.name, f"{result.name}.png")

    @abstractmethod
    def add(self, result: FrameResult) -> None:
        """Writes the annotation of one frame."""

    def close(self) -> None:  # noqa: B027 - most subclasses have nothing to finish
        """Finishes the files after the last frame."""


class RleWriter(AnnotationWriter):
    """``rle.jsonl``: one line per frame, in the format of ``pycocotools.mask.decode``."""

    def add(self, result: FrameResult) -> None:
        line = {"frame": result.name, "time": round(result.time, 6), **encode_rle(result.mask)}
        append_line(self.folder / "rle.jsonl", json.dumps(line))


def encode_rle(mask: NDArray[np.bool_]) -> dict[str, Any]:
    """Encodes a mask (H,W) in COCO's compressed RLE: ``size`` [H, W] and ``counts``."""
    # Imported here because only two outputs need it.
    from pycocotools import mask as coco

    code = coco.encode(np.asfortranarray(mask, np.uint8))
    return {"size": list(mask.shape), "counts": code["counts"].decode("ascii")}


def append_line(file: Path, line: str) -> None:
    """Appends a line to *file*."""
    # This error handler keeps file names that are not valid UTF-8.
    with file.open("a", encoding="utf-8", errors="surrogateescape") as stream:
        stream.write(f"{line}\n")


CATEGORY = "object"

_IMAGE_SUFFIXES = frozenset((".bmp", ".jpeg", ".jpg", ".png", ".tif", ".tiff", ".webp"))
"""Image formats that all annotation and training tools read. Frames with other suffixes are saved as PNG."""

_VALIDATION_FRACTION = 0.1
"""Fraction of a clip's frames in the validation split for YOLO."""

_MIN_CORNERS = 3

_POLYGON_TOLERANCE = 0.75
"""Maximum distance in pixels between polygon and mask border. An exact polygon has ten times as many corners."""


class CocoWriter(AnnotationWriter):
    """``coco.json``: an image for each frame, and an annotation for each object in it.

    FiftyOne reads ``track_id`` from the annotation, Datumaro from ``attributes``. ``iscrowd`` is 0 because training
    code skips crowds.
    """

    name = "coco.json"
    attributes: Mapping[str, bool] = MappingProxyType({})
    """Attributes of all annotations."""
    has_boxes = True

    def __post_init__(self) -> None:
        self._entries = {kind: self.folder / f".{self.name}.{kind}.part" for kind in ("images", "annotations")}
        """Files with one line for each entry."""
        self._counts = dict.fromkeys(self._entries, 0)

    def add(self, result: FrameResult) -> None:
        height, width = result.mask.shape
        image_id = self._add_entry(
            "images", file_name=self.image_name(result), height=height, width=width, time=round(result.time, 6)
        )
        for tracked, mask in result.selected_objects():
            self._add_entry(
                "annotations",
                image_id=image_id,
                category_id=1,
                segmentation=self.segmentation(mask),
                area=tracked.area,
                bbox=tracked.box if self.has_boxes else [],
                iscrowd=0,
                track_id=tracked.id,
                attributes={"track_id": tracked.id, **self.attributes},
            )

    def _add_entry(self, kind: str, **entry: Any) -> int:
        """Adds an image or an annotation, and returns its ID."""
        self._counts[kind] += 1
        append_line(self._entries[kind], json.dumps({"id": self._counts[kind], **entry}))
        return self._counts[kind]

    def segmentation(self, mask: NDArray[np.bool_]) -> Any:
        """Run-length code or polygons of a mask."""
        return encode_rle(mask)

    def close(self) -> None:
        header = {
            "info": {"description": "masks made by gsanet", "version": __version__},
            "licenses": [],
            "categories": [{"id": 1, "name": CATEGORY, "supercategory": ""}],
        }
        with atomic_write(self.folder / self.name) as temp_path, temp_path.open("w", encoding="utf-8") as file:
            file.write(json.dumps(header)[:-1])
            for kind, entries in self._entries.items():
                file.write(f', "{kind}": [')
                if entries.exists():
                    with entries.open(encoding="utf-8") as lines:
                        file.writelines((",\n" if i else "\n") + line.rstrip("\n") for i, line in enumerate(lines))
                    entries.unlink()
                file.write("]")
            file.write("}\n")


class CvatWriter(CocoWriter):
    """``cvat.json``: like ``coco.json``, with one track per object in CVAT.

    CVAT makes tracks of annotations with a ``track_id`` and a ``keyframe``. It has no tracks of masks, but of
    polygons. It matches frames by ``file_name`` without its suffix, or reads this name as the frame number.
    """

    name = "cvat.json"
    attributes = MappingProxyType({"keyframe": True})
    has_boxes = False  # newer versions of Datumaro would add each box to the track

    def segmentation(self, mask: NDArray[np.bool_]) -> list[list[float]]:
        """One polygon, as several would be several tracks."""
        return [np.round(mask_to_polygon(mask), 2).ravel().tolist()]


class YoloWriter(AnnotationWriter):
    """``yolo/``: ``labels/train/FRAME.txt`` with one line per object, ``data.yaml``, and two lists of images.

    The lists are ``train.txt`` and ``val.txt``. Ultralytics does not train without ``val``. No image may be in both
    lists: Datumaro, which reads this format for CVAT, would import each polygon twice.

    Paths begin with ``./`` and ``data.yaml`` has no ``path``. Only then does Ultralytics resolve the paths relative to
    the lists, in any working directory.

    Polygons have no holes and no object IDs. Ultralytics skips images with other suffixes than its own, so those are
    PNG files.
    """

    def __post_init__(self) -> None:
        self.folder = self.folder / "yolo"

    def add(self, result: FrameResult) -> None:
        size = result.mask.shape[::-1]
        polygons = [mask_to_polygon(mask) / size for _, mask in result.selected_objects()]
        lines = [" ".join(("0", *(f"{value:.6f}" for value in polygon.ravel()))) for polygon in polygons]
        labels = self.folder / "labels" / "train" / f"{result.name}.txt"
        write_text(labels, "".join(f"{line}\n" for line in lines), parents=True)
        append_line(self.folder / "train.txt", f"./images/train/{yolo_name(self.image_name(result))}")

    def close(self) -> None:
        image_list = self.folder / "train.txt"
        lines = image_list.read_bytes().splitlines(keepends=True) if image_list.exists() else []
        # The last frames are for validation. Frames between training frames would be nearly the same images.
        train_count = max(min(1, len(lines)), len(lines) - max(1, round(_VALIDATION_FRACTION * len(lines))))
        for split, split_lines in (("train", lines[:train_count]), ("val", lines[train_count:])):
            with atomic_write(self.folder / f"{split}.txt", parents=True) as temp_path:
                temp_path.write_bytes(b"".join(split_lines))
        settings = f"train: train.txt\nval: val.txt\nnames:\n  0: {CATEGORY}\n"
        write_text(self.folder / "data.yaml", settings, parents=True)


def yolo_name(name: str) -> str:
    """Name of an image in a YOLO dataset."""
    return name if Path(name).suffix.lower() in _IMAGE_SUFFIXES else f"{Path(name).stem}.png"


class FramesWriter(AnnotationWriter):
    """``frames/``: the images that ``coco.json`` and the lists in ``yolo/`` name."""

    def add(self, result: FrameResult) -> None:
        file = self.folder / "frames" / self.image_name(result)
        # Programs detect the format by the content, so a PNG may have another suffix.
        suffix = file.suffix.lower() if file.suffix.lower() in _IMAGE_SUFFIXES else ".png"
        with atomic_write(file, parents=True) as temp_path:
            Image.fromarray(result.image).save(temp_path, Image.registered_extensions()[suffix], quality=95)


RECORDS: dict[str, type[AnnotationWriter]] = {
    "rle": RleWriter,
    "coco": CocoWriter,
    "cvat": CvatWriter,
    "yolo": YoloWriter,
    "frames": FramesWriter,
}
"""Outputs for annotation tools and training."""


def mask_to_polygon(mask: NDArray[np.bool_]) -> NDArray[np.float64]:
    """One polygon around all connected components of *mask* (H,W): its corners (N,2) as x and y in pixels.

    The mask must not be empty. Lines of zero width join the components, as in the labels that Ultralytics converts from
    COCO. Ultralytics reads each polygon as one object, and a mask may have specks beside its object.
    """
    height, width = mask.shape
    # At twice the size, contours run along the edges of the pixels, not through their centers.
    enlarged = cv2.resize(mask.view(np.uint8), (2 * width, 2 * height), interpolation=cv2.INTER_NEAREST)
    contours, _ = cv2.findContours(enlarged, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_NONE)
    polygon = np.zeros(0, np.complex128)  # x + iy, which is fast for noise with thousands of components
    for contour in sorted(contours, key=len, reverse=True):
        corners = cv2.approxPolyDP(contour, 2 * _POLYGON_TOLERANCE, True)
        if len(corners) < _MIN_CORNERS:
            corners = contour  # the component has only a few pixels
        points = corners[:, 0] @ (1, 1j)
        if len(polygon):
            nearest = int(np.abs(polygon - points[0]).argmin())
            points = np.concatenate((polygon[: nearest + 1], points, points[:1], polygon[nearest:]))
        polygon = points
    return (np.stack((polygon.real, polygon.imag), axis=1) + 0.5) / 2
