"""The samples and the loss of the propagation network."""

from dataclasses import replace

import numpy as np
import pytest
import torch

from gsanet.segment.propagation.memory import STRIDE
from train_networks.propagation import samples
from train_networks.propagation.batch import Batch, augment, change_subjects, mirrored
from train_networks.propagation.loss import pixel_importance
from train_networks.propagation.network import Matcher
from train_networks.ring import Clips


@pytest.fixture(scope="module")
def batch(library):
    style = replace(samples.STYLE, photographs=0, videos=0, pans=0)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(samples, "segment_keyframe", lambda rng, tracker, frame: frame)
        patch.setattr(samples, "load_tracker", lambda files, devices: None)
        clips = [samples.render_frames(library, style, "", np.random.default_rng(seed)) for seed in range(3)]
    return Batch.of(Clips.stack(clips, "cpu"))


def colors_of_cells(batch):
    """(2,N,2,CELLS,3)"""
    cells = torch.nn.functional.avg_pool2d(batch.rgb[samples.FRAMES :].flatten(0, 1), STRIDE).permute(0, 2, 3, 1)
    columns, rows = batch.cells.flatten(0, 1).long().unbind(-1)
    return cells[torch.arange(len(cells))[:, None, None], rows, columns].unflatten(0, (2, -1))


def test_mirroring_keeps_the_remembered_cells_and_the_flow_on_their_pixels(batch):
    other = mirrored(batch)
    assert not torch.equal(other.cells, batch.cells)
    torch.testing.assert_close(colors_of_cells(other), colors_of_cells(batch))
    torch.testing.assert_close(other.flow.flip(-1) * torch.tensor([-1, 1]).view(2, 1, 1), batch.flow)
    torch.testing.assert_close(mirrored(other), batch)


def test_all_frames_of_a_clip_get_the_same_new_colors(batch):
    torch.manual_seed(0)
    flat = batch._replace(rgb=torch.tensor([0.7, 0.4, 0.2]).view(3, 1, 1).expand_as(batch.rgb))
    colors = augment(np.random.default_rng(0), flat).rgb.mean((3, 4))
    assert colors.std(0).max() < 0.002 and colors.std(1).max() > 0.02


def test_a_changed_subject_differs_only_in_the_earlier_maps(batch, monkeypatch):
    monkeypatch.setattr("train_networks.propagation.batch.CHANGES", 1)
    torch.manual_seed(0)
    changed = [change_subjects(batch) for _ in range(6)]
    assert any((own.start - batch.start).max() == 1 for own in changed)
    assert any((own.start - batch.start).min() == -1 for own in changed)
    assert max(int((own.planes != batch.planes).any((0, 1, 3, 4)).sum()) for own in changed) == 1


def test_training_finds_the_same_matches_as_inference():
    torch.manual_seed(0)
    levels = [torch.randn(2, channels, side, side) for channels, side in ((24, 8), (48, 4), (120, 2), (3, 8))]
    matcher, inputs = Matcher(), (levels, torch.randn(2, 2, 2, 192, 195), 32 * torch.rand(2, 2, 2, 192, 2))
    torch.testing.assert_close(matcher.train()(*inputs), matcher.eval()(*inputs), atol=1e-3, rtol=0)


def test_a_hole_or_a_blot_counts_more_than_an_error_of_the_outline():
    truth = torch.zeros(1, 1, 16, 16)
    truth[..., 8:] = 1
    assert pixel_importance(truth)[0, 0, 8].tolist() == [2.5] * 5 + [1] * 5 + [2.5] * 2 + [4] * 4
