"""How often the engine recognizes an object in another view, and how often it takes a stranger for it.

    python benchmarks/recognition.py ../shared/subjects

Views are the first and the last labelled frame of each clip, whole and cut off below the upper 60 % of the subject. Two
frames of a clip show the same subject, and other clips show strangers. These clips helped to choose the threshold.
"""

import argparse
from collections.abc import Iterator
from itertools import combinations
from pathlib import Path

import numpy as np

from gsanet import open_clip
from gsanet.segment.networks.load import load_tracker
from gsanet.segment.networks.recognition import Appearance
from gsanet.segment.settings import SETTINGS
from gsanet.video.images.io import read_rgb


def views(folder: Path) -> Iterator[tuple[Path, Appearance]]:
    """Each view with the file of its label."""
    for labels in sorted((folder / "labels").iterdir()):
        files, clip = sorted(labels.glob("*.png")), open_clip(folder / "clips" / f"{labels.name}.mp4")
        files = sorted({files[0], files[-1]})
        for file, frame in zip(files, clip.frames_at([int(file.stem) for file in files]), strict=True):
            mask = read_rgb(file)[..., 0] == 255
            top, *_, bottom = np.flatnonzero(mask.any(1))
            for end in (len(mask), int(top + 0.6 * (bottom - top))):
                yield file, Appearance.of(frame.image[:end], mask[:end], load_tracker())


def main() -> None:
    """Prints a row for pairs of the same subject, and one for strangers."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path, help="with the folders clips and labels")
    matches: dict[str, list[bool]] = {"the same subject": [], "strangers": []}
    for (file, view), (other_file, other) in combinations(views(parser.parse_args().folder), 2):
        if file != other_file:
            pair = "the same subject" if file.parent == other_file.parent else "strangers"
            matches[pair].append(view.similarity(other) >= SETTINGS.same_appearance)
    print("| pairs of | count | taken for the same |\n|---|---|---|")
    for name, values in matches.items():
        print(f"| {name} | {len(values)} | {sum(values)} |")


if __name__ == "__main__":
    main()
