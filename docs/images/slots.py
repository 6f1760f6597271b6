"""Draws how the two slots of each stream change from iteration to iteration, on the sample clip.

python docs/images/slots.py [MODEL]
"""

import sys

import cv2
import torch
from panels import save_rows
from PIL import Image
from torch import Tensor

import gsanet
from gsanet.model.aggregation import cosine_map
from gsanet.model.slots import GuidedSlots

FRAME = 32
HEIGHT = 124


class SlotRecorder:
    """Records the slots of one stream in each frame that the *module* predicts."""

    def __init__(self, module: GuidedSlots) -> None:
        self.frames: list[list[Tensor]] = []
        """The cosine (S,h,w) of each pixel with the guided slots, and with those after each iteration."""
        self._slots: list[Tensor] = []
        module.attention.register_forward_pre_hook(lambda _, inputs: self._slots.append(inputs[0]))
        module.register_forward_hook(self._finish_frame)

    def _finish_frame(self, module: GuidedSlots, inputs: tuple, outputs: tuple) -> None:
        pixels, refined = module.squeeze(inputs[0]), outputs[1].refined
        self.frames.append([cosine_map(pixels, slots)[0] for slots in (*self._slots, refined)])
        self._slots.clear()


def heat_map(cosine: Tensor, size: tuple[int, int]) -> Image.Image:
    """A map (h,w) with a *size* (W,H). All maps share one scale, from purple at -1 to yellow at 1."""
    colors = cv2.applyColorMap(cv2.convertScaleAbs(cosine.numpy(), alpha=127.5, beta=127.5), cv2.COLORMAP_VIRIDIS)
    return Image.fromarray(colors[..., ::-1]).resize(size, Image.Resampling.NEAREST)


def main(model: str = "lite") -> None:
    """Writes slots.webp, with a row for each stream and slot."""
    torch.set_num_threads(1)  # several threads would record their frames in any order
    segmenter = gsanet.Segmenter.from_pretrained(model, quality="plain", runtime="torch", device="cpu")
    network = segmenter.runtime.model
    recorders = {"RGB": SlotRecorder(network.rgb_slots), "flow": SlotRecorder(network.flow_slots)}
    result = next(result for result in segmenter.stream(gsanet.sample_clip()) if result.index == FRAME)
    frame, rows = Image.fromarray(result.image), []
    for stream, image in (("RGB", frame), ("flow", Image.fromarray(result.flow).resize(frame.size))):
        for slot, name in enumerate(("foreground", "background")):
            row = {f"{stream}: {name} slot": image}
            for iteration, cosines in enumerate(recorders[stream].frames[FRAME]):
                row[f"iteration {iteration}" if iteration else "guided"] = heat_map(cosines[slot], frame.size)
            rows.append(row)
    save_rows("slots.webp", HEIGHT, *rows)
    for stream, recorder in recorders.items():
        guided, *_, refined = recorder.frames[FRAME]
        changed, saturated = guided.argmax(0) != refined.argmax(0), refined[0].abs() > 0.9
        print(f"{stream}: {changed.sum()} of {changed.numel()} pixels change their nearest slot.", end=" ")
        print(f"{saturated.float().mean():.0%} have a cosine beyond ±0.9 with the foreground slot.")


if __name__ == "__main__":
    main(*sys.argv[1:])
