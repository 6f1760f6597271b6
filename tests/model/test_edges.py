"""Edge head: size and reach of its correction, and transfer of its weights."""

import numpy as np
import pytest
import torch

from gsanet.model.config import variant
from gsanet.model.edges import EdgeHead
from gsanet.model.network import GSANet, SaliencyNet, resize_logits
from gsanet.model_files.transfer import init_from_checkpoint


def random_image(height, width):
    return torch.rand(1, 3, height, width, generator=torch.Generator().manual_seed(0))


@pytest.mark.parametrize("size", [(64, 96), (65, 98), (67, 97)])
def test_correction_has_the_size_of_the_image(size):
    head = EdgeHead(5, 4).eval()
    torch.nn.init.normal_(head.last.weight)
    mask_size = (-(-size[0] // 4), -(-size[1] // 4))
    with torch.inference_mode():
        correction = head(random_image(*size), torch.rand(1, 5, *mask_size), torch.zeros(1, 1, *mask_size))
    assert correction.shape == (1, 1, *size) and correction.std() > 0


def test_correction_depends_on_nearby_pixels_only():
    """A wrong order in the pixel shuffle would move the correction."""
    head = EdgeHead(5, 16).eval()
    torch.nn.init.normal_(head.last.weight)
    image = random_image(64, 64)
    changed = image.clone()
    changed[..., 21, 42] += 10
    features = (torch.zeros(1, 5, 16, 16), torch.zeros(1, 1, 16, 16))
    with torch.inference_mode():
        rows, columns = np.nonzero((head(changed, *features) - head(image, *features))[0, 0].abs().numpy() > 1e-7)
    assert len(rows) and abs(rows - 21).max() <= 7 and abs(columns - 42).max() <= 7


def test_untrained_head_does_not_change_the_output():
    torch.manual_seed(0)
    old_model = GSANet(variant("lite", edge_channels=0)).eval()
    new_model = GSANet(variant("lite", edge_channels=8)).eval()
    assert init_from_checkpoint(new_model, old_model) == len([k for k in old_model.state_dict() if "batches" not in k])
    rgb, flow = random_image(64, 96), random_image(64, 96).flip(3)
    with torch.inference_mode():
        expected, output = (
            model(rgb, flow, model.encode_references(rgb[None], flow[None])) for model in (old_model, new_model)
        )
    assert output.edges is not None and not output.edges.any()
    torch.testing.assert_close(output.logits, expected.logits)


def test_head_changes_the_logits_and_is_copied_from_stage_1():
    saliency = SaliencyNet(variant("lite", edge_channels=8)).eval()
    assert saliency.edges is not None
    torch.nn.init.constant_(saliency.edges.last.bias, 3.0)
    with torch.inference_mode():
        output = saliency(random_image(64, 96))
    torch.testing.assert_close(output.logits, resize_logits(output.masks[0], (64, 96)) + 3)
    video = GSANet(variant("lite", edge_channels=8))
    init_from_checkpoint(video, saliency)
    assert video.edges is not None and video.edges.last.bias is not None
    assert (video.edges.last.bias == 3).all()
