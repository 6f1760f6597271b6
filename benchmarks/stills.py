"""J on single images: of presets and options, of weights of stage 1, and of another network.

    python benchmarks/stills.py DATA/DUTS_val [--way '{"quality": "best"}'] [--stage1 FILE] [--network isnet.onnx]

The default preset comes first. The others have their difference from it, with a 95 % interval over the images.
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Callable
from functools import partial
from pathlib import Path

import numpy as np
import torch
from numpy.typing import NDArray

from gsanet import Segmenter
from gsanet.data.layout import image_pairs
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.evaluation import region_similarity
from gsanet.evaluation.compare import bootstrap
from gsanet.model import SaliencyNet
from gsanet.model.input_size import network_size
from gsanet.segment.networks.image_network import ImageNetwork
from gsanet.utils.masks import object_mask
from gsanet.video.images.io import read_rgb
from gsanet.video.resize import resize
from gsanet.weights.checkpoint import load_saliency

Mask = NDArray[np.bool_]


def main() -> None:
    """Score all ways on the same images."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--model", default="lite")
    parser.add_argument("--way", action="append", default=[], help="options of Segmenter, in JSON")
    parser.add_argument(
        "--stage1", type=Path, help="weights of gsanet pretrain, such as benchmarks/lite-stage1.safetensors"
    )
    parser.add_argument("--size", type=int, default=384, help="long side of the images for --stage1")
    parser.add_argument("--network", type=Path, help="ONNX file for single images, as for `gsanet segment --refine`")
    parser.add_argument("--count", type=int, default=200)
    arguments = parser.parse_args()
    ways: dict[str, Callable[[NDArray[np.uint8]], Mask]] = {}
    for way in ("{}", *arguments.way):
        ways[way] = partial(_segmented, Segmenter.from_pretrained(arguments.model, **json.loads(way)))
    if arguments.stage1:
        ways[f"{arguments.stage1}, {arguments.size} pixels"] = partial(
            _salient, load_saliency(arguments.stage1).eval(), arguments.size
        )
    if arguments.network:
        ways[str(arguments.network)] = partial(_image_network, ImageNetwork(arguments.network))
    pairs = image_pairs(arguments.data, check_sizes=False)
    drawn = np.random.default_rng(0).permutation(len(pairs))[: arguments.count]
    scores = np.zeros((len(drawn), len(ways)))
    for row, number in zip(scores, drawn, strict=True):
        pair = pairs[number]
        assert pair.gt is not None
        image, truth = read_rgb(pair.rgb), read_mask_annotation(pair.gt)
        row[:] = [100 * region_similarity(predict(image), truth) for predict in ways.values()]
    for way, column in zip(ways, scores.T, strict=True):
        gain = bootstrap(column - scores[:, 0])
        print(f"J {column.mean():.1f}, {gain:+.1f}  {way}")


def _segmented(segmenter: Segmenter, image: NDArray[np.uint8]) -> Mask:
    mask: Mask = segmenter.segment(image[None])[0]
    return mask


def _image_network(network: ImageNetwork, image: NDArray[np.uint8]) -> Mask:
    return object_mask(network(image))


@torch.inference_mode()
def _salient(network: SaliencyNet, side: int, image: NDArray[np.uint8]) -> Mask:
    height, width = image.shape[:2]
    small = resize(image, network_size(height, width, network.config, side))
    picture = torch.from_numpy(small).permute(2, 0, 1)[None]
    probability = network(network.normalize(picture)).logits.sigmoid()[0, 0].numpy()
    return object_mask(resize(probability, (height, width)))


if __name__ == "__main__":
    main()
