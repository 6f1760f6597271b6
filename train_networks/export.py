"""Writes the ONNX files of the trained networks, and the manifest of a run."""

import json
import warnings
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import onnx
import torch
from onnx.numpy_helper import to_array
from torch import Tensor, nn

from gsanet.model.mask_refiner import MaskRefiner
from gsanet.runtime.onnx import export_refiner
from gsanet.runtime.onnx.export_refiner import save_graph
from gsanet.runtime.onnx.trace import export_module
from gsanet.segment.matting import network as matting
from gsanet.segment.propagation import network as propagation
from gsanet.segment.propagation.inputs import CHANNELS
from gsanet.segment.propagation.memory import CELLS
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write, write_text
from train_networks.detector.network import FEATURES, Detector
from train_networks.matting.network import MattingNetwork
from train_networks.propagation.network import FEATURE_CHANNELS, POSITION_UNIT, FrozenEncoder, PropagationUNet
from train_networks.samples import sha256


def export_detector(detector: Detector, file: Path) -> None:
    """Writes the detector for features of any size."""
    sizes = {1: torch.export.Dim("height", min=2, max=256), 2: torch.export.Dim("width", min=2, max=256)}
    example, outputs = (torch.zeros(1, 14, 26, FEATURES),), ["masks", "kinds", "scores", "prominence"]
    save_graph(export_module(detector, example, (sizes,), ["features"], outputs), file)


def load_detector(file: Path) -> Detector:
    """The inverse of :func:`export_detector`."""
    detector, graph = Detector(), onnx.load(file).graph
    tensors = {own.name: torch.tensor(to_array(own)) for own in graph.initializer}
    # The exporter has transposed the weights of linear layers, and has dropped their names. Biases keep theirs.
    weight_of_product = {node.output[0]: node.input[1] for node in graph.node if node.op_type == "MatMul"}
    for product, bias in (node.input for node in graph.node if node.op_type == "Add"):
        if product in weight_of_product and bias.endswith(".bias"):
            tensors[bias.removesuffix("bias") + "weight"] = tensors[weight_of_product[product]].T
    detector.load_state_dict({name: tensors[name] for name in detector.state_dict()})
    return detector


def export_tracker(decoder: MaskRefiner, file: Path) -> None:
    """Writes a *decoder* without a backbone. It uses the bundled encoder."""
    whole = MaskRefiner(decoder.config)
    whole.load_state_dict(whole.state_dict() | decoder.state_dict())
    export_refiner.export_decoder(whole, file)


def export_matting(network: MattingNetwork, file: Path) -> None:
    """Writes the matting network, for any number of tiles."""
    height, width = torch.export.Dim("height", min=1), torch.export.Dim("width", min=1)
    tile = matting.CELL * matting.MULTIPLE
    example = (torch.zeros(1, 2 * tile, 3 * tile, 3, dtype=torch.uint8), torch.zeros(1, 1, 2 * tile, 3 * tile))
    sizes = tuple({axis: tile * height, axis + 1: tile * width} for axis in (1, 2))
    save_graph(export_module(network, example, sizes, matting.INPUTS, matting.OUTPUTS), file)


def export_propagation_encoder(encoder: FrozenEncoder, file: Path) -> None:
    """Writes the encoder of the propagation network."""
    example = {"image": torch.zeros(1, 64, 96, 3, dtype=torch.uint8)}
    _trace(encoder, example, propagation.FEATURES, {"image": [1, 2]}, file)


def export_propagation(network: PropagationUNet, file: Path) -> None:
    """Writes the propagation network."""
    example = (
        torch.zeros(1, CHANNELS, 64, 96, dtype=torch.uint8),
        torch.zeros(1, 1, 64, 96),
        *(torch.zeros(1, channels, 16 >> level, 24 >> level) for level, channels in enumerate(FEATURE_CHANNELS)),
        torch.zeros(1, 2, 2, CELLS, sum(FEATURE_CHANNELS) + 3),
        torch.zeros(1, 2, 2, CELLS, 2),
    )
    axes = {name: [2, 3] for name in propagation.INPUTS[:-2]}
    _trace(network, dict(zip(propagation.INPUTS, example, strict=True)), ("logits", "matches"), axes, file)


def load_propagation(file: Path) -> PropagationUNet:
    """The inverse of :func:`export_propagation`."""
    network = PropagationUNet()
    tensors = {own.name: torch.tensor(to_array(own)) for own in onnx.load(file).graph.initializer}
    # The exporter has multiplied the weights of the matcher by their constant factors, and has dropped their names.
    unnamed = [tensors.pop(name) for name in tensors.keys() - network.state_dict().keys()]
    by_shape, matcher = {tensor.shape: tensor for tensor in unnamed}, network.matcher
    for number, (gain, weight) in enumerate(zip(matcher.gains, matcher.embed.parameters(), strict=True)):
        tensors[f"matcher.embed.{number}.weight"] = by_shape[weight.shape] / gain
    tensors["matcher.position_weight"] = POSITION_UNIT * min((own for own in unnamed if own.dim() == 0), key=abs)
    network.load_state_dict(tensors)
    return network


def _trace(
    module: nn.Module, example: dict[str, Tensor], outputs: Sequence[str], axes: dict[str, Any], file: Path
) -> None:
    with atomic_write(file, parents=True) as temporary, warnings.catch_warnings():
        warnings.simplefilter("ignore")  # the tracing exporter is deprecated
        torch.onnx.export(
            module.eval(),
            tuple(example.values()),
            temporary,
            input_names=list(example),
            output_names=list(outputs),
            dynamic_axes=axes | {name: [2, 3] for name in outputs},
            opset_version=17,
            dynamo=False,
        )


def write_manifest(
    out: Path, files: Sequence[Path], inputs: Sequence[Path], licenses: Mapping[str, str], recipe: Mapping[str, Any]
) -> None:
    """Writes ``manifest.json`` into the folder *out*: the *recipe*, the *licenses*, and the SHA-256 of each file.

    Raises:
        GsanetError: a stage has not written its file.
    """
    if missing := [file for file in files if not file.is_file()]:
        raise GsanetError(f"{missing[0]} does not exist: run all stages before the export")
    manifest = {
        "files": {file.relative_to(out).as_posix(): sha256(file) for file in files},
        "inputs": {file.name: sha256(file) for file in inputs},
        "licenses": licenses,
        "recipe": recipe,
    }
    write_text(out / "manifest.json", json.dumps(manifest, indent=1) + "\n")


def join_logs(folders: Sequence[Path], file: Path) -> None:
    """Writes the ``metrics.csv`` of the *folders* of several stages into one *file*."""
    rows = [f"{own.name},{row}" for own in folders for row in (own / "metrics.csv").read_text().splitlines()[1:]]
    write_text(file, "\n".join(["stage,step,name,value", *rows, ""]))
