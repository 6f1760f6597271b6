"""Collects the areas, shots and objects of a clip, for ``summary.json``."""

import re
import zlib
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.model_files.models import installed_model_for, is_model_name, packaged_models
from gsanet.results.doubtful_frames import DoubtfulFrames
from gsanet.results.store.summary import MaskStatistics, ShotSummary
from gsanet.segment.matting.network import NONE, open_matting
from gsanet.segment.networks.choose import NamedMatting
from gsanet.segment.result import FrameResult
from gsanet.video.inputs.fingerprint import hash_files


def hash_mask(mask: NDArray[np.bool_]) -> str:
    """Hash of a mask (H,W). It shows later whether the mask was edited."""
    return f"{zlib.crc32(np.packbits(mask).tobytes()):08x}"


def name_pattern(name: str) -> str:
    """Name of a frame with 0 for each number. The frames of a clip usually have one pattern."""
    return re.sub(r"\d+", "0", name)


def matting_hash(file: Path | None) -> str | None:
    """Name or hash of a matting network. A wrong file raises a GsanetError, before the clip is segmented."""
    if file is None:
        return NONE
    for model in map(installed_model_for, (False, True)):  # ``base`` has the network of the first
        if model and model.matting == file:
            return model.name
    open_matting(file, "cpu")
    return hash_files([file])


def is_matting_file(name: str) -> bool:
    """Whether a :func:`matting_hash` stands for a file of the user."""
    return name != NONE and not is_model_name(name)


def matting_file(named: NamedMatting | None) -> str | None:
    """The absolute path of a matting network of the user, if a summary may show it."""
    if not (named and named.is_option and named.file):
        return None
    is_packaged = any(named.file == model.matting for model in packaged_models().values())
    return None if is_packaged else str(named.file.absolute())


class ClipSummary:
    """Collects the values frame by frame. Keeps no images."""

    def __init__(self) -> None:
        self._shots: list[ShotSummary] = []
        self._objects: dict[int, dict[str, Any]] = {}
        self._max_areas: dict[int, int] = {}
        self._has_ids = False
        self._patterns: dict[str, None] = {}
        self._hashes: list[str] = []
        self._doubtful = DoubtfulFrames()
        self._ious: list[float] = []
        self._mask_area = 0.0
        """Sum over all frames, each a fraction of the frame."""

    def add(self, result: FrameResult) -> None:
        """Adds the next frame."""
        self._hashes.append(hash_mask(result.mask))
        self._mask_area += np.count_nonzero(result.mask) / result.mask.size
        self._doubtful.add(result)
        self._ious += [] if result.predicted_iou is None else [result.predicted_iou]
        name, time = result.name, round(result.time, 3)
        self._patterns[name_pattern(name)] = None
        if result.shot == len(self._shots):
            self._shots.append({"first_frame": name, "last_frame": name, "start": time, "end": time})
        del self._shots[result.shot + 1 :]  # after a flash, the shot before it continues
        self._shots[-1].update({"last_frame": name, "end": time})
        if result.backdrop is not None:
            self._shots[-1].setdefault("backdrop", result.backdrop.name)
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

    def statistics(self) -> MaskStatistics:
        """The values of all frames so far."""
        ids: list[Any] = [
            {**entry, "area": round(entry["area"] / entry["frames"], 6)} for _, entry in sorted(self._objects.items())
        ]
        return MaskStatistics(
            frames=len(self._hashes),
            mean_mask_area=round(self._mask_area / max(1, len(self._hashes)), 6),
            shots=self._shots,
            backdrop=next((shot["backdrop"] for shot in self._shots if "backdrop" in shot), None),
            ids=ids if self._has_ids else None,
            mean_predicted_iou=round(float(np.mean(self._ious)), 3) if self._ious else None,
            unsure=self._doubtful.unsure if self._ious else None,
            empty=self._doubtful.empty,
            frame_patterns=[*self._patterns] if len(self._patterns) > 1 else None,
            mask_hashes=" ".join(self._hashes),
        )
