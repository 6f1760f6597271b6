"""Measures speed, memory and accuracy of each runtime on this CPU, and compares their masks.

    python benchmarks/runtimes.py [--clip CLIP] [--repeat 3] [--data DATA/DAVIS_train --sequences A,B] [--json FILE]

- Network only: milliseconds per forward pass, and to encode all references. The runtimes take turns frame by frame, so
  other load on the machine affects all of them. IoU compares the masks with those of PyTorch in float32.
- End to end: each run segments the clip in a new process and writes masks and overlay. It gives the seconds from the
  start of the process to the first mask, frames per second, and peak memory. Here, too, the runtimes take turns.
- With `--data`: J&F of sequences with ground truth, in percent.

Runtimes that are not installed are left out. So the script can also measure an installation without PyTorch.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import tempfile
import time
from importlib import util
from itertools import islice
from pathlib import Path
from statistics import median
from typing import Any

import numpy as np

from gsanet import Options, Segmenter, open_clip, sample_clip
from gsanet.evaluation import region_similarity
from gsanet.results.profile import profile_process
from gsanet.runtime.interface import Reference
from gsanet.segment.motion.flow_source import compute_flow, open_flow_source
from gsanet.segment.networks.references import reference_indices
from gsanet.utils.masks import object_mask

RUNTIMES: dict[str, dict[str, Any]] = {
    "onnx float32": {"runtime": "onnx", "precision": "float32"},
    "onnx int8": {"runtime": "onnx", "precision": "int8"},
    "torch float32": {"runtime": "torch", "precision": "float32"},
    "torch bfloat16": {"runtime": "torch", "precision": "bfloat16"},
}
WARM_UP = 3
"""Frames at the start that are not timed."""


def measure_network(names: list[str], clip_path: Path, count: int) -> dict[str, dict[str, float]]:
    """Times the network on *count* frames of a clip.

    Returns:
        for each runtime, milliseconds per frame (median) and for all references, and the mean and minimum IoU with the
        masks of PyTorch in float32. Without PyTorch, the first runtime takes its place.
    """
    segmenters = {name: Segmenter.from_pretrained("lite", device="cpu", **RUNTIMES[name]) for name in names}
    baseline = "torch float32" if "torch float32" in names else names[0]
    config = segmenters[baseline].runtime.config
    clip, options = open_clip(clip_path), Options()
    views = options.views(clip.height, clip.width, config)
    states = compute_flow(clip, views, open_flow_source(options, clip))
    frames = [state.get_inputs().full_frame(views[0]) for state in islice(states, count)]
    reference_frames = [frames[i] for i in reference_indices(len(frames), config.references)]
    measurements: dict[str, dict[str, float]] = {}
    references: dict[str, list[Reference]] = {}
    for name, segmenter in segmenters.items():
        segmenter.runtime.encode_references(reference_frames)  # warm-up
        started = time.perf_counter()
        references[name] = segmenter.runtime.encode_references(reference_frames)
        measurements[name] = {"references_ms": 1000 * (time.perf_counter() - started)}
    milliseconds: dict[str, list[float]] = {name: [] for name in names}
    ious: dict[str, list[float]] = {name: [] for name in names}
    for index, frame in enumerate(frames):
        masks = {}
        for name, segmenter in segmenters.items():
            started = time.perf_counter()
            prediction = segmenter.runtime([frame], references[name])[0]
            if index >= WARM_UP:
                milliseconds[name].append(1000 * (time.perf_counter() - started))
            masks[name] = object_mask(prediction.probability)
        for name, mask in masks.items():
            ious[name].append(region_similarity(mask, masks[baseline]))
    for name in names:
        measurements[name] |= {
            "ms": median(milliseconds[name]),
            "iou": float(np.mean(ious[name])),
            "least_iou": min(ious[name]),
        }
    return measurements


def measure_end_to_end(names: list[str], clip: Path, repeat: int) -> dict[str, list[dict[str, float]]]:
    """Segments the clip *repeat* times with each runtime. Returns the values of :func:`profile_process`."""
    runs: dict[str, list[dict[str, float]]] = {name: [] for name in names}
    for _ in range(repeat):
        for name in names:
            arguments = {"name_or_path": "lite", "device": "cpu", **RUNTIMES[name]}
            runs[name].append(profile_process(clip, arguments, ("masks", "overlay")))
    return runs


def measure_accuracy(names: list[str], data: Path, sequences: str) -> dict[str, float]:
    """J&F of each runtime, in percent.

    Args:
        sequences: names, separated by commas; all if empty.
    """
    scores = {}
    for name in names:
        choice = RUNTIMES[name]
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder) / "scores.json"
            command = [sys.executable, "-m", "gsanet", "score", "lite", "--data", str(data), "--json", str(file)]
            command += ["--runtime", choice["runtime"], "--precision", choice["precision"], "--device", "cpu"]
            command += ["--sequences", sequences] if sequences else []
            subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
            scores[name] = 100 * json.loads(file.read_text())["overall"]["J&F"]
    return scores


def main() -> None:
    """Prints one row per runtime."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--clip", type=Path, help="default: the sample clip")
    parser.add_argument("--frames", type=int, default=60, help="number of frames for the network only")
    parser.add_argument("--repeat", type=int, default=3, help="end-to-end runs of each runtime")
    parser.add_argument("--data", type=Path, help="data folder with ground truth, for J&F")
    parser.add_argument("--sequences", default="", help="names, separated by commas; default: all")
    parser.add_argument("--json", type=Path, help="file for all measurements")
    arguments = parser.parse_args()
    clip = arguments.clip or sample_clip()
    names = [name for name, choice in RUNTIMES.items() if choice["runtime"] == "onnx" or util.find_spec("torch")]
    network = measure_network(names, clip, arguments.frames)
    runs = measure_end_to_end(names, clip, arguments.repeat)
    scores = measure_accuracy(names, arguments.data, arguments.sequences) if arguments.data else {}
    print(
        "| runtime | ms per frame | references, ms | IoU, mean | minimum | first mask, s | frames/s | peak MB | J&F |"
    )
    print("|---|---|---|---|---|---|---|---|---|")
    for name in names:
        values = network[name]
        first_mask = ", ".join(f"{run['first_frame']:.2f}" for run in runs[name])
        speed = ", ".join(f"{run['frames_per_second']:.2f}" for run in runs[name])
        peak = max(run["peak_mb"] for run in runs[name])
        print(
            f"| {name} | {values['ms']:.1f} | {values['references_ms']:.0f} | {values['iou']:.4f} | "
            f"{values['least_iou']:.4f} | {first_mask} | {speed} | {peak:.0f} | {scores.get(name, float('nan')):.2f} |"
        )
    if arguments.json:
        arguments.json.write_text(json.dumps({"network": network, "runs": runs, "scores": scores}, indent=1) + "\n")


if __name__ == "__main__":
    main()
