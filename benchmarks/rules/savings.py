"""Measures the share of the CPU time that each shortcut of the engine saves in a cut-out as WebM.

    OMP_NUM_THREADS=1 python -m benchmarks.rules.savings talker.mp4 [--quality fast] [--only 'warped maps']

Each clip is cut out once with all shortcuts, and once without each of them. Only the stages that a shortcut affects are
compared. The other stages do the same work in both runs, so they show how much the machine's speed has changed.
"""

import argparse
from collections.abc import Collection, Mapping
from pathlib import Path

from benchmarks.rules.places import SHORTCUTS
from benchmarks.rules.switches import switchable
from gsanet import Segmenter
from gsanet.evaluation.profile import profile_stages


def saving(times: Mapping[str, float], without: Mapping[str, float], stages: Collection[str]) -> float:
    """The saved share of the whole run, from the *times* of its stages with a shortcut and *without* it."""
    others = times.keys() - set(stages)
    slowdown = sum(without[stage] for stage in others) / sum(times[stage] for stage in others)
    saved = sum(without[stage] / slowdown - times[stage] for stage in stages)
    return saved / (sum(times.values()) + saved)


def main() -> None:
    """Prints a row for each clip and shortcut."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--frames", type=int, default=96)
    parser.add_argument("--quality", default="balanced")
    parser.add_argument("--only", nargs="+", choices=[rule.name for rule in SHORTCUTS])
    arguments = parser.parse_args()
    segmenter = Segmenter.from_pretrained(quality=arguments.quality, runtime="onnx", device="cpu")
    print("| clip | shortcut | saved time |\n|---|---|---|")
    for clip in arguments.clips:
        profile_stages(segmenter, clip, save=["alpha"], frames=2)  # opens the networks
        times = profile_stages(segmenter, clip, save=["alpha"], frames=arguments.frames)
        for rule, stages in SHORTCUTS.items():
            if arguments.only is None or rule.name in arguments.only:
                with switchable([rule]) as switches:
                    switches.off = rule.name
                    without = profile_stages(segmenter, clip, save=["alpha"], frames=arguments.frames)
                print(f"| {clip.stem} | {rule.name} | {saving(times, without, stages):.1%} |", flush=True)


if __name__ == "__main__":
    main()
