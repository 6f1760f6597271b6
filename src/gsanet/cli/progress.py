"""Progress bars, the preview and the results of clips, in a terminal or a log."""

import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, nullcontext
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING

import typer

if TYPE_CHECKING:
    from rich.console import Console, RenderableType
    from rich.progress import ProgressColumn, Task, TaskID
    from rich.text import Text

    from gsanet.segment.result import FrameResult
    from gsanet.workers.report import BatchReport, ClipReport
    from gsanet.workers.scheduler import Event

_MAX_BARS = 12
"""Maximum number of clips with their own progress bar."""

_LOG_INTERVAL = 30.0
"""Seconds between two progress lines in a log."""

MAX_NAMES = 20
"""Maximum number of failed clips to print. The report contains all."""

_PREVIEW_INTERVAL = 0.25
"""Minimum number of seconds between two previews."""
_MAX_COLUMNS = 100
_FREE_ROWS = 6
"""Rows of the terminal that stay free for the progress bar and for earlier output."""
_MIN_COLUMNS = 8
"""Minimum width of a preview in characters. Smaller previews are not recognizable."""


class Preview:
    """Renders small previews of results. Each takes about a millisecond.

    Args:
        console: output of the previews. Nothing is rendered if it is not a terminal.
    """

    def __init__(self, console: Console) -> None:
        self.console = console
        self.image: Text | None = None
        """The latest preview."""
        self._last_time = -_PREVIEW_INTERVAL

    def __call__(self, result: FrameResult) -> None:
        """Renders *result*, unless the last preview is less than 0.25 s old."""
        now = time.monotonic()
        if self.console.is_terminal and now - self._last_time >= _PREVIEW_INTERVAL:
            self._last_time = now
            self.image = half_blocks(result, self.console.width, self.console.height - _FREE_ROWS)


def half_blocks(result: FrameResult, width: int, rows: int) -> Text | None:
    """Renders the overlay of a frame as text; returns None if the available space is too small.

    Each character shows two pixels: the upper one in its foreground color, the lower one in its background color.

    Args:
        width, rows: available space in characters.
    """
    from rich.color import Color
    from rich.style import Style
    from rich.text import Text

    from gsanet.video.resize import resize

    image_height, image_width = result.image.shape[:2]
    columns = min(width, _MAX_COLUMNS, round(2 * rows * image_width / image_height))
    if columns < _MIN_COLUMNS:
        return None
    size = (2 * max(1, round(columns * image_height / image_width / 2)), columns)
    small = result.copy_with(image=resize(result.image, size), probability=resize(result.probability, size), size=None)
    image = small.overlay
    text = Text(no_wrap=True, end="")
    for upper_row, lower_row in zip(image[::2].tolist(), image[1::2].tolist(), strict=True):
        for upper, lower in zip(upper_row, lower_row, strict=True):
            text.append("▀", Style(color=Color.from_rgb(*upper), bgcolor=Color.from_rgb(*lower)))
        text.append("\n")
    return text


def columns(things: str = "") -> tuple[ProgressColumn, ...]:
    """Columns of a progress bar: name, bar, finished steps, *things* per second, and remaining time."""
    from rich.progress import BarColumn, MofNCompleteColumn, ProgressColumn, TextColumn, TimeRemainingColumn
    from rich.text import Text

    class Speed(ProgressColumn):
        def render(self, task: Task) -> Text:
            return Text(f"{task.speed:.1f}{things}/s" if task.speed else "")

    name = TextColumn("{task.description}", markup=False)  # of a file, such as "clip [final]"
    return name, BarColumn(), MofNCompleteColumn(), Speed(), TimeRemainingColumn()


@contextmanager
def frame_progress(label: str, preview: Preview | None = None) -> Iterator[Callable[[int, int | None], None]]:
    """Shows a progress bar on stderr during the block. Yields a function to update it.

    The function takes the number of finished frames and the number of all frames, or None if it is unknown.

    Args:
        preview: its latest preview appears above the bar.
    """
    from rich.console import Console
    from rich.progress import Progress

    class ProgressWithPreview(Progress):
        def get_renderables(self) -> Iterable[RenderableType]:
            if preview is not None and preview.image is not None:
                yield preview.image
            yield self.make_tasks_table(self.tasks)

    console = Console(stderr=True) if preview is None else preview.console
    progress = ProgressWithPreview(*columns(" frames"), console=console, refresh_per_second=1 / _PREVIEW_INTERVAL)
    task = progress.add_task(label, total=None)

    def show(done: int, total: int | None) -> None:
        progress.start()
        progress.update(task, completed=done, total=total)

    try:
        yield show
    finally:
        if progress.tasks[0].completed:
            progress.stop()
        else:  # an early error does not follow an empty bar, or the empty line that `stop` prints in a log
            progress.live.transient = True
            progress.live.stop()


def table(report: BatchReport) -> list[str]:
    """Lines with the number of clips in each state, the speed, and the error of each failed clip."""
    from gsanet.workers.report import STATES

    counts = {state: count for state, count in report.counts().items() if count}
    lines = [f"{count:>7}  {STATES[state]}" for state, count in counts.items()]
    lines.append(f"{len(report.outcomes):>7}  clips in {_clock(report.seconds)}")
    if report.frames:
        lines[-1] += f", {report.frames} frames, {report.frames_per_second:.1f} per second"
    failed = [outcome for outcome in report.outcomes if outcome.state == "failed"]
    lines += [f"failed    {outcome.error}" for outcome in failed[:MAX_NAMES]]
    if len(failed) > MAX_NAMES:
        lines.append(f"failed    {len(failed) - MAX_NAMES} more, in the report (--report FILE)")
    return lines


class BatchProgress:
    """Progress of all clips, and of those that run. Lines of finished clips appear above the bars.

    If stderr is a log, a line every 30 s replaces the bars.
    """

    def __init__(self, report: BatchReport) -> None:
        from rich.console import Console
        from rich.progress import Progress

        self._bars = Progress(*columns(), console=Console(stderr=True), disable=not sys.stderr.isatty())
        self._report = report
        self._all = self._bars.add_task("all clips", total=len(report.outcomes))
        self._bar_of: dict[int, TaskID] = {}
        self._started = self._last_line = time.monotonic()

    def show(self, events: Iterable[Event]) -> None:
        """Shows the progress until the *events* end."""
        with nullcontext() if self._bars.disable else self._bars:  # disabled bars would end a log with an empty line
            for event in events:
                self._update(event)

    def _update(self, event: Event) -> None:
        """Updates the bars, and prints the line of a clip that has finished or will be retried."""
        from gsanet.workers.scheduler import ClipFinished, ClipRetry

        number = event.number
        if isinstance(event, ClipRetry):
            self._print(f"gsanet: {event.why}: retrying in {event.seconds:.0f} s", err=True)
        elif isinstance(event, ClipFinished):
            self._print(result_line(event.outcome), err=event.outcome.state == "failed")
            self._bars.advance(self._all)
            if (bar := self._bar_of.pop(number, None)) is not None:
                self._bars.remove_task(bar)
        else:
            if number not in self._bar_of:
                self._bar_of[number] = self._bars.add_task(Path(self._report.outcomes[number].folder).name)
            visible = number in [*self._bar_of][:_MAX_BARS]
            self._bars.update(self._bar_of[number], completed=event.done, total=event.total, visible=visible)
        now = time.monotonic()
        if self._bars.disable and now - self._last_line >= _LOG_INTERVAL:
            self._last_line = now
            typer.echo(self._line(now - self._started), err=True)

    def _line(self, seconds: float) -> str:
        counts, total, running = self._report.counts(), len(self._report.outcomes), self._bars.tasks[1:]
        finished, frames = total - counts["stopped"], self._report.frames + sum(task.completed for task in running)
        text = f"{finished} of {total} clips"
        text += f", {counts['failed']} failed" if counts["failed"] else ""
        text += f", {len(running)} running, {frames / seconds:.1f} frames per second"
        return text + (f", about {_clock(seconds / finished * (total - finished))} left" if finished else "")

    def _print(self, text: str, err: bool) -> None:
        if self._bars.disable or not (err or sys.stdout.isatty()):
            typer.echo(text, err=err)
        else:
            self._bars.console.print(text, markup=False, highlight=False, soft_wrap=True)  # above the bars


def result_line(outcome: ClipReport) -> str:
    """Result of a finished clip, in one line."""
    if outcome.state == "kept":
        return f"{outcome.clip}: finished already, kept in {outcome.folder}"
    if outcome.state == "failed":
        return f"gsanet: {outcome.error}"
    noun = "frame" if outcome.frames == 1 else "frames"
    speed = outcome.frames / outcome.seconds if outcome.seconds else 0.0
    return (
        f"{outcome.clip}: {outcome.frames} {noun} in {outcome.seconds:.1f} s ({speed:.1f} per second) "
        f"-> {outcome.folder}"
    )


def print_viewers(file: Path, content: str, background: str | None) -> None:
    """Says which programs show the transparency of a video. Scripts read paths from stdout, so it goes to stderr."""
    from gsanet.video.writers.output_file import VIEWERS

    is_transparent = content == "cutout" or (content, background) == ("composite", "transparent")
    if is_transparent and (viewers := VIEWERS.get(file.suffix.lower())):
        typer.echo(f"{file.name}: {viewers}. Most players show black instead", err=True)


def _clock(seconds: float) -> str:
    return f"{seconds:.1f} s" if seconds < 60 else str(timedelta(seconds=round(seconds)))
