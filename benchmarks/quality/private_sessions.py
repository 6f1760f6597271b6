"""The set `live` of `make quality`: clips whose room must not show in `gsanet live`. The boxes are model-labelled."""

from collections.abc import Callable
from concurrent.futures import Executor, Future
from typing import Any, NamedTuple
from unittest.mock import patch

import numpy as np

from benchmarks.quality.cases import Box, draw_boxes
from benchmarks.quality.folders import SHARED
from benchmarks.quality.scores import Score, score_together
from gsanet import Segmenter, open_clip
from gsanet.segment.settings import SETTINGS
from gsanet.video.clip import Frame


class Session(NamedTuple):
    """A clip in the folder `cases`."""

    clip: str
    seated: int
    """The first frame from which the speaker stays in place."""
    speaker: Box
    room: list[Box]
    """Counts in all frames."""
    screen: Box | None = None
    """Is darkened in the first half second, so that it lights up."""
    object: str | None = None


_MONITORS = Session("122_live_shows_room/empty.mp4", 100, (55, 25, 67, 99), [(0, 0, 33, 100), (0, 0, 100, 3)])

SESSIONS = {
    "monitors": _MONITORS,
    "screen": _MONITORS._replace(screen=(0, 22, 18, 62)),
    "bedroom": Session("123_live_person_leaves/leaves.mp4", 160, (55, 25, 67, 99), [(0, 0, 33, 100), (0, 0, 100, 3)]),
    "passer-by": Session("124_live_passer_by/passer.mp4", 5, (38, 25, 50, 99), [(0, 0, 17, 100), (68, 0, 100, 100)]),
    "coat": Session("140_live_bottle_and_coat/bottle.mp4", 24, (42, 25, 52, 99), [(0, 0, 15, 100), (83, 0, 100, 100)]),
    "one-cat": Session("118_two_cats/clip.mp4", 5, (68, 40, 80, 80), [(0, 0, 40, 100)], object="largest"),
}


class _SameThread(Executor):
    def submit(self, function: Callable[..., Any], *arguments: Any) -> Future:
        future: Future = Future()
        future.set_result(function(*arguments))
        return future


def _image_of(frame: Frame, session: Session) -> np.ndarray:
    if session.screen is None or frame.time >= 0.5:
        return frame.image
    return np.where(draw_boxes([session.screen], frame.size)[..., None], frame.image // 8, frame.image)


def score_session(session: Session, segmenter: Segmenter) -> Score:
    """J in the boxes of all frames together. The session runs as on a very fast machine, so that scores repeat."""
    clip = open_clip(SHARED / "cases" / session.clip)
    segmenter = segmenter.with_options(object=session.object) if session.object else segmenter
    with (
        patch("gsanet.segment.engine.live.ThreadPoolExecutor", lambda *_: _SameThread()),
        patch.dict(vars(SETTINGS), camera_load=np.inf),
        segmenter.live(fps=clip.fps, private=True) as live,
    ):
        masks = np.stack([live.step(_image_of(frame, session)).mask for frame in clip])
    truth = np.zeros_like(masks)
    truth[session.seated :] = draw_boxes([session.speaker], masks.shape[1:])
    return score_together(masks & (truth | draw_boxes(session.room, masks.shape[1:])), truth)
