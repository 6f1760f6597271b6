"""Metadata of exported models, and the models that come with the package."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from functools import cache
from pathlib import Path
from typing import Any

from gsanet.model.config import GSANetConfig
from gsanet.model_files.models import packaged_models
from gsanet.model_files.onnx_constants import TRANSPOSED
from gsanet.model_files.protobuf import read_metadata
from gsanet.utils.limits import THRESHOLD
from gsanet.utils.text_files import parse_json

KEY = "gsanet"
"""Name of the entry in the file's ``metadata_props``."""

FORMAT = "gsanet-onnx-2"

IMAGE_FORMAT = "uint8 RGB, rows of pixels (1,H,W,3), 0..255, H and W multiples of 32; normalised inside the graph"

INPUTS = ("rgb", "flow", "references_rgb", "references_flow")

VOTE_INPUTS = ("references_tokens", "references_maps")
"""Further inputs of a model with the vote: (1,R,n,K) and (1,R,n,1), for the n cells of a frame at stride 16."""

FEATURES = "features"
"""Inner value of a model with the packaged DINOv2: the output of this encoder, (1,K,H/16,W/16)."""

ENCODER_INPUTS = ("rgb", "merged")
"""Inputs of its encoder: uint8 (1,H,W,3), and int64 (n,4), the numbers of the patches that share a token. A patch with
a token of its own is repeated."""

REFINER_INPUTS = ("rgb", "mask", "clicks", "features", "memory", "memory_masks")
"""Inputs of the network that corrects masks: uint8 (1,H,W,3), and float32.

``mask`` (1,H,W) is from 0 to 1, and 0.5 where it is unknown. ``clicks`` (1,H,W) has 1 on the object and -1 beside it.
``features`` (1,H/14,W/14,2C) come from the encoder. ``memory`` (1,M,C) has the second half of those of earlier frames,
and ``memory_masks`` (1,M,4) the object's share of each quarter of these patches."""

REFINER_KEY = "gsanet_refiner"
"""Name of the entry in the metadata of this network that holds its configuration, in JSON."""


PROBABILITY = "probability"
"""First output, (1,H,W). All others but :data:`OWN` and :data:`VOTE_OWN` are slot maps, (1,H/16,W/16) each."""

OWN = ("own_rgb", "own_flow")
"""Outputs with the frame's features as a reference of other frames, (1,1,C,C) each."""

VOTE_OWN = ("own_tokens", "own_maps")
"""Follow them in a model with the vote: what the frame adds to :data:`VOTE_INPUTS`."""

BATCH_NORM = ("weight", "bias", "running_mean", "running_var")
"""Tensors of a batch norm."""


@dataclass(frozen=True)
class ModelCardInfo:
    """Name and license of an exported model."""

    model: str = ""
    """Name or file of the weights."""
    licence: str = "that of the weights it was made from"


@dataclass(frozen=True)
class WeightMapping:
    """Maps a checkpoint's tensors to the initializers of a graph without weights.

    Attributes:
        taken: initializers that are tensors of the checkpoint with the same name. With the suffix :data:`TRANSPOSED`,
            they are transposed.
        folded: maps the name of each convolution to the name and epsilon of the batch norm folded into its ``weight``
            and ``bias``.
    """

    taken: Sequence[str] = ()
    folded: Mapping[str, tuple[str, float]] = field(default_factory=dict)

    def names(self) -> set[str]:
        """Names of the tensors that a checkpoint must have."""
        folded = {f"{norm}.{kind}" for norm, _ in self.folded.values() for kind in BATCH_NORM}
        return (
            {name.removesuffix(TRANSPOSED) for name in self.taken} | {f"{conv}.weight" for conv in self.folded} | folded
        )


@dataclass(frozen=True)
class OnnxMetadata:
    """Metadata of an ONNX file."""

    config: GSANetConfig
    plan: WeightMapping | None = None
    """None if the file contains the weights."""
    facts: ModelCardInfo = field(default_factory=ModelCardInfo)
    versions: Mapping[str, str] = field(default_factory=dict)
    precision: str = "float32"
    """Precision of most layers: ``float32`` or ``int8``."""
    calibrated: str | None = None
    """Fingerprint of the weights for which an int8 graph was calibrated."""
    chooses_object: bool = False
    """As :attr:`gsanet.runtime.interface.Runtime.chooses_object`."""

    def to_json(self) -> str:
        """JSON text. The first entries are those that other programs need."""
        config = self.config.to_dict()
        return json.dumps(
            {
                "format": FORMAT,
                "pictures": IMAGE_FORMAT,
                "mean": config["mean"],
                "std": config["std"],
                "references": config["references"],
                "threshold": THRESHOLD,
                "precision": self.precision,
                "calibrated": self.calibrated,
                "chooses_object": self.chooses_object,
                **asdict(self.facts),
                "versions": dict(self.versions),
                "config": config,
                "weights": None if self.plan is None else asdict(self.plan),
            }
        )

    @classmethod
    def from_json(cls, text: str) -> OnnxMetadata:
        """Inverse of :meth:`to_json`.

        Raises:
            ValueError: the text has another format, or is from a newer gsanet.
        """
        values = parse_json(text, "its metadata", dict[str, Any])
        if values.get("format") != FORMAT:
            raise ValueError(f"its format is {values.get('format')!r}, not {FORMAT!r}")
        try:
            weights = values["weights"]
            plan = None
            if weights is not None:
                folded = {conv: (norm, eps) for conv, (norm, eps) in weights["folded"].items()}
                plan = WeightMapping(tuple(weights["taken"]), folded)
            facts = ModelCardInfo(values["model"], values["licence"])
            config, precision = GSANetConfig.from_dict(values["config"]), values["precision"]
            chooses = bool(values.get("chooses_object"))
            return cls(config, plan, facts, values["versions"], precision, values["calibrated"], chooses)
        except KeyError as error:
            raise ValueError(f"its metadata lacks {error}") from None
        except (TypeError, AttributeError) as error:
            raise ValueError(f"its metadata is damaged ({error})") from None


def reference_names(config: GSANetConfig) -> dict[str, str]:
    """Maps the name of each input with references to that of the output with the frame's own values."""
    return dict(zip(INPUTS[2:] + VOTE_INPUTS * config.vote, OWN + VOTE_OWN * config.vote, strict=True))


def same_network(a: GSANetConfig, b: GSANetConfig) -> bool:
    """Whether both configurations have the same graph. Fields that do not affect the graph may differ."""
    ignored = ("references", "size", "square", "dropout", "flow_size", "free_weights")
    relevant = [{k: v for k, v in config.to_dict().items() if k not in ignored} for config in (a, b)]
    return relevant[0] == relevant[1]


def packaged_graph(config: GSANetConfig, precision: str = "float32", weights: str = "") -> bytes | None:
    """Packaged graph for networks with this configuration. None if there is none.

    Args:
        precision: ``float32`` or ``int8``.
        weights: fingerprint of the weights. An int8 graph fits only the weights of its calibration.
    """
    for info, graph in _graphs():
        if info.precision == precision and same_network(info.config, config) and info.calibrated in (None, weights):
            return graph
    return None


@cache
def _graphs() -> list[tuple[OnnxMetadata, bytes]]:
    """All packaged graphs, two megabytes in total. Cached, because a start reads them several times."""
    graphs = map(Path.read_bytes, sorted({file for model in packaged_models().values() for file in model.graphs}))
    return [(OnnxMetadata.from_json(read_metadata(graph)[KEY]), graph) for graph in graphs]
