"""Exports the network that corrects masks to ONNX files, for :mod:`gsanet.segment.networks.mask_network`."""

import json
from pathlib import Path
from typing import Any

import numpy as np
import torch

from gsanet.model.input_size import REFINER_MULTIPLE
from gsanet.model.mask_refiner import PATCH, MaskRefiner
from gsanet.runtime.onnx.metadata import (
    ENCODER_INPUTS,
    PROBABILITY,
    REFINER_INPUTS,
    REFINER_KEY,
    REFINER_WEIGHTS_KEY,
    part_file,
)
from gsanet.runtime.onnx.trace import MOST, export_module, require_exporter
from gsanet.runtime.onnx.weights import match_weights
from gsanet.runtime.torch_refiner import ImageEncoder, MaskDecoder, fold_refiner
from gsanet.utils.files import atomic_write
from gsanet.weights.checkpoint import load_any


def export_refiner(weights: Path, file: Path) -> Path:
    """Exports the model in *weights* to *file*, and its encoder to a file beside it.

    Weights are stored in 8 bits. All computations are in float32. Weights for clicks (:func:`part_file`) get no
    encoder: they use that of the other weights.
    """
    require_exporter()
    import onnx_ir as ir

    model = load_any(weights)
    assert isinstance(model, MaskRefiner)
    fold_refiner(model)
    example, sizes = decoder_inputs(model)
    rgb = example[0]
    merged = torch.arange(rgb.shape[1] * rgb.shape[2] // PATCH**2).reshape(-1, 4)
    tokens = {0: torch.export.Dim("tokens", min=2, max=2**20)}
    encoder = export_module(ImageEncoder(model), (rgb, merged), (sizes[0], tokens), ENCODER_INPUTS, ["features"])
    decoder = export_module(MaskDecoder(model), example, sizes, REFINER_INPUTS, [PROBABILITY, "scores"])
    tensors = {name: tensor.numpy() for name, tensor in model.state_dict().items()}
    names: dict[str, str] = {}
    for graph, in_encoder in ((encoder.graph, True), (decoder.graph, False)):
        constants = {value.name: value.const_value.numpy() for value in graph.initializers.values()}
        own = {name: array for name, array in tensors.items() if name.startswith("backbone.") == in_encoder}
        names |= match_weights(own, constants)
        store_in_8_bits(graph)
        for name in own.keys() - names.keys():  # the exporter has split it, or removed it because only training uses it
            graph.register_initializer(ir.val(name, const_value=ir.tensor(own[name])))
            names[name] = name
    decoder.metadata_props[REFINER_KEY] = json.dumps(model.config.to_dict())
    decoder.metadata_props[REFINER_WEIGHTS_KEY] = json.dumps(names)
    for_clicks = file == part_file(file.with_suffix(""), "clicks")
    for traced, path in [(decoder, file)] if for_clicks else [(encoder, part_file(file, "encoder")), (decoder, file)]:
        with atomic_write(path, parents=True) as temp_path:
            ir.save(traced, temp_path)
    return file


def decoder_inputs(model: MaskRefiner) -> tuple[tuple[torch.Tensor, ...], tuple[dict[int, Any], ...]]:
    """Examples of :data:`REFINER_INPUTS`, and the dynamic axes of each one."""
    height, width = (torch.export.Dim(axis, min=3, max=MOST[axis] // REFINER_MULTIPLE) for axis in ("height", "width"))
    image = {1: REFINER_MULTIPLE * height, 2: REFINER_MULTIPLE * width}
    patch = {1: REFINER_MULTIPLE // PATCH * height, 2: REFINER_MULTIPLE // PATCH * width}
    earlier = {1: torch.export.Dim("memory", min=2, max=2**20)}
    size, channels = (12 * PATCH, 16 * PATCH), model.key.in_features
    inputs = (
        (torch.zeros(1, *size, 3, dtype=torch.uint8), image),
        (torch.zeros(1, *size), image),
        (torch.zeros(1, *size), image),  # the exporter would join inputs that are the same tensor
        (torch.zeros(1, 12, 16, 2 * channels), patch),
        (torch.zeros(1, 50, channels), earlier),
        (torch.zeros(1, 50, 4), earlier),
    )
    example, sizes = zip(*inputs, strict=True)
    return example, sizes


def store_in_8_bits(graph: Any) -> None:
    """Stores large weights as int8 with a scale per channel. ONNX Runtime converts them when it opens the file."""
    import onnx_ir as ir

    tape = ir.tape.Tape()
    for value in list(graph.initializers.values()):
        array = value.const_value.numpy()
        if array.dtype != np.float32 or array.ndim < 2 or array.size < 4096:
            continue
        # Each output channel has its own scale: the last axis of a matrix, which the exporter has transposed for
        # `MatMul`, or the first axis of a convolution.
        axes = tuple(range(array.ndim - 1)) if array.ndim <= 3 else tuple(range(1, array.ndim))
        scale = np.maximum(np.abs(array).max(axes, keepdims=True) / 127, np.float32(1e-12))
        integers = np.round(array / scale).astype(np.int8)
        inputs = []
        for name, constant in ((f"{value.name}_int8", integers), (f"{value.name}_scale", scale.astype(np.float32))):
            inputs.append(ir.val(name, const_value=ir.tensor(constant)))
            graph.register_initializer(inputs[-1])
        number = tape.op("Cast", inputs[:1], {"to": ir.DataType.FLOAT})
        ir.convenience.replace_all_uses_with(value, tape.op("Mul", [number, inputs[1]]))
        graph.initializers.pop(value.name)
    graph.extend(tape.nodes)
    graph.sort()
