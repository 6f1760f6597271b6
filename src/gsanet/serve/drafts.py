"""Preview of a running correction, whose frames change in any order."""

import shutil
from collections.abc import Callable, Iterator
from pathlib import Path

from gsanet.segment import FrameResult
from gsanet.serve.job import DRAFTS, EARLIER_PREVIEW, ServedJob
from gsanet.serve.previews import PREVIEW, PreviewFrame, decode_mask, read_mask, write_frame
from gsanet.utils.types import ProbMap


class Drafts:
    """Starts as a copy of the preview that *job* corrects, in the current folder.

    It lacks the frames that this preview did not have yet. Jobs of earlier releases start without any.

    Args:
        on_change: called with the index and the new position of each frame in :attr:`ServedJob.drafts` that changes.
    """

    def __init__(self, job: ServedJob, on_change: Callable[[int, PreviewFrame], object]) -> None:
        self._job, self._on_change = job, on_change
        self.views = dict(enumerate(job.drafts))
        if job.drafts:
            shutil.copyfile(EARLIER_PREVIEW, DRAFTS)

    def mask(self, index: int) -> bytes | None:
        """The PNG file with the mask of a frame, if it has one."""
        return read_mask(Path(), self.views[index], DRAFTS) if index in self.views else None

    def probability(self, index: int) -> ProbMap | None:
        """The map (h,w) in that file."""
        return decode_mask(png)[0] if (png := self.mask(index)) else None

    def put(self, index: int, result: FrameResult, *, is_partial: bool = False) -> None:
        """Replaces a frame. If the change *is_partial*, an unsure mask stays so: its other parts are as they were."""
        with Path(DRAFTS).open("ab") as file:
            new = write_frame(file, result.copy_with(**self._job.edges), self._job.total)
        old = self.views.get(index) or self.views.get(index - 1) or new
        self.views[index] = new._replace(shot=old.shot, is_unsure=new.is_unsure or (is_partial and old.is_unsure))
        if index < len(self._job.drafts):
            self._on_change(index, self.views[index])

    def write_preview(self) -> Iterator[PreviewFrame]:
        """Copies the frames to the preview file in their order, and yields their positions there."""
        with Path(DRAFTS).open("rb") as drafts, Path(PREVIEW).open("wb") as preview:
            for _, view in sorted(self.views.items()):
                offset = preview.tell()
                drafts.seek(view.offset)
                preview.write(drafts.read(view.image_bytes + view.mask_bytes))
                preview.flush()  # the page may read it immediately
                yield view._replace(offset=offset)
