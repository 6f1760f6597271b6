"""Runs the linear layers of the packaged DINOv2 encoder in 8 bits, on a CPU.

Its file stores their weights in 8 bits, and converts them to float32. Here, ONNX Runtime rounds the inputs of these
layers instead, with one scale for each image. GPUs have no such operator.
"""

import numpy as np

from gsanet.model_files.protobuf import parse_model

_IN_FLOAT32 = (2, 3, 11)
"""Numbers of the linear layers whose inputs have large outliers. They cause half of the error of the features."""


def multiply_in_int8(encoder: bytes) -> bytes:
    """Converts the content of the encoder's file."""
    model = parse_model(encoder)
    graph = model.graph
    constants = {tensor.name: tensor for tensor in graph.initializer}
    producers = {node.output[0]: node for node in graph.node}
    consumers = {name: node for node in graph.node for name in node.input}
    layers = [
        (node, scaling, producers[scaling.input[0]])
        for node in graph.node
        if node.op_type == "MatMul" and (scaling := producers[node.input[1]]).input[-1].endswith("_scale")
    ]
    model.opset_import.add(domain="com.microsoft", version=1)
    for number, (node, scaling, cast) in enumerate(layers):
        if number in _IN_FLOAT32:
            continue
        weights, scales, add = constants[cast.input[0]], constants[scaling.input[1]], consumers[node.output[0]]
        values = np.frombuffer(weights.raw_data, np.int8).reshape(weights.dims).astype(np.int16)
        # Without VNNI, x86 processors add two products in 16 bits. Smaller weights keep this sum from saturating.
        factors = np.minimum(1, 127 / np.abs(values[::2] + values[1::2]).max(0)).astype(np.float32)
        weights.raw_data = np.rint(values * factors).astype(np.int8).tobytes()
        scales.raw_data = (np.frombuffer(scales.raw_data, np.float32) / factors).tobytes()
        del scales.dims[0]  # (1,N) -> (N,)
        node.op_type, node.domain = "DynamicQuantizeMatMul", "com.microsoft"
        node.input[1:], node.output[0] = [weights.name, scales.name, "", add.input[1]], add.output[0]
        for replaced in (scaling, cast, add):
            graph.node.remove(replaced)
    del graph.value_info[:]  # has the old types and shapes
    return model.SerializeToString()
