"""Traces a network with ``torch.export`` and simplifies the graph. Sizes are dynamic, and weights are left out."""

import logging
import warnings
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from importlib import util
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn

from gsanet.model.config import PACKAGED_DINOV2
from gsanet.model.input_size import MULTIPLE
from gsanet.model.network import GSANet
from gsanet.model_files.onnx_constants import TRANSPOSED
from gsanet.model_files.protobuf import with_weights
from gsanet.model_files.state_dict import is_batch_counter
from gsanet.runtime.onnx.export_module import ExportModule
from gsanet.runtime.onnx.metadata import (
    FEATURES,
    INPUTS,
    KEY,
    OWN,
    PROBABILITY,
    VOTE_INPUTS,
    VOTE_OWN,
    OnnxMetadata,
    WeightMapping,
    reference_names,
)
from gsanet.runtime.onnx.session import OnnxReferences, OnnxSession
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.extras import install_hint
from gsanet.utils.version import __version__

OPSET = 18
"""ONNX operator set. PyTorch's exporter writes it without conversion, and runtimes support it since 2023."""

MOST = {"height": 8192, "width": 8192, "references": 256}
"""Maximum sizes for which the exporter checks the graph. The graph itself has no such limit."""

_PREFIX = "model."
"""Prefix of weight names: the network is an attribute of :class:`ExportModule`."""

_EXAMPLE = ((6 * MULTIPLE, 8 * MULTIPLE), 3)
"""Size (H,W) and number of references of the traced example. The exporter would treat equal numbers as one size."""

LIMIT = 1e-3
"""Maximum mean difference from PyTorch, measured as 1e-7. It applies to the probability, and to the reference
features relative to their mean absolute value. Single pixels may differ more, if rounding selects another cluster or
neighbor."""

_CHECKED = ((96, 160), 2)
"""Size (H,W) and number of references for the comparison. The traced example has others."""


def trace_graph(model: GSANet) -> bytes:
    """Traces the graph of *model*, and compares its results in ONNX Runtime with PyTorch's.

    The graph does not depend on the weights, but the comparison needs trained ones. With random weights, rounding
    decides clusters and neighbors.

    Raises:
        GsanetError: onnx is not installed, PyTorch cannot export the model, or the results differ.
    """
    require_exporter()
    if not model.config.slot_attention:
        raise GsanetError("models without slot attention cannot be exported")
    if model.config.frozen_encoders not in ((), (PACKAGED_DINOV2,)):
        raise GsanetError("downloaded frozen encoders cannot be exported to ONNX: run them with the runtime torch")
    traced = ExportModule(model)
    graph, plan = trace(traced, set(arrays_of(model)))
    versions = {"gsanet": __version__, "torch": torch.__version__}
    graph = with_weights(graph, (), {KEY: OnnxMetadata(model.config, plan, versions=versions).to_json()})
    _compare(model, traced, graph)
    return graph


def arrays_of(model: GSANet) -> dict[str, np.ndarray]:
    """Tensors of *model* by name, as in its checkpoint, and those of its frozen encoders."""
    return {name: own.detach().cpu().numpy() for name, own in model.state_dict().items() if not is_batch_counter(name)}


def _compare(model: GSANet, traced: ExportModule, graph: bytes) -> None:
    rgb, flow, *features = traced.example(*_CHECKED)
    network = OnnxSession(graph, arrays_of(model))
    with torch.inference_mode():
        expected = {name: tensor.numpy() for name, tensor in traced(rgb, flow, *features).items()}
    outputs = network.step(rgb[0].numpy(), flow[0].numpy(), OnnxReferences(tensor.numpy() for tensor in features))
    own = network.references(rgb.numpy(), flow.numpy())
    results = {PROBABILITY: outputs[PROBABILITY][None], **dict(zip(OWN, own[:2], strict=True))}
    for name, value in results.items():
        scale = 1.0 if name == PROBABILITY else max(float(np.abs(expected[name]).mean()), 1e-12)
        difference = float(np.abs(value - expected[name]).mean()) / scale
        if not difference <= LIMIT:  # also true for NaN
            raise GsanetError(
                f"the exported graph gives other results than PyTorch ({name} differs by {difference:.2g} on average, "
                f"{LIMIT:g} is allowed): no file was written"
            )


def trace(graph: ExportModule, checkpoint: set[str]) -> tuple[bytes, WeightMapping]:
    """Traces *graph*. Returns the ONNX file without weights and metadata, and the mapping for its weights.

    Args:
        checkpoint: tensor names of a checkpoint. Other constants stay in the graph.

    Raises:
        GsanetError: PyTorch cannot export the model.
    """
    import onnx_ir
    from onnxscript import optimizer

    with quiet_exporter():
        dims = {name: torch.export.Dim(name, min=2, max=max_size // MULTIPLE) for name, max_size in MOST.items()}
        image = {1: MULTIPLE * dims["height"], 2: MULTIPLE * dims["width"]}
        features = {1: torch.export.Dim("references", min=1, max=MOST["references"])}
        # With a size of their own, the frame's own map does not depend on the shape of the voters.
        voters = {1: torch.export.Dim("voters", min=1, max=MOST["references"]), 2: torch.export.Dim("cells", min=16)}
        example, references = graph.example(*_EXAMPLE), reference_names(graph.model.config)
        sizes = (image, image, features, features, voters, voters)[: len(example)]
        with torch.no_grad():
            outputs = list(graph(*example))
        model = export_module(graph, example, sizes, [*INPUTS[:2], *references], outputs, optimize=False)
        weights = {f"{_PREFIX}{name}" for name in graph.model.state_dict()}
        # Only the optimizations that ONNX Runtime lacks. This takes a tenth of the time of all.
        optimizer.fold_constants(model, should_fold=lambda node: None if _free_of(node, weights) else False)
        _transpose_once(model, weights)
        for name, default in references.items():
            _or_own(model, name, default)
        _share_constants(model, weights)
        optimizer.remove_unused_nodes(model)
    if outputs[-1] == FEATURES:
        model.graph.outputs.pop()
    for value in list(model.graph.initializers.values()):
        if value.name in weights or value.name.endswith(TRANSPOSED):
            value.name = value.name.removeprefix(_PREFIX)
    _name_sizes(model)
    names = set(model.graph.initializers)
    folded = {conv: norm for conv, norm in graph.folded.items() if f"{conv}.weight" in names}
    folded_names = {f"{conv}.{kind}" for conv in folded for kind in ("weight", "bias")}
    taken = [name for name in sorted(names - folded_names) if name.removesuffix(TRANSPOSED) in checkpoint]
    proto = onnx_ir.to_proto(model)
    constants = [tensor for tensor in proto.graph.initializer if tensor.name not in {*taken, *folded_names}]
    del proto.graph.initializer[:]
    proto.graph.initializer.extend(constants)
    return proto.SerializeToString(), WeightMapping(tuple(taken), folded)


def export_module(
    module: nn.Module,
    example: tuple[Tensor, ...],
    sizes: tuple[dict[int, Any], ...],
    inputs: Sequence[str],
    outputs: Sequence[str],
    *,
    optimize: bool = True,
) -> Any:
    """Exports a module to an ``onnx_ir`` model.

    Args:
        sizes: dynamic sizes of each input, by dimension.
        inputs: their names.

    Raises:
        GsanetError: PyTorch cannot export the module.
    """
    try:
        with torch.no_grad(), quiet_exporter():
            program = torch.onnx.export(
                module, example, dynamo=True, dynamic_shapes=sizes, input_names=list(inputs),
                output_names=list(outputs), opset_version=OPSET, external_data=False, optimize=optimize, verbose=False,
            )  # fmt: skip
    except Exception as error:  # tracing and conversion raise many types of errors
        raise GsanetError(
            f"PyTorch {torch.__version__} cannot export this model ({type(error).__name__}: {error_reason(error)})"
        ) from None
    assert program is not None  # only the old exporter returns None
    for node in program.model.graph.all_nodes():
        node.metadata_props.clear()  # source locations, which are larger than the node
        node.doc_string = None
    return program.model


def _free_of(node: Any, weights: set[str]) -> bool:
    """Whether a node may be folded. Folded weights would lose their names, but their shapes may be folded."""
    return node.op_type == "Shape" or not any(value is not None and value.name in weights for value in node.inputs)


def _transpose_once(model: Any, weights: set[str]) -> None:
    """Replaces ``Transpose`` nodes of weights by transposed weights.

    ONNX Runtime does the same, but gives them other names, which ``train_networks/quantize.py`` does not find.
    """
    import onnx_ir as ir

    graph = model.graph
    for node in list(graph):
        source = node.inputs[0] if node.inputs else None
        if node.op_type != "Transpose" or source is None or source.name not in weights:
            continue
        tensor = source.const_value
        assert tensor is not None
        if len(tensor.shape) != 2:
            continue
        name = source.name + TRANSPOSED
        transposed = graph.initializers.get(name)
        if transposed is None:
            transposed = ir.val(name, const_value=ir.tensor(np.ascontiguousarray(tensor.numpy().T), name=name))
            graph.register_initializer(transposed)
        ir.convenience.replace_all_uses_with(node.outputs[0], transposed)
        graph.remove(node, safe=True)


def _or_own(model: Any, name: str, default: str) -> None:
    """Uses the output *default* as references if the input *name* has none."""
    import onnx_ir as ir

    graph = model.graph
    references = next(value for value in graph.inputs if value.name == name)
    own_features = next(value for value in graph.outputs if value.name == default)
    users = list(references.uses())
    tape = ir.tape.Tape()
    zero, one = (
        tape.initializer(ir.tensor([number], dtype=ir.DataType.INT64), name=f"{name}_{number}") for number in (0, 1)
    )
    count = tape.op("Shape", [references], {"start": 1, "end": 2})
    length = tape.op("Max", [count, one])
    joined = tape.op("Concat", [references, own_features], {"axis": 1})
    selected = tape.op("Slice", [joined, zero, length, one])
    for node, index in users:
        node.replace_input_with(index, selected)
    for value in (zero, one):
        graph.register_initializer(value)
    graph.extend(tape.nodes)
    graph.sort()


def _share_constants(model: Any, weights: set[str]) -> None:
    """Merges equal constants and common subexpressions. The file then opens a third faster."""
    from onnx_ir.passes import common

    graph = model.graph
    common.LiftConstantsToInitializersPass(lift_all_constants=True, size_limit=0)(model)
    first_values: dict[Any, Any] = {}
    for value in list(graph.initializers.values()):
        # Equal weights stay separate: in another checkpoint they may differ.
        if value.name not in weights and not value.name.endswith(TRANSPOSED):
            tensor = value.const_value
            first = first_values.setdefault((tensor.dtype, tuple(tensor.shape), tensor.tobytes()), value)
            if first is not value:
                value.replace_all_uses_with(first)
                graph.initializers.pop(value.name)
    common.CommonSubexpressionEliminationPass()(model)


def _name_sizes(model: Any) -> None:
    """Names the dynamic dimensions (``height``, ``width``), which the exporter only numbers."""
    import onnx_ir as ir

    for value in model.graph.inputs[:2]:
        value.shape = ir.Shape([1, "height", "width", 3])
    for value in model.graph.inputs[2:]:
        sizes = ("voters", "cells") if value.name in VOTE_INPUTS else ("references", value.shape[2])
        value.shape = ir.Shape([1, *sizes, value.shape[3]])
    for value in model.graph.outputs:
        if value.name in VOTE_OWN:
            value.shape = ir.Shape([1, 1, "cells", value.shape[3]])
        elif len(value.shape) == 3:
            divisor = "" if value.name == PROBABILITY else "/16"
            value.shape = ir.Shape([1, f"height{divisor}", f"width{divisor}"])
    for value in (value for node in model.graph for value in node.outputs):
        if not value.is_graph_output():
            value.shape = None  # the runtime infers these shapes


def require_exporter() -> None:
    """Checks that PyTorch's exporter can run.

    Raises:
        GsanetError: onnx is not installed.
    """
    missing = [name for name in ("onnx", "onnxscript") if not util.find_spec(name)]
    if missing:
        raise GsanetError(f"exporting needs {' and '.join(missing)}: {install_hint('export')}")


@contextmanager
def quiet_exporter() -> Iterator[None]:
    """Silences the exporter's logs and warnings, which are for its developers."""
    loggers = [logging.getLogger(name) for name in ("torch.onnx", "onnxscript", "onnx_ir", "torch.export")]
    levels = [logger.level for logger in loggers]
    for logger in loggers:
        logger.setLevel(logging.ERROR)
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            yield
    finally:
        for logger, level in zip(loggers, levels, strict=True):
            logger.setLevel(level)
