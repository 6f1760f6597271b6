"""Optical flow on a CPU: OpenCV's dense inverse search (DIS)."""

import threading
from typing import Any, NamedTuple

import cv2
import numpy as np

from gsanet.flow.base import FlowMethod, require_pair
from gsanet.flow.color_wheel import Flow
from gsanet.utils.types import ImageArray


class Preset(NamedTuple):
    """Parameters of DIS."""

    finest: int
    """Finest pyramid level: how often images are halved there."""
    stride: int
    """Patch stride in pixels."""
    descent: int
    """Gradient descent steps per patch."""
    refinement: int
    """Variational refinement steps per scale."""
    median: int = 0
    """Kernel size in pixels of a median filter for each flow component. 0 for none."""


PRESETS = {
    "ultrafast": Preset(2, stride=4, descent=12, refinement=0),
    "fast": Preset(2, stride=4, descent=16, refinement=5),
    "medium": Preset(1, stride=3, descent=25, refinement=5),
    # With little refinement, textureless background gets specks up to the size of a patch. The median filter removes
    # them and keeps outlines. On 12 held-out videos, it gains 0.4 points of J&F with models trained on this flow.
    "sharp": Preset(0, stride=4, descent=12, refinement=2, median=5),
    "link": Preset(1, stride=4, descent=8, refinement=1),
    "fine": Preset(0, stride=3, descent=25, refinement=5),
}
"""Presets by name. ``sharp``, ``link`` and ``fine`` are our own, the others are OpenCV's. ``link`` only aligns frames.

Smoother flow loses: 15 refinement steps with smoothness 60 cost 6 points of J&F. The network depends on sharp outlines.
"""

DIS_METHODS = {"dis": "medium", **{f"dis-{name}": name for name in ("sharp", "fine", "fast", "ultrafast")}}
"""DIS preset by flow method."""

_SHORTEST = 32
"""Minimum side in pixels. For smaller images, some presets find no pyramid and fail."""

_instances = threading.local()
"""OpenCV's DIS objects of each thread, by preset, with the image size that they were used for. They keep tens of
megabytes of buffers, and the pyramid of their first image size."""


class DISFlow(FlowMethod):
    """Computes optical flow with DIS. Thread-safe, and can be pickled.

    The same pair gives exactly the same flow with any number of OpenCV threads. That number is not changed.
    """

    def __init__(self, preset: str = "medium") -> None:
        if preset not in PRESETS:
            raise ValueError(f"unknown DIS preset {preset!r}: choose one of {', '.join(PRESETS)}")
        self.preset = preset

    def __call__(self, first: ImageArray, second: ImageArray) -> Flow:
        require_pair(first, second)
        height, width = first.shape[:2]
        gray = [cv2.cvtColor(image, cv2.COLOR_RGB2GRAY) for image in (first, second)]
        if np.array_equal(*gray):
            return np.zeros((height, width, 2), np.float32)
        pad_bottom, pad_right = max(0, _SHORTEST - height), max(0, _SHORTEST - width)
        if pad_bottom or pad_right:
            gray = [cv2.copyMakeBorder(g, 0, pad_bottom, 0, pad_right, cv2.BORDER_REPLICATE) for g in gray]
        flow: Flow = self._instance(gray[0].shape).calc(gray[0], gray[1], None)
        if median := PRESETS[self.preset].median:
            flow = cv2.merge([cv2.medianBlur(component, median) for component in cv2.split(flow)])
        return flow[:height, :width]

    def _instance(self, shape: tuple[int, ...]) -> Any:
        """This thread's OpenCV object for images of this size."""
        size, instance = vars(_instances).get(self.preset, (None, None))
        if size == shape:
            return instance
        preset = PRESETS[self.preset]
        instance = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
        instance.setFinestScale(preset.finest)
        instance.setPatchStride(preset.stride)
        instance.setGradientDescentIterations(preset.descent)
        instance.setVariationalRefinementIterations(preset.refinement)
        vars(_instances)[self.preset] = shape, instance
        return instance
