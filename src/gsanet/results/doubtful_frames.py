"""Collects the frames that a user should check: those with an unsure mask, and those without an object."""

from typing import Any

from gsanet.segment.result import FrameResult

Run = dict[str, Any]
"""Consecutive frames, as ``summary.json`` lists them.

``first_frame`` and ``last_frame`` are their names. Their times are at least ``start``, and less than ``end``.
A stored run may lack the names.
"""


def contains(run: Run, time: float) -> bool:
    """Whether the frame at this *time* belongs to a *run*."""
    return bool(run["start"] <= round(time, 3) < run["end"])


class DoubtfulFrames:
    """Takes the frames of a clip in their order.

    Attributes:
        unsure: runs of frames with an unsure mask. Each has its ``lowest_predicted_iou``.
        empty: runs of frames without an object.
    """

    def __init__(self) -> None:
        self.unsure: list[Run] = []
        self.empty: list[Run] = []
        self._last: tuple[int, list[Run]] | None = None
        """Index of the last doubtful frame, and the list that has it."""

    def add(self, result: FrameResult) -> None:
        """Adds the next frame, if it is doubtful."""
        if not result.mask.any():
            self.add_empty(result.index, result.name, result.time)
        elif result.is_unsure:
            self.add_unsure(result.index, result.name, result.time, result.predicted_iou or 0.0)

    def add_empty(self, index: int, name: str, time: float) -> None:
        """Adds a frame without an object."""
        self._extend(self.empty, index, name, time)

    def add_unsure(self, index: int, name: str, time: float, predicted_iou: float = 0.0) -> None:
        """Adds a frame with an unsure mask."""
        run = self._extend(self.unsure, index, name, time)
        run["lowest_predicted_iou"] = min(round(predicted_iou, 3), run.get("lowest_predicted_iou", 1.0))

    def _extend(self, runs: list[Run], index: int, name: str, time: float) -> Run:
        if not (self._last and self._last[0] == index - 1 and self._last[1] is runs):
            runs.append({"first_frame": name, "last_frame": name, "start": round(time, 3)})
        self._last = index, runs
        runs[-1] |= {"last_frame": name, "end": round(round(time, 3) + 0.001, 3)}
        return runs[-1]
