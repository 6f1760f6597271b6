"""Prints where the object is, frame by frame, as a robot needs it: python examples/camera.py 0

The argument is the number of a camera, or a video.

For calls and OBS, a virtual camera shows the object on green or another color. It needs `pip install pyvirtualcam`, and
OBS on Windows and macOS or v4l2loopback on Linux:

    python examples/camera.py 0 --virtual
    python examples/camera.py 0 --virtual 40,40,60
"""

import argparse
from contextlib import ExitStack

import cv2
import numpy as np

import gsanet

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("source", help="number of a camera, or a video")
parser.add_argument("--virtual", nargs="?", const="0,177,64", metavar="R,G,B", help="feed a virtual camera")
arguments = parser.parse_args()
source, color = arguments.source, arguments.virtual and np.array(arguments.virtual.split(","), np.uint8)
camera = cv2.VideoCapture(int(source) if source.isdigit() else source)
if not camera.isOpened():
    parser.error(f"cannot open {source}")
fps = max(camera.get(cv2.CAP_PROP_FPS), 0) or 30  # an unknown rate is 0, or -1 in OpenCV 5
with ExitStack() as stack:
    live = stack.enter_context(gsanet.Segmenter.from_pretrained(quality="fast").live(fps=fps))
    virtual = None
    if color is not None:
        import pyvirtualcam

        size = (int(camera.get(side)) for side in (cv2.CAP_PROP_FRAME_WIDTH, cv2.CAP_PROP_FRAME_HEIGHT))
        virtual = stack.enter_context(pyvirtualcam.Camera(*size, fps))
        print(f"virtual camera: {virtual.device}")
    while True:
        there, image = camera.read()
        if not there:
            break
        frame = live.step(image[..., ::-1])  # OpenCV has BGR, gsanet takes RGB
        if virtual is not None:
            cutout = frame.cutout
            alpha = cutout[..., 3:] / 255
            virtual.send((cutout[..., :3] * alpha + color * (1 - alpha)).round().astype(np.uint8))
            virtual.sleep_until_next_frame()
            continue
        rows, columns = frame.mask.nonzero()
        if len(rows):
            print(f"{frame.time:.2f} s: object at x={columns.mean():.0f}, y={rows.mean():.0f}, {len(rows)} pixels")
        else:
            print(f"{frame.time:.2f} s: no object")
