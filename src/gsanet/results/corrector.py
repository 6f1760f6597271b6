"""Follows corrected masks through stored results: for ``gsanet correct`` and for the clicks of the page."""

from contextlib import closing
from dataclasses import dataclass
from typing import Protocol

from gsanet.results.two_passes import Results
from gsanet.segment.networks.load import Networks
from gsanet.segment.options import Options
from gsanet.segment.prompts.follow import follow_objects
from gsanet.segment.prompts.user_prompts import Masks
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

        Their shots count from 0 in this order.

        Args:
            masks: of some of these frames, by their index in the clip. They hold exactly.
        """
        # Only GSA-Net needs another flow than the default one.
        networks = self.networks.with_options(online=False, flow=Options().flow, flow_weights=None)
        part, given = FrameRange(self.clip, indices), {indices.index(index): mask for index, mask in masks.items()}
        results = follow_objects(part, given, networks, stored=lambda index: self.store.probability(indices[index]))
        with closing(results):
            for result in results:
                result.index = indices[result.index]
                yield result
