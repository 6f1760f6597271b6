"""Reads metadata of ONNX files and adds weights to them, with Protocol Buffers.

The ``onnx`` package does the same, but it is large and only the export needs it. Protocol Buffers comes with ONNX
Runtime. The messages below have only the fields that gsanet uses. All other fields of a file are kept as they are.
"""

from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from google.protobuf.message import DecodeError
from numpy.typing import NDArray

_PACKAGE = "gsanet.onnx"

_MESSAGES = {
    "ModelProto": {
        "ir_version": (1, "int64"),
        "graph": (7, "GraphProto"),
        "opset_import": (8, "OperatorSetIdProto*"),
        "metadata_props": (14, "StringStringEntryProto*"),
    },
    "GraphProto": {
        "node": (1, "NodeProto*"),
        "name": (2, "string"),
        "initializer": (5, "TensorProto*"),
        "input": (11, "ValueInfoProto*"),
        "output": (12, "ValueInfoProto*"),
        "value_info": (13, "ValueInfoProto*"),
    },
    "NodeProto": {
        "input": (1, "string*"),
        "output": (2, "string*"),
        "name": (3, "string"),
        "op_type": (4, "string"),
        "domain": (7, "string"),
        "attribute": (5, "AttributeProto*"),
    },
    "AttributeProto": {
        "name": (1, "string"),
        "i": (3, "int64"),
        "t": (5, "TensorProto"),
        "g": (6, "GraphProto"),
        "type": (20, "int32"),
    },
    "TensorProto": {
        "dims": (1, "int64*"),
        "data_type": (2, "int32"),
        "name": (8, "string"),
        "raw_data": (9, "bytes"),
        "external_data": (13, "StringStringEntryProto*"),
    },
    "ValueInfoProto": {"name": (1, "string"), "type": (2, "TypeProto")},
    "TypeProto": {"tensor_type": (1, "TensorTypeProto")},
    "TensorTypeProto": {"elem_type": (1, "int32"), "shape": (2, "TensorShapeProto")},
    "TensorShapeProto": {"dim": (1, "DimensionProto*")},
    "DimensionProto": {"dim_value": (1, "int64"), "dim_param": (2, "string")},
    "OperatorSetIdProto": {"domain": (1, "string"), "version": (2, "int64")},
    "StringStringEntryProto": {"key": (1, "string"), "value": (2, "string")},
}
"""Number and type of each field, by message, from ``onnx.proto``. ``*`` marks repeated fields."""

FLOAT, UINT8, INT8, INT64 = 1, 2, 3, 7
"""Data types of a ``TensorProto``."""


def _model_class() -> Any:
    """Message class of a whole file, from :data:`_MESSAGES`."""
    file = descriptor_pb2.FileDescriptorProto(name="gsanet/onnx.proto", package=_PACKAGE, syntax="proto2")
    field_type = descriptor_pb2.FieldDescriptorProto
    for message_name, fields in _MESSAGES.items():
        message = file.message_type.add(name=message_name)
        for name, (number, kind) in fields.items():
            label = field_type.LABEL_REPEATED if kind.endswith("*") else field_type.LABEL_OPTIONAL
            field = message.field.add(name=name, number=number, label=label)
            kind = kind.rstrip("*")
            if kind in _MESSAGES:
                field.type, field.type_name = field_type.TYPE_MESSAGE, f".{_PACKAGE}.{kind}"
            else:
                field.type = getattr(field_type, f"TYPE_{kind.upper()}")
    pool = descriptor_pool.DescriptorPool()  # the onnx package registers its messages in the default pool
    pool.AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(f"{_PACKAGE}.ModelProto"))


ModelProto: Any = _model_class()
"""The whole file. Its methods create all other messages."""


def parse_model(data: bytes) -> Any:
    """The ``ModelProto`` in an ONNX file.

    Raises:
        ValueError: *data* is not an ONNX file.
    """
    try:
        return ModelProto.FromString(data)
    except DecodeError:
        raise ValueError("it is not an ONNX file, or it is truncated") from None


def read_metadata(data: bytes) -> dict[str, str]:
    """Metadata entries of an ONNX file, by key.

    Raises:
        ValueError: *data* is not an ONNX file.
    """
    return {entry.key: entry.value for entry in parse_model(data).metadata_props}


def with_weights(data: bytes, weights: Iterable[tuple[str, NDArray[np.float32]]], metadata: Mapping[str, str]) -> bytes:
    """Adds weights to a graph and replaces its metadata. Returns the whole model.

    Args:
        weights: names and arrays.

    Raises:
        ValueError: *data* is not an ONNX file.
    """
    model = parse_model(data)
    del model.metadata_props[:]
    for key, value in metadata.items():
        model.metadata_props.add(key=key, value=value)
    parts = [model.SerializeToString()]
    for name, array in weights:
        part = ModelProto()
        part.graph.initializer.add(
            name=name, dims=array.shape, data_type=FLOAT, raw_data=np.asarray(array, "<f4").tobytes()
        )
        parts.append(part.SerializeToString())
    # Readers merge messages that follow each other. One message with all weights would need four times the memory.
    return b"".join(parts)
