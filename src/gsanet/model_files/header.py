"""Header of a weights file, read without torch."""

from dataclasses import field
from pathlib import Path
from typing import Any, Literal, get_args

from safetensors import SafetensorError, safe_open

from gsanet.model.config import GSANetConfig
from gsanet.utils.config import ConfigError, config_dataclass, parse_config
from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import parse_json

FORMAT = "gsanet-1"

Kind = Literal["gsanet", "saliency", "refiner"]
"""Type of the model: the video model of stage 2, the image model of stage 1, or the one that corrects masks."""


@config_dataclass
class Header:
    """Sections of the header of a weights file, which stores them as JSON."""

    config: GSANetConfig
    info: dict[str, Any] = field(default_factory=dict)
    """Metadata of the training."""


def read_header(path: Path) -> tuple[Kind, GSANetConfig, dict[str, Any]]:
    """Type, configuration and training metadata of a file from :func:`gsanet.model_files.checkpoint.save_model`.

    Raises:
        GsanetError: the file is missing, or gsanet did not write it.
    """
    if not path.is_file():
        raise GsanetError(f"no such weights file: {path}")
    try:
        path.open("rb").close()  # safetensors reports a missing permission as a missing file
        with safe_open(path, framework="np") as file:
            metadata = file.metadata() or {}
            sizes = {size for name in file.keys() for size in file.get_slice(name).get_shape()}  # noqa: SIM118
    except SafetensorError as error:
        raise GsanetError(f"{path} is not a safetensors file ({error})") from None
    except OSError as error:
        raise GsanetError(f"cannot read {path}: {error.strerror or error}") from None
    kind: Any = metadata.get("kind")
    if metadata.get("format") != FORMAT or kind not in get_args(Kind):
        raise GsanetError(f"{path} was not written by gsanet: its header names no gsanet model")
    try:
        sections = {
            name: parse_json(metadata[name], f"the header of {path}") for name in ("config", "info") if name in metadata
        }
        header = parse_config(Header, sections)
    except ConfigError as error:
        raise GsanetError(f"the header of {path}: {error}; it may need a newer gsanet") from None
    # A wrong width in a damaged header could allocate all memory.
    config = header.config
    missing = {config.channels, config.detail_channels, config.edge_channels} - {0} - sizes
    if missing:
        raise GsanetError(
            f"{path} is damaged: its header names a width of {max(missing)}, and no tensor has that width"
        )
    return kind, header.config, header.info


def read_config(path: Path) -> GSANetConfig:
    """Configuration of a video model.

    Raises:
        GsanetError: the file holds a model of stage 1; or see :func:`read_header`.
    """
    kind, config, _ = read_header(path)
    if kind != "gsanet":
        raise not_a_video_model(path, kind)
    return config


def not_a_video_model(path: Path, kind: Kind) -> GsanetError:
    """Error for a model of another type than ``gsanet``."""
    if kind == "refiner":
        return GsanetError(f"{path} holds a model that corrects masks: `gsanet export` writes it for --refine")
    return GsanetError(f"{path} holds a saliency (pretraining) model; give it to `gsanet train --pretrained` first")


def not_finite(path: Path) -> GsanetError:
    """Error for weights that hold NaN or infinity."""
    return GsanetError(f"{path} holds NaN: the training run diverged. Use an earlier checkpoint, or train again")
