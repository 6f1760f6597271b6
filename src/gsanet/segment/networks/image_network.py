"""Networks that segment single images, which the user provides: IS-Net, BiRefNet and U2-Net.

They see no motion, and often choose another object than in the frame before, or only a part of it. So in a video,
their mask is only an input of the tracker.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.model.config import IMAGENET_MEAN, IMAGENET_STD
from gsanet.runtime.onnx.graph import Graph
from gsanet.utils.errors import GsanetError
from gsanet.utils.processes import thread_count
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.resize import resize

_NORMALIZATIONS = {"isnet": ((0.5, 0.5, 0.5), (1.0, 1.0, 1.0))}
"""Mean and standard deviation of the input by the beginning of the file name, as rembg names its files. All other
networks (u2net, silueta, birefnet, bria-rmbg) use those of ImageNet."""

_DEFAULT_SIDE = 1024
"""Side of the input in pixels, for a network that takes any size."""


def normalized_input(
    image: ImageArray, size: tuple[int, int], mean: Sequence[float] = IMAGENET_MEAN, std: Sequence[float] = IMAGENET_STD
) -> NDArray[Any]:
    """An image (H,W,3) as the float32 input (1,3,h,w) of a network.

    Args:
        mean, std: of RGB values from 0 to 1.
    """
    scaled = (resize(image, size).astype(np.float32) / 255 - np.array(mean, np.float32)) / np.array(std, np.float32)
    return scaled.transpose(2, 0, 1)[None]


class ImageNetwork:
    """Finds the most prominent object in a single image, with an ONNX file.

    Args:
        file: a network with one input (1,3,h,w) whose first output is (1,1,h,w): probabilities, or values before the
            sigmoid.
        graph: of this file; a new one if None.

    Raises:
        GsanetError: the file is no such network.
    """

    def __init__(self, file: Path, graph: Graph | None = None) -> None:
        self._graph = graph or Graph.open(file, thread_count())
        self.device = self._graph.device
        inputs, outputs = self._graph.inputs, self._graph.outputs
        shape = inputs[0].shape
        if len(inputs) != 1 or len(shape) != 4 or shape[1] != 3 or len(outputs[0].shape) != 4:
            raise GsanetError(
                f"{file} does not segment single images: its input must be (1,3,h,w), its output (1,1,h,w)"
            )
        self._input, self._output = inputs[0].name, outputs[0].name
        self._size = tuple(side if isinstance(side, int) else _DEFAULT_SIDE for side in shape[2:])
        name = file.name.lower()
        self._normalization = next((own for start, own in _NORMALIZATIONS.items() if name.startswith(start)), ())

    def __call__(self, image: ImageArray, probability: ProbMap | None = None) -> ProbMap:
        """Probability that a pixel of *image* (H,W,3) belongs to the object, (H,W). It does not use *probability*."""
        values = normalized_input(image, (self._size[0], self._size[1]), *self._normalization)
        output = self._graph.run([self._output], {self._input: values})[0][0, 0]
        if output.min() < 0 or output.max() > 1:
            output = 1 / (1 + np.exp(-output))
        return resize(output.astype(np.float32), (image.shape[0], image.shape[1]))
