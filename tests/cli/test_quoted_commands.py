"""A suggested command can be pasted, whatever characters its paths have."""

import shutil

import pytest

from gsanet.data.flow_info import flow_command
from gsanet.evaluation.benchmark import open_segmenter
from gsanet.model_files.packaged import check_onnx_file
from gsanet.runtime.onnx.session import OnnxSession
from gsanet.utils.errors import GsanetError
from gsanet.utils.shell import quote_argument

NAME = "my $HOME"


@pytest.mark.parametrize("load", [OnnxSession.open, check_onnx_file])
def test_export(load, tiny_weights, tmp_path):
    file = shutil.copy(tiny_weights, tmp_path / f"{NAME}.safetensors")
    with pytest.raises(GsanetError) as caught:
        load(file)
    assert f"`gsanet export {quote_argument(file)} -o FOLDER`" in str(caught.value)


def test_flow(tiny_model, tmp_path, caplog):
    from gsanet.model_files.checkpoint import save_model

    command = f"`gsanet flow {quote_argument(tmp_path / NAME)} --method raft-large`"
    assert flow_command(tmp_path / NAME) == command
    save_model(tiny_model, tmp_path / "model.safetensors", info={"flow": ["raft-large"]})
    open_segmenter(str(tmp_path / "model.safetensors"), tmp_path / NAME, runtime="torch")
    assert command in caplog.text
