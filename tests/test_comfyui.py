"""The node for ComfyUI, with tensors as ComfyUI passes them. Its progress bar and its Cancel are stand-ins."""

import ast
import importlib.util
import shlex
import sys
from pathlib import Path
from types import ModuleType
from unittest.mock import Mock

import numpy as np
import psutil
import pytest
import torch

import gsanet
from fake_networks import WITH_FAKE_NETWORKS
from gsanet.segment.presets import QUALITY

pytestmark = pytest.mark.fake_networks

FOLDER = Path(__file__).parents[1] / "integrations" / "comfyui"


class Stopped(Exception):
    """The user has pressed Cancel."""


@pytest.fixture
def host(monkeypatch):
    """What ComfyUI offers to a node."""
    host = Mock()
    modules = {name: ModuleType(name) for name in ("comfy", "comfy.utils", "comfy.model_management")}
    modules["comfy.utils"].ProgressBar = host.progress_bar
    modules["comfy.model_management"].throw_exception_if_processing_interrupted = host.check
    for name, module in modules.items():
        monkeypatch.setitem(sys.modules, name, module)
    return host


@pytest.fixture
def module(host, monkeypatch):
    """The node, imported as ComfyUI does it."""
    spec = importlib.util.spec_from_file_location("comfyui_node", FOLDER / "__init__.py")
    monkeypatch.setitem(sys.modules, spec.name, module := importlib.util.module_from_spec(spec))
    spec.loader.exec_module(module)
    return module


@pytest.fixture
def run(module, monkeypatch, tmp_path):
    """Calls the node by the names in its class. The command has fake networks."""
    (program := tmp_path / "gsanet").write_text(f'#!/bin/sh\nexec {shlex.join(map(str, WITH_FAKE_NETWORKS))} "$@"\n')
    program.chmod(0o755)
    (temporary := tmp_path / "temporary").mkdir()
    monkeypatch.setenv("GSANET_PROGRAM", str(program))
    monkeypatch.setattr("tempfile.tempdir", str(temporary))
    (node,) = module.NODE_CLASS_MAPPINGS.values()
    yield lambda **inputs: getattr(node(), node.FUNCTION)(quality="balanced", **inputs)
    assert not any(temporary.iterdir())


@pytest.fixture
def images(tiny_frames):
    return torch.from_numpy(tiny_frames).float() / 255


@pytest.mark.process
def test_outputs_are_those_of_the_stream(run, host, images, tiny_frames):
    """Other nodes give four channels, values slightly above 1, and an empty mask of 64x64 pixels."""
    beyond = torch.where(images == 1, images + 0.01, images)
    with_alpha = torch.cat([beyond, torch.zeros(12, 64, 96, 1)], dim=-1)
    cutout, matte, mask, on_color = run(images=with_alpha, object_mask=torch.zeros(1, 64, 64), color="#ff0000")
    assert cutout.shape == (12, 64, 96, 4) and matte.shape == mask.shape == (12, 64, 96)
    assert {output.dtype for output in (cutout, matte, mask, on_color)} == {torch.float32}
    assert beyond.max() > 1 and np.array_equal(mask, gsanet.Segmenter.from_pretrained().segment(tiny_frames))
    assert 0 < mask.mean() < 1 and (matte - mask).abs().mean() < 0.03
    assert torch.allclose(cutout[..., 3], matte, atol=1 / 255)
    assert torch.allclose(cutout[..., :3][matte == 1], images[matte == 1], atol=0.02)
    transparent, alpha = cutout[..., 3] == 0, cutout[..., 3:]
    assert transparent.any() and (on_color[transparent] == torch.tensor([1.0, 0, 0])).all()
    assert torch.allclose(on_color[..., 1:], cutout[..., 1:3] * alpha, atol=1e-6)
    host.progress_bar.assert_called_once_with(12)
    host.progress_bar().update_absolute.assert_called_with(12)


@pytest.mark.process
def test_one_empty_image_gives_outputs_and_a_warning(run, caplog):
    assert [len(output) for output in run(images=torch.zeros(1, 64, 96, 3))] == [1] * 4
    assert "no object found" in caplog.text


@pytest.mark.process
def test_an_error_of_the_command_is_one_line(run, module, images):
    with pytest.raises(module.GsanetError, match=r"^gsanet: .*outside the frame.*$"):
        run(images=images[:2], point="500,500")


@pytest.mark.process
def test_cancel_ends_the_process(run, host, images):
    before = psutil.Process().children()
    host.check.side_effect = [*[None] * len(images), Stopped]
    with pytest.raises(Stopped):
        run(images=images)
    assert psutil.Process().children() == before


@pytest.mark.process
def test_the_installed_command_follows_a_smaller_mask(run, images, monkeypatch):
    monkeypatch.delenv("GSANET_PROGRAM")
    monkeypatch.setenv("PATH", "")
    monkeypatch.setenv("PYTHONHOME", "/the/python/of/comfyui")
    drawn = torch.zeros(1, 64, 96)
    drawn[0, 20:44, 10:34] = 1
    mask = run(images=images[:3], object_mask=drawn[:, ::2, ::2], fps=29.97)[2]
    assert torch.equal(mask[0], drawn[0]) and mask[-1].any()


@pytest.mark.parametrize(
    ("inputs", "options"),
    [
        ({}, {"--model=lite", "--fps=24.0", "--quality=balanced"}),
        ({"commercial": True, "fps": 16.0, "point": " 3,4@0.5"}, {"--model=free", "--fps=16.0", "--hint=3,4@0.5"}),
    ],
)
def test_inputs_become_options(run, module, images, monkeypatch, inputs, options):
    monkeypatch.setattr(module, "run", Mock(side_effect=Stopped))
    with pytest.raises(Stopped):
        run(images=images, **inputs)
    assert options <= set(module.run.call_args.args[0])


def test_a_wrong_color_and_a_missing_program_are_errors(run, module, images, monkeypatch, tmp_path):
    with pytest.raises(module.GsanetError, match="'greeen' is no color"):
        run(images=images, color="greeen")
    monkeypatch.setenv("GSANET_PROGRAM", str(tmp_path / "missing"))
    with pytest.raises(module.GsanetError, match="gsanet was not found: install it"):
        run(images=images)


def test_inputs_have_the_names_of_the_arguments(module):
    for name, node in module.NODE_CLASS_MAPPINGS.items():
        inputs = node.INPUT_TYPES()
        arguments = getattr(node, node.FUNCTION).__code__.co_varnames
        assert {*inputs["required"], *inputs["optional"]} <= set(arguments)
        assert len(node.RETURN_TYPES) == len(node.RETURN_NAMES) == len(node.OUTPUT_TOOLTIPS)
        assert name in module.NODE_DISPLAY_NAME_MAPPINGS


def test_qualities_are_presets(module):
    assert set(module.QUALITIES) <= set(QUALITY)


def test_the_node_needs_only_an_older_python_and_the_packages_of_comfyui():
    trees = [ast.parse(file.read_text(), feature_version=(3, 10)) for file in FOLDER.glob("*.py")]
    nodes = [node for tree in trees for node in ast.walk(tree)]
    modules = [alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names]
    modules += [node.module for node in nodes if isinstance(node, ast.ImportFrom) and not node.level]
    assert {name.partition(".")[0] for name in modules} - sys.stdlib_module_names == {"comfy", "numpy", "torch", "PIL"}
