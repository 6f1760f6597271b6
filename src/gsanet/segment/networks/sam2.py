"""SAM 2.1 follows the object (Ravi et al., "SAM 2: Segment Anything in Images and Videos", ICLR 2025).

It only continues masks of earlier frames. The packaged network finds the first one, and applies clicks.
"""

import logging
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import numpy as np
import torch
from transformers import AutoConfig, Sam2VideoConfig, Sam2VideoInferenceSession, Sam2VideoModel

from gsanet.model_files.packaged import SAM2_REPOSITORY
from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks.detector import Detection
from gsanet.segment.networks.image_network import normalized_input
from gsanet.segment.networks.quiet_loading import quiet_loading
from gsanet.segment.networks.tracker import (
    FULL_FRAME,
    INPUT_SIDE,
    Click,
    EncodedCrop,
    Features,
    FrameFeatures,
    Tracker,
)
from gsanet.utils.device import locks_device
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.resize import limit_size, resize

log = logging.getLogger("gsanet")

REVISION = "de431c4043854a71d8101e17995dfe596bf101a5"
"""Commit of the default model on the hub. With a fixed commit, the cache needs no request."""

_SIDE = 1024
"""Default side of the input, as in training. With 512, J is 2 points lower."""

_MULTIPLE = 32
"""The sides of the input are multiples of this."""

_MEMORY = ("maskmem_features", "maskmem_pos_enc", "object_pointer")
"""What SAM 2 reads of an earlier frame."""


def _load(kind: Any, name: str, **options: Any) -> Any:
    """``kind.from_pretrained(name, **options)``. The default model is downloaded only if the cache lacks it."""
    if name == SAM2_REPOSITORY:
        options["revision"] = REVISION
        with suppress(OSError):
            return kind.from_pretrained(name, local_files_only=True, **options)
    return kind.from_pretrained(name, **options)


class Sam2Tracker(Tracker):
    """Segments the object that earlier frames show.

    Args:
        name: model on the Hugging Face hub, or its folder.
        side: of the input, in pixels. None: :data:`_SIDE`.
        dino: segments the object if no earlier frame shows it, and applies clicks.

    Raises:
        GsanetError: there is no such model, or it cannot be downloaded.
    """

    @quiet_loading()
    def __init__(self, name: str, device: str, side: int | None, dino: Tracker) -> None:
        if device == "cpu" and side is None:
            log.warning("SAM 2 is slow on a CPU: --refine-size 512 makes it ten times as fast")
        self._device, self._dino, self.subject_weights = device, dino, dino.subject_weights
        self._side = max(1, round((side or _SIDE) / _MULTIPLE)) * _MULTIPLE
        # It warns about a setting in the published models.
        logging.getLogger("transformers.models.sam2_video.configuration_sam2_video").setLevel(logging.ERROR)
        try:
            config = _load(AutoConfig, name)
            if not isinstance(config, Sam2VideoConfig):
                raise ValueError(f"it has a model of type {config.model_type}")
            config.image_size = config.prompt_encoder_config.image_size = self._side
            config.vision_config.backbone_feature_sizes = [[self._side // stride] * 2 for stride in (4, 8, 16)]
            config.memory_attention_rope_feat_sizes = [self._side // 16] * 2
            self._model = _load(Sam2VideoModel, name, config=config).to(device).eval()
        except (OSError, ValueError, RuntimeError) as error:
            raise GsanetError(
                f"cannot load SAM 2 from {name} ({error_reason(error)}): check the name and the connection, or name a "
                "folder with the model. HF_HUB_OFFLINE=1 uses only the cache"
            ) from None

    @property
    def device(self) -> str:
        return self._device

    @locks_device
    def encode(
        self, image: ImageArray, box: CropBox, side: int = INPUT_SIDE, expected: Maps | None = None
    ) -> EncodedCrop:
        """A crop of *image* (H,W,3). Its features are computed when the first mask needs them.

        Args:
            side, expected: not used, because the network has a fixed size.
        """
        frame_size = (image.shape[0], image.shape[1])
        rows, columns = box.pixels(frame_size)
        rgb = limit_size(image[rows, columns], 2 * self._side)
        session = Sam2VideoInferenceSession(
            inference_device=self.device, inference_state_device=self.device, dtype=self._model.dtype
        )
        session.add_new_frame(torch.from_numpy(normalized_input(rgb, (self._side, self._side))))
        return EncodedCrop(box, frame_size, rgb, session)

    def describe(self, image: ImageArray, box: CropBox, side: int) -> Features:
        return self._dino.describe(image, box, side)

    def detect(self, frame: FrameFeatures) -> list[Detection]:
        return FrameFeatures(self._dino, frame.image).things

    @locks_device
    def segment(
        self, crop: EncodedCrop, mask: ProbMap, clicks: Sequence[Click] = (), memory: Sequence[Any] = ()
    ) -> ProbMap:
        """Arguments as for :meth:`Tracker.segment`. The *mask* and *clicks* only count without *memory*."""
        if memory:
            output, _ = self._run(crop, memory)
            return resize(output.pred_masks[0, 0].float().sigmoid().cpu().numpy(), mask.shape)
        own = self._dino.encode(crop.rgb, FULL_FRAME, self._side)
        return resize(self._dino.segment(own, own.take(mask), [crop.move(click) for click in clicks]), mask.shape)

    @locks_device
    def remember(self, crop: EncodedCrop, mask: ProbMap) -> Any:
        """The crop as an earlier frame of others, with the *mask* (h,w) of the object."""
        _, stored = self._run(crop, mask=mask)
        return {name: stored[name] for name in _MEMORY}

    @torch.inference_mode()
    def _run(self, crop: EncodedCrop, memory: Sequence[Any] = (), mask: ProbMap | None = None) -> tuple[Any, Any]:
        """The output for a crop, and what the session stores of it.

        Args:
            mask: of the object. None: SAM 2 finds it with the *memory*.
        """
        session = crop.features
        session.reset_tracking_data()  # keeps the features of the crop, which is frame 0
        number = session.obj_id_to_idx(1)
        frames = session.output_dict_per_obj[number]["cond_frame_outputs"]
        frames.update(enumerate(memory, start=-len(memory)))
        if mask is not None:
            resized = object_mask(resize(mask, (self._side, self._side))).astype(np.float32)
            session.add_mask_inputs(number, 0, torch.from_numpy(resized)[None, None])
            session.obj_with_new_inputs = [1]
        output = self._model(session, frame=session.get_frame(0), frame_idx=0, run_mem_encoder=mask is not None)
        return output, frames.get(0)
