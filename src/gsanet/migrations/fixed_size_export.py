"""Gives the models that gsanet 0.1 exported the inputs and outputs of a current graph.

Such a model is a folder with two ONNX files for each input size. One encodes the references, and one segments a frame.
"""

import math
import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from threading import Lock
from typing import Any, Literal

from numpy.typing import NDArray

from gsanet.model.config import GSANetConfig
from gsanet.utils.errors import GsanetError
from gsanet.video.resize import resize, resize_mask

_FORMAT = "gsanet-onnx-1"

_NAME = re.compile(r"(?:step|references)_(\d+)x(\d+)\.onnx")

_REFERENCES = ("references_rgb", "references_flow")

_Part = Literal["step", "references"]


def step_file(path: Path) -> Path | None:
    """The file that segments frames, if *path* is the folder or a file of such a model."""
    if path.is_dir():
        return min(path.glob("step_*.onnx"), default=None)
    step = path.with_name(path.name.replace("references_", "step_"))
    return step if path.suffix == ".onnx" and step.is_file() else None


def open_fixed_size_export(
    file: Path,
    precision: str,
    device: str,
    open_session: Callable[[Path], Any],
    read_metadata: Callable[[Path], Mapping[str, Any]],
) -> FixedSizeGraph | None:
    """The :class:`FixedSizeGraph` of a *file*. None if a later release has exported it."""
    if read_metadata(file).get("format") != _FORMAT:
        return None
    if precision == "int8" or device not in ("auto", "cpu"):
        raise GsanetError(f"{file} is of gsanet 0.1 and runs only on the CPU in float32: export the model again")
    return FixedSizeGraph(file, open_session, read_metadata)


class FixedSizeGraph:
    """Runs such a model on the CPU, for images of any size. It resizes them to the size with the nearest aspect ratio.

    Args:
        file: any file of the model. The others are in the same folder.
        open_session: opens a file in ONNX Runtime.
        read_metadata: reads the entry of gsanet in a file.

    Raises:
        GsanetError: a file is missing, cannot be opened, or belongs to other weights.
    """

    device = "cpu"

    def __init__(
        self, file: Path, open_session: Callable[[Path], Any], read_metadata: Callable[[Path], Mapping[str, Any]]
    ) -> None:
        self._folder, self._open_session, self._read_metadata = file.parent, open_session, read_metadata
        self._sizes = _exported_sizes(self._folder)
        if not self._sizes:
            raise GsanetError(
                f"{file} is only half of an exported model: put step_HxW.onnx and references_HxW.onnx into one folder"
            )
        metadata = read_metadata(file)
        self.config, self.weights = GSANetConfig.from_dict(metadata["config"]), metadata["weights"]
        self._sessions: dict[tuple[_Part, tuple[int, int]], Any] = {}
        self._lock = Lock()
        step = self._open_part("step", self._sizes[0])  # reports a damaged file at once
        self.inputs, self.outputs = step.get_inputs(), step.get_outputs()

    def run(self, names: Sequence[str], inputs: Mapping[str, NDArray[Any]]) -> list[NDArray[Any]]:
        """The outputs with these *names*: the probability and slot maps, or else the features of a reference."""
        height, width = inputs["rgb"].shape[1:3]
        size = self._nearest((height, width))
        images = {"rgb": resize(inputs["rgb"][0], size)[None], "flow": resize_mask(inputs["flow"][0], size)[None]}
        references = [inputs[name] for name in _REFERENCES]
        if not references[0].size:  # the frame is its own reference
            references = self._open_part("references", size).run(_REFERENCES, images)
        if names[0] != "probability":
            return references
        step = self._open_part("step", size)
        probability, *slots = step.run(names, images | dict(zip(_REFERENCES, references, strict=True)))
        return [resize(probability[0], (height, width))[None], *slots]

    def _nearest(self, size: tuple[int, int]) -> tuple[int, int]:
        """Exported size with the nearest aspect ratio. Among equal ratios, the nearest number of pixels decides."""
        height, width = size

        def distance(other: tuple[int, int]) -> tuple[float, float]:
            ratio = abs(math.log(other[0] * width / (other[1] * height)))
            return ratio, abs(math.log(other[0] * other[1] / (height * width)))

        return min(self._sizes, key=distance)

    def _open_part(self, part: _Part, size: tuple[int, int]) -> Any:
        with self._lock:
            if (part, size) not in self._sessions:
                file = self._folder / f"{part}_{size[0]}x{size[1]}.onnx"
                session = self._open_session(file)
                if self._read_metadata(file).get("weights") != self.weights:
                    raise GsanetError(f"{file} was exported from other weights than the files next to it: remove it")
                self._sessions[part, size] = session
            return self._sessions[part, size]


def _exported_sizes(folder: Path) -> list[tuple[int, int]]:
    """Sizes (H,W) for which *folder* has both files."""
    names = [_NAME.fullmatch(file.name) for file in folder.iterdir()]
    files = Counter((int(name[1]), int(name[2])) for name in names if name)
    return sorted(size for size, count in files.items() if count == 2)
