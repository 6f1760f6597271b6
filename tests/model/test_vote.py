"""The vote of the references (docs/method.md, section 7.1)."""

import numpy as np
import pytest
import torch

from gsanet.model.config import GSANetConfig
from gsanet.model.vote import vote, voters


def softmax(values):
    powers = np.exp(values - values.max())
    return powers / powers.sum()


def frame(seed):
    """Features (1,5,3,4) and a probability (1,1,48,64)."""
    generator = torch.Generator().manual_seed(seed)
    return torch.randn(1, 5, 3, 4, generator=generator), torch.rand(1, 1, 48, 64, generator=generator) ** seed


def references(*frames):
    return [torch.cat(field, dim=1) for field in zip(*(voters(*own) for own in frames), strict=True)]


def test_the_vote_follows_its_formula():
    features, probability = frame(1)
    tokens, maps = references(frame(2), frame(3), frame(4))
    expected = []
    for cell in features[0].flatten(1).T.numpy():
        cosines = tokens[0].numpy() @ (cell / np.linalg.norm(cell))
        nearest = np.argsort(-cosines)[:, :4]
        votes = [softmax(cosines[r, own] / 0.03) @ maps[0, r, own, 0].numpy() for r, own in enumerate(nearest)]
        own, *weights = softmax(np.array([0.7, *cosines.max(1)]) / 0.1)
        expected.append([own, np.dot(weights, votes)])
    cells = torch.tensor(expected, dtype=torch.float32).T.reshape(1, 2, 3, 4)
    own, voted = torch.nn.functional.interpolate(cells, (48, 64), mode="bilinear").split(1, dim=1)
    torch.testing.assert_close(vote(probability, features, tokens, maps), (probability + own * probability + voted) / 2)


def test_a_reference_that_shows_something_else_changes_little():
    features, probability = frame(1)
    features[:, 0], other = 0, torch.zeros_like(features)
    other[:, 0] = 1
    result = vote(probability, features, *references((other, 1 - probability)))
    assert (result - probability).abs().max() < 0.01


def test_the_frame_itself_has_no_vote():
    features, probability = own = frame(1)
    assert torch.equal(vote(probability, features, *references(own)), probability)
    with_own, without = (vote(probability, features, *references(*frames)) for frames in ([own, frame(2)], [frame(2)]))
    torch.testing.assert_close(with_own, without)


def test_an_object_that_one_frame_misses_returns_at_its_new_place():
    features, found = torch.zeros(1, 2, 4, 8), torch.zeros(1, 1, 64, 128)
    features[:, 0], features[:, :, :, :2], found[..., :32] = 1, torch.tensor([0.0, 1]).view(1, 2, 1, 1), 1
    moved = features.roll(4, -1) + 0.1
    result = vote(torch.full_like(found, 0.2), moved, *references((features, found)))
    assert (result[..., 72:88] > 0.5).all() and (result[..., :56] < 0.2).all()


def test_the_vote_needs_dinov2():
    with pytest.raises(Exception, match="vote needs a DINOv2"):
        GSANetConfig(vote=True, frozen_encoders=("hiera-small",))
