"""Evaluation of DAVIS-2017 Unsupervised: matches predicted with annotated objects and scores each pair.

It follows Caelles et al., "The 2019 DAVIS Challenge on VOS: Unsupervised Multi-Object Segmentation".
"""

from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.data.mask_file import raw_mask, read_raw
from gsanet.evaluation.find_masks import SequenceFiles
from gsanet.evaluation.metrics import boundary_accuracy, region_similarity, statistics
from gsanet.evaluation.protocols import ScoreSettings
from gsanet.evaluation.result import SequenceResult
from gsanet.evaluation.score_sequence import counted_frames, target_size
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import open_image, write_ids

MAX_PROPOSALS = 20
"""Maximum number of predicted objects (proposals) in a sequence. The official script also refuses higher IDs."""
_VOID = 255

Ids = NDArray[np.uint16]
"""Object IDs (H,W). 0 is background, every other value is an object."""


def score_objects(files: SequenceFiles, settings: ScoreSettings) -> list[SequenceResult]:
    """J and F of every annotated object of a sequence, named ``sequence_1``, ``sequence_2`` ...

    Each annotated object is matched with one predicted object. The matching maximizes the sum of J and F over the
    sequence. Unmatched annotated objects are compared with empty masks. Unmatched predictions do not count.

    Raises:
        GsanetError: masks have no object IDs or another size, or there are more than 20 predicted objects.
    """
    frames = counted_frames(files, settings.protocol)
    count = _count_objects(next(iter(files.gt.values())))
    truth = [_read(files.gt[frame]) for frame in frames]
    predicted = [
        _read_prediction(files.pred[frame], gt.shape, settings) for frame, gt in zip(frames, truth, strict=True)
    ]
    ids = np.unique(np.concatenate([np.unique(prediction) for prediction in predicted]))
    proposals = [int(id) for id in ids if id not in (0, _VOID)]
    if len(proposals) > MAX_PROPOSALS:
        raise GsanetError(
            f"{files.name} has {len(proposals)} predicted objects, and DAVIS-2017 allows {MAX_PROPOSALS}: keep the "
            "largest"
        )
    proposals += [-1] * (count - len(proposals))  # empty masks for unmatched objects
    # (proposals, objects, frames, measures)
    values = np.array([[_values(predicted, truth, id, object) for object in range(1, count + 1)] for id in proposals])
    partners = assign(values.mean(axis=(2, 3)))
    results = []
    for object, partner in enumerate(partners):
        series = {name: values[partner, object, :, i].tolist() for i, name in enumerate(("J", "F"))}
        areas = [float((gt == object + 1).mean()) for gt in truth]
        results.append(SequenceResult(f"{files.name}_{object + 1}", frames, series, statistics(series), areas))
    if max(proposals) > MAX_PROPOSALS:
        results[0].warnings.append(f"the official script refuses IDs above {MAX_PROPOSALS}, such as {max(proposals)}")
    return results


def keep_largest(files: Sequence[Path]) -> None:
    """Limits the masks of a sequence to the :data:`MAX_PROPOSALS` largest objects, with IDs from 1.

    Masks without higher IDs stay unchanged.
    """
    areas = np.sum([np.bincount(_read(file).ravel(), minlength=256) for file in files], axis=0)
    ids = np.flatnonzero(areas)
    if ids[-1] <= MAX_PROPOSALS:
        return
    largest = sorted(ids[ids > 0], key=lambda id: -areas[id])[:MAX_PROPOSALS]
    new_ids = np.zeros(256, np.uint16)
    new_ids[largest] = np.arange(1, len(largest) + 1)
    for file in files:
        write_ids(file, new_ids[_read(file)])


def assign(scores: NDArray[np.float64]) -> list[int]:
    """Assigns a different row to each column of *scores* (rows, columns), from 0 to 1, and maximizes the total score.

    There must be at least as many rows as columns.
    """
    # The cheapest transport of one unit from a row to each column is such an assignment.
    rows, columns = (np.ones((count, 1), np.float32) for count in scores.shape)
    _, _, units = cv2.EMD(rows, columns, cv2.DIST_USER, cost=(1 - scores).astype(np.float32))
    return units.argmax(axis=0).tolist()


def _values(predicted: list[Ids], truth: list[Ids], id: int, object: int) -> list[tuple[float, float]]:
    """J and F per frame for a predicted and an annotated object. Void pixels belong to neither mask."""
    values = []
    for prediction, gt in zip(predicted, truth, strict=True):
        mask, target = (prediction == id) & (gt != _VOID), gt == object
        values.append((region_similarity(mask, target), boundary_accuracy(mask, target)))
    return values


def _count_objects(path: Path) -> int:
    """Number of annotated objects: the highest ID in the first frame of a sequence."""
    ids = _read(path)
    count = int(ids[ids != _VOID].max(initial=0))
    if not count or read_raw(path).kind == "bit":
        raise GsanetError(f"{path} has no object IDs: pass the official DAVIS-2017 root with Annotations_unsupervised")
    return count


def _read(path: Path) -> Ids:
    """Object IDs of a mask file."""
    with open_image(path) as image:
        if image.mode == "P":
            return np.asarray(image, np.uint16)
        raw = raw_mask(image, path)
    if raw.kind == "color" or raw.soft:
        raise GsanetError(f"{path} has no object IDs: save predictions with `gsanet segment --save ids`")
    return np.asarray(raw.values, np.uint16)


def _read_prediction(path: Path, size: tuple[int, ...], settings: ScoreSettings) -> Ids:
    """Predicted object IDs, resized to the *size* (H,W) of the ground truth."""
    ids = _read(path)
    height, width = target_size(path, ids.shape, size, settings)
    return cv2.resize(ids, (width, height), interpolation=cv2.INTER_NEAREST_EXACT)
