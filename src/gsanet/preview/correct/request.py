"""The request of a job that corrects a preview, and the files of such a job."""

from dataclasses import dataclass, field
from typing import Literal

from gsanet.preview.correct.chosen_masks import ChosenMask

MASKS, EARLIER_MASKS, BEFORE, AFTER = "masks.npz", "earlier.npz", "before.png", "after.png"
"""Files of a correction: the masks of its corrected frames, those of its source, and its first new frame."""

EARLIER_PREVIEW, DRAFTS = "earlier.bin", "drafts.bin"
"""Files of a running correction: the preview of its source, and a copy to which it appends the changed frames."""


@dataclass(frozen=True)
class CorrectionRequest:
    """Applies the corrections of a preview that have not begun."""

    keep_earlier: bool = False
    """Whether they hold only from their frames on."""
    runs_again: bool = False
    """Whether the whole clip is segmented again after them."""
    repeats: bool = False
    """Whether the job first cuts out its part afresh."""
    masks: list[ChosenMask] = field(default_factory=list)
    """For such a job: the objects of the marked shots."""
    has_new_backdrop: bool = False
    """Whether these masks were made with another value of the option ``backdrop``."""
    task: Literal["correct"] = "correct"
