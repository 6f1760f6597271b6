"""Training commands: ``pretrain``, ``train``, ``adapt``, ``average``, ``recipes`` and ``runs``."""

from collections.abc import Callable
from contextlib import ExitStack, nullcontext
from pathlib import Path
from typing import Annotated, Any

import typer

from gsanet.cli.app import add_options, command, parameters_of
from gsanet.cli.choices import ACCELERATORS, choice
from gsanet.cli.help import MACHINE
from gsanet.cli.options import Model, WeightsFile
from gsanet.model_files.models import DEFAULT_MODEL
from gsanet.utils.errors import GsanetError, Interrupted
from gsanet.utils.input_files import check_not_input
from gsanet.utils.startup import stop_signal

Out = Annotated[
    Path, typer.Option("--out", "-o", help="Folder of the run. An existing run is resumed.", metavar="FOLDER")
]
Quiet = Annotated[bool, typer.Option("--quiet", help="Print only the path of the weights, at the end.")]


def read_recipe(
    config: Annotated[
        str | None, typer.Option(metavar="RECIPE", show_default="the run's, else default settings")
    ] = None,
    data: Annotated[Path | None, typer.Option(metavar="FOLDER", show_default="the recipe's, else data")] = None,
    changes: Annotated[list[str] | None, typer.Option("--set", metavar="NAME=VALUE")] = None,
    devices: Annotated[
        str | None, typer.Option(metavar="N|A,B,...", show_default="the recipe's, else 1", rich_help_panel=MACHINE)
    ] = None,
    nodes: Annotated[
        int | None, typer.Option(metavar="N", show_default="the recipe's, else 1", rich_help_panel=MACHINE)
    ] = None,
    accelerator: Annotated[
        str | None, choice("--accelerator", ACCELERATORS, default="the recipe's, else auto", panel=MACHINE)
    ] = None,
) -> Any:
    """Loads a :class:`~gsanet.training.config.TrainingConfig`, and applies the other options to it.

    Args:
        config: The recipe: a TOML file with the settings of the training, or the name of a packaged one (see `gsanet
            recipes`).
        data: Folder with the datasets, from `gsanet prepare`.
        changes: Change one setting of the recipe, as in train.videos=mine. May be given several times.
        devices: Number of GPUs of this machine (2), or which ones (0, cuda:1 or 0,1). On a CPU, number of processes.
        nodes: Number of machines that train together.
        accelerator: Where to compute.
    """
    return _load_recipe(None, config, data, changes, devices=devices, nodes=nodes, accelerator=accelerator)


def _load_recipe(
    run: Path | None, config: str | None, data: Path | None, changes: list[str] | None, **hardware: Any
) -> Any:
    """Like :func:`read_recipe`. A run that continues in the folder *run* keeps its own recipe."""
    from gsanet.training.config import load_config

    options = {**hardware, "data": str(data) if data else None}
    return load_config(
        config, changes or [], {name: value for name, value in options.items() if value is not None}, run=run
    )


def _fixed_model_settings(options: dict[str, Any]) -> set[str]:
    """Names of the model settings in ``--set``."""
    names = (change.partition("=")[0].strip() for change in options["changes"] or ())
    return {name.removeprefix("model.") for name in names if name.startswith("model.")}


# The recipe depends on --out, so these commands load it themselves.
_recipe_options = add_options("options", dict, parameters_of(read_recipe))


@command(
    "gsanet pretrain --config lite --data DATA -o runs/images",
    "gsanet pretrain --config lite --data DATA --set pretrain.steps=100",
)
@_recipe_options
def pretrain(
    out: Out = Path("runs/pretrain"),
    pretrained: Annotated[
        Path | None, typer.Option(metavar="FILE", show_default="an encoder trained on ImageNet")
    ] = None,
    quiet: Quiet = False,
    *,
    options: dict[str, Any],
) -> None:
    """First stage of training: find objects in single images.

    Reads DUTS_train and DUTS_val in the folder --data. The same command resumes a stopped run. `gsanet train` starts
    from best.safetensors in the folder of the run.

    Args:
        pretrained: Weights to start from, of another `gsanet pretrain`.
    """
    from gsanet.training.pretrain import pretrain as run

    _run_stage(run, out, quiet, options, pretrained=pretrained, fixed=_fixed_model_settings(options))


@command(
    "gsanet train --config lite --data DATA -o runs/mine --pretrained runs/images/best.safetensors",
    "gsanet train --config lite-finetune --data DATA -o runs/more --pretrained lite",
)
@_recipe_options
def train(
    out: Out = Path("runs/train"),
    pretrained: Annotated[
        str | None, typer.Option(metavar="MODEL", show_default="an encoder trained on ImageNet")
    ] = None,
    quiet: Quiet = False,
    *,
    options: dict[str, Any],
) -> None:
    """Second stage of training: follow objects in videos.

    Reads DAVIS_train in the folder --data, or the videos that the recipe names. The same command resumes a stopped run.
    `gsanet segment --model` takes best.safetensors in the folder of the run.

    Args:
        pretrained: Weights to start from: best.safetensors of a `gsanet pretrain`, or a trained model, such as lite
            (inside the package).
    """
    from gsanet.model_files.packaged import find_weights
    from gsanet.training.train_stage import train as run

    with find_weights(pretrained) if pretrained else nullcontext() as file:
        _run_stage(run, out, quiet, options, pretrained=file, fixed=_fixed_model_settings(options))


def _run_stage(run: Callable[..., Path], out: Path, quiet: bool, options: dict[str, Any], **arguments: Any) -> None:
    """Runs a training stage, and prints a summary and the path of the weights. Only the first process prints.

    Raises:
        GsanetError: the run would replace the weights from which it starts.
        Interrupted: a signal arrived. The message names the saved checkpoint.
    """
    from gsanet.training.cluster import is_first
    from gsanet.training.run_folder import RunFolder
    from gsanet.training.summary import summarize

    recipe = _load_recipe(out, **options)
    for name in ("best.safetensors", "last.safetensors"):
        check_not_input(out / name)
    try:
        weights = run(recipe=recipe, out=out, quiet=quiet, progress=loading_progress(quiet), **arguments)
    except Interrupted:
        if is_first():
            raise
        raise typer.Exit from None
    except KeyboardInterrupt:
        checkpoint = RunFolder(out).checkpoint
        state = f"the same command resumes from {checkpoint}" if checkpoint.is_file() else "nothing was saved yet"
        raise Interrupted(f"stopped; {state}", stop_signal.code or 130) from None
    if is_first():
        summary = summarize(weights)
        if summary and not quiet:
            typer.echo("\n".join(summary), err=True)
        typer.echo(weights)


def loading_progress(quiet: bool) -> Callable[[int, int], None]:
    """Returns the progress function for decoding into the cache. It prints a line on stderr every 2048 images."""

    def show(done: int, total: int) -> None:
        if not quiet and (done == total or done % 2048 == 1):
            typer.echo(f"decoding images into the cache (only once): {done}/{total}", err=True)

    return show


@command("gsanet recipes", "gsanet recipes lite > my.toml")
def recipes(name: Annotated[str | None, typer.Argument(metavar="NAME")] = None) -> None:
    """List the packaged training recipes, or print one.

    A recipe is a TOML file with the settings of a training. `gsanet train --config` takes its name or a file. `--set`
    changes single settings.

    Args:
        name: Print this recipe, as a start for your own.
    """
    from gsanet.training.recipes import find_recipe, packaged_recipes

    if name is not None:
        typer.echo(find_recipe(name).text, nl=False)
        return
    packaged = packaged_recipes()
    width = max(len(recipe.name) for recipe in packaged)
    for recipe in packaged:
        typer.echo(f"{recipe.name:<{width}}  {recipe.summary}\n{'':<{width}}  {recipe.file}")


@command("gsanet runs", "gsanet runs experiments")
def runs(folder: Annotated[Path, typer.Argument(metavar="FOLDER")] = Path("runs")) -> None:
    """List training runs with their progress, best score and folder.

    The newest comes first. The same command resumes a stopped run.

    Args:
        folder: Folder to search, two levels deep.
    """
    from gsanet.evaluation.table import align_columns
    from gsanet.training.run_folder import list_runs

    run_infos = list_runs(folder)
    if not run_infos:
        typer.echo(f"no runs in {folder}")
        return
    rows = [("run", "stage", "steps", "best", "at step", "minutes", "written")]
    for run in run_infos:
        best, best_step = (f"{run['best']:.4f}", str(run["best_step"])) if run["best"] >= 0 else ("-", "-")
        steps, minutes = f"{run['step']}/{run['steps']}", f"{run['seconds'] / 60:.0f}"
        rows.append((str(run["path"]), run["stage"], steps, best, best_step, minutes, run["time"]))
    typer.echo(align_columns(rows))


@command(
    "gsanet average runs/a/last.safetensors runs/b/last.safetensors -o mean.safetensors",
    "gsanet average lite mine.safetensors -o mean.safetensors",
)
def average(models: Annotated[list[str], typer.Argument(metavar="MODEL")], output: WeightsFile) -> None:
    """Average the weights of several runs into one model.

    The runs must have started from the same weights. The mean is usually as good as the best of them, and often better.
    Measure it with `gsanet score`.

    Args:
        models: Two or more weights: .safetensors files, or lite (inside the package).
    """
    import torch

    from gsanet.data.flow_info import trained_flow
    from gsanet.model.network import GSANet
    from gsanet.model_files.average import average_of
    from gsanet.model_files.checkpoint import save_model
    from gsanet.model_files.header import read_header
    from gsanet.model_files.packaged import find_weights
    from gsanet.video.inputs.clip_spec import expand_patterns

    models = expand_patterns(models)
    with ExitStack() as stack:
        files = [stack.enter_context(find_weights(name)) for name in models]
        model, flow = average_of(files), trained_flow(read_header(files[0])[2])
    # The same precision as in training: float32 after stage 1, because stage 2 starts from these weights.
    dtype = torch.float16 if isinstance(model, GSANet) else None
    save_model(model, output, dtype=dtype, info={"average_of": models, "flow": flow})
    typer.echo(output)


@command("gsanet adapt clips/*.mp4 -o mine.safetensors", "gsanet segment new.mp4 -o out --model mine.safetensors")
def adapt(
    clips: Annotated[list[str], typer.Argument(metavar="CLIP")],
    output: WeightsFile,
    model: Model = DEFAULT_MODEL,
    steps: Annotated[int, typer.Option(min=1, metavar="N")] = 100,
    refine: Annotated[
        Path | None, typer.Option(exists=True, dir_okay=False, metavar="FILE", show_default=False)
    ] = None,
    quiet: Quiet = False,
) -> None:
    """Adapt a model to your clips, without ground truth.

    The model segments the clips and then learns from its own masks. This helps if most masks are right. It also learns
    errors that all masks of a clip share, so compare both models on a few clips. The same command resumes a stopped
    run.

    Args:
        clips: Videos of one kind, folders of them, or patterns (*.mp4).
        steps: Training steps. Each takes about 8 seconds on one CPU core.
        refine: Refine the masks first with this network, an ONNX file as for `gsanet segment --refine`.
    """
    import torch

    from gsanet.model_files.checkpoint import save_model
    from gsanet.model_files.fine_tuning import file_chooses_object
    from gsanet.model_files.packaged import find_weights
    from gsanet.training.adapt import adapt as adapt_model
    from gsanet.training.adapt import work_folder
    from gsanet.video.inputs.find_clips import find_clips

    search = find_clips(clips)
    if problems := search.missing or ([] if search.clips else search.skipped or ["there is no clip"]):
        raise GsanetError("; ".join(problems))

    def show(done: int, total: int) -> None:
        if not quiet:
            typer.echo(f"segmenting clip {done + 1} of {total}", err=True)

    with find_weights(model) as weights, work_folder(output, weights, search.clips, steps, refine) as work:
        adapted = adapt_model(weights, search.clips, work, steps=steps, refine=refine, quiet=quiet, progress=show)
        chooses = file_chooses_object(weights)
        info = {"adapted_from": model, "chooses_object": chooses, "clips": [clip.name for clip in search.clips]}
        if refine is not None:
            info["refined_by"] = refine.name
        save_model(adapted, output, dtype=torch.float16, info=info)
    typer.echo(output)
