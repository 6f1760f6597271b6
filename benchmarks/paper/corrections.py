"""Effect of each correction of the published code: the measurements for the table in README.md.

    python -m benchmarks.paper.corrections [--weights FILE]

Each row gives one value for the published behavior and one for gsanet. The published behavior is reimplemented here.
The inputs are synthetic images and the clip inside the package. The script takes about a minute on two CPU cores.

Only the k-means rows depend on the weights. The default is the model inside the package, or random weights if the
package has none.
"""

import argparse
import math
from collections.abc import Callable
from dataclasses import replace
from itertools import islice, pairwise
from typing import NamedTuple

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from numpy.typing import NDArray
from torch import Tensor

from gsanet.data.augment import warp_flow, warp_mask
from gsanet.evaluation.metrics import region_similarity
from gsanet.flow import flow_method, flow_to_picture
from gsanet.model.clustering import kmeans
from gsanet.model.config import VARIANTS, variant
from gsanet.model.input_size import network_size
from gsanet.model.network import GSANet, SaliencyNet
from gsanet.model_files.checkpoint import load_model
from gsanet.model_files.models import packaged_models
from gsanet.model_files.packaged import find_weights
from gsanet.model_files.published import published_names
from gsanet.model_files.transfer import init_from_checkpoint
from gsanet.runtime.cost import model_cost
from gsanet.training.losses import mask_loss
from gsanet.video import VideoFile
from gsanet.video.sample_clip import sample_clip


class Row(NamedTuple):
    """One row of the printed table."""

    number: str
    """Number of the correction in docs/paper.md."""
    quantity: str
    published: str
    """Value with the published behavior."""
    gsanet: str


def disk_mask(size: int = 128, radius: float = 40) -> NDArray[np.bool_]:
    """Mask (size,size) with a disk in the center. With radius 0, the mask is empty."""
    y, x = np.mgrid[:size, :size] - size / 2
    return np.asarray(np.hypot(x, y) < radius)


def published_loss(logits: Tensor, target: Tensor) -> Tensor:
    """IoU loss + unweighted cross-entropy, both after a second sigmoid."""
    p = logits.sigmoid().sigmoid()
    iou = 1 - torch.minimum(p, target).sum() / torch.maximum(p, target).sum()
    return iou + F.binary_cross_entropy(p, target)


def measure_pooling() -> list[Row]:
    """Correction 1: growth of a slot vector with the area of its object."""
    pixels = torch.randn(1, 64, 128, generator=torch.Generator().manual_seed(0)) + 1
    small, large = pixels, torch.cat([pixels] * 16, 1)
    sum_ratio = large.sum(1).norm().item() / small.sum(1).norm().item()
    mean_ratio = large.mean(1).norm().item() / small.mean(1).norm().item()
    quantity = "Length of a slot for an object 16 times as large, relative to the small object"
    return [Row("1", quantity, f"x {sum_ratio:.1f}", f"x {mean_ratio:.1f}")]


def measure_loss() -> list[Row]:
    """Correction 2: loss of perfect masks, and weight of a wrong pixel relative to a correct one."""
    rows = []
    for name, mask in (("a perfect mask", disk_mask()), ("a perfect empty mask", disk_mask(radius=0))):
        target = torch.from_numpy(mask).float()[None, None]
        logits = (target * 2 - 1) * 20
        published, corrected = published_loss(logits, target).item(), mask_loss(logits, target).item()
        rows.append(Row("2", f"Loss of {name}", f"{published:.3f}", f"{corrected:.1e}"))
    weight_ratio = torch.tensor(1.0).sigmoid() / torch.tensor(0.0).sigmoid()
    rows.append(Row("2", "Weight of a completely wrong pixel relative to a correct one", "1.00", f"{weight_ratio:.2f}"))
    return rows


def measure_references() -> list[Row]:
    """Correction 3: encoder passes per frame, counted in a small model, and operations per frame of the full model."""
    config = variant("lite", backbone="test_efficientnet", channels=8, clusters=6, neighbours=3, references=4)
    model, frames = GSANet(config).eval(), 60
    batch_sizes: list[int] = []
    for stream in (model.rgb, model.flow):
        stream.backbone.register_forward_hook(lambda module, args, output: batch_sizes.append(len(args[0])))
    image = torch.zeros(1, 3, 64, 64)
    reference_images = image.unsqueeze(1).expand(-1, 4, -1, -1, -1)

    def count_passes(run: Callable[[], object]) -> int:
        """Number of images that both encoders process during *run*."""
        batch_sizes.clear()
        with torch.inference_mode():
            run()
        return sum(batch_sizes)

    reference_passes = count_passes(lambda: model.encode_references(reference_images, reference_images))
    with torch.inference_mode():
        references = model.encode_references(reference_images, reference_images)
    target_passes = count_passes(lambda: model(image, image, references))
    cost = model_cost(VARIANTS["mit_b2"])
    return [
        Row(
            "3",
            f"Encoder passes per frame, R = 4, video of {frames} frames",
            f"{target_passes + reference_passes:.1f}",
            f"{target_passes + reference_passes / frames:.1f}",
        ),
        Row(
            "3",
            f"GFLOPs per frame, MiT-b2 at 512x512, video of {frames} frames",
            f"{cost.flops_per_frame(1) / 1e9:.0f}",
            f"{cost.flops_per_frame(frames) / 1e9:.0f}",
        ),
    ]


def random_kmeans(x: Tensor, clusters: int, iterations: int) -> Tensor:
    """k-means as published: starts from random pixels, and processes the images in a loop. Labels (B,P)."""
    labels_of_images = []
    for pixels in x:
        centers = pixels[torch.randperm(len(pixels))[:clusters]]
        for _ in range(iterations):
            labels = torch.cdist(pixels, centers).argmin(1)
            for cluster in labels.unique():
                centers[cluster] = pixels[labels == cluster].mean(0)
        labels_of_images.append(torch.cdist(pixels, centers).argmin(1))
    return torch.stack(labels_of_images)


def separated_pairs(a: Tensor, b: Tensor) -> float:
    """Fraction of pixel pairs that share a cluster in one of two clusterings, but not in the other.

    Args:
        a, b: cluster labels of the same pixels, (P,).
    """
    together_a, together_b = (labels[:, None] == labels[None] for labels in (a, b))
    distinct = ~torch.eye(len(a), dtype=torch.bool)
    in_both, in_any = together_a & together_b & distinct, (together_a | together_b) & distinct
    return 1 - (in_both.sum() / in_any.sum()).item()


@torch.inference_mode()
def measure_kmeans(weights: str | None) -> list[Row]:
    """Correction 4: differences between two runs on the same frames of the sample clip.

    Args:
        weights: a file, or a name inside the package. None: ``lite``, or random weights if it is missing.
    """
    if weights is None and "lite" not in packaged_models():
        torch.manual_seed(0)
        model, weights_label = GSANet(variant("lite")).eval(), "random weights"
    else:
        weights = weights or "lite"
        with find_weights(weights) as file:
            model, weights_label = load_model(file), f"weights {weights}"
    config = model.config
    size = network_size(9, 16, config)
    frames = islice(VideoFile(sample_clip()), 0, 121, 24)
    images = [cv2.resize(frame.image, size[::-1], interpolation=cv2.INTER_AREA) for frame in frames]
    rgb = torch.stack([model.normalize(torch.from_numpy(image).permute(2, 0, 1)) for image in images[:-1]])
    compute_flow = flow_method("dis")
    flow_images = [flow_to_picture(compute_flow(first, second)) for first, second in pairwise(images)]
    flow = torch.stack([model.normalize(torch.from_numpy(image).permute(2, 0, 1)) for image in flow_images])
    references = model.encode_references(rgb[None, :3], flow[None, :3]).expand(len(rgb))
    stages = model.encode(rgb, flow)
    stage3_pixels = [
        slots.squeeze(stream[2]).flatten(2).transpose(1, 2)
        for slots, stream in zip((model.rgb_slots, model.flow_slots), stages, strict=True)
    ]

    def run(cluster: Callable[[Tensor, int, int], Tensor]) -> tuple[list[Tensor], Tensor]:
        """Labels (B,P) of both streams, and the probability maps."""
        labels = [cluster(pixels, config.clusters, config.kmeans_iterations) for pixels in stage3_pixels]
        output = model.decode(stages, references, rgb, (labels[0], labels[1]))
        return labels, output.logits.sigmoid()

    separated, largest_change = {}, {}
    for name, cluster in (("published", random_kmeans), ("gsanet", lambda *args: kmeans(*args)[0])):
        torch.seed()
        (first_labels, first_map), (second_labels, second_map) = run(cluster), run(cluster)
        fractions = [
            separated_pairs(a[i], b[i]) for a, b in zip(first_labels, second_labels, strict=True) for i in range(len(a))
        ]
        separated[name] = float(np.mean(fractions))
        largest_change[name] = (first_map - second_map).abs().max().item()
    return [
        Row(
            "4",
            "Pairs of pixels in one cluster that a second run separates",
            f"{separated['published']:.0%}",
            f"{separated['gsanet']:.2%}" if separated["gsanet"] else "0%",
        ),
        Row(
            "4",
            f"Largest change of a pixel's probability in a second run ({weights_label})",
            f"{largest_change['published']:.2g}",
            f"{largest_change['gsanet']:.2g}",
        ),
    ]


def measure_knn_filter() -> list[Row]:
    """Correction 5: number of features among which the KNN filter searches."""
    config = VARIANTS["mit_b2"]
    reference_features = config.references * config.channels
    return [
        Row(
            "5",
            "Features scored by the KNN filter per slot and iteration",
            str(config.clusters + reference_features),
            str(config.clusters),
        )
    ]


def measure_transfer() -> list[Row]:
    """Correction 6: number of pretrained fusion tensors that are copied to the video model."""
    config = replace(VARIANTS["mit_b2"], channels=16)
    model, pretrained = GSANet(config), SaliencyNet(config)
    rgb_tensors = [name for name in pretrained.state_dict() if name.startswith("rgb.")]
    video_names = {name for tensor in rgb_tensors for name in published_names(tensor)}
    # The published pretraining model has other names for its branches: branch0.conv instead of branch0.0.conv. The
    # published code copies only tensors whose names are equal in both models.
    pretraining_names = {name.replace(".0.conv.", ".conv.").replace(".0.bn.", ".bn.") for name in video_names}
    fusion_names = {name for name in video_names if "MFFM" in name}
    copied = init_from_checkpoint(model, pretrained)
    copied_to_streams = copied - len(pretrained.decoder.state_dict())
    assert copied_to_streams == 2 * len(rgb_tensors)
    fusion_tensors = sum(name.startswith("rgb.fusion") for name in rgb_tensors)
    return [
        Row(
            "6",
            "Tensors of the four fusions that are copied to the RGB stream of the video model",
            f"{len(fusion_names & pretraining_names)} of {len(fusion_names)}",
            f"{fusion_tensors} of {fusion_tensors}",
        )
    ]


def measure_metrics() -> list[Row]:
    """Corrections 7 and 8: J of an empty frame after min-max scaling, and J of a soft mask if every gray pixel counts.

    gsanet applies a threshold of 0.5 to the probabilities, without scaling.
    """
    rng = np.random.default_rng(0)
    low_map = rng.uniform(0, 0.02, (128, 128))
    scaled_map = (low_map - low_map.min()) / (low_map.max() - low_map.min())
    empty = np.zeros((128, 128), bool)
    ground_truth = disk_mask()
    soft_mask = cv2.GaussianBlur(ground_truth.astype(np.float32), (0, 0), 4)
    gray_mask = np.rint(soft_mask * 255).astype(np.uint8)
    return [
        Row(
            "7",
            "J of an empty frame in which no probability exceeds 0.02",
            f"{region_similarity(scaled_map > 0.5, empty):.2f}",
            f"{region_similarity(low_map > 0.5, empty):.2f}",
        ),
        Row(
            "8",
            "J of a correct mask with soft edges (blurred by 4 pixels)",
            f"{region_similarity(gray_mask > 0, ground_truth):.2f}",
            f"{region_similarity(soft_mask > 0.5, ground_truth):.2f}",
        ),
    ]


def measure_augmentation() -> list[Row]:
    """Correction 9: gray pixels in a rotated mask, and the direction of flow in a mirrored image."""
    mask = disk_mask()
    rotation = cv2.getRotationMatrix2D((64, 64), 12, 1.0)
    bicubic = cv2.warpAffine(mask.astype(np.uint8) * 255, rotation, (128, 128), flags=cv2.INTER_CUBIC)
    nearest = warp_mask(mask, rotation, (128, 128)).astype(np.uint8) * 255
    bicubic_gray, nearest_gray = (int(((values > 0) & (values < 255)).sum()) for values in (bicubic, nearest))

    angles = np.random.default_rng(0).uniform(0, 2 * math.pi, (64, 64))
    flow = np.stack((np.cos(angles), np.sin(angles)), -1).astype(np.float32)
    mirrored_colors = flow[:, ::-1]  # the published code mirrors the flow image and keeps its colors
    expected = mirrored_colors * np.array([-1, 1], np.float32)
    mirrored_vectors = warp_flow(flow, np.array([[-1.0, 0, 63], [0, 1, 0]]), (64, 64))

    def direction_error(flow: NDArray[np.float32]) -> float:
        """Mean angle between *flow* and the expected flow, in degrees."""
        cosine = (flow * expected).sum(-1) / np.linalg.norm(flow, axis=-1)
        return float(np.degrees(np.arccos(np.clip(cosine, -1, 1))).mean())

    return [
        Row("9", "Gray pixels in a mask after a rotation by 12°", str(bicubic_gray), str(nearest_gray)),
        Row(
            "9",
            "Mean direction error of flow after mirroring",
            f"{direction_error(mirrored_colors):.0f}°",
            f"{direction_error(mirrored_vectors):.0f}°",
        ),
    ]


def count_unused_parameters() -> list[Row]:
    """Correction 10: number of parameters without a gradient.

    The published number follows from the shapes in the published state dict.
    """
    c = VARIANTS["mit_b2"].channels
    unused_in_fat = c * c + c * c + 2 * c * c + 2 * c  # convn, convl, convd and its batch norm
    unused_in_fusion = 9 * c * c + 2 * c
    published = 4 * unused_in_fat + 3 * unused_in_fusion
    model = GSANet(variant("lite", backbone="test_efficientnet", channels=8, clusters=6, neighbours=3, head_dim=4))
    images = torch.randn(2, 3, 64, 64)
    output = model.forward_groups(images, images.flip(0), 2)
    maps = [output.logits, *output.masks, *output.slot_maps().values()]
    sum(tensor.square().mean() for tensor in maps).backward()
    unused = sum(parameter.numel() for parameter in model.parameters() if parameter.grad is None)
    return [Row("10", "Unused parameters", f"{published:,}", f"{unused}")]


def main() -> None:
    """Measure all corrections and print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--weights", help="for the k-means rows: a file, or a name inside the package")
    weights = parser.parse_args().weights
    torch.manual_seed(0)
    rows = [*measure_pooling(), *measure_loss(), *measure_references(), *measure_kmeans(weights)]
    rows += [*measure_knn_filter(), *measure_transfer(), *measure_metrics(), *measure_augmentation()]
    rows += count_unused_parameters()
    print("| # | quantity | published code | gsanet |")
    print("|---|---|---|---|")
    for row in rows:
        print(f"| {' | '.join(row)} |")


if __name__ == "__main__":
    main()
