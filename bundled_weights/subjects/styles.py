"""The kinds of shots in the training of the weights for subjects."""

from typing import NamedTuple

from bundled_weights.subjects import scenes
from bundled_weights.subjects.scenes import Edit

Edits = dict[Edit, tuple[float, float]]
"""From back to front, with their probabilities for people and for other subjects."""


class Style(NamedTuple):
    """How the two key frames of a shot are made."""

    share: float
    """Of the shots of its phase."""
    sources: dict[str, float]
    """With their shares."""
    close_ups: float
    """Share of the people."""
    lasting: Edits
    """Both frames of a photograph get these."""
    passing: Edits
    """Each frame gets its own."""
    parallax: tuple[float, ...]
    """Pixels by which the background may move after the camera's alignment."""
    restless: float = 0.3
    """Probability that the things beside the subject move, too."""


HOLDING = Style(
    share=0.4,
    sources={"photograph": 0.64, "owner": 0.15, "video": 0.18, "product": 0.03},
    close_ups=0.35,
    lasting={
        scenes.replace_background: (0.22, 0.1),
        scenes.put_bystander: (0.12, 0.2),
        scenes.put_thing: (0.3, 0.15),
        scenes.put_furniture: (0.1, 0.15),
        scenes.cast_shadow: (0.08, 0.25),
        scenes.reflect: (0.3, 0.2),
        scenes.camouflage: (0.25, 0.3),
        scenes.hold_prop: (0.4, 0.2),
        scenes.hold_thing: (0.4, 0.08),
        scenes.put_fence: (0.03, 0.12),
    },
    passing={},
    parallax=(0, 0.3, 0.7, 4),
)
"""The subject stays in a room, and holds things."""

PASSING = Style(
    share=0.4,
    sources={"photograph": 0.57, "owner": 0.08, "video": 0.27, "vehicle": 0.08},
    close_ups=0.15,
    lasting={
        scenes.replace_background: (0.1, 0.05),
        scenes.put_thing: (0.2, 0.05),
        scenes.reflect: (0.2, 0.15),
        scenes.hold_prop: (0.25, 0.03),
        scenes.letterbox: (0.12, 0.04),
    },
    passing={
        scenes.put_bystander: (0.15, 0.15),
        scenes.cast_shadow: (0.1, 0.2),
        scenes.camouflage: (0.3, 0.3),
        scenes.hold_thing: (0.15, 0),
        scenes.put_posts: (0.12, 0.2),
        scenes.put_fence: (0.04, 0.08),
        scenes.put_bush: (0.08, 0.14),
        scenes.put_passer_by: (0.08, 0.08),
    },
    parallax=(0.3, 1, 5, 15),
)
"""The subject passes behind things. Without these shots, the network takes each post for a cane."""

PRESENTING = Style(
    share=0.2,
    sources={"portrait": 0.65, "carrier": 0.27, "product": 0.08},
    close_ups=0.55,
    lasting={
        scenes.replace_background: (0.15, 0.5),
        scenes.put_thing: (0.15, 0),
        scenes.wear_print: (0.5, 0.5),
        scenes.hold_prop: (0.2, 0.4),
        scenes.hold_large_thing: (0.25, 0),
    },
    passing={scenes.hold_thing: (0.25, 0)},
    parallax=(0, 0.3, 0.7),
)
"""A person near the camera wears a print, or shows large things."""

EXACT = PASSING._replace(
    share=0.7,
    sources={"photograph": 0.3, "portrait": 0.25, "video": 0.22, "vehicle": 0.18, "product": 0.05},
    close_ups=0.35,
    lasting={
        scenes.replace_background: (0.2, 0.1),
        scenes.put_thing: (0.35, 0.05),
        scenes.wear_print: (0.35, 0.05),
        scenes.hold_prop: (0.35, 0.1),
        scenes.hold_thing: (0.3, 0),
    },
    restless=0.5,
)
"""All of the above without COCO, whose polygons fill wheels and gaps."""

REFLECTED = Style(
    share=0.18,
    sources={"photograph": 1},
    close_ups=0,
    lasting={scenes.stand_on_floor: (1, 1), scenes.reflect: (1, 1), scenes.put_thing: (0.3, 0.3)},
    passing={},
    parallax=(0, 0.3, 0.7),
    restless=0.9,
)
"""A reflection moves with the subject, and stays out."""

RECORDED = REFLECTED._replace(
    share=0.12, sources={"portrait": 1}, close_ups=0.3, lasting={scenes.record_screen: (1, 0.5)}
)
"""Text scrolls beside a small person, and stays out."""

PHASES = ((HOLDING, PASSING, PRESENTING), (EXACT, REFLECTED, RECORDED))
"""The styles of the long first phase of the training, and of the short second one."""

STYLES = [style for phase in PHASES for style in phase]
