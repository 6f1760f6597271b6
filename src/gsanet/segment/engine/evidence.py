"""What one frame says about the subjects of its shot."""

from collections.abc import Sequence
from dataclasses import replace
from functools import reduce
from itertools import compress

import numpy as np

from gsanet.flow.dis import DISFlow
from gsanet.flow.warping import color_similarity, photometric_similarity
from gsanet.segment.engine.association import only_hands
from gsanet.segment.engine.subject_features import subject_features
from gsanet.segment.motion.frames import Keyframe
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.recognition import Appearance
from gsanet.segment.networks.tiled_detection import detect_with_tiles
from gsanet.segment.networks.tracker import FrameFeatures, Tracker
from gsanet.segment.propagation.background import MaskedImage
from gsanet.utils.masks import CERTAIN, THRESHOLD, object_mask, weighted_mean
from gsanet.utils.threads import checkpoint
from gsanet.utils.types import ProbMap
from gsanet.video.resize import resize


class Evidence:
    """The things of a key frame. Each has a vote, which is positive for a subject.

    Args:
        small_kind: the kind of which small things are searched, too.
    """

    def __init__(self, frame: Keyframe, network: Tracker, small_kind: int | None = None) -> None:
        assert frame.saliency is not None
        checkpoint()
        self.info, self.time = replace(frame.info, image=None), frame.info.time
        self.saliency = frame.saliency
        features = FrameFeatures.of(frame, network)
        things = features.things if small_kind is None else detect_with_tiles(features, small_kind)
        self.things = [thing for thing in correct_kinds(things, self.saliency) if thing.is_candidate]
        size = (self.saliency.shape[0], self.saliency.shape[1])
        self.image = resize(frame.image, size)
        self._appearances: dict[int, Appearance] = {}
        self._network, flow = network, frame.inputs.computed_flow()
        self.features = subject_features(self.things, self.saliency, self.image, flow) if self.things else {}
        self.votes = np.zeros(len(self.things))
        for name, values in self.features.items():  # a feature without a weight has no vote
            self.votes += network.subject_weights.get(name, 0) * np.asarray(values)
        self._is_living = np.array([thing.kind != Kind.OTHER for thing in self.things], bool)
        self.strength = float(self.votes[self._is_living].clip(0).sum())
        chosen = self._is_living & (self.votes > 0)
        self._has_only_hands = only_hands(thing.probability for thing in compress(self.things, chosen))
        # Somebody who rests in this frame may be a subject by the votes of other frames.
        is_reliable = np.array([thing.is_living for thing in self.things], bool)
        subjects = (thing.probability for thing in compress(self.things, chosen | is_reliable))
        self._foreground = reduce(np.maximum, (resize(subject, size) > CERTAIN for subject in subjects), self.saliency)
        """What was found, with all that may be a part of a subject, (h,w)."""
        self._camera = frame.camera(self._foreground)

    def _appearance(self, number: int) -> Appearance:
        """Of one thing. Each takes a pass of the encoder."""
        if number not in self._appearances:
            mask = object_mask(self.things[number].probability)
            self._appearances[number] = Appearance.of(self.image, mask, self._network)
        return self._appearances[number]

    def votes_for(self, other: Evidence, number: int, minimum: float) -> list[float]:
        """Votes of the things that resemble thing *number* of an *other* frame most, with this *minimum* similarity."""
        return [vote for candidate, vote in enumerate(self.votes) if self._resembles(candidate, other, number, minimum)]

    def may_vote_for(self, other: Evidence, number: int, minimum: float) -> bool:
        """Whether any of :meth:`votes_for` is positive. This needs fewer appearances."""
        positive = (candidate for candidate, vote in enumerate(self.votes) if vote > 0)
        return any(self._resembles(candidate, other, number, minimum) for candidate in positive)

    def _resembles(self, candidate: int, other: Evidence, number: int, minimum: float) -> bool:
        def similarity(to: int) -> float:
            return self._appearance(candidate).similarity(other._appearance(to))

        if self._is_living[candidate] != other._is_living[number]:
            return False
        best = similarity(number)
        return best >= minimum and all(similarity(rival) <= best for rival in range(len(other.things)))

    def overlap(self, other: Keyframe) -> float:
        """The share of this frame that the optical flow finds in an *other* one."""
        image = resize(other.image, (self.image.shape[0], self.image.shape[1]))
        return float(photometric_similarity(self.image, image, DISFlow()(self.image, image)).mean())

    def unchanged(self, other: Evidence) -> ProbMap:
        """How much each pixel (h,w) equals that of an *other* frame, from 0 to 1."""
        return color_similarity(self.image, other.image)

    def difference(self, other: Evidence) -> ProbMap:
        """How much each pixel (h,w) differs from that of an *other* frame after the camera's motion, from 0 to 1."""
        return 1 - color_similarity(self.image, self._align(other).image)

    def background(self, others: Sequence[Evidence]) -> ProbMap:
        """The pixels (h,w) that look the same in another frame, in which a subject is found and they are not.

        The camera may have moved in between. Hands say nothing about a frame without a person or an animal,
        because they reach for the product that it shows.
        """
        others = [other for other in others if self.strength or not other._has_only_hands]
        aligned = (self._align(other) for other in others if other.strength and other is not self)
        maps = (color_similarity(self.image, image) * (1 - foreground) for image, foreground in aligned)
        return reduce(np.maximum, maps, np.zeros_like(self.saliency))

    def _align(self, other: Evidence) -> MaskedImage:
        """An *other* frame with its foreground, as the camera of this one shows it."""
        seen, (height, width) = MaskedImage(other.image, other._foreground), self.saliency.shape
        return seen.align(other._camera.homography(self.image), np.s_[0:height, 0:width])


def correct_kinds(things: Sequence[Detection], saliency: ProbMap) -> list[Detection]:
    """The *things*, with :attr:`Kind.OTHER` for scenery that the detector takes for clothes, such as a tent.

    That is a doubtful person outside the *saliency* (h,w), who is larger than a sure person or animal in it.
    """

    def is_found(thing: Detection) -> bool:
        return weighted_mean(resize(saliency, thing.probability.shape[:2]), thing.probability) > THRESHOLD

    def is_scenery(thing: Detection) -> bool:
        if thing.kind != Kind.PERSON or not thing.may_be_other or is_found(thing):
            return False
        sure = (other for other in things if other.kind != Kind.OTHER and not other.may_be_other)
        return any(is_found(other) and other.probability.sum() < thing.probability.sum() for other in sure)

    return [thing._replace(kind=Kind.OTHER) if is_scenery(thing) else thing for thing in things]  # rule "tent"
