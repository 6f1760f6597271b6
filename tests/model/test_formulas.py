"""The formulas of docs/method.md in NumPy and float64, compared with the modules."""

import math
from dataclasses import replace

import numpy as np
import pytest
import torch

from gsanet.model.aggregation import FeatureAggregationTransformer, cosine_map, nearest_features
from gsanet.model.config import variant
from gsanet.model.fusion import MultiScaleFusion, StreamFusion, TopDownDecoder
from gsanet.model.network import GSANet
from gsanet.model.slots import GuidedSlots, region_features
from gsanet.model.standard_slot_attention import StandardSlotAttention

C = 8
Array = np.ndarray


def random(*shape):
    return torch.randn(*shape, dtype=torch.float64)


def randomize(module):
    """Set *module* to float64, eval mode and random values. Returns a function that gives its tensors by name."""
    module.double().eval()
    for name, tensor in module.state_dict().items():
        if tensor.is_floating_point():
            tensor.copy_(torch.rand_like(tensor) + 0.5 if "running_var" in name else torch.randn_like(tensor) * 0.4)
    return lambda name: module.state_dict()[name].numpy()


def softmax(x, axis):
    e = np.exp(x - x.max(axis, keepdims=True))
    return e / e.sum(axis, keepdims=True)


def layer_norm(x, weight, bias):
    centered = x - x.mean(-1, keepdims=True)
    return centered / np.sqrt((centered**2).mean(-1, keepdims=True) + 1e-5) * weight + bias


def batch_norm(x, w, name):
    mean, var, weight, bias = (w(f"{name}.{key}") for key in ("running_mean", "running_var", "weight", "bias"))
    shape = (-1, 1, 1)
    return (x - mean.reshape(shape)) / np.sqrt(var.reshape(shape) + 1e-5) * weight.reshape(shape) + bias.reshape(shape)


def convolve(x, weight, bias=None, dilation=1):
    """(Cin,h,w) -> (Cout,h,w), with zero padding that keeps the size."""
    _, h, w = x.shape
    margin = dilation * (weight.shape[-1] // 2)
    padded = np.pad(x, ((0, 0), (margin, margin), (margin, margin)))
    out = np.zeros((len(weight), h, w))
    for i in range(weight.shape[2]):
        for j in range(weight.shape[3]):
            patch = padded[:, i * dilation : i * dilation + h, j * dilation : j * dilation + w]
            out += np.einsum("oc,chw->ohw", weight[:, :, i, j], patch)
    return out if bias is None else out + bias.reshape(-1, 1, 1)


def cosine(a, b):
    """Cosine similarity of each row of a with each row of b."""
    return (a @ b.T) / np.linalg.norm(a, axis=1)[:, None] / np.linalg.norm(b, axis=1)[None]


def relu(x):
    return np.maximum(x, 0)


def test_multi_scale_fusion():
    module = MultiScaleFusion(5, C, (1, 2, 3))
    w, x = randomize(module), random(1, 5, 6, 7)
    p = batch_norm(convolve(x[0].numpy(), w("shortcut.0.weight")), w, "shortcut.1")
    s = convolve(x[0].numpy(), w("reduce.weight"), w("reduce.bias"))
    b1 = batch_norm(convolve(s, w("branches.0.0.weight"), dilation=1), w, "branches.0.1")
    b2 = batch_norm(convolve(s + b1, w("branches.1.0.weight"), dilation=2), w, "branches.1.1")
    b3 = batch_norm(convolve(s + b2, w("branches.2.0.weight"), dilation=3), w, "branches.2.1")
    np.testing.assert_allclose(module(x)[0].detach(), relu(p + b3), atol=1e-10)


def test_stream_fusion():
    module = StreamFusion(C)
    w, rgb, flow = randomize(module), random(1, C, 5, 6), random(1, C, 5, 6)
    u = np.concatenate((rgb[0].numpy(), flow[0].numpy()))
    inner = relu(batch_norm(convolve(u, w("residual.0.weight"), w("residual.0.bias")), w, "residual.1"))
    fused = relu(u + convolve(inner, w("residual.3.weight"), w("residual.3.bias")))
    expected = relu(batch_norm(convolve(fused, w("project.0.weight"), w("project.0.bias")), w, "project.1"))
    np.testing.assert_allclose(module(rgb, flow)[0].detach(), expected, atol=1e-10)


def upsample(x):
    """Bilinear, by a factor of 2: each new pixel is 3/4 of the nearest old pixel and 1/4 of the next one."""
    for axis in (1, 2):
        before = np.concatenate((x.take([0], axis), x.take(range(x.shape[axis] - 1), axis)), axis)
        after = np.concatenate((x.take(range(1, x.shape[axis]), axis), x.take([-1], axis)), axis)
        pair = np.stack((0.75 * x + 0.25 * before, 0.75 * x + 0.25 * after), axis + 1)
        x = pair.reshape(*x.shape[:axis], 2 * x.shape[axis], *x.shape[axis + 1 :])
    return x


@pytest.mark.parametrize("narrow", [False, True])
def test_top_down_decoder(narrow):
    """A narrow stage 1 has twice the size of the others, so only the last step resizes. Otherwise no step does."""
    module = TopDownDecoder(C, 2) if narrow else TopDownDecoder(C)
    w, enlarge = randomize(module), upsample if narrow else np.asarray
    stages = [random(1, 2, 10, 12) if narrow else random(1, C, 5, 6), *(random(1, C, 5, 6) for _ in range(3))]
    x1, x2, x3, x4 = (stage[0].numpy() for stage in stages)

    def head(k, y):
        return convolve(y, w(f"heads.{k}.weight"), w(f"heads.{k}.bias"))

    def merge(k, x, y):
        return relu(batch_norm(convolve(np.concatenate((x, x * y)), w(f"merge.{k}.0.weight")), w, f"merge.{k}.1"))

    y3 = merge(2, x3, x4)
    y2 = merge(1, x2, y3)
    y1 = merge(0, x1, upsample(convolve(y2, w("narrow.weight"), w("narrow.bias"))) if narrow else y2)
    m4 = head(3, x4)
    m3 = head(2, y3) + m4
    m2 = head(1, y2) + m3
    m1 = head(0, y1) + enlarge(m2)
    for output, expected in zip(module(stages)[0], (m1, enlarge(m2), enlarge(m3), enlarge(m4)), strict=True):
        np.testing.assert_allclose(output[0].detach(), expected, atol=1e-9)


def linear(w, name, x):
    return x @ w(f"{name}.weight").T + w(f"{name}.bias")


def transformer_block(w, name, x, heads, head_dim):
    normed = layer_norm(x, w(f"{name}.norm1.weight"), w(f"{name}.norm1.bias"))
    q, k, v = np.split(normed @ w(f"{name}.attention.qkv.weight").T, 3, axis=1)
    head_outputs = []
    for h in range(heads):
        columns = slice(h * head_dim, (h + 1) * head_dim)
        head_outputs.append(softmax(q[:, columns] @ k[:, columns].T / math.sqrt(head_dim), 1) @ v[:, columns])
    x = x + linear(w, f"{name}.attention.out", np.concatenate(head_outputs, axis=1))
    hidden = linear(w, f"{name}.mlp.0", layer_norm(x, w(f"{name}.norm2.weight"), w(f"{name}.norm2.bias")))
    gelu = hidden * 0.5 * (1 + np.vectorize(math.erf)(hidden / math.sqrt(2)))
    return x + linear(w, f"{name}.mlp.3", gelu)


def fat(w, x, groups, heads, head_dim):
    """Section 4 of docs/method.md; x (n,C), groups (m,q,C)."""
    weight = softmax(groups @ w("pool.score.weight")[0], 1)
    z = np.einsum("mq,mqc->mc", weight, groups) @ w("pool.project.weight").T
    q, k = linear(w, "global_from_local.query", z), linear(w, "global_from_local.key", x)
    v = linear(w, "global_from_local.value", x)
    z = z + linear(w, "global_from_local.out", softmax(q @ k.T / math.sqrt(x.shape[1]), 1) @ v)
    z = transformer_block(w, "global_block", z, heads, head_dim)
    q, k = linear(w, "local_from_global.query", v), linear(w, "local_from_global.key", z)
    attended = softmax(q @ k.T / math.sqrt(x.shape[1]), 1) @ linear(w, "local_from_global.value", z)
    v = transformer_block(w, "local_block", v + linear(w, "local_from_global.out", attended), heads, head_dim)
    return np.where(v > 0, v, 0.2 * v)


def test_feature_aggregation_transformer():
    module = FeatureAggregationTransformer(C, heads=2, head_dim=3, dropout=0.3)
    w, x, groups = randomize(module), random(2, 5, C), random(2, 3, 4, C)
    output = module(x, groups).detach()
    for i in range(2):
        np.testing.assert_allclose(output[i], fat(w, x[i].numpy(), groups[i].numpy(), 2, 3), atol=1e-10)


def test_standard_slot_attention():
    module = StandardSlotAttention(C)
    w, x, groups = randomize(module), random(1, 3, C), random(1, 2, 5, C)
    slots, inputs = x[0].numpy(), groups.reshape(10, C).numpy()
    inputs = layer_norm(inputs, w("norm_features.weight"), w("norm_features.bias"))
    normed = layer_norm(slots, w("norm_tokens.weight"), w("norm_tokens.bias"))
    scores = (normed @ w("query.weight").T) @ (inputs @ w("key.weight").T).T / math.sqrt(C)
    attention = softmax(scores, 0)  # over the slots
    attention = attention / (attention.sum(1, keepdims=True) + 1e-8)
    update = attention @ (inputs @ w("value.weight").T)

    gates_u = update @ w("gru.weight_ih").T + w("gru.bias_ih")
    gates_s = slots @ w("gru.weight_hh").T + w("gru.bias_hh")
    (ru, zu, nu), (rs, zs, ns) = np.split(gates_u, 3, 1), np.split(gates_s, 3, 1)
    reset, keep = 1 / (1 + np.exp(-ru - rs)), 1 / (1 + np.exp(-zu - zs))
    new = (1 - keep) * np.tanh(nu + reset * ns) + keep * slots
    hidden = relu(linear(w, "mlp.1", layer_norm(new, w("mlp.0.weight"), w("mlp.0.bias"))))
    np.testing.assert_allclose(module(x, groups)[0].detach(), new + linear(w, "mlp.3", hidden), atol=1e-10)


def test_region_features_are_softmax_weighted_sums():
    g = random(1, C, 3, 4)
    flat = g[0].flatten(1).numpy()
    np.testing.assert_allclose(region_features(g)[0], softmax(flat, 1) @ flat.T, atol=1e-12)


def test_nearest_features_by_cosine_similarity():
    slots, features = random(1, 2, C), random(1, 9, C)
    order = np.argsort(-cosine(slots[0].numpy(), features[0].numpy()), axis=1)[:, :4]
    np.testing.assert_array_equal(nearest_features(slots, features, 4)[0], features[0].numpy()[order])


def test_cosine_map():
    pixels, vectors = random(1, C, 3, 4), random(1, 5, C)
    expected = cosine(vectors[0].numpy(), pixels[0].flatten(1).T.numpy())
    np.testing.assert_allclose(cosine_map(pixels, vectors)[0].flatten(1), expected, atol=1e-12)


@pytest.mark.parametrize("pooling", ["mean", "sum"])
@pytest.mark.parametrize("knn_filter", [True, False])
def test_slot_generator_and_guided_slot_attention(pooling, knn_filter):
    config = replace(
        variant("mit_b0"), channels=C, clusters=6, neighbours=3, iterations=3, heads=2, head_dim=3,
        pooling=pooling, knn_filter=knn_filter,
    )  # fmt: skip
    module = GuidedSlots(config)
    w, x, references = randomize(module), random(1, C, 4, 5), random(1, 2, C, C)
    # Cluster 4 is empty. Without given centers, its feature is zero.
    labels = torch.tensor([[i % 6 if i % 6 != 4 else 5 for i in range(20)]])
    enriched, state = module(x, references, labels)

    def tensors(prefix):
        return lambda name: w(f"{prefix}.{name}")

    pixels = convolve(x[0].numpy(), w("squeeze.weight"), w("squeeze.bias")).reshape(C, 20)
    logits = convolve(x[0].numpy(), w("slot_masks.weight"), w("slot_masks.bias")).reshape(2, 20)
    masks = softmax(logits, 0)
    slots = masks @ pixels.T
    local = np.stack([pixels[:, labels[0].numpy() == d].sum(1) for d in range(6)])
    if pooling == "mean":
        slots = slots / masks.sum(1, keepdims=True)
        count = np.bincount(labels[0], minlength=6)[:, None]
        local = local / np.maximum(count, 1)
    np.testing.assert_allclose(state.guided[0].detach(), slots, atol=1e-10)
    aggregated = fat(tensors("generator"), local, references[0].numpy(), 2, 3)
    np.testing.assert_allclose(state.aggregated[0].detach(), aggregated, atol=1e-10)
    for _ in range(3):
        order = np.argsort(-cosine(slots, aggregated), axis=1)[:, : 3 if knn_filter else 6]
        slots = fat(tensors("attention"), slots, aggregated[order], 2, 3)
    np.testing.assert_allclose(state.refined[0].detach(), slots, atol=1e-9)
    maps = cosine(np.concatenate((aggregated, slots)), pixels.T)
    np.testing.assert_allclose(state.similarity[0].flatten(1).detach(), maps, atol=1e-10)
    np.testing.assert_allclose(state.fine[0].flatten(1).detach(), maps[-2:], atol=1e-10)
    features = np.concatenate((x[0].numpy(), maps.reshape(-1, 4, 5)))
    expected = convolve(features, w("enrich.weight"), w("enrich.bias"))
    np.testing.assert_allclose(enriched[0].detach(), expected, atol=1e-9)


def test_slot_maps_are_foreground_probabilities():
    config = variant("lite", channels=8, clusters=4, neighbours=2, head_dim=4)
    model = GSANet(config).eval()
    frame = torch.randn(1, 3, 64, 96)
    with torch.no_grad():
        references = model.encode_references(frame[:, None], frame[:, None])
        output = model(frame, frame, references)
    maps = output.slot_maps()
    for stream, state in output.slots.items():
        assert state.coarse is not None
        difference = (state.coarse[:, :1] - state.coarse[:, 1:]).sigmoid()
        torch.testing.assert_close(maps[f"coarse_fg_{stream}"], difference)
        torch.testing.assert_close(maps[f"fine_fg_{stream}"], (state.similarity[:, -2:-1] + 1) / 2)
        torch.testing.assert_close(maps[f"fine_not_bg_{stream}"], 1 - (state.similarity[:, -1:] + 1) / 2)
        steps = output.iteration_maps()
        guided = (cosine_map(state.pixels, state.guided) + 1) / 2
        torch.testing.assert_close(steps[f"iteration0_bg_{stream}"], guided[:, 1:])
        torch.testing.assert_close(steps[f"iteration3_fg_{stream}"], maps[f"fine_fg_{stream}"])
        assert not torch.equal(steps[f"iteration1_fg_{stream}"], steps[f"iteration2_fg_{stream}"])
