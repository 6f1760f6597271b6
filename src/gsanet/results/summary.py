"""Collects the areas, shots and objects of a clip, for ``summary.json``."""

import zlib
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.segment.result import FrameResult


def hash_mask(mask: NDArray[np.bool_]) -> str:
    """Hash of a mask (H,W). It shows later whether the mask was edited."""
    return f"{zlib.crc32(np.packbits(mask).tobytes()):08x}"


class ClipSummary:
    """Collects the values frame by frame. Keeps no images."""

    def __init__(self) -> None:
        self._shots: list[dict[str, Any]] = []
        self._objects: dict[int, dict[str, Any]] = {}
        self._max_areas: dict[int, int] = {}
        self._has_ids = False
        self._hashes: list[str] = []
        self._mask_area = 0.0
        """Sum over all frames, each a fraction of the frame."""

    @property
    def has_object(self) -> bool:
        """Whether any mask has a pixel."""
        return self._mask_area > 0

    def add(self, result: FrameResult) -> None:
        """Adds the next frame."""
        self._hashes.append(hash_mask(result.mask))
        self._mask_area += float(result.mask.mean())
        name, time = result.name, round(result.time, 3)
        if result.shot == len(self._shots):
            self._shots.append({"first_frame": name, "last_frame": name, "start": time, "end": time})
        del self._shots[result.shot + 1 :]  # after a flash, the shot before it continues
        self._shots[-1] |= {"last_frame": name, "end": time}
        self._has_ids = self._has_ids or result.ids is not None
        for tracked in result.objects:
            first = {"id": tracked.id, "picked": False, "frames": 0, "first_frame": name, "first_time": time}
            entry = self._objects.setdefault(tracked.id, first)
            entry["picked"] |= tracked.picked
            entry["frames"] += 1
            entry |= {"last_frame": name, "last_time": time}
            entry["area"] = entry.get("area", 0.0) + tracked.area / result.mask.size
            if tracked.area > self._max_areas.get(tracked.id, 0):
                self._max_areas[tracked.id] = tracked.area
                entry |= {"box": list(tracked.box), "box_frame": name, "box_time": time}

    def to_dict(self) -> dict[str, Any]:
        """Values for JSON: ``frames``, ``mean_mask_area``, ``shots``, ``mask_hashes`` and, with tracking, ``ids``.

        The area of an object is a fraction of the frame, averaged over the frames with the object. Its box is x, y,
        width and height where the object is largest.
        """
        ids = [
            {**entry, "area": round(entry["area"] / entry["frames"], 6)} for _, entry in sorted(self._objects.items())
        ]
        return {
            "frames": len(self._hashes),
            "mean_mask_area": round(self._mask_area / max(1, len(self._hashes)), 6),
            "shots": self._shots,
            **({"ids": ids} if self._has_ids else {}),
            "mask_hashes": " ".join(self._hashes),  # a list would have a line for each frame
        }
