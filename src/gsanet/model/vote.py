"""The vote of the references on a frame's map (docs/method.md, section 7.1). The paper has none.

A prediction often fails in single frames, and is right in the others. The tokens of DINOv2 show which cells of two
frames belong to the same part of an object. So each cell can take the predictions for this part in the references.
"""

import torch
import torch.nn.functional as F
from torch import Tensor

from gsanet.model.input_size import TOKEN_STRIDE

NEIGHBORS = 4
"""Number of the most similar tokens that a cell reads in each reference."""

TOKEN_TEMPERATURE, REFERENCE_TEMPERATURE = 0.03, 0.1
"""Of the softmax over the neighbors in a reference, and of that over the references."""

OWN_COSINE = 0.7
"""The frame's own map counts like a reference with this cosine, so references from other shots have little weight.

In DAVIS train, a cell of an object has about 0.85 with a later frame of its video, and 0.55 with other videos."""

SAME_FRAME = 0.999
"""A reference is the frame itself if all cells have a neighbor with this cosine."""


def voters(features: Tensor, probability: Tensor) -> tuple[Tensor, Tensor]:
    """What a frame needs to vote as a reference.

    Args:
        features: of DINOv2, (B,K,h,w).
        probability: the frame's own prediction, (B,1,H,W).

    Returns:
        tokens with unit length (B,1,h*w,K), and the mean probability in the cell of each (B,1,h*w,1).
    """
    cells = F.avg_pool2d(probability, TOKEN_STRIDE, ceil_mode=True)
    return _unit_tokens(features.float()), cells.flatten(2).unsqueeze(-1)


def vote(probability: Tensor, features: Tensor, tokens: Tensor, maps: Tensor) -> Tensor:
    """Averages a frame's prediction with that of its references.

    Args:
        probability: the frame's own prediction, (B,1,H,W).
        features: of DINOv2 for the frame, (B,K,h,w).
        tokens: of R references, (B,R,n,K), from :func:`voters`.
        maps: their probabilities, (B,R,n,1).

    Returns:
        the new probability, (B,1,H,W). It is unchanged if no reference is another frame.
    """
    cosines, indices = (_unit_tokens(features) @ tokens.transpose(2, 3)).topk(NEIGHBORS)  # (B,R,h*w,NEIGHBORS)
    neighbors = maps[..., 0].gather(2, indices.flatten(2)).view_as(cosines)
    votes = ((cosines / TOKEN_TEMPERATURE).softmax(-1) * neighbors).sum(-1)  # (B,R,h*w)

    best = cosines[..., 0]
    is_other = best.amin(-1, keepdim=True) < SAME_FRAME  # (B,R,1)
    odds = ((best - OWN_COSINE) / REFERENCE_TEMPERATURE).exp() * is_other
    weights = odds / (1 + odds.sum(1, keepdim=True))  # a softmax in which the frame's own map has the remaining weight
    sums = torch.stack([(weights * votes).sum(1), weights.sum(1)], dim=1).view_as(features[:, :2])
    voted, share = F.interpolate(sums, size=probability.shape[-2:], mode="bilinear").chunk(2, dim=1)
    return probability + (voted - share * probability) / 2


def _unit_tokens(features: Tensor) -> Tensor:
    """(B,K,h,w) -> (B,1,h*w,K)."""
    return F.normalize(features.flatten(2).transpose(1, 2), dim=-1).unsqueeze(1)
