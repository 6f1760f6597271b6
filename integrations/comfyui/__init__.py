"""A node for ComfyUI that cuts the subjects out of a video. gsanet runs as another process."""

import json
import logging
import os
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import numpy as np
import torch
from comfy.model_management import throw_exception_if_processing_interrupted
from comfy.utils import ProgressBar
from PIL import Image, ImageColor

from .command import GsanetError, find_program, run

QUALITIES = ("fast", "balanced", "best")
DEFAULT_FPS, DEFAULT_COLOR = 24.0, "#00b140"

OUTPUTS = {"cutout": 255, "matte": 65535, "masks": 255}
"""Outputs of the command, each with its largest value."""

log = logging.getLogger("gsanet")


def write_images(folder: Path, images: Iterable[tuple[int, np.ndarray]]) -> None:
    """Writes images of 8 bits into a new *folder*. Each has the index of its frame as its name."""
    folder.mkdir()
    for index, image in images:
        throw_exception_if_processing_interrupted()
        Image.fromarray(image).save(folder / f"{index:05d}.png", compress_level=1)


def read_images(folder: Path, count: int, largest: int) -> torch.Tensor:
    """The images of *count* frames, (T,H,W) or (T,H,W,C), from 0 to 1."""
    for index in range(count):
        with Image.open(folder / f"{index:05d}.png") as file:
            image = torch.from_numpy(np.asarray(file, np.float32) / largest)
        if index == 0:
            images = torch.empty(count, *image.shape)
        images[index] = image
    return images


def log_summary(file: Path) -> None:
    """Logs the notes and the warnings of a run."""
    summary = json.loads(file.read_text("utf-8"))
    for level, name in ((logging.INFO, "notes"), (logging.WARNING, "warnings")):
        for line in summary.get(name, ()):
            log.log(level, "gsanet: %s", line)


def to_uint8(image: torch.Tensor) -> np.ndarray:
    """Upscalers give values slightly outside of 0 to 1."""
    return (image.float().clamp(0, 1) * 255).round().byte().cpu().numpy()


def masks_by_frame(masks: torch.Tensor, size: tuple[int, int]) -> dict[int, np.ndarray]:
    """Index of a frame -> its mask in *size* (H,W), resized bilinearly as in ComfyUI. Empty masks are left out."""
    batch = masks.reshape(-1, 1, *masks.shape[-2:]).float()
    resized = (torch.nn.functional.interpolate(mask[None], size, mode="bilinear")[0, 0] > 0.5 for mask in batch)
    return {index: to_uint8(mask) for index, mask in enumerate(resized) if mask.any()}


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
            raise GsanetError(f"{color!r} is no color: write a name such as white, or #00b140") from None
        command = [find_program(), "segment", "frames", "--out=out", "--no-each", f"--save={','.join(OUTPUTS)}"]
        command += [f"--quality={quality}", f"--fps={fps}", f"--model={'free' if commercial else 'lite'}"]
        if point.strip():
            command.append(f"--hint={point.strip()}")
        count, height, width, _ = images.shape
        progress = ProgressBar(count)
        with tempfile.TemporaryDirectory(prefix="gsanet-comfyui-", ignore_cleanup_errors=True) as name:
            folder = Path(name)

            def poll() -> None:
                throw_exception_if_processing_interrupted()
                written = sum(file.endswith(".png") for _, _, files in os.walk(folder / "out") for file in files)
                progress.update_absolute(min(count, written // len(OUTPUTS)))

            write_images(folder / "frames", enumerate(to_uint8(image[..., :3]) for image in images))
            if object_mask is not None and (drawn := masks_by_frame(object_mask, (height, width))):
                write_images(folder / "drawn", drawn.items())
                command.append("--mask=drawn")
            run(command, folder, poll)
            results = folder / "out" / "frames"
            log_summary(results / "summary.json")
            cutouts, mattes, masks = (read_images(results / kind, count, largest) for kind, largest in OUTPUTS.items())
        on_color = torch.lerp(background, cutouts[..., :3], cutouts[..., 3:])
        return cutouts, mattes, masks, on_color


NODE_CLASS_MAPPINGS = {"GsanetRemoveVideoBackground": RemoveVideoBackground}
NODE_DISPLAY_NAME_MAPPINGS = {"GsanetRemoveVideoBackground": "Remove Video Background (gsanet)"}
