"""Marks the regular key frames of a clip. :mod:`gsanet.segment.engine.scheduler` skips some of them."""

from collections.abc import Iterable, Iterator

from gsanet.segment.motion.frames import FrameState


def plan_frames(frames: Iterable[FrameState], interval: int, *, online: bool = False) -> Iterator[FrameState]:
    """Decides what each frame needs.

    One frame of each interval and the first frame of each shot are key frames. They depend only on frame indices and
    shot cuts, wherever in the clip *frames* begin.

    Args:
        online: the first frame of a shot shows no motion, so the second one is a key frame, too.
    """
    previous_block = -1
    has_motion = True
    for frame in frames:
        block = frame.info.index // interval
        frame.is_keyframe = block != previous_block or frame.link is None or not has_motion
        frame.shows_motion = has_motion = not (online and frame.link is None)
        previous_block = block
        yield frame
