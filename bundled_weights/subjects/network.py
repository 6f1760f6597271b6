"""The decoder of the second network with a further input: the evidence of what belongs to the subjects."""

from pathlib import Path

import onnx_ir as ir
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from gsanet.model.mask_refiner import MaskRefiner, Memory, RefinerOutput, last_block, patch_masks
from gsanet.runtime.onnx.export_refiner import decoder_inputs, store_in_8_bits
from gsanet.runtime.onnx.metadata import EVIDENCE_INPUT, PROBABILITY, REFINER_INPUTS
from gsanet.runtime.onnx.trace import export_module
from gsanet.segment.motion.evidence_maps import EvidenceMaps
from gsanet.utils.files import atomic_write
from gsanet.weights.average import interpolate_weights

MAPS = len(EvidenceMaps._fields)

_SHARPNESS = 12.0
"""Factor of the cosine similarity of two patches before the softmax."""

_GAIN = 4.0
"""Factor of the evidence. Its few values have to count beside hundreds of features."""


class SubjectDecoder(nn.Module):
    """Takes the layers of a trained *decoder*, without its encoder. Before training, it gives the same masks."""

    def __init__(self, decoder: MaskRefiner) -> None:
        super().__init__()
        del decoder.backbone
        self.decoder = decoder
        self.hidden = nn.Linear(6 * MAPS, 96)
        self.embed = nn.Linear(96, decoder.config.channels, bias=False)
        nn.init.zeros_(self.embed.weight)

    def segment(
        self, rgb: Tensor, mask: Tensor, features: Tensor, evidence: Tensor, memory: Memory | None
    ) -> RefinerOutput:
        """Segments *rgb* (B,H,W,3), with a soft *mask* (B,H,W), *features* (B,n,2C) and *evidence* (B,5,H,W)."""
        inputs = self.decoder.normalize(torch.cat([rgb.float(), 255 * mask[..., None]], -1).permute(0, 3, 1, 2))
        embedding = self._embed(evidence, last_block(features))
        return self.decoder.segment(inputs, features, memory=memory, embedding=embedding)

    def forward(
        self,
        rgb: Tensor,
        mask: Tensor,
        clicks: Tensor,
        features: Tensor,
        memory: Tensor,
        masks: Tensor,
        evidence: Tensor,
    ) -> tuple[Tensor, Tensor]:
        """Like :class:`gsanet.runtime.torch_refiner.MaskDecoder`, with *evidence*. Subjects have no *clicks*."""
        output = self.segment(rgb, mask, features.flatten(1, 2), evidence, Memory(memory, masks))
        return output.logits.sigmoid()[:, 0], output.scores.sigmoid()

    @torch.no_grad()
    def average_with(self, decoder: MaskRefiner, share: float) -> None:
        """Keeps this *share* of the changes since the initial *decoder*."""
        interpolate_weights(self.decoder, decoder, share)
        self.embed.weight.mul_(share)

    def _embed(self, evidence: Tensor, features: Tensor) -> Tensor:
        """Each patch gets its own evidence, that of similar patches, and that of the crop.

        Similar patches mostly show the same thing, which is then kept or dropped as a whole.
        """
        quarters, keys = patch_masks(evidence), F.normalize(features, dim=-1)
        own = torch.unflatten(quarters, 2, (MAPS, 4)).mean(3)
        similar = (_SHARPNESS * keys @ keys.transpose(1, 2)).softmax(-1) @ own
        values = torch.cat([quarters, similar, own - own.mean(1, keepdim=True)], dim=-1)
        return _GAIN * self.embed(F.gelu(self.hidden(_GAIN * values)))


def export(network: SubjectDecoder, file: Path) -> None:
    """Writes an ONNX file for crops and memories of any size."""
    example, sizes = decoder_inputs(network.decoder)
    rgb, axes = example[0], sizes[0]
    example += (torch.zeros(1, MAPS, *rgb.shape[1:3]),)
    sizes += ({2: axes[1], 3: axes[2]},)
    traced = export_module(network.eval(), example, sizes, (*REFINER_INPUTS, EVIDENCE_INPUT), [PROBABILITY, "scores"])
    store_in_8_bits(traced.graph)
    with atomic_write(file, parents=True) as temporary:
        ir.save(traced, temporary)
