"""Extracts the reference encoder of an exported model into its own file, as gsanet 0.1 exported it."""

from collections.abc import Sequence
from typing import Any

import numpy as np

from gsanet.runtime.onnx.metadata import INPUTS, OWN
from gsanet.weights.protobuf import FLOAT, INT64, UINT8, ModelProto, parse_model

_INTEGER, _GRAPH = 2, 5
"""Types of an ``AttributeProto``."""


def reference_encoder(data: bytes, channels: int) -> bytes:
    """Extracts a model that encodes all reference frames in one call.

    Inputs are ``rgb`` and ``flow``, uint8 (R,H,W,3). Outputs are ``references_rgb`` and ``references_flow``, (1,R,C,C).

    Args:
        data: content of the file that :func:`gsanet.runtime.onnx.export.export_onnx` wrote.
        channels: C, from the configuration.
    """
    source = parse_model(data)
    images, features = INPUTS[:2], INPUTS[2:]
    # Scan needs no other version of the operators than the model.
    model = ModelProto(ir_version=10, opset_import=source.opset_import, metadata_props=source.metadata_props)
    graph = model.graph
    graph.name = "references"
    for name in images:
        _add_value(graph.input, name, UINT8, ["references", "height", "width", 3])
        graph.node.add(op_type="Unsqueeze", input=[name, "axis"], output=[f"{name}_each"])
    scan = graph.node.add(op_type="Scan", input=[f"{name}_each" for name in images], output=OWN)
    _extract(source.graph, scan.attribute.add(name="body", type=_GRAPH).g, images, OWN)
    scan.attribute.add(name="num_scan_inputs", type=_INTEGER, i=len(images))
    for name, output in zip(features, OWN, strict=True):
        _add_value(graph.output, name, FLOAT, [1, "references", channels, channels])
        graph.node.add(op_type="Reshape", input=[output, "shape"], output=[name])
    for name, values in (("axis", [1]), ("shape", [1, -1, channels, channels])):
        content = np.array(values, "<i8").tobytes()
        graph.initializer.add(name=name, data_type=INT64, dims=[len(values)], raw_data=content)
    return model.SerializeToString()


def _extract(source: Any, target: Any, inputs: Sequence[str], outputs: Sequence[str]) -> None:
    """Copies the part of the graph *source* that computes *outputs* from *inputs* to the empty graph *target*."""
    needed, nodes = set(outputs), []
    for node in reversed(source.node):  # nodes are sorted: inputs come first
        if not needed.isdisjoint(node.output):
            needed.update(node.input)
            nodes.append(node)
    target.name = "reference"
    target.node.extend(reversed(nodes))
    target.initializer.extend(weight for weight in source.initializer if weight.name in needed)
    target.input.extend(value for value in source.input if value.name in inputs)
    target.output.extend(value for value in source.output if value.name in outputs)


def _add_value(values: Any, name: str, data_type: int, shape: Sequence[int | str]) -> None:
    """Adds an input or output with its type and shape. Text names a variable side."""
    tensor_type = values.add(name=name).type.tensor_type
    tensor_type.elem_type = data_type
    for side in shape:
        tensor_type.shape.dim.add(**{"dim_value" if isinstance(side, int) else "dim_param": side})
