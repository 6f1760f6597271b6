"""Brightens dark frames, together with their neighbors."""

import cv2

from gsanet.segment.motion.neighbors import FrameNeighbors
from gsanet.utils.types import ImageArray
from gsanet.video.color.brightness import brightness_table


def brighten(frame: FrameNeighbors) -> FrameNeighbors:
    """Brightens a frame and its neighbors if the frame is dark."""
    table = brightness_table(frame.current)
    if table is None:
        return frame

    def apply_table(image: ImageArray | None) -> ImageArray | None:
        return None if image is None else cv2.LUT(image, table)

    return frame._replace(
        current=cv2.LUT(frame.current, table),
        previous=apply_table(frame.previous),
        next=apply_table(frame.next),
        images={size: cv2.LUT(image, table) for size, image in frame.images.items()},
    )
