"""Views of a labelled image as videos show them: wide shots, close-ups, groups, crowds and reflections."""

from collections.abc import Callable, Iterator, Sequence
from string import ascii_lowercase

import cv2
import numpy as np
from numpy.random import Generator

from bundled_weights.things.images import Instance, LabelledImage
from gsanet.data.augment import Augmentation, color_jitter
from gsanet.data.props import add_belonging, add_furniture
from gsanet.data.shadows import add_reflection
from gsanet.data.synthetic import Scene, blend
from gsanet.segment.networks.things import Kind
from gsanet.utils.masks import distance_to
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask
from gsanet.video.resize import limit_size, resize

SIZES = {(196, 364): 0.45, (280, 280): 0.2, (364, 196): 0.1, (224, 308): 0.15, (280, 504): 0.1}
"""Size (h,w) of a view, and how often it is drawn."""

BODY_PARTS = ((-0.1, 0.4), (-0.15, 0.6), (-0.05, 0.75), (0.2, 0.65), (0.3, 0.7), (0.5, 1.1), (0.65, 1.15))
"""Top and bottom of a close-up, relative to the body: head and shoulders, torso, hands, legs."""

SCREENS = ((0, 190, 60), (20, 240, 20), (0, 70, 190), (245, 245, 245), (200, 200, 200), (15, 15, 15))
"""Colors of plain backgrounds."""

COLORS = Augmentation(jitter=0.2, grey=0.1, blur=0.25)

Size = tuple[int, int]


def draw_views(rng: Generator, image: LabelledImage, others: Sequence[LabelledImage]) -> Iterator[LabelledImage]:
    """One to five views of an image. People get the most. *others* give backgrounds and things to paste."""
    living = [thing for thing in large_things(image) if thing.kind != Kind.OTHER]
    makers: list[Callable[[Size], LabelledImage]] = [lambda size: wide_shot(rng, image, size)]
    if living:
        subject = living[rng.integers(len(living))]
        makers += [lambda size: close_up(rng, image, subject, size), lambda size: composite(rng, image, others, size)]
        if subject.kind == Kind.PERSON:
            makers += makers[1:]
            if rng.random() < 0.3:
                makers[-1] = lambda size: screen_recording(rng, close_up(rng, image, subject, size), size)
        else:
            del makers[rng.integers(1, 3)]
    elif (large := large_things(image)) and rng.random() < 0.2:
        makers.append(lambda size: product(rng, image, large[0], others, size))
    for make in makers:
        view = make(_draw_size(rng))
        if view.things and rng.random() < 0.3:
            view = with_prop(rng, view, others)
        yield view._replace(rgb=color_jitter(rng, view.rgb, COLORS))


def draw_surroundings(rng: Generator, image: LabelledImage, others: Sequence[LabelledImage]) -> Iterator[LabelledImage]:
    """Views in which furniture or a reflection touches a subject. Without them, all that touches it is a prop."""
    subject = next((thing for thing in large_things(image) if thing.kind != Kind.OTHER), None)
    if subject is None:
        return
    size = _draw_size(rng)
    views = [close_up(rng, image, subject, size), wide_shot(rng, image, size)]
    if rng.random() < 0.5:
        floor = screen(rng, size)
        views.append(paste(rng, floor, image, subject, size[0] * rng.uniform(0.35, 0.6), prominent=1, reflect=True))
    for view in (view for view in views if view.things):
        rgb, things = view.rgb, np.any([thing.mask for thing in view.things], axis=0)
        for _ in range(rng.integers(1, 4)):
            rgb, _ = add_furniture(rng, rgb, things)
        view = with_prop(rng, view._replace(rgb=rgb), others) if rng.random() < 0.3 else view._replace(rgb=rgb)
        yield view._replace(rgb=color_jitter(rng, view.rgb, COLORS))


def _draw_size(rng: Generator) -> Size:
    return [*SIZES][rng.choice(len(SIZES), p=[*SIZES.values()])]


def wide_shot(rng: Generator, image: LabelledImage, size: Size) -> LabelledImage:
    """Most of the image."""
    height, width = image.rgb.shape[:2]
    scale = max(size[0] / height, size[1] / width) * rng.uniform(1, 1.15)
    corner = rng.random(2) * (np.array([height, width]) - np.array(size) / scale)
    return transform(image, scale, -scale * corner, size, mirror=rng.random() < 0.5)


def close_up(rng: Generator, image: LabelledImage, subject: Instance, size: Size) -> LabelledImage:
    """A part of the *subject*."""
    height, width = image.rgb.shape[:2]
    _, top, _, tall = cv2.boundingRect(subject.mask.view(np.uint8))
    first, last = top + tall * np.array(BODY_PARTS[rng.integers(len(BODY_PARTS))])
    scale = max(size[0] / max(last - first, 60), size[0] / height, size[1] / width)
    columns = np.nonzero(subject.mask[max(0, int(first)) : int(last) + 1])[1]
    middle = columns.mean() if len(columns) else width / 2
    corner = np.array([first, middle - rng.uniform(0.3, 0.7) * size[1] / scale])
    corner = corner.clip(0, np.maximum(0, np.array([height, width]) - np.array(size) / scale))
    return transform(image, scale, -scale * corner, size, mirror=rng.random() < 0.5)


def composite(rng: Generator, image: LabelledImage, others: Sequence[LabelledImage], size: Size) -> LabelledImage:
    """Things of the image and of others before a new background: alone, in a group, far away, or before a crowd."""
    view = wide_shot(rng, others[int(rng.integers(len(others)))], size)
    view = view._replace(things=[thing._replace(prominent=thing.prominent and np.nan) for thing in view.things])
    if rng.random() < 0.2:
        view = screen(rng, size)
    donors = [(other, thing) for other in others for thing in large_things(other)]
    living = [pair for pair in donors if pair[1].kind != Kind.OTHER]
    people = [pair for pair in living if pair[1].kind == Kind.PERSON] or living
    tall = size[0] * (rng.uniform(0.15, 0.4) if rng.random() < 0.25 else rng.uniform(0.55, 1.1))
    for _ in range(rng.integers(2, 8) if people and rng.random() < 0.25 else 0):
        view = paste(rng, view, *people[rng.integers(len(people))], tall * rng.uniform(0.25, 0.5), prominent=0)
    for _ in range(rng.choice(3, p=[0.35, 0.5, 0.15]) if people else 0):
        group = people if rng.random() < 0.7 else living
        view = paste(rng, view, *group[rng.integers(len(group))], tall * rng.uniform(0.8, 1.1), prominent=1)
    subject = max((thing for thing in image.things if thing.kind != Kind.OTHER), key=lambda thing: thing.mask.sum())
    near = close_up(rng, image._replace(things=[subject]), subject, size)
    if near.things and rng.random() < 0.35:
        view = _cover(view, near.rgb, near.things[0].mask, near.things[0]._replace(prominent=1))
    else:
        view = paste(rng, view, image, subject, tall, prominent=1, reflect=rng.random() < 0.4)
    held = [pair for pair in donors if pair[1].kind == Kind.OTHER]
    if held and subject.kind == Kind.PERSON and view.things and rng.random() < 0.6:
        view = hold(rng, view, *held[rng.integers(len(held))])
    return view


def screen(rng: Generator, size: Size) -> LabelledImage:
    """A plain background in uneven light."""
    color = np.array(SCREENS[rng.integers(len(SCREENS))]) + rng.normal(0, 12, 3)
    light = resize(rng.uniform(0.8, 1.05, (2, 2)).astype(np.float32), size)[..., None]
    return LabelledImage((light * color).clip(0, 255).astype(np.uint8), [], np.zeros(size, bool))


def product(
    rng: Generator, image: LabelledImage, thing: Instance, others: Sequence[LabelledImage], size: Size
) -> LabelledImage:
    """A *thing* before a plain background. Its body has another image as a print, so its handles look different."""
    depth = distance_to(~thing.mask)
    radius = depth.max() * rng.uniform(0.4, 0.8)
    body = thing.mask & (distance_to(depth > radius) < radius * rng.uniform(0.8, 1.4))
    body[: int(np.quantile(np.nonzero(thing.mask)[0], rng.uniform(0, 0.3)))] = False
    texture = resize(others[int(rng.integers(len(others)))].rgb, (body.shape[0], body.shape[1]))
    printed = image._replace(rgb=blend(image.rgb, texture, body * np.float32(rng.uniform(0.7, 1))))
    return paste(rng, screen(rng, size), printed, thing, size[0] * rng.uniform(0.5, 0.85), prominent=1)


def paste(
    rng: Generator,
    view: LabelledImage,
    source: LabelledImage,
    thing: Instance,
    tall: float,
    *,
    prominent: float,
    reflect: bool = False,
) -> LabelledImage:
    """Pastes a *thing* of the image *source* *tall* pixels high. A body without legs stays at the bottom."""
    size = (view.rgb.shape[0], view.rgb.shape[1])
    left, top, width, height = cv2.boundingRect(thing.mask.view(np.uint8))
    scale = min(tall / height, size[1] / width)
    is_cut = top + height >= len(thing.mask) - 2
    bottom = size[0] if is_cut else rng.uniform(min(scale * height, size[0]), size[0] + 0.15 * tall)
    shift = np.array([bottom - scale * (top + height), rng.uniform(0.15, 0.85) * size[1] - scale * (left + width / 2)])
    moved = transform(source._replace(things=[thing]), scale, shift, size, mirror=rng.random() < 0.5)
    if not moved.things:
        return view
    mask = moved.things[0].mask
    view = _cover(view, moved.rgb, mask, Instance(mask, thing.kind, prominent))
    return view._replace(rgb=add_reflection(rng, view.rgb, mask)[0]) if reflect and not is_cut else view


def hold(rng: Generator, view: LabelledImage, source: LabelledImage, thing: Instance) -> LabelledImage:
    """Pastes a *thing* in front of the last one of the view, to which it then belongs."""
    holder = view.things[-1]
    scene = Scene(view.rgb, holder.mask).paste(rng, source.rgb, thing.mask, front=True, held=True)
    return _give(view, holder, scene.image, scene.distractors[-1].mask)


def with_prop(rng: Generator, view: LabelledImage, others: Sequence[LabelledImage]) -> LabelledImage:
    """Gives the largest thing of the view a rendered prop."""
    owner = max(view.things, key=lambda thing: thing.mask.sum())
    return _give(view, owner, *add_belonging(rng, view.rgb, owner.mask, others[int(rng.integers(len(others)))].rgb))


def screen_recording(rng: Generator, camera: LabelledImage, size: Size) -> LabelledImage:
    """Windows with text, and the small picture of a *camera* in a corner."""
    rgb, (height, width) = screen(rng, size).rgb, size
    for _ in range(rng.integers(1, 4)):
        top, left = (rng.uniform(0, 0.4, 2) * size).astype(int)
        window = rgb[top : top + int(rng.uniform(0.5, 1) * height), left : left + int(rng.uniform(0.4, 1) * width)]
        paper, spacing = int(rng.choice([30, 235, 255])), int(rng.integers(7, 20))
        window[:] = paper
        for row in range(spacing, len(window), spacing):
            text = "".join(rng.choice([*ascii_lowercase, *"     "], rng.integers(5, 50)))
            cv2.putText(
                window, text, (4, row), cv2.FONT_HERSHEY_SIMPLEX, spacing / 36, [255 - paper] * 3, 1, cv2.LINE_AA
            )
    scale = rng.uniform(0.22, 0.45)
    corner = np.abs(rng.integers(2, size=2) - rng.uniform(0, 0.08, 2)) * (1 - scale) * np.array(size)
    inset = transform(camera, scale, corner, size)
    (top, left), (bottom, right) = corner.astype(int), (corner + scale * np.array(size)).astype(int)
    rgb[top:bottom, left:right] = inset.rgb[top:bottom, left:right]
    return inset._replace(rgb=rgb)


def transform(
    image: LabelledImage, scale: float, shift: np.ndarray, size: Size, *, mirror: bool = False
) -> LabelledImage:
    """The image enlarged by *scale*, moved by *shift* (rows, columns) and cut to *size*."""
    matrix = np.array([[scale, 0, shift[1]], [0, scale, shift[0]]])
    if mirror:
        matrix[0] = -matrix[0] + (0, 0, size[1] - 1)

    def warp(mask: Mask) -> Mask:
        return cv2.warpAffine(mask * np.uint8(255), matrix, size[::-1]) > 127

    smooth = cv2.GaussianBlur(image.rgb, (0, 0), 0.4 / scale) if scale < 0.8 else image.rgb
    rgb = cv2.warpAffine(smooth, matrix, size[::-1], flags=cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE)
    things = [thing._replace(mask=warp(thing.mask)) for thing in image.things]
    return LabelledImage(rgb, [thing for thing in things if thing.mask.any()], warp(image.ignored))


def far_away(rng: Generator, rgb: ImageArray) -> ImageArray:
    """The image (h,w,3) as an enlarged crop of a wide shot: few pixels, haze, noise and compression."""
    height, width = rgb.shape[:2]
    small = limit_size(rgb, int(rng.integers(48, 128)))
    if rng.random() < 0.5:
        small = np.repeat(cv2.cvtColor(small, cv2.COLOR_RGB2GRAY)[..., None], 3, axis=2)
    haze = rng.uniform(0, 0.6)
    hazy = (1 - haze) * small + haze * rng.uniform(80, 200) + rng.normal(0, rng.uniform(0, 4), (*small.shape[:2], 1))
    _, data = cv2.imencode(".jpg", hazy.clip(0, 255).astype(np.uint8), [cv2.IMWRITE_JPEG_QUALITY, 75])
    return resize(np.asarray(cv2.imdecode(data, cv2.IMREAD_COLOR)), (height, width))


def large_things(image: LabelledImage) -> list[Instance]:
    """The things that have enough pixels for a close-up."""
    return [thing for thing in image.things if thing.mask.mean() > 0.03]


def _give(view: LabelledImage, owner: Instance, rgb: ImageArray, mask: Mask) -> LabelledImage:
    """The view with the image *rgb*, in which the *mask* is a new part of the *owner*."""
    others = view._replace(rgb=rgb, things=[thing for thing in view.things if thing is not owner])
    return _cover(others, rgb, mask, owner._replace(mask=owner.mask | mask))


def _cover(view: LabelledImage, rgb: ImageArray, mask: Mask, thing: Instance) -> LabelledImage:
    """The view with *rgb* in the *mask*, and with one more thing."""
    visible = [other._replace(mask=other.mask & ~mask) for other in view.things if (other.mask & ~mask).any()]
    alpha = cv2.GaussianBlur(mask.astype(np.float32), (0, 0), 0.7)
    return LabelledImage(blend(view.rgb, rgb, alpha), [*visible, thing], view.ignored & ~mask)
