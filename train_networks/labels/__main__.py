"""Labels images again. The recipe needs this only for further images, because the labels are committed.

    python -m train_networks.labels DATA runs/labels.jsonl --count 3000
    python -m train_networks.labels DATA runs/free.jsonl --free 'OWNER/REPOSITORY/*'

A second call continues the first one. To extend the committed labels, first unpack labels.jsonl.xz to that file.
For `free`, train_networks.labels.merge adds the new labels to the committed ones.
"""

import argparse
from collections.abc import Sequence
from fnmatch import fnmatchcase
from pathlib import Path

from gsanet.utils.errors import GsanetError
from train_networks.command import run_command
from train_networks.labels.free_files import CREDITS, list_free_jobs, read_credits
from train_networks.labels.free_videos import mask_video
from train_networks.labels.labeller import Labeller
from train_networks.labels.records import read_records, write_records
from train_networks.labels.sources import Job, list_jobs


def label_images(data: Path, out: Path, jobs: Sequence[Job]) -> None:
    """Appends a record to the file *out* for each of the *jobs* that has none."""
    records = read_records(out) if out.exists() else []
    write_records(out, records)  # drops an unfinished line
    done = {(record.source, record.name) for record in records}
    labeller = Labeller()
    with out.open("a") as stream:
        for job in jobs:
            if (job.source, job.name) not in done:
                print(labeller(data, job).to_json(), file=stream, flush=True)


def main() -> None:
    """Labels the images of the command line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("out", type=Path)
    images = parser.add_mutually_exclusive_group()
    images.add_argument("--count", type=int, default=3000, help="images of the model lite")
    images.add_argument("--free", nargs="?", const="*", metavar="PATTERN", help=f"label these files of {CREDITS.name}")
    arguments = parser.parse_args()
    if arguments.free is None:
        jobs = list_jobs(arguments.data)[: arguments.count]
    elif credits := [own for own in read_credits() if fnmatchcase(own.name, arguments.free) and not mask_video(own)]:
        jobs = list_free_jobs(arguments.data, credits)
    else:
        raise GsanetError(f"{CREDITS.name} has no file to label whose name matches {arguments.free}")
    label_images(arguments.data, arguments.out, jobs)


if __name__ == "__main__":
    run_command(main)
