"""Draws clips in which only motion tells the subject from the objects around it."""

from dataclasses import replace

import cv2
import numpy as np
from numpy.random import Generator

from gsanet.segment.networks.detector import Kind
from train_networks.clips import backdrops
from train_networks.clips.cutouts import mirrored
from train_networks.clips.layers import Clip, Layer, Size, Sprite
from train_networks.clips.library import Library
from train_networks.clips.motion import Bend, Motion, Vector, transform
from train_networks.clips.scene import Figure, Scene
from train_networks.labels.photographs import Photograph

SIDES = (0.17, 0.95)
"""Range of the subject's long side, relative to the mean side of the frame."""

SPEEDS = (0.004, 0.05)
"""Range of its speed over the ground, in mean sides of the frame per frame."""


def draw_action(rng: Generator, subjects: Library, library: Library, size: Size) -> Clip:
    """A random clip in which one of the *subjects* passes the places and people of the *library*."""
    return _Action(rng, subjects, library, size).film()


class _Action:
    def __init__(self, rng: Generator, subjects: Library, library: Library, size: Size) -> None:
        self._rng, self._subjects, self._library, self._scene = rng, subjects, library, Scene(rng, size)
        self._side, speed = (np.sqrt(np.prod(size)) * np.exp(rng.uniform(*np.log(own))) for own in (SIDES, SPEEDS))
        self._velocity = speed * np.array([rng.choice([-1, 1]), rng.normal(0, 0.25)])
        self._camera_velocity = self._velocity * rng.choice([0, rng.uniform(0.5, 1.2)], p=[0.25, 0.75])

    def film(self) -> Clip:
        rng, scene = self._rng, self._scene
        backdrop = self._add_backdrop()
        subject = self._add_subject()
        for _ in range(rng.choice([0, 1, 2, 6])):
            self._add_spectator(subject)
        if rng.random() < 0.2:
            motion = Motion(np.zeros(2), np.zeros(2), velocity=-rng.uniform(1.2, 2) * self._camera_velocity)
            scene.layers.append(Layer(backdrops.posts(rng, scene.size, backdrop.rgb), motion, fills_frame=True))
        return scene.film(subject.id, rng.uniform(0, 0.3))

    def _add_backdrop(self) -> Photograph:
        """A photograph whose own people and objects rest. It may ripple, like water or leaves."""
        rng, scene = self._rng, self._scene
        photograph = self._library.room(rng) if rng.random() < 0.4 else self._library.backdrop(rng)
        sprite = Sprite.of_photograph(Photograph.without_things(photograph.rgb))
        if rng.random() < 0.15:
            sigma = rng.uniform(0.7, 3)
            sprite = sprite.map(lambda values: cv2.GaussianBlur(values, (0, 0), sigma))
        _, motion = scene.set_backdrop(sprite, rng.uniform(0.4, 1.2), rng.random(2) * sprite.extent)
        parallax = -rng.choice([0, rng.uniform(0, 2)]) * self._camera_velocity[0] / scene.size[0]
        ripples = Bend(rng, rng.uniform(0, 1) * abs(self._velocity[0]), 0.5) if rng.random() < 0.4 else None
        motion = replace(motion, velocity=-self._camera_velocity, parallax=parallax)
        scene.layers[0] = replace(scene.layers[0], motion=motion, bend=ripples)
        return photograph

    def _add_subject(self) -> Figure:
        """It travels with its shadow or its reflection. Only people and animals swing their limbs."""
        rng, scene = self._rng, self._scene
        sprite, id = self._cut_out(*self._subjects.subject(rng), self._side, prominent=1)
        position = scene.extent * rng.normal(0.5, (0.14, 0.09)).clip(0.1, 0.9)
        swing = rng.uniform(0, 0.05) if scene.things[id].kind == Kind.OTHER else rng.uniform(0.03, 0.4)
        subject = scene.add_figure(sprite, id, position, swing)
        if rng.random() < 0.25:
            scene.add_hard_shadow(subject)
        elif rng.random() < 0.3:
            scene.add_shadow(subject)
        elif rng.random() < 0.2:
            scene.add_reflection(subject)
        travel = Motion(np.zeros(2), np.zeros(2), velocity=self._velocity - self._camera_velocity)
        scene.layers[1:] = [replace(layer, motion=layer.motion.under(travel)) for layer in scene.layers[1:]]
        return subject

    def _add_spectator(self, subject: Figure) -> None:
        """A cut-out that stands on the ground. Without such cut-outs, a pasted outline would give the subject away."""
        rng, scene = self._rng, self._scene
        chosen = self._library.subject(rng, Kind.PERSON) if rng.random() < 0.5 else self._subjects.subject(rng)
        sprite, _ = self._cut_out(*chosen, self._side * rng.uniform(0.4, 1.1), prominent=0)
        position = np.array([rng.uniform(0, scene.size[1]), subject.center[1] + rng.normal(-0.1, 0.25) * self._side])
        foot = position + sprite.extent * (0, 0.5)
        motion = Motion(sprite.extent / 2, position, velocity=self._ground_velocity(foot))
        fidget = Bend(rng, rng.uniform(0, 0.5) * abs(self._velocity[0]), 0.3)
        scene.insert([Layer(sprite, motion, fidget)], in_front=rng.random() < 0.1)

    def _ground_velocity(self, point: Vector) -> Vector:
        ground = self._scene.layers[0].motion
        return transform(ground.pose(1) @ np.linalg.inv(ground.pose(0)), point) - point

    def _cut_out(self, photograph: Photograph, id: int, side: float, *, prominent: float) -> tuple[Sprite, int]:
        """A ridden object comes with its rider."""
        photograph = mirrored(photograph) if self._rng.random() < 0.5 else photograph
        return self._scene.cut_out(photograph, photograph.things[id].owner or id, side, prominent)
