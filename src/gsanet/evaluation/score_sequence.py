"""Evaluates one sequence: reads its frames and computes the metrics of the protocol.

Worker processes import this module, so it avoids slow imports.
"""

import math
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.data import mask_rules
from gsanet.data.mask_file import MaskValues, read_raw
from gsanet.data.mask_rules import BinaryMask
from gsanet.evaluation.find_masks import SequenceFiles
from gsanet.evaluation.metrics import boundary_accuracy, region_similarity, statistics, warped_iou
from gsanet.evaluation.protocols import Protocol, ScoreSettings
from gsanet.evaluation.result import Scores, SequenceResult, mean_scores
from gsanet.evaluation.saliency import curve_scores, saliency_map
from gsanet.evaluation.saliency_measures import CURVES, SCORES, measure_saliency
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import read_rgb
from gsanet.video.resize import resize, resize_mask


def score_sequence(files: SequenceFiles, settings: ScoreSettings) -> SequenceResult:
    """All metrics of the protocol for one sequence.

    Raises:
        GsanetError: a file is invalid; see :func:`foreground`.
    """
    score = _score_saliency if settings.protocol.saliency else _score_masks
    result = score(files, counted_frames(files, settings.protocol), settings)
    if settings.stability:
        result.summary |= sequence_stability(files, settings)
    return result


def counted_frames(files: SequenceFiles, protocol: Protocol) -> list[str]:
    """Names of the annotated frames that the protocol evaluates.

    Raises:
        GsanetError: the protocol excludes the first and the last frame, and there are no others.
    """
    frames = list(files.gt)
    if not protocol.inner:
        return frames
    if len(frames) < 3:
        raise GsanetError(
            f"{files.name} has {len(frames)} annotated frame(s), and {protocol.name} leaves out the first and the "
            "last: --protocol segtrack2 counts them all"
        )
    return frames[1:-1]


def _score_masks(files: SequenceFiles, frames: list[str], settings: ScoreSettings) -> SequenceResult:
    values: dict[str, list[float]] = {measure: [] for measure in settings.protocol.measures}
    result = SequenceResult(files.name, [], values, {})
    levels: set[float] = set()
    assumptions: set[str] = set()
    any_predicted, inverted_score = False, 0.0
    for frame in frames:
        pred, truth, raw = read_pair(files, frame, settings)
        gt = truth.mask
        levels.update([raw.full] if raw.soft else raw.levels if raw.kind == "gray" else [])
        assumptions.add(truth.assumed)
        if settings.protocol.skip_empty and not gt.any():
            result.skipped.append(frame)
            continue
        result.frames.append(frame)
        result.areas.append(float(gt.mean()))
        values["J"].append(region_similarity(pred, gt))
        if "F" in values:
            values["F"].append(boundary_accuracy(pred, gt))
        any_predicted |= bool(pred.any())
        if values["J"][-1] < 0.1:  # an inverted mask has a low J
            inverted_score += region_similarity(~pred, gt)
    if settings.threshold is not None and levels == {0, 1}:
        raise GsanetError(f"{files.name}: the predictions are masks of 0 and 1, not soft maps: leave out --threshold")
    warnings = sorted(assumptions - {""})
    if settings.threshold is None and {1, 255} <= levels:
        warnings.append("foreground is 1 in some predictions and 255 in others; both count as foreground")
    if not result.frames:
        warnings.append("no frame to evaluate, because every ground-truth mask is empty; the sequence is left out")
    elif not any(result.areas):
        first = files.gt[result.frames[0]]
        warnings.append(f"every ground-truth mask is empty ({first.parent.name}/{first.name} is the first)")
    elif not any_predicted:
        warnings.append("every prediction is empty")
    elif sum(values["J"]) < 0.1 * len(result.frames) and inverted_score > 0.5 * len(result.frames):
        warnings.append("the predictions look inverted (inverted, they would match the ground truth)")
    result.warnings = [f"{files.name}: {warning}" for warning in warnings]
    if result.frames:
        result.summary = statistics(values)
    return result


def _score_saliency(files: SequenceFiles, frames: list[str], settings: ScoreSettings) -> SequenceResult:
    measured, areas = [], []
    assumptions: set[str] = set()
    for frame in frames:
        pred, truth, _ = read_pair(files, frame, settings)
        measured.append(measure_saliency(pred, truth.mask, stretch=settings.stretch))
        areas.append(float(truth.mask.mean()))
        assumptions.add(truth.assumed)
    values = {name: [own.scores[name] for own in measured] for name in SCORES}
    curves = {name: np.mean([own.curves[name] for own in measured], axis=0).tolist() for name in CURVES}
    summary = {name: float(np.mean(series)) for name, series in values.items()} | curve_scores(curves)
    warnings = [f"{files.name}: {text}" for text in sorted(assumptions - {""})]
    return SequenceResult(files.name, frames, values, summary, areas, curves, warnings=warnings)


def read_pair(files: SequenceFiles, frame: str, settings: ScoreSettings) -> tuple[NDArray[Any], BinaryMask, MaskValues]:
    """Prediction and ground truth of a frame at the same size, and the stored values of the prediction.

    The prediction is a saliency map if the protocol evaluates these, otherwise a mask. Void pixels are False in both
    masks.
    """
    truth = foreground(read_raw(files.gt[frame]), files.gt[frame], settings, truth=True)
    path = files.pred[frame]
    raw = read_raw(path)
    if settings.protocol.saliency:
        saliency = saliency_map(raw, path)
        return resize(saliency, target_size(path, saliency.shape, truth.mask.shape, settings)), truth, raw
    pred = foreground(raw, path, settings).mask
    pred = resize_mask(pred, target_size(path, pred.shape, truth.mask.shape, settings))
    return (pred if truth.void is None else pred & ~truth.void), truth, raw


def foreground(raw: MaskValues, path: Path, settings: ScoreSettings, *, truth: bool = False) -> BinaryMask:
    """Foreground of a mask file, by the rules of :mod:`gsanet.data.mask_rules`. Ambiguous files are errors.

    Args:
        truth: whether the file is ground truth. Ground truth may be soft (such as JPEG) and have void pixels. In a
            prediction, every value except 0 is foreground, and a soft map needs a threshold.

    Raises:
        GsanetError: a soft map has no threshold, several objects may not be merged, or the values cannot be a mask. The
            message names the option that helps.
    """
    levels = raw.levels
    if raw.cut_out:
        raise GsanetError(f"{path} is a cut-out with transparency, not a mask: give the masks instead")
    if raw.kind == "color" and raw.soft:
        raise GsanetError(f"{path} is a color image, not a mask")
    if not truth and raw.kind == "gray":
        if settings.threshold is not None:
            return BinaryMask(np.asarray(raw.values > settings.threshold * raw.full))
        if raw.soft and len(levels) > 2:
            raise GsanetError(
                f"{path} is a soft map (gray levels between black and white): pass --threshold, for example 0.5"
            )
    if len(levels) == 2 and 0 not in levels:
        raise GsanetError(f"{path} holds the values {levels[0]} and {levels[1]} and no background (0): not a mask")
    void = truth and settings.protocol.void
    objects = mask_rules.objects_of(raw, void=void)
    if len(objects) > 1 and not raw.soft and not settings.protocol.merge:
        kind = "ground truth" if truth else "prediction"
        advice = (
            "these are annotations of another DAVIS year: use --protocol davis17-merged, or pass --merge"
            if truth
            else "pass --merge to merge them, or --threshold if it is a soft map"
        )
        values = ", ".join(map(str, objects))
        raise GsanetError(f"{path}: the {kind} holds {len(objects)} objects (values {values}), not merged; {advice}")
    return mask_rules.to_binary(raw, path, void=void)


def target_size(path: Path, size: tuple[int, ...], truth: tuple[int, ...], settings: ScoreSettings) -> tuple[int, int]:
    """Target size (H,W) of the prediction in *path*: the size of the ground truth.

    Raises:
        GsanetError: the sizes differ, and predictions are not resized.
    """
    if size != truth and not settings.resize:
        raise GsanetError(
            f"{path} is {size[1]}x{size[0]} and its ground truth {truth[1]}x{truth[0]}: predict at full "
            "size, or pass --resize to resize the predictions"
        )
    return truth[0], truth[1]


def sequence_stability(files: SequenceFiles, settings: ScoreSettings) -> Scores:
    """Mean flow-warped IoU between neighboring frames, of the prediction and of the ground truth."""
    from gsanet.flow import flow_method

    flow = flow_method("dis")
    scores = [{"stability": math.nan, "stability_gt": math.nan}]  # ignored in the mean of other scores
    previous = None
    for frame, image_file in files.rgb.items():
        if frame not in files.pred:
            previous = None
            continue
        image, path = read_rgb(image_file), files.pred[frame]
        pred = foreground(read_raw(path), path, settings).mask
        masks = {"stability": resize_mask(pred, target_size(path, pred.shape, image.shape[:2], settings))}
        if frame in files.gt:
            masks["stability_gt"] = foreground(read_raw(files.gt[frame]), files.gt[frame], settings, truth=True).mask
        if previous is not None:
            previous_image, previous_masks = previous
            motion = flow(previous_image, image)
            shared = previous_masks.keys() & masks.keys()
            scores.append({name: warped_iou(previous_masks[name], masks[name], motion) for name in shared})
        previous = image, masks
    return mean_scores(scores)
