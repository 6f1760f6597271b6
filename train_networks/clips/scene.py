"""Stacks the layers of a clip. :mod:`train_networks.clips.shots` decides what is in it."""

import math
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

import cv2
import numpy as np
from numpy.random import Generator

from gsanet.utils.masks import distance_to, random_pixel
from gsanet.utils.types import ProbMap
from train_networks.clips.camera import Recorder
from train_networks.clips.cutouts import PLAIN, cut_out
from train_networks.clips.layers import Clip, Layer, Size, Sprite
from train_networks.clips.limbs import camouflage, render_arm, split_limbs
from train_networks.clips.motion import Bend, Motion, Vector, Wave, transform
from train_networks.labels.photographs import UNLABELLED, Instance, Photograph, with_belongings
from train_networks.regions import random_ellipse


class Figure(NamedTuple):
    """A thing in a scene, to which others can be attached."""

    id: int
    sprite: Sprite
    motion: Motion
    """Of the sprite."""

    @property
    def side(self) -> float:
        """Long side of the thing, in pixels."""
        return float(max(8, *cv2.boundingRect((self.sprite.alphas[self.id] > 127).view(np.uint8))[2:]))

    @property
    def center(self) -> Vector:
        """Of the thing in the frame at time 0."""
        return transform(self.motion.pose(0), center_of(self.sprite, self.id))


class Scene:
    """The layers and things of a clip with frames of this *size*, while it is built."""

    def __init__(self, rng: Generator, size: Size) -> None:
        self.rng, self.size, self.extent = rng, size, np.array(size[::-1], float)
        self.layers: list[Layer] = []
        """From back to front. The first one is the backdrop."""
        self.things: dict[int, Instance] = {}

    def register(self, photograph: Photograph, prominent: float | None = None) -> tuple[Photograph, int]:
        """Gives the things of a *photograph* new IDs. Returns it, and the number that was added to each ID.

        Args:
            prominent: replaces the value of all its things.
        """
        offset, things = max(self.things, default=0), {}
        table = np.zeros(256, np.uint8)
        table[UNLABELLED] = UNLABELLED
        for id, thing in photograph.things.items():
            table[id] = id + offset
            things[id + offset] = thing._replace(
                owner=thing.owner + offset if thing.owner in photograph.things else 0,
                prominent=thing.prominent if prominent is None else prominent,
            )
        self.things |= things
        return Photograph(photograph.rgb, table[photograph.ids], things), offset

    def cut_out(
        self, photograph: Photograph, id: int, side: float, prominent: float, edge: str = PLAIN
    ) -> tuple[Sprite, int]:
        """A cut-out whose things have new IDs, and the new ID of the thing *id*."""
        members = with_belongings(photograph.things, [id])
        things = {member: photograph.things[member]._replace(is_exact=True) for member in members}
        photograph, offset = self.register(photograph._replace(things=things), prominent)
        return cut_out(self.rng, photograph, id + offset, side, edge), id + offset

    def set_backdrop(self, sprite: Sprite, scale: float, middle: Vector) -> tuple[Sprite, Motion]:
        """Enlarges a *sprite* by *scale*, or until it covers the frame. The frame shows its point *middle*."""
        scale = max(scale, *(self.extent / sprite.extent))
        half = self.extent / scale / 2
        middle = np.minimum(np.maximum(middle, half), sprite.extent - half)
        (left, top), (right, bottom) = (middle - 1.3 * half).clip(0).astype(int), (middle + 1.3 * half).astype(int)
        sprite = sprite.map(lambda values: values[top:bottom, left:right]).scaled(scale)
        motion = Motion(scale * (middle - (left, top)), self.extent / 2)
        self.layers[:1] = [Layer(sprite, motion, fills_frame=True)]
        return sprite, motion

    def add_figure(
        self, sprite: Sprite, id: int, position: Vector, speed: float, *, arms: int = 0, in_front: bool = True
    ) -> Figure:
        """Adds a cut-out whose middle sways around a *position*. It bends, and its limbs swing.

        Args:
            speed: of the swings, in radians per frame.
            arms: number of rendered arms.
        """
        rng, side = self.rng, sprite.extent.max()
        pace, reach = speed * rng.choice([0.1, 0.5, 0.8, 1, 1]), side * rng.uniform(0.03, 0.28)
        sway = Wave(rng, (reach, reach / 2, rng.uniform(0, 0.25), rng.uniform(0, 0.12)), 0.6 * pace)
        body = Layer(sprite, Motion(sprite.extent / 2, position, sway), Bend(rng, min(12, side / 25), pace))
        layers = split_limbs(rng, sprite, body, speed) if rng.random() < 0.6 else [body]
        for _ in range(arms if sprite.alphas[id].max() > 127 else 0):
            arm = render_arm(rng, sprite, id, body.motion, speed)
            layers = layers + arm if rng.random() < 0.6 else arm + layers
        self.insert(layers, in_front=in_front)
        return Figure(id, sprite, body.motion)

    def camouflage_limbs(self, figure: Figure) -> None:
        """Gives about half of the limbs of a figure the color of the backdrop."""
        backdrop = Clip(self.size, self.layers[:1], {}, 0).render(0).image
        for index, layer in enumerate(self.layers):
            shows_figure = isinstance(layer.sprite, Sprite) and figure.id in layer.sprite.alphas
            if shows_figure and layer.motion is not figure.motion and self.rng.random() < 0.5:
                self.layers[index] = camouflage(self.rng, layer, backdrop)

    def add_resting(self, sprite: Sprite, id: int, position: Vector, speed: float, *, in_front: bool = True) -> Figure:
        """Adds a cut-out that rests. With a *speed*, a part of it moves, such as a lid."""
        bend = Bend(self.rng, sprite.extent.max() / 12, speed, part_of(self.rng, sprite, id)) if speed else None
        motion = Motion(sprite.extent / 2, position)
        self.insert([Layer(sprite, motion, bend)], in_front=in_front)
        return Figure(id, sprite, motion)

    def add_tile(self, photograph: Photograph, id: int, position: Vector, extent: Vector, speed: float) -> int:
        """Adds a rectangle of a *photograph* around the top of the thing *id*, which bends. Returns its new ID."""
        photograph, offset = self.register(photograph)
        id += offset
        self.things[id] = self.things[id]._replace(prominent=1)
        left, top, width, height = cv2.boundingRect((photograph.ids == id).view(np.uint8))
        sprite = Sprite.of_photograph(photograph)
        scale = max(min(extent / (width, height) * self.rng.uniform(0.8, 1.3)), *(extent / sprite.extent))
        corner = scale * np.array([left + width / 2, top]) - extent * (0.5, 0.1)
        sprite = sprite.scaled(scale)
        left, top = np.minimum(corner, sprite.extent - extent).clip(0).astype(int).tolist()
        tile = sprite.map(lambda values: values[top : top + int(extent[1]), left : left + int(extent[0])])
        bend = Bend(self.rng, extent.min() / 25, speed, np.divide(tile.alphas[id], 255, dtype=np.float32))
        self.layers.append(Layer(tile, Motion(tile.extent / 2, position), bend))
        return id

    def attach(self, sprite: Sprite, holder: Figure, speed: float) -> None:
        """Adds a cut-out that moves with a *holder*. It lies before the body, or across its outline."""
        rng, mask = self.rng, holder.sprite.alphas[holder.id] > 127
        grips = mask & (distance_to(~mask) < (4 if rng.random() < 0.5 else math.inf))
        grips[: max(0, int(center_of(holder.sprite, holder.id)[1] - 0.2 * holder.side))] = False  # not at the head
        if grips.any():
            grip, reach = np.array(random_pixel(rng, grips)[::-1], float), sprite.extent.min() / 4
            sway = Wave(rng, (reach, reach, 0.4, 0.05), speed)
            motion = Motion(sprite.extent / 2, grip, sway, angle=rng.normal(0, 0.3), parent=holder.motion)
            self.layers.append(Layer(sprite, motion))

    def add_shadow(self, figure: Figure) -> None:
        """The soft shadow of a figure falls on a wall or on the floor."""
        rng, foot = self.rng, self._foot(figure)
        shift, squeeze = rng.normal(0, 0.05 * figure.side, 2), rng.choice([1, 0.3, -0.3])
        projection = Motion(foot, foot + shift, angle=rng.normal(0, 0.3), scale=(1, squeeze))
        self._cast_shadow(figure, projection, blur=int(rng.integers(2, 25)), opacity=rng.uniform(0.15, 0.65))

    def add_hard_shadow(self, figure: Figure) -> None:
        """The sun casts a dark, sharp shadow from the foot of a figure. It may stretch far to one side."""
        rng, foot = self.rng, self._foot(figure)
        squeeze = rng.choice([1, 1, -1]) * rng.uniform(0.08, 0.4)
        lift = np.array([0, rng.uniform(-0.01, 0.06) * figure.side])
        projection = Motion(foot, foot - lift, scale=(1, squeeze), shear=rng.uniform(-1.6, 1.6))
        self._cast_shadow(figure, projection, blur=int(rng.integers(1, 6)), opacity=rng.uniform(0.6, 0.95))

    def _cast_shadow(self, figure: Figure, projection: Motion, *, blur: int, opacity: float) -> None:
        alpha = cv2.convertScaleAbs(cv2.blur(figure.sprite.rgba[..., 3], (blur, blur)), alpha=opacity)
        sprite = Sprite.of(np.zeros((*alpha.shape, 3), np.uint8), alpha)
        self.insert([Layer(sprite, figure.motion.under(projection), only_colors=True)], in_front=False)

    def add_reflection(self, figure: Figure) -> None:
        """A glossy floor or rippling water mirrors a figure."""
        blurred = cv2.GaussianBlur(figure.sprite.rgba, (0, 0), self.rng.uniform(0.3, 2))
        sprite = Sprite(cv2.convertScaleAbs(blurred, alpha=self.rng.uniform(0.25, 0.9)), {})
        mirror = Motion(self._foot(figure), self._foot(figure), scale=(1, -1))
        ripples = Bend(self.rng, figure.side / 25, 0.5) if self.rng.random() < 0.5 else None
        self.insert([Layer(sprite, figure.motion.under(mirror), ripples, only_colors=True)], in_front=False)

    def insert(self, layers: Sequence[Layer], *, in_front: bool) -> None:
        """Puts *layers* before all others, or right before the backdrop."""
        index = len(self.layers) if in_front else 1
        self.layers[index:index] = layers

    def film(self, subject: int, speed: float) -> Clip:
        """The clip, as a camera sees it that may pan, turn and zoom."""
        rng, reach = self.rng, 0.06 * self.extent.min()
        sway = Wave(rng, (2 * reach, reach, 0.05, 0.06), speed * rng.choice([0, 0.05, 0.15, 0.4]))
        camera = Motion(self.extent / 2, self.extent / 2, sway)
        layers = [replace(layer, motion=layer.motion.under(camera)) for layer in self.layers]
        return Clip(self.size, layers, self.things, subject, rng.uniform(0, 0.8), Recorder(rng))

    def _foot(self, figure: Figure) -> Vector:
        lowest = np.flatnonzero(figure.sprite.rgba[..., 3].any(1)).max(initial=0)
        return transform(figure.motion.pose(0), np.array([figure.sprite.extent[0] / 2, lowest]))


def center_of(sprite: Sprite, id: int) -> Vector:
    """Centroid of a thing in a *sprite*."""
    moments = cv2.moments(sprite.alphas[id])
    return np.array([moments["m10"], moments["m01"]]) / max(1, moments["m00"])


def part_of(rng: Generator, sprite: Sprite, id: int) -> ProbMap:
    """Weights (h,w) that are 1 on a random part of a thing."""
    mask = sprite.alphas[id] >= sprite.alphas[id].max() / 2
    radius = np.sqrt(mask.sum()) * rng.uniform(0.2, 0.5)
    return (mask & random_ellipse(rng, mask.shape, random_pixel(rng, mask), radius)).astype(np.float32)
