"""Links, names, commands, options, recipes and extras in the documentation exist."""

import ast
import re
from pathlib import Path

import pytest
import typer

from gsanet.cli.app import app

ROOT = Path(__file__).parents[1]
RECIPES = ROOT / "src" / "gsanet" / "recipes"
CHANGELOGS = {"CHANGELOG.md"}
"""Pages about earlier versions. Their commands may no longer exist."""

FOLDERS = ("", "docs/", "benchmarks/**/", "train_networks/", "integrations/**/", "src/gsanet/**/")
PAGES = sorted(page for folder in FOLDERS for page in ROOT.glob(f"{folder}*.md"))
GUIDES = [*(page for page in PAGES if page.name not in CHANGELOGS), *sorted(RECIPES.glob("*.toml"))]

LINK = re.compile(r"\]\(([^)\s]+)\)")
NAMES = re.compile(r"\]\(([^)\s]+\.py)\)((?:\s+`[A-Za-z_][\w.]*`)+)")
"""A link to a Python file, followed by names in that file."""


def name_of(page):
    return str(page.relative_to(ROOT))


def without_code(text):
    return re.sub(r"^ *```.*?^ *```", "", text, flags=re.M | re.S)


def anchors(page):
    """Anchors of the headings, as on GitHub."""
    headings = re.findall(r"^#+ (.+)$", without_code(page.read_text()), re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def defined_names(file):
    """Names of classes, functions, variables and attributes in a file."""
    names = set()
    for node in ast.walk(ast.parse(file.read_text())):
        if isinstance(node, ast.ClassDef | ast.FunctionDef):
            names.add(node.name)
        elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            names.add(node.id)
        elif isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store):
            names.add(node.attr)
    return names


def code_lines(page):
    """Lines of code blocks, and text between backticks. In a recipe: indented comments."""
    text = page.read_text().replace("\\\n#", "\\\n").replace("\\\n", " ")
    if page.suffix == ".toml":
        yield from re.findall(r"^#   (.+)$", text, re.M)
        return
    for block in re.findall(r"^ *```\w*\n(.*?)^ *```", text, re.M | re.S):
        yield from (line.strip() for line in block.splitlines())
    yield from (line.strip() for line in re.findall(r"^    gsanet .+$", text, re.M))
    yield from re.findall(r"`([^`\n]+)`", without_code(text))


def commands_in(page):
    """Commands of gsanet, without the word gsanet."""
    for line in code_lines(page):
        for command_line in re.split(r"\s#|&&?|;|\s\|\s", line):
            if match := re.match(r"(?:torchrun .*-m )?gsanet ([a-z].*)", command_line.strip()):
                yield match[1]


def options_of(words):
    """The command at the start of *words* and its options, or None."""
    root = typer.main.get_command(app)
    command, path = root, iter(words)
    options = {"--help"}
    for word in path:
        if word not in getattr(command, "commands", {}):
            break
        command = command.commands[word]
        options |= {name for parameter in command.params for name in (*parameter.opts, *parameter.secondary_opts)}
    return None if command is root else (command, options)


@pytest.mark.parametrize("page", PAGES, ids=name_of)
def test_link_targets_exist(page):
    for target in LINK.findall(without_code(page.read_text())):
        if "://" in target:
            continue
        path, _, anchor = target.partition("#")
        file = (page.parent / path).resolve() if path else page
        assert file.exists(), f"{name_of(page)} links to {target}, which does not exist"
        if anchor and file.suffix == ".md":
            assert anchor in anchors(file), f"{name_of(page)} links to {target}: no such heading"


@pytest.mark.parametrize("page", PAGES, ids=name_of)
def test_names_after_a_link_are_in_the_linked_file(page):
    for path, names in NAMES.findall(page.read_text()):
        known = defined_names(page.parent / path)
        for name in re.findall(r"`([\w.]+)`", names):
            assert set(name.split(".")) <= known, f"{name_of(page)}: {path} has no {name}"


@pytest.mark.parametrize("page", GUIDES, ids=name_of)
def test_commands_and_their_options_exist(page):
    for line in commands_in(page):
        words = line.split()
        command = options_of(words)
        assert command, f"{name_of(page)}: no command `gsanet {words[0]}`"
        for option in re.findall(r"(?<![\w-])--[a-z][a-z-]*", line):
            assert option in command[1], f"{name_of(page)}: `gsanet {words[0]}` has no {option}"
        for recipe in re.findall(r"--config (\S+)", line):
            file = ROOT / recipe if recipe.endswith(".toml") else RECIPES / f"{recipe}.toml"
            # Names in capitals are placeholders.
            assert recipe.isupper() or file.is_file(), f"{name_of(page)}: no recipe {recipe}"


@pytest.mark.parametrize("page", GUIDES, ids=name_of)
def test_options_outside_of_commands_exist(page):
    root = typer.main.get_command(app)
    known = {"--help"}
    for command in root.commands.values():
        for subcommand in (command, *getattr(command, "commands", {}).values()):
            known |= {name for parameter in subcommand.params for name in (*parameter.opts, *parameter.secondary_opts)}
    scripts = " ".join(file.read_text() for file in (ROOT / "benchmarks").rglob("*.py"))
    for option in re.findall(r"`(--[a-z][a-z-]*)", page.read_text()):
        assert option in known or f'"{option}"' in scripts, f"{name_of(page)}: no command has {option}"


@pytest.mark.parametrize(
    ("headline", "page", "row"),
    [
        (r"\[the default\]\S+ \| (\S+)", "results.md", "`balanced`, the default"),
        (r"`--model free` \| (\S+)", "results.md", "`balanced` with `--model free`"),
        (r"as published \| (\S+)", "paper.md", "RAFT flow"),
        (r"`base`\]\S+ alone \| (\S+)", "paper.md", "384×672, DIS flow"),
        (r"\[(\S+) minutes\]", "performance.md", "1920×1080 | none"),
    ],
)
def test_headline_figures_are_those_of_the_pages(headline, page, row):
    (figure,) = re.findall(headline, (ROOT / "README.md").read_text(encoding="utf-8"))
    assert f"{row} | {figure} |" in (ROOT / "docs" / page).read_text(encoding="utf-8")


def test_extras_exist():
    project = (ROOT / "pyproject.toml").read_text()
    extras = re.findall(r"^([a-z]+) = \[", project.partition("[project.optional-dependencies]")[2], re.M)
    for page in (page for page in PAGES if page.name not in CHANGELOGS):
        for extra in re.findall(r"gsanet\[([a-z]+)\]", page.read_text()):
            assert extra in extras, f"{name_of(page)}: gsanet has no extra {extra}"


@pytest.mark.parametrize("page", GUIDES, ids=name_of)
def test_only_uv_tool_changes_the_environment_of_the_tool(page):
    """``uv tool upgrade`` undoes what ``uv pip`` has installed there."""
    assert "uv tool dir" not in page.read_text(encoding="utf-8")


@pytest.mark.parametrize("wrong", [r"pip install [^`\"\n]*'[\w.-]+\[", r"pip install [\\\"']*gsanet"])
def test_commands_of_pip_have_no_single_quotes_and_name_a_checkout(wrong):
    """cmd.exe keeps single quotes, and gsanet is in no package index."""
    root = Path(__file__).parents[1]
    folders = (root / name for name in ("src", "docs", "examples", "integrations", "train_networks"))
    files = [root / "README.md", *(file for folder in folders for file in folder.rglob("*"))]
    texts = (file for file in files if file.suffix in (".py", ".md", ".ipynb"))
    assert not [file.name for file in texts if re.search(wrong, file.read_text())]


@pytest.mark.parametrize("page", [page for page in PAGES if page.name != "CONTRIBUTING.md"], ids=name_of)
def test_pages_use_the_standard_terms(page):
    prose = re.sub(r"`[^`]*`", "", LINK.sub("", without_code(page.read_text())))
    assert not re.findall(r"(?i)\b(?:things?|room|revisions?|(?:first|second) network)\b", prose)
