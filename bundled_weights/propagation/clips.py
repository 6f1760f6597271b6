"""Short clips with a true map in each frame: rendered scenes, bent photographs and real videos."""

from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np

from bundled_weights.matting.rendered_edges import Layer, render_edge
from bundled_weights.propagation.puppets import SIDE, Puppet, Vector, Wave, over, premultiply, similarity
from bundled_weights.things.labels import HELD_OUT, WITH_PEOPLE
from gsanet.data.layout import image_pairs, sequences
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.flow.warping import warp
from gsanet.segment.propagation.background import MaskedImage
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import read_rgb
from gsanet.video.resize import limit_size, resize

_CENTER = np.full(2, SIDE / 2)


class ClipSource:
    """Draws clips from the folder *data*, which has DUTS_train and DAVIS_train. Times are in frames."""

    def __init__(self, data: Path) -> None:
        self._photos = image_pairs(data / "DUTS_train", check_sizes=False)
        self._people = [pair for pair in self._photos if pair.name.startswith(WITH_PEOPLE)] or self._photos
        videos = sequences(data / "DAVIS_train", need_gt=True, check_sizes=False)
        self._videos = [video for video in videos if video.name not in HELD_OUT]

    def scene(self, rng: np.random.Generator, times: Sequence[int]) -> list[MaskedImage]:
        """A puppet before a background. It may cast a shadow, and another one may pass behind it or in front."""
        speed, subject = _draw_speed(rng), self._photo(rng, rng.uniform(110, 250))
        puppet = self._puppet(rng, subject, _CENTER + rng.normal(0, 15, 2), speed)
        other, is_in_front = None, rng.random() < 0.35
        if rng.random() < 0.35:
            layer = subject if rng.random() < 0.15 else self._photo(rng, rng.uniform(60, 180))
            beside = _CENTER + np.array([rng.choice([-1, 1]) * rng.uniform(55, 110), rng.normal(0, 40)])
            other = self._puppet(rng, layer, beside, _draw_speed(rng))
        background = self._background(rng, subject)
        camera = _Camera(rng, np.array(background.shape[1::-1]) / 2, speed, rng.choice([0, 0, 0, 2, 6]))
        darkness, blur = max(0, rng.uniform(-0.9, 0.55)), int(rng.integers(2, 25))
        shadow = similarity(_CENTER, _CENTER + rng.normal(0, 20, 2), rng.normal(0, 0.4))[:2]
        frames = []
        for time in times:
            own = puppet.render(time)
            alpha = np.divide(own[..., 3], 255, dtype=np.float32)
            light = 1 - darkness * cv2.blur(cv2.warpAffine(alpha, shadow, (SIDE, SIDE)), (blur, blur))
            shaded = cv2.multiply(camera.view(background, time), cv2.merge([light] * 3), dtype=cv2.CV_8U)
            image = np.asarray(cv2.cvtColor(shaded, cv2.COLOR_RGB2RGBA))
            if other is None:
                image = over(own, image)
            elif is_in_front:
                front = other.render(time)
                image, alpha = over(front, over(own, image)), alpha * (1 - front[..., 3].astype(np.float32) / 255)
            else:
                image = over(own, over(other.render(time), image))
            frames.append(MaskedImage(np.asarray(cv2.cvtColor(image, cv2.COLOR_RGBA2RGB)), alpha))
        return _record(rng, frames)

    def pan(self, rng: np.random.Generator, times: Sequence[int]) -> list[MaskedImage]:
        """The camera follows a fast puppet. The background passes by, and posts and things may pass in front."""
        subject = self._photo(rng, rng.uniform(90, 220))
        puppet = self._puppet(rng, subject, _CENTER + rng.normal(0, 15, 2), rng.uniform(0.25, 0.7))
        velocity = np.array([rng.choice([-1, 1]) * rng.uniform(3, 26), rng.normal(0, 2)])
        strip = np.hstack([resize(self._background(rng, subject), (SIDE + 32, 320)) for _ in range(2)])
        blur = (1 + int(abs(velocity[0]) * rng.uniform(0, 0.4)), 1)
        behind = cv2.blur(cv2.cvtColor(strip, cv2.COLOR_RGB2RGBA), blur)
        in_front, start = cv2.blur(self._obstacles(rng, strip), blur), rng.uniform(0, strip.shape[1])
        frames = []
        for time in times:
            back, front = (
                np.roll(layer, np.rint(nearness * time * velocity + (start, -16)).astype(int), (1, 0))[:SIDE, :SIDE]
                for layer, nearness in ((behind, 1), (in_front, 1.3))
            )
            own = puppet.render(time)
            alpha = own[..., 3].astype(np.float32) / 255 * (1 - front[..., 3].astype(np.float32) / 255)
            frames.append(MaskedImage(over(front, over(own, back))[..., :3].copy(), alpha))
        return _record(rng, frames)

    def _obstacles(self, rng: np.random.Generator, background: ImageArray) -> ImageArray:
        """Posts with the texture of a *background*, and things: premultiplied RGBA of its size."""
        height, width = background.shape[:2]
        alpha = np.zeros((height, width), np.uint8)
        for x in rng.integers(width, size=rng.choice([0, 0, 2, 4])).tolist():
            top = (x + int(rng.normal(0, 40)), int(rng.uniform(-height, height / 2)))
            cv2.line(alpha, (x, height), top, 255, int(rng.integers(3, 24)), cv2.LINE_AA)
        layer = premultiply(resize(background[: height // 8], (height, width)), alpha)
        for _ in range(rng.choice([0, 0, 1, 2])):
            shift = np.array([[1, 0, rng.uniform(0, width - 150)], [0, 1, rng.uniform(40, 160)]])
            thing = cv2.warpAffine(premultiply(*self._photo(rng, rng.uniform(50, 130))), shift, (width, height))
            layer = over(np.asarray(thing), layer)
        return layer

    def photograph(self, rng: np.random.Generator, times: Sequence[int]) -> list[MaskedImage]:
        """A photograph that bends as a whole. Its outline is real, and its motion says nothing about the object."""
        color, alpha = self._photo(rng, rng.uniform(160, 300))
        camera = _Camera(rng, np.argwhere(alpha > 127).mean(0)[::-1], _draw_speed(rng), rng.uniform(2, 12))
        views = ((camera.view(color, time), camera.view(alpha, time)) for time in times)
        return _record(rng, [MaskedImage(image, np.divide(mask, 255, dtype=np.float32)) for image, mask in views])

    def video(self, rng: np.random.Generator, times: Sequence[int]) -> list[MaskedImage]:
        """Whole frames of a video, forwards or backwards. The object is about as large as in a rendered frame."""
        files = self._videos[rng.integers(len(self._videos))].frames[:: rng.choice([-2, -1, -1, 1, 1, 2])]
        start, mirror = rng.integers(max(1, len(files) - max(times))), rng.choice([-1, 1])
        chosen = [files[np.clip(start + time, 0, len(files) - 1)] for time in times]
        masks = [read_mask_annotation(own.gt)[:, ::mirror].astype(np.float32) for own in chosen if own.gt]
        *_, width, height = cv2.boundingRect(masks[-1].astype(np.uint8))
        scale = np.clip(rng.uniform(110, 220) / np.sqrt(max(1, width * height)), SIDE / min(masks[0].shape), 1.4)
        size = (max(SIDE, round(scale * masks[0].shape[0])), max(SIDE, round(scale * masks[0].shape[1])))
        mix = np.eye(3)[rng.permutation(3) if rng.random() < 0.4 else np.arange(3)] * rng.uniform(0.8, 1.15, 3)
        images = (np.asarray(cv2.transform(read_rgb(own.rgb)[:, ::mirror], mix)) for own in chosen)
        return [MaskedImage(*pair).resized(size) for pair in zip(images, masks, strict=True)]

    def _photo(self, rng: np.random.Generator, side: float) -> Layer:
        """A photograph with its mask. The object has about this long *side*."""
        while True:
            pairs = self._people if rng.random() < 0.5 else self._photos
            pair = pairs[rng.integers(len(pairs))]
            assert pair.gt is not None
            mask = read_mask_annotation(pair.gt)
            scale = min(1.4, side / max(1, *cv2.boundingRect(mask.view(np.uint8))[2:]))
            size, mirror = (round(scale * mask.shape[0]), round(scale * mask.shape[1])), rng.choice([-1, 1])
            alpha = resize(np.asarray(cv2.GaussianBlur(mask * np.uint8(255), (0, 0), 0.5), np.uint8), size)
            if 0.02 < np.mean(alpha > 200) < 0.8:
                return Layer(resize(read_rgb(pair.rgb), size)[:, ::mirror].copy(), alpha[:, ::mirror].copy())

    def _puppet(self, rng: np.random.Generator, layer: Layer, center: Vector, speed: float) -> Puppet:
        if rng.random() < 0.12 and np.mean(layer.alpha) > 40:
            layer = render_edge(rng, layer.color, layer.alpha > 127, str(rng.choice(["hair", "fur", "thin"])), 4)
        else:  # the outermost pixels have colors of the old background, which would give the outline away
            inner = cv2.erode(layer.alpha, cv2.getStructuringElement(cv2.MORPH_CROSS, (3, 3)))
            layer = Layer(layer.color, np.asarray(inner) if inner.max() > 127 else layer.alpha)
        return Puppet(rng, *layer, center, speed, premultiply(*self._photo(rng, rng.uniform(18, 45))))

    def _background(self, rng: np.random.Generator, subject: Layer) -> ImageArray:
        """Another photograph. It may have the object's colors, or lie in the hole of the object's own photograph."""
        image = read_rgb(self._photos[rng.integers(len(self._photos))].rgb)
        image = limit_size(image, int(rng.integers(220, 400)))
        kind = rng.random()
        if kind < 0.25:
            hole = cv2.dilate(subject.alpha, np.ones((11, 11), np.uint8))
            shift = np.subtract(cv2.mean(subject.color, 255 - subject.alpha), cv2.mean(image))
            share = cv2.blur(hole, (7, 7)).astype(np.float32) / 255
            filling = cv2.add(resize(image, (hole.shape[0], hole.shape[1])), shift)
            image = np.asarray(cv2.blendLinear(filling, subject.color, share, 1 - share))
        elif kind < 0.55:
            contrast = rng.uniform(0.3, 1)
            shift = np.subtract(cv2.mean(subject.color, subject.alpha), contrast * np.array(cv2.mean(image)))
            image = np.asarray(cv2.add(cv2.convertScaleAbs(image, alpha=contrast), shift + rng.normal(0, 10, 4)))
        return np.asarray(cv2.GaussianBlur(image, (0, 0), rng.uniform(0.7, 5))) if rng.random() < 0.2 else image


class _Camera:
    """Pans, shakes and zooms around the point *middle* of an image. Its parts move by up to *parallax* pixels."""

    def __init__(self, rng: np.random.Generator, middle: Vector, speed: float, parallax: float) -> None:
        pace = speed * rng.choice([0, 0.1, 0.25, 0.8])
        self._middle = middle + rng.normal(0, 15, 2)
        self._pan, self._turn = Wave(rng, 45, pace / 2, (2,)), Wave(rng, 0.08, pace / 2, (2,))
        self._parallax = Wave(rng, parallax, 1.5 * speed, (7, 7, 2))

    def view(self, image: ImageArray, time: float) -> ImageArray:
        angle, zoom = self._turn(time)
        matrix = similarity(self._middle, _CENTER + self._pan(time), angle, 1 + zoom)[:2]
        moved = cv2.warpAffine(image, matrix, (SIDE, SIDE), flags=cv2.INTER_CUBIC, borderMode=cv2.BORDER_REFLECT)
        return warp(np.asarray(moved, np.uint8), self._parallax.field(time))


def _draw_speed(rng: np.random.Generator) -> float:
    """From somebody who sits still to a dancer."""
    return float(rng.uniform(0.003, 0.06) if rng.random() < 0.15 else rng.uniform(0.12, 0.55))


def _record(rng: np.random.Generator, frames: Sequence[MaskedImage]) -> list[MaskedImage]:
    """The frames with a drifting exposure, noise and compression. Some clips are dark or gray."""
    gain = rng.uniform(0.35, 1.1) if rng.random() < 0.3 else 1
    saturation = rng.choice([0, 0.6, 1], p=[0.05, 0.2, 0.75])
    mix = gain * (saturation * np.eye(3) + (1 - saturation) / 3)
    drift, deviation, quality = rng.choice([0, 0, 0.01, 0.03]), rng.uniform(0, 2.5), int(rng.integers(65, 101))
    recorded = []
    for image, alpha in frames:
        noise = np.float32(deviation) * rng.standard_normal(alpha.shape, np.float32)
        noisy = cv2.add(cv2.transform(image, mix * rng.normal(1, drift)), cv2.merge([noise] * 3), dtype=cv2.CV_8U)
        encoded = cv2.imencode(".jpg", noisy[..., ::-1], (cv2.IMWRITE_JPEG_QUALITY, quality))[1]
        recorded.append(MaskedImage(np.asarray(cv2.imdecode(encoded, cv2.IMREAD_COLOR))[..., ::-1].copy(), alpha))
    return recorded
