"""Synthetic clips of moving discs, and results with IDs."""

import cv2
import numpy as np

from gsanet import open_clip, sample_clip
from gsanet.segment.motion.frames import FrameInfo
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.motion.neighbors import FrameNeighbors
from gsanet.segment.result import FrameResult, list_objects
from gsanet.video.resize import limit_size

SIZE = (108, 192)
FPS = 20
RADIUS = 16
COLORS = ((230, 60, 40), (60, 210, 90))


def texture(seed, size, low, high):
    """Smooth noise, (h,w,3), with enough detail for optical flow."""
    blurred = cv2.GaussianBlur(np.random.default_rng(seed).random((*size, 3), np.float32), (0, 0), 2)
    return cv2.normalize(blurred, None, low, high, cv2.NORM_MINMAX).astype(np.uint8)


def draw(count, centers, post=None, seed=0):
    """Frames (H,W,3) and label maps (H,W). The second disc, label 2, is in front of the first.

    Args:
        centers: for each disc, a function from frame index to center (x,y).
        post: left and right border of a post in front of the discs.
    """
    background = texture(seed, SIZE, 30, 110)
    side = 2 * RADIUS + 1
    patterns = [texture(10 + k, (side, side), 0, 120) // 2 + np.uint8(np.array(c) // 2) for k, c in enumerate(COLORS)]
    (bunny,) = open_clip(sample_clip()).frames_at([0])
    patterns[0] = cv2.resize(bunny.image[45:245, 113:313], (side, side), interpolation=cv2.INTER_AREA)
    disc = cv2.circle(np.zeros((side, side), np.uint8), (RADIUS, RADIUS), RADIUS, 1, -1).astype(bool)
    frames, label_maps = [], []
    for t in range(count):
        frame, labels = background.copy(), np.zeros(SIZE, np.uint8)
        for k, center in enumerate(centers):
            left, top = (round(value) - RADIUS for value in center(t))
            rows, columns = np.nonzero(disc)
            inside = (rows + top >= 0) & (rows + top < SIZE[0]) & (columns + left >= 0) & (columns + left < SIZE[1])
            rows, columns = rows[inside], columns[inside]
            frame[rows + top, columns + left] = patterns[k][rows, columns]
            labels[rows + top, columns + left] = k + 1
        if post is not None:
            frame[:, post[0] : post[1]] = texture(99, SIZE, 150, 250)[:, post[0] : post[1]]
            labels[:, post[0] : post[1]] = 0
        frames.append(frame)
        label_maps.append(labels)
    return frames, label_maps


def with_ids(frames, label_maps):
    """Results with these labels as their IDs, and with the shots of the frames."""
    linker = FlowLinker(lookahead=False)
    results = []
    shot = -1
    for t, (frame, labels) in enumerate(zip(frames, label_maps, strict=True)):
        small = limit_size(frame, 448)
        previous = limit_size(frames[t - 1], 448) if t else None
        link = linker(FrameNeighbors(FrameInfo(t, t / FPS, "", SIZE), small, previous, None))
        if link is None:
            shot = linker.shot
        result = FrameResult(t, t / FPS, f"{t:05d}", frame, (labels > 0).astype(np.float32), frame, {}, SIZE, shot=shot)
        results.append(result.copy_with(ids=labels.astype(np.uint16), objects=list_objects(labels)))
    return results
