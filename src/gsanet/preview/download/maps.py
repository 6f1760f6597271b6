"""Writes what the network sees in one frame: the optical flow and the slot maps."""

from contextlib import closing
from pathlib import Path

from PIL import Image

from gsanet.results.render.panel import PANEL, colormap
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.video.frame_range import FrameRange
from gsanet.video.open_clip import open_clip
from gsanet.video.resize import limited_size, resize

_SIDE = 480
"""Long side of the images."""


def write_maps(segmenter: Segmenter, file: str, time: float, folder: Path) -> None:
    """Writes the maps of the frame of a *file* at a *time* into a new *folder*, as JPEG images."""
    clip = open_clip(file, start=time, end=time + 0.5)
    part = FrameRange(clip, range(clip.length or 0))  # the maps need no later frames
    with closing(segmenter.stream(part, slots=True)) as results:
        result = next(results, None)
    if result is None:
        raise GsanetError("cannot read this frame of the clip: choose another one")
    size = limited_size((clip.height, clip.width), _SIDE)
    images = {"flow": resize(result.flow, size)}
    images |= {name: colormap(resize(slot, size)) for name, slot in result.slots.items() if name in dict(PANEL)}
    folder.mkdir()
    for name, image in images.items():
        Image.fromarray(image).save(folder / f"{name}.jpg", quality=88)
