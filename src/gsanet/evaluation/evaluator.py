"""Evaluates all sequences of a run in several processes and averages the results."""

import multiprocessing
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor, as_completed
from dataclasses import dataclass, replace
from pathlib import Path

import cv2
import numpy as np

from gsanet.evaluation.find_masks import SequenceFiles, find_predictions, find_truth, pair_sequences
from gsanet.evaluation.objects import score_objects
from gsanet.evaluation.protocols import Protocol, ScoreSettings, choices, protocol
from gsanet.evaluation.result import Result, Scores, SequenceResult, mean_scores
from gsanet.evaluation.saliency import curve_scores
from gsanet.evaluation.score_sequence import score_sequence
from gsanet.utils.errors import GsanetError
from gsanet.utils.version import __version__
from gsanet.video.inputs.image_sequence import shorten_list

SequenceProgress = Callable[[str, int, int], None]
"""Called with the name of a finished sequence, the number of evaluated frames and the total."""


@dataclass(frozen=True)
class Evaluation:
    """Result with its mask files, which the report shows."""

    result: Result
    files: list[SequenceFiles]
    settings: ScoreSettings


def evaluate(
    pred: Path | str,
    gt: Path | str,
    name: str | None = None,
    *,
    protocol_name: str = "davis16",
    sequences: Sequence[str] | None = None,
    split: str = "val",
    threshold: float | None = None,
    merge: bool = False,
    keep_empty: bool = False,
    frames: str = "",
    resize: bool = False,
    stability: bool = False,
    stretch: bool = True,
    rgb: Path | str | None = None,
    workers: int = 1,
    progress: SequenceProgress | None = None,
) -> Evaluation:
    """Evaluates predictions with the protocol of a benchmark.

    Args:
        pred: folder of ``<sequence>[/masks]/*.png`` or of flat ``sequence_00000.png``.
        gt: official DAVIS root, data layout or folders of masks; see :mod:`gsanet.evaluation.find_masks`.
        name: name of the run; by default that of the folder.
        protocol_name: one of :data:`~gsanet.evaluation.protocols.PROTOCOLS`.
        sequences: names to evaluate; by default all.
        split: split of an official DAVIS root.
        threshold: treat predictions as soft maps, with foreground above this fraction of white.
        merge: merge several objects into one, whatever the protocol.
        keep_empty: include frames with empty ground truth, whatever the protocol.
        frames: ``all`` or ``inner`` (without first and last) instead of the protocol's rule.
        resize: resize predictions to the ground truth.
        stability: also measure temporal stability, gsanet's own measure.
        stretch: normalize saliency maps to 0..1 first.
        rgb: folder of the images, if they are not beside the masks.
        workers: number of processes. With more than one, a script that calls this needs ``if __name__ == "__main__"``.
        progress: called after each sequence.

    Raises:
        GsanetError: masks are missing or ambiguous, which would make the result wrong.
    """
    pred, gt = Path(pred), Path(gt)
    rules = _rules(protocol_name, merge, keep_empty, frames)
    if threshold is not None and not 0 <= threshold < 1:
        raise GsanetError(f"--threshold must be at least 0 and below 1, got {threshold}")
    require_measurable(rules, stability)
    settings = ScoreSettings(rules, threshold, resize, stability, stretch)
    truth = find_truth(gt, rules, split, Path(rgb) if rgb else None)
    files, warnings = pair_sequences(truth, find_predictions(pred, objects=rules.objects), rules, sequences)
    if stability and (without_rgb := [f.name for f in files if not f.rgb]):
        raise GsanetError(f"stability needs the images, and {without_rgb[0]} has none: pass --rgb FOLDER")

    start = time.perf_counter()
    by_name: dict[str, list[SequenceResult]] = {}
    total, done = sum(len(f.gt) for f in files), 0
    for sequence_files, results in _score_all(files, settings, workers):
        by_name[sequence_files.name] = results
        done += len(sequence_files.gt)
        if progress:
            progress(sequence_files.name, done, total)
    scored = [result for f in files for result in by_name[f.name]]
    seconds = time.perf_counter() - start
    not_empty = [s for s in scored if s.frames]
    if not not_empty:
        raise GsanetError("no frame to evaluate: every ground-truth mask is empty; pass --keep-empty to include them")
    warnings += _merge_warnings(scored)
    folder = pred.resolve()
    result = Result(
        name=name or (folder.parent.name if folder.name in ("masks", "predictions") else folder.name),
        protocol=rules.name,
        headline=rules.headline,
        choices=choices(settings, truth.layout),
        sequences=not_empty,
        overall=mean_scores([s.summary for s in not_empty]),
        warnings=warnings,
        facts={"gsanet": __version__, "seconds": round(seconds, 3), "workers": workers},
    )
    if rules.saliency:
        curves = {name: np.mean([s.curves[name] for s in not_empty], axis=0) for name in not_empty[0].curves}
        result.overall |= curve_scores(curves)
    if rules.by_class:
        groups: dict[str, list[Scores]] = {}
        for sequence in not_empty:
            groups.setdefault(class_of(sequence.name), []).append(sequence.summary)
        result.classes = {label: mean_scores(members) for label, members in sorted(groups.items())}
        result.overall["J_class"] = mean_scores(list(result.classes.values()))["J"]
    return Evaluation(result, files, settings)


def require_measurable(rules: Protocol, stability: bool) -> None:
    """Checks the requirements of an evaluation that depend on no file.

    Raises:
        GsanetError: the protocol has no stability.
    """
    if stability and rules.objects:
        raise GsanetError(f"stability is measured on whole masks: choose another protocol than {rules.name}")


def _rules(name: str, merge: bool, keep_empty: bool, frames: str) -> Protocol:
    rules = protocol(name)
    if frames not in ("", "all", "inner"):
        raise GsanetError(f"--frames is 'all' or 'inner', not {frames!r}")
    return replace(
        rules,
        merge=rules.merge or merge,
        skip_empty=rules.skip_empty and not keep_empty,
        inner=frames == "inner" if frames else rules.inner,
    )


def class_of(sequence: str) -> str:
    """Class of a YouTube-Objects sequence.

    The names ``aeroplane/0001``, ``aeroplane_0001`` and ``aeroplane0001`` all have the class aeroplane.
    """
    head = sequence.split("/", 1)[0]
    return head.split("_", 1)[0].split("-", 1)[0].rstrip("0123456789") or head


def _score_all(
    files: list[SequenceFiles], settings: ScoreSettings, workers: int
) -> Iterator[tuple[SequenceFiles, list[SequenceResult]]]:
    """Yields the results of each sequence as soon as they are ready."""
    if workers <= 1 or len(files) == 1:
        yield from ((sequence, _score(sequence, settings)) for sequence in files)
        return
    # Forking a process with running threads (OpenCV, torch) can hang.
    context = multiprocessing.get_context("spawn")
    with ProcessPoolExecutor(min(workers, len(files)), context, cv2.setNumThreads, (1,)) as pool:
        longest_first = sorted(files, key=lambda f: -len(f.gt))
        futures = {pool.submit(_score, f, settings): f for f in longest_first}
        try:
            for future in as_completed(futures):
                yield futures[future], future.result()
        except BaseException:
            pool.shutdown(wait=False, cancel_futures=True)
            raise


def _score(files: SequenceFiles, settings: ScoreSettings) -> list[SequenceResult]:
    """Results of a sequence: one in total, or one per object."""
    return score_objects(files, settings) if settings.protocol.objects else [score_sequence(files, settings)]


def _merge_warnings(scored: list[SequenceResult]) -> Iterator[str]:
    """Warnings of all sequences. A warning that several sequences share appears once."""
    sequences_by_text: dict[str, list[str]] = {}
    for sequence in scored:
        for text in sequence.warnings:
            sequences_by_text.setdefault(text.removeprefix(f"{sequence.name}: "), []).append(sequence.name)
    for text, names in sequences_by_text.items():
        yield f"{shorten_list(names)}: {text}"
