"""Layers of the package: imports only point down, and none are circular."""

import ast
from pathlib import Path

import gsanet

ROOT = Path(gsanet.__file__).parent

LAYERS = (
    ("cli",),
    ("training", "evaluation", "prepare", "workers", "serve"),
    ("preview", "live"),
    ("results",),
    ("segment",),
    ("data",),
    ("flow", "runtime"),
    ("model_files",),
    ("migrations",),
    ("video", "model"),
    ("utils",),
)
"""Folders from the top down, as in CONTRIBUTING.md. A folder may import those of lower layers."""

SAME_LAYER = {("training", "evaluation")}
"""Allowed imports within one layer: training selects its best checkpoint with the metrics."""

INSIDE = {
    "segment.prompts": {
        "segment.resume_point",
        *("segment.selection", "segment.engine", "segment.networks", "segment.motion"),
        *("segment.label_images", "segment.object_choice", "segment.options", "segment.result", "segment.settings"),
    },
    "segment.selection": {
        "segment.resume_point",
        *("segment.engine", "segment.networks", "segment.motion"),
        *("segment.label_images", "segment.object_choice", "segment.options", "segment.result", "segment.settings"),
    },
    "segment.engine": {
        "segment.resume_point",
        "segment.backdrop",
        "segment.propagation",
        "segment.networks",
        "segment.motion",
        "segment.label_images",
        "segment.object_choice",
        "segment.options",
        "segment.presets",
        "segment.result",
        "segment.settings",
    },
    "segment.networks": {
        "segment.matting",
        "segment.propagation",
        "segment.motion",
        "segment.options",
        "segment.presets",
        "segment.result",
        "segment.settings",
    },
    "segment.propagation": {"segment.motion", "segment.settings"},
    "segment.motion": {"segment.options"},
    "segment.matting": {"segment.backdrop"},
    "segment.backdrop": {"segment.options"},
    "video.writers": {"video.readers", "video.inputs", "video.images", "video.color", "video.clip", "video.resize"},
    "video.readers": {"video.inputs", "video.images", "video.color", "video.clip", "video.resize", "video.rational"},
    "video.inputs": {"video.images", "video.color", "video.clip", "video.resize"},
    "video.images": {"video.color", "video.clip", "video.resize"},
    "video.color": {"video.clip", "video.resize", "video.rational"},
}
"""What the folders inside `segment` and `video` may import of their parent folder."""

LEVEL = {folder: level for level, folders in enumerate(LAYERS) for folder in folders}


def modules():
    """Every module of the package by its dotted name."""
    files = {}
    for file in sorted(ROOT.rglob("*.py")):
        parts = ("gsanet", *file.relative_to(ROOT).with_suffix("").parts)
        files[".".join(parts[:-1] if parts[-1] == "__init__" else parts)] = file
    return files


MODULES = modules()


def imports(name):
    """Modules of the package that *name* imports, including imports inside functions and for type checking."""
    imported = set()
    for node in ast.walk(ast.parse(MODULES[name].read_text(encoding="utf-8"))):
        if isinstance(node, ast.Import):
            imported |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom) and node.module:
            names = {f"{node.module}.{alias.name}" for alias in node.names}
            imported |= {inner if inner in MODULES else node.module for inner in names}
    return {module for module in imported if module in MODULES and module != name}


IMPORTS = {name: imports(name) for name in MODULES}


def folder(name):
    """Folder whose layer a module is in."""
    return name.removeprefix("gsanet").lstrip(".").partition(".")[0]


def test_every_file_is_in_a_layer():
    unlisted = {name for name in MODULES if folder(name) not in LEVEL} - {"gsanet", "gsanet.__main__"}
    assert not unlisted


def test_imports_point_down():
    offenders = []
    for name in MODULES:
        source = folder(name)
        for other in IMPORTS[name] if source in LEVEL else ():
            target = folder(other)
            if other == "gsanet":
                offenders.append(f"{name} imports the top of the package")
            elif target != source and (source, target) not in SAME_LAYER and LEVEL[source] >= LEVEL[target]:
                offenders.append(f"{name} imports {other}, which is not in a lower layer")
    assert not offenders, "\n".join(offenders)


def test_inner_folders_keep_their_order():
    offenders = []
    for inner, allowed in INSIDE.items():
        parent = inner.split(".")[0]
        for name in (name for name in MODULES if name.startswith(f"gsanet.{inner}.")):
            for other in IMPORTS[name]:
                path = other.removeprefix("gsanet.")
                same_parent = path.split(".")[0] == parent and not path.startswith(f"{inner}.")
                if same_parent and ".".join(path.split(".")[:2]) not in allowed:
                    offenders.append(f"{name} imports {other}")
    assert not offenders, "\n".join(offenders)


def test_no_circular_imports():
    needs = {name: imported for name, imported in IMPORTS.items() if name != "gsanet"}
    done = set()

    def walk(name, path):
        assert name not in path, " -> ".join((*path[path.index(name) :], name))
        if name in done:
            return
        for other in sorted(needs.get(name, ())):
            walk(other, (*path, name))
        done.add(name)

    for name in needs:
        walk(name, ())


def test_class_names_are_unique():
    """A public class name has one meaning in the whole package."""
    modules_by_name = {}
    for name, file in MODULES.items():
        for node in ast.parse(file.read_text(encoding="utf-8")).body:
            if isinstance(node, ast.ClassDef) and not node.name.startswith("_"):
                modules_by_name.setdefault(node.name, []).append(name)
    assert not {name: files for name, files in modules_by_name.items() if len(files) > 1}


def test_contributing_lists_the_same_layers():
    guide = (ROOT.parents[1] / "CONTRIBUTING.md").read_text(encoding="utf-8")
    listed = [line.split("`")[1] for line in guide.splitlines() if line.startswith("| `")]
    assert [name for name in listed if name in LEVEL] == [name for layer in LAYERS for name in layer]
