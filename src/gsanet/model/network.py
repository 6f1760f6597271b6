"""The whole network: two streams with guided slots and one decoder. Also the single-stream pretraining model.

docs/method.md, sections 2 to 6. Read after ``fusion``, ``clustering``, ``aggregation`` and ``slots``.
"""

from collections.abc import Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from gsanet.model.aggregation import cosine_map
from gsanet.model.backbone import build_backbone, build_shallow_backbone
from gsanet.model.config import GSANetConfig
from gsanet.model.edges import EdgeHead
from gsanet.model.frozen_encoder import Adapter
from gsanet.model.fusion import MultiScaleFusion, StreamFusion, TopDownDecoder
from gsanet.model.input_size import SMALLEST
from gsanet.model.slots import GuidedSlots, SlotState
from gsanet.model.vote import vote, voters
from gsanet.utils.device import autocast


@dataclass
class ReferenceFeatures:
    """Features of a video's reference frames: R x C x C numbers per stream, and what they need to vote."""

    rgb: Tensor
    """(B,R,C,C)"""
    flow: Tensor
    """(B,R,C,C)"""
    tokens: Tensor | None = None
    """Tokens of DINOv2 with unit length, (B,R,h*w,K). None without a vote."""
    maps: Tensor | None = None
    """Predicted probability at each token, (B,R,h*w,1). None without a vote."""

    @property
    def tensors(self) -> list[Tensor]:
        """The fields that are not None, in order."""
        return [tensor for tensor in (self.rgb, self.flow, self.tokens, self.maps) if tensor is not None]

    def expand(self, batch: int) -> ReferenceFeatures:
        """Expands the references to *batch* target frames without copying. B must be 1."""
        return ReferenceFeatures(*(t.expand(batch, -1, -1, -1) for t in self.tensors))

    @staticmethod
    def join(parts: Sequence[ReferenceFeatures]) -> ReferenceFeatures:
        """Concatenates references of the same videos, in order."""
        return ReferenceFeatures(*(torch.cat(field, dim=1) for field in zip(*(p.tensors for p in parts), strict=True)))


@dataclass
class GSANetOutput:
    """Output of a forward pass. Sizes are relative to the network's input."""

    masks: list[Tensor]
    """Logits m1..m4 at stride 4, each (B,1,H/4,W/4). m1 is the prediction."""
    slots: dict[str, SlotState]
    """Slots per stream (``rgb``, ``flow``), at stride 16. Empty without slot attention."""
    size: tuple[int, int]
    """Input size (H,W)."""
    edges: Tensor | None = None
    """Correction of the logits at input size, (B,1,H,W). None without an edge head."""
    voted: Tensor | None = None
    """Probability after the vote of the references, (B,1,H,W). None without a vote."""

    @property
    def probability(self) -> Tensor:
        """The prediction at input size, (B,1,H,W)."""
        return self.logits.sigmoid() if self.voted is None else self.voted

    @property
    def logits(self) -> Tensor:
        """Logits of the prediction before any vote, at input size, (B,1,H,W)."""
        resized = resize_logits(self.masks[0].float(), self.size)
        return resized if self.edges is None else resized + self.edges.float()

    def float(self) -> GSANetOutput:
        """Converts all tensors to float32. Losses and thresholds need it after a forward pass under autocast."""
        slots = {name: state.float() for name, state in self.slots.items()}
        edges = None if self.edges is None else self.edges.float()
        return GSANetOutput([m.float() for m in self.masks], slots, self.size, edges, self.voted)

    def slot_maps(self, logits: bool = False) -> dict[str, Tensor]:
        """Coarse and fine slot maps by name: probabilities at stride 16, each (B,1,h,w).

        ``coarse_fg_*`` is the soft mask of the foreground slot. ``fine_fg_*`` is (cos + 1)/2 of slot 0, and
        ``fine_not_bg_*`` is 1 - (cos + 1)/2 of slot 1 (docs/method.md, section 6). There are two coarse and four fine
        maps. Ablations have fewer: no coarse maps with random slots, and none without slot attention.

        Args:
            logits: return logits for the losses. Those of the fine maps are bounded, so they are finite for cos = +-1.
        """
        maps = {}
        for name, state in self.slots.items():
            if state.coarse is not None:
                # Logit of the softmax over the slots: log p0 - log(1 - p0).
                coarse = state.coarse[:, :1] - state.coarse[:, 1:].logsumexp(1, keepdim=True)
                maps[f"coarse_fg_{name}"] = coarse if logits else coarse.sigmoid()
            for kind, probability in (("fg", (state.fine[:, 0:1] + 1) / 2), ("not_bg", (1 - state.fine[:, 1:2]) / 2)):
                maps[f"fine_{kind}_{name}"] = torch.logit(probability, eps=1e-6) if logits else probability
        return maps

    def iteration_maps(self) -> dict[str, Tensor]:
        """(cos + 1)/2 of each pixel with the slots of each iteration, by name, each (B,1,h,w). No loss uses them.

        ``iteration0_fg_*`` and ``iteration0_bg_*`` show the initial slots 0 and 1.
        """
        maps = {}
        for name, state in self.slots.items():
            for number, slots in enumerate(state.steps):
                assert state.pixels is not None
                similarity = (cosine_map(state.pixels, slots) + 1) / 2
                maps[f"iteration{number}_fg_{name}"] = similarity[:, 0:1]
                maps[f"iteration{number}_bg_{name}"] = similarity[:, 1:2]
        return maps


def resize_logits(logits: Tensor, size: Sequence[int]) -> Tensor:
    """Resizes logits to the input size: bilinear, corners aligned (docs/method.md, section 6)."""
    return F.interpolate(logits, size=tuple(size), mode="bilinear", align_corners=True)


def full_precision(tensor: Tensor) -> AbstractContextManager[object]:
    """Context that disables autocast on the device of *tensor*.

    Slots, clusters and neighbors are selected by comparison. bfloat16 has three significant digits, which would change
    the selection. These steps are a hundredth of the work.
    """
    return autocast(tensor.device, None)


class Stream(nn.Module):
    """Encoder and the four multi-scale fusions.

    Args:
        frozen_encoders: their features replace stages 3 and 4 of the backbone, and are added to the other two.
    """

    def __init__(self, config: GSANetConfig, frozen_encoders: Sequence[str] = ()) -> None:
        super().__init__()
        if frozen_encoders:
            self.backbone = build_shallow_backbone(config.backbone)
        else:
            self.backbone = build_backbone(config.backbone, config.backbone_norm_eps)
        self.adapters = nn.ModuleList(Adapter(name, config, self.backbone.channels) for name in frozen_encoders)
        self.fusion = nn.ModuleList(
            MultiScaleFusion(inputs, width, config.dilations)
            for inputs, width in zip(self.backbone.channels, config.widths, strict=True)
        )

    def forward(self, x: Tensor) -> list[Tensor]:
        """Images (B,3,H,W) -> stages 1..4, each (B,C,.,.) at strides 4/8/16/32. C is in ``config.widths``.

        The feature maps of the frozen encoders follow the four stages.
        """
        features = self._encode(x)
        return [fusion(feature) for fusion, feature in zip(self.fusion, features[:4], strict=True)] + features[4:]

    def stage4(self, x: Tensor) -> Tensor:
        """Stage-4 feature only, (B,3,H,W) -> (B,C,H/32,W/32). References need no other stage."""
        return self.fusion[3](self._encode(x)[3])

    def _encode(self, x: Tensor) -> list[Tensor]:
        stages, frozen = dict(enumerate(self.backbone(x))), []
        for adapter in self.adapters:
            assert isinstance(adapter, Adapter)
            frozen += (features := adapter.frozen(x))
            for stage, feature in adapter(x, features).items():
                stages[stage] = stages.get(stage, 0) + feature
        return [*stages.values(), *frozen]


class BaseNetwork(nn.Module):
    """What both models have in common."""

    config: GSANetConfig
    decoder: TopDownDecoder
    edges: EdgeHead | None

    def normalize(self, image: Tensor) -> Tensor:
        """Normalizes images as in the pretraining of the backbone: uint8 (...,3,H,W) -> float32."""
        return normalize(image, self.config)

    def _output(self, stages: Sequence[Tensor], slots: dict[str, SlotState], rgb: Tensor) -> GSANetOutput:
        masks, last = self.decoder(stages)
        edges = None if self.edges is None else self.edges(rgb, last, masks[0])
        return GSANetOutput(masks, slots, (rgb.shape[-2], rgb.shape[-1]), edges)


class GSANet(BaseNetwork):
    """Guided slot attention network for unsupervised video object segmentation.

    Inputs are normalized images (:meth:`normalize`). H and W are at least 64. Multiples of 32 are the most efficient.
    """

    def __init__(self, config: GSANetConfig | None = None) -> None:
        super().__init__()
        self.config = config = config or GSANetConfig()
        self.rgb = Stream(config, config.frozen_encoders)
        self.flow = Stream(config)
        if config.slot_attention:
            self.rgb_slots = GuidedSlots(config)
            self.flow_slots = GuidedSlots(config)
        self.stream_fusion = nn.ModuleList(StreamFusion(width) for width in config.widths)
        self.decoder = TopDownDecoder(config.channels, config.detail_channels)
        self.edges = _edge_head(config)

    def encode_references(self, rgb: Tensor, flow: Tensor) -> ReferenceFeatures:
        """Encodes reference frames, once per video: (B,R,3,H,W) each -> :class:`ReferenceFeatures`.

        Encoder and fusion run without gradient (docs/method.md, section 2.3); the embedding has one. Without slot
        attention, the features are empty, because no layer uses them. For the vote, the whole network predicts each
        frame, with the frame as its own reference.
        """
        batch, rgb, flow = len(rgb), rgb.flatten(0, 1), flow.flatten(0, 1)
        if self.config.vote:
            with torch.no_grad():
                stages = self.encode(rgb, flow)
            own = self.embed_references(stages[0][3], stages[1][3], len(rgb))
            if not self.training:
                own.tokens, own.maps = voters(stages[0][4], self.decode(stages, own, rgb).probability)
            return ReferenceFeatures(*(tensor.reshape(batch, -1, *tensor.shape[2:]) for tensor in own.tensors))
        if self.config.slot_attention:
            with torch.no_grad():
                rgb, flow = self.rgb.stage4(rgb), self.flow.stage4(flow)
        return self.embed_references(rgb, flow, batch)

    def embed_references(self, rgb: Tensor, flow: Tensor, batch: int) -> ReferenceFeatures:
        """Stage-4 features (batch*R,C,h,w) of both streams -> :class:`ReferenceFeatures`."""
        if not self.config.slot_attention:
            empty = rgb.new_zeros(batch, len(rgb) // batch, 0, self.config.channels)
            return ReferenceFeatures(empty, empty)
        with full_precision(rgb):
            features = (self.rgb_slots.embed_reference(rgb.float()), self.flow_slots.embed_reference(flow.float()))
        return ReferenceFeatures(*(f.view(batch, -1, *f.shape[1:]) for f in features))

    def encode(self, rgb: Tensor, flow: Tensor) -> tuple[list[Tensor], list[Tensor]]:
        """Stages 1..4 of both streams for the target frames, (B,3,H,W) each."""
        if rgb.shape != flow.shape or rgb.dim() != 4 or rgb.shape[1] != 3:
            raise ValueError(f"rgb and flow must both be (B,3,H,W); got {tuple(rgb.shape)} and {tuple(flow.shape)}")
        if min(rgb.shape[-2:]) < SMALLEST:
            raise ValueError(
                f"the network needs at least {SMALLEST}x{SMALLEST} pixels, got {rgb.shape[-2]}x{rgb.shape[-1]}"
            )
        return self.rgb(rgb), self.flow(flow)

    def decode(
        self,
        stages: tuple[list[Tensor], list[Tensor]],
        references: ReferenceFeatures,
        rgb: Tensor,
        labels: tuple[Tensor, Tensor] | None = None,
    ) -> GSANetOutput:
        """Computes the slots, fuses the streams and runs the top-down decoder. References with tokens then vote.

        Args:
            stages: of both streams, from :meth:`encode`.
            references: one set per target frame.
            rgb: target frames, (B,3,H,W).
            labels: k-means labels (B,h*w) of the stage-3 pixels of both streams. They replace the clustering, for
                comparison with other implementations.
        """
        stage3 = [stages[0][2], stages[1][2]]
        states: dict[str, SlotState] = {}
        if self.config.slot_attention:
            with full_precision(stage3[0]):
                for i, (name, slots) in enumerate(zip(("rgb", "flow"), (self.rgb_slots, self.flow_slots), strict=True)):
                    stream_labels = None if labels is None else labels[i]
                    stage3[i], states[name] = slots(stage3[i].float(), getattr(references, name), stream_labels)
        fused = []
        for k, fusion in enumerate(self.stream_fusion):
            pair = stage3 if k == 2 else [stages[0][k], stages[1][k]]
            fused.append(fusion(pair[0], pair[1]))
        output = self._output(fused, states, rgb)
        if references.tokens is not None and references.maps is not None:
            with full_precision(rgb):
                output.voted = vote(output.probability, stages[0][4].float(), references.tokens, references.maps)
        return output

    def forward(self, rgb: Tensor, flow: Tensor, references: ReferenceFeatures) -> GSANetOutput:
        """RGB and flow images of the target frames (B,3,H,W), and their references (B,R,C,C) ->
        :class:`GSANetOutput`."""
        return self.decode(self.encode(rgb, flow), references, rgb)

    def forward_groups(self, rgb: Tensor, flow: Tensor, group: int) -> GSANetOutput:
        """Forward pass for training on groups of *group* frames of one video.

        The references of each frame are the other frames of its group. Their stage-4 features are already computed, so
        references cost nothing. R = group - 1. In a group of one, the frame is its own reference.

        Args:
            rgb: (B,3,H,W). B is a multiple of *group*, and the frames of a group are adjacent.
            flow: like *rgb*.
        """
        stages = self.encode(rgb, flow)
        references = self.embed_references(stages[0][3].detach(), stages[1][3].detach(), len(rgb) // group)
        rgb_refs, flow_refs = (others_of_group(f) for f in (references.rgb, references.flow))
        return self.decode(stages, ReferenceFeatures(rgb_refs, flow_refs), rgb)


def others_of_group(features: Tensor) -> Tensor:
    """Features (G,K,...) of K frames in each of G groups -> (G*K,K-1,...): the other frames' features for each
    frame."""
    k = features.shape[1]
    if k == 1:
        return features
    index = torch.arange(k, device=features.device)
    others = (index.view(-1, 1) + index[1:].view(1, -1)) % k
    return features[:, others].flatten(0, 1)


class SaliencyNet(BaseNetwork):
    """Model of training stage 1: the RGB stream without slots and flow (docs/method.md, section 8.1)."""

    def __init__(self, config: GSANetConfig | None = None) -> None:
        super().__init__()
        self.config = config = config or GSANetConfig()
        self.rgb = Stream(config, config.frozen_encoders)
        self.decoder = TopDownDecoder(config.channels, config.detail_channels)
        self.edges = _edge_head(config)

    def forward(self, rgb: Tensor) -> GSANetOutput:
        """Images (B,3,H,W) -> four mask logits, without slots."""
        return self._output(self.rgb(rgb)[:4], {}, rgb)


def _edge_head(config: GSANetConfig) -> EdgeHead | None:
    return EdgeHead(config.widths[0], config.edge_channels) if config.edge_channels else None


def normalize(image: Tensor, config: GSANetConfig) -> Tensor:
    """Normalizes images with the configuration's mean and standard deviation: uint8 (...,3,H,W) -> float32."""
    if len({*config.mean}) == len({*config.std}) == 1:
        # With equal values for all channels, a scalar is twenty times as fast as broadcasting three values.
        return image.to(torch.float32, copy=True).sub_(255 * config.mean[0]).div_(255 * config.std[0])
    mean = torch.tensor(config.mean, device=image.device).view(3, 1, 1) * 255
    std = torch.tensor(config.std, device=image.device).view(3, 1, 1) * 255
    return (image.float() - mean) / std
