"""Reports on a batch and on each of its clips."""

import json
from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from typing import Literal

from gsanet.results.clip_warnings import says_nothing_found
from gsanet.results.report_files import write_report_file
from gsanet.utils.version import __version__

State = Literal["done", "kept", "failed", "stopped"]

STATES: dict[State, str] = {
    "done": "segmented",
    "kept": "kept from an earlier run",
    "failed": "failed",
    "stopped": "not done: the run was stopped",
}


@dataclass
class ClipReport:
    """Result of one clip."""

    clip: str
    """Name of the clip, as the user gave it."""
    folder: str
    """Output folder or URL. It may not exist if the clip failed."""
    state: State = "stopped"
    frames: int = 0
    seconds: float = 0.0
    """Total time of all workers on this clip."""
    error: str | None = None
    """Reason of a failure, in one line."""
    attempts: int = 0
    """Number of attempts."""
    pieces: int = 0
    """Always 0: one worker segments each clip."""
    warnings: list[str] = field(default_factory=list)

    @property
    def empty(self) -> bool:
        """Whether this run has found no object in any frame."""
        return any(map(says_nothing_found, self.warnings))


@dataclass
class BatchReport:
    """Report on all clips of one call."""

    outcomes: Sequence[ClipReport]
    workers: int = 1
    engine: str = "local"
    begun: datetime = field(default_factory=lambda: datetime.now(UTC))
    seconds: float = 0.0
    """Wall-clock time from the start of the first clip to the end of the last."""
    missing: Sequence[str] = ()
    """Inputs that do not exist, one line each. They do not count as clips."""

    def counts(self) -> dict[State, int]:
        """Number of clips in each state, in the order of :data:`STATES`."""
        counts = Counter(outcome.state for outcome in self.outcomes)
        return {state: counts[state] for state in STATES}

    @property
    def failed(self) -> list[str]:
        """Names of the failed clips."""
        return [outcome.clip for outcome in self.outcomes if outcome.state == "failed"]

    @property
    def frames(self) -> int:
        """Number of frames segmented in this run."""
        return sum(outcome.frames for outcome in self.outcomes if outcome.state == "done")

    @property
    def frames_per_second(self) -> float:
        """Combined speed of all workers."""
        return self.frames / self.seconds if self.seconds else 0.0

    def write(self, file: Path) -> None:
        """Write the report as JSON. The write is atomic.

        Raises:
            GsanetError: the file cannot be written, or it exists and is no report.
        """
        report = {
            "gsanet": __version__,
            "begun": self.begun.isoformat(timespec="seconds"),
            "seconds": round(self.seconds, 3),
            "engine": self.engine,
            "workers": self.workers,
            "counts": self.counts(),
            "frames": self.frames,
            "frames_per_second": round(self.frames_per_second, 2),
            "missing": list(self.missing),
            "clips": [
                {**asdict(outcome), "seconds": round(outcome.seconds, 3), "empty": outcome.empty}
                for outcome in self.outcomes
            ],
        }
        write_report_file(file, json.dumps(report, indent=1) + "\n")
