"""Synthetic motion from single images: moves object and background differently and estimates the flow with DIS.

DAVIS has 30 training videos, DUTS has 10,000 objects. A second frame is rendered from an image and its mask. The flow
between both frames is estimated, although the true motion is known. It thus has the errors of real flow at borders and
in flat regions.
"""

from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.data.background_motion import blend_motion, fit_affine_motion
from gsanet.flow.color_wheel import Flow
from gsanet.utils.config import NonNegativeFloat, Probability, config_dataclass
from gsanet.utils.masks import bounding_box, object_mask, random_pixel
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask


@config_dataclass
class SyntheticMotion:
    """Amount of motion between two rendered frames. Lengths are fractions of the image diagonal."""

    camera: NonNegativeFloat = 0.02
    """Standard deviation of the background's shift."""
    camera_turn: NonNegativeFloat = 0.02
    """Standard deviation of the background's rotation (radians) and relative zoom."""
    object: NonNegativeFloat = 0.025
    """Standard deviation of the object's shift relative to the background."""
    object_turn: NonNegativeFloat = 0.04
    """Standard deviation of the object's rotation (radians) and relative zoom."""
    steady: Probability = 0.0
    """Probability that the camera does not move."""
    slow: Probability = 0.0
    """Probability of slow motion, by a factor of up to 20. Errors of the flow are then more visible, as in real videos
    with little motion."""
    still: Probability = 0.1
    """Probability that the object does not move relative to the background."""
    distractor: Probability = 0.0
    """Probability of a distractor: an object of another image that moves with the background. Each further distractor
    has the same probability."""
    near: NonNegativeFloat = 0.0
    """Maximum parallax of a distractor in front of the background. It moves up to 1 + this times as far."""
    front: Probability = 0.0
    """Probability that a distractor hides the object instead of being hidden by it."""
    slant: NonNegativeFloat = 0.0
    """Maximum relative increase of the background's shift at the lower image edge, as for a floor. The shift at the
    upper edge decreases as much."""

    def next_frame(self, rng: np.random.Generator, scene: Scene) -> ImageArray:
        """Render the next frame, uint8 (h,w,3). Uncovered background is not filled in."""
        h, w = scene.mask.shape
        diagonal = float(np.hypot(h, w))
        image_center = (w / 2, h / 2)
        # An option that is off uses no random number. Runs of versions without these options thus stay reproducible.
        speed = float(np.exp(-rng.uniform(0, np.log(20)))) if self.slow and rng.random() < self.slow else 1.0
        camera_speed = 0.0 if self.steady and rng.random() < self.steady else speed
        camera = _motion(rng, image_center, camera_speed * self.camera * diagonal, camera_speed * self.camera_turn)
        shift = camera[:2, :2] @ image_center + camera[:2, 2] - image_center
        background = camera.copy()
        if self.slant:  # a shear: the added shift is zero in the middle, and the opposite at the upper edge
            lower_edge_shift = rng.uniform(0, self.slant) * shift
            background[:2, 1] += lower_edge_shift / (h / 2)
            background[:2, 2] -= lower_edge_shift
        frame: ImageArray = cv2.warpAffine(scene.image, background[:2], (w, h), borderMode=cv2.BORDER_REFLECT_101)
        layers = []
        for distractor in scene.distractors:
            if not (self.near or distractor.front):
                continue  # part of the background
            distractor_motion = camera.copy()
            distractor_motion[:2, 2] += rng.uniform(0, self.near) * shift
            layers.append((distractor.front, distractor.mask, distractor_motion))
        y, x = np.nonzero(scene.mask)
        if len(y) and rng.random() >= self.still:
            center = (float(x.mean()), float(y.mean()))
            object_motion = _motion(rng, center, speed * self.object * diagonal, speed * self.object_turn)
            layers.append((False, scene.mask, camera @ object_motion))
        # Draw from back to front: distractors behind the object, the object, distractors in front.
        for _, mask, matrix in sorted(layers, key=lambda layer: (layer[0], layer[1] is scene.mask)):
            moved = cv2.warpAffine(scene.image, matrix[:2], (w, h), borderMode=cv2.BORDER_REFLECT_101)
            # A soft edge, as a lens gives. A hard edge would be a cue that real frames do not have.
            share = cv2.warpAffine(mask.astype(np.float32), matrix[:2], (w, h))
            frame = blend(frame, moved, cv2.GaussianBlur(share, (0, 0), 0.7))
        return frame


@dataclass(frozen=True)
class Distractor:
    """Object of another image in a scene."""

    mask: Mask
    """(h,w), visible pixels"""
    front: bool
    """Whether the distractor hides the object."""


@dataclass(frozen=True)
class Scene:
    """Image with the masks of its object and distractors."""

    image: ImageArray
    """(h,w,3)"""
    mask: Mask
    """(h,w), visible pixels of the object"""
    distractors: tuple[Distractor, ...] = ()

    def paste(self, rng: np.random.Generator, image: ImageArray, mask: Mask, front: bool, held: bool = False) -> Scene:
        """Paste the object of another *image* (h',w',3) as a distractor, behind or in front of the object.

        The distractor is flipped at random and scaled to between a fifth and two thirds of the scene's height. Its
        position is random and may be partly outside. It is salient in the image, but its motion is that of the
        background. It hides at most half of the object.

        Args:
            held: the distractor is smaller than the object and overlaps it, like a ball or a cup in a hand.
        """
        window = bounding_box(mask)
        if window is None:
            return self
        patch, alpha = image[window], mask[window].astype(np.float32)
        if rng.random() < 0.5:
            patch, alpha = patch[:, ::-1], alpha[:, ::-1]
        h, w = self.mask.shape
        scale = rng.uniform(0.2, 0.67) * h / alpha.shape[0]
        # Limit the width, too: a wide object would cover the whole image.
        scale = min(scale, 0.67 * w / alpha.shape[1])
        center = np.array([rng.uniform(0, w), rng.uniform(0, h)])
        if held and self.mask.any():
            scale = rng.uniform(0.25, 0.75) * np.sqrt(self.mask.sum() / alpha.size)
            center = random_pixel(rng, self.mask)[::-1] + rng.normal(0, 0.3 * scale * np.sqrt(alpha.size), 2)
        placement = np.array([[scale, 0, 0], [0, scale, 0]])
        placement[:, 2] = center - scale * np.array(alpha.shape[::-1]) / 2
        pasted = cv2.warpAffine(np.ascontiguousarray(patch), placement, (w, h), borderMode=cv2.BORDER_REPLICATE)
        alpha = cv2.warpAffine(np.ascontiguousarray(alpha), placement, (w, h))
        visible = object_mask(alpha)
        # Frames with a mostly hidden object are not useful for training.
        front = front and int((self.mask & visible).sum()) <= int(self.mask.sum()) // 2
        soft_alpha = cv2.GaussianBlur(alpha, (0, 0), 0.7)
        if not front:
            visible, soft_alpha = visible & ~self.mask, np.where(self.mask, np.float32(0), soft_alpha)
        # Remove the hidden pixels from the masks of the other distractors.
        others = tuple(Distractor(t.mask & ~visible, t.front) for t in self.distractors)
        return Scene(blend(self.image, pasted, soft_alpha), self.mask & ~visible, (*others, Distractor(visible, front)))

    def cropped(self, window: tuple[slice, slice]) -> Scene:
        distractors = tuple(Distractor(np.ascontiguousarray(t.mask[window]), t.front) for t in self.distractors)
        return Scene(np.ascontiguousarray(self.image[window]), np.ascontiguousarray(self.mask[window]), distractors)


def add_still_object(rng: np.random.Generator, flow: Flow, scene: Scene, near: float) -> Flow:
    """Add the last distractor of *scene* to the *flow* (h,w,2) of a frame, as a static object.

    The background motion is modeled as affine. The distractor moves like the background at its center, or up to 1 +
    *near* times as far.
    """
    distractor = scene.distractors[-1].mask
    y, x = np.nonzero(distractor)
    background_motion = fit_affine_motion(flow, ~scene.mask & ~distractor)
    if not len(y) or background_motion is None:
        return flow
    shift = np.array([1, y.mean(), x.mean()]) @ background_motion * (1 + rng.uniform(0, near))
    return blend_motion(flow, shift.astype(np.float32), distractor)


def blend(below: ImageArray, above: ImageArray, share: NDArray[np.float32]) -> ImageArray:
    """Alpha blending of *above* over *below*, (h,w,3) each, with opacity *share* (h,w)."""
    alpha = share[..., None]
    return (alpha * above + (1 - alpha) * below + 0.5).astype(np.uint8)


def _motion(
    rng: np.random.Generator, center: tuple[float, float], shift_std: float, rotation_std: float
) -> NDArray[np.float64]:
    """Random 3x3 matrix: a shift, with rotation and zoom around *center*. All amounts have a normal distribution."""
    angle, zoom = rng.normal(0, rotation_std, 2)
    shift = rng.normal(0, shift_std, 2)
    linear = (1 + zoom) * np.array([[np.cos(angle), -np.sin(angle)], [np.sin(angle), np.cos(angle)]])
    origin = np.array(center)
    matrix = np.eye(3)
    matrix[:2, :2] = linear
    matrix[:2, 2] = origin - linear @ origin + shift
    return matrix
