"""Options with choices: listed in the help, completed by the shell, and checked before a command starts its work.

Importing the tables of the library takes seconds, which is too slow for the help. Their names are repeated here, each
with a short description. ``tests/cli/test_help.py`` checks that both are equal.
"""

from collections.abc import Iterable
from typing import Any, cast

import typer

from gsanet.utils.errors import GsanetError

Meanings = dict[str, str]

QUALITIES: Meanings = {
    "fast": "smaller images and simpler edges: for long clips",
    "balanced": "the large networks run on key frames: on few in quiet scenes, on many in fast ones",
    "best": "more of these frames, at a higher resolution: slower",
    "plain": "one forward pass per frame at the model's size, and nothing else: to compare models as papers do",
}
PRECISIONS: Meanings = {
    "auto": "float32; with torch bfloat16 where that is faster",
    "float32": "exact",
    "bfloat16": "torch only: faster on newer processors, less exact",
    "int8": "onnx only: faster on newer processors, less exact",
}
FLOW_DIRECTIONS: Meanings = {
    "forward": "the next frame",
    "both": "also the previous frame: the network runs once with each",
}
FLOW_PRECISIONS: Meanings = {
    "auto": "on a GPU float16, else float32",
    "float32": "exact",
    "float16": "for GPUs",
    "bfloat16": "for newer GPUs and processors",
}
RUNTIMES: Meanings = {
    "auto": "torch on a GPU or if a model needs it, else onnx",
    "torch": "PyTorch: needs gsanet[torch]",
    "onnx": "ONNX Runtime: CPUs, and GPUs with another package of it",
}
FLOWS: Meanings = {
    "dis": "OpenCV's DIS: fast on any CPU",
    "dis-sharp": "sharper outlines, takes twice as long",
    "dis-fine": "sharper still, takes four times as long",
    "dis-fast": "coarser and faster",
    "dis-ultrafast": "coarser and faster still",
    "raft-small": "RAFT, a network: slow without a GPU",
    "raft-large": "RAFT, the larger one",
}
SAVES: Meanings = {
    "masks": "black and white PNG, one per frame",
    "overlay": "overlay.mp4: the object tinted",
    "alpha": "alpha.webm: the object alone, on transparency",
    "prores": "prores.mov: the same for video editors, large",
    "composite": "composite.mp4: the object on a --background",
    "cutout": "PNG: the object alone, on transparency",
    "matte": "16-bit gray PNG: the opacity of the object, for keyers and editors",
    "exr": "OpenEXR for compositors: premultiplied RGBA, half floats, linear light",
    "probability": "gray PNG: the probability of the object",
    "ids": "palette PNG as in DAVIS: each object in its own color",
    "rle": "rle.jsonl: masks in COCO's run-length code",
    "coco": "coco.json: for annotation tools and training",
    "cvat": "cvat.json: tracks of the objects, for CVAT",
    "yolo": "text files with outlines, for Ultralytics' YOLO",
    "frames": "the frames that coco.json and yolo/ name",
    "flow": "the optical flow, as colors",
    "slots": "gray PNG: the attention maps of the model's slots",
    "panel": "the frame, its flow, slot maps and mask in one image",
    "panel_video": "panel as a video",
}
PROTOCOLS: Meanings = {
    "davis16": "DAVIS-2016, one object",
    "davis17-merged": "DAVIS-2017, all objects merged",
    "davis17-unsupervised": "DAVIS-2017, object by object: for masks from `gsanet segment --save ids`",
    "fbms": "FBMS-59",
    "youtube-objects": "YouTube-Objects",
    "segtrack2": "SegTrack v2",
    "long-videos": "Long Videos",
    "vsod": "video salient object detection",
}
DATASETS: Meanings = {
    "duts": "DUTS: images with masks, for `gsanet pretrain`",
    "davis16": "DAVIS-2016: videos",
    "davis17": "DAVIS-2017: videos",
    "ytvos": "YouTube-VOS: videos, for training",
    "mose": "MOSE: videos, for training",
    "lvos": "LVOS: long videos",
    "fbms": "FBMS-59: videos",
    "youtube-objects": "YouTube-Objects: videos, for evaluation",
    "segtrack2": "SegTrack v2: videos, for evaluation",
    "davsod": "DAVSOD: videos",
    "folder": "your own clips with masks",
    "coco": "your own annotations: COCO's JSON and the images",
}
FLOW_FILES: Meanings = {
    "picture": "FLOW/*.png, as colors: what training reads",
    "flo": "FLOW_RAW/*.flo, the vectors (Middlebury's format)",
    "npz": "FLOW_RAW/*.npz, the vectors (NumPy's format)",
}
DIRECTIONS: Meanings = {
    "forward": "to the next frame",
    "backward": "to the previous frame, in separate folders",
    "both": "to both",
}
ENGINES: Meanings = {"local": "on this machine", "ray": "with Ray, here or on a cluster: needs gsanet[ray]"}
STAGES: Meanings = {"pretrain": "", "train": ""}
ACCELERATORS: Meanings = {"auto": "a GPU if there is one", "cpu": "", "cuda": "NVIDIA", "mps": "Apple"}
FRAMES: Meanings = {"all": "every annotated frame", "inner": "without the first and the last"}
RESOLUTIONS: Meanings = {"480p": "", "full": ""}
ROWS: Meanings = {"markdown": "", "latex": ""}

DEVICE = "auto|cpu|webgpu|cuda|cuda:1|mps|directml|coreml"
"""Examples of device names, for the help. Any number may follow ``cuda:``."""


def choice(
    name: str,
    choices: Meanings,
    several: bool = False,
    default: str | bool = True,
    panel: str | None = None,
) -> Any:
    """Creates an option with one value of *choices*, or an argument if *name* has no dashes.

    Its help has a line for each choice with a description.

    Args:
        several: accept several values, separated by commas.
        default: text for the help, if the default is not in *choices*.
    """

    def check(param: typer.CallbackParam, value: str | None) -> str | None:
        if not value:  # selects the default; an empty list is an error later
            return value if several else cast("str | None", param.default)
        unknown = [item for item in (split_commas(value) if several else [value]) if item not in choices]
        if unknown:
            commas = ", or several of them with commas between" if several else ""
            raise GsanetError(f"{name} must be {join_or(choices)}{commas}, not {unknown[0]!r}")
        return value

    def complete(incomplete: str) -> list[tuple[str, str]]:
        items, comma, prefix = incomplete.rpartition(",")
        return [(f"{items}{comma}{value}", text) for value, text in choices.items() if value.startswith(prefix)]

    shared: dict[str, Any] = {"help": meanings(choices), "callback": check, "autocompletion": complete}
    if not name.startswith("-"):
        return typer.Argument(metavar=name, **shared)
    metavar = "A,B,..." if several else "|".join(choices) if len(choices) < 8 else "NAME"
    return typer.Option(name, metavar=metavar, show_default=default, rich_help_panel=panel, **shared)


def split_commas(text: str) -> list[str]:
    """Splits ``a, b,`` into its items, without duplicates."""
    return list(dict.fromkeys(item.strip() for item in text.split(",") if item.strip()))


def meanings(choices: Meanings) -> str:
    """Lines of the help for choices with a description. :mod:`gsanet.cli.help` formats them."""
    return "".join(f"\n{value}  {meaning}" for value, meaning in choices.items() if meaning)


def join_or(names: Iterable[str]) -> str:
    """Joins names: ``a, b or c``."""
    *others, last_name = names
    return f"{', '.join(others)} or {last_name}" if others else last_name
