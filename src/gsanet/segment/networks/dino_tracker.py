"""The tracker of gsanet. ``python -m train_networks`` trains it."""

from collections.abc import Sequence
from functools import cached_property
from typing import Any, NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.data.prompts import draw_clicks, less_certain
from gsanet.migrations.tracker import read_choice
from gsanet.model.input_size import REFINER_MULTIPLE
from gsanet.model.refiner_task import DETECTED_INPUT, TASK_INPUT, Task
from gsanet.model_files.models import TrackerFiles
from gsanet.runtime.onnx.graph import DeviceArray, Graph, batched
from gsanet.runtime.onnx.metadata import ENCODER_INPUTS, REFINER_INPUTS
from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks.crops import crop_input_size
from gsanet.segment.networks.detector import Detection, detect
from gsanet.segment.networks.merged_patches import MergedPatches, merge_patches, single_patches
from gsanet.segment.networks.tracker import (
    INPUT_SIDE,
    Click,
    EncodedCrop,
    Features,
    FrameFeatures,
    ScoredMap,
    Tracker,
    added_parts,
    box_around,
)
from gsanet.utils.masks import object_mask
from gsanet.utils.processes import thread_count
from gsanet.utils.timing import timed
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.color.brightness import brighten_shadows
from gsanet.video.resize import limit_size, resize

_QUARTER = REFINER_MULTIPLE // 4
"""Side of a quarter of a patch, in pixels."""

_SHARPNESS = 30
"""Factor of the cosine similarity of two patches before the softmax."""

_MIN_VOTES = 0.01
"""A patch with less attention on the object and its excluded parts resembles neither. The decoder decides there."""


class MemoryFrame(NamedTuple):
    """Patches of an earlier frame, and the object's share of each quarter of them."""

    features: Features
    """(n,C)"""
    masks: Features
    """(n,4)"""
    excluded: Features | None = None
    """If a user has given the mask: the share (n,) of each patch that the decoder would add to it."""


class DinoTracker(Tracker):
    """A DINOv2 encoder and a decoder with a memory. The detector shares the encoder.

    Args:
        decoder, encoder: each a :class:`Graph`, or its counterpart in PyTorch.
        files: of the tracker, its detector and the choice of subjects.
        detector_device: of its graph.
    """

    def __init__(self, decoder: Any, encoder: Any, files: TrackerFiles, detector_device: str = "cpu") -> None:
        self._decoder, self._encoder, self._files, self._detector_device = decoder, encoder, files, detector_device
        self.subject_weights = read_choice(files.choice)

    @property
    def device(self) -> str:
        """That of the encoder, which takes most of the time."""
        return self._encoder.device

    @cached_property
    def _detector(self) -> Graph | None:
        file = self._files.detector
        return Graph.open(file, thread_count(), self._detector_device) if file else None

    def encode(
        self, image: ImageArray, box: CropBox, side: int = INPUT_SIDE, expected: Maps | None = None
    ) -> EncodedCrop:
        crop = cut_crop(image, box, side)
        size = (crop.rgb.shape[0], crop.rgb.shape[1])
        merged = single_patches(size) if expected is None else merge_patches(np.stack([*map(crop.take, expected)]))
        return crop._replace(features=self.features(crop.rgb, merged))

    def features(self, rgb: ImageArray, merged: MergedPatches) -> Features | DeviceArray:
        """Runs the encoder: (h,w,3) -> (h/14,w/14,2C)."""
        return self._encoder.encode(dict(zip(ENCODER_INPUTS, (rgb[None], merged), strict=True)))[0]

    def segment(
        self, crop: EncodedCrop, mask: ProbMap, clicks: Sequence[Click] = (), memory: Sequence[MemoryFrame] = ()
    ) -> ProbMap:
        return self.predict(crop, mask, clicks, memory).probability

    def predict(
        self, crop: EncodedCrop, mask: ProbMap, clicks: Sequence[Click] = (), memory: Sequence[MemoryFrame] = ()
    ) -> ScoredMap:
        drawn, no_features = crop.draw(clicks), np.zeros((0, crop.features.shape[-1] // 2), np.float32)
        earlier = (
            np.concatenate([no_features, *(frame.features for frame in memory)]),
            np.concatenate([np.zeros((0, 4), np.float32), *(frame.masks for frame in memory)]),
        )
        known = draw_clicks(mask, drawn)
        inputs: tuple[NDArray[Any], ...] = (crop.rgb, known, drawn.astype(np.float32), crop.features, *earlier)
        named = batched(dict(zip(REFINER_INPUTS, inputs, strict=True)))
        task = Task.CLICKS if clicks else Task.OBJECT if crop.detected is None else Task.SUBJECT
        named[TASK_INPUT] = np.array([task], np.int64)
        if crop.detected is not None:
            named[DETECTED_INPUT] = crop.take(crop.detected)[None]
        (probability,), *scores = self._decoder.run(None, named)
        probability = _without_excluded(probability, crop, memory)  # rule "given part"
        return ScoredMap(probability, *scores[0][0].tolist()) if scores else ScoredMap.of(probability)

    @timed("things")
    def detect(self, frame: FrameFeatures) -> list[Detection]:
        if self._detector is None:
            return []
        return detect(self._detector, frame.detector_crop.features)

    def remember(self, crop: EncodedCrop, mask: ProbMap) -> MemoryFrame:
        features = crop.patch_features
        return MemoryFrame(features.reshape(-1, features.shape[-1]), _patch_masks(mask))

    def remember_given(self, crop: EncodedCrop, mask: ProbMap) -> MemoryFrame:
        """Also remembers the parts that the decoder adds to the *mask*. Other frames then lose these parts."""
        added = added_parts(self.segment(crop, less_certain(mask)), mask) & object_mask(mask).any()
        return self.remember(crop, mask)._replace(excluded=_patch_masks(added.astype(np.float32)).mean(1))


class QuantizedDinoTracker(DinoTracker):
    """A :class:`DinoTracker` whose encoder is the packaged one, and multiplies in 8 bits on the CPU."""

    def unquantized(self) -> DinoTracker:
        return self._in_float32 if self.device == "cpu" else self

    @cached_property
    def _in_float32(self) -> DinoTracker:
        """Only prompts need it, so other runs save its memory."""
        return DinoTracker(self._decoder, Graph.open(self._files.encoder, thread_count()), self._files)


def cut_crop(image: ImageArray, box: CropBox, side: int = INPUT_SIDE) -> EncodedCrop:
    """The input of the encoder for a crop of *image* (H,W,3). It has no features yet."""
    frame_size = (image.shape[0], image.shape[1])
    size = crop_input_size(box, frame_size, side, REFINER_MULTIPLE)
    rgb = brighten_shadows(resize(image[box.pixels(frame_size)], size), limit_size(image, side))
    return EncodedCrop(box, frame_size, rgb, None)


def crop_around_map(image: ImageArray, probability: ProbMap) -> EncodedCrop:
    """The :func:`cut_crop` around the object in a map (H,W) of the *image*."""
    return cut_crop(image, box_around([probability], (), (image.shape[0], image.shape[1])))


def _patch_masks(mask: ProbMap) -> Features:
    """The mean of a *mask* (h,w) in each quarter of each patch, (n,4)."""
    height, width = mask.shape[0] // _QUARTER, mask.shape[1] // _QUARTER
    quarters = cv2.resize(mask, (width, height), interpolation=cv2.INTER_AREA)
    return quarters.reshape(height // 2, 2, width // 2, 2).transpose(0, 2, 1, 3).reshape(-1, 4)


def _without_excluded(probability: ProbMap, crop: EncodedCrop, memory: Sequence[MemoryFrame]) -> ProbMap:
    """Removes from the map (h,w) of a *crop* what resembles the excluded patches more than those of the object.

    This is the label propagation of DINO (Caron et al., ICCV 2021). It reads only given frames, so it cannot drift.
    """
    given = [(own.features, own.masks.mean(1), own.excluded) for own in memory if own.excluded is not None]
    if not any(excluded.any() for *_, excluded in given):
        return probability
    keys, *labels = map(np.concatenate, zip(*given, strict=True))
    logits = _SHARPNESS * _normalized(crop.patch_features) @ _normalized(keys).T
    weights = np.exp(logits - logits.max(-1, keepdims=True))
    weights /= weights.sum(-1, keepdims=True)
    kept, excluded = (resize(weights @ label, probability.shape[:2]) for label in labels)
    return probability * (1 - excluded / (kept + excluded + _MIN_VOTES))


def _normalized(features: Features) -> Features:
    return features / np.linalg.norm(features, axis=-1, keepdims=True)
