"""Compares models blindly on real clips. Judges see their cut-outs under letters, and name the visible faults.

    python -m benchmarks.quality.blind cut free                   # once for each model
    python -m benchmarks.quality.blind cut runs/model --label new
    python -m benchmarks.quality.blind draw free new
    python -m benchmarks.quality.blind join verdicts.tsv

blind_clips.tsv lists the clips. Give the judges only `runs/blind/sheets`: `runs/blind/key.tsv` names the models.
To cut out with the package of another checkout, set PYTHONPATH to its folder `src`.
"""

import argparse
import hashlib
import io
import random
import sys
from collections.abc import Iterable
from dataclasses import astuple
from itertools import permutations
from pathlib import Path
from string import ascii_uppercase

import av
import numpy as np
from PIL import Image

from benchmarks.quality.fetch_clips import Reduction, download_file, reduce_video
from benchmarks.quality.folders import HERE, RUNS
from benchmarks.quality.sheets import cutout_sheet, shared_region, source_sheet
from gsanet import Segmenter, open_clip
from gsanet.model_files.models import PACKAGED_ENCODER, find_model
from gsanet.results.render.renderer import Renderer
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write, make_folder, write_text
from gsanet.utils.text_files import read_text
from gsanet.video.clip import DEFAULT_FPS
from gsanet.video.images.io import write_image
from gsanet.video.resize import limited_size

CLIPS = HERE / "blind_clips.tsv"
FRAMES, LONG_SIDE = 48, 640

type Row = dict[str, str]


def read_table(file: Path, *columns: str) -> list[Row]:
    """The rows of a TSV file whose heading has these *columns*. Missing cells at the end of a row are empty."""
    lines = [[cell.strip() for cell in line.split("\t")] for line in read_text(file).splitlines() if line.strip()]
    if not lines or not set(columns) <= set(lines[0]):
        raise GsanetError(f"{file} needs a first line with {', '.join(columns)}, separated by tabs")
    return [dict.fromkeys(columns, "") | dict(zip(lines[0], cells, strict=False)) for cells in lines[1:]]


def write_table(file: Path, rows: list[Row]) -> None:
    """Writes *rows* with equal keys as a TSV file."""
    lines: list[Iterable[str]] = [rows[0], *(row.values() for row in rows)]
    write_text(file, "".join("\t".join(cells) + "\n" for cells in lines), parents=True)


def read_clips() -> list[Row]:
    """The rows of :data:`CLIPS`."""
    return read_table(CLIPS, "clip", "repository", "commit", "path", "first_frame", "subject")


def reduced_clip(clip: Row, folder: Path) -> Path:
    """The file of a *clip*. If it is missing, it is downloaded and reduced."""
    file = folder / "clips" / f"{clip['clip']}.mp4"
    if not file.is_file():
        video = download_file(clip["repository"], clip["commit"], clip["path"])
        try:
            reduced = reduce_video(video, reduction_of(video), int(clip["first_frame"]))
        except (av.FFmpegError, ValueError) as error:
            raise GsanetError(f"cannot reduce {clip['path']} ({error}): check {CLIPS.name}") from None
        with atomic_write(file, parents=True) as temporary:
            temporary.write_bytes(reduced)
    return file


def reduction_of(video: bytes) -> Reduction:
    """The reduction that keeps the frame rate of a *video*. x264 needs even sides."""
    with av.open(io.BytesIO(video), "r") as reader:
        stream = reader.streams.video[0]
        height, width = (side - side % 2 for side in limited_size((stream.cctx.height, stream.cctx.width), LONG_SIDE))
        return Reduction(FRAMES, 1, width, height, stream.guessed_rate or DEFAULT_FPS)


def weights_hash(name: str) -> str:
    """Hash of all networks of a model."""
    if (model := find_model(name)) is None:
        raise GsanetError(f"{name} is no model: pass the name of a packaged model, or the folder of a model")
    others = {*astuple(model.tracker), *(astuple(model.propagation) if model.propagation else ())}
    files = filter(None, [model.gsanet, model.matting, *sorted(others - {None, PACKAGED_ENCODER})])
    return hashlib.sha256(b"".join(file.read_bytes() for file in files)).hexdigest()


def cutout_file(clip: Row, label: str, folder: Path) -> Path:
    """The image with all cut-outs of a *clip*, one below the other."""
    return folder / "cutouts" / label / f"{clip['clip']}.png"


def cut(model: str, label: str, folder: Path) -> None:
    """Cuts out the clips that have no result under this *label* yet, with the default settings of a *model*."""
    weights, record = weights_hash(model), folder / "cutouts" / label / "weights.sha256"
    if record.is_file() and read_text(record) != weights:
        raise GsanetError(f"{record.parent} has the results of other weights: pass another --label")
    write_text(record, weights, parents=True)
    segmenter = Segmenter.from_pretrained(model)
    for clip in read_clips():
        if not (file := cutout_file(clip, label, folder)).is_file():
            video = reduced_clip(clip, folder)
            render = Renderer(open_clip(video))  # as for a saved video: the cut-out of a single result differs
            write_image(file, np.concatenate([render(result).cutout for result in segmenter.stream(video)]))
            print(file, flush=True)


def read_cutouts(file: Path) -> np.ndarray:
    """The cut-outs (T,H,W,4) in a :func:`cutout_file`."""
    with Image.open(file) as image:
        return np.asarray(image).reshape(FRAMES, -1, image.width, 4)


def draw(labels: set[str], seed: int, folder: Path) -> None:
    """Draws the sheets of the results with these *labels*, and writes their key."""
    clips, key = read_clips(), []
    for label in labels:
        if not all(cutout_file(clip, label, folder).is_file() for clip in clips):
            raise GsanetError(f"{folder} lacks results of {label}: run `cut MODEL --label {label}`")
    (folder / "key.tsv").unlink(missing_ok=True)  # a stopped run must not leave the key of other sheets
    for clip in clips:
        name, sheets = clip["clip"], folder / "sheets" / clip["clip"]
        make_folder(sheets)
        for old in sheets.glob("[A-Z].png"):
            old.unlink()
        frames = np.stack([frame.image for frame in open_clip(reduced_clip(clip, folder))])
        write_image(sheets / "source.png", source_sheet(frames, f"{name}: {clip['subject']}"))
        order = random.Random(f"{seed} {name}").sample(sorted(labels), len(labels))
        cutouts = [read_cutouts(cutout_file(clip, label, folder)) for label in order]
        region = shared_region(cutouts)
        for letter, label, own in zip(ascii_uppercase, order, cutouts, strict=False):
            write_image(sheets / f"{letter}.png", cutout_sheet(own, region, f"{name}: {letter}"))
            key.append({"clip": name, "letter": letter, "model": label})
        print(sheets, flush=True)
    write_table(folder / "key.tsv", key)


def join(verdict_files: list[Path], folder: Path) -> list[Row]:
    """The verdicts with their models, by clip and model. The files must have one verdict for each sheet."""
    key = read_table(folder / "key.tsv", "clip", "letter", "model")
    unjudged, rows = {(row["clip"], row["letter"]): row["model"] for row in key}, []
    for file in verdict_files:
        for verdict in read_table(file, "clip", "letter", "has_fault", "what"):
            clip, letter, has_fault = verdict["clip"], verdict["letter"].upper(), verdict["has_fault"].lower()
            if (model := unjudged.pop((clip, letter), None)) is None:
                raise GsanetError(f"{file}: {clip} {letter} is no sheet, or has two verdicts: correct that line")
            if has_fault not in ("yes", "no"):
                raise GsanetError(f"{file}: has_fault of {clip} {letter} is {has_fault!r}: write yes or no")
            rows.append({"clip": clip, "model": model, "has_fault": has_fault, "what": verdict["what"]})
    if unjudged:
        raise GsanetError(f"some sheets have no verdict: add {', '.join(map(' '.join, unjudged))}")
    return sorted(rows, key=lambda row: (row["clip"], row["model"]))


def print_counts(rows: list[Row]) -> None:
    """Prints the number of clips with a fault for each model, and for each pair of models."""
    models, clips = sorted({row["model"] for row in rows}), {row["clip"] for row in rows}
    faults = {
        model: {row["clip"] for row in rows if row["model"] == model and row["has_fault"] == "yes"} for model in models
    }
    for model in models:
        print(f"{model} has a fault in {len(faults[model])} of {len(clips)} clips")
    for model, other in permutations(models, 2):
        print(f"{model} has a fault and {other} has none in {len(faults[model] - faults[other])}")


def parse_arguments() -> argparse.Namespace:
    """The options of the command line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--folder", type=Path, default=RUNS / "blind", help="for clips, cut-outs, sheets and the key")
    steps = parser.add_subparsers(dest="step", required=True)
    step = steps.add_parser("cut", help="cut out all clips with one model")
    step.add_argument("model", help="the name of a packaged model, or a model folder")
    step.add_argument("--label", help="the name of its results, if not that of the model or its folder")
    step = steps.add_parser("draw", help="draw the sheets for the judges")
    step.add_argument("labels", nargs="+", help="the results to compare")
    step.add_argument("--seed", type=int, default=0, help="of the order of the models")
    step = steps.add_parser("join", help="join the verdicts with the key, and count the faults")
    step.add_argument("verdicts", type=Path, nargs="+", help="TSV files with clip, letter, has_fault (yes or no), what")
    step.add_argument("--out", type=Path, default=HERE / "blind.tsv")
    return parser.parse_args()


def main() -> None:
    """Runs one step."""
    arguments = parse_arguments()
    match arguments.step:
        case "cut":
            cut(arguments.model, arguments.label or Path(arguments.model).resolve().name, arguments.folder)
        case "draw":
            draw(set(arguments.labels), arguments.seed, arguments.folder)
        case "join":
            rows = join(arguments.verdicts, arguments.folder)
            write_table(arguments.out, rows)
            print_counts(rows)


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
    except GsanetError as error:
        sys.exit(f"error: {error}")
