"""A model is a folder with a ``model.json``, which names its networks and their license (docs/export.md)."""

import json
import os
from collections.abc import Callable
from dataclasses import asdict, dataclass, replace
from functools import cache
from pathlib import Path
from typing import Any

from gsanet.migrations.model import FORMAT, migrate_model
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import write_text
from gsanet.utils.text_files import check_schema, read_json

MODEL_FILE = "model.json"

DEFAULT_MODEL = "lite"

_PACKAGE = Path(__file__).parents[1].resolve()

_FOLDERS = ("weights", "weights/base", "free_weights")
"""Of the packaged models. A commercial product deletes the folder ``weights``."""

PACKAGED_ENCODER = _PACKAGE / "free_weights/dinov2.onnx"
"""The DINOv2 of all packaged models."""


@dataclass(frozen=True)
class TrackerFiles:
    """The networks that run on key frames. The detector takes the features of the tracker's encoder."""

    decoder: Path
    encoder: Path = PACKAGED_ENCODER
    detector: Path | None = None
    choice: Path | None = None
    """The weights that choose the subjects among the detections."""


@dataclass(frozen=True)
class PropagationFiles:
    """The network that segments every frame."""

    encoder: Path
    decoder: Path


@dataclass(frozen=True)
class Model:
    """The content of a ``model.json``, with absolute paths."""

    folder: Path
    name: str
    license: str
    commercial_use: bool
    gsanet: Path
    """The weights of GSA-Net."""
    chooses_object: bool
    """Whether the map of GSA-Net says what the object is. Otherwise, it is one input of the choice of subjects."""
    tracker: TrackerFiles
    tracker_size: int
    """Long side of the tracker's input beside a GSA-Net with a frozen encoder, before the scale of a preset."""
    propagation: PropagationFiles | None
    """None: masks are warped along the flow."""
    matting: Path | None
    """None: a guided filter makes the edges."""
    graphs: tuple[Path, ...] = ()
    """Of a packaged model: ONNX graphs without weights, for any GSA-Net with its structure."""

    @classmethod
    def read(cls, folder: Path) -> Model | None:
        """The model in a *folder*. None if it has no :data:`MODEL_FILE`.

        Raises:
            GsanetError: that file is damaged, or a newer gsanet has written it.
        """
        if not (file := folder / MODEL_FILE).is_file():
            return None
        values = migrate_model(read_json(file, dict[str, Any]), folder) | {"folder": folder.resolve()}
        if isinstance(number := values.get("format"), int) and number > FORMAT:
            raise GsanetError(f"{file} was written by a newer gsanet: update gsanet to open this model")
        model = check_schema({"propagation": None} | values, str(file), cls)
        model = check_schema(_with_paths(asdict(model), lambda path: _absolute(folder / path)), str(file), cls)
        if "propagation" not in values:
            return replace(model, propagation=model_for(model.commercial_use).propagation)
        return model

    def write(self) -> None:
        """Writes its :data:`MODEL_FILE`. Files inside its folder get relative paths."""
        values = _with_paths(asdict(self), self._relative)
        del values["folder"], values["graphs"]
        if self.tracker.encoder == PACKAGED_ENCODER:
            del values["tracker"]["encoder"]
        write_text(self.folder / MODEL_FILE, json.dumps({"format": FORMAT} | values, indent=2) + "\n")

    def _relative(self, file: Path) -> str:
        return (file.relative_to(self.folder) if file.is_relative_to(self.folder) else file).as_posix()


def _with_paths(value: Any, convert: Callable[[Path], object]) -> Any:
    """A copy of nested values whose paths are converted."""
    match value:
        case dict():
            return {name: _with_paths(item, convert) for name, item in value.items()}
        case tuple():
            return [_with_paths(item, convert) for item in value]
        case Path():
            return convert(value)
    return value


def _absolute(file: Path) -> Path:
    return file.parent.resolve() / file.name  # the file may be a link, as in the cache of the hub


@cache
def packaged_models() -> dict[str, Model]:
    """The models that this installation has, by name."""
    models = filter(None, (Model.read(_PACKAGE / folder) for folder in _FOLDERS))
    return {model.name: model for model in models if model.gsanet.is_file()}


def is_model_name(name: str) -> bool:
    """Whether an option names a packaged model, and not a file. This installation may lack the default model."""
    return name == DEFAULT_MODEL or name in packaged_models()


def packaged_model(name: str) -> Model:
    """The model with a *name* for which :func:`is_model_name` holds.

    Raises:
        GsanetError: a commercial product has deleted it.
    """
    if name not in packaged_models():
        other = commercial_model().name
        raise GsanetError(f"this installation lacks the non-commercial weights {name}: choose the model {other}")
    return packaged_models()[name]


def commercial_model() -> Model:
    """The packaged model whose weights all allow commercial use."""
    return next(model for model in packaged_models().values() if model.commercial_use)


def model_for(free_weights: bool) -> Model:
    """The packaged model whose networks run beside any GSA-Net. With *free_weights*, they allow commercial use."""
    return commercial_model() if free_weights else packaged_model(DEFAULT_MODEL)


def installed_model_for(free_weights: bool) -> Model | None:
    """As :func:`model_for`. None if a commercial product has deleted that model."""
    return commercial_model() if free_weights else packaged_models().get(DEFAULT_MODEL)


def find_model(name_or_path: str | os.PathLike[str]) -> Model | None:
    """The packaged model with this name, or the model in this folder. None for anything else, such as a file."""
    name = os.fspath(name_or_path)
    if Path(name).is_file():
        return None
    return packaged_model(name) if is_model_name(name) else Model.read(Path(name))


def packaged_file(name: str) -> Path | None:
    """The file with this *name* beside a packaged model, if this installation has it."""
    return next(filter(Path.is_file, (model.folder / name for model in packaged_models().values())), None)
