"""Segments the frames that a preview lacks: backwards from its first frame, and forwards from its last one."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing
from itertools import islice
from pathlib import Path

from gsanet.preview.correct.request import MASKS
from gsanet.preview.finished_frames import append_finished, read_finished, write_finished
from gsanet.preview.frames import PREVIEW, PreviewFrame, read_result, write_frame
from gsanet.preview.shots import ids_in, shot_ranges, without_objects
from gsanet.preview.state import PreviewState
from gsanet.results.clip_warnings import NOTHING_FOUND, warn_of_doubts, with_warnings
from gsanet.results.correct.corrected_masks import read_corrected
from gsanet.results.correct.mends import CorrectedFrames, masks_of, with_mends
from gsanet.results.doubtful_frames import DoubtfulFrames
from gsanet.results.render.two_passes import Progress, Results
from gsanet.segment.object_choice import ALL
from gsanet.segment.options import Options
from gsanet.segment.prompts.follow import follow_objects
from gsanet.segment.prompts.guidance import shots_with
from gsanet.segment.resume_point import ResumePoint, Sighting, resume_after
from gsanet.segment.segmenter import Segmenter
from gsanet.video.clip import Clip
from gsanet.video.frame_range import ReversedClip
from gsanet.video.trim import index_at


class MissingFrames:
    """Completes a *preview* in the current folder. Objects keep their IDs, and corrections hold."""

    def __init__(self, segmenter: Segmenter, clip: Clip, preview: PreviewState, progress: Progress) -> None:
        self._segmenter, self._clip, self._preview, self._progress = segmenter, clip, preview, progress
        self._frames = _rewrite_finished()

    def complete(self) -> Iterator[PreviewFrame]:
        """Yields all frames of the clip in their order."""
        clip = self._clip
        if not self._frames:
            yield from self._store(with_warnings(self._segmenter.stream(clip), clip, self._segmenter))
            return
        clip.add_note(f"continues a stopped run after {len(self._frames)} of {clip.length} frames")
        if count := index_at(clip, clip.length or 0, self._frames[0].time):
            for _ in self._store(self._segment_backwards(count)):
                pass
            self._frames = _rewrite_finished()
        yield from self._frames
        if len(self._frames) != clip.length:
            yield from self._store(self._segment_forwards())
        self._progress(len(self._frames), clip.length)
        warn_of_frames(clip, self._frames)

    def _store(self, results: Results) -> Iterator[PreviewFrame]:
        with closing(results), Path(PREVIEW).open("ab") as file:  # earlier jobs of the clip share its start
            for result in results:
                frame = write_frame(file, result, self._clip.length)
                append_finished(Path(), frame)
                self._frames.append(frame)
                yield frame
                self._progress(len(self._frames), self._clip.length)

    def _segment_backwards(self, count: int) -> Results:
        """Results of the *count* frames before the finished ones, the last one first."""
        frames = [frame._replace(shot=-frame.shot) for frame in reversed(self._frames)]
        reverse = ReversedClip(self._clip, count + len(frames) - 1, frames[0].time)
        for result in self._continue(reverse, frames):
            yield result.copy_with(time=reverse.mirror(result.time), shot=-result.shot)

    def _segment_forwards(self) -> Results:
        """Results of the frames after the finished ones."""
        frames, options = self._frames.copy(), self._segmenter.options
        if self._preview.corrections:
            return self._continue(self._clip, frames)
        point = resume_point(self._clip, frames, from_user=options.has_prompts)
        return self._segmenter.stream(self._clip, resume=point)  # the options may have hints for later frames

    def _continue(self, clip: Clip, frames: Sequence[PreviewFrame]) -> Results:
        """Results of a *clip* after its first *frames*. Their masks take the place of hints and corrections."""
        segmenter = self._segmenter.with_options(object=ALL, hint=None, exclude=None)
        is_chosen = has_chosen_objects(self._segmenter.options)
        corrected = self._corrected_masks(frames)
        shot = shot_ranges(frames)[-1]
        is_corrected = any(index in shot for index in corrected)
        has_objects = bool(ids_in(frames[index] for index in shot))
        has_prompts = self._segmenter.options.has_prompts and bool(frames[-1].boxes)
        from_user = is_chosen or has_prompts or (is_corrected and has_objects)
        point = resume_point(clip, frames, from_user=from_user)
        if not from_user:
            results = segmenter.stream(clip, resume=point)
            yield from without_objects(results, lambda result: is_corrected and result.shot == point.last.shot)
            return
        # Without the corrected masks, a removed shadow grows back. The last frame may show little of an object.
        views = {view.index: view.ids for view in point.views.values() if view.ids is not None}
        parts = None if is_chosen else shots_with([point.last.index], clip, segmenter.options)
        followed = follow_objects(clip, masks_of(corrected) or views, segmenter.networks, parts=parts, resume=point)
        with closing(with_mends(followed, clip, corrected)) as results:
            yield from islice(results, 1, None)

    def _corrected_masks(self, frames: Sequence[PreviewFrame]) -> CorrectedFrames:
        """The corrected ones of all finished *frames*, by their index in this order."""
        if not self._preview.corrections:
            return {}
        masks, by_time = read_corrected(Path(MASKS), self._preview.added_before(frames)), sorted(frames)
        return {frames.index(by_time[index]): mask for index, mask in masks.items()}


def has_chosen_objects(options: Options) -> bool:
    """Whether the *options* say which objects a clip keeps. New shots then get no subjects of their own."""
    return bool(options.hint) or options.object not in (None, ALL)


def warn_of_frames(clip: Clip, frames: Iterable[PreviewFrame]) -> None:
    """Gives a *clip* the warnings about all its stored *frames*. The user may have emptied a frame on purpose."""
    frames = sorted(frames)
    if not any(frame.boxes for frame in frames):
        clip.add_warning(NOTHING_FOUND)
        return
    doubtful, whole = DoubtfulFrames(), clip.whole
    first, step = index_at(whole, whole.length or 0, frames[0].time), round(whole.fps / clip.fps)
    for index, frame in enumerate(frames):
        name = str(first + step * index)
        if not (frame.boxes or frame.is_changed):
            doubtful.add_empty(index, name, frame.time)
        elif frame.is_unsure:
            doubtful.add_unsure(index, name, frame.time)
    warn_of_doubts(clip, doubtful)


def _rewrite_finished() -> list[PreviewFrame]:
    """The finished frames. Their list is written again, so that new lines follow complete ones with the same shots."""
    frames = read_finished(Path())
    write_finished(Path(), frames)
    return frames


def resume_point(clip: Clip, frames: Sequence[PreviewFrame], *, from_user: bool, file: str = PREVIEW) -> ResumePoint:
    """The state after the first *frames* of a *clip*, which are in this preview *file*."""
    sightings = (
        Sighting(index, id, area)
        for index, frame in enumerate(frames)
        for (id, _), area in zip(frame.boxes, frame.areas, strict=True)
    )
    point = resume_after(clip, len(frames), sightings, lambda frame: read_result(frame, frames[frame.index], file))
    point.last.from_user = from_user
    return point
