"""Preview of a running correction, whose frames change in any order."""

import shutil
from collections.abc import Callable, Container, Sequence
from contextlib import closing
from pathlib import Path

from gsanet.preview.correct.request import DRAFTS, EARLIER_PREVIEW
from gsanet.preview.frames import PreviewFrame, decode_mask, read_mask, read_result, write_frame
from gsanet.preview.shots import ids_in
from gsanet.results.correct.store import FrameMaps, Scope, differ_visibly
from gsanet.results.render.two_passes import Results
from gsanet.segment.result import CutoutFields, FrameResult
from gsanet.utils.masks import object_mask
from gsanet.video.clip import Frame
from gsanet.video.images.io import Mask


class Drafts:
    """A :class:`FrameStore` that starts as a copy of the corrected preview, in the current folder.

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
        edges: CutoutFields,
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

    def maps(self, index: int) -> FrameMaps | None:
        """The objects of a frame, if it has a draft."""
        return _maps(self.views[index]) if index in self.views else None

    def result(self, frame: Frame) -> FrameResult:
        """The result of a *frame* that has a draft."""
        return read_result(frame, self.views[frame.index], DRAFTS)

    def object_ids(self, indices: range | None = None) -> set[int]:
        """The IDs of the objects in some frames, or in all."""
        return ids_in(view for index, view in self.views.items() if indices is None or index in indices)

    def put(self, result: FrameResult, scope: Scope, *, is_marked: bool) -> None:
        """Replaces a frame. If it *is_marked*, the user has seen its new mask, which is then never unsure."""
        index, new = result.index, self._append(result.copy_with(from_user=True, **self._edges))
        old = self.views.get(index)
        if old is None or scope == "all":
            is_changed, is_unsure = False, new.is_unsure
        elif is_marked or differ_visibly(_mask(old), _mask(new)):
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


def _mask(view: PreviewFrame) -> Mask:
    return object_mask(_maps(view).probability)


def _maps(view: PreviewFrame) -> FrameMaps:
    return decode_mask(read_mask(Path(), view, DRAFTS))
