"""Training datasets: images with masks (stage 1) and groups of frames of one video (stage 2).

A sample depends only on its :class:`~gsanet.data.sample.SampleSpec`.
"""

import logging
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from itertools import accumulate
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray
from torch.utils.data import Dataset

from gsanet.data.augment import Augmentation, plain_warp, warp_flow
from gsanet.data.cache import ArrayCache, UncachedArrays, open_cache
from gsanet.data.flow_info import flow_command
from gsanet.data.layout import FrameFiles, Video
from gsanet.data.mask_rules import find_mask_problem
from gsanet.data.sample import FlowVariation, Sample, SampleSpec, decode_frame, make_frame, stack, window_around
from gsanet.data.synthetic import Scene, SyntheticMotion, add_still_object
from gsanet.flow.color_wheel import STILL, Flow, picture_to_flow, still_threshold
from gsanet.utils.errors import GsanetError
from gsanet.utils.processes import Progress
from gsanet.video.resize import limit_size

log = logging.getLogger("gsanet")

_RULES = "masks 2"
"""Version of the mask rules, part of the cache key. Increase it when masks are read or resized differently."""


def _decode_all(
    files: list[tuple[Any, ...]], kind: tuple[Any, ...], cache: Path | None, long_side: int, progress: Progress | None
) -> ArrayCache | UncachedArrays:
    """Decode the *files* of each frame (:func:`decode_frame`), or open their cache. *kind* is part of the cache key."""
    if problem := find_mask_problem([gt for _, gt, *_ in files if gt]):
        log.warning("%s", problem)
    key = (_RULES, *kind, long_side, *files)
    times = (path.stat().st_mtime_ns for group in files for path in group if path)
    return open_cache(cache, files, partial(decode_frame, long_side=long_side), key, times, progress)


class SaliencyDataset(Dataset[Sample]):
    """Dataset of stage 1: images with masks.

    Args:
        pairs: from :func:`gsanet.data.layout.image_pairs`.
        cache: folder for decoded images; None decodes them at each access.
        long_side: maximum side of the decoded images.
        augmentation: None only resizes the images.
        stride: masks are averaged over blocks of this many pixels.
    """

    def __init__(
        self,
        pairs: Sequence[FrameFiles],
        cache: Path | None,
        *,
        long_side: int = 320,
        augmentation: Augmentation | None = None,
        stride: int = 1,
        progress: Progress | None = None,
    ) -> None:
        self.augmentation, self.stride = augmentation, stride
        self.item_names = [pair.name for pair in pairs]
        self._arrays = _decode_all([(p.rgb, p.gt) for p in pairs], ("pairs",), cache, long_side, progress)

    def __len__(self) -> int:
        return len(self.item_names)

    def arrays(self, number: int) -> tuple[NDArray[np.uint8], NDArray[np.uint8]]:
        """Decoded image (h,w,3) and mask (h,w) with values 0 and 255."""
        rgb, gt = self._arrays[number]
        return rgb, gt

    def __getitem__(self, spec: SampleSpec) -> Sample:
        rng = np.random.default_rng(spec.seed)
        rgb, gt = self.arrays(spec.items[0])
        return stack([make_frame(rng, rgb, None, gt, spec.size, self.augmentation)], self.stride)


@dataclass(frozen=True)
class DistractorSet:
    """Distractors: objects of other images, pasted into a frame."""

    images: SaliencyDataset
    probability: float
    """Probability of a distractor, and of each further distractor."""
    motion: SyntheticMotion

    def draw(self, rng: np.random.Generator) -> list[int]:
        """Sample the indices of up to three images."""
        numbers: list[int] = []
        # An option that is off uses no random number. Runs of versions without this option thus stay reproducible.
        while self.probability > 0 and len(numbers) < 3 and rng.random() < self.probability:
            numbers.append(int(rng.integers(len(self.images))))
        return numbers

    def put(self, rng: np.random.Generator, scene: Scene, number: int) -> Scene:
        """Paste the object of image *number* into *scene*."""
        image, mask = self.images.arrays(number)
        return scene.paste(rng, image, mask > 0, self.motion.front > 0 and rng.random() < self.motion.front)


class VideoDataset(Dataset[Sample]):
    """Dataset of stage 2: groups of frames of one video, with flow and masks.

    ``frames_of[v]`` lists the frame numbers of video v. ``masked_of[v]`` lists the frames with a mask, which are
    sampled. The other frames only serve to compute the flow of their neighbors.

    Args:
        variation: augmentation of the flow.
        distractors: static objects to paste into the frames. All frames of a group have the same ones, at different
            positions.
        others: as for :class:`SaliencyDataset`.

    Raises:
        GsanetError: a frame has no flow image, and *variation* has no ``gaps`` for computed flow.
    """

    def __init__(
        self,
        videos: Sequence[Video],
        cache: Path | None,
        *,
        long_side: int = 480,
        augmentation: Augmentation | None = None,
        variation: FlowVariation | None = None,
        distractors: DistractorSet | None = None,
        stride: int = 1,
        progress: Progress | None = None,
    ) -> None:
        self.augmentation, self.stride = augmentation, stride
        self.variation = variation or FlowVariation()
        self.distractors = distractors
        frames = [frame for video in videos for frame in video.frames]
        with_flow = not self.variation.gaps
        for frame in frames:
            if with_flow and frame.flow is None:
                raise GsanetError(
                    f"no flow image for {frame.rgb}: write it with {flow_command(frame.rgb.parent.parent)}"
                )
        files: list[tuple[Any, ...]] = [(frame.rgb, frame.gt, frame.flow if with_flow else None) for frame in frames]
        self._arrays = _decode_all(files, ("frames", with_flow), cache, long_side, progress)
        self.item_names = [frame.name for frame in frames]
        self.names = [video.name for video in videos]
        ends = accumulate(len(video.frames) for video in videos)
        self.frames_of = [range(end - len(video.frames), end) for video, end in zip(videos, ends, strict=True)]
        self.masked_of = [[i for i in numbers if frames[i].gt] for numbers in self.frames_of]
        self._video_of = [numbers for numbers in self.frames_of for _ in numbers]

    def __getitem__(self, spec: SampleSpec) -> Sample:
        rng = np.random.default_rng(spec.seed)
        # Each frame has its own augmentation. The same flip and colors for a whole group would be closer to a video,
        # but the slots learn less from it.
        distractors = self.distractors.draw(rng) if self.distractors else []
        return stack([self._frame(rng, i, spec.size, distractors) for i in spec.items], self.stride)

    def _frame(
        self, rng: np.random.Generator, number: int, size: tuple[int, int], distractors: Sequence[int]
    ) -> tuple[NDArray[np.uint8], ...]:
        rgb, gt, *flow_images = self._arrays[number]
        if flow_images:
            flow = picture_to_flow(flow_images[0])
            still = still_threshold(flow)
        else:
            flow, still = self._gap_flow(rng, number), STILL
        for distractor in distractors:
            assert self.distractors is not None
            scene = self.distractors.put(rng, Scene(rgb, gt > 0), distractor)
            if scene.distractors:
                flow = add_still_object(rng, flow, scene, self.distractors.motion.near)
            rgb, gt = scene.image, scene.mask * np.uint8(255)
        return make_frame(rng, rgb, flow, gt, size, self.augmentation, self.variation, still)

    def _gap_flow(self, rng: np.random.Generator, number: int) -> Flow:
        """Compute DIS flow to a frame at a random distance out of ``gaps``.

        If that frame is missing or has another size, the flow to the frame on the other side is negated. Without either
        frame, the adjacent frames take their place. Without these, the flow is zero.
        """
        dis = self.variation.draw_dis(rng)
        gap = int(rng.choice(self.variation.gaps))
        first = self._arrays[number][0]
        step = int(np.sign(gap))
        for neighbor, sign in ((number + gap, 1), (number - gap, -1), (number + step, 1), (number - step, -1)):
            if neighbor not in self._video_of[number]:
                continue
            second = self._arrays[neighbor][0]
            if second.shape == first.shape:
                side = self.variation.long_side or max(first.shape)
                flow = dis(limit_size(first, side), limit_size(second, side)) * np.float32(sign)
                size, flow_size = first.shape[:2], flow.shape[:2]
                return flow if flow_size == size else warp_flow(flow, plain_warp(flow_size, size), size)
        return np.zeros((*first.shape[:2], 2), np.float32)


class SyntheticDataset(Dataset[Sample]):
    """Dataset of stage 2 with synthetic motion: groups of variations of one image.

    A sample spec contains the same image once for each frame of the group. Each frame has its own motion. If the aspect
    ratio of the spec's *size* differs from that of the image, the image is cropped first.

    Args:
        images: images for the motion and for the distractors. Their own augmentation is not used.
        variation: augmentation of the flow.
        others: as for :class:`SaliencyDataset`.
    """

    def __init__(
        self,
        images: SaliencyDataset,
        *,
        augmentation: Augmentation | None = None,
        variation: FlowVariation | None = None,
        motion: SyntheticMotion | None = None,
        stride: int = 1,
    ) -> None:
        self.images, self.item_names = images, images.item_names
        self.augmentation, self.stride = augmentation, stride
        self.variation = variation or FlowVariation()
        self.motion = motion or SyntheticMotion()
        self.distractors = DistractorSet(images, self.motion.distractor, self.motion)

    def __getitem__(self, spec: SampleSpec) -> Sample:
        rng = np.random.default_rng(spec.seed)
        distractors = self.distractors.draw(rng)
        frames = []
        for number in spec.items:
            image, mask = self.images.arrays(number)
            scene = Scene(image, mask > 0)
            for distractor in distractors:
                if distractor != number:
                    scene = self.distractors.put(rng, scene, distractor)
            scene = scene.cropped(window_around(rng, scene.mask, spec.size))
            dis = self.variation.draw_dis(rng)
            flow = dis(scene.image, self.motion.next_frame(rng, scene))
            gt = scene.mask * np.uint8(255)
            frames.append(make_frame(rng, scene.image, flow, gt, spec.size, self.augmentation, self.variation))
        return stack(frames, self.stride)


class MixedDataset(Dataset[Sample]):
    """Concatenation of several datasets. The ``source`` of a sample spec is the index of its dataset."""

    def __init__(self, *sets: VideoDataset | SyntheticDataset) -> None:
        self.sets = sets

    def __getitem__(self, spec: SampleSpec) -> Sample:
        return self.sets[spec.source][spec]
