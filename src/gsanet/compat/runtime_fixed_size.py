"""Models that gsanet 0.1 exported: a folder with two ONNX files for each input size."""

import math
import re
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from threading import Lock
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from gsanet.model.config import GSANetConfig
from gsanet.runtime.onnx.metadata import INPUTS, KEY, PROBABILITY
from gsanet.runtime.onnx.providers import new_session
from gsanet.runtime.onnx.session import OnnxReferences, OnnxSession
from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import parse_json
from gsanet.video.resize import resize, resize_mask
from gsanet.weights.protobuf import read_metadata

FORMAT = "gsanet-onnx-1"

_NAME = re.compile(r"(?:step|references)_(\d+)x(\d+)\.onnx")

Part = Literal["step", "references"]
"""The frame step segments one frame. The reference encoder computes the features of reference frames."""


def has_fixed_size(file: Path) -> bool:
    """Whether gsanet 0.1 exported *file*."""
    try:
        return _read_metadata(file).get("format") == FORMAT
    except (OSError, ValueError):
        return False


class FixedSizeNetwork(OnnxSession):
    """An exported model of gsanet 0.1.

    Each graph accepts images of one size. Images of another size are resized to the exported size with the nearest
    aspect ratio, and the probability is resized back.

    Args:
        file: any file of the model. The others are in the same folder.

    Raises:
        GsanetError: a file is missing, cannot be opened, or belongs to other weights.
    """

    precision = "float32"
    device = "cpu"
    _reference_outputs = INPUTS[2:]
    _takes_no_references = False

    def __init__(self, file: Path) -> None:
        self._folder = file.parent
        self._sizes = _exported_sizes(self._folder)
        if not self._sizes:
            raise GsanetError(
                f"{file} is only half of an exported model: put step_HxW.onnx and references_HxW.onnx into one folder"
            )
        info = _read_metadata(file)
        self.config = GSANetConfig.from_dict(info["config"])
        self.weights = info["weights"]
        self._sessions: dict[tuple[Part, tuple[int, int]], Any] = {}
        self._lock = Lock()
        # Also reports a damaged file immediately.
        self._step_outputs = [output.name for output in self._open_part("step", self._sizes[0]).get_outputs()]

    def _run(
        self,
        names: Sequence[str],
        rgb: NDArray[np.uint8],
        flow: NDArray[np.uint8],
        references: OnnxReferences | None = None,
        features: NDArray[np.float32] | None = None,
    ) -> list[NDArray[np.float32]]:
        size = self._nearest(rgb.shape[:2])
        inputs = (resize(rgb, size)[None], resize_mask(flow, size)[None], *(references or ()))
        session = self._open_part("step" if references else "references", size)
        outputs = session.run(names, dict(zip(INPUTS, inputs, strict=False)))
        if names[0] == PROBABILITY:
            outputs[0] = resize(outputs[0][0], (rgb.shape[0], rgb.shape[1]))[None]
        return outputs

    def _nearest(self, size: tuple[int, ...]) -> tuple[int, int]:
        """Exported size with the nearest aspect ratio. Among equal ratios, the nearest number of pixels decides."""
        height, width = size

        def distance(other: tuple[int, int]) -> tuple[float, float]:
            ratio = abs(math.log(other[0] * width / (other[1] * height)))
            return ratio, abs(math.log(other[0] * other[1] / (height * width)))

        return min(self._sizes, key=distance)

    def _open_part(self, part: Part, size: tuple[int, int]) -> Any:
        with self._lock:
            if (part, size) not in self._sessions:
                file = self._folder / f"{part}_{size[0]}x{size[1]}.onnx"
                session = new_session(str(file), str(file))
                if _read_metadata(file).get("weights") != self.weights:
                    raise GsanetError(f"{file} was exported from other weights than the files next to it: remove it")
                self._sessions[part, size] = session
            return self._sessions[part, size]


def _exported_sizes(folder: Path) -> list[tuple[int, int]]:
    """Sizes (H,W) for which *folder* has both files."""
    names = [_NAME.fullmatch(file.name) for file in folder.iterdir()]
    files = Counter((int(name[1]), int(name[2])) for name in names if name)
    return sorted(size for size, count in files.items() if count == 2)


def _read_metadata(file: Path) -> dict[str, Any]:
    """Metadata of an exported file. Empty if another program wrote it."""
    return parse_json(read_metadata(file.read_bytes()).get(KEY, "{}"), str(file), dict[str, Any])
