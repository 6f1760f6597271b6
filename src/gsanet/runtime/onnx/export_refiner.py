"""Exports the network that corrects masks to ONNX files, for :mod:`gsanet.segment.networks.dino_tracker`."""

import json
from pathlib import Path
from typing import Any

import numpy as np
import torch

from gsanet.migrations.tracker import encoder_file
from gsanet.model.input_size import REFINER_MULTIPLE
from gsanet.model.mask_refiner import PATCH, MaskRefiner
from gsanet.model.refiner_task import DETECTED_INPUT, TASK_INPUT, Task
from gsanet.model_files.checkpoint import load_any
from gsanet.model_files.onnx_constants import ENCODER_PREFIX, REFINER_WEIGHTS_KEY, packaged_encoder_names
from gsanet.runtime.onnx.metadata import (
    ENCODER_INPUTS,
    PROBABILITY,
    REFINER_INPUTS,
    REFINER_KEY,
)
from gsanet.runtime.onnx.trace import MOST, export_module, require_exporter
from gsanet.runtime.onnx.weights import match_weights
from gsanet.runtime.torch_refiner import ImageEncoder, MaskDecoder, fold_refiner
from gsanet.utils.files import atomic_write


def export_refiner(weights: Path, file: Path) -> Path:
    """Exports the model in *weights* to *file*, and its encoder to a file beside it.

    Weights are stored in 8 bits. All computations are in float32.
    """
    require_exporter()
    model = load_any(weights)
    assert isinstance(model, MaskRefiner)
    fold_refiner(model)
    (rgb, *_), (size, *_) = decoder_inputs(model)
    merged = torch.arange(rgb.shape[1] * rgb.shape[2] // PATCH**2).reshape(-1, 4)
    tokens = {0: torch.export.Dim("tokens", min=2, max=2**20)}
    encoder = export_module(ImageEncoder(model), (rgb, merged), (size, tokens), ENCODER_INPUTS, ["features"])
    decoder = _trace_decoder(model, _store_weights(encoder.graph, model, of_encoder=True))
    if beside := encoder_file(file):
        save_graph(encoder, beside)
    save_graph(decoder, file)
    return file


def export_decoder(model: MaskRefiner, file: Path) -> None:
    """Like :func:`export_refiner`, for a *model* that was trained on the packaged encoder. It writes no encoder."""
    require_exporter()
    fold_refiner(model)
    save_graph(_trace_decoder(model, packaged_encoder_names()), file)


def save_graph(traced: Any, file: Path) -> None:
    """Writes a model of ``onnx_ir``."""
    import onnx_ir as ir

    with atomic_write(file, parents=True) as temp_path:
        ir.save(traced, temp_path)


def _trace_decoder(model: MaskRefiner, encoder_names: dict[str, str]) -> Any:
    """The decoder as a model of ``onnx_ir``. Its metadata also names the constants of its encoder."""
    import onnx_ir as ir

    example, sizes = decoder_inputs(model)
    defaults = {TASK_INPUT: torch.tensor([Task.OBJECT]), DETECTED_INPUT: torch.zeros(1, 5, 7)}
    any_size = {axis: torch.export.Dim(f"detected_{axis}", min=2, max=2**14) for axis in (1, 2)}
    example, sizes = (*example, *defaults.values()), (*sizes, {}, any_size)
    decoder = export_module(MaskDecoder(model), example, sizes, (*REFINER_INPUTS, *defaults), [PROBABILITY, "scores"])
    names = encoder_names | _store_weights(decoder.graph, model, of_encoder=False)
    # An input with an initializer is optional, so callers that know no tasks can run the file.
    for value in decoder.graph.inputs[len(REFINER_INPUTS) :]:
        value.const_value = ir.tensor(defaults[value.name].numpy())
        decoder.graph.register_initializer(value)
    decoder.metadata_props[REFINER_KEY] = json.dumps(model.config.to_dict())
    decoder.metadata_props[REFINER_WEIGHTS_KEY] = json.dumps(names)
    return decoder


def _store_weights(graph: Any, model: MaskRefiner, *, of_encoder: bool) -> dict[str, str]:
    """Stores all weights of one part of the *model* in its *graph*. Returns the name of the constant of each."""
    import onnx_ir as ir

    constants = {value.name: value.const_value.numpy() for value in graph.initializers.values()}
    state = model.state_dict()
    own = {name: value.numpy() for name, value in state.items() if name.startswith(ENCODER_PREFIX) == of_encoder}
    names = match_weights(own, constants)
    store_in_8_bits(graph)
    for name in sorted(own.keys() - names.keys()):  # the exporter has split it, or only training uses it
        graph.register_initializer(ir.val(name, const_value=ir.tensor(own[name])))
        names[name] = name
    return names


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
