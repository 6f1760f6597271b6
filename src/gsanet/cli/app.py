"""Typer app of the command line, and the decorators that register commands and add shared options."""

import inspect
import re
from collections.abc import Callable, Sequence
from functools import wraps
from typing import Annotated, Any

import typer

from gsanet.cli.help import Command, Group, examples
from gsanet.utils.version import __version__

_ARGS = "\nArgs:\n"

app = typer.Typer(
    name="gsanet",
    cls=Group,
    help="Remove the background from a video. gsanet finds the subject without clicks or prompts.\n\n"
    "`gsanet COMMAND --help` says what a command does, with examples.",
    epilog=examples(
        "gsanet demo",
        "gsanet segment holiday.mp4 -o holiday.webm",
        "gsanet segment holiday.mp4 -o new.mp4 --background blur",
    ),
    context_settings={"help_option_names": ["--help", "-h"], "max_content_width": 100},
    no_args_is_help=True,
    pretty_exceptions_enable=False,
    rich_markup_mode=None,
)


def command[Function: Callable[..., Any]](
    *lines: str, name: str | None = None, within: typer.Typer = app
) -> Callable[[Function], Function]:
    """Registers a function as a command. Its docstring is the help text, and the first line is the summary. The section
    ``Args:`` has the help of its options.

    Args:
        lines: examples, shown in the help and run by the tests.
        name: of the command; that of the function if None.
    """

    def register(function: Function) -> Function:
        set_parameters(function, parameters_of(function))
        return within.command(name, cls=Command, epilog=examples(*lines))(function)

    return register


def parameters_of(function: Callable[..., Any]) -> list[inspect.Parameter]:
    """Parameters of a function, with evaluated annotations. Options get their help from ``Args:`` in its docstring."""
    parameters = inspect.signature(function, eval_str=True).parameters
    section = (inspect.getdoc(function) or "").partition(_ARGS)[2].partition("\n\n")[0]
    _, *texts = re.split(r"^ {4}(\w+): ", section, flags=re.M)
    for name, text in zip(texts[::2], texts[1::2], strict=True):
        option, description = parameters[name].annotation.__metadata__[0], " ".join(text.split())
        # Its help may have the meanings of its choices, and the description if another command shares the option.
        option.help = description + (option.help or "").removeprefix(description)
    return [*parameters.values()]


def set_parameters(function: Callable[..., Any], parameters: Sequence[inspect.Parameter]) -> None:
    """Replaces the signature that Typer reads, and removes the help of single options from the docstring."""
    vars(function)["__signature__"] = inspect.Signature(parameters)
    function.__annotations__ = {parameter.name: parameter.annotation for parameter in parameters}
    function.__doc__ = (inspect.getdoc(function) or "").partition(_ARGS)[0]


def add_options(
    argument: str, convert: Callable[..., Any], parameters: Sequence[inspect.Parameter] = (), panel: str | None = None
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Decorator that adds options to a command. The command receives their converted values in *argument*.

    Args:
        convert: called with the values of the options. Its own parameters are the options if *parameters* is empty.
        panel: heading of these options in the help; None keeps their own headings.
    """
    added = parameters or parameters_of(convert)
    for parameter in added if panel else ():
        parameter.annotation.__metadata__[0].rich_help_panel = panel

    def decorate(function: Callable[..., None]) -> Callable[..., None]:
        own = [parameter for parameter in parameters_of(function) if parameter.name != argument]

        @wraps(function)
        def call(**values: Any) -> None:
            options = {parameter.name: values.pop(parameter.name) for parameter in added}
            function(**values, **{argument: convert(**options)})

        # Arguments of another use of this decorator are keyword-only, and come last.
        set_parameters(call, sorted([*own, *added], key=lambda parameter: parameter.kind))
        return call

    return decorate


def _version(show: bool) -> None:
    if show:
        typer.echo(f"gsanet {__version__}")
        raise typer.Exit


@app.callback()
def _root(
    version: Annotated[
        bool, typer.Option("--version", callback=_version, is_eager=True, help="Print the version and exit.")
    ] = False,
) -> None:
    pass
