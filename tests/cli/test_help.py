"""Help pages of all commands."""

import os
import re
import subprocess
import sys
from dataclasses import fields
from functools import cache
from typing import get_args
from unittest.mock import patch

import pytest
import typer

from gsanet.cli import choices
from gsanet.cli.app import app
from gsanet.cli.commands import FILES, GROUPS
from gsanet.results.render.edits import Edits

JARGON = ("GsanetError", "METHOD", "founder", "mission", "docstring", "stage 1", "stage 2", "nothing to say", "TODO")
"""Internal words that users do not know."""

WITHOUT_DEFAULT = {"--set", "--compare", "--html", "--json", "--row"}
"""Options that do nothing unless they are given, so they show no default."""


def all_commands(command, command_name=""):
    """All visible commands by name, such as ``bench loader``."""
    commands = {command_name: command}
    for name, child in getattr(command, "commands", {}).items():
        commands |= all_commands(child, f"{command_name} {name}".strip())
    return commands


COMMANDS = all_commands(typer.main.get_command(app))


def summary(command):
    return command.get_short_help_str(limit=100)


@pytest.fixture(scope="module")
def help_page(gsanet):
    """Returns the help of a command. Each page is formatted once."""

    @cache
    def page(command_name, columns=80):
        with patch.dict(os.environ, COLUMNS=str(columns)):
            code, out, err = gsanet(*command_name.split(), "--help")
        assert (code, err) == (0, ""), command_name
        return out

    return page


def test_options_that_commands_share_are_described_once():
    texts = [parameter.help or "" for command in COMMANDS.values() for parameter in command.params]
    assert not [text for text in texts if re.match(r"(.{10,})\1", text)]


def test_every_command_is_in_a_group():
    grouped = [name for names in GROUPS.values() for name in names]
    assert sorted(grouped) == sorted(
        command_name for command_name in COMMANDS if command_name and " " not in command_name
    )


def test_first_page_has_the_whole_summary_of_every_command(help_page):
    out = help_page("")
    titles = [line.rstrip(":") for line in out.splitlines() if re.fullmatch(r"\w+:", line)]
    assert titles == [*GROUPS, "Options"]
    for command_name, command in COMMANDS.items():
        if command_name and " " not in command_name:
            assert re.search(rf"^  {command_name} +{re.escape(summary(command))}$", out, re.MULTILINE), command_name


def test_summaries_are_short_sentences():
    for command_name, command in COMMANDS.items():
        text = summary(command)
        assert text.endswith(".") and not text.endswith("...") and text[0].isupper(), command_name
        assert len(text) <= 67 or not command_name, command_name


def test_pages_fit_the_window_and_have_no_internal_words(help_page):
    for command_name in COMMANDS:
        for columns in (80, 120):
            out = help_page(command_name, columns)
            assert out.startswith(f"Usage: {' '.join(['gsanet', *command_name.split()])} "), command_name
            text = re.sub(r"(?m)^    gsanet .*", "", out)  # a terminal wraps examples, which can then be copied
            assert max(map(len, text.splitlines())) < columns, command_name
            assert not [word for word in JARGON if word in out], command_name
            assert "\x1b" not in out, f"{command_name}: colors in a pipe"


def test_short_option_for_help(gsanet, help_page, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    for command_name in ("", "correct", "bench loader"):
        assert gsanet(*command_name.split(), "-h") == (0, help_page(command_name), ""), command_name


def test_the_short_help_of_segment_fits_one_screen(gsanet):
    code, out, _ = gsanet("segment", "-h")
    lines = out.splitlines()
    assert code == 0 and len(lines) < 24 and max(map(len, lines)) < 80 and "-o FILE|FOLDER" in lines[0]
    named = set(re.findall(r"--[\w-]+", out)) - {"--help"}
    assert named <= {name for param in COMMANDS["segment"].params for name in param.opts}
    assert named >= {f"--{field.name.replace('_', '-')}" for field in fields(Edits)}


def test_every_option_has_a_text_and_a_default(help_page):
    for command_name, command in COMMANDS.items():
        out = help_page(command_name)
        text = " ".join(out.split())
        for param in command.params:
            name = param.opts[0]
            if param.hidden:
                assert f"{name} " not in out
                continue
            label = f"{command_name} {name}"
            assert param.help and param.help[0].isupper(), label
            assert param.help.split("\n")[0].endswith((".", "?", ")", "hub")), f"{label}: {param.help}"
            if not name.startswith("-"):
                assert re.search(rf"^  \[?{param.metavar}", out, re.MULTILINE), label
                continue
            assert re.search(rf"^  (-\w, )?{name}\b", out, re.MULTILINE), label
            # Flags are off by default. Other options show their default.
            shows_default = (
                param.required or param.is_flag or param.default not in (None, "") or param.show_default is not True
            )
            assert shows_default or name in WITHOUT_DEFAULT or label == "score --out", f"{label} has no default"
            if not param.required and isinstance(param.show_default, str):
                assert f"default: ({param.show_default})" in text, label


def _remaining_args(group):
    """Arguments that a group passes to its commands."""
    return [*group._protected_args, *group.args]


def test_every_command_has_an_example_that_parses():
    root = typer.main.get_command(app)
    for command_name, command in COMMANDS.items():
        lines = re.findall(r"^  (gsanet .*)", command.epilog, re.MULTILINE)
        assert any(example.startswith(f"gsanet {command_name}".strip()) for example in lines), command_name
        for example in lines:
            program, *args = example.partition(" > ")[0].split()
            assert program == "gsanet"
            context = root.make_context("gsanet", args)
            while getattr(context.command, "commands", None) and (remaining := _remaining_args(context)):
                name, child, remaining = context.command.resolve_command(context, remaining)
                context = child.make_context(name, remaining, parent=context)  # fails at an unknown option


def test_choices_are_shown_and_an_invalid_one_is_one_line(gsanet, help_page):
    for command_name, option, values in (
        ("segment", "--quality", choices.QUALITIES),
        ("segment", "--precision", choices.PRECISIONS),
        ("segment", "--runtime", choices.RUNTIMES),
        ("segment", "--engine", choices.ENGINES),
        ("score", "--runtime", choices.RUNTIMES),
        ("bench", "--quality", choices.QUALITIES),
        ("demo", "--quality", choices.QUALITIES),
        ("evaluate", "--protocol", choices.PROTOCOLS),
        ("score", "--row", choices.ROWS),
        ("evaluate", "--frames", choices.FRAMES),
        ("flow", "--method", choices.FLOWS),
        ("flow", "--direction", choices.DIRECTIONS),
        ("flow", "--precision", choices.FLOW_PRECISIONS),
        ("prepare", "--resolution", choices.RESOLUTIONS),
        ("bench loader", "--stage", choices.STAGES),
        ("train", "--accelerator", choices.ACCELERATORS),
    ):
        page = help_page(command_name)
        for value, meaning in values.items():
            row = rf"^    {value}  +{re.escape(meaning.split()[0])}" if meaning else rf"^  {option} .*\b{value}\b"
            assert re.search(row, page, re.MULTILINE), f"{command_name} {option} {value}"
        message = f"gsanet: {option} must be {choices.join_or(values)}, not 'wrong'\n"
        assert gsanet(*command_name.split(), option, "wrong") == (1, "", message), command_name


def test_lists_of_choices_are_shown_with_their_meaning(help_page):
    for command_name, values in (
        ("segment", choices.SAVES),
        ("flow", choices.FLOW_FILES),
        ("prepare", choices.DATASETS),
    ):
        for name, meaning in values.items():
            row = rf"^    {name}  +{re.escape(meaning.split()[0])}"
            assert re.search(row, help_page(command_name), re.MULTILINE), f"{command_name}: {name}"


def test_choices_equal_those_of_the_library():
    from gsanet.data.flow_folder import DIRECTIONS, SAVE
    from gsanet.evaluation.protocols import PROTOCOLS
    from gsanet.flow.methods import METHODS
    from gsanet.flow.raft import PRECISIONS as FLOW_PRECISIONS
    from gsanet.prepare import DATASETS
    from gsanet.results.store.folder_writer import KINDS
    from gsanet.runtime.interface import Precision
    from gsanet.runtime.load import RUNTIMES
    from gsanet.segment.presets import QUALITY

    for cli_choices, library_choices in (
        (choices.QUALITIES, QUALITY),
        (choices.PRECISIONS, get_args(Precision)),
        (choices.FLOW_PRECISIONS, FLOW_PRECISIONS),
        (choices.RUNTIMES, RUNTIMES),
        (choices.FLOWS, METHODS),
        (choices.SAVES, KINDS),
        (choices.PROTOCOLS, PROTOCOLS),
        (choices.DATASETS, DATASETS),
        (choices.FLOW_FILES, SAVE),
        (choices.DIRECTIONS, DIRECTIONS),
    ):
        assert sorted(cli_choices) == sorted(library_choices)


def test_defaults_of_the_quality_presets_are_shown():
    from gsanet.segment.presets import QUALITY, preset

    def format_value(quality, field):
        value = getattr(preset(quality, {}), field)
        return ("off", "on")[value] if isinstance(value, bool) else str(value)

    params = {param.name: param for param in COMMANDS["segment"].params}
    for field in ("keyframes", "keyframe_interval", "keyframe_overlap", "flow_size"):
        default, *others = str(params[field].show_default).replace(", ", "; ").split("; ")
        shown = {
            name: value
            for value, _, names in (text.partition(" with ") for text in others)
            for name in names.split(" and ")
        }
        assert {name: format_value(name, field) for name in QUALITY} == {**dict.fromkeys(QUALITY, default), **shown}


@pytest.mark.process
def test_help_imports_nothing_heavy():
    program = (
        "import sys\nfrom gsanet.cli.main import main\nsys.argv = ['gsanet', 'segment', '--help']\n"
        "try: main()\nexcept SystemExit: pass\n"
        "heavy = {'torch', 'numpy', 'cv2', 'rich', 'onnxruntime', 'av', 'gsanet.cli.evaluate'} & set(sys.modules)\n"
        "sys.exit(f'imported {heavy}' if heavy else 0)"
    )
    process = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert process.returncode == 0, process.stderr


def test_every_command_is_in_its_module():
    for name, file in FILES.items():
        command = COMMANDS[name]
        function = getattr(command.callback, "__wrapped__", command.callback)
        assert function.__module__ == f"gsanet.cli.{file}", name


def test_completion_suggests_the_choices():
    (save,) = (param for param in COMMANDS["segment"].params if param.name == "save")
    items = save.shell_complete(typer.Context(COMMANDS["segment"]), "masks,ove")
    assert [item.value for item in items] == ["masks,overlay"]


@pytest.mark.parametrize("command_name", ["", "segment"])
def test_first_screen_has_the_purpose_and_three_examples(help_page, command_name):
    lines = help_page(command_name).splitlines()[:20]
    assert lines[2].startswith("  Remove the background")
    assert sum(line.startswith("    gsanet ") for line in lines) == 3


def test_options_for_research_come_last(help_page):
    page = help_page("segment")
    titles = re.findall(r"^(\w[\w ()-]*):$", page, re.MULTILINE)
    assert titles[:3] == ["Arguments", "Cut-out", "Results"] and titles[-2:] == ["Motion (optical flow)", "Research"]
    assert all(f"\n  {name} " in page.partition("\nResearch:")[2] for name in ("--scales", "--flip", "--truth"))


def test_arguments_have_their_help():
    clips = typer.main.get_command(app).commands["segment"].params[0]
    assert clips.help.startswith("Videos")
