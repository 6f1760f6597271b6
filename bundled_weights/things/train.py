"""Trains the head that sees whole things, and exports it."""

from pathlib import Path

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


def train_head(recipe: TrainingConfig, features: Path, out: Path) -> ThingsHead:
    """Trains on a folder of *features*, in the folder *out*."""
    torch.manual_seed(recipe.seed)
    head = ThingsHead()
    if weights := earlier_weights(out.with_suffix(".pt"), "head"):
        head.load_state_dict(weights)
    ThingsStage(recipe, features).fit(head, out)
    return head
