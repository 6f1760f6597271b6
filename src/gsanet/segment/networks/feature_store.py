"""Keeps the features of key frames for corrections, like the ``ImageFeatureStore`` of Cutie."""

import hashlib
from collections import OrderedDict
from typing import Any

import numpy as np

from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks.mask_network import INPUT_SIDE, MARGIN, EncodedCrop, MaskNetwork, ScoredMap, SecondNetwork
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.utils.types import ImageArray, Maps, ProbMap

MAX_BYTES = 300_000_000
"""Enough for about a hundred key frames."""

_MIN_DETAIL = 0.5
"""Minimum pixels per area of a stored crop, relative to a new one."""


class FeatureStore(SecondNetwork):
    """Stores the crops that a *network* encodes from now on. Those that were used longest ago make room."""

    def __init__(self, network: MaskNetwork) -> None:
        self._crops: OrderedDict[tuple[bytes, CropBox, int], EncodedCrop] = OrderedDict()
        self.network, self.device = network, network.device
        network.on_encoded = self._add

    def _add(self, image: ImageArray, crop: EncodedCrop) -> None:
        self._crops[_digest(image), crop.box, len(crop.rgb)] = crop._replace(features=crop.features.astype(np.float16))
        while sum(own.rgb.nbytes + own.features.nbytes for own in self._crops.values()) > MAX_BYTES:
            self._crops.popitem(last=False)

    def encode(
        self, image: ImageArray, box: CropBox, side: int = INPUT_SIDE, expected: Maps | None = None
    ) -> EncodedCrop:
        """Like :meth:`MaskNetwork.encode`. A stored crop serves if it covers the objects with enough detail."""
        digest = _digest(image)
        details = {
            key: crop.rgb[..., 0].size / crop.box.area
            for key, crop in self._crops.items()
            if key[0] == digest and _covers(crop.box, box)
        }
        best = max(details, key=details.__getitem__, default=None)
        if best is None or details[best] < _MIN_DETAIL * side**2 / box.area:
            return self.network.encode(image, box, side, expected)
        self._crops.move_to_end(best)
        return self._crops[best]._replace(features=self._crops[best].features.astype(np.float32))

    @property
    def propagation(self) -> PropagationNetwork | None:
        return self.network.propagation

    def segment(self, *arguments: Any, **options: Any) -> ProbMap:
        return self.network.segment(*arguments, **options)

    def predict(self, *arguments: Any, **options: Any) -> ScoredMap:
        return self.network.predict(*arguments, **options)

    def remember(self, crop: EncodedCrop, mask: ProbMap) -> Any:
        return self.network.remember(crop, mask)


def _digest(image: ImageArray) -> bytes:
    return hashlib.sha256(np.ascontiguousarray(image).data).digest() + str(image.shape).encode()


def _covers(stored: CropBox, box: CropBox) -> bool:
    """Whether a *stored* crop has all of a *box* but a part of its margin. At the frame's border, there may be none."""
    slack = (1 - 1 / MARGIN) / 3
    rows, columns = slack * (box.bottom - box.top), slack * (box.right - box.left)
    missing = (stored.top - box.top, box.bottom - stored.bottom, stored.left - box.left, box.right - stored.right)
    allowed = (rows * (box.top > 0), rows * (box.bottom < 1), columns * (box.left > 0), columns * (box.right < 1))
    return bool(np.less_equal(missing, allowed).all())
