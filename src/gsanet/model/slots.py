"""Slot generator and guided slot attention of one stream (docs/method.md, sections 3 and 5)."""

from dataclasses import dataclass

import torch
from torch import Tensor, nn

from gsanet.model.aggregation import FeatureAggregationTransformer, cosine_map, nearest_features
from gsanet.model.clustering import kmeans, pool_clusters
from gsanet.model.config import GSANetConfig
from gsanet.model.standard_slot_attention import StandardSlotAttention


@dataclass
class SlotState:
    """Results of the slot generator and the slot attention of one stream."""

    coarse: Tensor | None
    """Logits of the soft slot masks before their softmax, (B,S,h,w). None with random slots."""
    guided: Tensor
    """Initial slots, guided or random, (B,S,C)."""
    aggregated: Tensor
    """P_A: local features after the first FAT, (B,D,C)."""
    refined: Tensor
    """Slots after guided slot attention, (B,S,C)."""
    similarity: Tensor
    """Cosine of each pixel with the D features and the S refined slots, (B,D+S,h,w)."""
    pixels: Tensor | None = None
    """X_L, (B,C,h,w)."""
    steps: tuple[Tensor, ...] = ()
    """The initial slots, and those after each iteration, (B,S,C) each."""

    def float(self) -> SlotState:
        coarse, pixels = (None if t is None else t.float() for t in (self.coarse, self.pixels))
        guided, aggregated, refined, similarity = (
            t.float() for t in (self.guided, self.aggregated, self.refined, self.similarity)
        )
        return SlotState(coarse, guided, aggregated, refined, similarity, pixels, tuple(t.float() for t in self.steps))

    @property
    def fine(self) -> Tensor:
        """Cosine of each pixel with the refined slots, (B,S,h,w)."""
        return self.similarity[:, -self.refined.shape[1] :]


def region_features(squeezed: Tensor) -> Tensor:
    """Global extractor: each channel is a soft region with one feature (docs/method.md, section 3).

    Embedded stage-4 feature G of the references (B,C,h,w) -> (B,C regions,C).
    """
    pixels = squeezed.flatten(2)
    return pixels.softmax(-1) @ pixels.transpose(1, 2)


class GuidedSlots(nn.Module):
    """Slot generator, guided slot attention and the enriched stage-3 feature of one stream.

    docs/method.md, sections 3, 5 and the first step of 6.
    """

    def __init__(self, config: GSANetConfig) -> None:
        super().__init__()
        self.config = config
        self.squeeze = nn.Conv2d(config.channels, config.channels, 1)
        if config.slot_init == "guided":
            self.slot_masks = nn.Conv2d(config.channels, config.slots, 1)
        else:
            # Each slot has its own Gaussian, so that slot 0 can learn to be the foreground.
            self.slot_mean = nn.Parameter(nn.init.xavier_uniform_(torch.empty(config.slots, config.channels)))
            self.slot_log_std = nn.Parameter(nn.init.xavier_uniform_(torch.empty(config.slots, config.channels)))
        # Feature aggregation transformers of the slot generator and of the slot attention.
        self.generator = _feature_aggregation_transformer(config)
        self.attention = _feature_aggregation_transformer(config)
        self.enrich = nn.Conv2d(config.channels + config.clusters + config.slots, config.channels, 1)

    def embed_reference(self, stage4: Tensor) -> Tensor:
        """Stage-4 feature of a reference (B,C,h,w) -> its global features (B,C,C)."""
        return region_features(self.squeeze(stage4))

    def forward(self, x: Tensor, references: Tensor, labels: Tensor | None = None) -> tuple[Tensor, SlotState]:
        """Computes the slots, and enriches the stage-3 feature with their similarity maps.

        Args:
            x: stage-3 feature X, (B,C,h,w).
            references: global features of R reference frames, (B,R,C,C).
            labels: cluster labels of the pixels, (B,h*w). They replace k-means, for comparison with other
                implementations.

        Returns:
            new stage-3 feature, (B,C,h,w), and all intermediate results.
        """
        config = self.config
        fat1, fat2 = self.generator, self.attention
        squeezed = self.squeeze(x)  # X_L
        pixels = squeezed.flatten(2).transpose(1, 2)
        if labels is None:
            labels, centers = kmeans(pixels.detach(), config.clusters, config.kmeans_iterations)
        else:
            centers = pixels.new_zeros(len(pixels), config.clusters, config.channels)

        coarse, guided = self._guide(x, pixels) if config.slot_init == "guided" else (None, self._draw(len(x)))
        local = pool_clusters(pixels, labels, centers, config.pooling)
        aggregated = fat1(local, references)

        slots, steps = guided, [guided]
        for _ in range(config.iterations):
            if config.knn_filter:
                groups = nearest_features(slots, aggregated, config.neighbours)
            else:
                groups = aggregated.unsqueeze(1).expand(-1, config.slots, -1, -1)
            slots = fat2(slots, groups)
            steps.append(slots)

        similarity = cosine_map(squeezed, torch.cat((aggregated, slots), dim=1))
        enriched = self.enrich(torch.cat((x, similarity), dim=1))
        return enriched, SlotState(coarse, guided, aggregated, slots, similarity, squeezed, tuple(steps))

    def _guide(self, x: Tensor, pixels: Tensor) -> tuple[Tensor, Tensor]:
        """Guided slots: x (B,C,h,w), pixels (B,h*w,C) -> mask logits (B,S,h,w) and slots (B,S,C)."""
        coarse: Tensor = self.slot_masks(x)
        masks = coarse.softmax(1).flatten(2)
        guided = masks @ pixels
        if self.config.pooling == "mean":
            guided = guided / masks.sum(-1, keepdim=True).clamp(min=torch.finfo(masks.dtype).tiny)
        return coarse, guided

    def _draw(self, batch: int) -> Tensor:
        """Random slots (B,S,C): sampled in training. In eval mode they are the mean, so results are reproducible."""
        slots = self.slot_mean.expand(batch, -1, -1)
        if self.training:
            slots = slots + self.slot_log_std.exp() * torch.randn_like(slots)
        return slots


def _feature_aggregation_transformer(config: GSANetConfig) -> FeatureAggregationTransformer | StandardSlotAttention:
    """Creates a FAT, or the standard slot attention for the ablation."""
    if config.aggregation == "standard":
        return StandardSlotAttention(config.channels)
    return FeatureAggregationTransformer(config.channels, config.heads, config.head_dim, config.dropout)
