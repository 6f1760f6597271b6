"""Gives the exported trackers of earlier releases the inputs of the current one."""

from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from gsanet.model.refiner_task import DETECTED_INPUT, TASK_INPUT, Task
from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import read_json

SUBJECT_WEIGHTS = {
    "found": 4.44,
    "share_of_found": -0.63,
    "prominence": 0.35,
    "motion": 0.0,
    "motion_beside_main": 0.0,
    "size_beside_main": 0.01,
    "cut_by_frame": -4.43,
    "predicted_iou": 5.94,
    "living": 0.0,
    "living_iou": 0.0,
    "other_found": -1.65,
    "sharpness_beside_main": 1.23,
    "bias": -5.39,
}
"""The choice of subjects for a detector that has no weights for it. Later choices have these inputs, and more."""


def task_file(decoder: Path, task: Literal["clicks", "subjects"]) -> Path:
    """Up to 235186f8, these tasks could have files of their own beside the *decoder*."""
    return decoder.with_suffix(f".{task}.onnx")


def encoder_file(decoder: Path) -> Path | None:
    """Where the export of a stored run writes its encoder. A file for clicks uses that of the other decoder."""
    return None if decoder == task_file(decoder.with_suffix(""), "clicks") else decoder.with_suffix(".encoder.onnx")


def read_choice(file: Path | None) -> Mapping[str, float]:
    """The weights of the choice of subjects in a *file*, or those of the first detector without one.

    Raises:
        GsanetError: the file is damaged.
    """
    weights = read_json(file, dict[str, float]) if file else SUBJECT_WEIGHTS
    if missing := SUBJECT_WEIGHTS.keys() - weights.keys():
        raise GsanetError(f"{file} lacks the weight {min(missing)}: copy it again from the training run")
    return weights


def migrate_decoder(decoder: Any, file: Path, open_graph: Callable[[Path], Any]) -> Any:
    """A *decoder* that takes a task."""
    has_tasks = any(value.name == TASK_INPUT for value in decoder.optional_inputs)
    return decoder if has_tasks else _DecoderForEachTask(decoder, file, open_graph)


def migrate_encoder(encoder: Any) -> Any:
    """An *encoder* that takes the patches which share a token."""
    return encoder if len(encoder.inputs) > 1 else _EncoderOfSinglePatches(encoder)


class _DecoderForEachTask:
    """Runs the :func:`task_file` of a task, if it exists."""

    def __init__(self, decoder: Any, file: Path, open_graph: Callable[[Path], Any]) -> None:
        self._decoder = decoder
        self._open_part = cache(lambda task: open_graph(own) if (own := task_file(file, task)).is_file() else None)

    def run(self, names: None, inputs: Mapping[str, NDArray[Any]]) -> list[NDArray[Any]]:
        inputs = dict(inputs)
        (task,), detected = inputs.pop(TASK_INPUT), inputs.pop(DETECTED_INPUT, np.empty(0))
        if task == Task.SUBJECT and (for_subjects := self._open_part("subjects")):
            unknown = [np.zeros_like(inputs["mask"])] * 3
            return for_subjects.run(names, inputs | {"evidence": np.stack([inputs["mask"], detected, *unknown], 1)})
        for_clicks = self._open_part("clicks") if task == Task.CLICKS else None
        return (for_clicks or self._decoder).run(names, inputs)


class _EncoderOfSinglePatches:
    """The first encoders gave each patch its own token."""

    def __init__(self, encoder: Any) -> None:
        self._encoder = encoder

    @property
    def device(self) -> str:
        return self._encoder.device

    def encode(self, inputs: Mapping[str, NDArray[Any]]) -> Any:
        return self._encoder.encode({"rgb": inputs["rgb"]})


class MaskCorrector:
    """The tracker of ed6623d has no memory. It corrects the map of one image, as a network for photographs does.

    Args:
        crop_around: returns the crop of an image around a map, as the current tracker sees it.
    """

    INPUTS = ("rgb", "mask")

    def __init__(self, graph: Any, crop_around: Callable[[NDArray[Any], NDArray[Any]], Any]) -> None:
        self._graph, self._crop_around, self.device = graph, crop_around, graph.device

    def __call__(self, image: NDArray[Any], probability: NDArray[Any]) -> NDArray[Any]:
        """Corrects the map *probability* (H,W) of the object in *image* (H,W,3)."""
        crop = self._crop_around(image, probability)
        (output,) = self._graph.run(None, {"rgb": crop.rgb[None], "mask": crop.take(probability)[None]})
        corrected, place = probability.copy(), crop.box.pixels(probability.shape)
        corrected[place] = crop.paste(output[0], probability.shape)[place]
        return corrected
