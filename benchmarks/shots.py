"""Measures precision and recall of shot detection, for gsanet and PySceneDetect.

    python benchmarks/shots.py DATA/DAVIS_train -o runs/shots [--frames 40] [--hard]

All sequences of a data folder are joined into one film, in the order of their names. By default, every transition is a
hard cut. With `--hard`, the transitions take turns:

- a hard cut;
- a dissolve of 12 frames;
- a fade to black in 10 frames, and from black in 10 frames;
- a hard cut. In the middle of the sequence before it, two frames are white (a flash).

A transition is found if a cut is detected between its first and its last frame, with a tolerance of one frame. The
speed in frames per second includes decoding, on one Python thread.

PySceneDetect is not a dependency of gsanet: `pip install scenedetect-headless==0.7.2`. Without it, only gsanet is
measured.
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Callable, Iterator
from fractions import Fraction
from pathlib import Path

import numpy as np

from gsanet.data.layout import sequences
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.motion.neighbors import with_neighbors
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import read_rgb
from gsanet.video.open_clip import open_clip
from gsanet.video.resize import resize
from gsanet.video.writers.video_writer import VideoWriter

SIZE = (480, 854)
FPS = 24
TRANSITIONS = ("cut", "dissolve", "fade", "flash")
"""Kinds of transitions with ``--hard``, in turns. ``flash`` is a cut after a sequence with a flash."""
DISSOLVE, FADE, FLASH = 12, 10, 2
"""Lengths in frames."""

FrameRange = tuple[int, int]
"""First frame of a transition, and first frame that shows only the new shot."""


def write_film(folder: Path, film: Path, frames: int, hard: bool) -> list[tuple[str, FrameRange]]:
    """Joins all sequences into one video file. Returns the kind and the frames of each transition."""
    transitions: list[tuple[str, FrameRange]] = []
    count = 0
    with VideoWriter(film, Fraction(FPS)) as writer:

        def write(image: ImageArray) -> None:
            nonlocal count
            writer.write(np.ascontiguousarray(image), count / FPS)
            count += 1

        tail: list[ImageArray] = []
        """Last frames of the previous sequence. They are part of the next transition."""
        for number, sequence in enumerate(sequences(folder, check_sizes=False)):
            images = [resize(read_rgb(frame.rgb), SIZE) for frame in sequence.frames[:frames]]
            kind = TRANSITIONS[(number - 1) % 4] if hard else "cut"
            start = count
            if number and kind == "dissolve":
                for k, (old, new) in enumerate(zip(tail[-DISSOLVE:], images, strict=False)):
                    write(blend(old, new, (k + 1) / (DISSOLVE + 1)))
                images = images[DISSOLVE:]
            elif number and kind == "fade":
                for k, old in enumerate(tail[-FADE:]):
                    write(blend(old, np.zeros_like(old), (k + 1) / FADE))
                for k, new in enumerate(images[:FADE]):
                    write(blend(np.zeros_like(new), new, (k + 1) / FADE))
                images = images[FADE:]
            if number:
                transitions.append((kind, (start, count)))
            next_kind = TRANSITIONS[number % 4] if hard else "cut"
            tail_length = {"dissolve": DISSOLVE, "fade": FADE}.get(next_kind, 0)
            body, tail = images[: len(images) - tail_length], images[len(images) - tail_length :]
            for k, image in enumerate(body):
                is_flash = next_kind == "flash" and len(body) // 2 <= k < len(body) // 2 + FLASH
                write(blend(image, np.full_like(image, 255), 0.9) if is_flash else image)
    return transitions


def blend(old: ImageArray, new: ImageArray, alpha: float) -> ImageArray:
    """Alpha blending of *new* over *old*, (H,W,3) each."""
    return np.rint(old * (1 - alpha) + new * alpha).astype(np.uint8)


def detect_with_gsanet(film: Path) -> list[int]:
    """First frame of each shot after the first, as found by :class:`FlowLinker`."""
    linker = FlowLinker(lookahead=True)
    cuts = []
    for frame in with_neighbors(iter(open_clip(film)), lookahead=True, size=448):
        if linker(frame) is None and frame.info.index:
            if linker.shot < len(cuts):
                cuts.pop()  # it was the start of a flash, not of a shot
            else:
                cuts.append(frame.info.index)
    return cuts


def scenedetect_detector(name: str) -> Callable[[Path], list[int]] | None:
    """A detector of PySceneDetect with its default settings. None if PySceneDetect is not installed."""
    try:
        import scenedetect
    except ImportError:
        return None

    def detect(film: Path) -> list[int]:
        scenes = scenedetect.detect(str(film), getattr(scenedetect, name)())
        return [start.frame_num for start, _ in scenes][1:]

    return detect


def score(cuts: list[int], transitions: list[tuple[str, FrameRange]]) -> Iterator[str]:
    """Precision, recall, recall of each kind of transition, and the frames of false cuts."""
    false_cuts = list(cuts)
    found: dict[str, list[bool]] = {}
    """For each kind, whether each transition was found."""
    for kind, (start, end) in transitions:
        matches = [cut for cut in false_cuts if start - 1 <= cut <= end + 1]
        found.setdefault(kind, []).append(bool(matches))
        false_cuts = [cut for cut in false_cuts if cut not in matches]
    found_count = sum(sum(values) for values in found.values())
    yield f"precision {found_count / max(1, found_count + len(false_cuts)):.3f}"
    yield f"recall {found_count / len(transitions):.3f}"
    yield from (f"{kind} {sum(values)}/{len(values)}" for kind, values in sorted(found.items()))
    yield f"false cuts {false_cuts}"


def main() -> None:
    """Writes the film, runs all detectors and prints their scores."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True, help="folder for the film")
    parser.add_argument("--frames", type=int, default=40, help="maximum number of frames of each sequence")
    parser.add_argument("--hard", action="store_true", help="add dissolves, fades and flashes")
    arguments = parser.parse_args()
    arguments.out.mkdir(parents=True, exist_ok=True)
    film = arguments.out / f"film{'-hard' if arguments.hard else ''}.mp4"
    transitions = write_film(arguments.data, film, arguments.frames, arguments.hard)
    detectors: dict[str, Callable[[Path], list[int]] | None] = {
        "gsanet": detect_with_gsanet,
        **{name: scenedetect_detector(name) for name in ("ContentDetector", "AdaptiveDetector", "HashDetector")},
    }
    for name, detect in detectors.items():
        if detect is not None:
            started = time.perf_counter()
            cuts = detect(film)
            seconds = time.perf_counter() - started
            speed = (open_clip(film).length or 0) / seconds
            print(f"{name}: {', '.join(score(cuts, transitions))}; {speed:.0f} frames/s")


if __name__ == "__main__":
    main()
