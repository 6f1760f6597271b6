"""Renders two frames of a clip for the tracker and the detector. The device then crops and prompts them."""

from collections.abc import Sequence

from numpy.random import Generator

from gsanet.video.images.io import Mask
from gsanet.video.resize import resize_mask
from train_networks.clips.cutouts import PLAIN
from train_networks.clips.library import Library, pick
from train_networks.clips.shots import draw_clip
from train_networks.clips.style import Style
from train_networks.labels.photographs import Photograph
from train_networks.labels.records import decode_mask
from train_networks.ring import Rendered
from train_networks.tracker.canvas import DETECTED, LIGHT, SEGMENTS, PairLabels, fit_canvas, on_canvas, renumber
from train_networks.tracker.targets import Targets

PHOTOGRAPHS, VIDEOS = 0.3, 0.06
"""Shares of the photographs as they are, and of the pairs of real frames. The others are rendered."""

SIZES = ((396, 704), (396, 704), (468, 704), (480, 480), (480, 640), (704, 396), (704, 468), (640, 480))

DISTANCES = (4, 8, 8, 16, 24)
"""Frames between the two key frames."""

_USUAL = Style(
    photographs=0.5,
    videos=0,
    sides=(0.25, 1.5),
    arms=0.1,
    titles=0.02,
    pans=0.06,
    calls=0.02,
    groups=0.06,
    lights=0.05,
    camouflage=0.15,
)

STYLES = (
    (16, _USUAL),
    # GSA-Net finds too much in these: the background of a resting subject, a reflection, a hollow and shadows.
    (1, Style(photographs=0.5, videos=0, sides=(0.7, 1.5), still=1)),
    (1, Style(photographs=0, videos=0, sides=(0.3, 0.6), still=0, floor="glossy")),
    (1, Style(photographs=1, videos=0, sides=(0.4, 1), hollows=1)),
    (2, Style(photographs=0, videos=0, sides=(0.2, 0.6), still=0, floor="sunlit")),
    # Distant subjects. Their crops are enlarged, and thus blurred.
    (2, Style(photographs=0.3, videos=0, sides=(0.07, 0.25))),
    # Presenters and dancers. Without them, the tracker learns to fill the gap between an arm and the body.
    (4, Style(photographs=0, videos=0, sides=(0.7, 1.3), arms=0.2, still=0.4, has_passers=False, has_gaps=True)),
    # Loose hair and thin parts, which the labels lack.
    (2, Style(photographs=0, videos=0, sides=(0.5, 1.3), edges=("hair", "fur", "thin", PLAIN), arms=1, camouflage=0.3)),
)
"""Of the rendered clips, each with its weight."""

TARGETS = 4
"""Of a clip. Each sample takes one of them."""

_MIN_LIGHT, _MIN_SEGMENT = 0.3, 500
"""Opacity of a shadow, a reflection or a caption that may mislead, and the pixels of a segment."""


def render_pair(library: Library, rng: Generator) -> Rendered[PairLabels]:
    """A photograph twice, two frames of a real video, or two frames of a rendered clip."""
    kind = rng.random()
    if kind < PHOTOGRAPHS:
        photograph, focus = library.subject(rng)
        chosen = rng.permutation(len(photograph.segments))[: len(SEGMENTS)].tolist()
        segments = [decode_mask(photograph.segments[number], photograph.ids.shape[:2]) for number in chosen]
        return _pack(rng, [fit_canvas(photograph)] * 2, focus, segments=segments)
    if kind < PHOTOGRAPHS + VIDEOS and library.videos:
        video = pick(rng, library.videos)
        numbers = rng.choice(len(video), 2, replace=False).tolist()
        return _pack(rng, [fit_canvas(video[number]()) for number in numbers], focus=1)
    style = pick(rng, [style for weight, style in STYLES for _ in range(weight)])
    clip, times = draw_clip(rng, library, pick(rng, SIZES), style), (0, pick(rng, DISTANCES))
    frames = [Photograph(frame.image, frame.ids(), clip.things) for frame in map(clip.render, times)]
    return _pack(rng, frames, clip.subject, lights=[clip.color_changes(time) > _MIN_LIGHT for time in times])


def _pack(
    rng: Generator,
    frames: Sequence[Photograph],
    focus: int,
    *,
    lights: Sequence[Mask] = (),
    segments: Sequence[Mask] = (),
) -> Rendered[PairLabels]:
    """Two *frames* of the thing *focus*. Each has its own *lights*, and both have the same *segments*."""
    ids, things, focus = renumber([frame.ids for frame in frames], frames[0].things, focus)
    size, shown = ids[0].shape[:2], []
    for own, light in zip(ids, lights, strict=False):
        own[light & (own == 0)] = LIGHT
    for id, segment in zip(SEGMENTS, segments, strict=False):
        if (mask := resize_mask(segment, size) & (ids[0] == 0)).sum() > _MIN_SEGMENT:
            ids[0][mask] = ids[1][mask] = id
            shown.append(id)
    targets = Targets(ids, things)
    labels = PairLabels(size, things, [targets.draw(rng, focus, shown) for _ in range(TARGETS)], focus in DETECTED)
    return on_canvas([frame.rgb for frame in frames], ids, labels)
