"""Preview of a running correction, whose frames change in any order."""

import shutil
from collections.abc import Callable, Container, Iterator, Mapping, Sequence, Set
from contextlib import closing
from pathlib import Path
from typing import Any, Literal

import numpy as np

from gsanet.preview.correct.request import DRAFTS, EARLIER_PREVIEW
from gsanet.preview.frames import PreviewFrame, decode_ids, decode_mask, read_mask, read_result, write_frame
from gsanet.results.render.two_passes import Results
from gsanet.segment.label_images import Ids
from gsanet.segment.result import FrameResult
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import object_mask, wide_parts
from gsanet.utils.types import ProbMap
from gsanet.video.clip import Clip
from gsanet.video.resize import resize_mask

Scope = Literal["part", "objects", "all"]
"""What a correction changes: parts of objects, whole objects, or all masks."""


class Drafts:
    """Starts as a copy of the corrected preview, in the current folder.

    Args:
        views: the frames of that preview. It may be unfinished. A job that repeats corrections starts without any.
        total: number of frames of the clip.
        edges: fields for each changed result, which decide the edges of its cut-out.
        on_change: called with the index and the new position of each of the *views* that changes.
    """

    def __init__(
        self,
        views: Sequence[PreviewFrame],
        total: int | None,
        edges: Mapping[str, Any],
        on_change: Callable[[int, PreviewFrame], object],
    ) -> None:
        self._copied, self._total, self._edges, self._on_change = len(views), total, edges, on_change
        self.views = dict(enumerate(views))
        if views:
            shutil.copyfile(EARLIER_PREVIEW, DRAFTS)

    @property
    def frames(self) -> list[PreviewFrame]:
        """In the order of the clip."""
        return [view for _, view in sorted(self.views.items())]

    def mask(self, index: int) -> bytes | None:
        """The PNG file with the mask of a frame, if it has one."""
        return read_mask(Path(), self.views[index], DRAFTS) if index in self.views else None

    def probability(self, index: int) -> ProbMap | None:
        """The map (h,w) in that file."""
        return decode_mask(png)[0] if (png := self.mask(index)) else None

    def ids(self, index: int, size: tuple[int, int]) -> Ids:
        """The object IDs of a frame at a *size* (H,W). They are all 0 if it has no mask."""
        return decode_ids(png, size) if (png := self.mask(index)) else np.zeros(size, np.uint16)

    def put(self, result: FrameResult, scope: Scope, *, is_marked: bool) -> None:
        """Replaces a frame. If it *is_marked*, the user has seen its new mask, which is then never unsure."""
        index, new = result.index, self._append(result.copy_with(**self._edges))
        old = self.views.get(index)
        if old is None or scope == "all":
            is_changed, is_unsure = False, new.is_unsure
        elif is_marked or _differ_visibly(old, new):
            # A part has mended the frame. Whole objects leave the others as unsure as they were.
            is_changed, is_unsure = True, scope == "objects" and (new.is_unsure or (old.is_unsure and bool(old.boxes)))
        else:
            is_changed, is_unsure = old.is_changed, old.is_unsure
        shot = (old or self.views.get(index - 1) or new).shot
        self._set(index, new._replace(shot=shot, is_changed=is_changed, is_unsure=is_unsure and not is_marked))

    def replace_all(
        self, results: Results, on_frame: Callable[[FrameResult], object], marked: Container[int] = ()
    ) -> None:
        """Takes the *results* of a run through the whole clip. *on_frame* gets each stored one.

        Args:
            marked: indices of the frames whose masks the user has seen.
        """
        with closing(results):
            for result in results:
                view = self._append(result)
                self._set(result.index, view._replace(is_unsure=view.is_unsure and result.index not in marked))
                on_frame(result)

    def _append(self, result: FrameResult) -> PreviewFrame:
        with Path(DRAFTS).open("ab") as file:
            return write_frame(file, result, self._total)

    def _set(self, index: int, view: PreviewFrame) -> None:
        self.views[index] = view
        if index < self._copied:
            self._on_change(index, view)


def _differ_visibly(*views: PreviewFrame) -> bool:
    """Whether the masks of two drafts of a frame differ by more than their outlines."""
    old, new = (object_mask(decode_mask(read_mask(Path(), view, DRAFTS))[0]) for view in views)
    return bool(wide_parts(resize_mask(old, new.shape[:2]) != new, SETTINGS.rim).any())


class FinishedDrafts(Mapping[int, FrameResult]):
    """The *drafts* with these *indices*, which a stopped correction of the *marked* frame has finished."""

    def __init__(self, drafts: Drafts, clip: Clip, marked: int, indices: Set[int]) -> None:
        self._views, self._clip, self._marked = drafts.views, clip, marked
        self._indices = indices & drafts.views.keys()

    def __getitem__(self, index: int) -> FrameResult:
        view, (frame,) = self._views[index], self._clip.frames_at([index])
        shot = abs(view.shot - self._views[self._marked].shot)
        return read_result(frame, view, DRAFTS).copy_with(shot=shot, from_user=True)

    def __contains__(self, index: object) -> bool:
        return index in self._indices  # that of Mapping would decode the frame

    def __iter__(self) -> Iterator[int]:
        return iter(self._indices)

    def __len__(self) -> int:
        return len(self._indices)
