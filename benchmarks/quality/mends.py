"""The set `mends` of `make quality`: applies recorded marks to a clip, as the page does, and scores other frames.

`labels/mends/CLIP/marks.json` has the marks of one frame. Its `use` says whether the clip may `guide` decisions, or
only serves to `report`.
"""

import json
import os
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import numpy as np

from benchmarks.quality.scores import IGNORED, Score, labelled_j, read_labels
from gsanet import Segmenter, open_clip
from gsanet.evaluation import region_similarity
from gsanet.preview.correct.corrections import JobCorrections
from gsanet.preview.correct.drafts import Drafts
from gsanet.preview.correct.request import CorrectionRequest
from gsanet.preview.state import PreviewState
from gsanet.results.correct.options import Correction
from gsanet.results.correct.store import stored_ids
from gsanet.segment.options import NO_BACKDROP
from gsanet.segment.result import CutoutFields
from gsanet.utils.config import parse_config
from gsanet.utils.masks import dilated

MISSING_PART, WRONG_PART = 192, 64
"""Values in a label for the part that the marks add or remove. The rest of the subject has 255."""

RIGHT_PART, MAX_LOSS = 90, 1
"""A mend holds if this percentage of the part is right in each labelled frame, and the rest loses at most this J."""

OUTLINE = 2
"""Pixels around the part that belong neither to it nor to the rest."""

_NO_MATTES = CutoutFields(matting=None, device="cpu", backdrop_choice=NO_BACKDROP)
"""No score needs the edges of a cut-out."""


class FrameScores(NamedTuple):
    """Percentages, one for each labelled frame."""

    j: np.ndarray
    part: np.ndarray
    """Share of the part that is right."""
    rest: np.ndarray
    """J outside the part."""


class MendScores(NamedTuple):
    """Of a clip, before and after its marks."""

    use: str
    before: FrameScores
    after: FrameScores

    @property
    def loss(self) -> float:
        """Largest loss of J outside the part."""
        return float((self.before.rest - self.after.rest).max())

    @property
    def holds(self) -> bool:
        """Whether the part is right in each frame, and nothing else is worse."""
        return bool(self.after.part.min() >= RIGHT_PART and self.loss <= MAX_LOSS)


MENDS: dict[str, MendScores] = {}
"""By clip."""


def score_frame(mask: np.ndarray, label: np.ndarray) -> tuple[float, float, float]:
    """The fields of :class:`FrameScores` for one frame."""
    mask, truth, part = mask & (label != IGNORED), label > IGNORED, np.isin(label, (MISSING_PART, WRONG_PART))
    rest = ~dilated(part, OUTLINE)
    right = (mask == truth)[part].mean()
    return 100 * region_similarity(mask, truth), 100 * right, 100 * region_similarity(mask & rest, truth & rest)


def score_drafts(drafts: Drafts, labels: Path) -> FrameScores:
    """The scores of the frames that have a file in the folder *labels*."""
    scores = [
        score_frame(stored_ids(drafts, index, label.shape) > 0, label) for index, label in read_labels(labels).items()
    ]
    return FrameScores(*np.transpose(scores))


def score_mend(file: Path, labels: Path, segmenter: Segmenter) -> Score:
    """J after the marks. All scores are recorded in :data:`MENDS`."""
    recorded, clip = json.loads((labels / "marks.json").read_text()), open_clip(file.absolute())
    correction = parse_config(Correction, {"marks": recorded["marks"], "object": 0})
    preview, request = PreviewState(corrections=[(recorded["frame"], correction)]), CorrectionRequest()
    previous = Path.cwd()
    with TemporaryDirectory() as folder:
        os.chdir(folder)  # as the worker of a job does
        try:
            drafts = Drafts([], None, _NO_MATTES, lambda *_: None)
            drafts.replace_all(segmenter.with_options(object="all", matting="none").stream(clip), lambda _: None)
            before = score_drafts(drafts, labels)
            JobCorrections(segmenter.networks, clip, preview, request, drafts, lambda *_: None).run(lambda *_: None)
            after = score_drafts(drafts, labels)
        finally:
            os.chdir(previous)
    MENDS[labels.name] = MendScores(recorded["use"], before, after)
    return Score(float(after.j.mean()), float(after.j.min()))


def score_split(file: Path, folder: Path, segmenter: Segmenter) -> Score:
    """J of the later labelled frames, after the first one as a mask. The right half of its part is a second object."""
    labels = read_labels(folder)
    first = labels.pop(0)
    ids, part = (first > IGNORED).astype(np.uint8), first == MISSING_PART
    ids.T[part.T] = np.linspace(1, 3, np.count_nonzero(part), endpoint=False)
    masks = segmenter.segment(file, masks={0: ids})
    scores = [labelled_j(masks[index], label) for index, label in labels.items()]
    return Score(float(np.mean(scores)), min(scores))


def print_mends() -> None:
    """Prints the scores of each clip before and after its marks, and how many mends hold."""
    for use in sorted({mend.use for mend in MENDS.values()}):
        mends = {clip: mend for clip, mend in MENDS.items() if mend.use == use}
        for clip, mend in mends.items():
            _, before, after = mend
            print(
                f"mends, {clip}: J {before.j.mean():.1f} -> {after.j.mean():.1f}, "
                f"part {before.part.min():.0f} -> {after.part.min():.0f} %, rest {-mend.loss:+.1f}"
            )
        first, last = np.mean([(mend.before.j.mean(), mend.after.j.mean()) for mend in mends.values()], axis=0)
        holding = sum(mend.holds for mend in mends.values())
        print(f"mends that {use}: {holding} of {len(mends)} hold, J {first:.1f} -> {last:.1f}")
