"""Prints where the object is, frame by frame, as a robot needs it: python examples/camera.py 0

The argument is the number of a camera, or a video.
"""

import argparse

import cv2

import gsanet

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("source", help="number of a camera, or a video")
source = parser.parse_args().source
camera = cv2.VideoCapture(int(source) if source.isdigit() else source)
if not camera.isOpened():
    parser.error(f"cannot open {source}")
fps = max(camera.get(cv2.CAP_PROP_FPS), 0) or 30  # an unknown rate is 0, or -1 in OpenCV 5
with gsanet.Segmenter.from_pretrained(quality="fast").live(fps=fps) as live:
    while True:
        there, image = camera.read()
        if not there:
            break
        frame = live.step(image[..., ::-1])  # OpenCV has BGR, gsanet takes RGB
        rows, columns = frame.mask.nonzero()
        if len(rows):
            print(f"{frame.time:.2f} s: object at x={columns.mean():.0f}, y={rows.mean():.0f}, {len(rows)} pixels")
        else:
            print(f"{frame.time:.2f} s: no object")
