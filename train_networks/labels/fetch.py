"""Downloads the photographs and videos of the model `free`: only the credited files, at their commits.

    python -m train_networks.labels.fetch DATA

Files that DATA has are skipped, so a second call continues the first one.
"""

import argparse
import sys
from collections import defaultdict
from collections.abc import Iterable, Sequence
from http.client import HTTPException
from pathlib import Path
from urllib.request import urlopen

from benchmarks.quality.fetch_clips import download_files
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write
from train_networks.command import run_command
from train_networks.labels.free_files import Credit, read_commits, read_credits
from train_networks.labels.free_videos import mask_video
from train_networks.labels.sources import FOLDERS, FRAMES, clip_path, split_name

_TIMEOUT = 60
"""Seconds without an answer."""


def fetch_repositories(data: Path, credits: Iterable[Credit], commits: dict[str, str], server: str) -> list[str]:
    """Downloads the missing files of GitHub from a git *server*. Returns a reason for each repository that fails."""
    missing: defaultdict[str, dict[str, Path]] = defaultdict(dict)
    for credit in (credit for credit in credits if credit.repository):
        for name in filter(None, (credit.name, mask_video(credit))):
            repository, path = split_name(name)
            is_video = credit.source == FRAMES
            file = clip_path(data, repository, path) if is_video else data / FOLDERS[credit.source] / name
            if not file.is_file():
                missing[repository][path] = file
    failures = []
    for repository, files in missing.items():
        print(f"{repository}: {len(files)} files", flush=True)
        try:
            for path, content in download_files(f"{server}/{repository}", commits[repository], [*files]):
                _write(files[path], content)
        except GsanetError as error:
            failures.append(str(error))
    return failures


def fetch_coco(data: Path, credits: Sequence[Credit], server: str) -> None:
    """Downloads the missing images of COCO from a web *server*. Raises a GsanetError at the first failure."""
    credits = [credit for credit in credits if not credit.repository]
    folders = {data / FOLDERS[credit.source] for credit in credits}
    present = {file.with_suffix(".jpg") for folder in folders for file in folder.glob("*")}
    for credit in credits:
        if (file := data / FOLDERS[credit.source] / f"{credit.name}.jpg") in present:
            continue
        url = f"{server}/{credit.split}/{file.name}"
        try:
            with urlopen(url, timeout=_TIMEOUT) as response:
                _write(file, response.read())
        except (OSError, HTTPException, ValueError) as error:
            raise GsanetError(f"cannot download {url} ({error}): check the network and --coco") from None


def _write(file: Path, content: bytes) -> None:
    with atomic_write(file, parents=True) as temporary:
        temporary.write_bytes(content)


def main() -> None:
    """Downloads all files that it can, and then names the failures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--github", default="https://github.com", metavar="URL", help="has OWNER/REPOSITORY")
    parser.add_argument("--coco", default="http://images.cocodataset.org", metavar="URL", help="has SPLIT/NAME.jpg")
    arguments, credits = parser.parse_args(), read_credits()
    failures = fetch_repositories(arguments.data, credits, read_commits(), arguments.github)
    try:
        fetch_coco(arguments.data, credits, arguments.coco)
    except GsanetError as error:
        failures.append(str(error))
    if failures:
        sys.exit("\n".join(f"error: {failure}" for failure in failures))
    print(f"{arguments.data} has all {len(credits)} photographs and videos")


if __name__ == "__main__":
    run_command(main)
