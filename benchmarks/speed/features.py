"""CPU time of every output and edit, as a multiple of `gsanet segment CLIP -o a.webm`.

    OMP_NUM_THREADS=1 python -m benchmarks.speed.features clip.mp4
    OMP_NUM_THREADS=1 python -m benchmarks.speed.features clip.mp4 --rows gif exr --interfaces command

The time of a command includes its start. In Python and in the app, the program runs already. The share of the encoder
is that of the run in Python. `correct` follows a mask whose lower half is erased.
A second table shows how soon a run reports progress, and how soon it ends when it is cancelled.
"""

import argparse
import logging
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path

from benchmarks.speed.feature_rows import BARS, MAIN_JOB, Inputs, Row, all_rows
from benchmarks.speed.interfaces import INTERFACES, CpuTime, Run, command
from benchmarks.speed.processes import ROOT
from benchmarks.speed.reactions import reactions

REACTIONS = "reactions"
"""The name of the second table for ``--rows``."""


def time_row(run: Run, row: Row, folder: Path, repeat: int) -> CpuTime | None:
    """The fastest of some runs of a *row*."""
    times = []
    for _ in range(repeat):
        with tempfile.TemporaryDirectory(dir=folder) as scratch:
            times.append(run(row, Path(scratch)))
    return min(filter(None, times), default=None)


def print_features(inputs: Inputs, rows: Sequence[Row], runs: Mapping[str, Run], repeat: int) -> None:
    """Prints the first table."""
    with command(inputs) as run:
        main_job = time_row(run, MAIN_JOB, inputs.folder, max(2, repeat))  # all other rows depend on it
    assert main_job is not None
    print(f"{inputs.clip.name}: `gsanet {MAIN_JOB.name}` takes {main_job.total:.1f} CPU seconds.\n")
    print(f"| job | {' | '.join(runs)} | encoder | bar |\n{'|---' * (len(runs) + 3)}|")
    for row in rows:
        times = [
            main_job if (name, row) == ("command", MAIN_JOB) else time_row(run, row, inputs.folder, repeat)
            for name, run in runs.items()
        ]
        ratios = " | ".join(f"{own.total / main_job.total:.2f}" if own else "" for own in times)
        share = "".join(f"{100 * own.encoder / own.total:.0f} %" for own in times if own and own.encoder is not None)
        print(f"| `{row.name}` | {ratios} | {share} | {BARS.get(row.name, '')} |", flush=True)


def print_reactions(clip: Path, folder: Path) -> None:
    """Prints the second table."""
    print("\n| reaction | seconds | CPU seconds |\n|---|---|---|")
    for name, (seconds, cpu_seconds) in reactions(clip, folder):
        print(f"| {name} | {seconds:.2f} | {cpu_seconds:.2f} |", flush=True)


def main() -> None:
    """Prints both tables."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clip", type=Path)
    parser.add_argument("--rows", nargs="+", metavar="TEXT", help=f"only jobs with such a text, or {REACTIONS}")
    parser.add_argument("--bars", action="store_true", help="only jobs with a bar")
    parser.add_argument("--interfaces", nargs="+", choices=INTERFACES, default=[*INTERFACES])
    parser.add_argument("--repeat", type=int, default=1, help="runs of each job, of which the fastest counts")
    arguments = parser.parse_args()
    rows = [row for row in all_rows() if any(text in row.name for text in arguments.rows or [""])]
    rows = [row for row in rows if row.name in BARS or not arguments.bars]
    subprocess.run([sys.executable, "-m", "compileall", "-q", ROOT / "src"], check=True)
    logging.getLogger("gsanet").addHandler(logging.NullHandler())  # warnings would break the table
    with tempfile.TemporaryDirectory() as name, ExitStack() as stack:
        if rows:
            inputs = Inputs.prepare(arguments.clip.absolute(), Path(name))
            runs = {own: stack.enter_context(INTERFACES[own](inputs)) for own in arguments.interfaces}
            print_features(inputs, rows, runs, arguments.repeat)
        if REACTIONS in (arguments.rows or [REACTIONS]):
            print_reactions(arguments.clip, Path(name))


if __name__ == "__main__":
    main()
