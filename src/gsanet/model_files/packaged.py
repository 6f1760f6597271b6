"""Finds trained weights by name: inside the package, in a file, or on the hub."""

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from gsanet.migrations.model import networks_beside
from gsanet.model_files.models import (
    DEFAULT_MODEL,
    MODEL_FILE,
    Model,
    PropagationFiles,
    TrackerFiles,
    find_model,
    is_model_name,
    packaged_model,
    packaged_models,
)
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.extras import install_hint
from gsanet.utils.shell import quote_argument

HUB_FILE = "model.safetensors"
"""File name of the weights in a repository on the hub."""

BEST = "best.safetensors"
"""File name of the best weights in the folder of a training run."""

MATTING_VARIABLE = "GSANET_MATTING"
"""Names the matting network of runs without the option."""

SAM2, SAM2_REPOSITORY = "sam2", "facebook/sam2.1-hiera-tiny"
"""SAM 2.1 in its smallest version: its name in options, and on the hub."""

_REPOSITORY = re.compile(r"\w[\w.-]*/\w[\w.-]*")


@contextmanager
def find_weights(name_or_path: str | os.PathLike[str]) -> Iterator[Path]:
    """Context that yields the path of a weights file. The file may be temporary.

    Args:
        name_or_path: name of a packaged model, folder of a model, file, or repository on the hub (``owner/name``).

    Raises:
        GsanetError: there are no such weights.
    """
    name = os.fspath(name_or_path)
    if Path(name).is_file():
        yield Path(name)
    elif model := find_model(name):
        if not model.gsanet.is_file():
            raise GsanetError(f"the model {name} lacks its GSA-Net: there is no {model.gsanet}")
        yield model.gsanet
    elif Path(name).is_dir():  # a run's folder such as runs/mine, not a repository
        raise GsanetError(f"{name} is a folder: give a weights file. For a training run, this is {Path(name, BEST)}")
    elif _REPOSITORY.fullmatch(name) and not name.endswith((".safetensors", ".pth", ".pt")):
        yield _download(name)
    else:
        available = ", ".join(sorted(packaged_models()))
        raise GsanetError(f"no weights {name!r}: neither a file nor one of the package's own ({available})")


def find_sam2(name_or_path: str | os.PathLike[str]) -> str | None:
    """Name or folder of a SAM 2 model for ``transformers``. None if *name_or_path* is no such model.

    Args:
        name_or_path: ``sam2``, a repository on the hub (``owner/name``), or a folder.
    """
    name, path = os.fspath(name_or_path), Path(name_or_path)
    if name == SAM2:
        return SAM2_REPOSITORY
    is_repository = _REPOSITORY.fullmatch(name) and not path.exists() and path.suffix not in (".onnx", ".safetensors")
    return name if is_repository or (path / "config.json").is_file() else None


def with_tracker(model: Model, name_or_path: str | os.PathLike[str]) -> Model:
    """A *model* with the tracker and the propagation network of another one.

    Args:
        name_or_path: the name of a packaged model, the folder of a model, or the ONNX file of a tracker's decoder.

    Raises:
        GsanetError: there is no such model or file.
    """
    name, file = os.fspath(name_or_path), Path(name_or_path)
    if other := packaged_model(name) if is_model_name(name) else Model.read(file):
        return replace(model, tracker=other.tracker, propagation=other.propagation)
    found = networks_beside(check_onnx_file(file))
    propagation = PropagationFiles(**found["propagation"]) if "propagation" in found else model.propagation
    return replace(model, tracker=TrackerFiles(**found["tracker"]), propagation=propagation)


def is_tracker_file(refine: str) -> bool:
    """Whether this value of the option ``refine`` is a file or a model of the user."""
    return not is_model_name(refine) and find_sam2(refine) is None


def check_onnx_file(file: Path) -> Path:
    """Returns the *file* of the option ``refine``. Raises a GsanetError if it is missing, or has weights only."""
    if file.suffix == ".safetensors":
        raise GsanetError(f"refine takes an ONNX file: write one with `gsanet export {quote_argument(file)} -o FOLDER`")
    if not (file.is_file() or (file / MODEL_FILE).is_file()):
        raise GsanetError(f"refine takes {DEFAULT_MODEL}, {SAM2} or an ONNX file: there is no {file}")
    return file


def license_of(name_or_path: str) -> str:
    """License of the weights, as far as it is known."""
    return model.license if (model := find_model(name_or_path)) else "that of the weights it was made from"


def _download(repository: str) -> Path:
    try:
        from huggingface_hub import hf_hub_download
    except ImportError:
        raise GsanetError(
            f"no weights {repository!r}: no such file. To search the hub, {install_hint('hub')}"
        ) from None

    try:
        return Path(hf_hub_download(repository, HUB_FILE))
    except Exception as error:  # each HTTP library has its own exceptions for a lost connection
        raise _hub_error(repository, error) from None


def _hub_error(repository: str, error: BaseException) -> GsanetError:
    """Explains why a download has failed."""
    from huggingface_hub import errors

    if isinstance(error, errors.LocalEntryNotFoundError):  # it says only that the cache has no copy either
        error = error.__cause__ or error
    status = getattr(getattr(error, "response", None), "status_code", None)
    missing, log_in = f"no weights {repository!r}: no such file", "log in with `hf auth login`, or set HF_TOKEN"
    if isinstance(error, errors.GatedRepoError):
        return GsanetError(f"{repository!r} is gated: accept its terms on its page of the hub. Then {log_in}")
    if isinstance(error, errors.RepositoryNotFoundError) or status in (401, 403):
        return GsanetError(f"{missing}, and the hub has no such public model. If it is private or gated, {log_in}")
    if status == 404:
        return GsanetError(f"{missing}, and this repository on the hub has no {HUB_FILE}")
    if isinstance(error, errors.HFValidationError):
        return GsanetError(f"{missing}, and no valid name on the hub ({error_reason(error)})")
    if isinstance(error, errors.OfflineModeIsEnabled):
        return GsanetError(f"{missing}, and the cache of the hub has no copy: unset HF_HUB_OFFLINE to download it")
    reason = f"HTTP status {status}" if status else error_reason(error)
    return GsanetError(f"cannot download {repository!r} from the hub ({reason}): check the connection, and try again")
