"""Finds the sequences and frames of ground truth and predictions in all supported layouts, and matches them.

Ground truth: an official DAVIS root (``Annotations/480p``, ``ImageSets``), folders ``<sequence>/{RGB,GT}``, the flat
``{RGB,GT}`` with names ``sequence_00000``, ``Annotations/<sequence>``, or plain folders of masks.

Predictions: ``<sequence>[/masks]``, other mask outputs of ``gsanet segment``, or flat files.
"""

import glob
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from posixpath import commonpath, dirname

from gsanet.data.layout import by_sequence, listed_sequences
from gsanet.evaluation.protocols import Protocol
from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import read_text
from gsanet.video.inputs.frame_names import natural_key
from gsanet.video.inputs.image_sequence import list_images, shorten_list

Frames = dict[str, Path]
"""Files of one sequence by frame name, in temporal order."""

TRUTH_FOLDERS = ("GT", "GroundTruth", "ground-truth", "masks")
MASK_FOLDERS = ("masks", "GT", "ids", "probability")
"""Subfolders of a sequence that may contain its predictions. ``gsanet segment`` writes all but ``GT``."""
_SKIPPED_FOLDERS = ("RGB", "FLOW", "JPEGImages", "ImageSets")
_MAX_DEPTH = 4

_images = partial(list_images, empty=True)


@dataclass(frozen=True)
class GroundTruth:
    """Files of the ground truth."""

    layout: str
    """Layout as a phrase, for the report."""
    sequences: dict[str, Frames]
    rgb: dict[str, Frames]
    warnings: tuple[str, ...] = ()
    locate: Callable[[str], str | None] = lambda name: None
    """Says which other split has a sequence, and how to choose it."""

    def choose(self, names: Sequence[str] | None) -> list[str]:
        """The sequences with these *names*, or all.

        Raises:
            GsanetError: a name is unknown.
        """
        if unknown := [name for name in names or () if name not in self.sequences]:
            if place := self.locate(unknown[0]):
                raise GsanetError(f"{unknown[0]} is in {place}")
            raise GsanetError(
                f"no ground truth for {shorten_list(unknown)}: there are {shorten_list(sorted(self.sequences), 8)}; "
                "check --sequences"
            )
        return list(self.sequences if names is None else dict.fromkeys(names))


def find_truth(root: Path, protocol: Protocol, split: str = "val", rgb: Path | None = None) -> GroundTruth:
    """Detects the layout of *root* and lists its masks and images.

    Args:
        split: split of an official DAVIS root.
        rgb: folder of the images, if they are not beside the masks.

    Raises:
        GsanetError: there are no masks, or an official root lacks the list of the split.
    """
    if not root.is_dir():
        raise GsanetError(f"no such folder of ground truth: {root}")
    if len(nested := [*root.glob("*/ImageSets")]) == 1:  # unpacked into a folder of its own
        root = nested[0].parent
    if (root / "ImageSets").is_dir():
        truth = _davis_root(root, protocol, split)
    else:
        truth = replace(_folders(root), locate=partial(_other_folder, root))
    if not truth.sequences:
        raise GsanetError(
            f"no ground-truth masks in {root}: expected a DAVIS root, <sequence>/GT, GT/sequence_00000.png or "
            "<sequence>/*.png; `gsanet prepare` turns official archives into the second"
        )
    if rgb is not None:
        images = _sequences(rgb, ("RGB", "JPEGImages", "frames"))
        truth = replace(truth, rgb=match_sequences(images, truth.sequences))
    return truth


def _davis_root(root: Path, protocol: Protocol, split: str) -> GroundTruth:
    warnings = []
    annotations = root / "Annotations"
    if protocol.name.startswith("davis17") and (root / "Annotations_unsupervised").is_dir():
        annotations = root / "Annotations_unsupervised"
        warnings.append("this DAVIS root has two sets of annotations: Annotations_unsupervised was used")
    masks = next((annotations / r for r in ("480p", "Full-Resolution", "1080p") if (annotations / r).is_dir()), None)
    if masks is None:
        raise GsanetError(f"{root} has ImageSets but no {annotations.name}/480p: is it a whole DAVIS root?")
    lists = [root / "ImageSets" / folder / f"{split}.txt" for folder in protocol.image_sets or ("2017", "2016", ".")]
    list_file = next((file for file in lists if file.is_file()), None)
    if list_file is None:
        expected = " or ".join(str(file.relative_to(root)) for file in lists)
        raise GsanetError(
            f"{root} has no {expected}: pass another --split, or the folder {masks} itself as ground truth"
        )
    if protocol.name == "davis16" and (root / "ImageSets" / "2017").is_dir():
        warnings.append(
            "this is a DAVIS-2017 root: its annotations of the 2016 sequences were redrawn, so the numbers "
            "differ slightly from those on DAVIS-2016"
        )
    names = _listed_in(list_file)
    missing = [name for name in names if not _images(masks / name)]
    if missing:
        raise GsanetError(f"{list_file} lists {shorten_list(missing)}, but there are no such masks in {masks}")
    images = root / "JPEGImages" / masks.name
    return GroundTruth(
        f"official DAVIS root, {annotations.name}/{masks.name}, {list_file.relative_to(root / 'ImageSets')}",
        {name: _images(masks / name) for name in names},
        {name: _images(images / name) for name in names if (images / name).is_dir()},
        tuple(warnings),
        partial(_other_split, list_file),
    )


def _listed_in(list_file: Path) -> list[str]:
    return listed_sequences([line for line in read_text(list_file).splitlines() if not line.startswith("#")])


def _other_split(list_file: Path, sequence: str) -> str | None:
    """Searches a *sequence* in the other lists of an official DAVIS root."""
    for file in sorted(list_file.parent.glob("[!.]*.txt")):
        if sequence in _listed_in(file):
            return f"the split {file.stem}, not in {list_file.stem}: add --split {file.stem}"
    return None


def _other_folder(root: Path, sequence: str) -> str | None:
    """Searches a *sequence* in the other splits that ``gsanet prepare`` writes: ``DAVIS_train`` for ``DAVIS_test``."""
    dataset, underscore, _ = root.name.rpartition("_")
    for folder in sorted(root.parent.glob(f"{glob.escape(dataset)}_*/")) if underscore else ():
        if sequence in _folders(folder).sequences:
            return f"{folder}, not in {root}: give that folder"
    return None


def _folders(root: Path) -> GroundTruth:
    """Ground truth in any layout except an official DAVIS root."""
    annotations = root / "Annotations"
    if annotations.is_dir():
        masks, rgb = annotations, root / "JPEGImages"
        if (masks / "480p").is_dir():
            masks, rgb = masks / "480p", rgb / "480p"
        layout = f"folders of {masks.relative_to(root)}"
        return GroundTruth(layout, _sequences(masks, TRUTH_FOLDERS), _sequences(rgb, ("RGB",)))
    flat = next((root / name for name in TRUTH_FOLDERS if _images(root / name)), None)
    if flat is not None:
        label = root.resolve().name
        return GroundTruth(
            f"flat {flat.name}/", _split_flat(label, _images(flat)), _split_flat(label, _images(root / "RGB"))
        )
    sequences = _sequences(root, TRUTH_FOLDERS)
    images = _sequences(root, ("RGB", "JPEGImages"), subfolders_only=True)
    return GroundTruth("one folder per sequence", sequences, {k: v for k, v in images.items() if k in sequences})


def find_predictions(root: Path, *, objects: bool = False) -> dict[str, Frames]:
    """Predicted masks by sequence.

    A folder that directly contains masks is one sequence, unless the masks are named ``sequence_00000``.

    Args:
        objects: prefer masks with object IDs.

    Raises:
        GsanetError: the folder is missing or has no masks.
    """
    if not root.is_dir():
        raise GsanetError(f"no such folder of predictions: {root}")
    predictions = _sequences(root, ("ids", *MASK_FOLDERS) if objects else MASK_FOLDERS)
    if not predictions:
        raise GsanetError(
            f"no masks in {root}: expected <sequence>/*.png, <sequence>/masks/*.png or sequence_00000.png"
        )
    return predictions


def _sequences(root: Path, subfolders: Sequence[str], subfolders_only: bool = False) -> dict[str, Frames]:
    """Sequences under *root*: name (with / for classes) -> frames.

    Args:
        subfolders: subfolders that may contain the files of a sequence. The first one with images is used alone.
        subfolders_only: ignore files directly in the folder of a sequence.
    """
    result: dict[str, Frames] = {}
    if not root.is_dir():
        return result
    images = _images(root)
    if images and not subfolders_only:
        folder_path = root.resolve()
        return _split_flat(folder_path.parent.name if folder_path.name in subfolders else folder_path.name, images)

    def visit(folder: Path, name: str, depth: int) -> None:
        folders = [*(folder / subfolder for subfolder in subfolders), *([] if subfolders_only else [folder])]
        files = next(filter(None, map(_images, folders)), None)
        if files:
            result.update({name: files} if name else _split_flat(root.resolve().name, files))
        elif depth < _MAX_DEPTH:
            children = [
                p for p in folder.iterdir() if p.is_dir() and p.name[0] != "." and p.name not in _SKIPPED_FOLDERS
            ]
            for child in sorted(children, key=lambda p: natural_key(p.name)):
                visit(child, f"{name}/{child.name}" if name else child.name, depth + 1)

    visit(root, "", 0)
    return result


def _split_flat(label: str, files: Frames) -> dict[str, Frames]:
    """Groups files by sequence if all are named ``sequence_00000``. Otherwise they are one sequence called *label*."""
    groups = by_sequence(files)
    if groups is None:
        return {label: files}
    return {sequence: {number: files[name] for number, name in names.items()} for sequence, names in groups.items()}


def match_sequences(predictions: dict[str, Frames], truth: dict[str, Frames]) -> dict[str, Frames]:
    """Predictions with the names of the ground truth.

    A single sequence matches a single sequence of any name. If no name matches, folders above all sequences are
    ignored, such as ``480p/`` in ``480p/bear``.
    """
    if len(predictions) == len(truth) == 1:
        return dict(zip(truth, predictions.values(), strict=True))
    if not predictions or predictions.keys() & truth.keys():
        return predictions
    above = commonpath([dirname(name) for name in predictions])
    return {name.removeprefix(f"{above}/"): frames for name, frames in predictions.items()}


@dataclass(frozen=True)
class SequenceFiles:
    """Files of one sequence."""

    name: str
    gt: Frames
    """Ground-truth masks of the annotated frames."""
    pred: Frames
    """Predicted masks. Matched masks have the frame names of the ground truth."""
    rgb: Frames = field(default_factory=dict)
    """Images, if available."""


def pair_sequences(
    truth: GroundTruth, predictions: dict[str, Frames], protocol: Protocol, sequences: Sequence[str] | None = None
) -> tuple[list[SequenceFiles], list[str]]:
    """Matches predictions with ground truth, by sequence and by frame.

    Args:
        sequences: names to evaluate; by default all sequences of the ground truth.

    Returns:
        the matched files, and warnings about skipped files and assumptions.

    Raises:
        GsanetError: a sequence or frame has no prediction, or the frame numbers look shifted.
    """
    names = truth.choose(sequences)
    predictions = match_sequences(predictions, truth.sequences)
    missing = [name for name in names if name not in predictions]
    extra = sorted(set(predictions) - set(truth.sequences))
    if missing:
        found = f" (found {shorten_list(extra)})" if extra else ""
        raise GsanetError(
            f"no prediction for {len(missing)} of {len(names)} sequences: {shorten_list(missing)}{found}; pass the "
            "folder that contains them, or choose with --sequences"
        )
    warnings = list(truth.warnings)
    if extra:
        warnings.append(f"{len(extra)} predicted sequence(s) without ground truth were left out: {shorten_list(extra)}")
    pairs = []
    for name in names:
        files, new_warnings = _match(name, truth.sequences[name], predictions[name], truth.rgb.get(name, {}), protocol)
        pairs.append(files)
        warnings += new_warnings
    return pairs, warnings


def _match(name: str, gt: Frames, pred: Frames, rgb: Frames, protocol: Protocol) -> tuple[SequenceFiles, list[str]]:
    gt, pred, rgb = (_without_prefix(name, frames) for frames in (gt, pred, rgb))
    warnings = []
    expected = rgb if protocol.sparse and set(gt) <= set(rgb) else gt
    missing = [frame for frame in gt if frame not in pred]
    if len(missing) == len(gt) and len(pred) == len(expected):
        # The names differ but the counts agree, so frames are matched in order.
        pred = dict(zip(expected, pred.values(), strict=True))
        warnings.append(f"{name}: frame names differ from the ground truth's; matched in order")
        missing = []
    extra = [frame for frame in pred if frame not in expected]
    # With sparse annotations, only the image names can reveal a shift.
    unpredicted = [frame for frame in expected if frame not in pred]
    if extra and unpredicted and not (protocol.sparse and expected is gt):
        kind = "ground truth" if expected is gt else "image"
        raise GsanetError(
            f"{name}: predictions {shorten_list(extra)} have no {kind} and {kind} {shorten_list(unpredicted)} no "
            "prediction: the frame numbers look shifted; rename the predictions"
        )
    needed = set(list(gt)[1:-1]) if protocol.inner else set(gt)
    unmatched = [frame for frame in missing if frame in needed]
    if unmatched:
        raise GsanetError(
            f"{name}: no prediction for {len(unmatched)} of {len(gt)} annotated frames: {shorten_list(unmatched)}"
        )
    if missing:
        warnings.append(f"{name}: no prediction for {shorten_list(missing)}, which the protocol leaves out anyway")
    if extra and not protocol.sparse:
        warnings.append(
            f"{name}: {len(extra)} predicted frame(s) without ground truth were left out: {shorten_list(extra)}"
        )
    return SequenceFiles(name, gt, pred, rgb), warnings


def _without_prefix(sequence: str, frames: Frames) -> Frames:
    """Removes ``sequence_`` from frame names such as ``cars1_0001``, if all of them have it."""
    prefix = sequence.rsplit("/", 1)[-1] + "_"
    if frames and all(frame.startswith(prefix) and frame != prefix for frame in frames):
        return {frame.removeprefix(prefix): path for frame, path in frames.items()}
    return frames
