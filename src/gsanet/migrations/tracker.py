"""Gives the exported trackers of earlier releases the inputs of the current one."""

from collections.abc import Callable, Mapping
from functools import cache
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from gsanet.model.refiner_task import DETECTED_INPUT, TASK_INPUT, Task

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
"""The choice of subjects for a detector that has no weights for it beside its file."""


def migrate_decoder(decoder: Any, open_part: Callable[[Literal["clicks", "subjects"]], Any]) -> Any:
    """A *decoder* that takes a task. *open_part* opens a graph beside its file, or returns None."""
    has_tasks = any(value.name == TASK_INPUT for value in decoder.optional_inputs)
    return decoder if has_tasks else _DecoderForEachTask(decoder, open_part)


def migrate_encoder(encoder: Any) -> Any:
    """An *encoder* that takes the patches which share a token."""
    return encoder if len(encoder.inputs) > 1 else _EncoderOfSinglePatches(encoder)


class _DecoderForEachTask:
    """Up to 235186f8, the tasks with clicks and with subjects had files of their own, or none."""

    def __init__(self, decoder: Any, open_part: Callable[[Literal["clicks", "subjects"]], Any]) -> None:
        self._decoder, self._open_part = decoder, cache(open_part)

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
