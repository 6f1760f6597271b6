"""Splits the graph of a GSA-Net after its frozen DINOv2. The rest can then take the features of the detector.

ONNX Runtime cannot replace an inner value of a graph, and would load DINOv2 even if no output needed it.
"""

from collections.abc import Collection
from dataclasses import replace
from typing import Any

from gsanet.model_files.protobuf import FLOAT, parse_model, read_metadata, with_weights
from gsanet.runtime.onnx.metadata import FEATURES, INPUTS, KEY, OnnxMetadata, WeightMapping


def encoder_graph(graph: bytes) -> bytes:
    """The part of a *graph* without weights that computes :data:`FEATURES` from the RGB image."""
    model = parse_model(graph)
    del model.graph.input[1:], model.graph.output[:]
    _declare_features(model.graph.output)
    return _prune(model, {INPUTS[0]}, graph)


def graph_after_encoder(graph: bytes) -> bytes:
    """The other part. It has :data:`FEATURES` as a further input."""
    model = parse_model(graph)
    _declare_features(model.graph.input)
    return _prune(model, {value.name for value in model.graph.input}, graph)


def _declare_features(values: Any) -> None:
    values.add(name=FEATURES).type.tensor_type.elem_type = FLOAT


def _prune(model: Any, inputs: Collection[str], whole: bytes) -> bytes:
    """Removes the nodes and weights that do not lie between the *inputs* and the outputs of a *model*."""
    graph = model.graph
    needed = {value.name for value in graph.output}
    for index in reversed(range(len(graph.node))):  # each node precedes those that read its outputs
        node = graph.node[index]
        if any(name in needed and name not in inputs for name in node.output):
            needed.update(filter(None, node.input))
        else:
            del graph.node[index]
    for index in reversed(range(len(graph.initializer))):
        if graph.initializer[index].name not in needed:
            del graph.initializer[index]
    del graph.value_info[:]
    info = OnnxMetadata.from_json(read_metadata(whole)[KEY])
    assert info.plan is not None
    taken = [name for name in info.plan.taken if name in needed]
    folded = {conv: norm for conv, norm in info.plan.folded.items() if f"{conv}.weight" in needed}
    info = replace(info, plan=WeightMapping(taken, folded))
    return with_weights(model.SerializeToString(), (), {KEY: info.to_json()})
