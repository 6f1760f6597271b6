"""What one frame says about the subjects of its shot."""

from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property, reduce

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.flow.dis import DISFlow
from gsanet.flow.warping import photometric_similarity
from gsanet.segment.engine.settings import SETTINGS
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.networks.mask_network import SecondNetwork
from gsanet.segment.networks.recognition import Appearance
from gsanet.segment.networks.things import Kind, Thing
from gsanet.utils.masks import object_mask, weighted_mean
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.resize import limit_size, resize

WEIGHTS = np.array([4.44, -0.63, 0.35, 0.01, -0.1, -4.43, 5.94, -1.65, 1.23, -4.33])
"""Logistic regression on :func:`subject_features`. ``python -m bundled_weights.things.choice`` fits it."""


def subject_features(things: Sequence[Thing], found: ProbMap, image: ImageArray) -> NDArray[np.float64]:
    """Evidence that each of K *things* in an *image* is a subject, (K,10). The first network has *found* (h,w)."""
    maps = np.stack([thing.probability for thing in things])
    found = resize(found, (maps.shape[1], maps.shape[2]))
    areas, found_on = maps.sum((1, 2)), (maps * found).sum((1, 2))
    rows, columns = np.meshgrid(*(np.linspace(-1, 1, side, dtype=np.float32) for side in found.shape), indexing="ij")
    share, mean = found_on / (found.sum() + 1), found_on / areas
    edges = np.abs(cv2.Laplacian(cv2.cvtColor(limit_size(image, 384), cv2.COLOR_RGB2GRAY), cv2.CV_32F))
    sharpness = np.log1p((maps * resize(edges, found.shape)).sum((1, 2)) / areas)
    return np.column_stack(
        [
            mean,
            share,
            [thing.prominence for thing in things],
            np.log(areas / areas[found_on.argmax()]).clip(max=0),  # size beside the main thing
            [np.hypot(weighted_mean(rows, own), weighted_mean(columns, own)) for own in maps],  # from the middle
            np.concatenate([maps[:, 0], maps[:, -1], maps[:, :, 0], maps[:, :, -1]], 1).mean(1),  # cut by the frame
            [thing.score for thing in things],
            mean[found_on.argmax()] * (1 - share),  # how clearly something else is found
            (sharpness - sharpness[found_on.argmax()]).clip(max=0),
            np.ones(len(things)),
        ]
    )


class Evidence:
    """The people and animals of a key frame. Each has a vote, which is positive for a subject."""

    def __init__(self, frame: FrameState, network: SecondNetwork) -> None:
        assert frame.found is not None
        self.info, self.time = replace(frame.info, image=None), frame.info.time
        self.found, things = frame.found, network.find_things(frame.image)
        self.image = resize(frame.image, self.found.shape[:2])
        logits = subject_features(things, self.found, self.image) @ WEIGHTS if things else np.zeros(0)
        living = [number for number, thing in enumerate(things) if thing.kind != Kind.OTHER]
        self.things, self.votes = [things[number] for number in living], logits[living] - SETTINGS.sure
        self.strength = float(self.votes.clip(0).sum())

    @cached_property
    def appearances(self) -> list[Appearance]:
        """Of each thing."""
        return [Appearance.of(self.image, object_mask(thing.probability)) for thing in self.things]

    def votes_for(self, other: "Evidence", number: int, minimum: float) -> list[float]:
        """Votes of the things that resemble thing *number* of an *other* frame most, with this *minimum* similarity."""
        rows = ([own.similarity(view) for view in other.appearances] for own in self.appearances)
        return [vote for vote, row in zip(self.votes, rows, strict=True) if row[number] == max(*row, minimum)]

    def overlap(self, other: "Evidence") -> float:
        """The share of this frame that the optical flow finds in an *other* one."""
        return float(photometric_similarity(self.image, other.image, DISFlow()(self.image, other.image)).mean())

    def unchanged(self, other: "Evidence") -> ProbMap:
        """How much each pixel (h,w) equals that of an *other* frame, from 0 to 1."""
        return photometric_similarity(self.image, other.image, np.zeros((*self.found.shape, 2), np.float32))

    def background(self, others: Sequence["Evidence"]) -> ProbMap:
        """The pixels (h,w) that look the same in another frame, in which a subject is found and they are not."""
        maps = (self.unchanged(other) * (1 - other.found) for other in others if other.strength and other is not self)
        return reduce(np.maximum, maps, np.zeros_like(self.found))
