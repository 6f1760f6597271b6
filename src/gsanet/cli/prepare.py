"""``gsanet prepare`` and ``gsanet flow``: datasets for training and evaluation, and their optical flow."""

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, cast

import typer

from gsanet.cli import choices
from gsanet.cli.app import add_options, command
from gsanet.cli.progress import frame_progress
from gsanet.utils.shell import quote_argument

if TYPE_CHECKING:
    from gsanet.prepare import PartReport, Report

SHOWN = 20
"""Maximum number of names to print in each warning. --json has all."""


@command(
    "gsanet prepare davis16 DAVIS-data.zip -o DATA --dry-run",
    "gsanet prepare duts DUTS-TR.zip DUTS-TE.zip -o DATA",
    "gsanet prepare folder my_clips -o DATA --name mine",
    "gsanet prepare coco corrected.json frames_folder -o DATA --name corrected",
)
def prepare(
    name: Annotated[str, choices.choice("DATASET", choices.DATASETS)],
    source: Annotated[list[Path], typer.Argument(metavar="DOWNLOAD")],
    root: Annotated[Path, typer.Option("--out", "-o", metavar="DATA")],
    resolution: Annotated[str, choices.choice("--resolution", choices.RESOLUTIONS)] = "480p",
    label: Annotated[str, typer.Option("--name", metavar="TEXT", show_default="the name of DOWNLOAD")] = "",
    keep_empty: Annotated[
        bool | None, typer.Option("--keep-empty/--skip-empty", show_default="stop if a mask is empty")
    ] = None,
    dry_run: Annotated[bool, typer.Option("--dry-run")] = False,
    jobs: Annotated[int | None, typer.Option(min=1, metavar="N", show_default="one per core")] = None,
    json: Annotated[Path | None, typer.Option(metavar="FILE")] = None,
) -> None:
    """Convert datasets or your clips for training and evaluation.

    Images are copied unchanged. Masks become black and white PNG of the size of their image, with all objects merged.
    Existing files are kept, so the same command continues a stopped run. Masks of your own clips that have changed are
    replaced. An incomplete download is converted, and the missing parts are listed.

    Args:
        name: Dataset of the download.
        source: All files of the download (zip, tar, tar.gz; JSON of COCO or Label Studio), or unpacked folders.
        root: Folder of all your datasets.
        resolution: Resolution of the DAVIS download.
        label: Name of your dataset, with folder and coco.
        keep_empty: Whether an empty mask of your clips means "no object", or that nobody has labeled the frame.
        dry_run: Only print what would be written and what is missing.
        jobs: Number of threads.
        json: Also write the report with all missing files, as JSON.
    """
    from json import dumps

    from gsanet.prepare import PrepareOptions
    from gsanet.prepare import prepare_dataset as run
    from gsanet.results.report_files import write_report_file
    from gsanet.video.inputs.clip_spec import expand_patterns

    source = [Path(name) for name in expand_patterns(source)]
    options = PrepareOptions(resolution=cast(Any, resolution), name=label, keep_empty=keep_empty)
    with frame_progress(name) as progress:
        report = run(name, source, root, choices=options, dry_run=dry_run, jobs=jobs, progress=progress)
    if json:
        write_report_file(json, dumps(report.to_dict(), indent=1) + "\n")
    _print(report)
    if json:
        typer.echo(f"wrote {json}")


def _print(report: Report) -> None:
    from gsanet.evaluation.table import align_columns

    count_titles = ("to write", "MB") if report.dry_run else ("written", "kept", "empty", "resized")
    rows = [("", "sequences", "frames", "masks", *count_titles)]
    for part in report.parts:
        outcome = part.outcome
        if report.dry_run:
            counts = [part.to_write, round(part.bytes_to_write / 1e6)]
        else:
            counts = [outcome.written, outcome.kept, len(outcome.empty), len(outcome.resized)]
        numbers = (part.frames, part.masks, *counts)
        rows.append((part.folder, f"{part.sequences:,}" if part.sequences else "-", *(f"{n:,}" for n in numbers)))
    typer.echo(align_columns(rows))
    for part in report.parts:
        if frames := part.counts:
            typer.echo(
                f"{part.folder}: {frames.with_object:,} frames have a mask, {frames.empty:,} an empty mask, "
                f"{frames.without_mask:,} none"
            )
        _warn(part)
    for note in report.notes:
        typer.echo(f"note: {note}", err=True)
    if report.dry_run:
        typer.echo("dry run: nothing was written")
        return
    typer.echo(f"\nready: {', '.join(str(report.root / part.folder) for part in report.parts if part.frames)}")
    for part in report.parts:
        if part.protocol and part.masks:
            folder = quote_argument(str(report.root / part.folder))
            typer.echo(f"  gsanet score lite --data {folder} --protocol {part.protocol}")
        if part.preview:
            typer.echo(f"check the masks in {report.root / part.preview}")


def _warn(part: PartReport) -> None:
    for sentence in part.shortfalls:
        typer.echo(f"warning: {part.folder}: {sentence}", err=True)
    for names, problem in (
        (part.missing, "missing"),
        (part.surplus, "masks without a photograph, left out"),
        (part.outcome.stretched, "masks of another shape than their photograph, stretched to fit"),
    ):
        if names:
            more = f" and {len(names) - SHOWN:,} more (--json has all)" if len(names) > SHOWN else ""
            typer.echo(f"warning: {part.folder}: {len(names):,} {problem}: {', '.join(names[:SHOWN])}{more}", err=True)


@dataclass
class Network:
    """Options of RAFT.

    Args:
        weights: Weights of RAFT: torchvision's .pth, or a .safetensors file.
        device: Where to compute; auto takes a GPU if there is one.
        precision: Number format of the network.
        batch: Pairs of frames per batch.
        iterations: Steps of refinement.
    """

    weights: Annotated[
        Path | None,
        typer.Option("--flow-weights", metavar="FILE", show_default="downloaded when needed"),
    ] = None
    device: Annotated[str, typer.Option(metavar=choices.DEVICE)] = "auto"
    precision: Annotated[str, choices.choice("--precision", choices.FLOW_PRECISIONS)] = "auto"
    batch: Annotated[int | None, typer.Option(min=1, metavar="N", show_default="8 on a GPU, 1 on a CPU")] = None
    iterations: Annotated[int | None, typer.Option(min=1, metavar="N", show_default="12")] = None


@command(
    "gsanet flow DATA/DAVIS_train",
    "gsanet flow DATA/DAVIS_train --method raft-large --device cuda",
    "gsanet flow DATA/DAVIS_train --save picture,flo --direction both",
)
@add_options("network", Network, panel="For RAFT")
def flow(
    root: Annotated[Path, typer.Argument(metavar="FOLDER")],
    method: Annotated[str, choices.choice("--method", choices.FLOWS)] = "dis",
    flow_size: Annotated[
        int | None, typer.Option("--flow-size", min=16, metavar="N", show_default="the frames' own size")
    ] = None,
    save: Annotated[str, choices.choice("--save", choices.FLOW_FILES, several=True)] = "picture",
    direction: Annotated[str, choices.choice("--direction", choices.DIRECTIONS)] = "forward",
    gap: Annotated[int, typer.Option(min=1, metavar="N")] = 1,
    out: Annotated[
        Path | None, typer.Option("--out", "-o", metavar="FOLDER", show_default="the dataset itself")
    ] = None,
    overwrite: Annotated[bool, typer.Option("--overwrite")] = False,
    jobs: Annotated[
        int | None, typer.Option(min=1, metavar="N", show_default="one per core; three with a network")
    ] = None,
    *,
    network: Network,
) -> None:
    """Write the optical flow of a dataset, ahead of training.

    Optical flow is the motion of each pixel to the next frame. `gsanet segment` and training compute it themselves.
    Only recipes that read flow from files need this command, such as those of the paper. It writes an image for each
    frame into FLOW/, beside RGB/. The same command continues a stopped run.

    Args:
        root: Dataset: RGB/ with names sequence_00000, or <sequence>/RGB/.
        method: Method of optical flow.
        flow_size: Long side, in pixels, to which frames are resized for optical flow. Vectors are scaled back.
        save: What to write, separated by commas.
        direction: Neighboring frame to which flow is computed.
        gap: Flow to the N-th next frame, or with backward the N-th previous one. Each N has its own folders.
        out: Write into this folder, with the same subfolders.
        overwrite: Replace existing flow.
        jobs: Number of threads.
    """
    from gsanet.data.flow_folder import fill_flow

    kinds = choices.split_commas(save)
    with frame_progress("flow") as progress:
        filled = fill_flow(
            root,
            method=method,
            save=kinds,
            direction=direction,
            gap=gap,
            out=out,
            overwrite=overwrite,
            jobs=jobs,
            progress=progress,
            long_side=flow_size,
            **vars(network),
        )
    sequences = "sequence" if filled.sequences == 1 else "sequences"
    noun = "flow images" if kinds == ["picture"] else "frames' flow"
    typer.echo(f"{filled.sequences} {sequences}: {filled.written} {noun} written, {filled.kept} kept, in {out or root}")
