"""Downloads the clips of the public sets with git, and reduces them into `runs/clips`.

    python -m benchmarks.quality.fetch_clips

labels/sources.tsv lists the clips. Those that are in `runs/clips`, or in `../shared` or GSANET_SHARED, are skipped,
so a stopped run continues. `make quality` downloads the clips that it lacks in the same way.
"""

import argparse
import csv
import hashlib
import io
import os
import re
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing, contextmanager
from fractions import Fraction
from itertools import islice
from pathlib import Path
from typing import NamedTuple

import av
import cv2

from benchmarks.quality.folders import FETCHED, LABELS, SHARED
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write
from gsanet.utils.temp_folder import TempFolder

SOURCES = LABELS / "sources.tsv"

_X264 = {"crf": "22", "preset": "veryfast", "threads": "1"}
"""The labelled clips were encoded with these options. Others would change the scores."""

_CPU_AVX_512F = 13  # OpenCV does not export this constant to Python
if cv2.checkHardwareSupport(_CPU_AVX_512F):
    _X264["x264-params"] = "asm=avx2"  # with AVX-512, x264 encodes some clips differently in each run

_GIT_ENVIRONMENT = {"GIT_TERMINAL_PROMPT": "0", "GIT_HTTP_LOW_SPEED_LIMIT": "1", "GIT_HTTP_LOW_SPEED_TIME": "60"}
"""Without these, git asks for a password if a repository is gone, and a stalled download never ends."""


class Reduction(NamedTuple):
    """A copy with *frames* frames. It takes every *step*-th frame of a video."""

    frames: int
    step: int
    width: int
    height: int
    fps: Fraction


class Source(NamedTuple):
    """The public file of a clip."""

    set: str
    clip: str
    repository: str
    commit: str
    path: str
    sha256: str
    reduction: Reduction | None

    @property
    def file(self) -> Path:
        """Local path of the clip, which may not exist yet. A changed source or reduction gives a new path."""
        shared = SHARED / self.set / "clips" / f"{self.clip}.mp4"
        version = hashlib.sha256(f"{self.sha256} {self.reduction}".encode()).hexdigest()[:8]
        return shared if shared.is_file() else FETCHED / self.set / f"{self.clip}-{version}.mp4"


def read_sources() -> list[Source]:
    """The rows of :data:`SOURCES`."""
    sources = []
    for row in csv.DictReader(SOURCES.read_text(encoding="utf-8").splitlines(), delimiter="\t"):
        reduction = None
        if row["frames"] != "-":
            width, height = map(int, row["size"].split("x"))
            reduction = Reduction(int(row["frames"]), int(row["step"]), width, height, Fraction(row["fps"]))
        sources.append(Source(**{name: row[name] for name in Source._fields[:-1]}, reduction=reduction))
    return sources


def fetch_clips(sources: Iterable[Source]) -> dict[Path, str]:
    """Downloads and reduces the clips that are missing. Returns a one-line reason for each file that has failed."""
    by_commit, failures = defaultdict(list), {}
    for source in sources:
        if not source.file.is_file():
            by_commit[source.repository, source.commit].append(source)
    for (repository, commit), group in by_commit.items():
        print(f"Downloading from {repository}: {', '.join(source.clip for source in group)}", file=sys.stderr)
        try:
            with _partial_clone(repository, commit) as clone:
                for source in group:
                    try:
                        _write_clip(source, _git(clone, repository, "cat-file", "blob", f"{commit}:{source.path}"))
                    except GsanetError as error:
                        failures[source.file] = str(error)
        except GsanetError as error:
            failures |= {source.file: str(error) for source in group}
    return failures


def download_file(repository: str, commit: str, path: str) -> bytes:
    """The content of one file of a *repository*."""
    with _partial_clone(repository, commit) as clone:
        return _git(clone, repository, "cat-file", "blob", f"{commit}:{path}")


def download_files(repository: str, commit: str, paths: Sequence[str]) -> Iterator[tuple[str, bytes]]:
    """Each of the *paths* of a *repository*, with its content. One request downloads them all."""
    with _partial_clone(repository, commit) as clone:
        listing = _git(clone, repository, "ls-tree", "-r", "-z", commit).decode(errors="replace")
        by_path = {path: blob for blob, path in re.findall(r"blob (\w+)\t([^\0]+)", listing)}
        if missing := [path for path in paths if path not in by_path]:
            raise GsanetError(f"{repository} has no file {missing[0]} at the commit {commit}")
        blobs = [by_path[path] for path in paths]
        options = ("--quiet", "--filter=blob:none", "--no-tags", "--no-write-fetch-head")
        _git(clone, repository, "-c", "fetch.negotiationAlgorithm=noop", "fetch", *options, "origin", *blobs)
        for path, blob in zip(paths, blobs, strict=True):
            yield path, _git(clone, repository, "cat-file", "blob", blob)


@contextmanager
def _partial_clone(repository: str, commit: str) -> Iterator[Path]:
    """A temporary clone with only the file names of one commit. Git downloads a file when it is read."""
    with closing(TempFolder("clips")) as folder:
        clone = folder.path / "clone"
        _git(clone, repository, "init", "--bare")
        _git(clone, repository, "remote", "add", "origin", repository)
        _git(clone, repository, "fetch", "--quiet", "--depth=1", "--filter=blob:none", "--no-tags", "origin", commit)
        yield clone


def _git(clone: Path, repository: str, *arguments: str) -> bytes:
    """Output of a git command in the *clone* of a *repository*."""
    command = ["git", f"--git-dir={clone}", *arguments]
    try:
        process = subprocess.run(command, capture_output=True, check=False, env=_GIT_ENVIRONMENT | dict(os.environ))
    except FileNotFoundError:
        raise GsanetError("downloading needs git: install it") from None
    if process.returncode:
        lines = process.stderr.decode(errors="replace").splitlines() or [f"exit status {process.returncode}"]
        reason = next((line.removeprefix("fatal: ") for line in lines if line.startswith("fatal: ")), lines[-1])
        raise GsanetError(f"cannot download from {repository} ({reason}): check the network and the list of clips")
    return process.stdout


def _write_clip(source: Source, video: bytes) -> None:
    if (found := hashlib.sha256(video).hexdigest()) != source.sha256:
        raise GsanetError(f"{source.path} of {source.repository} has another SHA-256, {found}: check {SOURCES.name}")
    with atomic_write(source.file, parents=True) as temporary:
        try:
            temporary.write_bytes(reduce_video(video, source.reduction) if source.reduction else video)
        except (av.FFmpegError, ValueError) as error:
            raise GsanetError(f"cannot reduce {source.path} ({error}): check {SOURCES.name}") from None


def reduce_video(video: bytes, reduction: Reduction, first_frame: int = 0) -> bytes:
    """The reduced copy as MP4. It uses PyAV directly, so that changes of gsanet's reader and writer cannot alter it.

    Raises:
        ValueError: the video has too few frames.
    """
    frames, step, width, height, fps = reduction
    reduced, count = io.BytesIO(), 0
    with av.open(io.BytesIO(video), "r") as reader, av.open(reduced, "w", format="mp4") as writer:
        stream = writer.add_stream("libx264", fps, options=_X264, width=width, height=height, pix_fmt="yuv420p")
        for frame in islice(reader.decode(video=0), first_frame, first_frame + frames * step, step):
            image = frame.to_ndarray(format="rgb24", width=width, height=height, interpolation="AREA")
            writer.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="rgb24")))
            count += 1
        writer.mux(stream.encode())
    if count < frames:
        raise ValueError(f"it gives {count} of {frames} frames")
    return reduced.getvalue()


def main() -> None:
    """Prints the path of each clip, or the reason why it is missing."""
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    sources = read_sources()
    failures = fetch_clips(sources)
    for source in sources:
        if source.file in failures:
            print(f"{source.set}/{source.clip}: {failures[source.file]}", file=sys.stderr)
        else:
            print(source.file)
    sys.exit(1 if failures else 0)


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
