"""``gsanet serve``: starts the web page and the REST service."""

import inspect
from typing import Annotated, Any

import typer

from gsanet.cli import options as opt
from gsanet.cli.app import add_options, app, command
from gsanet.cli.commands import register
from gsanet.model_files.models import DEFAULT_MODEL
from gsanet.serve.jobs.limits import Limits
from gsanet.utils.errors import Interrupted
from gsanet.utils.startup import stop_signal

WHERE = "Where"
"""Heading in the help."""

_UNITS = {
    "jobs": "N", "queue": "N", "keep": "MINUTES", "max_disk": "GB", "max_size": "MB", "max_seconds": "N",
    "max_pixels": "N", "max_photo_pixels": "N",
}  # fmt: skip
"""Fields of :class:`~gsanet.serve.jobs.limits.Limits` that are options, with their units."""


def _limit_option(name: str, unit: str) -> inspect.Parameter:
    """Option for a field of :class:`~gsanet.serve.jobs.limits.Limits`, with its default and its docstring as help."""
    field = vars(Limits)["__pydantic_fields__"][name]
    option = typer.Option(f"--{name.replace('_', '-')}", help=" ".join(field.description.split()), metavar=unit)
    return inspect.Parameter(
        name,
        inspect.Parameter.POSITIONAL_OR_KEYWORD,
        default=field.default,
        annotation=Annotated[field.annotation, option],
    )


@command("gsanet serve", "gsanet serve --port 8000 --jobs 2 --keep 15", "gsanet serve --host 0.0.0.0 --token new")
@add_options("limits", Limits, [_limit_option(*item) for item in _UNITS.items()], panel="Limits")
@opt.segmenter_options("device", "precision", "runtime", "batch")
def serve(
    host: Annotated[str, typer.Option(metavar="ADDRESS", rich_help_panel=WHERE)] = "127.0.0.1",
    port: Annotated[int, typer.Option(min=0, max=65535, metavar="N", rich_help_panel=WHERE)] = 7860,
    token: Annotated[
        str | None,
        typer.Option(
            envvar="GSANET_TOKEN",
            metavar="TOKEN",
            show_default="none: everybody on this machine",
            rich_help_panel=WHERE,
        ),
    ] = None,
    page: Annotated[bool, typer.Option("--page/--no-page", rich_help_panel=WHERE)] = True,
    model: opt.Model = DEFAULT_MODEL,
    *,
    limits: Limits,
    arguments: dict[str, Any],
) -> None:
    """Start a web page and a REST service that segment uploaded clips.

    The page is at http://127.0.0.1:7860, the REST service below /v1, and its description at /docs. Nothing leaves this
    machine. Ctrl-C stops the server. The next one on this port has its results until --keep ends, and runs its
    unfinished jobs again. A server on any port deletes expired jobs.

    Args:
        host: Address to listen on. The default accepts only this machine; others, such as 0.0.0.0, need --token.
        port: Port to listen on.
        token: Require this token, of at least 16 characters; `new` creates one and prints it. The environment variable
            GSANET_TOKEN sets it too.
        page: Serve the page, or only the REST service.
    """
    import secrets

    from gsanet.serve.http.server import serve as run

    if token == "new":
        token = secrets.token_urlsafe(18)
        typer.echo(f"token: {token}")
    last_lines: list[str] = []
    try:
        run(
            host=host,
            port=port,
            token=token,
            limits=limits,
            arguments={"name_or_path": model, **arguments},
            page=page,
            option_help=option_help(),
            on_ready=typer.echo,
            on_stop=last_lines.append,
        )
    except KeyboardInterrupt:  # the server passes the signal on after its shutdown
        raise Interrupted("".join(last_lines) or "stopped", stop_signal.code or 130) from None


def option_help() -> dict[str, str]:
    """Help text of each option of ``gsanet segment``, by name. The page and the service show the same texts."""
    register(["segment"])  # the command line has only registered `serve`
    root = typer.main.get_command(app)
    params = root.commands["segment"].params  # type: ignore[attr-defined]
    return {param.name: param.help for param in params if param.help}
