"""What the options may do to the maps of GSA-Net alone. The paper has none of these steps."""

from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import chain

from gsanet.segment.engine.cleaning import remove_specks
from gsanet.segment.engine.plan import EnginePlan
from gsanet.segment.engine.shot import Shot, run_shots
from gsanet.segment.engine.smoothing import LOOKAHEAD, smooth_over_time
from gsanet.segment.engine.subject_follower import SubjectFollower
from gsanet.segment.engine.subjects import SubjectChoice
from gsanet.segment.motion.frames import FinishedFrame, FrameState, Keyframe
from gsanet.segment.motion.keyframes import mark_keyframes
from gsanet.segment.networks.load import ImageRefiner, Networks
from gsanet.video.color.yuv import as_rgb
from gsanet.video.resize import resize


def postprocess(frames: Iterable[FinishedFrame], networks: Networks, plan: EnginePlan) -> Iterable[FinishedFrame]:
    """The *frames* after a network for single images or smoothing, with IDs, and without specks."""
    if refiner := networks.image_refiner:
        frames = (_refine(frame, refiner) for frame in frames)
    elif networks.options.smooth:
        frames = smooth_over_time(frames, 0 if plan.online else LOOKAHEAD)
    if plan.separates_subjects:
        frames = _with_ids(frames, networks, plan)
    if plan.removes_specks:
        frames = (replace(frame, probability=remove_specks(frame.probability, plan.threshold)) for frame in frames)
    return frames


def _refine(frame: FinishedFrame, refiner: ImageRefiner) -> FinishedFrame:
    assert frame.info.image is not None, "the pipeline keeps no images"
    image = as_rgb(frame.info.image)
    return replace(frame, probability=refiner(image, resize(frame.probability, image.shape[:2])))


def _with_ids(frames: Iterable[FinishedFrame], networks: Networks, plan: EnginePlan) -> Iterator[FinishedFrame]:
    """Follows the objects in the maps of the *frames* with the tracker. These maps stay as they are."""
    follower = SubjectFollower(networks.tracker, plan.tracker_side, with_ids=True)
    waiting: deque[FinishedFrame] = deque()

    def to_follow() -> Iterator[FrameState]:
        for frame in frames:
            waiting.append(frame)
            yield FrameState(frame.info, frame.reduced, frame.link)

    def add_saliency(keyframe: Keyframe) -> None:
        (frame,) = (frame for frame in waiting if frame.info is keyframe.info)
        keyframe.saliency = resize(frame.probability, plan.view.size)

    def new_shot() -> Shot:
        choice = SubjectChoice(networks.tracker, plan)
        return Shot(follower, plan, networks.propagation, choice=choice, prepare=add_saliency)

    marked = mark_keyframes(to_follow(), networks.options.keyframe_interval)
    for followed in chain.from_iterable(run_shots(marked, new_shot, online=plan.online)):
        yield replace(waiting.popleft(), maps=followed.maps)
