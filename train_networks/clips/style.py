"""The kinds of clips that a network learns from."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from train_networks.clips.cutouts import PLAIN


@dataclass(frozen=True)
class Style:
    """The clips that :func:`~train_networks.clips.shots.draw_clip` draws."""

    photographs: float
    videos: float
    """Shares of these shots. The others are composites."""
    sides: tuple[float, float]
    """Range of the subject's long side, relative to the mean side of the frame."""
    exact_outlines: bool = False
    """Whether a subject that stays in its photograph needs an exact outline."""
    edges: Sequence[str] = (PLAIN,)
    """Of the subject of a composite, with equal shares."""
    arms: float = 0
    """Mean number of its rendered arms."""
    still: float = 0.15
    """Share of the subjects that hardly move."""
    speeds: tuple[float, float] = (0.12, 0.55)
    """Range of the others, in radians of their swing per frame."""
    has_passers: bool = True
    """Whether people may pass the subject."""
    floor: Literal["glossy", "sunlit"] | None = None
    """With one, the subject of each composite stands high in the frame, on its reflection or its hard shadow."""
    hollows: float = 0.05
    """Share of the photographs with a black hollow beside the subject."""
    titles: float = 0
    pans: float = 0
    calls: float = 0
    groups: float = 0
    """Shares of the shots with lettering, a fast subject, tiles, and a row of people. They replace composites."""
    lights: float = 0
    """Share of the clips in which a lamp flashes or a shadow passes."""
    camouflage: float = 0
    """Share of the cut-out subjects with limbs in the color of the backdrop."""
    has_gaps: bool = False
    """Whether the subject of each composite is a person with gaps between the arms and the body."""
    gestures: float = 0.15
    """Share of the people in photographs and composites who move a blurred hand before their body."""
    overlays: float = 0.15
    """Share of the clips with a caption, a name bar or a logo."""
