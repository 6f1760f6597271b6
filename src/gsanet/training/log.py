"""Logs of a training run: progress bar or lines, ``metrics.csv``, TensorBoard and image grids."""

import csv
import time
from collections import deque
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray
from rich.console import Console
from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeRemainingColumn
from torch.utils.tensorboard import SummaryWriter

from gsanet.utils.files import atomic_write
from gsanet.utils.types import ImageArray
from gsanet.video.resize import resize

_HEADER = ["step", "name", "value"]
_VALIDATION = "val/"


def _remove_entries(file: Path, first_step: int) -> None:
    """Remove the entries of *file* that a run resumed at *first_step* will write again, and incomplete lines.

    A loss has the number of steps before it, a validation the number of steps after which it ran.
    """
    rows = [_HEADER]
    if first_step and file.is_file():
        with file.open(newline="", encoding="utf-8", errors="replace") as lines:
            for row in csv.reader(lines):
                if len(row) == len(_HEADER) and row[0].isdecimal() and row[2]:
                    is_validation = row[1].startswith(_VALIDATION)
                    if int(row[0]) < (first_step + 1 if is_validation else first_step):
                        rows.append(row)
    with atomic_write(file) as temp_path, temp_path.open("w", newline="", encoding="utf-8") as lines:
        csv.writer(lines).writerows(rows)


class _Console(Console):
    """Console on stderr. If stderr is closed, training continues without console output.

    Ctrl-C closes the pipe in `2>&1 | tee log`, for example. The run can still save its checkpoint.
    """

    def on_broken_pipe(self) -> None:
        self.quiet = True


class RunLog(ExitStack):
    """Logger of a run, used as a context manager.

    Args:
        out: folder of the run.
        steps: number of steps of the whole run.
        first: number of steps before this session.
        batch: samples per step, over all processes.
        every: steps between log entries.
    """

    def __init__(self, out: Path, steps: int, first: int, batch: int, every: int, *, quiet: bool = False) -> None:
        super().__init__()
        self._out, self._steps, self._first, self._batch, self._every = out, steps, first, batch, every
        self._losses: deque[float] = deque(maxlen=100)
        self._started = self._entry = time.monotonic()
        self._line = self._waited = 0.0
        self._board = self.enter_context(SummaryWriter(str(out / "tensorboard"), purge_step=first))
        file = out / "metrics.csv"
        _remove_entries(file, first)
        self._file = self.enter_context(file.open("a", newline="", encoding="utf-8"))
        self._csv = csv.writer(self._file)
        self._console = _Console(stderr=True, quiet=quiet)
        self._bar = self.enter_context(Progress(
            TextColumn("step"), MofNCompleteColumn(), BarColumn(), TextColumn("{task.description}"),
            TimeRemainingColumn(), console=self._console, disable=quiet or not self._console.is_terminal,
        ))  # fmt: skip
        self._task = self._bar.add_task("", total=steps, completed=first)

    def step(self, step: int, loss: float, losses: dict[str, float], rate: float, waited: float = 0.0) -> None:
        """Add a step, which waited so many seconds for its batch."""
        self._waited += waited
        self._losses.append(loss)
        mean = float(np.mean(self._losses))
        elapsed = time.monotonic() - self._started
        speed = (step + 1 - self._first) / max(elapsed, 1e-9)
        self._bar.update(self._task, completed=step + 1, description=f"loss {mean:.3f}  {speed:.2f} steps/s")
        if not self._console.is_terminal and elapsed - self._line > 60:  # a line per minute
            self._line = elapsed
            minutes = (self._steps - step - 1) / speed / 60
            self.print(f"step {step + 1}/{self._steps}  loss {mean:.3f}  {speed:.2f} steps/s  {minutes:.0f} min left")
        if step % self._every == 0:
            now = time.monotonic()
            wait_fraction = self._waited / max(now - self._entry, 1e-9)
            self._waited, self._entry = 0.0, now
            values = {"loss": mean, "lr": rate, "samples_per_second": speed * self._batch, "waited": wait_fraction}
            self._write(step, {**values, **{f"loss/{name}": value for name, value in losses.items()}})

    def scores(self, step: int, scores: dict[str, float]) -> None:
        if not scores:
            return
        self._write(step, {f"{_VALIDATION}{k}": v for k, v in scores.items()})
        self.print(f"step {step}  validation: " + "  ".join(f"{k} {v:.4f}" for k, v in scores.items()))

    def images(self, step: int, grid: ImageArray) -> None:
        """Write an image grid, (H,W,3), to ``samples/`` and TensorBoard."""
        folder = self._out / "samples"
        folder.mkdir(exist_ok=True)
        cv2.imwrite(str(folder / f"step_{step:06d}.jpg"), grid[..., ::-1])
        self._board.add_image("samples", grid, step, dataformats="HWC")

    def print(self, text: str) -> None:
        self._console.print(text, highlight=False, markup=False, soft_wrap=True)  # no line breaks, for grep

    def _write(self, step: int, values: dict[str, float]) -> None:
        for name, value in values.items():
            self._csv.writerow([step, name, f"{value:.6g}"])
            self._board.add_scalar(name, value, step)
        # Flush now, because the run may be killed at any time.
        self._file.flush()


def image_grid(rows: Sequence[Sequence[NDArray[Any]]]) -> ImageArray:
    """Image grid of several rows, (H,W,3).

    The first image of a row sets the height of the row, because coarse maps differ slightly in shape.

    Args:
        rows: images (uint8 (h,w,3)), masks (bool (h,w)) or maps (float (h,w) in [0, 1]).
    """
    width = 192
    heights = [max(1, round(row[0].shape[0] * width / row[0].shape[1])) for row in rows]
    cells = [[_cell(image, (height, width)) for image in row] for row, height in zip(rows, heights, strict=True)]
    return np.concatenate([np.concatenate(row, axis=1) for row in cells], axis=0)


def _cell(image: NDArray[Any], size: tuple[int, int]) -> ImageArray:
    if image.dtype != np.uint8:
        image = (np.clip(image.astype(np.float32), 0, 1) * 255).astype(np.uint8)
    if image.ndim == 2:
        image = np.repeat(image[..., None], 3, axis=2)
    return resize(image, size)
