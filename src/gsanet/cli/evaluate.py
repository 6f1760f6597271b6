"""``gsanet score`` and ``gsanet evaluate``."""

import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gsanet.cli import options as opt
from gsanet.cli.app import add_options, command
from gsanet.cli.choices import FRAMES, PROTOCOLS, ROWS, choice, split_commas
from gsanet.cli.help import MACHINE, RESULTS
from gsanet.cli.progress import frame_progress
from gsanet.utils.errors import GsanetError

if TYPE_CHECKING:
    from gsanet.evaluation import Evaluation, Result

RULES = "Deviations from the protocol"
"""Heading in the help."""


def _measurement(
    protocol: Annotated[str, choice("--protocol", PROTOCOLS)] = "davis16",
    sequences: Annotated[str, typer.Option(metavar="A,B,...", show_default="all")] = "",
    split: Annotated[str, typer.Option(metavar="val|train|...")] = "val",
    stability: Annotated[bool, typer.Option("--stability", rich_help_panel=RESULTS)] = False,
    jobs: Annotated[
        int | None,
        typer.Option("--jobs", min=0, metavar="N", show_default="one per core", rich_help_panel=MACHINE),
    ] = None,
) -> dict[str, Any]:
    """Arguments that measure masks, for :func:`gsanet.evaluation.evaluate` and its benchmark.

    Args:
        protocol: Benchmark whose rules apply.
        sequences: Only these sequences, separated by commas.
        split: Split of a DAVIS folder as downloaded.
        stability: Also measure how steady masks are over time, by a metric of gsanet. Needs the images.
        jobs: Number of processes that evaluate in parallel.
    """
    from gsanet.utils.processes import cpu_count

    return {
        "protocol_name": protocol,
        "sequences": split_commas(sequences) or None,
        "split": split,
        "stability": stability,
        "workers": jobs or cpu_count(),
    }


@dataclass
class Output:
    """Options for the output of results, and for their comparison with others.

    Args:
        html: Also write a report with images, as one HTML file.
        json: Also write the scores of all frames, as JSON.
        row: Also print a table row for a paper or a page.
        compare: Also compare with an earlier run, its --json file (for `gsanet evaluate` also a folder of masks). NAME
            is for the tables. May be given several times.

    Raises:
        GsanetError: a result to compare with does not exist.
    """

    html: Annotated[Path | None, typer.Option(metavar="FILE")] = None
    json: Annotated[Path | None, typer.Option(metavar="FILE")] = None
    row: Annotated[str | None, choice("--row", ROWS)] = None
    compare: Annotated[list[str] | None, typer.Option(metavar="[NAME=]PATH")] = None

    def __post_init__(self) -> None:
        self.others = [_earlier_run(text) for text in self.compare or []]

    def show(self, runs: list[Evaluation | Result]) -> None:
        """Writes the requested files. Then prints the first run and its comparison with the others."""
        from gsanet.evaluation import Result
        from gsanet.evaluation.report import write_report
        from gsanet.evaluation.table import rows, spread, text_comparison, text_table

        results = [run if isinstance(run, Result) else run.result for run in runs]
        first = results[0]
        names = {first.name}
        for result, text in zip(results[1:], self.compare or [], strict=True):
            if result.name in names:
                result.name += f" ({text})"
            names.add(result.name)
        if self.json:
            first.save(self.json)
        if self.html:
            write_report(runs, self.html)
        typer.echo(text_table(first))
        typer.echo(f"\n{spread(first)}")
        if len(results) > 1:
            typer.echo(text_comparison(results))
        typer.echo("\nChoices behind these numbers:")
        for choice_text in first.choices:
            typer.echo(f"  {choice_text}")
        for result in results:
            name = f"{result.name}: " if len(results) > 1 else ""
            for warning in result.warnings:
                typer.echo(f"warning: {name}{warning}", err=True)
        if self.row:
            typer.echo("\n" + rows(results, self.row))
        for file in filter(None, (self.json, self.html)):
            typer.echo(f"wrote {file}")


def _earlier_run(text: str) -> Result | tuple[Path, str]:
    """The result in the JSON file ``[NAME=]PATH``, or a folder of masks and its name."""
    from gsanet.evaluation import Result

    name, sign, path = text.partition("=")
    if not sign or Path(text).exists():  # a path may contain the sign
        name, path = "", text
    if Path(path).is_dir():
        return Path(path), name
    if not Path(path).exists():
        raise GsanetError(f"--compare: there is no file or folder {path}")
    result = Result.load(Path(path))
    result.name = name or result.name
    return result


@command(
    "gsanet evaluate out DATA/DAVIS_test",
    "gsanet evaluate out DATA/DAVIS_test --html report.html --json ours.json",
    "gsanet evaluate out DATA/DAVIS_test --compare theirs=other_masks",
)
@add_options("measurement", _measurement)
@add_options("output", Output, panel=RESULTS)
def evaluate(
    pred: Annotated[Path, typer.Argument(metavar="MASKS")],
    gt: Annotated[Path, typer.Argument(metavar="TRUTH")],
    name: Annotated[str, typer.Option(metavar="TEXT", show_default="the folder's name")] = "",
    threshold: Annotated[float | None, typer.Option(metavar="X", show_default="gray masks are an error")] = None,
    resize: Annotated[bool, typer.Option("--resize")] = False,
    rgb: Annotated[Path | None, typer.Option(metavar="FOLDER", show_default="beside the ground truth")] = None,
    frames: Annotated[str | None, choice("--frames", FRAMES, default="as the protocol says", panel=RULES)] = None,
    merge: Annotated[bool, typer.Option("--merge", rich_help_panel=RULES)] = False,
    keep_empty: Annotated[bool, typer.Option("--keep-empty", rich_help_panel=RULES)] = False,
    no_stretch: Annotated[bool, typer.Option("--no-stretch", rich_help_panel=RULES)] = False,
    *,
    measurement: dict[str, Any],
    output: Output,
) -> None:
    """Evaluate existing masks against the ground truth.

    The masks may come from any program. The rules of the --protocol apply, and are printed with the scores.

    Args:
        pred: Folder of the masks to evaluate: <sequence>/*.png, <sequence>/masks/*.png (as `gsanet segment` writes
            them) or sequence_00000.png.
        gt: Folder of the ground truth: a DAVIS folder as downloaded, <sequence>/GT, GT/sequence_00000.png, or
            <sequence>/*.png.
        name: Name of these masks in tables.
        threshold: For gray masks: the value above which a pixel is object, from 0 (black) to 1 (white).
        resize: Resize masks that have another size than the ground truth. Otherwise they are an error.
        rgb: The images, for --html and --stability.
        frames: Frames that are evaluated.
        merge: Merge the objects of a mask.
        keep_empty: With fbms: include frames without an object.
        no_stretch: With vsod: leave gray maps as they are. Otherwise each is stretched to the range from black to
            white.
    """
    from gsanet.evaluation import evaluate as run

    if rgb and not rgb.is_dir():
        raise GsanetError(f"--rgb: there is no folder {rgb}")

    def evaluate_folder(folder: Path, label: str) -> Evaluation:
        with frame_progress(f"evaluating {label or folder.name}") as show:
            return run(
                folder,
                gt,
                label or None,
                threshold=threshold,
                merge=merge,
                keep_empty=keep_empty,
                frames=frames or "",
                resize=resize,
                stretch=not no_stretch,
                rgb=rgb,
                progress=lambda _, done, total: show(done, total),
                **measurement,
            )

    runs: list[Evaluation | Result] = [evaluate_folder(pred, name)]
    runs += [evaluate_folder(*other) if isinstance(other, tuple) else other for other in output.others]
    output.show(runs)


@command(
    "gsanet score lite --data DATA/DAVIS_test",
    "gsanet score my.safetensors --data DATA/DAVIS_test --json mine.json",
    "gsanet score lite --data DATA/DAVIS_test --compare mine.json --html page.html",
)
@add_options("measurement", _measurement)
@add_options("output", Output, panel=RESULTS)
@opt.segmenter_options()
def score(
    model: opt.ModelArgument,
    data: Annotated[Path, typer.Option(metavar="FOLDER")],
    name: Annotated[str, typer.Option(metavar="TEXT", show_default="the model's own name")] = "",
    out: Annotated[Path | None, typer.Option("--out", "-o", metavar="FOLDER", rich_help_panel=RESULTS)] = None,
    davis_layout: Annotated[bool, typer.Option("--davis-layout", rich_help_panel=RESULTS)] = False,
    *,
    measurement: dict[str, Any],
    output: Output,
    arguments: dict[str, Any],
) -> None:
    """Segment a dataset with a model, and evaluate its masks and speed.

    The same as `gsanet segment` and then `gsanet evaluate`, with frames per second. Models other than lite and free
    have `--quality plain` by default.

    Args:
        data: The dataset: <sequence>/RGB and <sequence>/GT, RGB/ and GT/ with names sequence_00000, or a DAVIS folder
            as downloaded.
        name: Name of this model in tables.
        out: Also save the masks, in this folder.
        davis_layout: Save the masks as FOLDER/<sequence>/00000.png, as DAVIS's scripts and vos-benchmark read them.
    """
    from gsanet.evaluation.benchmark import benchmark, open_segmenter

    others = [other for other in output.others if not isinstance(other, tuple)]
    if folders := [other[0] for other in output.others if isinstance(other, tuple)]:
        raise GsanetError(f"--compare needs the --json file of another run, and {folders[0]} is a folder")
    own_name = Path(model).stem if Path(model).is_file() else model
    segmenter = open_segmenter(model, data, name=own_name, **arguments)
    # The report renders the worst masks, so the folder is deleted after it is written.
    with tempfile.TemporaryDirectory(prefix="gsanet-score-") as temp_folder:
        with frame_progress("segmenting") as show:
            evaluation = benchmark(
                segmenter,
                data,
                out or temp_folder,
                name or None,
                davis_layout=davis_layout,
                step=lambda _, done, total: show(done, total),
                **measurement,
            )
        output.show([evaluation, *others])
        speed = evaluation.result.facts
        typer.echo(
            f"\n{speed['segmented_frames']} frames segmented in {speed['segmenting_seconds']:.1f} s: "
            f"{speed['frames_per_second']:.1f} frames per second on {speed['device']}, reading and flow included"
        )
    if out:
        typer.echo(f"masks are in {out}")
