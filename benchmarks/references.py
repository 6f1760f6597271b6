"""Measures J and F with reference frames from different scenes, for all sequences of a data folder.

    python benchmarks/references.py DATA/DAVIS_train alone|foreign|past|joined -o scores.json

- `alone`: each sequence is one clip, with its own references;
- `foreign`: each sequence is one clip. Its references come from all sequences, joined into one clip;
- `past`: each sequence is one clip. Its references are past frames of the sequence;
- `joined`: all sequences are joined into one clip.

Prints the mean of J and F over the sequences, in percent. The file has J and F of every frame, from 0 to 1.
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Iterator
from pathlib import Path

import numpy as np

import gsanet
from gsanet.data.layout import sequences
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.evaluation import boundary_accuracy, region_similarity
from gsanet.segment.engine import pipeline
from gsanet.segment.networks import references
from gsanet.video.clip import Clip
from gsanet.video.readers.image_folder import ImageFolder
from gsanet.video.resize import resize_mask


def main() -> None:
    """Segments and scores all sequences with one choice of references."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("way", choices=("alone", "foreign", "past", "joined"), help="choice of references")
    parser.add_argument("-o", "--out", type=Path, required=True, help="JSON file for the scores")
    arguments = parser.parse_args()
    videos = {
        sequence.name: {frame.rgb.stem: frame for frame in sequence.frames}
        for sequence in sequences(arguments.data, need_gt=True, check_sizes=False)
    }
    frames = {f"{video}/{name}": frame for video, members in videos.items() for name, frame in members.items()}
    joined_clip = ImageFolder.of_files("film", {name: frame.rgb for name, frame in frames.items()})
    build_reference_bank = references.build_reference_bank

    def build_chosen_bank(clip: Clip, views, flow_source, count, encode, *options):  # type: ignore[no-untyped-def]
        if arguments.way == "past":
            return references.OnlineReferenceBank(views, count, encode)
        source = joined_clip if arguments.way == "foreign" else clip
        return build_reference_bank(source, views, flow_source, count, encode, *options)

    pipeline.build_reference_bank = build_chosen_bank

    def clips() -> Iterator[Clip]:
        if arguments.way == "joined":
            yield joined_clip
            return
        for video, members in videos.items():
            yield ImageFolder.of_files(video, {f"{video}/{name}": frame.rgb for name, frame in members.items()})

    segmenter = gsanet.Segmenter.from_pretrained()
    scores: dict[str, tuple[float, float]] = {}
    for clip in clips():
        for result in segmenter.stream(clip):
            truth = read_mask_annotation(frames[result.name].gt)
            mask = resize_mask(result.mask, (truth.shape[0], truth.shape[1]))
            scores[result.name] = region_similarity(mask, truth), boundary_accuracy(mask, truth)
        print(f"{len(scores)} of {len(frames)} frames", flush=True)
    arguments.out.write_text(json.dumps(scores, indent=1))
    means = [np.mean([scores[f"{video}/{name}"] for name in members], axis=0) for video, members in videos.items()]
    j, f = 100 * np.mean(means, axis=0)
    print(f"J {j:.2f}, F {f:.2f}")


if __name__ == "__main__":
    main()
