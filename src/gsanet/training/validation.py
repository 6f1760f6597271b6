"""Validation of a model. All processes of a run call these functions together."""

import numpy as np
import torch
from lightning_fabric import Fabric
from torch import nn

from gsanet.training.log import RunLog
from gsanet.training.parallel import all_gather
from gsanet.training.stage import Stage


def validate(fabric: Fabric, stage: Stage, model: nn.Module, step: int, log: RunLog | None) -> dict[str, float]:
    """Mean scores on the held-out data by name; empty without such data. Logs them, and an image grid."""
    if fabric.world_size > 1:  # running statistics differ between processes
        for buffer in model.buffers():
            torch.distributed.broadcast(buffer, 0)
    scores = _mean_scores(fabric, stage, model, stage.validation_parts)
    if log:
        with torch.inference_mode(), fabric.autocast():
            log.images(step, stage.image_grid(model))
        log.scores(step, scores)
    return scores


def training_score(fabric: Fabric, stage: Stage, model: nn.Module) -> float | None:
    """Score on training data, for a run without held-out data. None if the stage has no such score."""
    return _mean_scores(fabric, stage, model, stage.training_parts).get("score")


def _mean_scores(fabric: Fabric, stage: Stage, model: nn.Module, parts: int) -> dict[str, float]:
    model.eval()
    with torch.inference_mode(), fabric.autocast():
        indices = range(fabric.global_rank, parts, fabric.world_size)
        gathered = all_gather(fabric, {i: stage.validate_part(model, i) for i in indices})
    by_part = {i: result for local_results in gathered for i, result in local_results.items()}
    results = [by_part[i] for i in sorted(by_part)]
    names = dict.fromkeys(name for result in results for name in result)
    return {name: float(np.mean([result[name] for result in results if name in result])) for name in names}
