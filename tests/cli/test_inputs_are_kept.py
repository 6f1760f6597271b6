"""No output replaces an input, in any command and by any name of the same file."""

import shutil
from pathlib import Path

import pytest
import typer

from gsanet import GsanetError, Segmenter, segment_to_file, segment_to_folder
from gsanet.cli.app import app
from gsanet.cli.help import OUTPUTS
from gsanet.data.flow_folder import fill_flow
from gsanet.prepare import PrepareOptions, prepare_dataset
from gsanet.utils.files import atomic_write
from gsanet.video.images.io import write_mask, write_rgb

KEPT = "is an input of this command"
DATASET = {"DATASET": "folder"}
"""Required values that are no files."""

NUMBERS = "N X 0..1 1..100 W:H TIME X,X,... LOW,HIGH N|auto HxW I/N FRAMES PIXELS X,Y[@TIME]"
NO_FILES = {*DATASET, *NUMBERS.split(), "N|A,B,...", "A,B,...", "NAME", "onnx"}
"""Values in the help that cannot be the name of a file. Choices (a|b) cannot either."""


def all_commands(command, name=""):
    yield name, command
    for child_name, child in getattr(command, "commands", {}).items():
        yield from all_commands(child, f"{name} {child_name}".strip())


def takes_files(param):
    is_choice = "|" in (param.metavar or "") and "FILE" not in param.metavar
    return not (is_choice or getattr(param, "is_flag", False) or param.metavar in NO_FILES)


COMMANDS = dict(all_commands(typer.main.get_command(app)))

PAIRS = [
    pytest.param(name, source, output, id=f"{name} {source.opts[0]} {output.opts[0]}")
    for name, command in COMMANDS.items()
    for output in command.params
    if OUTPUTS.intersection(output.opts)
    for source in command.params
    if source is not output and not OUTPUTS.intersection(source.opts) and takes_files(source)
]


def words(param, value):
    value = DATASET.get(param.metavar, value)
    return [param.opts[0], value] if param.opts[0].startswith("-") else [value]


@pytest.mark.parametrize(("name", "source", "output"), PAIRS)
def test_every_output_option_keeps_every_input(gsanet, tmp_path, monkeypatch, name, source, output):
    """The pairs come from the command line itself, so a new command is tested too."""
    monkeypatch.chdir(tmp_path)
    # Reports may replace JSON that is no input.
    for file in ("input.safetensors", "other.safetensors"):
        Path(file).write_text("{}")
    values = {source: "input.safetensors", output: "./input.safetensors"}
    arguments = [
        word
        for param in COMMANDS[name].params
        if param.required or param in values
        for word in words(param, values.get(param, "other.safetensors"))
    ]
    code, _, err = gsanet(*name.split(), *arguments)
    assert code == 1
    assert KEPT in err
    assert Path("input.safetensors").read_text() == "{}"


@pytest.mark.parametrize("command", ["segment a.mp4 -o", "demo --out", "evaluate masks truth --json"])
def test_an_empty_output_is_an_error(gsanet, command):
    code, _, err = gsanet(*command.split(), "")
    assert (code, err) == (1, f"gsanet: {command.split()[-1]} is empty: name a file or folder\n")


def test_the_table_has_every_command_with_an_output():
    names = {pair.values[0] for pair in PAIRS}
    assert {"segment", "score", "evaluate", "bench", "adapt", "export", "average", "flow", "train", "import"} <= names


@pytest.mark.parametrize("link", ["symlink_to", "hardlink_to"])
def test_links_are_the_same_file(gsanet, short_clip, tmp_path, link):
    clip = shutil.copy(short_clip, tmp_path / "clip.mp4")
    other = tmp_path / "other.mp4"
    getattr(other, link)(clip)
    for arguments in (["-o", other, "--overwrite"], ["-o", tmp_path / "out", "--report", other]):
        code, _, err = gsanet("segment", clip, *arguments)
        assert (code, KEPT in err) == (1, True)
    assert other.read_bytes() == short_clip.read_bytes()


def test_patterns_and_folders_are_inputs(gsanet, short_clip, tiny_frames, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for folder in ("clips", "frames"):
        Path(folder).mkdir()
    for name in "ab":
        shutil.copy(short_clip, f"clips/{name}.mp4")
    for i in range(2):
        write_rgb(Path(f"frames/{i}.png"), tiny_frames[i])
    before = {file: file.read_bytes() for file in Path().rglob("*.*")}
    for arguments in (
        ["clips/*.mp4", "-o", "clips/{name}.mp4", "--overwrite"],
        ["clips", "-o", "clips/{name}.mp4", "--overwrite"],
        ["clips", "-o", "out", "--report", "clips/b.mp4"],
        ["frames", "-o", "frames/1.png", "--overwrite"],
        ["frames", "--each", "-o", "frames/{name}.png", "--overwrite"],
        ["frames", "-o", "out", "--report", "frames/1.png"],
        ["frames", "-o", ".", "--overwrite"],
        ["clips/a.mp4", "-o", "clips/b.mp4", "--overwrite", "--save", "composite", "--background", "clips/b.mp4"],
    ):
        code, _, err = gsanet("segment", *arguments)
        assert code == 1, arguments
        assert KEPT in err or "is no report" in err, arguments
        assert {file: file.read_bytes() for file in Path().rglob("*.*")} == before, arguments


@pytest.mark.fake_networks
def test_results_with_an_input_inside_are_kept(gsanet, short_clip, tmp_path, monkeypatch):
    """Also if worker processes write them."""
    monkeypatch.chdir(tmp_path)
    shutil.copy(short_clip, "clip.mp4")
    assert gsanet("segment", "clip.mp4", "-o", "out", "--quality", "fast")[0] == 0
    before = sorted(Path("out").rglob("*"))
    for more in ([], ["--jobs", "2"]):
        code, _, err = gsanet("segment", "clip.mp4", "out/clip/overlay.mp4", "-o", "out", "--overwrite", *more)
        assert (code, KEPT in err) == (1, True), err
    assert sorted(Path("out").rglob("*")) == before


@pytest.mark.fake_networks
def test_python_functions_keep_inputs(tiny_model, short_clip, tmp_path):
    segmenter = Segmenter(tiny_model)
    clip = Path(shutil.copy(short_clip, tmp_path / "clip.mp4"))
    with pytest.raises(GsanetError, match=KEPT):
        segment_to_file(clip, clip, segmenter=segmenter, overwrite=True)
    folder = segment_to_folder(clip, tmp_path, segmenter=segmenter)
    with pytest.raises(GsanetError, match=KEPT):
        segment_to_folder(
            clip, tmp_path, segmenter=segmenter, existing="overwrite", save="composite",
            background=folder / "overlay.mp4",
        )  # fmt: skip
    assert (folder / "overlay.mp4").is_file()
    mask = folder / "masks" / "00001.png"
    with pytest.raises(GsanetError, match=KEPT):
        segment_to_folder(clip, tmp_path, segmenter=segmenter, existing="overwrite", masks=mask)
    with pytest.raises(GsanetError, match=KEPT):
        segment_to_file(clip, mask, segmenter=segmenter, overwrite=True, end=0.01, masks=mask)
    with pytest.raises(GsanetError, match=KEPT):
        segment_to_file(clip, mask, segmenter=segmenter, overwrite=True, end=0.01, masks=mask.parent)
    # Inputs are protected only during a call.
    with atomic_write(clip) as file:
        file.write_text("new")


def test_datasets_are_kept(tiny_frames, tmp_path):
    for folder in ("RGB", "GT"):
        (tmp_path / "mine" / "clip" / folder).mkdir(parents=True)
    for i in range(2):
        write_rgb(tmp_path / f"mine/clip/RGB/{i}.png", tiny_frames[i])
        # Three channels, so the converted mask differs from the file.
        write_rgb(
            tmp_path / f"mine/clip/GT/{i}.png",
            (tiny_frames[i] > 128)[..., :1].repeat(3, 2) * tiny_frames.dtype.type(255),
        )
    before = {file: file.read_bytes() for file in tmp_path.rglob("*.png")}
    with pytest.raises(GsanetError, match=KEPT):
        prepare_dataset("folder", [tmp_path / "mine"], tmp_path, choices=PrepareOptions(name="mine"))
    (tmp_path / "mine" / "clip" / "FLOW").symlink_to("RGB")
    with pytest.raises(GsanetError, match=KEPT):
        fill_flow(tmp_path / "mine", overwrite=True)
    assert {file: file.read_bytes() for file in tmp_path.rglob("*.png")} == before


@pytest.mark.fake_networks
def test_score_keeps_the_ground_truth(gsanet, tiny_weights, tiny_frames, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for folder in ("RGB", "masks"):
        Path("data/clip", folder).mkdir(parents=True)
    for i in range(3):
        write_rgb(Path(f"data/clip/RGB/{i}.png"), tiny_frames[i])
        write_mask(Path(f"data/clip/masks/{i}.png"), tiny_frames[i][..., 0] > 128)
    before = {file: file.read_bytes() for file in Path("data").rglob("*.png")}
    code, _, err = gsanet("score", tiny_weights, "--data", "data", "--out", "data")
    assert (code, KEPT in err) == (1, True), err
    assert {file: file.read_bytes() for file in Path("data").rglob("*.png")} == before


def test_a_run_keeps_the_weights_from_which_it_starts(gsanet, tiny_weights, tmp_path):
    best = Path(shutil.copy(tiny_weights, tmp_path / "best.safetensors"))
    code, _, err = gsanet("train", "--pretrained", best, "--data", tmp_path, "-o", tmp_path)
    assert (code, KEPT in err) == (1, True), err
    assert [file.name for file in tmp_path.iterdir()] == ["best.safetensors"]
