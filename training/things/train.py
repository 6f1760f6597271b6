"""Trains the head that sees whole things, and exports it."""

import math
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from gsanet.runtime.onnx.session import new_session
from gsanet.runtime.precision import choose_precision
from gsanet.segment.networks.things import Kind, find_things
from gsanet.utils.files import atomic_write
from training.muon import Muon
from training.things.features import VALIDATION, Sample
from training.things.network import FEATURES, Patches, ThingsHead, coordinates

BATCH, SEEDS = 8, 20
LEARNING_RATE, WARMUP = 2e-3, 100

BACKGROUND_SEEDS = 0.12
"""Share of the seeds that lie on no thing. They learn a score of 0."""

NOISE = 0.3
"""Standard deviation of the noise in the features, which have 1. The same views come again in each epoch."""


def loss_of(head: ThingsHead, batch: Sequence[Sample]) -> Tensor:
    """The loss of views of the same size."""
    features = torch.stack([sample["features"] for sample in batch]).float()
    noise = NOISE * (torch.randn(len(batch), 1, 1, FEATURES) + torch.randn(features.shape[1:])) / 2**0.5
    with torch.autocast("cpu", enabled=choose_precision("auto", features.device) == "bfloat16"):
        patches = Patches(*(tensor.float() for tensor in head.embed(features + noise)))
    count = 1 + max(len(sample["kinds"]) for sample in batch)  # the last thing is empty: the background

    def padded(name: str, value: float) -> Tensor:
        tensors = [sample[name].float() for sample in batch]
        return torch.stack([torch.cat([x, x.new_full((count - len(x), *x.shape[1:]), value)]) for x in tensors])

    masks, kinds, prominent = padded("masks", 0) / 255, padded("kinds", 0).long(), padded("prominent", math.nan)
    valid = 1 - torch.stack([sample["ignored"] for sample in batch])[:, None] / 255
    background = (1 - masks.sum(1, keepdim=True)).clip(0)
    by_kind = torch.einsum("bkc,bkhw->bchw", F.one_hot(kinds, len(Kind)).float(), masks)
    loss = (F.cross_entropy(patches.kinds, torch.cat([by_kind, background], 1), reduction="none") * valid[:, 0]).mean()

    areas = masks.sum((2, 3)) + 1e-6
    centers = torch.einsum("bkhw,chw->bkc", masks, coordinates(*masks.shape[2:])[0]) / areas[..., None]
    errors = (patches.centers[:, None] - centers[..., None, None]).abs().sum(2)
    loss += 2 * (errors * masks).sum() / masks.sum().clip(1)

    owners, seeds = draw_seeds(masks, background * valid, kinds)
    proposals = head.propose(patches, seeds)
    rows, on_thing = torch.arange(len(batch))[:, None], (owners < count - 1).float()
    truth = masks[rows, owners]
    for logits in (proposals.first_masks, proposals.masks):
        entropy = (F.binary_cross_entropy_with_logits(logits, truth, reduction="none") * valid).mean((2, 3))
        probability = logits.sigmoid() * valid
        dice = 1 - (2 * (probability * truth).sum((2, 3)) + 1) / ((probability**2 + truth**2).sum((2, 3)) + 1)
        loss += _mean(3 * entropy + dice, on_thing)
    # A seed beside a thing may propose it well, so the score is the IoU with any thing.
    found, true = ((proposals.masks > 0) * valid).flatten(2), (masks > 0.5).flatten(2).float()
    shared = found @ true.transpose(1, 2)
    iou = (shared / (found.sum(2)[:, :, None] + true.sum(2)[:, None] - shared).clip(1)).amax(2)
    loss += F.binary_cross_entropy_with_logits(proposals.scores, iou)
    loss += 0.5 * _mean(
        F.cross_entropy(proposals.kinds.transpose(1, 2), kinds[rows, owners], reduction="none"), on_thing
    )
    target = prominent[rows, owners]
    entropy = F.binary_cross_entropy_with_logits(proposals.prominence, target.nan_to_num(), reduction="none")
    return loss + 0.5 * _mean(entropy, target.isfinite().float())


def draw_seeds(masks: Tensor, background: Tensor, kinds: Tensor) -> tuple[Tensor, Tensor]:
    """Numbers (B,S) of things, and of a patch on each. Large things, people and animals get more seeds."""
    shares = F.avg_pool2d(torch.cat([masks[:, :-1], background], 1), 2).flatten(2)
    weights = shares.sum(2).sqrt() * torch.where(kinds == Kind.OTHER, 0.5, 1)
    weights[:, -1] = BACKGROUND_SEEDS * weights[:, :-1].sum(1) + 1e-6
    owners = torch.multinomial(weights, SEEDS, replacement=True)
    inside = shares[torch.arange(len(masks))[:, None], owners] ** 4 + 1e-12
    return owners, torch.multinomial(inside.flatten(0, 1), 1).view_as(owners)


def _mean(values: Tensor, weights: Tensor) -> Tensor:
    return (values * weights).sum() / weights.sum().clip(1)


def train(head: ThingsHead, samples: Sequence[Sample], steps: int, checkpoint: Path) -> None:
    """Trains with a cosine schedule. Each step depends on its number only, so a continued run gives the same."""
    by_size = defaultdict(list)
    for sample in samples:
        by_size[sample["features"].shape].append(sample)
    optimizer, done, losses = Muon(head.parameters(), weight_decay=0.05, betas=(0.9, 0.98)), 0, []
    if checkpoint.exists():
        state = torch.load(checkpoint, weights_only=True)
        head.load_state_dict(state["head"])
        optimizer.load_state_dict(state["optimizer"])
        done = state["step"]
    for step in range(done + 1, steps + 1):
        rng = np.random.default_rng(step)
        torch.manual_seed(step)
        group = by_size[samples[int(rng.integers(len(samples)))]["features"].shape]
        optimizer.param_groups[0]["lr"] = LEARNING_RATE * min(step / WARMUP, (1 + math.cos(math.pi * step / steps)) / 2)
        loss = loss_of(head, [group[number] for number in rng.integers(len(group), size=BATCH)])
        optimizer.zero_grad()
        loss.backward()  # type: ignore[no-untyped-call]
        torch.nn.utils.clip_grad_norm_(head.parameters(), 1)
        optimizer.step()
        losses.append(loss.item())
        if step % 200 == 0 or step == steps:
            print(f"step {step}: loss {np.mean(losses[-200:]):.3f}", flush=True)
            with atomic_write(checkpoint, parents=True) as temporary:
                torch.save({"head": head.state_dict(), "optimizer": optimizer.state_dict(), "step": step}, temporary)


def export(head: ThingsHead, file: Path) -> None:
    """Writes the head as an ONNX file for features of any size."""
    height, width = (torch.export.Dim(name, min=2, max=256) for name in ("height", "width"))
    program = torch.onnx.export(
        head.eval(),
        (torch.zeros(1, 14, 26, FEATURES),),
        input_names=["features"],
        output_names=["masks", "kinds", "scores", "prominence"],
        dynamic_shapes=[{1: height, 2: width}],
        verbose=False,
    )
    assert program is not None
    for node in program.model.graph:
        node.metadata_props.clear()  # they name the paths of this machine
    with atomic_write(file, parents=True) as temporary:
        temporary.write_bytes(program.model_proto.SerializeToString())


def validate(file: Path, samples: Sequence[Sample]) -> dict[Kind, float]:
    """For each kind, the mean IoU of the things that cover 2 % of a view with the best found thing of this kind."""
    session, scores = new_session(str(file), str(file)), defaultdict(list)
    for sample in samples:
        things = find_things(session, sample["features"].float().numpy())
        for mask, kind in zip(sample["masks"].numpy() > 127, sample["kinds"].tolist(), strict=True):
            found = [thing.probability > 0.5 for thing in things if thing.kind == kind]
            if mask.mean() > 0.02:
                scores[Kind(kind)].append(max(((mask & x).sum() / (mask | x).sum() for x in found), default=0))
    return {kind: float(np.mean(values)) for kind, values in sorted(scores.items())}


def train_head(features: Path, steps: int, checkpoint: Path, file: Path) -> None:
    """Trains on a folder of *features*, exports to *file*, and prints the scores on the validation images of COCO."""
    samples = [one for own in sorted(features.glob("*-*.pt")) for one in torch.load(own, weights_only=True, mmap=True)]
    print(f"{len(samples)} views", flush=True)
    torch.manual_seed(0)
    head = ThingsHead()
    train(head, samples, steps, checkpoint)
    export(head, file)
    for kind, iou in validate(file, torch.load(features / VALIDATION, weights_only=True)).items():
        print(f"{kind.name.lower()}: IoU {100 * iou:.1f}")
