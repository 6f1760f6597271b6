"""A node for ComfyUI that cuts the subjects out of a video."""

import logging
import sys
from contextlib import closing
from functools import lru_cache
from typing import Any

import numpy as np
import torch
from comfy.model_management import get_torch_device, throw_exception_if_processing_interrupted
from comfy.utils import ProgressBar
from PIL import ImageColor

import gsanet
from gsanet.results.clip_warnings import with_warnings

QUALITIES = ("fast", "balanced", "best")
DEFAULT_FPS, DEFAULT_COLOR = 24.0, "#00b140"

log = logging.getLogger("gsanet")


@lru_cache(maxsize=1)
def load_segmenter(quality: str, device: str, model: str = "lite") -> gsanet.Segmenter:
    """The segmenter of the last run, so that the next run with the same settings starts at once.

    Args:
        device: of ComfyUI. The CPU replaces one that gsanet cannot use.
    """
    if device.startswith(("cuda", "mps")):
        try:
            return gsanet.Segmenter.from_pretrained(model, quality=quality, device=device)
        except gsanet.GsanetError:  # its advice would replace packages that other nodes need
            log.warning('gsanet runs on the CPU: for %s, run "%s" -m pip install timm', device, sys.executable)
    return gsanet.Segmenter.from_pretrained(model, quality=quality, device="cpu")


def masks_by_frame(masks: torch.Tensor, size: tuple[int, int]) -> dict[int, np.ndarray]:
    """Index of a frame -> its mask in *size* (H,W), resized bilinearly as in ComfyUI. Empty masks are left out."""
    batch = masks.reshape(-1, 1, *masks.shape[-2:]).float()
    resized = (torch.nn.functional.interpolate(mask[None], size, mode="bilinear")[0, 0] > 0.5 for mask in batch)
    return {index: mask.cpu().numpy() for index, mask in enumerate(resized) if mask.any()}


class RemoveVideoBackground:
    """Frames of a video in; the cut-out, its matte, the mask and the object on a color out."""

    CATEGORY = "gsanet"
    DESCRIPTION = "Finds the subjects of a video and cuts them out."
    FUNCTION = "segment"
    RETURN_TYPES = ("IMAGE", "MASK", "MASK", "IMAGE")
    RETURN_NAMES = ("cutout", "matte", "mask", "on_color")
    OUTPUT_TOOLTIPS = (
        "The object on transparency (RGBA).",
        "Opacity of the cut-out, with soft edges.",
        "The object in white, with hard edges.",
        "The object on the color (RGB), for Create Video and other nodes that refuse transparency.",
    )

    @classmethod
    def INPUT_TYPES(cls) -> dict[str, Any]:
        """Inputs as ComfyUI describes them."""
        return {
            "required": {
                "images": ("IMAGE", {"tooltip": "All frames of the video, in order."}),
                "quality": (list(QUALITIES), {"default": "balanced"}),
            },
            "optional": {
                "point": (
                    "STRING",
                    {"default": "", "tooltip": "A pixel of the object in the first frame: 320,180. Empty: automatic."},
                ),
                "object_mask": (
                    "MASK",
                    {
                        "tooltip": "The object in white: in the first frame, or one mask for each frame. Empty masks "
                        "are ignored. Load Image gives 1 - alpha: add Invert Mask for a cut-out."
                    },
                ),
                "fps": (
                    "FLOAT",
                    {"default": DEFAULT_FPS, "min": 0.01, "step": 0.01, "tooltip": "Frame rate, for times in point."},
                ),
                "color": ("STRING", {"default": DEFAULT_COLOR, "tooltip": "Background of on_color: #00b140, white."}),
                "commercial": (
                    "BOOLEAN",
                    {"default": False, "tooltip": "Use the model free. The default model is not for paid work."},
                ),
            },
        }

    def segment(
        self,
        images: torch.Tensor,
        quality: str,
        point: str = "",
        object_mask: torch.Tensor | None = None,
        fps: float = DEFAULT_FPS,
        color: str = DEFAULT_COLOR,
        commercial: bool = False,
    ) -> tuple[torch.Tensor, torch.Tensor, torch.Tensor, torch.Tensor]:
        """Segments a video.

        Args:
            images: (T,H,W,C), from 0 to 1.
            object_mask: (T,h,w) or (h,w), from 0 to 1. It is resized to the frames.

        Returns:
            The cut-out (T,H,W,4), the matte (T,H,W), the mask (T,H,W) and the object on *color* (T,H,W,3), from 0 to 1.
        """
        try:
            background = torch.tensor(ImageColor.getrgb(color.strip())[:3]) / 255
        except ValueError:
            raise gsanet.GsanetError(f"{color!r} is no color: write a name such as white, or #00b140") from None
        frames = np.stack([(image[..., :3].clamp(0, 1) * 255).round().byte().cpu().numpy() for image in images])
        count, height, width, _ = frames.shape
        cutouts, on_color = torch.empty(count, height, width, 4), torch.empty(count, height, width, 3)
        mattes, masks = torch.empty(count, height, width), torch.empty(count, height, width)
        drawn = {} if object_mask is None else masks_by_frame(object_mask, (height, width))
        segmenter = load_segmenter(quality, str(get_torch_device()), "free" if commercial else "lite")
        clip = gsanet.open_clip(frames, fps=fps)
        progress = ProgressBar(count)
        stream = segmenter.stream(clip, hint=point.strip() or None, masks=drawn)
        with closing(with_warnings(stream, clip, segmenter)) as results:
            for result in results:
                throw_exception_if_processing_interrupted()
                cutouts[result.index] = cutout = torch.from_numpy(result.cutout) / 255
                on_color[result.index] = torch.lerp(background, cutout[..., :3], cutout[..., 3:])
                mattes[result.index] = torch.from_numpy(result.matte.astype(np.float32)) / 65535
                masks[result.index] = torch.from_numpy(result.mask)
                progress.update(1)
        return cutouts, mattes, masks, on_color


NODE_CLASS_MAPPINGS = {"GsanetRemoveVideoBackground": RemoveVideoBackground}
NODE_DISPLAY_NAME_MAPPINGS = {"GsanetRemoveVideoBackground": "Remove Video Background (gsanet)"}
