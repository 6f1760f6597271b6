"""Draws random clips: a photograph that bends, a composite, a pan, a real video, a title, a video call or a group."""

from collections.abc import Callable
from dataclasses import replace

import cv2
import numpy as np
from numpy.random import Generator

from gsanet.segment.networks.detector import Kind
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask
from train_networks.clips import backdrops
from train_networks.clips.cutouts import NATURAL, PLAIN, as_drawing, mirrored, with_prop
from train_networks.clips.gaps import has_torso, with_gaps
from train_networks.clips.graphics import COVER, as_cover
from train_networks.clips.layers import Clip, Frame, Layer, Size, Sprite
from train_networks.clips.lettering import render_lettering
from train_networks.clips.library import Library, pick
from train_networks.clips.lights import FlashingLight
from train_networks.clips.limbs import render_gesture
from train_networks.clips.motion import Bend, Motion, Vector
from train_networks.clips.overlays import draw_overlay
from train_networks.clips.scene import Figure, Scene, center_of, part_of
from train_networks.clips.shadows import add_shadow, match_colors
from train_networks.clips.style import Style
from train_networks.labels.photographs import OWNER_KINDS, UNKNOWN, Instance, Photograph, with_belongings
from train_networks.matting.natural_edges import has_plain_background

_MAX_ZOOM, _MAX_VIDEO_ZOOM = 2.5, 1.6
"""Of a photograph and of a video, unless it needs more to cover the frame."""

_CALL_LAYOUTS = ((1, 2), (2, 2), (2, 2), (2, 3))
"""Tiles along the short and the long side of the frame."""


def draw_clip(rng: Generator, library: Library, size: Size, style: Style) -> Clip:
    """A random clip with frames of this *size*. It depends only on the state of *rng*."""
    clip = _draw_shot(rng, library, size, style)
    if rng.random() < style.overlays:
        clip = replace(clip, layers=[*clip.layers, draw_overlay(rng, size)])
    if not (style.lights and rng.random() < style.lights):
        return clip
    light = FlashingLight(rng)

    def subject(time: int) -> ProbMap:
        return clip.render(time).alpha(clip.subject_with_belongings)

    return replace(clip, record=lambda image, time: clip.record(light(image, time, subject), time))


def _draw_shot(rng: Generator, library: Library, size: Size, style: Style) -> Clip:
    shot, kind = _Shot(rng, library, size, style), rng.random()
    if kind < style.videos:
        return shot.video() if library.videos else shot.composite()
    if kind > 1 - style.titles:
        return shot.title()
    if kind > 1 - style.titles - style.pans:
        return shot.pan()
    if kind > 1 - style.titles - style.pans - style.calls:
        return shot.call()
    if kind > 1 - style.titles - style.pans - style.calls - style.groups:
        return shot.group()
    return shot.photograph() if kind < style.videos + style.photographs else shot.composite()


class _Shot:
    def __init__(self, rng: Generator, library: Library, size: Size, style: Style) -> None:
        self._rng, self._library, self._style, self._scene = rng, library, style, Scene(rng, size)
        self._speed = rng.uniform(0.003, 0.06) if self._chance(style.still) else rng.uniform(*style.speeds)
        self._side = float(np.sqrt(size[0] * size[1]) * np.exp(rng.uniform(*np.log(style.sides))))

    def photograph(self) -> Clip:
        """All outlines are real. The subject, or a part of it, moves by bending the photograph."""
        rng, scene = self._rng, self._scene
        photograph, id = self._vary(*self._library.subject(rng, is_exact=self._style.exact_outlines))
        if self._chance(0.2):
            photograph = photograph._replace(rgb=match_colors(rng, photograph.rgb, photograph.ids == id))
        if self._chance(self._style.hollows):
            whole = np.isin(photograph.ids, with_belongings(photograph.things, [id]))
            photograph = photograph._replace(rgb=add_shadow(rng, photograph.rgb, whole)[0])
        photograph, _ = scene.register(photograph)
        left, top, width, height = cv2.boundingRect((photograph.ids == id).view(np.uint8))
        scale = min(self._side / max(width, height), _MAX_ZOOM)
        # A close-up mostly shows the head.
        below_top = min(height / 2, 0.4 * scene.size[0] / scale) if self._chance(0.7) else height / 2
        middle = np.array([left + width / 2, top + below_top]) + rng.normal(0, 0.08, 2) * scene.extent / scale
        subject = Figure(id, *scene.set_backdrop(Sprite.of_photograph(photograph), scale, middle))
        moving = Frame(*subject.sprite).alpha(with_belongings(scene.things, [id]))
        if self._chance(0.25):
            moving = part_of(rng, subject.sprite, id)
        weights = np.asarray(cv2.dilate(moving, np.ones((21, 21), np.uint8)), np.float32)
        is_product = scene.things[id].kind == Kind.OTHER and not scene.things[id].owner
        if not (is_product and self._chance(0.5)):
            bend = Bend(rng, min(14, subject.side / 20), self._speed, weights)
            scene.layers[0] = replace(scene.layers[0], bend=bend)
        self._add_gesture(subject)
        if self._chance(0.15):
            self._give_thing(subject)
        self._add_obstacles(subject, photograph.rgb, 0.08)
        return scene.film(id, self._speed)

    def composite(self) -> Clip:
        """Cut-outs before a backdrop. All alphas are exact."""
        rng, scene = self._rng, self._scene
        edge = pick(rng, self._style.edges)
        if self._style.has_gaps:
            photograph, id = self._person_with_gaps()
        elif edge == NATURAL:  # closed-form matting needs a plain background
            photograph, id = self._subject_that(has_plain_background, is_exact=True)
        else:
            photograph, id = self._library.subject(rng)
        backdrop = self._add_backdrop(photograph.rgb[photograph.ids == id].mean(0))
        if is_cover := edge == PLAIN and self._chance(0.06):
            photograph, id = as_cover(rng, photograph, id), COVER
        elif edge != NATURAL:
            photograph, id = self._vary(photograph, id)
        sprite, id = scene.cut_out(photograph, id, self._side, 1, edge)
        position = scene.extent * rng.uniform(0.35, 0.65, 2)
        position[1] = max(position[1], 0.45 * sprite.extent[1])
        if self._style.floor:
            position[1] = rng.uniform(0, 0.15) * scene.size[0] + 0.5 * sprite.extent[1]
        elif sprite.rgba[-2:, :, 3].any():  # the photograph has cut it off
            position[1] = max(position[1], scene.size[0] - 0.42 * sprite.extent[1])
        if is_cover or self._chance(0.5 if scene.things[id].kind == Kind.OTHER else 0.1):
            subject = scene.add_resting(sprite, id, position, 0 if is_cover else self._speed)
        else:
            subject = self._add_subject(sprite, id, position, self._speed)
        self._add_gesture(subject)
        if self._chance(0.45):
            self._give_thing(subject)
        self._add_neighbors(subject)
        if self._style.floor == "sunlit" or self._chance(0.1):
            scene.add_hard_shadow(subject)
        elif self._chance(0.3):
            scene.add_shadow(subject)
        if self._style.floor == "glossy" or self._chance(0.15):
            scene.add_reflection(subject)
        self._add_obstacles(subject, backdrop, 0.15)
        return scene.film(id, self._speed)

    def pan(self) -> Clip:
        """The camera follows a fast cut-out. The backdrop passes by, and often posts and people, too."""
        rng, scene, speed = self._rng, self._scene, self._rng.uniform(0.25, 0.7)
        photograph, id = self._vary(*self._library.subject(rng))
        backdrop = self._add_backdrop(photograph.rgb[photograph.ids == id].mean(0))
        velocity = np.array([rng.choice([-1, 1]) * rng.uniform(3, 26), rng.normal(0, 2)])
        scene.layers[0] = replace(scene.layers[0], motion=replace(scene.layers[0].motion, velocity=velocity))
        sprite, id = scene.cut_out(photograph, id, self._side, 1)
        position = scene.extent * rng.uniform(0.4, 0.6, 2)
        subject = self._add_subject(sprite, id, position, speed)
        self._add_obstacles(subject, backdrop, 0.5)
        return scene.film(id, speed)

    def video(self) -> Clip:
        """Real motion, forwards or backwards. The mask of a frame is its only thing."""
        rng, scene = self._rng, self._scene
        frames = self._library.video(rng)[:: int(rng.choice([-2, -1, -1, 1, 1, 2]))]
        start, is_mirrored = int(rng.integers(max(1, len(frames) - 6))), self._chance(0.5)

        def read(time: int) -> Photograph:
            frame = frames[int(np.clip(start + time, 0, len(frames) - 1))]()
            return mirrored(frame) if is_mirrored else frame

        first, _ = scene.register(read(2))
        sprite, length = Sprite.of_photograph(first), max(1, *cv2.boundingRect(first.ids)[2:])
        scale = max(min(self._side / length, _MAX_VIDEO_ZOOM), *(scene.extent / sprite.extent))
        anchor = scale * (center_of(sprite, 1) if sprite.alphas else sprite.extent / 2)

        def window(time: int) -> Sprite:
            """The window rests, unless the object would leave it."""
            frame, reach = Sprite.of_photograph(read(time)).scaled(scale), 0.2 * scene.extent
            center = center_of(frame, 1) if frame.alphas else anchor
            corner = anchor.clip(center - reach, center + reach) - scene.extent / 2
            left, top = corner.clip(0, frame.extent - scene.extent).astype(int).tolist()
            return frame.map(lambda values: values[top : top + scene.size[0], left : left + scene.size[1]])

        scene.layers.append(Layer(window, Motion(np.zeros(2), np.zeros(2)), fills_frame=True))
        return scene.film(1, 0)

    def title(self) -> Clip:
        """Lettering on a plain backdrop. Unlike other things, it has wide gaps.

        Its kind is unknown, so the detector does not learn to propose captions and logos.
        """
        rng, scene, id = self._rng, self._scene, 1
        backdrop = backdrops.plain_backdrop(rng, scene.size)
        scene.set_backdrop(Sprite.of_photograph(Photograph.without_things(backdrop)), 1, scene.extent / 2)
        scene.things[id] = Instance(UNKNOWN, prominent=1, is_exact=True)
        sprite = render_lettering(rng, backdrop.mean((0, 1)), id)
        sprite = sprite.scaled(rng.uniform(0.45, 0.9) * min(scene.extent / sprite.extent))
        scene.add_resting(sprite, id, scene.extent * rng.uniform(0.4, 0.6, 2), 0)
        return scene.film(id, self._speed)

    def call(self) -> Clip:
        """Tiles with a person each. All are subjects, although only some of them move."""
        rng, scene = self._rng, self._scene
        backdrop = np.full((*scene.size, 3), rng.integers(50), np.uint8)
        scene.set_backdrop(Sprite.of_photograph(Photograph.without_things(backdrop)), 1, scene.extent / 2)
        layout = np.array(pick(rng, _CALL_LAYOUTS))[:: -1 if scene.size[1] > scene.size[0] else 1]
        cell, gap = scene.extent / layout, rng.uniform(0, 8)
        for place in np.ndindex(*layout):
            photograph, id = self._library.subject(rng, Kind.PERSON)
            speed = self._speed * self._chance(0.5)
            subject = scene.add_tile(photograph, id, cell * np.add(place, 0.5), cell - gap, speed)
        return scene.film(subject, 0)

    def group(self) -> Clip:
        """Three to five people in a row. All are subjects, also those who rest, stand behind or leave the frame."""
        rng, scene = self._rng, self._scene
        self._add_backdrop(rng.uniform(0, 255, 3))
        count, height = int(rng.choice([3, 3, 3, 4, 5])), scene.size[0] * rng.uniform(0.6, 1)
        spacing = min(scene.size[1] / count * rng.uniform(0.85, 1.15), height * rng.uniform(0.3, 0.6))
        for place in rng.permutation(count) - (count - 1) / 2:
            person = self._subject_that(lambda _, mask: has_torso(mask), Kind.PERSON)
            sprite, id = scene.cut_out(*self._vary(*person), height * rng.uniform(0.8, 1.05), 1)
            position = np.array([scene.size[1] / 2 + place * spacing, scene.size[0] - 0.42 * sprite.extent[1]])
            scene.add_figure(sprite, id, position, self._speed * self._chance(0.5))
        return scene.film(id, self._speed)

    def _vary(self, photograph: Photograph, id: int) -> tuple[Photograph, int]:
        rng = self._rng
        if self._chance(0.5):
            photograph = mirrored(photograph)
        if self._chance(0.2):
            photograph = with_prop(rng, photograph, id, self._library.photograph(rng).rgb)
        return as_drawing(rng, photograph) if self._chance(0.04) else photograph, id

    def _person_with_gaps(self) -> tuple[Photograph, int]:
        """A person without a torso gets no gaps."""
        photograph, id = self._subject_that(lambda _, mask: has_torso(mask), Kind.PERSON)
        if has_torso(photograph.ids == id):
            photograph = with_gaps(self._rng, photograph, id)
        return photograph, id

    def _subject_that(
        self, fits: Callable[[ImageArray, Mask], bool], kind: Kind | None = None, *, is_exact: bool = False
    ) -> tuple[Photograph, int]:
        """A subject whose image and mask are accepted by *fits*. After many draws, any subject will do."""
        for _ in range(30):
            photograph, id = self._library.subject(self._rng, kind, is_exact=is_exact)
            if fits(photograph.rgb, photograph.ids == id):
                break
        return photograph, id

    def _add_backdrop(self, subject_color: Vector) -> ImageArray:
        """A plain backdrop, a document, a room or another photograph. It may pass by, as if the camera panned."""
        rng, scene, kind = self._rng, self._scene, self._rng.random()
        velocity = np.zeros(2)
        if kind < 0.17:
            photograph = Photograph.without_things(backdrops.plain_backdrop(rng, scene.size))
        elif kind < 0.2:
            photograph, velocity[1] = Photograph.without_things(backdrops.document(rng, scene.size)), rng.normal(0, 4)
        elif kind < 0.6:
            photograph, _ = scene.register(self._library.room(rng), 0)
            if not photograph.things and self._chance(0.7):  # mirrored copies would repeat its things
                velocity[0] = rng.normal(0, 12)
        else:
            photograph, _ = scene.register(self._library.backdrop(rng), np.nan)
        rgb = backdrops.with_mean_color(rng, photograph.rgb, subject_color) if self._chance(0.25) else photograph.rgb
        if self._chance(0.2):
            rgb = np.asarray(cv2.GaussianBlur(rgb, (0, 0), rng.uniform(0.7, 4)))
        sprite = Sprite.of_photograph(photograph._replace(rgb=rgb))
        _, motion = scene.set_backdrop(sprite, rng.uniform(0.5, 1.3), rng.random(2) * sprite.extent)
        parallax = Bend(rng, rng.uniform(1, 6), self._speed) if self._chance(0.3) else None
        scene.layers[0] = replace(scene.layers[0], motion=replace(motion, velocity=velocity), bend=parallax)
        return rgb

    def _add_subject(self, sprite: Sprite, id: int, position: Vector, speed: float) -> Figure:
        """A cut-out with swinging limbs."""
        style = self._style
        subject = self._scene.add_figure(sprite, id, position, speed, arms=min(3, self._rng.poisson(style.arms)))
        if style.camouflage and self._chance(style.camouflage):
            self._scene.camouflage_limbs(subject)
        return subject

    def _add_gesture(self, figure: Figure) -> None:
        if self._scene.things[figure.id].kind == Kind.PERSON and self._chance(self._style.gestures):
            self._scene.insert(render_gesture(self._rng, figure.sprite, figure.id, figure.motion), in_front=True)

    def _give_thing(self, holder: Figure) -> None:
        """A person or an animal holds a cut-out."""
        rng, scene, things = self._rng, self._scene, self._scene.things
        if things[holder.id].kind in OWNER_KINDS:
            side = holder.side * rng.uniform(0.12, 0.4)
            sprite, id = scene.cut_out(*self._library.subject(rng, Kind.OTHER), side, things[holder.id].prominent)
            things[id] = things[id]._replace(owner=holder.id)
            scene.attach(sprite, holder, self._speed)

    def _add_neighbors(self, subject: Figure) -> None:
        """A second subject, a pet, bystanders, and a thing that rests beside the subject."""
        rng, scene, library = self._rng, self._scene, self._library

        def beside(reach: float) -> Vector:
            return subject.center + subject.side * np.array([rng.choice([-1, 1]) * reach, rng.normal(0.1, 0.12)])

        if self._chance(0.3):
            kind = scene.things[subject.id].kind
            other = library.subject(rng, Kind(kind) if kind in tuple(Kind) else None)
            sprite, id = scene.cut_out(*other, subject.side * rng.uniform(0.7, 1.1), 1)
            speed = self._speed * self._chance(0.7)
            scene.add_figure(sprite, id, beside(rng.uniform(0.3, 0.7)), speed, in_front=self._chance(0.3))
        if scene.things[subject.id].kind == Kind.PERSON and self._chance(0.15):
            sprite, id = scene.cut_out(*library.subject(rng, Kind.ANIMAL), subject.side * rng.uniform(0.35, 0.7), 1)
            position = beside(rng.uniform(0.25, 0.6)) + np.array([0, 0.2 * subject.side])
            scene.add_figure(sprite, id, position, self._speed, in_front=self._chance(0.5))
        if self._chance(0.35):
            sprite, id = scene.cut_out(*library.subject(rng, Kind.OTHER), subject.side * rng.uniform(0.2, 0.6), 0)
            scene.add_resting(sprite, id, beside(rng.uniform(0.2, 0.6)), 0, in_front=False)
        for _ in range(rng.integers(1, 4) if self._chance(0.2) else 0):
            sprite, id = scene.cut_out(*library.subject(rng, Kind.PERSON), subject.side * rng.uniform(0.15, 0.55), 0)
            scene.add_figure(sprite, id, rng.random(2) * scene.extent, rng.uniform(0, 0.3), in_front=False)

    def _add_obstacles(self, subject: Figure, texture: ImageArray, probability: float) -> None:
        """Posts before the subject, and a person who passes it. Each has this *probability*."""
        rng, scene = self._rng, self._scene
        if self._chance(probability):
            velocity = 1.3 * scene.layers[0].motion.velocity
            motion = Motion(np.zeros(2), np.zeros(2), velocity=velocity)
            scene.layers.append(Layer(backdrops.posts(rng, scene.size, texture), motion, fills_frame=True))
        if self._style.has_passers and self._chance(probability):
            sprite, _ = scene.cut_out(*self._library.subject(rng, Kind.PERSON), subject.side * rng.uniform(0.6, 1.2), 0)
            velocity = np.array([rng.choice([-1, 1]) * subject.side * rng.uniform(0.02, 0.08), 0])
            motion = Motion(sprite.extent / 2, subject.center - rng.uniform(3, 14) * velocity, velocity=velocity)
            layer = Layer(sprite, motion, Bend(rng, subject.side / 30, 0.4))
            scene.insert([layer], in_front=self._chance(0.4))

    def _chance(self, probability: float) -> bool:
        return self._rng.random() < probability
