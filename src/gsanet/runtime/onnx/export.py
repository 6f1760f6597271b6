"""Exports a network to an ONNX file. Networks with a packaged graph need no PyTorch."""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from numpy.typing import NDArray

from gsanet.model_files.fine_tuning import MASK_HEAD, chooses_object, file_chooses_object
from gsanet.model_files.header import read_header
from gsanet.model_files.protobuf import read_metadata
from gsanet.runtime.onnx.metadata import KEY, ModelCardInfo, OnnxMetadata, packaged_graph
from gsanet.runtime.onnx.weights import add_weights, read_arrays
from gsanet.utils.files import atomic_write

if TYPE_CHECKING:
    from gsanet.model.network import GSANet


def export_weights(weights: Path, file: Path, facts: ModelCardInfo | None = None) -> Path:
    """Exports the video model in *weights* to one ONNX file. It accepts any image size and any number of references.

    Args:
        weights: weights file of gsanet, or a checkpoint of the published code. A model that corrects masks becomes a
            file for ``gsanet segment --refine``.
        facts: stored in the file's metadata.

    Raises:
        GsanetError: *weights* hold no video model; or see :func:`export_onnx`.
    """
    if weights.suffix == ".safetensors":
        if read_header(weights)[0] == "refiner":
            from gsanet.runtime.onnx.export_refiner import export_refiner

            return export_refiner(weights, file)
        config, tensors = read_arrays(weights)
        graph, chooses = packaged_graph(config) or _trace_file(weights), file_chooses_object(weights)
        return _write(graph, tensors, file, config=config, facts=facts or ModelCardInfo(), chooses_object=chooses)
    from gsanet.model_files.checkpoint import load_model

    return export_onnx(load_model(weights), file, facts)


def _trace_file(weights: Path) -> bytes:
    from gsanet.model_files.checkpoint import load_model
    from gsanet.runtime.onnx.trace import trace_graph

    return trace_graph(load_model(weights))


def export_onnx(model: GSANet, file: Path, facts: ModelCardInfo | None = None) -> Path:
    """Exports a model in memory, in float32 on the CPU. See :func:`export_weights`.

    Raises:
        GsanetError: the file cannot be written, and none is left; or see
            :func:`gsanet.runtime.onnx.trace.trace_graph`.
    """
    from gsanet.runtime.onnx.trace import arrays_of, trace_graph

    graph = packaged_graph(model.config) or trace_graph(model)
    tensors = arrays_of(model)
    chooses = chooses_object(tensors[MASK_HEAD])
    return _write(graph, tensors, file, config=model.config, facts=facts or ModelCardInfo(), chooses_object=chooses)


def _write(graph: bytes, tensors: Mapping[str, NDArray[Any]], file: Path, **metadata: Any) -> Path:
    """Writes a *graph* with its *tensors*. *metadata* are fields of :class:`OnnxMetadata`."""
    info = replace(OnnxMetadata.from_json(read_metadata(graph)[KEY]), **metadata)
    data = add_weights(graph, info, tensors)
    with atomic_write(file, parents=True) as temp_path:
        temp_path.write_bytes(data)
    return file
