"""Images with straight alpha, in RGB or in planes."""

from dataclasses import replace
from typing import NamedTuple

import cv2
import numpy as np

from gsanet.utils.masks import dilated
from gsanet.utils.types import ImageArray
from gsanet.video.color.yuv import Pixels, YuvImage, filled_like, planes_of, with_planes
from gsanet.video.resize import resize

COLORED = 4
"""Distance in pixels to which transparent pixels keep a color in a file. Encoders share colors between pixels."""


class Layer(NamedTuple):
    """Colors, not multiplied by their alpha (H,W). Transparent pixels may have any color."""

    colors: Pixels
    alpha: ImageArray

    def over(self, background: Pixels) -> Pixels:
        """This layer on a *background* of the same kind and size."""
        planes = zip(planes_of(self.colors), planes_of(background), self._for_each_plane(self.alpha), strict=True)
        return with_planes(background, (_blend(*own) for own in planes))

    def over_layer(self, lower: Layer) -> Layer:
        """This layer on a *lower* one of the same kind and size."""
        alpha = cv2.add(self.alpha, cv2.multiply(~self.alpha, lower.alpha, scale=1 / 255))
        share = cv2.divide(self.alpha, alpha, scale=255)
        return Layer(Layer(self.colors, share).over(lower.colors), alpha)

    def packed(self) -> Pixels:
        """RGBA (H,W,4) or YUVA for a file. Transparent areas are black, because some players ignore alpha."""
        near = self._for_each_plane(dilated(self.alpha > 0, COLORED).view(np.uint8))
        black = filled_like(self.colors, (0, 0, 0))
        colors = with_planes(black, map(cv2.copyTo, planes_of(self.colors), near, planes_of(black), strict=True))
        if isinstance(colors, YuvImage):
            return replace(colors, alpha=self.alpha)
        return cv2.insertChannel(self.alpha, cv2.cvtColor(colors, cv2.COLOR_RGB2RGBA), 3)

    def _for_each_plane(self, values: ImageArray) -> list[ImageArray]:
        if not isinstance(self.colors, YuvImage):
            return [values]
        return [values, *[resize(values, self.colors.u.shape[:2])] * 2]


def _blend(front: ImageArray, back: ImageArray, alpha: ImageArray) -> ImageArray:
    """One plane over another one. Only partly transparent pixels need arithmetic."""
    blended = cv2.copyTo(front, alpha, back.copy())
    if len(soft := np.flatnonzero((alpha > 0) & (alpha < 255))):
        pixels, weight = blended.reshape(alpha.size, *front.shape[2:]), alpha.take(soft)[None].astype(np.float32)
        behind = back.reshape(pixels.shape).take(soft, 0)
        pixels[soft] = cv2.blendLinear(pixels.take(soft, 0)[None], behind[None], weight, 255 - weight)[0]
    return blended
