"""What a download will be, before it is rendered: its size in pixels, and its losses."""

from collections.abc import Sequence
from dataclasses import replace
from fractions import Fraction
from itertools import pairwise
from math import inf
from pathlib import Path

from gsanet.preview.download import social
from gsanet.preview.download.framing import crops_around, rendered_indices
from gsanet.preview.download.options import NO_CUTOUT, ExportOptions
from gsanet.preview.frames import PreviewFrame
from gsanet.preview.shots import ids_in
from gsanet.preview.state import Playback
from gsanet.results.render.edits import Box
from gsanet.results.render.framing import crop_size
from gsanet.results.render.renderer import GIF_LACKS_SHADOW
from gsanet.video.resize import limited_size
from gsanet.video.writers.output_file import VARYING_RATE, is_pause, stored_size


def object_ids(frames: Sequence[PreviewFrame], export: ExportOptions) -> list[int]:
    """The IDs of the objects that a download of these *frames* shows."""
    ids = ids_in(frames[index] for index in rendered_indices(frames, export))
    return sorted(id for id in ids if export.objects is None or id in export.objects)


def rendered_size(crops: list[Box], export: ExportOptions, pixel_aspect: float) -> tuple[int, int]:
    """Size (h,w) of the images for these *crops*, unless ``max_megabytes`` reduces it."""
    size = crop_size(crops, export)
    if export.social:
        return social.frame_size(size[0], export.ratio or size[1] / size[0] * pixel_aspect, export.size or inf)
    return limited_size(size, export.size or max(size))


def file_sizes(
    frames: Sequence[PreviewFrame], export: ExportOptions, size: tuple[int, int], playback: Playback, folder: Path
) -> list[tuple[int, int]]:
    """Width and height of each file of a download. Arguments as for :func:`crops_around`."""
    if export.format in (*NO_CUTOUT, "analysis"):
        return [(size[1], size[0])]
    pixel_aspect = Fraction(1) if export.social else export.pixel_aspect(Fraction(playback.pixel_aspect))

    def size_of(file: ExportOptions) -> tuple[int, int]:
        crops = crops_around(frames, file, size, playback.pixel_aspect, playback.fps, folder)
        height, width = rendered_size(crops, file, playback.pixel_aspect)
        return stored_size(export.suffix, width, height, pixel_aspect)

    if export.per_object:
        return [size_of(replace(export, objects=(id,))) for id in object_ids(frames, export)]
    return [size_of(export)]


def known_warnings(frames: Sequence[PreviewFrame], export: ExportOptions, playback: Playback) -> list[str]:
    """The warnings of a download that do not depend on its pixels."""
    has_pause = any(is_pause(second.time - first.time, playback.fps) for first, second in pairwise(frames))
    applies = {
        GIF_LACKS_SHADOW: export.format == "gif" and export.shadow and export.background == "transparent",
        VARYING_RATE: export.format == "prores" and has_pause,
    }
    return [warning for warning, is_true in applies.items() if is_true]
