"""Labels images again. The recipe needs this only for further images, because the labels are committed.

    python -m train_networks.labels DATA runs/labels.jsonl --count 3000
    python -m train_networks.labels DATA runs/free.jsonl --free

A second call continues the first one. To extend the committed labels, first unpack labels.jsonl.xz to that file.
"""

import argparse
from collections.abc import Sequence
from pathlib import Path

from gsanet.runtime.allocator import keep_freed_memory
from train_networks.labels.free_images import list_free_jobs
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


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("out", type=Path)
    parser.add_argument("--count", type=int, default=3000, help="images")
    parser.add_argument("--free", action="store_true", help="label the images that allow commercial use")
    arguments = parser.parse_args()
    keep_freed_memory()
    listed = list_free_jobs(arguments.data) if arguments.free else list_jobs(arguments.data)
    label_images(arguments.data, arguments.out, listed[: arguments.count])
