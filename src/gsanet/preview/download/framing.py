"""The frames that a download shows, and the part of each."""

from bisect import bisect_left
from collections.abc import Sequence
from math import isclose
from pathlib import Path

from gsanet.preview.correct.unfinished import TOLERANCE
from gsanet.preview.download.options import ExportOptions
from gsanet.preview.download.social import SIDES
from gsanet.preview.frames import PreviewFrame, read_image
from gsanet.results.render.edits import Box
from gsanet.results.render.framing import centered_crops, crops_by_shot, find_shots, following_crops, steady_crop, widen
from gsanet.utils.errors import GsanetError


def crops_around(
    frames: Sequence[PreviewFrame],
    export: ExportOptions,
    size: tuple[int, int],
    pixel_aspect: float,
    fps: float,
    folder: Path,
) -> list[Box]:
    """The crop of each frame with the *size* (H,W), before the subject is scaled and moved.

    Args:
        folder: has the preview of the *frames*.
    """
    boxes = [[box for id, box in frame.boxes if export.objects is None or id in export.objects] for frame in frames]
    numbers = [frame.shot for frame in frames]
    if export.centering_margin is not None:
        crops = centered_crops(boxes, numbers, size, export, export.ratio and export.ratio / pixel_aspect, fps)
        own = crops[0][2] / crops[0][3]
        if export.social and not isclose(allowed := _ratio(export, own, pixel_aspect), own):
            return centered_crops(boxes, numbers, size, export, allowed, fps)
        return crops
    if export.crop:
        box = steady_crop(boxes, size, export, pixel_aspect, fps)
        if export.social:
            box = widen(box, _ratio(export, box[2] / box[3], pixel_aspect), size)
        return [box] * len(frames)
    ratio = _ratio(export, size[1] / size[0], pixel_aspect)
    stands = export.background == "file"
    if export.ratio is None:
        return following_crops(boxes, size, ratio, fps, export.reach, stands)
    shots = find_shots(numbers, size, lambda indices: (read_image(folder, frames[index]) for index in indices))
    return crops_by_shot(boxes, shots, ratio, fps, export.reach, stands)


def rendered_indices(frames: Sequence[PreviewFrame], export: ExportOptions) -> range:
    """The indices of the *frames* that a download shows. With ``at``, the other frames only decide its crop.

    Raises:
        GsanetError: the frames end before ``at``.
    """
    if export.at is None:
        return range(len(frames))
    index = bisect_left(frames, export.at - TOLERANCE, key=lambda frame: frame.time)
    if index == len(frames):
        raise GsanetError(f"there is no frame at {export.at:g} s: the last one is at {frames[-1].time:.3f} s")
    return range(index, index + 1)


def _ratio(export: ExportOptions, own: float, pixel_aspect: float) -> float:
    """Columns per row of the crop, for content that has the ratio *own*."""
    shown, widest = export.ratio or own * pixel_aspect, SIDES[1] / SIDES[0]
    return (min(max(shown, 1 / widest), widest) if export.social else shown) / pixel_aspect
