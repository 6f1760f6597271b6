"""Turns a request into corrections that each change one shot."""

from collections.abc import Sequence
from dataclasses import fields, replace

from gsanet.preview.correct.options import Corrections
from gsanet.preview.correct.unfinished import count_until
from gsanet.preview.shots import best_frame, ids_in, shot_ranges
from gsanet.results.correct.options import Correction, Steps
from gsanet.serve.http.preview_queries import frame_index
from gsanet.serve.jobs.job import ServedJob


def new_steps(source: ServedJob, options: Corrections) -> Steps:
    """The corrections of a request for *source*. In each shot, only the first one chooses or replaces objects.

    Raises:
        RequestError: *source* lacks a frame, a point or an object.
    """
    first = Correction(**{field.name: getattr(options, field.name) for field in fields(Correction)})
    marked = [(frame_index(source, step), step) for step in (first, *options.more) if step.points]
    frames, steps = source.preview.views, []
    start = max(0, count_until([frame.time for frame in frames], options.time) - 1)
    all_ids, kept = ids_in(frames), None if options.objects is None else {*options.objects}
    for shot in sorted(shot_ranges(frames), key=lambda shot: start not in shot):  # the client shows that one
        own = [(index, _only_marks(step)) for index, step in marked if index in shot]
        shot = range(max(shot.start, start), shot.stop) if options.keep_earlier else shot
        ids = ids_in(frames[index] for index in shot)
        if options.replace and (number := _first_replacing(own)) is not None:
            index, step = own.pop(number)
            own.insert(0, (index, replace(step, replace=True)))
        elif kept is not None and ids - kept:
            best = shot.start if options.keep_earlier else best_frame(frames, shot, kept, start)
            index, step = own.pop(0) if own else (best, Correction(time=frames[best].time))
            own.insert(0, (index, replace(step, objects=options.objects, removed=tuple(sorted(all_ids - kept)))))
        steps += own
    return steps


def _only_marks(step: Correction) -> Correction:
    return replace(step, objects=None, removed=(), replace=False)


def _first_replacing(steps: Sequence[tuple[int, Correction]]) -> int | None:
    """Position of the first step whose marks show an object."""
    shows = [replace(step, replace=True).shows_other_object for _, step in steps]
    return shows.index(True) if any(shows) else None
