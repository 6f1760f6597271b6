"""Write ``surface.json`` of a release: all that users can type, import or read, by name and limit.

Run it once per release, from a checkout of it, and never edit the file again::

    PYTHONPATH=src python tests/released/write_surface.py tests/released/REVISION/surface.json

Revision f62eafd listed the choices of its options in help texts only. They were added to its file by hand.
"""

from __future__ import annotations

import dataclasses
import inspect
import json
import os
import re
import subprocess
import sys
import tempfile
import urllib.request
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any

import typer

PACKAGES = ("gsanet", *(f"gsanet.{name}" for name in ("evaluation", "flow", "model", "prepare", "segment", "video")))
"""Everything in their ``__all__`` is public."""

RETURNED = {
    *("BatchReport", "ClipJob", "Evaluation", "FrameResult", "GSANetOutput", "PartReport", "ReferenceFeatures"),
    *("Report", "Result"),
}
"""Classes that only gsanet creates. The arguments of their constructors are private."""

WITH_METHODS = {"Segmenter", "LiveSegmenter", "VideoWriter"}
"""Classes whose methods users call."""


def surface(checkout: Path) -> dict[str, Any]:
    """The whole surface of the installed release."""
    signatures, paths = imports(checkout)
    return {
        "commands": commands(),
        "imports": signatures,
        "paths": paths,
        "attributes": attributes(signatures),
        "recipes": sorted(file.stem for file in Path(import_module("gsanet").__file__ or "").parent.glob("recipes/*")),
        "recipe": without_none(dataclasses.asdict(import_module("gsanet.training.config").TrainingConfig())),
        "summary": sorted(summary_keys()),
        "rest": rest(),
    }


def all_commands() -> dict[str, Any]:
    """Commands and subcommands as Typer has them, by the words that the user types."""
    with suppress(AttributeError):  # f62eafd has no register()
        import_module("gsanet.cli.commands").register()
    app: Any = getattr(import_module("gsanet.cli"), "app", None) or import_module("gsanet.cli.app")
    root = typer.main.get_command(getattr(app, "app", app))

    def walk(words: str, command: Any) -> Iterator[tuple[str, Any]]:
        yield words, command
        for name, child in getattr(command, "commands", {}).items():
            yield from walk(f"{words} {name}".strip(), child)

    return dict(walk("", root))


def commands() -> dict[str, Any]:
    """Command -> its number of arguments, and option -> accepted values."""
    found = {}
    for words, command in all_commands().items():
        options, arguments = {}, []
        for parameter in command.params:
            if parameter.param_type_name == "argument":
                arguments.append(parameter.name + "..." * (parameter.nargs != 1) + "?" * (not parameter.required))
            else:
                options |= dict.fromkeys([*parameter.opts, *parameter.secondary_opts], accepted(parameter, command))
        found[words] = {"arguments": arguments, "options": options}
    return found


def accepted(parameter: Any, command: Any) -> str | list[str]:
    """Values of an option: ``flag``, ``text``, limits such as ``64..`` and ``2..32``, or a list of choices."""
    if parameter.is_flag:
        return "flag"
    low, high = getattr(parameter, "min", None), getattr(parameter, "max", None)
    if low is not None or high is not None:
        return f"{'' if low is None else low}..{'' if high is None else high}"
    offered = [item.value for item in parameter.shell_complete(typer.Context(command), "")]
    return offered or [name for name in (parameter.metavar or "").split("|") if name.islower()] or "text"


def imports(checkout: Path) -> tuple[dict[str, Any], list[str]]:
    """Public functions and classes with their arguments; and other import paths that the documentation names."""
    documents = [checkout / "README.md", *checkout.glob("docs/**/*.md"), *checkout.glob("examples/*")]
    public = {f"{package}.{name}" for package in PACKAGES for name in import_module(package).__all__}
    named = {path for file in documents for path in paths_in(file.read_text(encoding="utf-8"))}
    signatures: dict[str, Any] = {}
    seen: dict[int, str] = {}
    for path in sorted((public | named) - {"gsanet.__version__"}, key=lambda path: (path.count("."), path)):
        value = importable(path)
        if value is None or value[0] in signatures:
            continue
        path, thing = value
        if callable(thing) and id(thing) not in seen:
            seen[id(thing)] = path
            signatures |= arguments_of(path, thing)
    others = {found[0] for path in public | named if (found := importable(path))}
    return signatures, sorted(others - signatures.keys())


def paths_in(text: str) -> Iterator[str]:
    """Dotted names of ours in a text, and the names in its import lines."""
    yield from re.findall(r"\bgsanet(?:\.[A-Za-z_]\w*)+", text)
    for module, names in re.findall(r"^\s*from (gsanet[\w.]*) import ([\w, ]+)$", text, re.M):
        yield from (f"{module}.{name.strip()}" for name in names.split(","))


def importable(path: str) -> tuple[str, Any] | None:
    """The part of a dotted path that an import statement can name, and what it is; None if nothing is there."""
    parent, _, name = path.rpartition(".")
    if not parent:
        return None
    try:
        return path, import_module(path)
    except ModuleNotFoundError:
        pass
    try:
        return path, getattr(import_module(parent), name)
    except ModuleNotFoundError:  # a method or field: its class is what can be imported
        return importable(parent)
    except AttributeError:
        return None


def arguments_of(path: str, thing: Any) -> dict[str, list[str]]:
    """Names of the arguments of a function, or of a class and its public methods."""
    if not inspect.isclass(thing):
        return {path: arguments(thing)}
    methods = [name for name in vars(thing) if name[0] != "_"] if thing.__name__ in WITH_METHODS else []
    return {
        path: [] if thing.__name__ in RETURNED else arguments(thing),
        **{f"{path}.{name}": arguments(getattr(thing, name)) for name in methods if callable(getattr(thing, name))},
    }


def arguments(function: Any) -> list[str]:
    """Names that a caller may write."""
    try:
        parameters = inspect.signature(function).parameters.values()
    except ValueError:  # of a class written in C
        return []
    return [
        one.name for one in parameters if one.kind not in (one.VAR_POSITIONAL, one.VAR_KEYWORD) and one.name != "self"
    ]


def attributes(signatures: Iterable[str]) -> dict[str, list[str]]:
    """Public attributes and methods of the public classes, without those that other packages define."""
    classes = {path: found[1] for path in signatures if (found := importable(path)) and found[0] == path}
    return {path: sorted(class_attributes(thing)) for path, thing in classes.items() if inspect.isclass(thing)}


@cache
def class_attributes(thing: type) -> set[str]:
    """Names that the class and its bases in this package define, or set in their methods."""
    names: set[str] = set()
    for base in thing.__mro__:
        if base.__module__.startswith("gsanet"):
            names |= vars(base).keys() | vars(base).get("__annotations__", {}).keys()
            if "Module" not in {parent.__name__ for parent in base.__mro__}:  # layers of a network are internal
                names |= set(re.findall(r"^ +self\.(\w+)(?:: .+)? = ", inspect.getsource(base), re.M))
    return {name for name in names if name[0] != "_"}


def without_none(value: Any) -> Any:
    """The same settings as TOML can have them."""
    if isinstance(value, dict):
        return {key: without_none(item) for key, item in value.items() if item is not None}
    return [without_none(item) for item in value] if isinstance(value, list | tuple) else value


def summary_keys() -> Iterable[str]:
    """Keys of ``summary.json``, with a dot before those inside another one."""
    clip = import_module("gsanet").sample_clip()
    found: set[str] = set()
    known = commands()["segment"]["options"]
    with tempfile.TemporaryDirectory() as folder:
        for number, more in enumerate(([], ["--object", "all"])):
            if set(more) & {"--object"} and "--object" not in known:
                continue
            short = ["--duration", "0.2"] if "--duration" in known else []
            words = [
                "segment",
                str(clip),
                "--out",
                f"{folder}/{number}",
                "--size",
                "64",
                "--save",
                "masks",
                *short,
                *more,
            ]
            subprocess.run([sys.executable, "-m", "gsanet", *words], check=True, stdout=subprocess.DEVNULL)
            (file,) = Path(folder, str(number)).glob("*/summary.json")
            found |= keys(json.loads(file.read_text()))
    return found


def keys(values: dict[str, Any]) -> set[str]:
    """Keys, and those of dictionaries and of lists of dictionaries one level below."""
    found = set(values)
    for key, value in values.items():
        inner = value[0] if isinstance(value, list) and value else value
        found |= {f"{key}.{name}" for name in inner} if isinstance(inner, dict) else set()
    return found


def rest() -> dict[str, list[str]]:
    """Routes of the REST service, and the options of a job."""
    if "serve" not in commands():
        return {"routes": [], "options": []}
    command = [sys.executable, "-m", "gsanet", "serve", "--port", "0", "--no-page"]
    with (
        tempfile.TemporaryDirectory() as folder,
        subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env={**os.environ, "TMPDIR": folder}) as server,
    ):
        assert server.stdout is not None
        address = next(line.strip() for line in server.stdout if line.startswith("http"))
        with urllib.request.urlopen(f"{address}/openapi.json") as answer:
            described = json.load(answer)
        server.terminate()
    routes = [f"{method.upper()} {path}" for path, methods in described["paths"].items() for method in methods]
    return {"routes": sorted(routes), "options": sorted(job_options(described))}


def job_options(described: Any) -> set[str]:
    """Names in the schema of the form field ``options``."""
    if isinstance(described, dict):
        if "quality" in described.get("properties", {}):
            return set(described["properties"])
        described = list(described.values())
    return {name for item in described for name in job_options(item)} if isinstance(described, list) else set()


if __name__ == "__main__":
    file = Path(sys.argv[1])
    file.parent.mkdir(parents=True, exist_ok=True)
    text = json.dumps(surface(Path.cwd()), indent=1)
    # Innermost lists on one line, to keep the file short.
    text = re.sub(r"\[[^\[\]{}]*\]", lambda found: " ".join(found[0].split()), text)
    file.write_text(text + "\n")
