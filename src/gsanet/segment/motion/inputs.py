"""Images for GSA-Net: RGB and optical flow."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple

import cv2
import numpy as np

from gsanet.flow.color_wheel import Flow, flow_to_picture, still_threshold, transform_flow, zero_unknown_flow
from gsanet.flow.resize import resize_flow
from gsanet.runtime.interface import NetworkInput
from gsanet.segment.options import FlowKey, InputView
from gsanet.utils.types import ImageArray

_MIRROR = np.array([[-1, 0], [0, 1]], np.float32)


class CropBox(NamedTuple):
    """A rectangle in a frame. The sides are fractions of the frame's height and width, from 0 to 1."""

    top: float
    bottom: float
    left: float
    right: float

    @property
    def area(self) -> float:
        """As a fraction of the frame."""
        return (self.bottom - self.top) * (self.right - self.left)

    def pixels(self, size: tuple[int, int]) -> tuple[slice, slice]:
        """Rows and columns in an image of *size* (H,W); at least one of each."""
        height, width = size
        top, left = min(round(self.top * height), height - 1), min(round(self.left * width), width - 1)
        return (
            slice(top, max(top + 1, round(self.bottom * height))),
            slice(left, max(left + 1, round(self.right * width))),
        )


@dataclass(frozen=True, slots=True)
class FrameInputs:
    """A resized frame and its optical flow.

    The network inputs are made from them on demand: with key frames, many frames never need one.
    """

    images: Mapping[tuple[int, int], ImageArray] = field(default_factory=dict)
    """The frame at the size (h,w) of each view."""
    flows: Mapping[FlowKey, Flow] = field(default_factory=dict)
    """Flow of the full frame, each (h,w,2) of any size. It may be computed at its first use."""
    flow_in_pixels: bool = True
    """As :attr:`gsanet.segment.motion.flow_source.FlowSource.in_pixels`."""

    def full_frame(self, view: InputView) -> NetworkInput:
        """The network input for the full frame."""
        image = self.images[view.size]
        return NetworkInput(
            np.ascontiguousarray(image[:, ::-1]) if view.mirrored else image, self.flow_renderer(view)()
        )

    def computed_flow(self) -> Flow | None:
        """A flow (h,w,2) in pixels that is already computed, if there is one. Forward flow comes first."""
        return zero_unknown_flow(self.flows[max(self.flows)]) if self.flows and self.flow_in_pixels else None

    def flow_renderer(self, view: InputView) -> Callable[[], ImageArray]:
        """A function that draws the flow image of *view*, (h,w,3). It does not keep :attr:`images` in memory."""
        return partial(_draw_flow, self.flows, view, self.flow_in_pixels)


def _draw_flow(flows: Mapping[FlowKey, Flow], view: InputView, in_pixels: bool) -> ImageArray:
    return flow_input_image(flows[view.flow_key], view.size, in_pixels, view.mirrored)


def flow_input_image(flow: Flow, size: tuple[int, int], in_pixels: bool, mirrored: bool) -> ImageArray:
    """Resizes, mirrors and colors flow vectors (h,w,2); returns the flow image at *size*, (h,w,3)."""
    height, width = size
    # Always bilinear, as in training. Area averaging takes twice as long and gives the same image.
    resized = (
        resize_flow(flow, size) if in_pixels else cv2.resize(flow, (width, height), interpolation=cv2.INTER_LINEAR)
    )
    if mirrored:
        resized = transform_flow(resized[:, ::-1], _MIRROR)
    return flow_to_picture(resized) if in_pixels else flow_to_picture(resized, still_threshold(flow))
