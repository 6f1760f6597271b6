"""Writes the files of the sample into the package: `python tests/serve/make_sample.py`.

The masks are computed with the quality `best`. The welcome page plays an animation of them.
"""

from pathlib import Path

import cv2
import numpy as np

from gsanet.segment.segmenter import Segmenter
from gsanet.serve.jobs.sample import MASKS, QUALITY, TIMES, sample_results
from gsanet.video.color.layer import Layer
from gsanet.video.open_clip import open_clip
from gsanet.video.sample_clip import sample_clip
from gsanet.video.writers.video_writer import VideoWriter

ANIMATION = Path(__file__).parents[2] / "src" / "gsanet" / "serve" / "static" / "demo.mp4"
COLOR = (250, 200, 80)


def write_masks() -> None:
    """Segment the sample clip, and write the probabilities as a gray video."""
    clip = open_clip(sample_clip(), **TIMES)
    with VideoWriter(MASKS, clip.fps, crf=26, preset="veryslow") as writer:
        for result in Segmenter.from_pretrained(quality=QUALITY).stream(clip):
            gray = cv2.convertScaleAbs(result.probability, alpha=255)
            writer.write(cv2.cvtColor(gray, cv2.COLOR_GRAY2RGB))


def write_animation() -> None:
    """Draw the sample forward and backward. A line between the frame and the cut-out moves across it."""
    results = [*sample_results()]
    steps = [*results, *results[-2:0:-1]]
    with VideoWriter(ANIMATION, open_clip(sample_clip()).fps, crf=26, preset="veryslow") as writer:
        for angle, result in zip(np.linspace(0, 2 * np.pi, len(steps)), steps, strict=True):
            image = Layer(result.cutout[..., :3], result.cutout[..., 3]).over(np.full_like(result.image, COLOR))
            split = round(image.shape[1] * (0.33 + 0.25 * np.sin(angle)))
            image[:, :split] = result.image[:, :split]
            image[:, split - 1 : split + 1] = 255
            writer.write(image)


if __name__ == "__main__":
    write_masks()
    write_animation()
