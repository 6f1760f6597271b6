"""Results of a clip in which nothing moves, with two objects, and a network for clicks into them."""

import sys
from contextlib import redirect_stderr, redirect_stdout
from io import StringIO
from unittest.mock import patch

import cv2
import numpy as np
import pytest
from follow_network import Network

from gsanet import open_clip
from gsanet.cli.main import main
from gsanet.results.store.folder_writer import ClipWriter
from gsanet.segment.result import result_from_masks
from gsanet.video.images.io import read_mask, write_rgb
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.inputs.fingerprint import source_fingerprint
from summaries import summary_text

FRAMES = 6
ADDED, OTHER, LARGE, SMALL = (80, 10), (80, 50), (45, 30), (14, 55)
IDS = np.zeros((64, 96), np.uint16)
IDS[20:40, 30:60], IDS[48:62, 4:24] = 1, 2


class ClickNetwork(Network):
    """Adds or removes a square around each click."""

    def segment(self, crop, mask, clicks=(), memory=(), steady=False):
        drawn, square = crop.draw(clicks), np.ones((mask.shape[0] // 8,) * 2, np.uint8)
        adds, removes = (cv2.dilate(where.view(np.uint8), square) > 0 for where in (drawn > 0, drawn < 0))
        return (((mask > 0.5) | adds) & ~removes).astype(np.float32)


def write_still_results(root, image):
    source, folder, saved = root / "film", root / "out" / "film", ["coco", "ids", "masks", "probability"]
    source.mkdir()
    folder.mkdir(parents=True)
    for index in range(FRAMES):
        write_rgb(source / f"{index:05d}.png", image)
    with ClipWriter(folder, clip := open_clip(source), saved) as writer:
        for frame in clip:
            writer.add(result_from_masks(frame, np.where(IDS > 0, 0.8, 0.2).astype(np.float32), IDS))
    facts = {"source": str(source), "source_facts": source_fingerprint(parse_clip(source)), "fps": 24.0, "given": {}}
    (folder / "summary.json").write_text(summary_text(**facts, **dict(writer.summary.statistics()), saved=saved))
    return folder


def point(place, index=0):
    return f"{place[0]},{place[1]}@{index / 24}"


def read_masks(folder):
    return np.stack([read_mask(folder / "masks" / f"{index:05d}.png") for index in range(FRAMES)])


def shown(folder):
    """For each frame, the places above that are in its mask."""
    return [{(x, y) for x, y in (ADDED, OTHER, LARGE, SMALL) if mask[y, x]} for mask in read_masks(folder)]


def run_command(*arguments):
    """The exit code of a command, and all that it prints."""
    with (
        patch.object(sys, "argv", ["gsanet", *map(str, arguments)]),
        redirect_stdout(StringIO()) as output,
        redirect_stderr(output),
        pytest.raises(SystemExit) as ended,
    ):
        main()
    return ended.value.code or 0, output.getvalue()
