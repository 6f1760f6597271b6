"""A model is a folder with a ``model.json``, which names its networks and their license (docs/export.md)."""

import os
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import read_json

MODEL_FILE = "model.json"

DEFAULT_MODEL = "lite"

_PACKAGE = Path(__file__).parents[1]

_FOLDERS = ("weights", "weights/base", "free_weights")
"""Of the packaged models. A commercial product deletes the files of the others."""


@dataclass(frozen=True)
class Model:
    """The content of a ``model.json``."""

    name: str
    license: str
    commercial_use: bool
    gsanet: Path
    """The weights of GSA-Net."""
    chooses_object: bool
    """Whether the map of GSA-Net says what the object is. Otherwise, it is one input of the choice of subjects."""
    tracker: Path
    """The detector, the weights for the choice of subjects and the propagation network lie beside this file."""
    tracker_size: int
    """Long side of the tracker's input beside a GSA-Net with a frozen encoder, before the scale of a preset."""
    matting: Path

    @classmethod
    def read(cls, folder: Path) -> Model | None:
        """The model in a *folder*, with absolute paths. None if it has no :data:`MODEL_FILE`.

        Raises:
            GsanetError: that file is damaged.
        """
        if not (folder / MODEL_FILE).is_file():
            return None
        model = read_json(folder / MODEL_FILE, cls)
        gsanet, tracker, matting = (_absolute(folder / file) for file in (model.gsanet, model.tracker, model.matting))
        return replace(model, gsanet=gsanet, tracker=tracker, matting=matting)

    @property
    def _packaged(self) -> Model | None:
        """The packaged model with such a license, unless this installation lacks it."""
        return commercial_model() if self.commercial_use else packaged_models().get(DEFAULT_MODEL)

    @property
    def tracker_option(self) -> str:
        """The value of the option ``refine`` for its tracker: the name of a packaged model, or a path."""
        packaged = self._packaged
        return packaged.name if packaged and packaged.tracker == self.tracker else str(self.tracker)

    @property
    def has_packaged_matting(self) -> bool:
        """Whether its matting network is the one that runs without the option ``matting``."""
        return self._packaged is not None and self._packaged.matting == self.matting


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


def find_model(name_or_path: str | os.PathLike[str]) -> Model | None:
    """The packaged model with this name, or the model in this folder. None for anything else, such as a file."""
    name = os.fspath(name_or_path)
    if Path(name).is_file():
        return None
    return packaged_model(name) if is_model_name(name) else Model.read(Path(name))


def packaged_files(pattern: str) -> list[Path]:
    """The files with weights or graphs inside the package whose names match a *pattern*."""
    return sorted(file for folder in _FOLDERS for file in (_PACKAGE / folder).resolve().glob(pattern))
