"""Speed and cluster quality of gsanet's k-means, compared with scikit-learn and fast-pytorch-kmeans.

    pip install scikit-learn fast-pytorch-kmeans psutil
    python benchmarks/kmeans.py [--repeat N] [--device cuda] [--size 448]

gsanet does not depend on these packages. A method whose packages are missing is left out.

The script clusters two kinds of vectors. "features" are the vectors that the packaged model clusters: the embedded
stage-3 pixels of both streams, for frames of the clip inside the package. "random" are random vectors of the same
shape.

All methods run the same number of Lloyd iterations. gsanet processes a batch of images in one call and starts from
fixed pixels. The other methods process one image after the other. They start from their own centers (scikit-learn:
k-means++, fast-pytorch-kmeans: random pixels), and in further rows from gsanet's.

Inertia is the mean squared distance of a vector to its nearest center. Methods with a random start run with three
seeds, and the table shows the mean. Time is the shortest of N runs, in milliseconds per batch.
"""

from __future__ import annotations

import argparse
import time
import warnings
from collections.abc import Callable
from functools import partial
from importlib import util
from typing import NamedTuple

import numpy as np
import torch
from torch import Tensor

from gsanet import Options, open_clip, sample_clip
from gsanet.model import GSANet
from gsanet.model.clustering import evenly_spaced, kmeans
from gsanet.segment.motion.flow_source import compute_flow, open_flow_source
from gsanet.utils.device import choose_device
from gsanet.weights.checkpoint import load_model
from gsanet.weights.packaged import find_weights

BATCHES = (1, 8, 32)
SEEDS = 3

Cluster = Callable[[Tensor, int, int, int], Tensor]
"""Function of vectors (B,P,C), number of clusters, number of iterations and seed. Returns centers (B,D,C)."""


class Method(NamedTuple):
    """A k-means implementation."""

    cluster: Cluster
    seeds: int
    """Number of seeds to average over. One for a fixed start."""


def gsanet_kmeans(x: Tensor, clusters: int, iterations: int, seed: int) -> Tensor:
    """Implements :data:`Cluster` with gsanet. The seed has no effect."""
    return kmeans(x, clusters, iterations)[1]


def fast_pytorch_kmeans(x: Tensor, clusters: int, iterations: int, seed: int, same_start: bool = False) -> Tensor:
    """Implements :data:`Cluster` with fast-pytorch-kmeans.

    Args:
        same_start: whether to start from the same centers as gsanet.
    """
    from fast_pytorch_kmeans import KMeans

    torch.manual_seed(seed)
    np.random.seed(seed)  # noqa: NPY002 - the package uses NumPy's global generator
    centers = []
    for pixels in x:
        model = KMeans(clusters, max_iter=iterations, tol=0)
        start = pixels[evenly_spaced(len(pixels), clusters, x.device)].clone() if same_start else None
        model.fit(pixels, start)
        centers.append(model.centroids)
    return torch.stack(centers)


def sklearn_kmeans(x: Tensor, clusters: int, iterations: int, seed: int, same_start: bool = False) -> Tensor:
    """Implements :data:`Cluster` with scikit-learn.

    Args:
        same_start: whether to start from the same centers as gsanet.
    """
    from sklearn.cluster import KMeans

    centers = []
    for pixels in x.cpu().numpy():
        start = pixels[evenly_spaced(len(pixels), clusters).numpy()] if same_start else "k-means++"
        model = KMeans(clusters, init=start, n_init=1, max_iter=iterations, tol=0, random_state=seed, copy_x=False)
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # ConvergenceWarning: no method converges in so few iterations
            centers.append(model.fit(pixels).cluster_centers_)
    return torch.from_numpy(np.stack(centers)).to(x)


def inertia(x: Tensor, centers: Tensor) -> float:
    """Mean squared distance of the vectors to their nearest center, computed in float64."""
    return float(torch.cdist(x.double(), centers.double()).amin(-1).square().mean())


@torch.inference_mode()
def stage3_features(model: GSANet, count: int, size: int | None) -> Tensor:
    """Embedded stage-3 pixels (count,h*w,C) of the sample clip. RGB stream and flow stream alternate.

    Args:
        size: long side of the network's input; None: the default of the model.
    """
    clip = open_clip(sample_clip())
    options = Options(size=size)
    views = options.views(clip.height, clip.width, model.config)
    frame_count = max(1, count // 2)
    length = clip.length or 0
    indices = range(0, length, length // frame_count)[:frame_count]
    frames = compute_flow(clip, views, open_flow_source(options, clip), only=indices)
    inputs = [frame.get_inputs().full_frame(views[0]) for frame in frames]
    features = []
    for images in inputs:
        rgb, flow = (model.normalize(torch.from_numpy(image).permute(2, 0, 1)[None]) for image in images)
        for stages, slots in zip(model.encode(rgb, flow), (model.rgb_slots, model.flow_slots), strict=True):
            features.append(slots.squeeze(stages[2]).flatten(2).transpose(1, 2))
    return torch.cat(features)[:count].contiguous()


def available_methods() -> dict[str, Method]:
    """Methods whose packages are installed, by name."""
    methods = {"gsanet": Method(gsanet_kmeans, seeds=1)}
    for name, modules, requirements, cluster in (
        # fast-pytorch-kmeans needs psutil, but does not install it.
        ("fast-pytorch-kmeans", ("fast_pytorch_kmeans", "psutil"), "fast-pytorch-kmeans psutil", fast_pytorch_kmeans),
        ("scikit-learn", ("sklearn",), "scikit-learn", sklearn_kmeans),
    ):
        if all(util.find_spec(module) for module in modules):
            methods[name] = Method(cluster, SEEDS)
            methods[f"{name}, gsanet's start"] = Method(partial(cluster, same_start=True), seeds=1)
        else:
            print(f"{name} is left out: pip install {requirements}")
    return methods


def shortest_time(cluster: Cluster, x: Tensor, clusters: int, iterations: int, repeat: int) -> float:
    """Seconds of the fastest of *repeat* calls, after one warm-up call."""
    shortest = float("inf")
    for call in range(repeat + 1):
        started = time.perf_counter()
        cluster(x, clusters, iterations, 0)
        if x.is_cuda:
            torch.cuda.synchronize()
        if call > 0:
            shortest = min(shortest, time.perf_counter() - started)
    return shortest


def main() -> None:
    """Measure all methods on both kinds of vectors, and print a table and a summary."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--repeat", type=int, default=5, help="number of timed runs")
    parser.add_argument("--device", default="auto")
    parser.add_argument("--size", type=int, help="input size of the network, which determines the number of vectors")
    arguments = parser.parse_args()
    device = choose_device(arguments.device)
    with find_weights("lite") as file:
        model = load_model(file)
    clusters, iterations = model.config.clusters, model.config.kmeans_iterations
    features = stage3_features(model, max(BATCHES), arguments.size)
    random = torch.randn(features.shape, generator=torch.Generator().manual_seed(0))
    print(
        f"{features.shape[1]} vectors with {features.shape[2]} channels per image, {clusters} clusters, "
        f"{iterations} iterations, {device}, {torch.get_num_threads()} threads"
    )
    row = "{:<10} {:>5}  {:<36} {:>10} {:>12} {:>13}"
    print(row.format("vectors", "batch", "method", "inertia", "ms", "time / gsanet"))
    ratios: dict[str, list[tuple[float, float]]] = {}
    methods = available_methods()
    for data_name, vectors in (("features", features), ("random", random)):
        for batch in BATCHES:
            x = vectors[:batch].to(device)
            baseline: tuple[float, float] | None = None  # inertia and time of gsanet, the first method
            for name, (cluster, seeds) in methods.items():
                mean_inertia = float(
                    np.mean([inertia(x, cluster(x, clusters, iterations, seed)) for seed in range(seeds)])
                )
                seconds = shortest_time(cluster, x, clusters, iterations, arguments.repeat)
                baseline = baseline or (mean_inertia, seconds)
                inertia_ratio, time_ratio = mean_inertia / baseline[0], seconds / baseline[1]
                numbers = (f"{mean_inertia:.4f}", f"{1000 * seconds:.2f}", f"{time_ratio:.1f}")
                print(row.format(data_name, batch, name, *numbers))
                ratios.setdefault(name, []).append((inertia_ratio, time_ratio))
    print("\nrelative to gsanet, over all rows:")
    for name, pairs in ratios.items():
        if name != "gsanet":
            inertia_ratios, time_ratios = zip(*pairs, strict=True)
            print(
                f"{name}: inertia x {np.mean(inertia_ratios):.3f} (at least x {min(inertia_ratios):.3f}), "
                f"time x {min(time_ratios):.1f} to {max(time_ratios):.1f}"
            )


if __name__ == "__main__":
    main()
