"""What one frame says about the subjects of its shot."""

from collections.abc import Sequence
from dataclasses import replace
from functools import reduce
from itertools import compress

import cv2
import numpy as np
from numpy.typing import ArrayLike

from gsanet.flow.color_wheel import Flow
from gsanet.flow.dis import DISFlow
from gsanet.flow.residual_motion import residual_motion
from gsanet.flow.resize import resize_flow
from gsanet.flow.warping import photometric_similarity
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.recognition import Appearance
from gsanet.segment.networks.tracker import FrameFeatures, Tracker
from gsanet.segment.propagation.background import MaskedImage
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import CERTAIN, THRESHOLD, convex_hull, object_mask, weighted_mean
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.resize import limit_size, limited_size, resize

_SIDE = 384
"""Long side at which sharpness and speeds are measured."""


def subject_features(
    things: Sequence[Detection], found: ProbMap, image: ImageArray, flow: Flow | None
) -> dict[str, ArrayLike]:
    """Evidence that each of K *things* in an *image* is a subject, (K,) by name.

    GSA-Net has *found* (h,w), with a *flow* of any size. Each thing is compared with the main ones, which
    count by their shares of that map.
    """
    maps = np.stack([thing.probability for thing in things])
    found = resize(found, (maps.shape[1], maps.shape[2]))
    areas, found_on = maps.sum((1, 2)), (maps * found).sum((1, 2))
    total = max(found.sum(), found_on.sum())  # things may overlap
    share, mean = found_on / (total + 1), found_on / areas
    edges = np.abs(cv2.Laplacian(cv2.cvtColor(limit_size(image, _SIDE), cv2.COLOR_RGB2GRAY), cv2.CV_32F))
    sharpness = np.log1p((maps * resize(edges, found.shape)).sum((1, 2)) / areas)
    moved = np.zeros_like(found)
    if flow is not None:
        moved = resize(residual_motion(resize_flow(flow, limited_size(flow.shape[:2], _SIDE))), found.shape)
    speeds = (maps * moved).sum((1, 2)) / areas
    motion = speeds / (speeds + 1 + 2 * np.median(moved))  # parallax moves the background, too
    if flow is None or not flow.any():  # a photograph does not show that its things rest
        motion = np.full(len(things), 0.5)
    return {
        "found": mean,
        "share_of_found": share,
        "prominence": [thing.prominence for thing in things],
        "motion": motion,
        "motion_beside_main": _pairwise_differences(np.log(speeds + 0.2)).clip(-2, 1) @ share,
        "size_beside_main": _pairwise_differences(np.log(areas)).clip(max=0) @ share,
        "cut_by_frame": np.concatenate([maps[:, 0], maps[:, -1], maps[:, :, 0], maps[:, :, -1]], 1).mean(1),
        "predicted_iou": [thing.score for thing in things],
        "living": [thing.kind != Kind.OTHER for thing in things],
        "living_iou": [thing.score * (thing.kind != Kind.OTHER) for thing in things],
        "other_found": (mean @ share) * (1 - share),
        "sharpness_beside_main": _pairwise_differences(sharpness).clip(max=0) @ share,
        "bias": np.ones(len(things)),
    }


def _pairwise_differences(values: np.ndarray) -> np.ndarray:
    """Each of K *values* minus each other one, (K,K)."""
    return np.subtract.outer(values, values)


def _color_similarity(image: ImageArray, other: ImageArray) -> ProbMap:
    """How much each pixel of an *image* (h,w,3) equals that of an *other* one, from 0 to 1."""
    return photometric_similarity(image, other, np.zeros((*image.shape[:2], 2), np.float32))


class Evidence:
    """The things of a key frame. Each has a vote, which is positive for a subject."""

    def __init__(self, frame: FrameState, network: Tracker) -> None:
        assert frame.saliency is not None
        self.info, self.time = replace(frame.info, image=None), frame.info.time
        self.saliency = frame.saliency
        self.things = [thing for thing in FrameFeatures.of(frame, network).things if thing.is_candidate]
        size = (self.saliency.shape[0], self.saliency.shape[1])
        self.image = resize(frame.image, size)
        self._appearances: dict[int, Appearance] = {}
        self._network, self.votes = network, np.zeros(len(self.things))
        if self.things:
            flow = frame.inputs.computed_flow() if frame.inputs else None
            for name, values in subject_features(self.things, self.saliency, self.image, flow).items():
                self.votes += np.multiply(network.subject_weights[name], values)
        self._is_living = np.array([thing.kind != Kind.OTHER for thing in self.things], bool)
        self.strength = float(self.votes[self._is_living].clip(0).sum())
        # Somebody who rests in this frame may be a subject by the votes of other frames.
        may_be_subject = (self._is_living & (self.votes > 0)) | np.array([own.is_living for own in self.things], bool)
        subjects = (thing.probability for thing in compress(self.things, may_be_subject))
        self._foreground = reduce(np.maximum, (resize(own, size) > CERTAIN for own in subjects), self.saliency)
        """What was found, with all that may be a part of a subject, (h,w)."""
        self._camera = frame.camera(self._foreground)

    def _appearance(self, number: int) -> Appearance:
        """Of one thing. Each takes a pass of the encoder."""
        if number not in self._appearances:
            mask = object_mask(self.things[number].probability)
            self._appearances[number] = Appearance.of(self.image, mask, self._network)
        return self._appearances[number]

    def votes_for(self, other: "Evidence", number: int, minimum: float) -> list[float]:
        """Votes of the things that resemble thing *number* of an *other* frame most, with this *minimum* similarity."""
        return [vote for own, vote in enumerate(self.votes) if self._resembles(own, other, number, minimum)]

    def may_vote_for(self, other: "Evidence", number: int, minimum: float) -> bool:
        """Whether any of :meth:`votes_for` is positive. This needs fewer appearances."""
        return any(self._resembles(own, other, number, minimum) for own, vote in enumerate(self.votes) if vote > 0)

    def _resembles(self, own: int, other: "Evidence", number: int, minimum: float) -> bool:
        def similarity(to: int) -> float:
            return self._appearance(own).similarity(other._appearance(to))

        best = similarity(number)
        return best >= minimum and all(similarity(rival) <= best for rival in range(len(other.things)))

    def vote_for_belonging(self, thing: Detection, owners: Sequence[ProbMap]) -> float:
        """Positive if GSA-Net finds most of a *thing*, or if it reaches into one of its *owners*."""
        weights = thing.probability * object_mask(thing.probability)
        found = weighted_mean(resize(self.saliency, weights.shape[:2]), weights)
        in_hull = max(weighted_mean(convex_hull(object_mask(own)).astype(np.float32), weights) for own in owners)
        return max(found - THRESHOLD, in_hull - SETTINGS.in_hull)

    def overlap(self, other: FrameState) -> float:
        """The share of this frame that the optical flow finds in an *other* one."""
        image = resize(other.image, (self.image.shape[0], self.image.shape[1]))
        return float(photometric_similarity(self.image, image, DISFlow()(self.image, image)).mean())

    def unchanged(self, other: "Evidence") -> ProbMap:
        """How much each pixel (h,w) equals that of an *other* frame, from 0 to 1."""
        return _color_similarity(self.image, other.image)

    def difference(self, other: "Evidence") -> ProbMap:
        """How much each pixel (h,w) differs from that of an *other* frame after the camera's motion, from 0 to 1."""
        return 1 - _color_similarity(self.image, self._align(other).image)

    def background(self, others: Sequence["Evidence"]) -> ProbMap:
        """The pixels (h,w) that look the same in another frame, in which a subject is found and they are not.

        The camera may have moved in between.
        """
        aligned = (self._align(other) for other in others if other.strength and other is not self)
        maps = (_color_similarity(self.image, image) * (1 - foreground) for image, foreground in aligned)
        return reduce(np.maximum, maps, np.zeros_like(self.saliency))

    def _align(self, other: "Evidence") -> MaskedImage:
        """An *other* frame with its foreground, as the camera of this one shows it."""
        seen, (height, width) = MaskedImage(other.image, other._foreground), self.saliency.shape
        return seen.align(other._camera.homography(self.image), np.s_[0:height, 0:width])
