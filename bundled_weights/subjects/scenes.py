"""Gives a subject belongings and surroundings.

The same real things are held in one scene, and stand in the room in another one. Only their place and their motion
tell the two apart.
"""

from collections.abc import Callable

import cv2
import numpy as np
from numpy.random import Generator

from bundled_weights.subjects.sources import Scene, Sources
from bundled_weights.things.images import Instance, LabelledImage
from bundled_weights.things.views import screen, screen_recording
from gsanet.data import synthetic
from gsanet.data.mask_errors import random_ellipse, random_pixel
from gsanet.data.props import add_belonging, add_furniture
from gsanet.data.shadows import add_reflection, add_shadow, match_colors
from gsanet.data.synthetic import blend
from gsanet.segment.networks.things import Kind
from gsanet.utils.masks import bounding_box, distance_to
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

Edit = Callable[[Generator, Scene, Sources], Scene]

_SKIN = np.array([[40, 137, 85], [255, 175, 125]], np.uint8)
"""Limits in YCrCb."""


def replace_background(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Puts the subject into a room that is in focus, or before a plain wall."""
    size = scene.mask.shape[:2]
    room = resize(sources.room(rng), size) if rng.random() < 0.8 else screen(rng, size).rgb
    return scene._replace(rgb=blend(room, scene.rgb, _alpha(scene.mask)), confusable=np.zeros_like(scene.mask))


def stand_on_floor(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Moves the subject into the upper part of a room, which leaves space for its whole reflection."""
    size, (_, _, width, height) = scene.mask.shape[:2], cv2.boundingRect(scene.mask.view(np.uint8))
    tall = size[0] * rng.uniform(0.4, 0.65)
    center = np.array([0.6 * tall, size[1] * rng.uniform(0.35, 0.65)])
    rgb, mask = _place(scene, center, tall * np.sqrt(width / height), 0, size)
    room, horizon = resize(sources.room(rng), size), int(tall * rng.uniform(0.8, 1.1))
    room[horizon:] = cv2.blur(room, (31, 31))[horizon:] * rng.uniform(0.15, 1)
    return Scene(blend(room, rgb, _alpha(mask)), mask, *np.zeros((3, *size), bool))


def record_screen(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Shrinks the scene into a corner of a screen with text."""
    camera = LabelledImage(scene.rgb, [Instance(scene.mask, Kind.PERSON, 1)], np.ones_like(scene.mask))
    rgb, things, inset = screen_recording(rng, camera, scene.mask.shape[:2])
    if not things:
        return scene
    text = (distance_to(cv2.Canny(rgb, 100, 200) > 0) < 6) & (distance_to(inset) > 8)
    return Scene(rgb, things[0].mask, np.zeros_like(text), text, np.zeros_like(text))


def hold_thing(rng: Generator, scene: Scene, sources: Sources, sizes: tuple[float, float] = (0.2, 0.65)) -> Scene:
    """Pastes a real thing in front of the subject. Skin below the head may be a hand, which grips it."""
    thing, size, angle = sources.portable_thing(rng), rng.uniform(*sizes), rng.normal(0, 30)
    skin = scene.mask & (cv2.inRange(cv2.cvtColor(scene.rgb, cv2.COLOR_RGB2YCrCb), *_SKIN) > 0)
    skin[: int(np.quantile(np.nonzero(scene.mask)[0], 0.25))] = False
    grip = random_pixel(rng, skin if rng.random() < 0.6 and skin.any() else scene.mask)
    side = size * scene.side
    rgb, mask = _place(thing, grip + rng.normal(0, 0.2 * side, 2), side, angle, scene.mask.shape)
    if not scene.mask[mask].any():
        return scene
    if rng.random() < 0.5:
        mask &= ~(skin & (distance_to(~mask) < 0.2 * side))
    return _with_belonging(scene, blend(scene.rgb, rgb, _alpha(mask)), mask)


def hold_large_thing(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Like :func:`hold_thing`, with the size of a suitcase or a guitar."""
    return hold_thing(rng, scene, sources, (0.5, 0.9))


def wear_print(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Prints scenery on the body, which looks like a hole in it. It may show the subject's own surroundings."""
    other = sources.photograph(int(rng.integers(2**31))).rgb
    picture = (other[:110, :150], other[:110, -150:], sources.room(rng), scene.rgb[:70, :90])[rng.integers(4)]
    size, opacity = rng.uniform(0.7, 1.5), np.float32(min(1, rng.uniform(0.7, 1.2)))
    depth = distance_to(np.pad(~scene.mask, 1, constant_values=True))[1:-1, 1:-1]
    below_head = depth * (np.arange(len(depth)) >= np.quantile(np.nonzero(scene.mask)[0], 0.4))[:, None]
    center = np.array(random_pixel(rng, below_head > 0.6 * below_head.max()))
    printed = scene._replace(rgb=picture, mask=np.ones(picture.shape[:2], bool))
    rgb, mask = _place(printed, center, size * below_head.max(), rng.normal(0, 5), depth.shape)
    mask &= depth > 4
    return _with_belonging(scene, blend(scene.rgb, rgb, opacity * _alpha(mask)), mask)


def hold_prop(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Renders a pole, a print, a box, a handle or headphones."""
    return _with_belonging(scene, *add_belonging(rng, scene.rgb, scene.mask, sources.room(rng)))


def put_thing(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Pastes a real thing into the room."""
    return _paste_behind(rng, scene, sources.portable_thing(rng), rng.uniform(0.2, 0.7))


def put_bystander(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Pastes another subject, or a look-alike, behind the subject."""
    other = scene if rng.random() < 0.3 else sources.photograph(int(rng.integers(2**31)))
    return _paste_behind(rng, scene, other, rng.uniform(0.5, 1.1))


def put_furniture(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Renders a prop behind the subject."""
    return _with_confusable(scene, *add_furniture(rng, scene.rgb, scene.mask))


def cast_shadow(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Darkens a place beside the subject."""
    return _with_confusable(scene, *add_shadow(rng, scene.rgb, scene.mask))


def reflect(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Mirrors the subject in the floor."""
    return _with_confusable(scene, *add_reflection(rng, scene.rgb, scene.mask))


def camouflage(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Gives both sides of a part of the outline the same color."""
    return scene._replace(rgb=match_colors(rng, scene.rgb, scene.mask))


def put_fence(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Draws bars before the subject. Unlike a cane, they cross the whole image and rest with the room."""
    behind = synthetic.Scene(scene.rgb, scene.mask).behind_bars(rng, sources.room(rng))
    visible = scene._replace(mask=behind.mask, belongings=scene.belongings & behind.mask)
    return _with_confusable(visible, behind.image, scene.mask)


def put_posts(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Draws posts that stand on the ground before the subject. Some have stripes or a sign."""
    (height, width), side = scene.mask.shape, scene.side
    thickness, spacing = max(2, int(side * rng.uniform(0.03, 0.2))), int(side * rng.uniform(0.3, 0.9))
    (row, column), drawn = random_pixel(rng, scene.mask), np.zeros((height, width), np.uint8)
    top, lean = int(row - side * rng.uniform(0, 1.2)), int(rng.normal(0, 0.03 * height))
    for x in column + spacing * np.array([0, 1, -1, 2, -2][: rng.choice([1, 1, 2, 3, 5])]):
        cv2.line(drawn, (int(x) + lean, top), (int(x), int(height * rng.uniform(0.9, 1.2))), 1, thickness)
    mask = drawn > 0
    if rng.random() < 0.3:
        mask |= random_ellipse(rng, mask.shape, (top, column + lean), 0.2 * side)
    texture = resize(sources.room(rng), (height, width))
    stripes = rng.choice(np.array([[235, 235, 235], [90, 90, 90], rng.integers(256, size=3)], np.uint8), (4, 1))
    painted = cv2.resize(stripes, (width, height), interpolation=cv2.INTER_NEAREST)
    share = rng.uniform(0.3, 1)
    return _with_occluder(scene, cv2.addWeighted(painted, share, texture, 1 - share, 0), mask)


def put_bush(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Covers a lower part of the subject with a ragged shape, which shows the background of another photograph."""
    size, other = scene.mask.shape[:2], sources.photograph(int(rng.integers(2**31)))
    row, column = random_pixel(rng, scene.mask)
    rows, columns = np.ogrid[: size[0], : size[1]]
    distance = np.hypot((size[0] - rows) / (size[0] - row), (columns - column) / (scene.side * rng.uniform(0.3, 1)))
    leaves = sum(resize(rng.normal(0, 0.15, (cells, cells)).astype(np.float32), size) for cells in (10, 40))
    return _with_occluder(scene, resize(other.rgb[-100:, :100], size), distance + leaves < 1)


def put_passer_by(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Pastes another subject close to the camera, at the lower edge."""
    other, size = sources.photograph(int(rng.integers(2**31))), scene.mask.shape
    center = np.array([rng.uniform(0.7, 1), rng.random()]) * size
    rgb, mask = _place(other, center, size[0] * rng.uniform(0.45, 0.8), 0, size)
    return _with_occluder(scene, cv2.GaussianBlur(rgb, (0, 0), rng.uniform(0.3, 2)), mask)


def letterbox(rng: Generator, scene: Scene, sources: Sources) -> Scene:
    """Covers the lower or the left edge with a black bar."""
    bar, width = np.zeros_like(scene.mask), rng.integers(6, 40)
    bar[np.s_[-width:] if rng.random() < 0.7 else np.s_[:, :width]] = True
    return _with_occluder(scene, np.zeros_like(scene.rgb), bar)


def _paste_behind(rng: Generator, scene: Scene, thing: Scene, size: float) -> Scene:
    """Pastes a *thing* near the subject. Its *size* is relative to the subject."""
    side, distance = size * scene.side, distance_to(scene.mask)
    around = (distance > 0.2 * side) & (distance < side)
    if not around.any():
        return scene
    rgb, mask = _place(thing, np.array(random_pixel(rng, around)), side, 0, scene.mask.shape)
    return _with_confusable(scene, blend(scene.rgb, rgb, _alpha(mask) * (1 - _alpha(scene.mask))), mask)


def _place(
    thing: Scene, center: np.ndarray, side: float, angle: float, size: tuple[int, ...]
) -> tuple[ImageArray, Mask]:
    """Image and mask of *size* (h,w), with a *thing* at a *center* (row, column). Its box has the area side²."""
    layer = np.dstack([thing.rgb, thing.mask * np.uint8(255)])[bounding_box(thing.mask) or np.s_[:, :]]
    height, width = (max(2, round(own * side / np.sqrt(layer[..., 0].size))) for own in layer.shape[:2])
    matrix = cv2.getRotationMatrix2D((width / 2, height / 2), angle, 1)
    matrix[:, 2] += center[::-1] - (width / 2, height / 2)
    layer = resize(layer, (height, width))
    rgb = cv2.warpAffine(layer[..., :3], matrix, size[::-1], borderMode=cv2.BORDER_REPLICATE)
    return rgb, cv2.warpAffine(layer[..., 3], matrix, size[::-1]) > 160


def _with_belonging(scene: Scene, rgb: ImageArray, mask: Mask) -> Scene:
    return Scene(rgb, scene.mask | mask, scene.belongings | mask, scene.confusable & ~mask, scene.ignored & ~mask)


def _with_confusable(scene: Scene, rgb: ImageArray, mask: Mask) -> Scene:
    return scene._replace(rgb=rgb, confusable=scene.confusable | (mask & ~scene.mask))


def _with_occluder(scene: Scene, rgb: ImageArray, mask: Mask) -> Scene:
    """The scene behind the *mask* of an image, unless this hides most of the subject."""
    if mask[scene.mask].mean() > 0.5:
        return scene
    visible = scene._replace(mask=scene.mask & ~mask, belongings=scene.belongings & ~mask)
    return _with_confusable(visible, blend(scene.rgb, rgb, _alpha(mask)), scene.mask)


def _alpha(mask: Mask) -> ProbMap:
    return cv2.GaussianBlur(mask.astype(np.float32), (0, 0), 0.7)
