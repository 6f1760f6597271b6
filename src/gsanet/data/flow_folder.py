"""Optical flow of datasets: writes the ``FLOW`` folders for every form of the data layout."""

import logging
import os
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass
from functools import cache, partial
from itertools import chain, groupby
from pathlib import Path
from typing import Any

from gsanet.data.flow_info import flow_info, read_flow_info, require_same_flow, write_flow_info
from gsanet.data.layout import FLOW, FLOW_BACKWARD, RAW, FrameFiles, sequences
from gsanet.flow.base import FlowMethod
from gsanet.flow.color_wheel import Flow, flow_to_picture
from gsanet.flow.flo_files import write_vectors
from gsanet.flow.methods import check_methods, flow_method
from gsanet.flow.sequence import Direction, sequence_flow
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import make_folder, remove_leftovers
from gsanet.utils.input_files import check_not_input, protect_inputs
from gsanet.utils.processes import Progress, cpu_count
from gsanet.utils.threads import parallel_map
from gsanet.video.images.io import read_rgb, read_size, write_rgb
from gsanet.video.inputs.image_sequence import list_images

log = logging.getLogger("gsanet")

SAVE = {"picture": ".png", "flo": ".flo", "npz": ".npz"}
"""File types for the flow of a frame: an image on the color wheel, or the vectors."""

DIRECTIONS: dict[str, tuple[Direction, ...]] = {
    "forward": ("forward",),
    "backward": ("backward",),
    "both": ("forward", "backward"),
}

_CHUNK = 8
"""Frames per task of a thread, for DIS. A network gets one batch, because Ctrl-C waits for running tasks."""

_OUT_HINT = "to write the flow to another folder, pass --out DIR"


@dataclass(frozen=True)
class FlowReport:
    """Report of :func:`fill_flow`. A frame counts once for each direction."""

    written: int
    kept: int
    """Number of frames whose files all existed."""
    sequences: int


_Outputs = dict[int, list[tuple[Path, Path | None]]]
"""Index of each incomplete frame -> its files to write, each with the existing file that it replaces."""


def fill_flow(
    root: Path,
    *,
    method: str = "dis",
    save: Sequence[str] = ("picture",),
    direction: str = "forward",
    gap: int = 1,
    out: Path | None = None,
    overwrite: bool = False,
    jobs: int | None = None,
    progress: Progress | None = None,
    **settings: Any,
) -> FlowReport:
    """Write the flow of every frame that has none. Files have the name of their frame.

    Flow images (PNG) are written to ``FLOW`` and ``FLOW_BACKWARD``. With a *gap* of 3, the folders are ``FLOW_GAP3``
    and ``FLOW_BACKWARD_GAP3``. Vectors are written to folders with the suffix ``_RAW``. Files are written atomically,
    and existing files are kept. An interrupted call can therefore be repeated.

    Args:
        root: dataset, flat (``root/RGB``) or with a folder for each sequence. Flow is computed only within a sequence.
        method: of :data:`gsanet.flow.methods.METHODS`.
        save: any of :data:`SAVE`.
        direction: of :data:`DIRECTIONS`: flow to the next frame, to the previous frame (not negated), or both.
        gap: distance to the other frame. The last *gap* frames of a sequence (backward: the first) use the frame on the
            other side, and the flow is negated. Without a frame on either side, the flow is zero.
        out: output folder of the same form; *root* if None.
        overwrite: whether to replace existing flow.
        jobs: number of threads. Default: the number of CPU cores, or 3 if the method computes one flow at a time.
        progress: called with (finished frames, all frames), by one thread at a time.
        settings: of the method, as for :func:`gsanet.flow.methods.flow_method`.

    Raises:
        GsanetError: the method, a setting or the layout is unknown. A frame is unreadable, or the frames of a sequence
            differ in size. A folder is not writable. A folder contains flow of another method, and *overwrite* is off.
    """
    long_side = settings.pop("long_side", None)
    check_methods([method], **settings)
    _check_choice("save", save, SAVE)
    _check_choice("direction", (direction,), DIRECTIONS)
    if gap < 1:
        raise GsanetError(f"--gap must be at least 1, got {gap}")
    root, out = Path(root), Path(out or root)
    if out != root:
        _require_writable(out)
    videos = sequences(root, check_sizes=False, flow_root=out)
    list_files = cache(_list_files)  # flat sequences share their folder
    targets = [
        (video.frames, each, _output_folders(out / video.folder.relative_to(root), each, gap, save))
        for each in DIRECTIONS[direction]
        for video in videos
    ]
    folders = list(dict.fromkeys(folder for _, _, by_suffix in targets for folder in by_suffix.values()))
    for folder in folders:
        remove_leftovers(folder)
    info = flow_info(method, long_side=long_side, **settings)
    existing = {folder: {kind for kind in SAVE if list_files(folder, SAVE[kind])} for folder in folders}
    kept = [folder for folder in folders if existing[folder] and not overwrite]
    for folder in kept:
        require_same_flow(folder, info)
    if unknown := next((folder for folder in kept if read_flow_info(folder) is None), None):
        log.warning(
            "%s holds flow of an unknown method, which is kept: --overwrite replaces it with %s", unknown, method
        )
    tasks = [
        (frames[start::gap], each, _missing_files(frames[start::gap], by_suffix, overwrite, list_files))
        for frames, each, by_suffix in targets
        for start in range(gap)  # every gap-th frame forms a sequence of its own
    ]
    todo = sum(len(outputs) for *_, outputs in tasks)
    report = FlowReport(todo, sum(len(frames) for frames, _, _ in targets) - todo, len(videos))
    progress = progress or (lambda done, total: None)
    progress(0, todo)
    if not todo:
        return report
    # Create the method only now, because this may load or download a network.
    compute = flow_method(method, long_side=long_side, **settings)
    for folder in dict.fromkeys(
        file.parent for *_, outputs in tasks for files in outputs.values() for file, _ in files
    ):
        _require_writable(folder)
        # Flow without a record keeps none, because its method is unknown.
        if not existing[folder] or (overwrite and read_flow_info(folder) != info):
            write_flow_info(folder, info, replacing=bool(existing[folder]))
    # With a network, two threads read, render and write while one computes.
    threads, size = (jobs or cpu_count(), _CHUNK) if compute.parallel else (jobs or 3, compute.batch)
    chunks = (
        partial(_fill, compute, frames, each, dict(chunk))
        for frames, each, outputs in tasks
        for _, chunk in groupby(outputs.items(), lambda item: item[0] // size)
    )
    inputs = (frame.rgb for video in videos for frame in video.frames)
    with protect_inputs(inputs), closing(parallel_map(chunks, threads, queued=threads)) as filled:
        for done, _ in enumerate(chain.from_iterable(filled), 1):
            progress(done, todo)
    for folder in folders:
        if overwrite and existing[folder] <= set(save):
            write_flow_info(folder, info)
    return report


def _missing_files(
    frames: list[FrameFiles],
    folders: dict[str, Path],
    overwrite: bool,
    list_files: Callable[[Path, str], dict[str, Path]],
) -> _Outputs:
    """Files to write for the frames of one sequence. *folders* has the folder of each suffix."""
    outputs: _Outputs = {}
    for index, frame in enumerate(frames):
        for suffix, folder in folders.items():
            old = list_files(folder, suffix).get(frame.name)
            if overwrite or old is None:
                outputs.setdefault(index, []).append((folder / f"{frame.name}{suffix}", old))
    if outputs:
        _require_one_size(frames)
    return outputs


def _output_folders(folder: Path, direction: Direction, gap: int, save: Sequence[str]) -> dict[str, Path]:
    """Suffix of each file type in *save* -> its folder, beside ``RGB`` in *folder*."""
    name = (FLOW if direction == "forward" else FLOW_BACKWARD) + (f"_GAP{gap}" if gap > 1 else "")
    return {SAVE[kind]: folder / (name if kind == "picture" else name + RAW) for kind in save}


def _list_files(folder: Path, suffix: str) -> dict[str, Path]:
    """Existing files by name without extension. Images may have any extension."""
    if suffix == SAVE["picture"]:
        return list_images(folder, empty=True)
    return {file.stem: file for file in folder.glob(f"[!.]*{suffix}")}


def _fill(method: FlowMethod, frames: list[FrameFiles], direction: Direction, chunk: _Outputs) -> list[int]:
    """Writes the files of nearby frames, and returns their indices."""
    # Also read the frames next to the chunk. The flow of its first or last frame needs them.
    start = max(0, min(chunk) - 1)
    images = (read_rgb(frame.rgb) for frame in frames[start : max(chunk) + 2])
    flows = sequence_flow(images, method, direction, [index - start for index in chunk])
    for outputs, flow in zip(chunk.values(), flows, strict=True):
        for file, old in outputs:
            _write(file, old, flow)
    return list(chunk)


def _write(file: Path, old: Path | None, flow: Flow) -> None:
    if old is not None:
        check_not_input(old)
    if file.suffix == SAVE["picture"]:
        write_rgb(file, flow_to_picture(flow))
    else:
        write_vectors(file, flow)
    if old is not None and not old.samefile(file):
        old.unlink()  # two images with the same name and different extensions would be an error


def _check_choice(option: str, values: Sequence[str], choices: dict[str, Any]) -> None:
    unknown = [value for value in values if value not in choices]
    if unknown or not values:
        problem = f"unknown --{option} {', '.join(unknown)}" if unknown else f"--{option} is empty"
        raise GsanetError(f"{problem}: choose from {', '.join(choices)}")


def _require_one_size(frames: list[FrameFiles]) -> None:
    first, *others = frames
    size = read_size(first.rgb)
    for frame in others:
        if (frame_size := read_size(frame.rgb)) != size:
            raise GsanetError(
                f"{frame.rgb} is {frame_size[1]}x{frame_size[0]} and {first.rgb.name} is {size[1]}x{size[0]}: "
                "optical flow needs frames of equal size, so resize them"
            )


def _require_writable(folder: Path) -> None:
    make_folder(folder, _OUT_HINT)
    if not os.access(folder, os.W_OK | os.X_OK):
        raise GsanetError(f"cannot write into {folder}: {_OUT_HINT}")
