"""Follows corrected masks through stored results: for ``gsanet correct`` and for the clicks of the page."""

from dataclasses import dataclass
from functools import partial
from typing import Protocol

from gsanet.results.two_passes import Results
from gsanet.segment.networks.load import Networks
from gsanet.segment.prompts.follow import Masks, follow_objects, link_frames
from gsanet.utils.types import ProbMap
from gsanet.video.clip import Clip
from gsanet.video.frame_range import FrameRange


class MaskStore(Protocol):
    """The masks of a clip: the files of a result folder, or the preview of a job."""

    def probability(self, index: int) -> ProbMap | None:
        """The map (h,w) of a frame, if it has one."""


@dataclass(frozen=True)
class Corrector:
    """The stored masks take the place of GSA-Net: they say what else stands out in each key frame."""

    clip: Clip
    networks: Networks
    store: MaskStore

    def follow(self, indices: range, masks: Masks) -> Results:
        """New results of the frames with these *indices*, in their order, which may be backwards.

        Args:
            masks: of some of these frames, by their index in the clip. They hold exactly.
        """
        options = self.networks.options
        link = partial(
            link_frames,
            options=options,
            known=lambda info: self.store.probability(indices[abs(info.index)]),  # negative before the first mask
            offset=indices.start * indices.step,
        )
        given = {indices.index(index): mask for index, mask in masks.items()}
        for result in follow_objects(FrameRange(self.clip, indices), given, self.networks, options, link=link):
            result.index = indices[result.index]
            yield result
