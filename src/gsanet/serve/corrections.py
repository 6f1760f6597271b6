"""Applies corrections to the masks of a preview, from each clicked frame outward."""

from collections.abc import Callable, Generator
from contextlib import ExitStack, closing
from dataclasses import replace
from heapq import merge
from pathlib import Path

import numpy as np

from gsanet.results.corrector import Corrector
from gsanet.results.two_passes import Results
from gsanet.segment import FrameResult, Segmenter
from gsanet.segment.engine.objects import ObjectManager
from gsanet.segment.label_images import Ids, nearest_label, visible_ids
from gsanet.segment.object_choice import ALL
from gsanet.segment.prompts.follow import follow_objects
from gsanet.segment.prompts.guidance import shots_with
from gsanet.segment.prompts.user_prompts import OTHER, with_removed
from gsanet.segment.result import result_from_masks
from gsanet.serve.changes import ClickedChanges
from gsanet.serve.clicks import corrected_ids, features_for_clicks
from gsanet.serve.corrected_masks import read_corrected, write_corrected
from gsanet.serve.correction_options import Correction
from gsanet.serve.drafts import Drafts
from gsanet.serve.job import AFTER, BEFORE, EARLIER_MASKS, MASKS, ServedJob
from gsanet.serve.previews import decode_ids, decode_mask, mask_size
from gsanet.serve.strokes import painted_in_frame, painted_pixels
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import object_mask
from gsanet.video.clip import Clip, Frame
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize, resize_mask

_QUIET_SECONDS = 2.0
"""A corrected part is followed until the old masks have been right for this time."""


class JobCorrections:
    """Applies the new corrections of a *job* to its *drafts*, one after the other.

    Frames without a change keep their images and mattes.

    Attributes:
        parts: the new entries of :attr:`ServedJob.parts`.
        has_left_shots: whether the drafts lack shots that no correction reaches. Their source was unfinished.
    """

    def __init__(self, segmenter: Segmenter, clip: Clip, job: ServedJob, drafts: Drafts) -> None:
        self._clip, self._job, self._drafts = clip, job, drafts
        self._corrector = Corrector(clip, segmenter.networks, drafts)
        self._size, self._length = (clip.height, clip.width), clip.length or 0
        self.parts: dict[int, int] = {}
        self.has_left_shots = False
        self._masks = read_corrected(Path(EARLIER_MASKS)) if job.applied else {}
        self._steps = job.corrections[: job.applied]
        """The corrections so far, with the running one."""

    def run(self, progress: Callable[[int, int | None], None]) -> None:
        """Applies the corrections. The object IDs (H,W) of each corrected frame are stored for the next job.

        Raises:
            GsanetError: no object is left.
        """
        steps = self._job.corrections[self._job.applied :]
        for number, (index, step) in enumerate(steps):
            if number:
                step = replace(step, objects=None, replace=False)
                (frame,) = self._clip.frames_at([index])
                before = self._stored_ids(index)
                features = features_for_clicks(self._corrector.networks.tracker, frame.image)
                after = corrected_ids(features, before, step, [earlier for own, earlier in self._steps if own == index])
            else:  # the mask that the client has seen
                before, after = (decode_ids(Path(name).read_bytes(), self._size) for name in (BEFORE, AFTER))
            self._steps.append((index, step))
            for done in self._apply(index, step, before, after):
                progress(max(1, (number * self._length + done) // len(steps)), self._length)
        if steps and not any(map(np.any, self._masks.values())):
            remaining = next((index for index, view in self._drafts.views.items() if view.boxes), None)
            if remaining is None:
                raise GsanetError("the correction leaves no object: undo it, and also click what should stay")
            self._masks[remaining] = self._stored_ids(remaining)  # a later run needs an object to follow
        write_corrected(Path(MASKS), self._masks)

    def segment_again(self) -> Results:
        """New results of the whole clip. Shots without a correction get their subjects, unless objects were chosen."""
        options, networks = self._job.request.options, self._corrector.networks.with_options(object=ALL)
        parts = None if self._job.has_chosen_objects else shots_with(self._masks, self._clip, options)
        with closing(follow_objects(self._clip, self._masks, networks, parts=parts)) as results:
            for result in results:
                yield result.copy_with(painted=self._painted(result.index))

    def _apply(self, index: int, step: Correction, before: Ids, after: Ids) -> Generator[int, None, None]:
        """Applies one correction, to the nearest frames first. Yields the number of finished frames."""
        if before.any() and not step.replace:
            after = after if step.object else self._with_unused_ids(after, before)
            if step.object is None and not step.whole:
                self.parts |= _nearest_objects(after, before)
        self._masks[index] = self._with_removed(index, after, (before > 0) | (self._masks.get(index, before) > 0))
        ranges = [range(index, self._length)]
        if index and self._job.keep_earlier:
            self._masks.setdefault(index - 1, self._stored_ids(index - 1))  # for a later run of the whole clip
        elif index:
            ranges.append(range(index, -1, -1))
        with ExitStack() as stack:
            directions = [stack.enter_context(closing(self._follow(own, step, before, after))) for own in ranges]
            for done, _ in enumerate(merge(*directions), 1):
                yield min(done, self._length)
        self._masks = {
            own: self._with_removed(own, self._stored_ids(own), mask > 0) for own, mask in self._masks.items()
        }

    def _follow(self, indices: range, step: Correction, before: Ids, after: Ids) -> Generator[int, None, None]:
        """Corrects the frames with these *indices*, from the clicked one on. Yields the distance of each from it."""
        clicked = last_change = indices[0]
        masks, changes = {clicked: self._masks[clicked]}, None
        if step.points and not step.replace:
            strokes = painted_pixels([step], self._size) if step.strokes else None
            changes = ClickedChanges(_reduced(_only_kept(before, step)), _reduced(after), strokes)
        else:  # all masks are new, and earlier corrections must hold in them
            for index in self._masks.keys() & indices[1:]:
                masks[index] = self._with_removed(index, _only_kept(self._masks[index], step), self._masks[index] > 0)
        may_stop = changes and not changes.has_whole_objects and step.objects is None
        for result in self._corrector.follow(indices, masks):
            stored, is_clicked = self._drafts.mask(result.index), result.index == clicked
            if changes and result.shot and not stored:
                self.has_left_shots = True
                return
            painted = self._painted(result.index)
            new = _merged(result, stored, changes, step, painted, is_clicked) if changes and stored else result
            if new is not None and (not is_clicked or indices.step > 0):
                self._drafts.put(result.index, new.copy_with(painted=painted), is_partial=new is not result)
                last_change = result.index
            yield abs(result.index - clicked)
            is_quiet = abs(result.index - last_change) > _QUIET_SECONDS * self._clip.fps
            if may_stop and is_quiet and indices[-1] in self._drafts.views:
                return

    def _with_removed(self, index: int, ids: Ids, before: Mask) -> Ids:
        """As :func:`with_removed`, for a frame. The parts that its strokes have removed may have any width."""
        if (painted := self._painted(index)) is not None and ids[ids != OTHER].any():
            ids = np.where(painted & before & (ids == 0), np.uint16(OTHER), ids)
        return with_removed(ids, before)

    def _painted(self, index: int) -> Mask | None:
        return painted_in_frame(self._steps, index, self._size)

    def _stored_ids(self, index: int) -> Ids:
        png = self._drafts.mask(index)
        return decode_ids(png, self._size) if png else np.zeros(self._size, np.uint16)

    def _with_unused_ids(self, after: Ids, before: Ids) -> Ids:
        """The IDs *after* clicks. Added objects get IDs that no other frame has."""
        used = [id for view in self._drafts.views.values() for id, _ in view.boxes]
        added = [id for id in visible_ids(after) if not (before[after == id] == id).any()]
        table = np.arange(OTHER + 1, dtype=np.uint16)
        objects = ObjectManager([int(before.max()), *used])
        table[added] = [objects.new_id() for _ in added]
        return table[after]


def _merged(
    followed: FrameResult,
    stored: bytes,
    changes: ClickedChanges,
    step: Correction,
    painted: Mask | None,
    is_clicked: bool,
) -> FrameResult | None:
    """The *stored* mask of a frame with the clicked *changes* of the *followed* one. None if it stays as it is.

    Changes from other frames leave the *painted* pixels (H,W) alone, unless they remove the whole object.
    """
    assert followed.ids is not None
    new_ids = _reduced(followed.ids)
    old, nearest = decode_mask(stored)
    changes.move_strokes(followed.image)
    gained, lost = changes.regions(
        _only_kept(nearest.clip(1) * object_mask(old), step), new_ids, in_other_shot=followed.shot > 0
    )
    new = resize(followed.low_res_probability, new_ids.shape[:2])
    kept = old if step.objects is None else old * np.isin(nearest, step.objects)
    probability = np.where((gained & (new > kept)) | (lost & (new < kept)), new, kept)
    if is_clicked:  # this frame has every change that the client has seen
        probability = np.where(object_mask(probability) == (new_ids > 0), probability, new)
    if painted is not None:
        is_held = resize(painted.astype(np.float32), new_ids.shape[:2]) > 0
        probability = np.where(is_held, new if is_clicked else kept * ~np.isin(nearest, changes.removed), probability)
    ids = np.where((new_ids > 0) & ~object_mask(kept), new_ids, nearest.clip(1))
    if not (is_clicked and step.strokes) and np.array_equal(ids * object_mask(probability), nearest * object_mask(old)):
        return None
    if (labels := ids * object_mask(probability)).any():
        ids = nearest_label(labels)
    frame = Frame(followed.index, followed.time, followed.name, followed.image)
    return result_from_masks(frame, probability, ids).copy_with(predicted_iou=followed.predicted_iou)


def _nearest_objects(after: Ids, before: Ids) -> dict[int, int]:
    """ID of each object that clicks have added -> ID of the nearest one that was there *before* and is still there."""
    kept = before * (after > 0)
    added = {*visible_ids(after)} - {*visible_ids(before)} if kept.any() else ()
    return {id: int(np.bincount(nearest_label(kept)[after == id]).argmax()) for id in added}


def _only_kept(ids: Ids, step: Correction) -> Ids:
    return ids if step.objects is None else ids * np.isin(ids, step.objects)


def _reduced(ids: Ids) -> Ids:
    """Object IDs (H,W) at the size of a stored mask."""
    return resize_mask(ids, mask_size(ids.shape[:2]))
