"""The choices of a user that a new run has not repeated."""

from collections.abc import Iterable, Iterator
from typing import Literal, NamedTuple

from gsanet.results.correct.options import Correction
from gsanet.segment.label_images import Ids, visible_ids
from gsanet.segment.networks.tracker import Click
from gsanet.segment.prompts.user_prompts import OTHER
from gsanet.segment.settings import SETTINGS
from gsanet.video.images.io import Mask

Cause = Literal["missing", "unwanted", "click", "distant"]

_SENTENCES: dict[Cause, str] = {
    "missing": "The new run lacks an object that you chose, at {}.",
    "unwanted": "The new run shows something that you did not choose, at {}.",
    "click": "The new run could not repeat your click at {}.",
    "distant": "Your corrections at {} are too far from this part, so they do not apply to it.",
}

_NAMED_TIMES = 3
"""Maximum number of times in a sentence."""


class LostChoice(NamedTuple):
    """A choice that does not hold."""

    time: float
    """Of the frame that shows it."""
    cause: Cause


def compare_masks(time: float, chosen: Ids, new: Mask) -> Iterator[LostChoice]:
    """The losses in the *new* mask (H,W) of a frame with the *chosen* objects. Other outlines and specks are none."""

    def is_mostly(region: Mask, pixels: Mask) -> bool:
        return bool(region.mean() >= SETTINGS.listed_area and pixels[region].mean() > 0.5)

    removed = chosen == OTHER
    if any(is_mostly(chosen == id, ~new) for id in visible_ids(chosen) if id != OTHER):
        yield LostChoice(time, "missing")
    if is_mostly(removed, new) or is_mostly(new, removed | (chosen == 0)):
        yield LostChoice(time, "unwanted")


def check_clicks(step: Correction, after: Ids) -> Iterator[LostChoice]:
    """The loss of a *step* if the object IDs (H,W) *after* it contradict its last click."""
    for mark in step.all_marks[-1:]:
        if not mark.width and bool(after[Click(*mark.points[0]).pixel(after.shape)]) != mark.keep:
            yield LostChoice(step.time, "click")


def describe_losses(losses: Iterable[LostChoice]) -> list[str]:
    """One sentence for each cause."""
    times: dict[Cause, list[str]] = {}
    for time, cause in sorted({*losses}):
        minutes, seconds = divmod(round(time, 2), 60)
        times.setdefault(cause, []).append(f"{minutes:.0f}:{seconds:05.2f}")
    return [
        _SENTENCES[cause].format(", ".join(own[:_NAMED_TIMES]) + (" and later" if own[_NAMED_TIMES:] else ""))
        for cause, own in times.items()
    ]
