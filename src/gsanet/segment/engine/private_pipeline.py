"""The pipeline of ``gsanet live``. No frame waits, and a mask is empty unless the camera shows a subject."""

from collections.abc import Iterable

from gsanet.segment.engine.live import Waiting, follow_camera
from gsanet.segment.engine.pipeline import FrameStream
from gsanet.segment.engine.private_follower import PrivateFollower
from gsanet.segment.engine.tracking_pipeline import TrackingPipeline
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.networks.load import Networks
from gsanet.segment.object_choice import ObjectChoice
from gsanet.segment.options import AUTO, NO_BACKDROP
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip


def check_private_choice(choice: ObjectChoice | None) -> None:
    """Raises a GsanetError if a :class:`PrivatePipeline` cannot follow this *choice*."""
    if choice and choice.object is None:
        raise GsanetError("this live stream has no IDs or hints: choose the object people, animals, largest or all")


class PrivatePipeline(TrackingPipeline):
    """Its results have no IDs. A backdrop is keyed only if it is named, because a key adds the things before it."""

    def __init__(self, networks: Networks, clip: Clip) -> None:
        options, self._choice = networks.options, networks.options.choice
        backdrop = NO_BACKDROP if options.backdrop == AUTO else options.backdrop
        super().__init__(networks.with_options(object=None, backdrop=backdrop), clip, threads=False, wait=False)

    def _follow_camera(self, frames: Iterable[FrameState]) -> FrameStream:
        chooses = self.plan.gsanet_chooses and not (self._choice and self._choice.kind is not None)
        follower = PrivateFollower(self._tracker, self.plan.tracker_side, self._saliency.find, self._choice, chooses)
        network, fps = self.networks.propagation, float(self.clip.fps)
        return follow_camera(frames, iter, follower, self.plan, network, fps, Waiting.NONE, hides_room=True)
