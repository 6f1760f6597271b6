"""The last stage of every pipeline: it keys the maps, and turns them into results."""

from collections.abc import Callable, Iterable, Iterator

from gsanet.segment.backdrop.finder import BackdropFinder
from gsanet.segment.backdrop.view import KeyedFrame
from gsanet.segment.engine.objects import ObjectManager
from gsanet.segment.engine.plan import EnginePlan
from gsanet.segment.engine.separate_things import SeparateThings
from gsanet.segment.label_images import Ids, label_pixels
from gsanet.segment.motion.frames import FinishedFrame, FrameInfo
from gsanet.segment.networks.load import Networks
from gsanet.segment.options import NO_BACKDROP
from gsanet.segment.result import FrameResult, list_objects, no_image
from gsanet.utils.masks import object_mask
from gsanet.video.color.yuv import Pixels
from gsanet.video.resize import resize_mask


def frame_results(
    frames: Iterable[FinishedFrame],
    networks: Networks,
    plan: EnginePlan,
    used_ids: Iterable[int],
    image_of: Callable[[FrameInfo], Pixels | None],
    *,
    is_photo: bool,
    is_live: bool,
    resumed: FrameResult | None = None,
) -> Iterator[FrameResult]:
    """One result for each of the finished *frames*, and for each of their duplicates.

    Args:
        used_ids: of prompts and stored results. Objects that only a backdrop shows get others.
        resumed: the result that a stopped run has stored for the first frame.
    """
    separate = SeparateThings(ObjectManager(used_ids))
    finder = BackdropFinder(
        plan.backdrop, plan.threshold, is_photo=is_photo, is_live=is_live, adds_things=plan.kind is None
    )
    for frame in frames:
        stored = resumed if resumed and resumed.index == frame.info.index else None
        if frame.link is None:
            finder.start_shot(stored.shot_backdrop if stored else None)
            separate.start_shot()
        keyed = KeyedFrame(frame.probability)
        if frame.info.image is not None and not frame.from_user:
            keyed = finder.key(frame.info.image, keyed.probability, frame.info.alpha)
        maps = frame.maps if frame.from_user else separate.renumber(frame.maps)
        if plan.separates_subjects and keyed.backdrop:
            if stored and stored.ids is not None:
                separate.restore(resize_mask(stored.ids, keyed.probability.shape[:2]))
            maps = separate.add_to(maps, object_mask(keyed.probability))
        ids: Ids | None = None
        for info in (frame.info, *frame.duplicates):
            image = image_of(info)
            result = FrameResult(
                info.index,
                info.time,
                info.name,
                no_image if image is None else image,
                keyed.probability,
                frame.render_flow,
                frame.slots,
                size=info.size,
                shot=frame.shot,
                threshold=plan.threshold,
                predicted_iou=keyed.corrected_iou(frame.predicted_iou),
                backdrop=keyed.backdrop,
                shot_backdrop=finder.shot,
                backdrop_choice=plan.backdrop if frame.from_user else NO_BACKDROP,
                source_alpha=info.alpha,
                from_user=frame.from_user,
                **networks.matting_fields,
            )
            if plan.with_ids:
                ids = label_pixels(result.mask, maps) if ids is None else ids
                result.ids, result.objects = ids.copy(), list_objects(ids)
            yield result
