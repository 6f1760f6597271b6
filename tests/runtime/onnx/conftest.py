"""The tiny model's ONNX graph. Tracing it takes half a minute, so it is kept in pytest's cache folder."""

import hashlib
from importlib import metadata
from pathlib import Path

import pytest

import gsanet
import tiny
from gsanet.runtime.onnx.metadata import ModelCardInfo
from gsanet.runtime.onnx.session import OnnxSession
from gsanet.utils.files import atomic_write


def source_hash():
    """Hash of the model, the export code and the versions of the libraries."""
    package = Path(gsanet.__file__).parent
    files = [Path(tiny.__file__), *package.glob("model/**/*.py"), *package.glob("runtime/onnx/*.py")]
    libraries = ("torch", "timm", "onnx", "onnxscript", "onnx_ir", "onnxruntime")
    digest = hashlib.sha256(" ".join(metadata.version(name) for name in libraries).encode())
    for file in sorted(files):
        digest.update(file.read_bytes())
    return digest.hexdigest()[:16]


@pytest.fixture(scope="session")
def tiny_graph(tiny_model, request):
    """The graph without weights."""
    from gsanet.runtime.onnx import trace

    file = request.config.cache.mkdir("tiny_graph") / f"{source_hash()}.onnx"
    if not file.is_file():
        graph = trace.trace_graph(tiny_model)
        with atomic_write(file) as temporary_file:
            temporary_file.write_bytes(graph)
    return file.read_bytes()


@pytest.fixture(scope="session")
def exported(tiny_model, tiny_graph, tmp_path_factory):
    """The tiny model as one file."""
    from gsanet.runtime.onnx import trace
    from gsanet.runtime.onnx.export import export_onnx

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(trace, "trace_graph", lambda model: tiny_graph)
        file = tmp_path_factory.mktemp("exported") / "tiny.onnx"
        return export_onnx(tiny_model, file, facts=ModelCardInfo("tiny", "CC0"))


@pytest.fixture(scope="session")
def exported_session(exported):
    return OnnxSession.open(exported)
