"""Adds new labels of the model `free` to the committed ones, and joins their frames to videos.

    python -m train_networks.labels.merge runs/free.jsonl

The new labels of a photograph or a video replace its old ones.
"""

import argparse
from collections.abc import Sequence
from pathlib import Path

from gsanet.utils.errors import GsanetError
from train_networks.command import run_command
from train_networks.labels.clip_records import read_clips
from train_networks.labels.free_files import CREDITS, FREE_CLIPS, FREE_LABELS, Credit, read_credits
from train_networks.labels.records import Record, read_records, write_records
from train_networks.labels.sources import file_name, frame_name
from train_networks.labels.tracks import join_frames, living_masks

_STILL_STEP = 6
"""One of so many frames also serves as a photograph. Those between them are nearly equal."""


def merge_labels(new: Sequence[Record], credits: Sequence[Credit], labels: Path, clips: Path) -> None:
    """Adds the *new* records to the files *labels* and *clips*.

    Raises:
        GsanetError: a record has no credit, or a video lacks a frame. Both files stay as they are.
    """
    by_name, files = {record.name: record for record in new}, {file_name(record.name) for record in new}
    if unknown := files - {credit.name for credit in credits}:
        raise GsanetError(f"{CREDITS.name} has no license for {min(unknown)}")
    records = [record for record in read_records(labels) if file_name(record.name) not in files]
    tracks = [clip for clip in read_clips(clips) if clip.name not in files]
    for credit in (credit for credit in credits if credit.name in files):
        if not credit.frames:
            records.append(by_name[credit.name])
            continue
        names = [frame_name(credit.name, index) for index in credit.indices]
        if missing := [name for name in names if name not in by_name]:
            raise GsanetError(f"the frame {missing[0]} has no labels: continue train_networks.labels")
        frames = [by_name[name] for name in names]
        records += filter(living_masks, frames[::_STILL_STEP])
        tracks += join_frames(credit, frames)
    write_records(labels, records)
    write_records(clips, tracks)


def main() -> None:
    """Merges the file of the command line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("labels", type=Path, help="a file of train_networks.labels --free")
    if not (file := parser.parse_args().labels).is_file():
        raise GsanetError(f"there is no file {file}")
    merge_labels(read_records(file), read_credits(), FREE_LABELS, FREE_CLIPS)


if __name__ == "__main__":
    run_command(main)
