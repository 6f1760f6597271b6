"""Draws the images of the docs, from the bundled clip and weights. After new weights:

    python docs/images/draw.py [--only serve]

The image of the page needs Chromium (`make chromium`). tutorial.py draws the screenshots of the tutorial.
"""

import argparse
from pathlib import Path

import cv2
import numpy as np

import gsanet
from gsanet.results.render.panel import panel
from gsanet.video.sample_clip import sample_clip

HERE = Path(__file__).parent
NAMES = ("demo", "serve")
DEMO = 32
PAGE = 20
"""The frame of the sample that the page shows."""


def write(name: str, image: np.ndarray) -> None:
    """Writes *image* (h,w,3) as a JPEG into this folder."""
    cv2.imwrite(str(HERE / f"{name}.jpg"), image[..., ::-1], [cv2.IMWRITE_JPEG_QUALITY, 88])


def page() -> None:
    """The app with the sample on a new background."""
    from app_window import app_window

    with app_window(1280, 800) as view:
        view.click("#sample")
        view.wait_for_selector("#canvas:not([hidden])")
        view.locator("#scrubber").fill(str(PAGE))
        view.check("[value=sunset]", force=True)
        view.wait_for_timeout(5000)
        view.evaluate("document.activeElement.blur(); scrollTo(0, 0)")
        shot = np.frombuffer(view.screenshot(), np.uint8)
    write("serve", cv2.imdecode(shot, cv2.IMREAD_COLOR)[..., ::-1])


def main() -> None:
    """Draws the chosen images, or all."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=NAMES, action="append", help="may be given several times")
    names = parser.parse_args().only or NAMES
    if "demo" in names:
        results = gsanet.Segmenter.from_pretrained(quality="plain").stream(sample_clip(), slots=True)
        write("demo", panel(next(result for result in results if result.index == DEMO)))
    if "serve" in names:
        page()


if __name__ == "__main__":
    main()
