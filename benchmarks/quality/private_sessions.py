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


class Session(NamedTuple):
    """A clip in the folder `cases`."""

    clip: str
    seated: int
    """The first frame from which the speaker stays in place."""
    speaker: Box
    room: list[Box]
    """Counts in all frames."""


SESSIONS = {
    "monitors": Session("122_live_shows_room/empty.mp4", 100, (55, 25, 67, 99), [(0, 0, 33, 100), (0, 0, 100, 3)]),
    "bedroom": Session("123_live_person_leaves/leaves.mp4", 160, (55, 25, 67, 99), [(0, 0, 33, 100), (0, 0, 100, 3)]),
    "passer-by": Session("124_live_passer_by/passer.mp4", 5, (38, 25, 50, 99), [(0, 0, 17, 100), (68, 0, 100, 100)]),
    "coat": Session("140_live_bottle_and_coat/bottle.mp4", 24, (42, 25, 52, 99), [(0, 0, 15, 100), (83, 0, 100, 100)]),
}


class _SameThread(Executor):
    def submit(self, function: Callable[..., Any], *arguments: Any) -> Future:
        future: Future = Future()
        future.set_result(function(*arguments))
        return future


def score_session(session: Session, segmenter: Segmenter) -> Score:
    """J in the boxes of all frames together. The session runs as on a very fast machine, so that scores repeat."""
    clip = open_clip(SHARED / "cases" / session.clip)
    with (
        patch("gsanet.segment.engine.live.ThreadPoolExecutor", lambda *_: _SameThread()),
        patch.dict(vars(SETTINGS), camera_load=np.inf),
        segmenter.live(fps=clip.fps, private=True) as live,
    ):
        masks = np.stack([live.step(frame.image).mask for frame in clip])
    truth = np.zeros_like(masks)
    truth[session.seated :] = draw_boxes([session.speaker], masks.shape[1:])
    return score_together(masks & (truth | draw_boxes(session.room, masks.shape[1:])), truth)
