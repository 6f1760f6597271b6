"""``gsanet info``, ``gsanet export`` and ``gsanet import``."""

from pathlib import Path
from typing import Annotated

import typer

from gsanet.cli import options as opt
from gsanet.cli.app import command
from gsanet.model_files.models import DEFAULT_MODEL
from gsanet.utils.errors import GsanetError

CLIP = 60
"""Number of frames over which ``gsanet info`` averages the cost of the references."""


@command("gsanet info")
def info() -> None:
    """Show versions, devices, and the size and GFLOPs of each model."""
    import platform

    from gsanet.runtime.devices import has_torch
    from gsanet.runtime.load import runtime_version
    from gsanet.utils.extras import install_hint
    from gsanet.utils.processes import cpu_count
    from gsanet.utils.version import __version__

    versions = {"gsanet": __version__, "Python": platform.python_version()}
    versions |= (runtime_version("torch") if has_torch() else {}) | runtime_version("onnx")
    typer.echo(", ".join(f"{name} {version}" for name, version in versions.items()))
    if not has_torch():
        typer.echo(f"devices: cpu ({cpu_count()} threads)\n")
        typer.echo(f"Training and the table of models need PyTorch: {install_hint('torch')}")
        return

    import torch

    from gsanet.evaluation.table import align_columns
    from gsanet.model.config import VARIANTS
    from gsanet.runtime.cost import model_cost

    devices = [f"cpu ({torch.get_num_threads()} threads)"]
    devices += [torch.cuda.get_device_name(i) for i in range(torch.cuda.device_count())]
    typer.echo(f"devices: {', '.join(devices)}\n")
    rows = [("model", "backbone", "input", "parameters", "GFLOPs/frame", "references", "weights")]
    for name, config in VARIANTS.items():
        try:
            cost = model_cost(config)
        except (GsanetError, ImportError) as error:
            typer.echo(f"{name} ({config.backbone}) is not available here: {error}")
            continue
        size = (f"{cost.width}x{cost.height}", f"{cost.parameters / 1e6:.1f} M")
        references = f"{config.references} x {cost.reference_flops / config.references / 1e9:.1f}"
        flops = (f"{cost.flops_per_frame(CLIP) / 1e9:.1f}", references)
        rows.append((name, config.backbone, *size, *flops, f"{cost.weight_bytes / 1e6:.0f} MB"))
    typer.echo(align_columns(rows))
    typer.echo(
        f"\nOne frame at a time, float32; a multiply-accumulate is 2 FLOPs. References are encoded once per video;\n"
        f"GFLOPs/frame includes their share in a video of {CLIP} frames."
    )


@command(
    "gsanet export -o exported",
    "gsanet export runs/mine/best.safetensors -o exported",
    "gsanet segment holiday.mp4 -o out --model exported/best.onnx",
)
def export(
    out: Annotated[Path, typer.Option("--out", "-o", metavar="FOLDER|FILE.onnx")],
    model: opt.TrainedModel = DEFAULT_MODEL,
    licence: Annotated[str, typer.Option(metavar="TEXT", show_default="what is known of them")] = "",
) -> None:
    """Write a model as one ONNX file, which runs without PyTorch.

    FOLDER/NAME.onnx computes the probability of a frame of any size from it and its references. Models with the
    structure of lite or base take seconds and need no PyTorch. Others take a minute, and are compared with PyTorch.

    Args:
        out: Folder for the file, or the file.
        licence: License of the weights, for the metadata of the file.
    """
    from gsanet.model_files.packaged import find_weights, license_of
    from gsanet.runtime.onnx.export import export_weights
    from gsanet.runtime.onnx.metadata import ModelCardInfo

    name = Path(model).name
    with find_weights(model) as file:
        stem = file.stem if Path(model).is_file() else name
        is_file_name = out.suffix == ".onnx" and not out.is_dir()
        card_info = ModelCardInfo(name, licence or license_of(model))
        path = export_weights(file, out if is_file_name else out / f"{stem}.onnx", card_info)
    typer.echo(f"{path}: {path.stat().st_size / 1e6:.1f} MB")


@command("gsanet import best.pth -o published.safetensors", name="import")
def import_checkpoint(checkpoint: Annotated[Path, typer.Argument(metavar="FILE")], output: opt.WeightsFile) -> None:
    """Convert a checkpoint of the paper's code to a gsanet model.

    Lists the tensors that the model does not use.

    Args:
        checkpoint: A .pth file of the paper's code, from training or pretraining.
    """
    from gsanet.model_files.checkpoint import save_model
    from gsanet.model_files.published import import_published

    model, report = import_published(checkpoint)
    info = {"imported_from": checkpoint.name, "used": report.used, "unused": list(report.unused)}
    save_model(model, output, info=info)
    kind = "video model" if report.kind == "gsanet" else "pretraining model"
    typer.echo(f"{output}: {kind}, {report.backbone}, {report.used} tensors taken, {len(report.unused)} unused")
    for name in report.unused:
        typer.echo(f"  unused: {name}")
