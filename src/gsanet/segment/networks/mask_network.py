"""The second network of gsanet, in ONNX Runtime.

``gsanet refiner`` trains it, and ``gsanet export`` writes its files.
"""

from collections.abc import Sequence
from functools import cached_property
from pathlib import Path
from typing import Any, Literal, NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.data.prompts import draw_clicks
from gsanet.model.input_size import REFINER_MULTIPLE
from gsanet.model.refiner_task import DETECTED_INPUT, TASK_INPUT, Task
from gsanet.runtime.onnx.metadata import ENCODER_INPUTS, EVIDENCE_INPUT, REFINER_INPUTS, part_file, subject_weights_file
from gsanet.runtime.onnx.providers import device_of
from gsanet.runtime.onnx.session import new_session, run_session
from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks.crops import crop_input_size
from gsanet.segment.networks.merged_patches import MergedPatches, merge_patches, single_patches
from gsanet.segment.networks.second_network import (
    FULL_FRAME,
    INPUT_SIDE,
    Click,
    EncodedCrop,
    Features,
    FrameFeatures,
    ScoredMap,
    SecondNetwork,
)
from gsanet.segment.networks.things import Thing, find_things
from gsanet.segment.settings import SUBJECT_WEIGHTS
from gsanet.utils.errors import GsanetError
from gsanet.utils.processes import thread_count
from gsanet.utils.text_files import read_json
from gsanet.utils.timing import timed
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.color.brightness import brighten_shadows
from gsanet.video.resize import limit_size, resize
from gsanet.weights.packaged import PACKAGED_REFINER

_THINGS_SIDE = 280
"""Size of the input where the network looks for whole things, as in their training."""

_QUARTER = REFINER_MULTIPLE // 4
"""Side of a quarter of a patch, in pixels."""


class MemoryFrame(NamedTuple):
    """Patches of an earlier frame, and the object's share of each quarter of them."""

    features: Features
    """(n,C)"""
    masks: Features
    """(n,4)"""


class MaskNetwork(SecondNetwork):
    """The second network of gsanet.

    Args:
        session: of ONNX Runtime.
        encoder: session of the encoder.
        can_merge: whether patches can share a token. In files of earlier releases, they cannot.
        has_tasks: whether the *session* takes a :class:`Task` and the head's map. Earlier releases have a file for
            each task instead.
        file: of the *session*. The head for things lies beside it, as do those files for tasks. They run on the CPU.
    """

    def __init__(
        self, session: Any, encoder: Any, *, can_merge: bool = True, has_tasks: bool = False, file: Path | None = None
    ) -> None:
        self._has_tasks = has_tasks
        self._session, self._encoder, self._can_merge, self.file = session, encoder, can_merge, file
        self.device = device_of(session)
        if file is not None and subject_weights_file(file).is_file():
            self.subject_weights = _read_subject_weights(subject_weights_file(file))

    @cached_property
    def _click_session(self) -> Any:
        return self._open_part("clicks") or self._session

    @cached_property
    def _subjects_session(self) -> Any:
        return self._open_part("subjects")

    @cached_property
    def _things_session(self) -> Any:
        return self._open_part("things")

    def _open_part(self, part: Literal["clicks", "subjects", "things"]) -> Any:
        file = self.file and part_file(self.file, part)
        return new_session(str(file), str(file), thread_count()) if file and file.is_file() else None

    def encode(
        self, image: ImageArray, box: CropBox, side: int = INPUT_SIDE, expected: Maps | None = None
    ) -> EncodedCrop:
        frame_size = (image.shape[0], image.shape[1])
        rows, columns = box.pixels(frame_size)
        size = crop_input_size(box, frame_size, side, REFINER_MULTIPLE)
        rgb = brighten_shadows(resize(image[rows, columns], size), limit_size(image, side))
        crop = EncodedCrop(box, frame_size, rgb, None)
        merged = single_patches(size) if expected is None else merge_patches(np.stack([*map(crop.take, expected)]))
        return crop._replace(features=self.features(rgb, merged))

    def features(self, rgb: ImageArray, merged: MergedPatches) -> Features:
        """Runs the encoder: (h,w,3) -> (h/14,w/14,2C)."""
        inputs = dict(zip(ENCODER_INPUTS, (rgb[None], merged) if self._can_merge else (rgb[None],), strict=False))
        return run_session(self._encoder, inputs)[0][0]

    def segment(
        self, crop: EncodedCrop, mask: ProbMap, clicks: Sequence[Click] = (), memory: Sequence[MemoryFrame] = ()
    ) -> ProbMap:
        return self.predict(crop, mask, clicks, memory).probability

    def predict(
        self, crop: EncodedCrop, mask: ProbMap, clicks: Sequence[Click] = (), memory: Sequence[MemoryFrame] = ()
    ) -> ScoredMap:
        drawn = crop.draw(clicks)
        earlier = MemoryFrame(
            np.concatenate([crop.patch_features[0, :0], *(frame.features for frame in memory)]),
            np.concatenate([np.zeros((0, 4), np.float32), *(frame.masks for frame in memory)]),
        )
        known = draw_clicks(mask, drawn)
        inputs: tuple[NDArray[Any], ...] = (crop.rgb, known, drawn.astype(np.float32), crop.features, *earlier)
        named = {name: value[None] for name, value in zip(REFINER_INPUTS, inputs, strict=True)}
        session = self._click_session if clicks else self._session
        if crop.detected is not None and self._subjects_session is not None:
            session, unknown = self._subjects_session, np.zeros((3, *mask.shape), np.float32)
            named[EVIDENCE_INPUT] = np.stack([mask, crop.take(crop.detected), *unknown])[None]
        if self._has_tasks and session is self._session:
            task = Task.CLICKS if clicks else Task.OBJECT if crop.detected is None else Task.SUBJECT
            named[TASK_INPUT] = np.array([task], np.int64)
            if crop.detected is not None:
                named[DETECTED_INPUT] = crop.take(crop.detected)[None]
        (probability,), *scores = run_session(session, named)
        return ScoredMap(probability, *scores[0][0].tolist()) if scores else ScoredMap.of(probability)

    @timed("things")
    def find_things(self, frame: FrameFeatures) -> list[Thing]:
        if self._things_session is None:
            return []
        return find_things(self._things_session, frame.encode(FULL_FRAME, _THINGS_SIDE).features)

    def remember(self, crop: EncodedCrop, mask: ProbMap) -> MemoryFrame:
        height, width = mask.shape[0] // _QUARTER, mask.shape[1] // _QUARTER
        quarters = cv2.resize(mask, (width, height), interpolation=cv2.INTER_AREA)
        patches = quarters.reshape(height // 2, 2, width // 2, 2).transpose(0, 2, 1, 3)
        features = crop.patch_features
        return MemoryFrame(features.reshape(-1, features.shape[-1]), patches.reshape(-1, 4))


class QuantizedMaskNetwork(MaskNetwork):
    """A :class:`MaskNetwork` whose encoder is the packaged one, and multiplies in 8 bits on the CPU."""

    def unquantized(self) -> MaskNetwork:
        return self._in_float32

    @cached_property
    def _in_float32(self) -> MaskNetwork:
        """Only prompts need it, so other runs save its memory."""
        file = str(part_file(PACKAGED_REFINER, "encoder"))
        encoder = new_session(file, file, thread_count())
        return MaskNetwork(self._session, encoder, has_tasks=self._has_tasks, file=self.file)


def _read_subject_weights(file: Path) -> dict[str, float]:
    weights = read_json(file, dict[str, float])
    if missing := SUBJECT_WEIGHTS.keys() - weights.keys():
        raise GsanetError(f"{file} lacks the weight {min(missing)}: copy it again from the training run")
    return weights
