"""Base classes of commands: the format of ``--help``, and checks of the files on the command line.

Typer's own tables have only 20 characters per line for the text in a window of 80.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from itertools import pairwise
from pathlib import Path
from typing import Any

from typer.core import TyperArgument, TyperCommand, TyperGroup

from gsanet.cli.commands import GROUPS
from gsanet.cli.short_help import SHORT_HELP
from gsanet.results.report_files import check_report_path
from gsanet.utils.errors import GsanetError
from gsanet.utils.input_files import check_not_input, protect_inputs

RESULTS, FRAMES, QUALITY, MOTION, MACHINE = ("Results", "Which frames", "Quality", "Motion (optical flow)", "Machine")
CUTOUT, MANY_CLIPS = "Cut-out", "Many clips"
"""Headings of options that several commands share (``rich_help_panel``)."""

_RESEARCH = "Research"
_RESEARCH_OPTIONS = frozenset(
    {"truth", "size", "flip", "scales", "keyframes", "keyframe_interval", "keyframe_overlap", "smooth", "refine_size"}
)
"""Parameters that move from their shared heading to :data:`_RESEARCH`."""

_RANKS = {"Arguments": -2, CUTOUT: -1, MANY_CLIPS: 1, MOTION: 2, _RESEARCH: 3}
"""Order of headings. All others have 0."""

_FIRST_EXAMPLES = 3
"""Examples above the options. The others end the page."""

_REPORTS = frozenset({"--html", "--json", "--report"})
OUTPUTS = _REPORTS | {"-o", "--out"}
"""Options that name an output. All other options and arguments are inputs, which no output may replace."""


def examples(*lines: str) -> str:
    """Creates the examples of a help page (``epilog``)."""
    return "\n  ".join(["\b\nExamples:", *lines])  # \b keeps the line breaks


def _write_examples(command: Any, formatter: Any, title: str, chosen: slice) -> None:
    """Writes some of the lines that :func:`examples` has joined."""
    if lines := (command.epilog or "").splitlines()[2:][chosen]:
        formatter.write_paragraph()
        formatter.write("".join(f"  {line}\n" for line in (f"{title}:", *lines)))


class Command(TyperCommand):
    """Command whose help lists options by group."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Parses the command line. An empty output is an error: a shell variable without a value would be this folder.

        Raises:
            GsanetError: an option in :data:`OUTPUTS` is empty, or is ``-``.
        """
        for name, value in (*pairwise(args), *(word.partition("=")[::2] for word in args if "=" in word)):
            if name in OUTPUTS and not value:
                raise GsanetError(f"{name} is empty: name a file or folder")
            if name in OUTPUTS and value == "-":
                raise GsanetError(f"{name} cannot be standard output: name a file or folder")
        ctx.meta["short_help"] = "-h" in args and "--help" not in args
        return super().parse_args(ctx, _join_lists(self, args))

    def format_help(self, ctx: Any, formatter: Any) -> None:
        """Writes the help. For ``-h``, a command with many options has a page that fits one screen."""
        if ctx.meta.get("short_help") and ctx.parent is ctx.find_root() and self.name in SHORT_HELP:
            self.format_usage(ctx, formatter)
            formatter.write(SHORT_HELP[self.name])
        else:
            super().format_help(ctx, formatter)

    def invoke(self, ctx: Any) -> Any:
        """Runs the command. Typer would print only "Aborted!" for an ``EOFError``."""
        try:
            with _protected_inputs(self, ctx):
                return super().invoke(ctx)
        except EOFError as error:
            raise GsanetError(f"an input file is damaged: it ends too early ({error or 'no data'})") from error

    def collect_usage_pieces(self, ctx: Any) -> list[str]:
        """Usage with required options: ``CLIP... -o FOLDER [OPTIONS]``."""
        arguments = [_argument(param) for param in self.params if isinstance(param, TyperArgument)]
        options = [param for param in self.params if param.required and not isinstance(param, TyperArgument)]
        return [*arguments, *(f"{min(param.opts, key=len)} {param.metavar}" for param in options), "[OPTIONS]"]

    def format_arguments(self, ctx: Any, formatter: Any) -> None:
        """Keeps Click 8.5 from listing the arguments a second time."""

    def format_options(self, ctx: Any, formatter: Any) -> None:
        """Writes the first examples, and then arguments and options by group."""
        _write_examples(self, formatter, "For example", slice(_FIRST_EXAMPLES))
        _write_parameters(self, ctx, formatter)

    def format_epilog(self, ctx: Any, formatter: Any) -> None:
        """Writes the other examples."""
        _write_examples(self, formatter, "More examples", slice(_FIRST_EXAMPLES, None))


class Group(TyperGroup):
    """Command with subcommands."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Parses the command line up to the subcommand."""
        return super().parse_args(ctx, _join_lists(self, args))

    def invoke(self, ctx: Any) -> Any:
        """Runs the command or its subcommand."""
        with _protected_inputs(self, ctx):
            return super().invoke(ctx)

    def format_options(self, ctx: Any, formatter: Any) -> None:
        """Writes the first examples, subcommands in the order of :data:`gsanet.cli.commands.GROUPS`, and options."""
        _write_examples(self, formatter, "For example", slice(_FIRST_EXAMPLES))
        for title, names in (GROUPS if ctx.parent is None else {"Commands": self.commands}).items():
            with formatter.section(title):
                formatter.write_dl([(name, self.commands[name].get_short_help_str(limit=100)) for name in names])
        _write_parameters(self, ctx, formatter)

    def format_epilog(self, ctx: Any, formatter: Any) -> None:
        """Writes the other examples."""
        _write_examples(self, formatter, "More examples", slice(_FIRST_EXAMPLES, None))


def _join_lists(command: Any, args: list[str]) -> list[str]:
    """Joins repeated options that take a list: ``--save masks --save ids`` becomes ``--save=masks,ids``."""
    lists = {name for param in command.params if (param.metavar or "").endswith(",...") for name in param.opts}
    values: dict[str, list[str]] = {}
    others: list[str] = []
    words = iter(args)
    for word in words:
        name, equals, text = word.partition("=")
        value = text if equals or name not in lists else next(words, None)
        if name in lists and value is not None:
            values.setdefault(name, []).append(value)
        else:  # also a list without a value at the end, which Typer reports
            others += [word, *words] if word == "--" else [word]  # the rest are arguments
    return [*(f"{name}={','.join(items)}" for name, items in values.items()), *others]


@contextmanager
def _protected_inputs(command: Any, ctx: Any) -> Iterator[None]:
    """Protects all files on the command line from the outputs of the command.

    Raises:
        GsanetError: an option in :data:`OUTPUTS` names one of these files, or a report cannot be written.
    """
    inputs: list[Path] = []
    outputs: list[Path] = []
    for param in command.params:
        value = ctx.params.get(param.name)
        paths = outputs if OUTPUTS.intersection(param.opts) else inputs
        for item in value if isinstance(value, list | tuple) else [value]:
            if isinstance(item, Path):
                paths.append(item)
            elif isinstance(item, str):  # only files: `--save masks` is not the folder "masks"
                paths += filter(Path.is_file, map(Path, (item, item.partition("=")[2])))
    with protect_inputs(inputs):
        for output in filter(Path.is_file, outputs):
            check_not_input(output)
        reports = (ctx.params.get(param.name) for param in command.params if _REPORTS.intersection(param.opts))
        for report in filter(None, reports):
            check_report_path(Path(report))
        yield


def _write_parameters(command: Any, ctx: Any, formatter: Any) -> None:
    """Writes arguments and options by group (``rich_help_panel``), with a row for each choice."""
    groups: dict[str, list[tuple[str, str]]] = {}
    for param in command.get_params(ctx):
        is_argument = isinstance(param, TyperArgument)
        record = param.get_help_record(ctx)
        if record is None:  # a hidden option
            continue
        names, text = record
        notes = text.removeprefix(param.help).replace("\\[", "[")  # earlier versions of Typer escape it for Rich
        # Each line after the first has a choice and its meaning, separated by two spaces (gsanet.cli.choices).
        first, *choices = param.help.split("\n")
        title = getattr(param, "rich_help_panel", None) or ("Arguments" if is_argument else "Options")
        if title in (QUALITY, RESULTS) and param.name in _RESEARCH_OPTIONS:
            title = _RESEARCH
        rows = groups.setdefault(title, [])
        rows.append((_argument(param) if is_argument else names, first + notes))
        rows += [(f"  {value}", meaning) for value, _, meaning in (line.partition("  ") for line in choices)]
    for title, rows in sorted(groups.items(), key=lambda group: _RANKS.get(group[0], 0)):
        with formatter.section(title):
            formatter.write_dl(rows, col_max=22)


def _argument(param: TyperArgument) -> str:
    text = f"{param.metavar}{'...' if param.nargs != 1 else ''}"
    return text if param.required else f"[{text}]"
