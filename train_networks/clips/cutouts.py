"""Cuts things out of photographs, and changes their look."""

import cv2
import numpy as np
from numpy.random import Generator

from gsanet.segment.label_images import nearest_label
from gsanet.segment.networks.detector import Kind
from gsanet.utils.masks import bounding_box
from gsanet.utils.types import ImageArray
from gsanet.video.resize import resize
from train_networks.clips.layers import Sprite, multiply, soft_alpha
from train_networks.clips.props import HELD_PROPS, WORN_PROPS, add_belonging
from train_networks.labels.photographs import Instance, Photograph, with_belongings
from train_networks.matting import natural_edges
from train_networks.matting.rendered_edges import render_edge

PLAIN, NATURAL = "plain", "natural"
"""Edges beside those of :func:`render_edge`: the outline of the label, and alpha from closed-form matting."""

_MAX_ZOOM = 3


def cut_out(rng: Generator, photograph: Photograph, id: int, side: float, edge: str = PLAIN) -> Sprite:
    """The thing *id* with its belongings. Together, they have about this long *side* in pixels."""
    members = with_belongings(photograph.things, [id])
    mask = np.isin(photograph.ids, members)
    length = max(cv2.boundingRect(mask.view(np.uint8))[2:])
    place = bounding_box(mask, margin=4 if edge == PLAIN else length // 6)
    assert place is not None
    color, ids, mask = photograph.rgb[place], (photograph.ids * mask)[place], mask[place].copy()
    scale = min(side / length, _MAX_ZOOM)
    size = (max(4, round(scale * mask.shape[0])), max(4, round(scale * mask.shape[1])))
    if edge == NATURAL:
        color, alpha = (resize(values, size) for values in natural_edges.cut_out(color, mask))
    elif edge == PLAIN:  # the outermost pixels have colors of the old background, which would give the outline away
        inner = cv2.erode(soft_alpha(mask), cv2.getStructuringElement(cv2.MORPH_CROSS, (3, 3)))
        color, alpha = resize(color, size), resize(np.asarray(inner) if inner.max() > 127 else soft_alpha(mask), size)
    else:
        mask = resize(soft_alpha(mask), size) > 127
        color, alpha = render_edge(rng, resize(color, size), mask, edge, max(4, side / 32))
    nearest = nearest_label(ids.astype(np.uint16))
    alphas = {member: multiply(alpha, resize(soft_alpha(nearest == member), size)) for member in members}
    return Sprite(Sprite.of(color, alpha).rgba, alphas)


def mirrored(photograph: Photograph) -> Photograph:
    """The photograph with left and right swapped."""
    return photograph._replace(rgb=photograph.rgb[:, ::-1].copy(), ids=photograph.ids[:, ::-1].copy())


def with_prop(rng: Generator, photograph: Photograph, id: int, texture: ImageArray) -> Photograph:
    """Renders a prop for the thing *id*. A print or a handle is a part of it. A pole or a box is a thing of its own."""
    is_held = photograph.things[id].kind == Kind.PERSON and rng.random() < 0.35
    props = HELD_PROPS if is_held else WORN_PROPS
    rgb, mask = add_belonging(rng, photograph.rgb, photograph.ids == id, texture, props=props)
    things, ids = dict(photograph.things), photograph.ids.copy()
    ids[mask] = max(things) + 1 if is_held else id
    if is_held:
        things[max(things) + 1] = Instance(Kind.OTHER, id, things[id].prominent, is_exact=True)
    return Photograph(rgb, ids, things) if (ids == id).any() else photograph


def as_drawing(rng: Generator, photograph: Photograph) -> Photograph:
    """The photograph with flat colors and dark lines, as in a cartoon."""
    smooth = cv2.medianBlur(photograph.rgb, 7)
    step = int(rng.integers(40, 80))
    flat = np.asarray(cv2.medianBlur((smooth // step * float(step) + step / 2).clip(0, 255).astype(np.uint8), 5))
    outlines = cv2.morphologyEx(photograph.ids, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)) > 0
    flat[outlines | (cv2.Canny(smooth, 60, 160) > 0)] = 20
    return photograph._replace(rgb=flat)
