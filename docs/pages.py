"""Prepares the pages of the site in build/pages, from the same files that a repository shows. `make docs` runs it.

Links to files outside docs/ become links to pages that show these files. Formulas become MathML, which needs no script.
"""

import json
import os
import re
import shutil
from pathlib import Path

from latex2mathml.converter import convert

ROOT = Path(__file__).parents[1]
PAGES = ROOT / "build" / "pages"
SOURCE = ROOT / "build" / "source"
NAMES = {
    "README.md": "index.md",
    "CHANGELOG.md": "changelog.md",
    "CONTRIBUTING.md": "contributing.md",
    "src/gsanet/weights/README.md": "model-card.md",
    "src/gsanet/free_weights/README.md": "model-card-free.md",
    "src/gsanet/assets/ATTRIBUTION.md": "attribution.md",
    "src/gsanet/assets/bunny.mp4": "bunny.mp4",
    "integrations/comfyui/README.md": "comfyui.md",
    "benchmarks/README.md": "benchmarks.md",
    "benchmarks/paper/README.md": "experiments.md",
    "benchmarks/rules/README.md": "rules.md",
    "benchmarks/speed/README.md": "speed.md",
    "train_networks/README.md": "bundled-weights.md",
    "examples/cutout.ipynb": "cutout.md",
    "examples/finetune.ipynb": "finetune.md",
    "examples/research.ipynb": "research.md",
}
"""File in the repository -> page. Files of docs/ keep their names, others are shown below files/."""

API = (
    "remove",
    "segment_to_file",
    "correct",
    "segment_to_folder",
    "render",
    "results.render.edits.Edits",
    "Segmenter",
    "LiveSegmenter",
    "FrameResult",
    "open_clip",
    "Options",
    "evaluation.evaluate",
    "GsanetError",
)
"""What reference.md documents from docstrings."""

LANGUAGES = {".py": "python", ".toml": "toml", ".sh": "sh", "": "docker"}
FENCE = re.compile(r"^ *```.*?^ *```$", re.M | re.S)


def page_of(file: Path) -> Path:
    """The page for a file or folder of the repository, relative to the site."""
    name = file.relative_to(ROOT).as_posix()
    if name in NAMES:
        return Path(NAMES[name])
    if name.startswith("docs/"):
        return Path(name.removeprefix("docs/"))
    return Path("files", f"{name}.md")


def math(latex: str, display: str) -> str:
    """MathML in one line, without characters that Markdown would interpret."""
    latex = latex.strip().replace("{aligned}", "{align*}")
    markup = re.sub(r"\s+", " ", convert(latex, display=display))
    markup = re.sub(r'columnalign="(\w+)"', r'style="text-align:\1"', markup)  # Chromium ignores the attribute
    return re.sub(r">([^<]*)<", lambda text: re.sub(r"[*_\\`|]", lambda c: f"&#{ord(c[0])};", text[0]), markup)


def formulas(text: str) -> str:
    """Replaces GitHub's three notations for math."""
    text = re.sub(r"^( *)```math\n(.*?)^ *```$", lambda m: m[1] + math(m[2], "block"), text, flags=re.M | re.S)
    parts = re.split(f"({FENCE.pattern})", text, flags=re.M | re.S)
    for i in range(0, len(parts), 2):
        parts[i] = re.sub(r"\$`(.+?)`\$|\$([^$`\n]+)\$", lambda m: math(m[1] or m[2], "inline"), parts[i])
    return "".join(parts)


def indented(text: str) -> str:
    """Python Markdown wants four spaces where GitHub accepts two."""
    inside, lines = False, []
    for line in text.splitlines():
        if line.startswith("```"):
            inside = not inside
        spaces = len(line) - len(line.lstrip())
        lines.append(line if inside else " " * spaces + line)
    return "\n".join(lines) + "\n"


def notebook(file: Path) -> str:
    """A notebook as Markdown."""
    cells = json.loads(file.read_text())["cells"]
    texts = [(cell["cell_type"], "".join(cell["source"])) for cell in cells]
    return "\n\n".join(text if kind == "markdown" else f"```python\n{text}\n```" for kind, text in texts) + "\n"


def docstring(text: str) -> str:
    """Replaces Sphinx roles, indents examples as code, and splits entries for several parameters for griffe."""
    text = re.sub(r":[a-z]+:`~?(?:[\w.]+\.)?(\w+)`", r"`\1`", text)
    text = re.sub(r"^( *)(>>> |\.\.\. )(.*?)(  # doctest.*)?$", r"\1    \2\3", text, flags=re.M)

    def split(entry: re.Match[str]) -> str:
        indent, (first, *others) = entry[1], entry[2].split(", ")
        return "".join(f"{indent}{name}: See `{first}`.\n" for name in others) + f"{indent}{first}: "

    return re.sub(r"^( {8,})(\w+(?:, \w+)+): ", split, text, flags=re.M)


def add(file: Path, done: set[Path]) -> None:
    """Writes the page of a file, and those of all files that it links to."""
    if file in done:
        return
    done.add(file)
    page = PAGES / page_of(file)
    page.parent.mkdir(parents=True, exist_ok=True)
    if file.is_dir():
        children = [child for child in sorted(file.glob("*.py")) if child.name != "__init__.py"]
        text = f"# {file.name}\n\n" + "".join(f"- [{child.name}]({child.name})\n" for child in children)
    elif file.suffix == ".ipynb":
        text = notebook(file)
    elif file.suffix == ".md":
        text = indented(formulas(file.read_text()) if "```math" in file.read_text() else file.read_text())
    elif file.suffix in LANGUAGES:
        page.write_text(f"# {file.name}\n\n````{LANGUAGES[file.suffix]}\n{file.read_text()}````\n")
        return
    else:
        shutil.copy(file, page)
        return
    folder = file if file.is_dir() else file.parent

    def link(match: re.Match[str]) -> str:
        path, anchor, name = match[1].partition("#")
        if not path or "://" in path:
            return match[0]
        target = (folder / path).resolve()
        add(target, done)
        return f"]({os.path.relpath(PAGES / page_of(target), page.parent)}{anchor}{name})"

    parts = re.split(f"({FENCE.pattern})", text, flags=re.M | re.S)
    parts[::2] = [re.sub(r"\]\(([^)\s]+)\)", link, part) for part in parts[::2]]
    page.write_text("".join(parts))


def main() -> None:
    """All pages, and a copy of the package whose docstrings are plain Markdown."""
    shutil.rmtree(PAGES, ignore_errors=True)
    shutil.rmtree(SOURCE, ignore_errors=True)
    done: set[Path] = set()
    for file in [*map(ROOT.joinpath, NAMES), *sorted((ROOT / "docs").glob("*.md"))]:
        add(file, done)
    (PAGES / "reference.md").write_text("# Python API\n\n" + "".join(f"::: gsanet.{name}\n\n" for name in API))
    for file in [*(ROOT / "src").rglob("*.py"), ROOT / "src/gsanet/__init__.pyi"]:
        copy = SOURCE / file.relative_to(ROOT / "src")
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(re.sub(r'""".*?"""', lambda text: docstring(text[0]), file.read_text(), flags=re.S))


if __name__ == "__main__":
    main()
