"""Exports the master copies of a folder to the ONNX files of the package.

    python -m train_networks.export train_networks/checkpoints/free -o src/gsanet/free_weights

Networks without a master copy keep their files.
"""

import argparse
import warnings
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, cast

import torch
from torch import Tensor, nn

from gsanet.model.mask_refiner import MaskRefiner
from gsanet.model_files.models import Model, PropagationFiles, TrackerFiles, packaged_model
from gsanet.runtime.onnx import export_refiner
from gsanet.runtime.onnx.export_refiner import save_graph
from gsanet.runtime.onnx.trace import export_module
from gsanet.segment.matting import network as matting
from gsanet.segment.propagation import network as propagation
from gsanet.segment.propagation.inputs import CHANNELS
from gsanet.segment.propagation.memory import CELLS
from gsanet.utils.files import atomic_write
from train_networks.checkpoint import Checkpoints
from train_networks.command import run_command
from train_networks.detector.network import FEATURES
from train_networks.propagation.network import FEATURE_CHANNELS, FrozenEncoder
from train_networks.tracker.network import CONFIG
from train_networks.training_data import TRAINING_DATA


def exported_model(folder: Path, name: str) -> Model:
    """The packaged model with this *name*, with the networks that this module writes into a *folder*."""
    stem = folder.absolute() / f"{name}.refiner"
    return replace(
        packaged_model(name),
        tracker=TrackerFiles(
            Path(f"{stem}.onnx"), detector=Path(f"{stem}.things.onnx"), choice=Path(f"{stem}.things.json")
        ),
        propagation=PropagationFiles(Path(f"{stem}.propagation.encoder.onnx"), Path(f"{stem}.propagation.onnx")),
        matting=stem.with_name("matting.onnx"),
    )


def file_of(model: Model, network: str) -> Path:
    """The ONNX file of a *network* that a stage trains."""
    files = {
        "tracker": model.tracker.decoder,
        "detector": model.tracker.detector,
        "propagation": model.propagation.decoder if model.propagation else None,
        "matting": model.matting,
    }
    return cast(Path, files[network])


def export_networks(checkpoints: Checkpoints, names: Iterable[str], folder: Path) -> None:
    """Writes the files of some networks into a *folder*.

    Raises:
        GsanetError: a master copy is damaged, or belongs to another model. No file has changed then.
    """
    networks, model = {name: checkpoints.load(name) for name in names}, exported_model(folder, checkpoints.model)
    for name, network in networks.items():
        if name == "propagation" and model.propagation:
            encoder = FrozenEncoder(TRAINING_DATA[checkpoints.model].propagation_backbone())
            export_propagation_encoder(encoder, model.propagation.encoder)
        _EXPORTS[name](network, file := file_of(model, name))
        print(f"exported {file}", flush=True)


def export_detector(detector: nn.Module, file: Path) -> None:
    """Writes the detector for features of any size."""
    sizes = {1: torch.export.Dim("height", min=2, max=256), 2: torch.export.Dim("width", min=2, max=256)}
    example, outputs = (torch.zeros(1, 14, 26, FEATURES),), ["masks", "kinds", "scores", "prominence"]
    save_graph(export_module(detector, example, (sizes,), ["features"], outputs), file)


def export_tracker(decoder: nn.Module, file: Path) -> None:
    """Writes a *decoder* without a backbone. It uses the bundled encoder."""
    whole = MaskRefiner(CONFIG)
    whole.load_state_dict(whole.state_dict() | decoder.state_dict())
    export_refiner.export_decoder(whole, file)


def export_matting(network: nn.Module, file: Path) -> None:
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


def export_propagation(network: nn.Module, file: Path) -> None:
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


_EXPORTS = {
    "tracker": export_tracker,
    "detector": export_detector,
    "propagation": export_propagation,
    "matting": export_matting,
}


def main() -> None:
    """Exports all networks of the folder."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("checkpoints", type=Path, help="a folder with files NAME.safetensors")
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--model", choices=TRAINING_DATA, default="free", help="the model that they belong to")
    arguments = parser.parse_args()
    checkpoints = Checkpoints(arguments.checkpoints, arguments.model)
    export_networks(checkpoints, checkpoints.require_names(), arguments.out)


if __name__ == "__main__":
    run_command(main)
