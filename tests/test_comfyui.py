"""The node for ComfyUI, with tensors as ComfyUI passes them. Its progress bar and its Cancel are stand-ins."""

import importlib.util
import sys
from pathlib import Path
from types import ModuleType
from unittest.mock import patch

import numpy as np
import pytest
import torch

import gsanet
from gsanet.segment.presets import QUALITY
from gsanet.utils.text_files import parse_toml

pytestmark = pytest.mark.fake_networks

FOLDER = Path(__file__).parents[1] / "integrations" / "comfyui"


class Stopped(Exception):
    """The user has pressed Cancel."""


class Host:
    """What ComfyUI shows and does while a node runs."""

    def __init__(self):
        self.total, self.done, self.stop_at = 0, 0, None

    def progress_bar(self, total):
        self.total = total
        return self

    def update(self, value):
        self.done += value

    def check(self):
        if self.done == self.stop_at:
            raise Stopped


@pytest.fixture
def host(monkeypatch):
    host = Host()
    modules = {name: ModuleType(name) for name in ("comfy", "comfy.utils", "comfy.model_management")}
    modules["comfy.utils"].ProgressBar = host.progress_bar
    modules["comfy.model_management"].throw_exception_if_processing_interrupted = host.check
    modules["comfy.model_management"].get_torch_device = lambda: torch.device("cpu")
    for name, module in modules.items():
        monkeypatch.setitem(sys.modules, name, module)
    return host


@pytest.fixture
def module(host):
    return load("__init__.py")


def load(name):
    spec = importlib.util.spec_from_file_location("comfyui_node", FOLDER / name)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


@pytest.fixture
def run(module, monkeypatch):
    """Calls the node as ComfyUI does: by the names in its class."""
    segmenter = gsanet.Segmenter.from_pretrained(quality="balanced")
    monkeypatch.setattr(module, "load_segmenter", lambda quality, device, model: segmenter)
    (node,) = module.NODE_CLASS_MAPPINGS.values()
    return lambda **inputs: getattr(node(), node.FUNCTION)(quality="balanced", **inputs)


@pytest.fixture
def images(tiny_frames):
    return torch.from_numpy(tiny_frames).float() / 255


def test_outputs_are_those_of_the_stream(run, host, images, tiny_frames):
    cutout, matte, mask, _ = run(images=images, point="")
    expected = list(gsanet.Segmenter.from_pretrained(quality="balanced").stream(tiny_frames))
    assert cutout.shape == (12, 64, 96, 4) and matte.shape == mask.shape == (12, 64, 96)
    assert {output.dtype for output in (cutout, matte, mask)} == {torch.float32}
    assert 0 < mask.mean() < 1
    for index, frame in enumerate(expected):
        assert np.array_equal(mask[index].numpy() > 0, frame.mask)
        assert np.array_equal((cutout[index] * 255).round().byte().numpy(), frame.cutout)
        assert np.allclose(matte[index].numpy(), frame.matte / 65535, atol=1e-6)
    assert host.done == host.total == 12


def test_the_log_says_if_nothing_was_found(run, images, monkeypatch, caplog):
    monkeypatch.setattr("gsanet.segment.result.object_mask", lambda values, threshold: np.zeros(values.shape, bool))
    assert not run(images=images[:2])[2].any() and "no object found in any frame" in caplog.text


def test_takes_transparency_and_values_beyond_white(run, images):
    """Other nodes give four channels, and upscalers give values slightly outside of 0 to 1."""
    beyond = torch.where(images == images.max(), images + 0.01, images)
    with_alpha = torch.cat([beyond, torch.ones(12, 64, 96, 1)], dim=-1)
    assert images.max() == 1 and torch.equal(run(images=with_alpha)[2], run(images=images)[2])


def test_cancel_stops_the_node(run, host, images):
    host.stop_at = 3
    with pytest.raises(Stopped):
        run(images=images)
    assert host.done == 3


@pytest.mark.process
@pytest.mark.parametrize("step", [1, 2], ids=["same size", "half size"])
@pytest.mark.fake_networks(False)
def test_follows_the_object_of_a_mask(run, images, step):
    drawn = torch.zeros(1, 64, 96)
    drawn[0, 20:44, 10:34] = 1
    mask = run(images=images, object_mask=drawn[:, ::step, ::step])[2]
    assert torch.equal(mask[0], drawn[0])


def test_empty_masks_are_ignored(run, images):
    """ "Load Image" gives an empty mask of 64x64 pixels for an image without transparency."""
    assert torch.equal(run(images=images, object_mask=torch.zeros(1, 64, 64))[2], run(images=images)[2])


def test_inputs_have_the_names_of_the_arguments(module):
    for name, node in module.NODE_CLASS_MAPPINGS.items():
        inputs = node.INPUT_TYPES()
        arguments = getattr(node, node.FUNCTION).__code__.co_varnames
        assert {*inputs["required"], *inputs["optional"]} <= set(arguments)
        assert len(node.RETURN_TYPES) == len(node.RETURN_NAMES) == len(node.OUTPUT_TOOLTIPS)
        assert name in module.NODE_DISPLAY_NAME_MAPPINGS


@pytest.mark.parametrize(("inputs", "model"), [({}, "lite"), ({"commercial": True}, "free")])
def test_commercial_use_chooses_the_model(module, images, inputs, model):
    with patch.object(gsanet.Segmenter, "from_pretrained", side_effect=Stopped) as load, pytest.raises(Stopped):
        module.RemoveVideoBackground().segment(images, "fast", **inputs)
    load.assert_called_once_with(model, quality="fast", device="cpu")


def test_qualities_are_presets(module):
    assert set(module.QUALITIES) <= set(QUALITY)


def test_on_color_has_three_channels(run, images):
    cutout, _, _, on_color = run(images=images, color="#ff0000")
    assert on_color.shape == images.shape
    transparent, alpha = cutout[..., 3] == 0, cutout[..., 3:]
    assert transparent.any() and (on_color[transparent] == torch.tensor([1.0, 0, 0])).all()
    assert torch.allclose(on_color[..., 1:], cutout[..., 1:3] * alpha, atol=1e-6)
    with pytest.raises(gsanet.GsanetError, match="'greeen' is no color"):
        run(images=images, color="greeen")


def test_times_follow_the_frame_rate(run, images, monkeypatch):
    rates, stream = [], gsanet.Segmenter.stream
    monkeypatch.setattr(
        gsanet.Segmenter, "stream", lambda self, clip, **_: rates.append(clip.fps) or stream(self, clip)
    )
    run(images=images[:2])
    run(images=images[:2], fps=16.0)
    assert rates == [24, 16]


@pytest.mark.parametrize(
    ("device", "is_usable", "expected"),
    [
        ("cuda:1", True, "cuda:1"),
        ("cuda:0", False, "cpu"),
        ("mps", True, "mps"),
        ("cpu", True, "cpu"),
        ("privateuseone:0", True, "cpu"),
    ],
)
def test_uses_the_device_of_comfyui(module, monkeypatch, caplog, device, is_usable, expected):
    def from_pretrained(model, quality, device):
        if device != "cpu" and not is_usable:
            raise gsanet.GsanetError(f"{device} is not available")
        return device

    monkeypatch.setattr(gsanet.Segmenter, "from_pretrained", from_pretrained)
    assert module.load_segmenter("fast", device) == expected
    assert ("pip install timm" in caplog.text) == (not is_usable)


def test_installs_only_what_is_missing(monkeypatch, capsys):
    """The modules onnxruntime and cv2 come from other packages here, and PyAV is too old."""
    install, calls = load("install.py"), []
    versions = {"onnxruntime": None, "opencv-python-headless": None, "tifffile": None, "timm": None, "av": "14.2.0"}
    version = install.installed_version
    monkeypatch.setattr(install, "installed_version", lambda name: versions.get(name, version(name)))

    def pip_install(*arguments):
        calls.append(arguments)
        if arguments[0] == "--constraint":
            assert f"numpy=={np.__version__}" in Path(arguments[1]).read_text().split()

    monkeypatch.setattr(install, "pip_install", pip_install)
    monkeypatch.setattr(install, "build_wheel", lambda checkout, folder: checkout / "built.whl")
    install.main()
    assert calls[0] == ("--no-deps", "--force-reinstall", str(FOLDER.resolve().parents[1] / "built.whl"))
    assert calls[1][0] == "--constraint" and [name.split(">")[0] for name in calls[1][2:]] == ["tifffile", "timm"]
    assert "av 14.2.0 stays" in capsys.readouterr().out


def test_a_copied_folder_installs_the_wheel_in_it(monkeypatch, tmp_path):
    install = load("install.py")
    monkeypatch.setattr(install, "FOLDER", tmp_path)
    monkeypatch.setattr(install, "installed_version", lambda name: None)
    with pytest.raises(SystemExit, match="put its wheel into"):
        install.main()
    (wheel := tmp_path / "gsanet-0.2.0-py3-none-any.whl").touch()
    assert install.find_source() == wheel


@pytest.mark.skipif(sys.platform == "win32", reason="needs a shell script")
def test_builds_with_a_python_that_ignores_pythonpath(monkeypatch, tmp_path):
    install, python = load("install.py"), tmp_path / "python"
    python.write_text(f'#!/bin/sh\nexec "{sys.executable}" -I "$@"\n')
    python.chmod(0o755)
    monkeypatch.setattr(sys, "executable", str(python))

    def pip_install(option, target, tool):
        (package := Path(target, "hatchling")).mkdir(parents=True)
        (package / "__init__.py").touch()
        (package / "build.py").write_text("import os\ndef build_wheel(to): os.rename('source', to + '/gsanet-1.whl')")

    monkeypatch.setattr(install, "pip_install", pip_install)
    (tmp_path / "source").touch()
    assert install.build_wheel(tmp_path, tmp_path / "first") == tmp_path / "first" / "gsanet-1.whl"
    with pytest.raises(SystemExit, match="cannot build a wheel"):
        install.build_wheel(tmp_path, tmp_path / "second")


def test_uses_the_program_uv_without_pip(monkeypatch):
    install = load("install.py")
    monkeypatch.setattr(install.util, "find_spec", lambda name: None)
    monkeypatch.setattr(install.shutil, "which", lambda name: f"/bin/{name}")
    assert install.install_command() == ["/bin/uv", "pip", "install", "--python", sys.executable]
    monkeypatch.setattr(install.shutil, "which", lambda name: None)
    with pytest.raises(SystemExit, match="neither pip nor uv"):
        install.install_command()


def test_license_and_build_tool_are_those_of_the_package():
    node, package = (parse_toml((folder / "pyproject.toml").read_text(), "") for folder in (FOLDER, FOLDER.parents[1]))
    assert node["project"]["license"]["text"] == package["project"]["license"]
    assert package["build-system"]["requires"] == [load("install.py").BUILD_TOOL]
