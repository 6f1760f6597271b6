"""Quantizes the convolutions of a graph to int8, for processors with int8 instructions (VNNI).

A forward pass is 1.8 times as fast, a whole clip 1.25 to 1.4 times. J&F falls by 0.2 or less.

The graph holds no weights. ONNX Runtime quantizes them per channel when it opens the graph. The graph holds the ranges
of the activations, which are valid only for the weights that they were measured with.
"""

import logging
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.model_files.protobuf import read_metadata, with_weights
from gsanet.runtime.onnx.metadata import INPUTS, KEY, OnnxMetadata
from gsanet.runtime.onnx.weights import fingerprint, initializers
from gsanet.utils.errors import GsanetError

_EXACT = re.compile(r"conv_stem|blocks\.0\.|blocks\.1\.0\.conv_dw|_slots\.|\.heads\.|edges\.picture|edges\.last")
"""Weights that stay in float32. The first layers need all 256 levels of the image. Clusters, nearest neighbors and
slots are chosen by small differences. The last layers write the result."""

_QUANTIZED = ("Clip", "Conv", "Relu")
"""Operators that compute in int8. An activation is free, because it becomes part of the range of the layer before
it."""


def quantize(
    graph: bytes, tensors: Mapping[str, NDArray[Any]], pictures: Iterable[tuple[NDArray[np.uint8], NDArray[np.uint8]]]
) -> bytes:
    """Quantizes a float32 graph without weights to int8. The result fits only the given *tensors*.

    Args:
        tensors: of a checkpoint, by name.
        pictures: RGB and flow images of about a hundred typical frames, (h,w,3) each, with sides that are multiples of
            32. The minimum and maximum of each layer give its range.

    Raises:
        GsanetError: onnx or onnxruntime is not installed.
    """
    try:
        import onnx
        import onnxruntime
        from onnxruntime import quantization
    except ImportError as error:
        raise GsanetError(f'quantizing needs onnx and onnxruntime ({error}): run `pip install ".[export]"`') from None
    info = OnnxMetadata.from_json(read_metadata(graph)[KEY])
    assert info.plan is not None
    with TemporaryDirectory() as folder, _quiet():
        complete, simplified, quantized = (
            Path(folder) / f"{name}.onnx" for name in ("complete", "simplified", "quantized")
        )
        complete.write_bytes(with_weights(graph, initializers(info.plan, tensors), {}))
        # Simplify first. After quantization, separate padding could no longer be merged into its convolution.
        options = onnxruntime.SessionOptions()
        options.graph_optimization_level = onnxruntime.GraphOptimizationLevel.ORT_ENABLE_BASIC
        options.optimized_model_filepath = str(simplified)
        options.log_severity_level = 3
        onnxruntime.InferenceSession(
            str(complete),
            options,
            providers=["CPUExecutionProvider"],
            disabled_optimizers=["ConstantSharing"],  # it would merge equal weights
        )
        nodes = [node for node in onnx.load(simplified).graph.node if node.op_type in _QUANTIZED]
        quantization.quantize_static(
            str(simplified),
            str(quantized),
            _Reader(pictures, info.config.channels),
            quant_format=quantization.QuantFormat.QDQ,
            op_types_to_quantize=list(_QUANTIZED),
            nodes_to_quantize=[
                node.name for node in nodes if node.op_type != "Conv" or not _EXACT.search(node.input[1])
            ],
            per_channel=True,
            activation_type=quantization.QuantType.QUInt8,
            weight_type=quantization.QuantType.QInt8,
            extra_options={"AddQDQPairToWeight": True, "QuantizeBias": False},
        )
        model = onnx.load(quantized)
    weight_names = {name for name, _ in initializers(info.plan, tensors)}
    constants = [tensor for tensor in model.graph.initializer if tensor.name not in weight_names]
    if len(constants) + len(weight_names) != len(model.graph.initializer):
        raise GsanetError(
            "cannot quantize: this onnxruntime renames weights when it simplifies a graph; install another version"
        )
    del model.graph.initializer[:], model.graph.value_info[:]
    model.graph.initializer.extend(constants)
    for node in model.graph.node:
        node.doc_string = ""
    metadata = replace(info, precision="int8", calibrated=fingerprint(tensors))
    return with_weights(model.SerializeToString(), (), {KEY: metadata.to_json()})


class _Reader:
    """Calibration data: one frame at a time, each its own reference."""

    def __init__(self, frames: Iterable[tuple[NDArray[np.uint8], NDArray[np.uint8]]], channels: int) -> None:
        self._frames = iter(frames)
        self._no_references = np.zeros((1, 0, channels, channels), np.float32)

    def get_next(self) -> dict[str, NDArray[Any]] | None:
        pair = next(self._frames, None)
        if pair is None:
            return None
        return dict(zip(INPUTS, (pair[0][None], pair[1][None], self._no_references, self._no_references), strict=True))


@contextmanager
def _quiet() -> Iterator[None]:
    """Silences the advice to simplify the graph first, which is already done."""
    previous_level = logging.root.manager.disable
    logging.disable(logging.WARNING)
    try:
        yield
    finally:
        logging.disable(previous_level)
