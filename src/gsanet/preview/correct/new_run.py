"""Cuts out a clip again. The tracker follows the user's masks in the marked shots, and the others get subjects."""

from collections.abc import Container, Iterable, Iterator, Sequence
from contextlib import closing
from itertools import islice
from math import ceil
from pathlib import Path

import numpy as np

from gsanet.preview.correct.chosen_masks import ChosenMask, prompt_indices
from gsanet.preview.correct.drafts import Drafts
from gsanet.preview.correct.losses import LostChoice, compare_masks
from gsanet.preview.correct.request import EARLIER_MASKS, CorrectionRequest
from gsanet.preview.missing_frames import has_chosen_objects
from gsanet.preview.shots import without_objects
from gsanet.results.clip_warnings import with_warnings
from gsanet.results.correct.corrected_masks import write_corrected
from gsanet.results.correct.mends import CorrectedFrame, CorrectedFrames, masks_of, with_mends
from gsanet.results.correct.options import Steps
from gsanet.results.correct.store import stored_ids
from gsanet.results.correct.strokes import painted_in_frame
from gsanet.results.render.two_passes import Progress, Results
from gsanet.segment.backdrop.finder import BackdropFinder
from gsanet.segment.label_images import nearest_label, visible_ids
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tracker import FrameFeatures
from gsanet.segment.object_choice import ALL
from gsanet.segment.options import Options
from gsanet.segment.prompts.follow import follow_objects
from gsanet.segment.prompts.guidance import shots_with
from gsanet.segment.prompts.user_prompts import OTHER
from gsanet.segment.result import list_objects
from gsanet.segment.resume_point import ResumePoint
from gsanet.segment.segmenter import Segmenter
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import dilated, eroded, object_mask
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.clip import Clip
from gsanet.video.color.yuv import Pixels
from gsanet.video.resize import resize
from gsanet.video.trim import index_at


def segment_afresh(
    segmenter: Segmenter, clip: Clip, request: CorrectionRequest, applied: Steps, drafts: Drafts, progress: Progress
) -> None:
    """Fills empty *drafts* from the masks of a *request*, which show its *applied* corrections.

    :data:`EARLIER_MASKS` gets the frames from which the objects were followed.
    """
    corrected: dict[int, CorrectedFrame] = {}
    if masks := _by_index(request.masks, clip):
        networks, shots = segmenter.networks, shots_with(masks, clip, segmenter.options)
        prompts = [prompt_indices({index: masks[index] for index in masks if index in shot}) for shot in shots]
        for frame in clip.frames_at({index for indices in prompts for index in indices}):
            features = FrameFeatures(networks.tracker, frame.image)
            ids, mend = _redrawn(features, masks[frame.index].decode(features.size))
            if request.has_new_backdrop:
                keyed = _keyed(networks.options, frame.pixels, (ids > 0).astype(np.float32), frame.alpha)
                ids = ids * (mend | object_mask(keyed))
            corrected[frame.index] = CorrectedFrame(ids * bool(ids[ids != OTHER].any()), mend)
        results = follow_corrected(networks, clip, corrected, applied, shots, keys=request.has_new_backdrop)
        results = with_warnings(results, clip)
    else:
        has_ids = segmenter.options.choice or segmenter.options.has_prompts
        results = (segmenter if has_ids else segmenter.with_options(object=ALL)).stream(clip)
    write_corrected(Path(EARLIER_MASKS), corrected)
    drafts.replace_all(results, lambda result: progress(result.index + 1, clip.length), corrected)


def follow_corrected(
    networks: Networks,
    clip: Clip,
    corrected: CorrectedFrames,
    steps: Steps,
    shots: Sequence[range],
    resume: ResumePoint | None = None,
    *,
    keys: bool = False,
) -> Results:
    """The results of a *clip* whose marked *shots* have the objects of their *corrected* frames.

    Args:
        steps: the corrections, whose strokes decide the edges of the cut-out.
        resume: the state of a stopped run. The results begin after its last frame.
        keys: whether the backdrop leaves the followed masks. Only the mends overrule it.
    """
    parts, size = None if has_chosen_objects(networks.options) else shots, (clip.height, clip.width)
    emptied = [shot for shot in shots if not any(own.ids.any() for index, own in corrected.items() if index in shot)]
    networks = networks.with_options(object=ALL, hint=None, exclude=None)
    followed = follow_objects(clip, masks_of(corrected), networks, parts=parts, resume=resume)
    mended = with_mends(_without_backdrop(followed, networks.options, corrected) if keys else followed, clip, corrected)
    with closing(without_objects(mended, lambda result: any(result.index in shot for shot in emptied))) as results:
        for result in islice(results, bool(resume), None):
            yield result.copy_with(painted=painted_in_frame(steps, result.index, size))


def find_losses(chosen: Iterable[ChosenMask], clip: Clip, drafts: Drafts) -> Iterator[LostChoice]:
    """Compares the *drafts* of a new run through a *clip* with the *chosen* masks from before it."""
    size = clip.height, clip.width
    for index, mask in _by_index(chosen, clip).items():
        yield from compare_masks(mask.time, mask.decode(size).ids, stored_ids(drafts, index, size) > 0)


def _by_index(masks: Iterable[ChosenMask], clip: Clip) -> dict[int, ChosenMask]:
    return {index_at(clip, clip.length or 0, mask.time): mask for mask in masks}


def _without_backdrop(results: Results, options: Options, corrected: Container[int]) -> Results:
    """Keys the followed *results*, apart from the *corrected* frames."""
    with closing(results):
        for result in results:
            if result.from_user and result.ids is not None and result.index not in corrected:
                keyed = _keyed(options, result.pixels, result.low_res_probability, result.source_alpha)
                ids, result = result.ids, result.copy_with(probability=keyed)
                result.ids = ids * result.mask
                result.objects = list_objects(result.ids)
            yield result


def _keyed(options: Options, pixels: Pixels, probability: ProbMap, alpha: ImageArray | None) -> ProbMap:
    """A map (h,w) without the backdrop of its frame. It gains nothing, because a key would add removed objects."""
    finder = BackdropFinder(options.backdrop, options.threshold, adds_things=False)
    return np.minimum(probability, resize(finder.key(pixels, probability, alpha).probability, probability.shape[:2]))


def _redrawn(frame: FrameFeatures, chosen: CorrectedFrame) -> CorrectedFrame:
    """The *chosen* objects of a *frame* with the outlines of its tracker. The mend holds exactly.

    Only the outlines may change, because the tracker would complete a chosen part to its whole object.
    """
    ids, mend = chosen
    kept, rim = ids * (ids != OTHER), ceil(SETTINGS.rim * max(frame.size))
    if not kept.any():
        return chosen
    mask = eroded(kept > 0, rim)
    for id in visible_ids(kept):
        own = kept == id
        drawn = object_mask(frame.refine(own.astype(np.float32))) & dilated(own, rim)
        mask |= drawn if drawn[own].mean() > SETTINGS.whole_object else own
    return CorrectedFrame(np.where(mend | (ids == OTHER), ids, nearest_label(kept) * mask), mend)
