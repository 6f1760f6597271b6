"""Trains the head that sees whole things, and exports it."""

from pathlib import Path

import onnx
import torch

from bundled_weights.stage import earlier_weights
from bundled_weights.things.network import FEATURES, ThingsHead
from bundled_weights.things.stage import ThingsStage
from gsanet.training.config import TrainingConfig
from gsanet.utils.files import atomic_write

RECIPE = Path(__file__).with_name("recipe.toml")


def export(head: ThingsHead, file: Path) -> None:
    """Writes the head as an ONNX file for features of any size."""
    height, width = (torch.export.Dim(name, min=2, max=256) for name in ("height", "width"))
    program = torch.onnx.export(
        head.eval(),
        (torch.zeros(1, 14, 26, FEATURES),),
        input_names=["features"],
        output_names=["masks", "kinds", "scores", "prominence"],
        dynamic_shapes=[{1: height, 2: width}],
        verbose=False,
    )
    assert program is not None
    for node in program.model.graph:
        node.metadata_props.clear()  # they name the paths of this machine
    with atomic_write(file, parents=True) as temporary:
        temporary.write_bytes(program.model_proto.SerializeToString())


def load_exported(head: ThingsHead, file: Path) -> None:
    """Loads the weights in a *file* of :func:`export`."""
    graph = onnx.load(file).graph
    arrays = {tensor.name: onnx.numpy_helper.to_array(tensor) for tensor in graph.initializer}
    # The exporter has transposed and renamed the matrices. The bias that follows each product has kept its name.
    matrices = {node.output[0]: node.input[1] for node in graph.node if node.op_type == "MatMul"}
    for product, bias in (node.input for node in graph.node if node.op_type == "Add"):
        if product in matrices and bias.endswith(".bias"):
            arrays[bias.removesuffix("bias") + "weight"] = arrays[matrices[product]].T
    head.load_state_dict({name: torch.tensor(arrays[name]) for name in head.state_dict()})


def train_head(recipe: TrainingConfig, features: Path, out: Path, pretrained: Path | None = None) -> ThingsHead:
    """Trains on a folder of *features*, in the folder *out*. It may start from an exported head."""
    torch.manual_seed(recipe.seed)
    head = ThingsHead()
    if pretrained:
        load_exported(head, pretrained)
    if weights := earlier_weights(out.with_suffix(".pt"), "head"):
        head.load_state_dict(weights)
    ThingsStage(recipe, features).fit(head, out)
    return head
