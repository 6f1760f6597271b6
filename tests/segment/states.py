"""Frames in the middle of the pipeline, for tests of single stages."""

from dataclasses import replace
from itertools import chain

import numpy as np

from gsanet import Options, open_clip
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.plan import make_plan
from gsanet.segment.engine.shot import Shot, run_shots
from gsanet.segment.motion.frames import FinishedFrame, FlowLink, FrameInfo, FrameState
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tracker import INPUT_SIDE

SHAPE = (24, 40)


def frame_state(index, link=None, *, found=None, is_keyframe=True):
    """A gray frame. In a key frame, GSA-Net has *found* a map."""
    frame = FrameState(FrameInfo(index, index / 25, f"{index:05d}", (1, 1)), np.full((*SHAPE, 3), 128, np.uint8), link)
    return frame.as_keyframe(saliency=found) if is_keyframe else frame


def finished_frame(index, link, probability, reduced):
    """A frame with its final map."""
    return FinishedFrame(FrameInfo(index, index / 25, "", reduced.shape[:2]), reduced, link, probability, None)


def square(left, size=SHAPE):
    """A map with a square at x = *left*, in pixels of SHAPE."""
    probability = np.zeros(size, np.float32)
    scale = size[0] // SHAPE[0]
    probability[6 * scale : 12 * scale, round(left * scale) : round((left + 6) * scale)] = 1
    return probability


def moving(pixels):
    """A link whose flow leads *pixels* to the right."""
    flow = np.zeros((*SHAPE, 2), np.float32)
    flow[..., 0] = pixels
    confidence = np.ones(SHAPE, np.float32)
    return FlowLink(-flow, confidence, flow, confidence)


def plan_for(options=None, **changes):
    """The plan of some *options* for a short clip. It opens no network."""
    networks = Networks((options or Options()).change({"refine_size": INPUT_SIDE}))
    return replace(make_plan(networks, open_clip(np.zeros((2, *SHAPE, 3), np.uint8))), **changes)


class NoObjects(Follower):
    def step(self, frame):
        return {}

    def segment_between(self, frame, expected):
        return {}


def empty_shot(**parts):
    """A shot whose final maps are empty, for tests of its other *parts*."""
    return Shot(NoObjects(), plan_for(), **parts)


def through_shots(frames, new_shot):
    return chain.from_iterable(run_shots(frames, new_shot))
