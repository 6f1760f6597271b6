"""Functions that score one clip of a set in sets.py, and the statistics that they record."""

from collections import defaultdict
from collections.abc import Generator, Iterable, Iterator
from contextlib import closing
from functools import cache
from pathlib import Path
from typing import NamedTuple
from zlib import crc32

import cv2
import numpy as np

from benchmarks.quality import objects
from benchmarks.quality.belongings import Label, find_faults, render_owner
from benchmarks.quality.cases import Case, case_j
from benchmarks.quality.flashes import find_flashes
from benchmarks.quality.folders import COCO, DAVIS, SHARED
from benchmarks.quality.fur import edge_error, render_fur
from benchmarks.quality.objects import ObjectSequence, load_sequence, render_clip
from benchmarks.quality.rooms import FPS, render_room, room_files
from gsanet import FrameResult, Segmenter, open_clip
from gsanet.data.layout import Video, sequences
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.evaluation import boundary_accuracy, region_similarity
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import read_rgb
from gsanet.video.resize import resize

IN_SCENES = ["car-turn", "elephant", "hike", "lucia", "mallard-water", "motorbike", "rhino", "stroller", "swing"]

FAULT_DISTANCE, FAULT_AREA = 4, 40
"""A frame has a fault if more wrong pixels than this area lie at this distance from the true outline, or further."""
PART_AREA = 150
"""The same for model-labelled masks, whose outlines are less exact. A hand or a shoe has about this area."""
PROMPTED_FRAMES = 41
IGNORED = 128
"""Value of pixels in a label that do not count."""

HOLDERS = {
    "teddy": [(0, 0), (100, 0), (100, 100), (86, 100), (70, 90), (54, 88), (50, 100), (0, 100)],
}
"""People who are neither right nor wrong: a model-labelled outline for all labelled frames, in percent of the frame."""


class Score(NamedTuple):
    """Of a clip, in percent."""

    mean: float
    lowest: float
    """Of a frame."""


WARNINGS: defaultdict[str, list[tuple[float, bool]]] = defaultdict(list)
"""J of each frame and whether it is unsure, by the group of its clip."""


def frame_j(result: FrameResult, mask: np.ndarray, truth: np.ndarray, group: str) -> float:
    """J of the *mask* of a result. It is recorded in :data:`WARNINGS`."""
    j = 100 * region_similarity(mask, truth)
    WARNINGS[group].append((j, result.is_unsure))
    return j


FLASHES: list[int] = []
"""The number of flashing pieces in each clip of the running set."""


def stream(segmenter: Segmenter, clip: Path | list[np.ndarray]) -> Generator[FrameResult]:
    """The results of a *clip*. The flashing pieces in all that are read are recorded in :data:`FLASHES`."""
    masks = []
    try:
        with closing(segmenter.stream(clip)) as results:
            for result in results:
                masks.append(result.low_res_probability > result.threshold)
                yield result
    finally:
        FLASHES.append(sum(1 for _ in find_flashes(masks)))


def read_labels(folder: Path) -> dict[int, np.ndarray]:
    """The labels of a clip, by the index of their frame."""
    return {int(file.stem): cv2.imread(str(file), cv2.IMREAD_GRAYSCALE) for file in sorted(folder.glob("*.png"))}


def labelled_frames(
    clip: Path, labels: Path, segmenter: Segmenter
) -> Iterator[tuple[FrameResult, np.ndarray, np.ndarray]]:
    """Result, mask and label of the frames that have a file in the folder *labels*."""
    remaining = read_labels(labels)
    with closing(stream(segmenter, clip)) as results:
        for result in results:
            if (label := remaining.pop(result.index, None)) is not None:
                if holder := HOLDERS.get(labels.name):
                    corners = np.rint(np.multiply(holder, label.shape[::-1]) / 100).astype(np.int32)
                    label = np.maximum(label, cv2.fillPoly(np.zeros_like(label), [corners], IGNORED))
                mask = cv2.resize(result.mask.view(np.uint8), label.shape[::-1], interpolation=cv2.INTER_NEAREST) > 0
                yield result, mask, label
            if not remaining:
                return
    raise GsanetError(f"{clip} ends before its labelled frame {min(remaining)}: delete or replace the clip")


def score_labelled(clip: Path, labels: Path, segmenter: Segmenter) -> Score:
    """J of the labelled frames."""
    scores = [
        frame_j(result, mask & (label != IGNORED), label == 255, "labelled clips")
        for result, mask, label in labelled_frames(clip, labels, segmenter)
    ]
    return Score(float(np.mean(scores)), min(scores))


def labelled_j(mask: np.ndarray, label: np.ndarray) -> float:
    """J of a *mask* in the pixels that its *label* does not ignore, in percent."""
    return 100 * region_similarity(mask & (label != IGNORED), label > IGNORED)


def score_photos(clip: Path, folder: Path, segmenter: Segmenter) -> Score:
    """J of the frames with a label in a *folder*. Each is segmented without the others."""
    labels, scores = read_labels(folder), []
    for frame, label in zip(open_clip(clip).frames_at(labels), labels.values(), strict=True):
        (mask,) = segmenter.segment([resize(frame.image, label.shape)])
        scores.append(labelled_j(mask, label))
    return Score(float(np.mean(scores)), min(scores))


FAULTS: list[np.ndarray] = []
"""The mean :class:`Faults` of each clip with held things."""


def score_owner(file: Path, label: Label, sways: bool, segmenter: Segmenter) -> Score:
    """J of a person of COCO with the things."""
    frames, labels = zip(*render_owner(file, label, sways=sways), strict=True)
    results = zip(stream(segmenter, [*frames]), labels, strict=True)
    return score_held((result, result.mask, own) for result, own in results)


def score_ignored(clip: Path, labels: Path, segmenter: Segmenter) -> Score:
    """J of a clip of `subjects` with the pixels that its labels ignore, if these touch the subject."""
    frames = labelled_frames(clip, labels, segmenter)
    return score_held(
        (result, mask, Label.of(own == 255, own == IGNORED, own == IGNORED)) for result, mask, own in frames
    )


def score_held(frames: Iterable[tuple[FrameResult, np.ndarray, Label]]) -> Score:
    """J of bodies with their things. Their faults are recorded in :data:`FAULTS`."""
    scores, faults = [], []
    for result, mask, label in frames:
        scores.append(frame_j(result, mask & ~label.ignored, label.body | label.things, "held"))
        faults.append(find_faults(mask, label))
    FAULTS.append(np.nanmean(faults, axis=0))
    return Score(float(np.mean(scores)), min(scores))


class AlphaErrors(NamedTuple):
    """Of one frame."""

    is_keyframe: bool
    has_fault: bool
    mad: float
    """Mean absolute error, times 1000."""


ALPHA_ERRORS: defaultdict[str, list[AlphaErrors]] = defaultdict(list)
"""By the name of the set."""


def score_alpha(clip: Path, alphas: Path, segmenter: Segmenter) -> Score:
    """Share of the frames without a fault, such as a lost hand. Their errors are recorded in :data:`ALPHA_ERRORS`."""
    scores = []
    for result, truth in zip(stream(segmenter, clip), np.load(alphas)["alpha"] / 255, strict=True):
        errors = np.abs(result.matte / 65535 - truth)
        has_fault = fault_area(errors > 0.5, truth > 0.5) > FAULT_AREA
        is_keyframe = result.index % segmenter.options.keyframe_interval == 0
        ALPHA_ERRORS[alphas.parents[1].name].append(AlphaErrors(is_keyframe, has_fault, 1000 * errors.mean()))
        scores.append(0 if has_fault else 100)
    return Score(float(np.mean(scores)), min(scores))


def fault_area(wrong: np.ndarray, truth: np.ndarray) -> int:
    """Number of the *wrong* pixels that lie at least :data:`FAULT_DISTANCE` from the outline of the *truth*."""
    sides = (cv2.distanceTransform(side.view(np.uint8), cv2.DIST_L2, 3) for side in (truth, ~truth))
    return int(np.count_nonzero(wrong[sum(sides) >= FAULT_DISTANCE]))


def score_parts(clip: Path, labels: Path, segmenter: Segmenter) -> Score:
    """Share of the frames in which no part vanishes or appears."""
    scores = [
        0 if fault_area((mask != (label > 0)) & (label != IGNORED), label > 0) > PART_AREA else 100
        for _, mask, label in labelled_frames(clip, labels, segmenter)
    ]
    return Score(float(np.mean(scores)), min(scores))


def score_fur(image: Path, alpha: Path, segmenter: Segmenter) -> Score:
    """Accuracy of alpha at the edges."""
    frames, truths = render_fur(image, alpha)
    scores = [100 * (1 - error) for error in map(edge_error, segmenter.stream(frames), truths, strict=True)]
    return Score(float(np.mean(scores)), min(scores))


def score_case(case: Case, segmenter: Segmenter) -> Score:
    """J in the boxes of its frame."""
    j = case_j(SHARED / "cases", case, segmenter)
    return Score(j, j)


KEY_GAINS: list[float] = []
"""J of each photograph with an even background, minus its J with ``--backdrop none``."""


def score_even_photo(file: Path, label: Path, segmenter: Segmenter) -> Score:
    """J of a photograph. What its backdrop has changed is recorded in :data:`KEY_GAINS`."""
    keyed, unkeyed = (
        100 * region_similarity(segmenter.segment(file, **changes)[0], read_mask_annotation(label))
        for changes in ({}, {"backdrop": "none"})
    )
    KEY_GAINS.append(keyed - unkeyed)
    return Score(keyed, keyed)


@cache
def davis_videos() -> dict[str, Video]:
    """The videos of DAVIS train by name."""
    return {video.name: video for video in sequences(DAVIS, need_gt=True, check_sizes=False)}


def score_video(name: str, segmenter: Segmenter) -> Score:
    """J&F of a video, without its first and last frame."""
    frames = davis_videos()[name].frames
    scores = []
    for result, frame in zip(stream(segmenter, [read_rgb(frame.rgb) for frame in frames]), frames, strict=True):
        truth = read_mask_annotation(frame.gt)
        scores.append((frame_j(result, result.mask, truth, "davis") + 100 * boundary_accuracy(result.mask, truth)) / 2)
    return Score(float(np.mean(scores[1:-1])), min(scores[1:-1]))


def score_prompted(name: str, parts: int, segmenter: Segmenter) -> Score:
    """J of the start of a video, from its true first mask. That mask is cut into *parts* with their own IDs."""
    frames = davis_videos()[name].frames[:PROMPTED_FRAMES]
    truths = [read_mask_annotation(frame.gt) for frame in frames]
    ids = np.zeros(truths[0].shape, np.uint8)
    ids[truths[0]] = np.linspace(1, 1 + parts, np.count_nonzero(truths[0]), endpoint=False)
    masks = segmenter.segment([read_rgb(frame.rgb) for frame in frames], masks={0: ids})
    scores = [100 * score for score in map(region_similarity, masks[1:], truths[1:], strict=True)]
    return Score(float(np.mean(scores)), min(scores))


@cache
def scene_objects() -> list[ObjectSequence]:
    """The videos of which scenes are made."""
    return [load_sequence(davis_videos()[name]) for name in IN_SCENES]


def score_scene(scene: str, number: int, segmenter: Segmenter) -> Score:
    """J of a rendered clip. Random ones are drawn until the pasted object is large and at least half visible."""
    rng, videos = np.random.default_rng(crc32(f"{scene} {number}".encode())), scene_objects()
    for _ in range(20):
        base, other = (videos[index] for index in rng.choice(len(videos), 2, replace=False))
        frames, labels = render_clip(scene, base, [other], rng)
        shown = labels[-1 if scene == "entering" else 0]
        largest = max(np.count_nonzero(label == 2) for label in labels)
        if np.count_nonzero(shown == 2) > max(0.5 * largest, 0.2 * np.count_nonzero(shown == 1)):
            break
    truth = np.stack(labels) > 0 if scene == "entering" else np.stack(labels) == 2
    masks = segmenter.segment(np.stack(frames), masks=() if scene == "entering" else {0: truth[0]})
    return score_together(masks, truth)


def score_ids(scene: str, segmenter: Segmenter) -> Score:
    """Share of the objects' pixels in the masks that have the correct ID."""
    frames, truths = objects.render_scene(scene, np.random.default_rng(crc32(scene.encode())), scene_objects())
    results = segmenter.stream(open_clip(frames, fps=objects.FPS), object="all")
    correct = objects.correct_share(truths, [result.ids for result in results])
    return Score(100 * correct, 100 * correct)


def score_room(scene: str, number: int, segmenter: Segmenter) -> Score:
    """J of a rendered clip in a room."""
    people = [scene_objects()[IN_SCENES.index(name)] for name in ("hike", "lucia")][:: (-1) ** number]
    frames, truth = render_room(scene, room_files(COCO)[number], people)
    return score_together(segmenter.segment(open_clip(frames, fps=FPS)), truth)


def score_together(masks: np.ndarray, truth: np.ndarray) -> Score:
    """J of all *masks* (T,H,W) together."""
    together = region_similarity(np.concatenate(masks), np.concatenate(truth))
    return Score(100 * together, 100 * min(map(region_similarity, masks, truth, strict=True)))


def score_dissolve(first: str, second: str, segmenter: Segmenter) -> Score:
    """J of the 48 frames after one video has dissolved into another one."""
    before, after = (davis_videos()[name].frames for name in (first, second))
    frames = [read_rgb(frame.rgb) for frame in (*before[:24], *after[8:56])]
    for number, share in enumerate(np.linspace(0, 1, 10)[1:-1]):
        frames[16 + number] = cv2.addWeighted(frames[16 + number], 1 - share, read_rgb(after[number].rgb), share, 0)
    truths = (read_mask_annotation(frame.gt) for frame in after[8:56])
    scores = [100 * score for score in map(region_similarity, segmenter.segment(frames)[24:], truths, strict=True)]
    return Score(float(np.mean(scores)), min(scores))
