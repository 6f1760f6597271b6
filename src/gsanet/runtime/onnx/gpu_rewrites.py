"""Rewrites the nodes of a graph that GPU providers refuse or leave to the CPU. The results stay the same.

This happens when a file is opened, so it also serves the exported models of earlier releases.
"""

from collections import Counter
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.model_files.protobuf import FLOAT, INT64, UINT8

_MAX_OUTPUTS = 7
"""Of a node. WebGPU guarantees eight storage buffers for a shader, and the input takes one."""


def rewrite_for_gpus(graph: Any) -> None:
    """Changes a ``GraphProto`` in place. ONNX Runtime sorts the nodes again."""
    editor = _GraphEditor(graph)
    for node in [*graph.node]:
        if rewrite := _REWRITES.get(node.op_type):
            rewrite(editor, node)
    del graph.value_info[:]  # has the old types and shapes


def antialiased_nodes(graph: Any) -> list[str]:
    """Names of the ``Resize`` nodes that WebGPU accepts and cannot run. DINOv2 has one for its position embedding."""
    return [node.name for node in graph.node if (own := _attribute(node, "antialias")) and own.i]


class _GraphEditor:
    """Finds the origin and the uses of each value in a graph."""

    def __init__(self, graph: Any) -> None:
        self.graph = graph
        self.producers = {name: node for node in graph.node for name in node.output}
        self.uses = Counter(name for node in graph.node for name in node.input)
        self.uses.update(value.name for value in graph.output)
        self.types = {value.name: value.type.tensor_type for value in (*graph.input, *graph.value_info)}
        self._constants = {tensor.name: tensor for tensor in graph.initializer}

    def known_integers(self, name: str) -> list[int]:
        """The constant entries of a vector, such as a shape."""
        if name in self._constants and self._constants[name].data_type == INT64:
            return np.frombuffer(self._constants[name].raw_data, "<i8").tolist()
        node = self.producers.get(name)
        parts = node.input if node is not None and node.op_type == "Concat" else ()
        return [value for part in parts for value in self.known_integers(part)]

    def sole_producer(self, name: str, *op_types: str) -> Any:
        """The node behind a value that has one use, if it has one of the *op_types*. Otherwise None."""
        node = self.producers.get(name)
        return node if node is not None and node.op_type in op_types and self.uses[name] == 1 else None

    def add_constant(self, name: str, values: NDArray[Any]) -> str:
        """Adds an array of float32 or int64, and returns its *name*."""
        data_type = FLOAT if values.dtype == np.float32 else INT64
        self.graph.initializer.add(name=name, dims=values.shape, data_type=data_type, raw_data=values.tobytes())
        return name


def _attribute(node: Any, name: str) -> Any:
    return next((attribute for attribute in node.attribute if attribute.name == name), None)


def _clear_allowzero(editor: _GraphEditor, reshape: Any) -> None:
    """DirectML cannot resolve a -1 with ``allowzero``. ONNX forbids a 0 in such a shape, so it has no effect."""
    if (allowzero := _attribute(reshape, "allowzero")) and -1 in editor.known_integers(reshape.input[1]):
        allowzero.i = 0


def _split_into_slices(editor: _GraphEditor, split: Any) -> None:
    """Replaces a ``Split`` into many equal parts."""
    count, axis, value = _attribute(split, "num_outputs"), _attribute(split, "axis"), editor.types.get(split.input[0])
    if not (count and axis and value) or count.i <= _MAX_OUTPUTS:
        return
    if step := -(-value.shape.dim[axis.i].dim_value // count.i):
        for number, output in enumerate(split.output):
            limits = {"start": number * step, "end": (number + 1) * step, "axis": axis.i}
            names = [editor.add_constant(f"{output}_{key}", np.array([own], np.int64)) for key, own in limits.items()]
            editor.graph.node.add(op_type="Slice", input=[split.input[0], *names], output=[output])
        editor.graph.node.remove(split)


def _keep_dims_of_argmin(editor: _GraphEditor, unsqueeze: Any) -> None:
    """WebGPU has no ``Unsqueeze`` and no ``Shape`` for int64, so each iteration of k-means would wait for the CPU."""
    argmin = editor.sole_producer(unsqueeze.input[0], "ArgMin")
    if argmin is None:
        return
    axis, keepdims = _attribute(argmin, "axis"), _attribute(argmin, "keepdims")
    if axis and keepdims and not keepdims.i and editor.known_integers(unsqueeze.input[-1]) == [axis.i]:
        keepdims.i, argmin.output[0] = 1, unsqueeze.output[0]
        same_shape = f"{argmin.output[0]}_slice"
        limits = [editor.add_constant(f"{same_shape}_{limit}", np.array([limit], np.int64)) for limit in (0, 1)]
        unsqueeze.op_type, unsqueeze.output[0] = "Slice", same_shape
        unsqueeze.input[:] = [argmin.input[0], *limits, unsqueeze.input[1]]
        for node in editor.graph.node:
            if node.op_type == "Shape" and node.input[0] == argmin.output[0]:
                node.input[0] = same_shape


def _expand_constant(editor: _GraphEditor, node: Any) -> None:
    """WebGPU has ``Expand``, but no ``ConstantOfShape``."""
    value = _attribute(node, "value")
    if value and value.t.data_type == FLOAT and value.t.raw_data:
        scalar = np.frombuffer(value.t.raw_data, np.float32).reshape(())
        node.op_type, node.input[:] = "Expand", [editor.add_constant(f"{node.output[0]}_value", scalar), node.input[0]]
        del node.attribute[:]


def _cast_image_first(editor: _GraphEditor, cast: Any) -> None:
    """WebGPU cannot transpose uint8, so the ``Cast`` of an image moves before such nodes."""
    chain = [cast]
    while earlier := editor.sole_producer(chain[-1].input[0], "Reshape", "Transpose"):
        chain.append(earlier)
    image = chain[-1].input[0]
    if len(chain) > 1 and image in editor.types and editor.types[image].elem_type == UINT8:
        between, result = cast.input[0], cast.output[0]
        chain[-1].input[0], chain[1].output[0] = between, result
        cast.input[0], cast.output[0] = image, between


_REWRITES = {
    "Reshape": _clear_allowzero,
    "Split": _split_into_slices,
    "Unsqueeze": _keep_dims_of_argmin,
    "ConstantOfShape": _expand_constant,
    "Cast": _cast_image_first,
}
