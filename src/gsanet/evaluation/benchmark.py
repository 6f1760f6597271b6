"""Measures accuracy and speed of a model: segments a dataset and evaluates the masks."""

import logging
import time
from collections.abc import Mapping, Sequence
from dataclasses import fields
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from gsanet.data.flow_info import UNKNOWN, flow_command, method_of, trained_flow
from gsanet.data.layout import FLOW
from gsanet.evaluation.evaluator import Evaluation, SequenceProgress, evaluate, require_measurable
from gsanet.evaluation.find_masks import Frames, find_truth
from gsanet.evaluation.objects import keep_largest
from gsanet.evaluation.protocols import protocol
from gsanet.flow.dis import DIS_METHODS
from gsanet.flow.methods import METHODS
from gsanet.model_files.header import read_header
from gsanet.model_files.packaged import find_weights
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import make_folder
from gsanet.utils.input_files import protect_inputs
from gsanet.utils.limits import MAX_FLOW_SIDE
from gsanet.utils.shell import quote_argument
from gsanet.video.images.io import open_image, write_ids, write_mask
from gsanet.video.readers.image_folder import ImageFolder

if TYPE_CHECKING:
    from gsanet.segment.options import Quality
    from gsanet.segment.segmenter import Segmenter

log = logging.getLogger("gsanet")


def open_segmenter(model: str, data: Path, *, quality: Quality | None = None, **arguments: Any) -> Segmenter:
    """Opens a segmenter to measure a model on *data*.

    The default preset is that of :func:`~gsanet.segment.presets.evaluation_preset`, and the default flow is that of the
    model's training. If that flow is a network such as RAFT, it gets the frames at their own size, as in training.

    Args:
        arguments: passed to :meth:`gsanet.Segmenter.from_pretrained`.

    Raises:
        GsanetError: as :meth:`gsanet.Segmenter.from_pretrained`.
    """
    from gsanet.segment.options import Options
    from gsanet.segment.presets import evaluation_preset, preset
    from gsanet.segment.segmenter import Segmenter

    trained = _flow_of_training(model)
    if "flow" not in arguments:
        arguments["flow"] = _flow_as_trained(model, trained, data, preset(quality, {}).flow)
    if arguments["flow"] in trained and arguments["flow"] not in DIS_METHODS:
        arguments.setdefault("flow_size", MAX_FLOW_SIDE)  # frames are never enlarged
    segmenter = Segmenter.from_pretrained(model, quality=quality, **arguments)
    if quality is None:
        names = {field.name for field in fields(Options)}
        changes = {name: value for name, value in arguments.items() if name in names}
        segmenter.options = preset(evaluation_preset(segmenter.runtime.config, model), changes)
    return segmenter


def _flow_of_training(model: str) -> list[str]:
    """Flow methods on which a *model* was trained. Exported models do not name them."""
    if Path(model).suffix == ".onnx" or Path(model).is_dir():
        return []
    with find_weights(model) as file:
        return trained_flow(read_header(file)[2] if file.suffix == ".safetensors" else {"imported_from": model})


def _flow_as_trained(model: str, trained: Sequence[str], data: Path, default: str) -> str:
    """Value of the option ``flow``: *default* if the model was *trained* on it, else the flow of its training.

    Flow images of *data* are used if they are of the same method, or if one of both methods is unknown.
    """
    if not trained or default in trained:
        return default
    folders = [folder for folder in (data / FLOW, *data.glob(f"*/{FLOW}")) if folder.is_dir()]
    methods = {method_of(folder) for folder in folders}
    if folders and (methods <= {*trained} or UNKNOWN in {*methods, *trained}):
        return str(data)
    known = [method for method in trained if method in METHODS]
    if not known:
        log.warning("%s was trained on flow images. Using %s: %s writes them", model, default, flow_command(data))
    elif known[0] not in DIS_METHODS:
        command = f"gsanet flow {quote_argument(data)} --method {known[0]}"
        log.warning("computing %s flow, as in training. `%s` writes it once", known[0], command)
    return known[0] if known else default


def segment_all(
    segmenter: Segmenter,
    images: dict[str, Frames],
    folders: dict[str, Path],
    as_ids: set[str],
    step: SequenceProgress | None = None,
) -> float:
    """Segments every sequence into its folder.

    Args:
        as_ids: sequences whose masks have object IDs. The objects of the others are white.

    Returns:
        The seconds for reading, optical flow and the network, without writing.

    Raises:
        GsanetError: an image cannot be read, or a mask cannot be written.
    """
    total = sum(len(frames) for frames in images.values())
    seconds, done = 0.0, 0
    for name, files in images.items():
        make_folder(folders[name])
        # Flow images have the names of the files, which may contain the sequence.
        frames = {file.stem: frame for frame, file in files.items()}
        clip = ImageFolder.of_files(name, {file.stem: file for file in files.values()}, stored=True)
        start = time.perf_counter()
        for result in segmenter.stream(clip):
            mask = result.mask  # computed when it is read
            seconds += time.perf_counter() - start
            done += 1
            file = folders[name] / f"{frames[result.name]}.png"
            if name in as_ids:
                write_ids(file, mask.astype(np.uint16) if result.ids is None else result.ids)
            else:
                write_mask(file, mask)
            if step:
                step(name, done, total)
            start = time.perf_counter()
    return seconds


def _object_value(truth: Frames) -> int:
    """Pixel value of the object in the ground truth of a sequence, such as 1 or 255."""
    for file in truth.values():
        with open_image(file) as image:
            values = np.unique(np.asarray(image))
        if len(values) > 1:
            return int(values[1])
    return 255


def describe_options(options: Mapping[str, Any]) -> str:
    """All mask options in one sentence, for the report."""
    texts = []
    for name, value in options.items():
        if isinstance(value, bool):
            value = "on" if value else "off"
        elif isinstance(value, list | tuple):
            value = "+".join(f"{scale:.3g}" for scale in value)
        if value is not None:
            texts.append(f"{name} {value}")
    return f"Mask options: {', '.join(texts)}."


def benchmark(
    segmenter: Segmenter,
    data: Path | str,
    out: Path | str,
    name: str | None = None,
    *,
    protocol_name: str = "davis16",
    sequences: Sequence[str] | None = None,
    split: str = "val",
    stability: bool = False,
    davis_layout: bool = False,
    workers: int = 1,
    step: SequenceProgress | None = None,
    progress: SequenceProgress | None = None,
) -> Evaluation:
    """Segments *data* and evaluates the masks. ``facts`` of the result contains speed, device and model.

    Args:
        data: a dataset with images, as for :func:`~gsanet.evaluation.evaluate`.
        out: folder for the masks.
        name: name of the run; by default that of the model.
        davis_layout: write ``<sequence>/00000.png`` instead of ``<sequence>/masks/00000.png``. An object has the same
            pixel value as in the ground truth, because some scorers compare values.
        step: called after each segmented frame.
        progress: called after each evaluated sequence.

    Raises:
        GsanetError: as :func:`~gsanet.evaluation.evaluate`, or images are missing.
    """
    data, out = Path(data), Path(out)
    rules = protocol(protocol_name)
    require_measurable(rules, stability)
    truth = find_truth(data, rules, split)
    names = truth.choose(sequences)
    for sequence in names:
        missing = [frame for frame in truth.sequences[sequence] if frame not in truth.rgb.get(sequence, {})]
        if missing:
            raise GsanetError(f"{sequence}: no image for annotated frame {missing[0]} in {data}; is RGB/ complete?")
    images = {sequence: truth.rgb[sequence] for sequence in names}
    objects = rules.objects
    if objects and segmenter.options.choice is None:
        segmenter.options = segmenter.options.change({"object": "all"})
    subfolder = "" if davis_layout else "ids" if objects else "masks"
    folders = {name: out / name / subfolder for name in images}
    as_ids = {name for name in images if objects or (davis_layout and _object_value(truth.sequences[name]) == 1)}
    inputs = (file for name in images for files in (images, truth.sequences) for file in files[name].values())
    with protect_inputs(inputs):
        seconds = segment_all(segmenter, images, folders, as_ids, step)
        for sequence, frames in images.items() if objects else ():
            keep_largest([folders[sequence] / f"{frame}.png" for frame in frames])
    evaluation = evaluate(
        out,
        data,
        name or segmenter.name,
        protocol_name=protocol_name,
        sequences=list(images),
        split=split,
        stability=stability,
        workers=workers,
        progress=progress,
    )
    count = sum(map(len, images.values()))
    options = segmenter.options.to_dict()
    evaluation.result.facts |= {
        "model": segmenter.name,
        "device": segmenter.runtime.device,
        "options": options,
        "segmented_frames": count,
        "segmenting_seconds": round(seconds, 3),
        "frames_per_second": round(count / seconds, 3),
    }
    evaluation.result.choices.append(describe_options(options))
    return evaluation
