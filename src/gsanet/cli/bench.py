"""``gsanet bench``: measures speed on this machine, as a whole and by stage."""

import json
from pathlib import Path
from typing import Annotated, Any

import typer

from gsanet.cli import options as opt
from gsanet.cli.app import add_options, app, command, parameters_of
from gsanet.cli.choices import SAVES, STAGES, choice
from gsanet.cli.help import Group, examples
from gsanet.cli.train import loading_progress, read_recipe
from gsanet.model_files.models import DEFAULT_MODEL, model_for
from gsanet.results.report_files import write_report_file
from gsanet.segment.presets import DEFAULT_QUALITY

bench = typer.Typer(rich_markup_mode=None)
app.add_typer(bench, name="bench")

_TITLES = {"first network": "GSA-Net", "second network": "tracker"}
"""Of the keys in the JSON file."""

Json = Annotated[Path | None, typer.Option("--json", help="Also write the numbers to this file.", metavar="FILE")]


@bench.callback(
    cls=Group,
    invoke_without_command=True,
    epilog=examples(
        "gsanet bench",
        "gsanet bench --clip holiday.mp4 --quality fast",
        "gsanet bench loader --config lite --data DATA",
    ),
)
@opt.segmenter_options()
def segmenting(
    context: typer.Context,
    clip: Annotated[Path | None, typer.Option(metavar="CLIP", show_default="the clip that comes with gsanet")] = None,
    repeat: Annotated[int, typer.Option(min=1, metavar="N")] = 2,
    save: Annotated[str, choice("--save", SAVES, several=True)] = "masks,overlay",
    out: Json = None,
    model: opt.Model = DEFAULT_MODEL,
    *,
    arguments: dict[str, Any],
) -> None:
    """Measure the speed on this machine, as a whole and by stage.

    Segments a clip like `gsanet segment`, from a cold start. Then the stages run one after the other.

    Args:
        clip: A video or a folder of frames.
        repeat: Number of runs, each in a new process.
        save: What to write, separated by commas; it is deleted afterwards.
    """
    if context.invoked_subcommand is not None:
        return
    from statistics import median

    from gsanet.evaluation.profile import (
        PARTS,
        STAGES,
        describe_machine,
        profile_networks,
        profile_process,
        profile_stages,
    )
    from gsanet.results.store.folder_writer import parse_outputs
    from gsanet.segment.segmenter import Segmenter
    from gsanet.video.sample_clip import sample_clip

    source = clip or sample_clip()
    kinds = parse_outputs(save)
    arguments = {"quality": DEFAULT_QUALITY, **arguments, "name_or_path": model}
    if arguments.get("device", "auto") == "auto":
        _check_gpu(model)
    runs = [profile_process(source, arguments, kinds) for _ in range(repeat)]
    segmenter = Segmenter.from_pretrained(**arguments)
    stages = profile_stages(segmenter, source, save=kinds)
    machine, networks = describe_machine(segmenter), profile_networks(segmenter, source)
    if out is not None:
        values = {"arguments": arguments, "machine": machine, "runs": runs, "stages": stages, "networks": networks}
        write_report_file(out, json.dumps(values, indent=1) + "\n")

    typer.echo(f"{source}, model {model}, {arguments['quality']}")
    for name, text in machine.items():
        typer.echo(f"{_TITLES.get(name, name):15} {text}")
    typer.echo("\nnetwork              device    ms per call   what --device auto knows")
    for name, network in networks.items():
        typer.echo(f"{name:20} {network['device']:9} {network['ms']:11.1f}   {network['reason']}")
    typer.echo("\nrun  imported  model ready  first frame   frames per second  peak memory")
    for i, run in enumerate(runs, 1):
        typer.echo(
            f"{i:3}  {run['import']:6.2f} s  {run['load']:9.2f} s  {run['first_frame']:9.2f} s  "
            f"{run['frames_per_second']:18.1f}  {run['peak_mb']:8.0f} MB"
        )
    total = sum(value for name, value in stages.items() if name not in PARTS)
    typer.echo("\nstage     CPU ms per frame")
    for name, value in stages.items():
        if value or name not in PARTS:
            typer.echo(f"{name:9} {value:8.2f} {value / total:5.0%}   {STAGES[name]}")
    frame_time = median([1000 / run["frames_per_second"] for run in runs])
    typer.echo(f"{'sum':9} {total:8.2f}  100%   with all cores, a frame takes {frame_time:.2f} ms")
    share = median(run["serial_share"] for run in runs)
    typer.echo(f"\nThe busiest thread cannot divide {share:.0%} of the CPU time, so up to {1 / share:.0f} cores help.")


def _check_gpu(model: str) -> None:
    from gsanet.runtime.load import has_free_weights
    from gsanet.runtime.onnx.providers import find_gpu
    from gsanet.segment.gpu_check import check_gpu, unchecked_graphs

    packaged = model_for(has_free_weights(model)).name
    if (gpu := find_gpu()) and unchecked_graphs(gpu, packaged):
        typer.echo(f"comparing {gpu} with the CPU; this happens only once", err=True)
        check_gpu(gpu, model=packaged)


@command("gsanet bench loader --config lite --data DATA --seconds 5", within=bench)
@add_options("recipe", read_recipe, parameters_of(read_recipe)[:3])  # without those of the machine
def loader(
    stage: Annotated[str, choice("--stage", STAGES)] = "train",
    cache: Annotated[Path, typer.Option(metavar="FOLDER")] = Path("runs/cache"),
    seconds: Annotated[float, typer.Option(min=1, metavar="X")] = 10.0,
    out: Json = None,
    *,
    recipe: Any,
) -> None:
    """Measure how fast training data is read, as a whole and by step.

    Args:
        stage: Stage of training whose data is read.
        cache: Folder of decoded images. The cache of your runs saves decoding them again.
        seconds: Seconds to measure for each line of the result.
    """
    from dataclasses import asdict

    from gsanet.training.loader_profile import profile_loader

    profile = profile_loader(recipe, stage, cache, seconds=seconds, progress=loading_progress(False))
    if out is not None:
        write_report_file(out, json.dumps(asdict(profile), indent=1) + "\n")
    typer.echo("part               ms per image")
    for name, value in sorted(profile.parts.items(), key=lambda item: -item[1]):
        typer.echo(f"{name:18} {value:14.2f}")
    typer.echo(f"{'sum':18} {sum(profile.parts.values()):14.2f}   in one process, under a profiler\n")
    count = profile.images
    for workers, speed in profile.images_per_second.items():
        label = f"{workers} worker{'s' if workers > 1 else ''}" if workers else "no workers"
        typer.echo(f"{label}: {speed:.1f} images per second, {count / speed:.2f} s for a step of {count}")
    typer.echo("a run's metrics.csv has `waited`: the share of a step that the network waited for its batch")
