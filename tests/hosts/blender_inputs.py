"""Inputs of the add-on for Blender: clips with chosen timestamps, and a program."""

import shlex
import sys
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np

import gsanet

ADDON = Path(__file__).parents[2] / "integrations/blender/gsanet_blender.py"


def write_program(folder):
    """A shell script that runs this checkout of gsanet with fake networks."""
    script = Path(__file__).parents[1] / "fake_networks.py"
    command = shlex.join(["env", f"PYTHONPATH={Path(gsanet.__file__).parents[1]}", sys.executable, str(script)])
    program = folder / "fake-gsanet"
    program.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
    program.chmod(0o755)
    return program


def write_clip(path, timescale, intervals):
    """A red disk moves 4 pixels in each frame. The *intervals* between frames are in ticks."""
    options = {"video_track_timescale": str(timescale)} if path.suffix in (".mp4", ".mov") else {}
    with av.open(path, "w", container_options=options) as container:
        stream = container.add_stream("libx264", 30, width=160, height=96, time_base=Fraction(1, timescale))
        for index, pts in enumerate(np.cumsum([0, *intervals]).tolist()):
            image = cv2.circle(np.full((96, 160, 3), 255, np.uint8), (40 + 4 * index, 40), 16, (200, 30, 30), -1)
            frame = av.VideoFrame.from_ndarray(image)
            frame.pts, frame.time_base = pts, Fraction(1, timescale)
            container.mux(stream.encode(frame))
        container.mux(stream.encode())
    return path
