"""What the options may do to the maps of GSA-Net alone. The paper has none of these steps."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import chain

from gsanet.segment.engine.cleaning import without_specks
from gsanet.segment.engine.plan import EnginePlan
from gsanet.segment.engine.shot import Shot, run_shots
from gsanet.segment.engine.smoothing import LOOKAHEAD, smooth_over_time
from gsanet.segment.engine.subject_follower import SubjectFollower
from gsanet.segment.engine.subjects import SubjectChoice
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.motion.keyframes import mark_keyframes
from gsanet.segment.networks.load import ImageRefiner, Networks
from gsanet.video.resize import resize


def postprocess(frames: Iterable[FrameState], networks: Networks, plan: EnginePlan) -> Iterable[FrameState]:
    """The finished *frames* after a network for single images or smoothing, with IDs, and without specks."""
    if refiner := networks.image_refiner:
        frames = (_refine(frame, refiner) for frame in frames)
    elif networks.options.smooth:
        frames = smooth_over_time(frames, 0 if plan.online else LOOKAHEAD)
    if plan.separates_subjects:
        frames = _with_ids(frames, networks, plan)
    if plan.removes_specks:
        frames = (replace(frame, probability=without_specks(frame, plan.threshold)) for frame in frames)
    return frames


def _refine(frame: FrameState, refiner: ImageRefiner) -> FrameState:
    return replace(frame, probability=refiner(frame.image, resize(frame.get_probability(), frame.pixels.shape[:2])))


def _with_ids(frames: Iterable[FrameState], networks: Networks, plan: EnginePlan) -> Iterator[FrameState]:
    """Follows the objects in the maps with the tracker. These maps stay as they are."""
    follower = SubjectFollower(networks.tracker, plan.tracker_side, with_ids=True)

    def new_shot() -> Shot:
        return Shot(follower, plan, networks.propagation, choice=SubjectChoice(networks.tracker, plan))

    frames = (replace(frame, saliency=resize(frame.get_probability(), plan.view.size)) for frame in frames)
    frames = mark_keyframes(frames, networks.options.keyframe_interval)
    for frame in chain.from_iterable(run_shots(frames, new_shot, online=plan.online)):
        yield replace(frame, predicted_iou=None)
