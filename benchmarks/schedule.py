"""Compares the speed of gsanet with that of the published code, for the same weights on a CPU.

    python benchmarks/schedule.py [--variant mit_b2 | --model FILE] [--size 512x512] [--threads 2]

- Published: the references are encoded again for every target frame, in one batch per stream. The model runs unchanged
  in float32.
- gsanet: the references are encoded once. Each frame then runs in the runtime of `gsanet segment`, in float32, and in
  bfloat16 if the processor supports it.

The images are frames of the sample clip with DIS flow. Converting them to tensors is timed; decoding and optical flow
are not. Without `--model`, the weights are random, because speed does not depend on them. Random weights are fitted
roughly to the brighter half of the image, so that there are masks to compare.

The table gives milliseconds per frame, and GFLOP/s relative to the limit of the machine. That limit is measured with a
product of two large matrices. CPU time is the sum over all threads; on a busy machine, it is more reliable. The last
line has the speed-up per frame, in a clip of `--length` frames that share the cost of gsanet's references.

The exit code is 1 if the results of both differ.
"""

from __future__ import annotations

import argparse
import copy
import os
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from statistics import median, quantiles

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from gsanet.model import GSANet, variant
from gsanet.model.input_size import network_size
from gsanet.runtime.cost import model_cost
from gsanet.runtime.interface import NetworkInput, Reference
from gsanet.runtime.precision import choose_precision
from gsanet.runtime.torch_runtime import TorchRuntime
from gsanet.segment.motion.flow_source import compute_flow, open_flow_source
from gsanet.segment.networks.references import reference_indices
from gsanet.segment.options import FlowKey, InputView, Options
from gsanet.utils.masks import THRESHOLD
from gsanet.utils.types import ProbMap
from gsanet.video.open_clip import open_clip
from gsanet.video.sample_clip import sample_clip
from gsanet.weights.checkpoint import load_model
from gsanet.weights.packaged import find_weights

MAX_DIFFERENCE = 1e-3
"""Maximum difference of a probability between the published code and gsanet, both in float32."""

MIN_IOU = 0.99
"""Minimum intersection over union of the masks in bfloat16 and in float32. Uncertain pixels are ignored."""

UNCERTAIN = 0.05
"""A pixel is uncertain if its probability in float32 is closer to the threshold than this."""


@dataclass
class Times:
    """Milliseconds of each run."""

    wall: list[float] = field(default_factory=list)
    """Elapsed time."""
    cpu: list[float] = field(default_factory=list)
    """CPU time of all threads together."""

    def measure(self, function: Callable[[], ProbMap]) -> ProbMap:
        """Calls *function*, adds its times, and returns its result."""
        cpu_started, started = time.process_time(), time.perf_counter()
        result = function()
        self.wall.append(1000 * (time.perf_counter() - started))
        self.cpu.append(1000 * (time.process_time() - cpu_started))
        return result


class Published:
    """Inference as in the published code: the references are encoded for every frame."""

    def __init__(self, model: GSANet) -> None:
        self.model = copy.deepcopy(model).eval()

    @torch.inference_mode()
    def __call__(self, target: NetworkInput, references: Sequence[NetworkInput]) -> ProbMap:
        """Probability map of one frame, (h,w)."""
        rgb, flow = self.to_tensors([target])
        reference_rgb, reference_flow = self.to_tensors(references)
        encoded = self.model.encode_references(reference_rgb.unsqueeze(0), reference_flow.unsqueeze(0))
        probability: Tensor = self.model(rgb, flow, encoded).logits.sigmoid()
        return probability[0, 0].numpy()

    def to_tensors(self, images: Sequence[NetworkInput]) -> tuple[Tensor, Tensor]:
        """Normalized RGB and flow images, (B,3,h,w) each."""
        stacked = (np.stack([image.rgb for image in images]), np.stack([image.flow for image in images]))
        rgb, flow = (self.model.normalize(torch.from_numpy(a).permute(0, 3, 1, 2).contiguous()) for a in stacked)
        return rgb, flow


def load_frames(
    size: tuple[int, int], target_count: int, reference_count: int
) -> tuple[list[NetworkInput], list[NetworkInput]]:
    """Target and reference frames of the sample clip, as network inputs of *size* (h,w). Both are evenly spaced."""
    clip = open_clip(sample_clip())
    flow_source = open_flow_source(Options(flow="dis"), clip)
    length = clip.length or 0
    references = reference_indices(length, reference_count)
    targets = [length * (2 * i + 1) // (2 * target_count) for i in range(target_count)]
    view = InputView(size, FlowKey("forward", "dis"), False)
    states = compute_flow(clip, [view], flow_source, only={*references, *targets})
    inputs = {state.info.index: state.get_inputs().full_frame(view) for state in states}
    return [inputs[i] for i in targets], [inputs[i] for i in references]


@torch.no_grad()
def calibrate(model: GSANet, images: Sequence[NetworkInput]) -> None:
    """Fits random weights so that their masks resemble those of a trained model: large areas and few uncertain pixels.

    The statistics of the batch norms are computed on *images*. The last convolution is fitted by least squares to the
    brighter half of the pixels.
    """
    rgb, flow = Published(model).to_tensors(images)
    last_layer = model.decoder.heads[0]

    def run() -> list[Tensor]:
        references = model.encode_references(rgb.unsqueeze(0), flow.unsqueeze(0))
        return model(rgb, flow, references.expand(len(rgb))).masks

    for module in model.modules():
        if isinstance(module, torch.nn.BatchNorm2d):
            module.momentum = None  # average over all batches
            module.train()
    run()
    model.eval()
    layer_inputs: list[Tensor] = []
    hook = last_layer.register_forward_pre_hook(lambda module, inputs: layer_inputs.append(inputs[0]))
    # The last layer adds its output to the logits of the layer before.
    previous_logits = run()[1]
    hook.remove()
    # Brightness averaged over a grid of 16x16 cells gives short outlines. Logits of -10 and 10 are as certain as those
    # of a trained model.
    brightness = F.adaptive_avg_pool2d(rgb.mean(1, keepdim=True), 16)
    brightness = F.interpolate(brightness, previous_logits.shape[-2:], mode="bilinear")
    targets = (brightness > brightness.median()) * 20.0 - 10 - previous_logits
    patches = F.unfold(layer_inputs[0], 3, padding=1).transpose(1, 2).flatten(0, 1).double()
    patches = torch.cat((patches, torch.ones_like(patches[:, :1])), dim=1)
    normal_matrix = patches.T @ patches
    # Ridge regression: as if every input had 5 % noise. The solution then does not depend on rounding errors.
    normal_matrix.diagonal().mul_(1 + 0.05**2)
    solution = torch.linalg.solve(normal_matrix, patches.T @ targets.flatten().double()).float()
    last_layer.weight.copy_(solution[:-1].view_as(last_layer.weight))
    last_layer.bias.copy_(solution[-1:])


def peak_gflops(dtype: torch.dtype, side: int, repeat: int = 5) -> float:
    """Best GFLOP/s of this machine for a product of two matrices of *side* x *side*.

    PyTorch uses MKL for matrix products and oneDNN for convolutions. On AMD processors, MKL may be half as fast. So the
    product is also computed as a 1x1 convolution, and the faster library counts.
    """
    a, b = (torch.randn(side, side).to(dtype) for _ in range(2))
    pixels = a.view(1, side, 1, side).permute(0, 3, 1, 2)
    kernel = b.view(side, side, 1, 1)
    products: list[Callable[[], Tensor]] = [lambda: a @ b, lambda: F.conv2d(pixels, kernel)]
    best = float("inf")
    for product in products * (repeat + 1):
        started = time.perf_counter()
        product()
        best = min(best, time.perf_counter() - started)
    return 2 * side**3 / best / 1e9


def compare_masks(a: Sequence[ProbMap], b: Sequence[ProbMap], uncertain: float = 0.0) -> tuple[float, float, float]:
    """Compares the masks of two lists of probability maps.

    Args:
        uncertain: pixels are ignored if *b* is closer to the threshold than this.

    Returns:
        IoU over all frames, IoU of the worst frame, and fraction of pixels that differ.
    """
    certain = [abs(y - THRESHOLD) >= uncertain for y in b]
    pairs = [((x > THRESHOLD) & valid, (y > THRESHOLD) & valid) for x, y, valid in zip(a, b, certain, strict=True)]
    intersections = np.array([(x & y).sum() for x, y in pairs])
    unions = np.array([(x | y).sum() for x, y in pairs])
    ious = np.where(unions > 0, intersections / np.maximum(unions, 1), 1.0)
    different = float(np.mean([(x != y).mean() for x, y in pairs]))
    return float(intersections.sum() / max(1, unions.sum())), float(ious.min()), different


def format_quartiles(values: Sequence[float]) -> str:
    """Median and quartiles."""
    low, _, high = quantiles(values, n=4) if len(values) > 1 else [*values] * 3
    return f"{median(values):.0f} ({low:.0f}-{high:.0f})"


def build_model(arguments: argparse.Namespace) -> GSANet:
    """The model to measure. A random one still needs :func:`calibrate`."""
    if arguments.model is not None:
        with find_weights(arguments.model) as file:
            return load_model(file).eval()
    torch.manual_seed(0)
    return GSANet(variant(arguments.variant)).eval()


def main() -> int:
    """Prints the speed of both and compares their results. Returns the exit code."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--variant", default="mit_b2", help="model variant with random weights")
    parser.add_argument("--model", help="weights file, or name of packaged weights, instead of a random model")
    parser.add_argument("--size", help="HxW of the network's input; default: that of the model")
    parser.add_argument("--frames", type=int, default=4, help="number of different frames")
    parser.add_argument("--repeat", type=int, default=3, help="timed rounds over these frames, after a warm-up")
    parser.add_argument("--length", type=int, default=60, help="frames per clip, for the speed-up")
    parser.add_argument("--threads", type=int, default=os.cpu_count() or 1)
    parser.add_argument("--matrix", type=int, default=3072, help="side of the matrices for the limit of the machine")
    arguments = parser.parse_args()
    torch.set_num_threads(arguments.threads)
    model = build_model(arguments)
    config = model.config
    size = network_size(9, 16, config)
    if arguments.size:
        height, width = (int(side) for side in arguments.size.split("x"))
        size = height, width
    targets, references = load_frames(size, arguments.frames, config.references)
    if arguments.model is None:
        calibrate(model, references)

    published = Published(model)
    cpu = torch.device("cpu")
    precisions = ["float32"] + (["bfloat16"] if choose_precision("auto", cpu) == "bfloat16" else [])
    runtimes = {name: TorchRuntime(model, "cpu", name) for name in precisions}
    encoded: dict[str, list[Reference]] = {}
    encoding_times = {name: Times() for name in precisions}
    predictors: dict[str, Callable[[NetworkInput], ProbMap]] = {
        "published": lambda target: published(target, references)
    }
    for name, runtime in runtimes.items():
        predictors[name] = lambda target, name=name, runtime=runtime: (  # type: ignore[misc]
            runtime([target], encoded[name])[0].probability
        )
    times = {name: Times() for name in predictors}
    results: dict[str, list[ProbMap]] = {name: [] for name in predictors}
    # All take turns, so other load on the machine affects them alike. They do not change after every frame, because
    # each would then have to allocate its large blocks of memory again.
    for turn in range(arguments.repeat + 1):
        is_warm_up = turn == 0
        for name, runtime in runtimes.items():
            started = time.perf_counter()
            encoded[name] = runtime.encode_references(references)
            if not is_warm_up:
                encoding_times[name].wall.append(1000 * (time.perf_counter() - started))
        for name, predict in predictors.items():
            for target in targets[:1] if is_warm_up else targets:
                timer = Times() if is_warm_up else times[name]
                probability = timer.measure(lambda: predict(target))  # noqa: B023
                if turn == 1:
                    results[name].append(probability)
    limits = {name: peak_gflops(getattr(torch, name), arguments.matrix) for name in precisions}

    cost = model_cost(config, size)
    weights = arguments.model or f"random weights of {arguments.variant}"
    print(
        f"{weights}, {config.backbone}, {size[0]}x{size[1]}, {config.references} references, "
        f"torch {torch.__version__}, {arguments.threads} threads, {len(targets)} frames, {arguments.repeat} rounds"
    )
    print("limit of this machine: " + ", ".join(f"{name} {limits[name]:.0f} GFLOP/s" for name in precisions) + "\n")
    print("| code | GFLOP per frame | ms per frame, median (quartiles) | CPU ms | GFLOP/s | of the limit |")
    print("|---|---|---|---|---|---|")
    for name, measured in times.items():
        if name == "published":
            label, gflop, limit = "published, float32", cost.flops_per_frame(1) / 1e9, limits["float32"]
        else:
            label, gflop, limit = f"gsanet, {name}", cost.frame_flops / 1e9, limits[name]
        speed = gflop / median(measured.wall) * 1000
        print(
            f"| {label} | {gflop:.1f} | {format_quartiles(measured.wall)} | {median(measured.cpu):.0f} | {speed:.0f} | "
            f"{speed / limit:.0%} |"
        )
    encoding = [f"{name} {format_quartiles(encoding_times[name].wall)} ms" for name in precisions]
    print(f"\nreferences of gsanet, once per clip: {cost.reference_flops / 1e9:.1f} GFLOP, {', '.join(encoding)}")

    object_share = np.mean([(probability > THRESHOLD).mean() for probability in results["float32"]])
    print(f"masks: {object_share:.0%} of the pixels are object")
    difference = max(np.abs(a - b).max() for a, b in zip(results["published"], results["float32"], strict=True))
    equal = difference <= MAX_DIFFERENCE and 0 < object_share < 1
    iou, worst, different = compare_masks(results["float32"], results["published"])
    print(
        f"float32 against the published code: mask IoU {iou:.4f} (worst frame {worst:.4f}), {different:.4%} of pixels "
        f"differ, largest difference of a probability {difference:.1g} (at most {MAX_DIFFERENCE:g} allowed)"
    )
    if "bfloat16" in results:
        iou, worst, different = compare_masks(results["bfloat16"], results["float32"])
        certain_iou, certain_worst, _ = compare_masks(results["bfloat16"], results["float32"], UNCERTAIN)
        equal &= certain_iou >= MIN_IOU
        print(
            f"bfloat16 against float32: mask IoU {iou:.4f} (worst frame {worst:.4f}), {different:.4%} of pixels "
            f"differ; without uncertain pixels {certain_iou:.4f} ({certain_worst:.4f}), at least {MIN_IOU} required"
        )
    print("the results agree" if equal else "THE RESULTS DIFFER")
    if "bfloat16" not in precisions:
        print("this processor does not support bfloat16")

    speedups = []
    for name in precisions:
        milliseconds = median(times[name].wall) + median(encoding_times[name].wall) / arguments.length
        speedups.append(f"{name} {median(times['published'].wall) / milliseconds:.1f}x")
    print(f"speed-up of gsanet per frame, in a clip of {arguments.length} frames:")
    print(" ".join(speedups))
    return 0 if equal else 1


if __name__ == "__main__":
    raise SystemExit(main())
