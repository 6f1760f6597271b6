"""Runs the linear layers of the packaged DINOv2 encoder in 8 bits, on a CPU.

Its file stores their weights in 8 bits, and converts them to float32. Here, ONNX Runtime rounds the inputs of these
layers instead, with one scale for each image. GPUs have no such operator.
"""

import numpy as np

from gsanet.runtime.onnx.protobuf import UINT8, parse_model

_IN_FLOAT32 = (2, 3, 11)
"""Numbers of the linear layers whose inputs have large outliers. They cause half of the error of the features."""


def multiply_in_int8(encoder: bytes, *, signed: bool) -> bytes:
    """Converts the content of the encoder's file.

    Args:
        signed: whether the weights stay signed, which is faster. Without VNNI, x86 processors overflow then. The result
            is the same with unsigned weights.
    """
    model = parse_model(encoder)
    graph = model.graph
    constants = {tensor.name: tensor for tensor in graph.initializer}
    producers = {node.output[0]: node for node in graph.node}
    layers = [
        (node, scaling, producers[scaling.input[0]])
        for node in graph.node
        if node.op_type == "MatMul" and (scaling := producers[node.input[1]]).input[-1].endswith("_scale")
    ]
    model.opset_import.add(domain="com.microsoft", version=1)
    if not signed:
        graph.initializer.add(name="zero_point", data_type=UINT8, raw_data=bytes([128]))
    for number, (node, scaling, cast) in enumerate(layers):
        if number in _IN_FLOAT32:
            continue
        weights, scales = constants[cast.input[0]], constants[scaling.input[1]]
        del scales.dims[0]  # (1,N) -> (N,)
        node.op_type, node.domain = "DynamicQuantizeMatMul", "com.microsoft"
        node.input[1:] = [weights.name, scales.name]
        if not signed:
            weights.data_type, weights.raw_data = UINT8, (np.frombuffer(weights.raw_data, np.uint8) ^ 128).tobytes()
            node.input.append("zero_point")
        graph.node.remove(scaling)
        graph.node.remove(cast)
    del graph.value_info[:]  # has the old types and shapes
    return model.SerializeToString()
