"""Segmenter: results, options and quality presets."""

import subprocess
import sys
import threading
from dataclasses import replace

import numpy as np
import pytest
from follow_network import NO_FILES

from fake_networks import SLOT_MAPS
from gsanet.model.config import VARIANTS, variant
from gsanet.runtime.precision import PRECISIONS, choose_precision
from gsanet.runtime.torch_runtime import TorchRuntime, choose_device
from gsanet.segment.engine.open_pipeline import open_pipeline
from gsanet.segment.networks.dino_tracker import DinoTracker
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tracker import Tracker
from gsanet.segment.options import Options
from gsanet.segment.presets import QUALITY, evaluation_preset
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.utils.threads import checkpoint
from gsanet.video.images.io import write_rgb
from gsanet.video.readers.memory import ArrayClip
from gsanet.video.resize import resize
from tiny import TINY

pytestmark = pytest.mark.fake_networks


def test_one_result_per_frame(gsanet_alone, short_clip):
    results = list(gsanet_alone.stream(short_clip))
    assert [result.index for result in results] == list(range(4))
    assert [round(result.time * 12) for result in results] == list(range(4))
    for result in results:
        assert result.image.shape == (64, 96, 3) and result.image.dtype == np.uint8
        assert result.probability.shape == (64, 96) and result.probability.dtype == np.float32
        assert 0 <= result.probability.min() < result.probability.max() <= 1
        np.testing.assert_array_equal(result.mask, result.probability > 0.5)
        assert result.flow.shape == (64, 96, 3)
        assert result.slots == {}
    areas = [result.mask.mean() for result in results]
    assert 0.05 < np.mean(areas) < 0.95


def test_slot_maps(segmenter, tiny_frames):
    result = next(segmenter.stream(tiny_frames[:2], slots=True))
    assert sorted(result.slots) == sorted(SLOT_MAPS)
    for values in result.slots.values():
        assert values.shape == (4, 6) and values.dtype == np.float32
        assert values.min() >= 0 and values.max() <= 1


def test_paths_arrays_and_folders_agree(segmenter, tiny_frames, tmp_path):
    frames = tiny_frames[:4]
    for index, image in enumerate(frames, start=8):
        write_rgb(tmp_path / f"f{index}.png", image)
    masks = segmenter.segment(frames)
    assert masks.shape == (4, 64, 96) and masks.dtype == np.bool_
    np.testing.assert_array_equal(masks, segmenter.segment(str(tmp_path)))
    assert [result.name for result in segmenter.stream(tmp_path)] == ["f8", "f9", "f10", "f11"]


def test_iterator_is_segmented_online(segmenter, tiny_frames):
    live = segmenter.segment(iter(tiny_frames[:6]))
    np.testing.assert_array_equal(live, segmenter.segment(tiny_frames[:6], online=True))


def test_online_masks_depend_on_the_past_only(gsanet_alone, tiny_frames):
    tiny_frames = tiny_frames[:8]
    masks = gsanet_alone.segment(tiny_frames, online=True)
    for count in (1, 5):
        np.testing.assert_array_equal(masks[:count], gsanet_alone.segment(tiny_frames[:count], online=True))
    assert (gsanet_alone.segment(tiny_frames)[:5] != gsanet_alone.segment(tiny_frames[:5])).any()


@pytest.mark.parametrize("online", [False, True])
def test_changed_image_of_a_result_has_no_effect(segmenter, tiny_frames, online):
    frames, masks = tiny_frames[:5].copy(), segmenter.segment(tiny_frames[:5], online=online)
    for result, mask in zip(segmenter.stream(frames, online=online), masks, strict=True):
        np.testing.assert_array_equal(result.mask, mask)
        result.image[:] = 255 - result.image
    np.testing.assert_array_equal(frames, tiny_frames[:5])


@pytest.mark.parametrize("shape", [(2, 481, 853), (1, 64, 96), (2, 7, 5), (2, 33, 500)])
def test_any_size_and_length(segmenter, shape):
    frames = np.random.default_rng(0).integers(0, 256, (*shape, 3), np.uint8)
    assert segmenter.segment(frames).shape == shape


def test_still_clip_has_one_mask(segmenter, tiny_frames):
    results = list(segmenter.stream(np.repeat(tiny_frames[:1], 4, axis=0)))
    for result in results:
        assert (result.flow == 255).all()
        np.testing.assert_array_equal(result.mask, results[0].mask)


def test_option_flip_makes_results_symmetric(gsanet_alone, tiny_frames):
    """With flip, a mirrored clip has mirrored probabilities."""

    def difference(flip):
        # Options that need DIS flow are off, because DIS is not symmetric.
        pairs = (
            gsanet_alone.stream(tiny_frames[:3], flip=flip, flow="none", smooth=False, clean=False),
            gsanet_alone.stream(tiny_frames[:3, :, ::-1], flip=flip, flow="none", smooth=False, clean=False),
        )
        return max(
            float(np.abs(first.probability - second.probability[:, ::-1]).max())
            for first, second in zip(*pairs, strict=True)
        )

    assert difference(flip=True) < 1e-4 < difference(flip=False)


def test_single_image_has_one_view(gsanet_alone, tiny_frames):
    """An image has no motion, so another flow method or direction would repeat the same view."""
    options = Options(flow="dis+dis-fast", flow_directions="both")
    views = [
        len(open_pipeline(Networks.of(gsanet_alone.runtime, options), ArrayClip(tiny_frames[:count])).views)
        for count in (1, 2)
    ]
    assert views == [1, 3]
    (first,), (second,) = (
        gsanet_alone.stream(tiny_frames[:1]),
        Segmenter(gsanet_alone.runtime, options).stream(tiny_frames[:1]),
    )
    np.testing.assert_array_equal(first.probability, second.probability)


def test_views_are_averaged(gsanet_alone, tiny_frames):
    def probability(**options):
        results = gsanet_alone.stream(tiny_frames[:3], smooth=False, clean=False, **options)
        return np.stack([result.low_res_probability for result in results])

    averaged = probability(scales=(1.0, 1.5))
    single = [probability(size=size) for size in (96, 144)]
    single[0] = np.stack([resize(item, single[1].shape[1:]) for item in single[0]])
    np.testing.assert_allclose(averaged, (single[0] + single[1]) / 2, atol=1e-6)
    assert (averaged != single[1]).any()
    assert (probability(size=144, flow_directions="both") != single[1]).any()


def test_invalid_options(segmenter, tiny_frames, tmp_path):
    for options, message in (
        ({"size": 10}, "greater than or equal to 64"),
        ({"flow": "raftt"}, "unknown flow 'raftt'"),
        ({"batch": 0}, "batch must be at least 1"),
        ({"fliip": True}, "fliip is not a setting; did you mean flip"),
        ({"scales": ()}, "scales"),
        ({"flow_directions": "backward"}, "flow_directions should be 'forward' or 'both', got 'backward'"),
        ({"flow_size": 8}, "flow_size should be greater than or equal to 64, got 8"),
        ({"flip": 1}, "flip should be a valid boolean, got 1"),
        ({"scales": (1.0, -2)}, r"scales\[1\] should be greater than 0, got -2"),
        ({"online": True, "flow_directions": "both"}, "only the past"),
    ):
        # The call raises, not the first frame.
        with pytest.raises(GsanetError, match=message):
            segmenter.stream(tiny_frames, **options)
    with pytest.raises(GsanetError, match="no such file or folder"):
        segmenter.stream(tmp_path / "none.mp4")
    # Scales that give the same size are one view.
    assert len(Options(scales=(1.0, 1.01)).views(64, 96, segmenter.runtime.config)) == 1


def test_device_and_precision():
    cpu = choose_device("cpu")
    assert [choose_precision(name, cpu) for name in PRECISIONS[1:]] == ["float32", "bfloat16"]
    assert choose_precision("auto", cpu) in PRECISIONS[1:]
    with pytest.raises(GsanetError, match="unknown precision 'half'"):
        choose_precision("half", cpu)
    for name in ("quantum", "cuda:99"):
        with pytest.raises(GsanetError, match=f"device '{name}' cannot be used"):
            choose_device(name)


def test_bfloat16_stays_near_float32(tiny_model, tiny_frames):
    exact, quick = (Segmenter(tiny_model, precision=name).segment(tiny_frames[:4]) for name in ("float32", "bfloat16"))
    assert (exact == quick).mean() > 0.9


@pytest.mark.process
def test_import_does_not_load_torch():
    script = (
        "import sys, gsanet; assert 'numpy' not in sys.modules; gsanet.Segmenter; assert 'torch' not in sys.modules"
    )
    subprocess.run([sys.executable, "-c", script], check=True)
    import gsanet

    assert gsanet.Segmenter is Segmenter
    with pytest.raises(AttributeError, match="attribute Segmentr"):
        gsanet.Segmentr  # noqa: B018


def test_quality_plain_gives_the_output_of_the_network(tiny_model, tiny_frames, set_torch_threads):
    set_torch_threads(1)  # several threads would finish the frames in any order
    segmenter = Segmenter(tiny_model, quality="plain", device="cpu", precision="float32")
    assert isinstance(segmenter.runtime, TorchRuntime)
    outputs = []
    segmenter.runtime.model.register_forward_hook(
        lambda _module, _inputs, output: outputs.append(output.logits.sigmoid()[0, 0].numpy())
    )
    results = list(segmenter.stream(tiny_frames[:4], batch=1))
    assert [output.shape for output in outputs] == [(64, 96)] * 4
    for result, output in zip(results, outputs, strict=True):
        np.testing.assert_array_equal(result.mask, output > 0.5)
    assert not getattr(segmenter.options, "clean", False)
    assert evaluation_preset(variant("mit_b2")) == "plain"
    assert evaluation_preset(variant("lite"), "mine.safetensors") == "plain"
    assert evaluation_preset(variant("lite")) == "balanced"


@pytest.mark.fake_networks(False)
def test_quality_presets_and_single_options(tiny_model, tiny_runtime):
    views = {q: Segmenter(tiny_runtime, quality=q).options.views(360, 640, VARIANTS["lite"]) for q in QUALITY}
    assert {q: len(v) for q, v in views.items()} == {"fast": 1, "balanced": 1, "best": 1, "plain": 1}
    sizes = {"fast": (224, 384), "balanced": (224, 384), "best": (224, 384), "plain": (256, 448)}
    assert {q: v[0].size for q, v in views.items()} == sizes
    assert Segmenter(tiny_runtime).options == Segmenter(tiny_runtime, quality="balanced").options
    assert Segmenter(tiny_runtime, quality="best", flip=True).options.flip
    sized = Segmenter(tiny_runtime, size=640, scales=(1, 0.625), flow_directions="both").options
    assert [view.size for view in sized.views(360, 640, VARIANTS["lite"])] == [(352, 640)] * 2 + [(224, 384)] * 2
    # A given size replaces that of the preset. Scaled views keep a minimum size.
    assert Segmenter(tiny_runtime, quality="fast", size=448).options.views(360, 640, tiny_model.config)[0].size == (
        256,
        448,
    )
    assert Segmenter(tiny_runtime, quality="fast").options.views(64, 64, replace(TINY, size=64))[0].size == (64, 64)
    # Without later frames or without flow, there is one direction instead of an error.
    both = Segmenter(tiny_runtime, flow_directions="both").options
    assert both.change({"online": True}).flow_directions == "forward"
    assert both.change({"flow": "none"}).flow_directions == "forward"
    with pytest.raises(GsanetError, match="unknown quality 'great': choose one of fast, balanced, best"):
        Segmenter(tiny_runtime, quality="great")


def test_path_as_an_option(tmp_path):
    assert Options(flow=tmp_path).flow == str(tmp_path)
    assert Options().change({"flow": tmp_path}).flow == str(tmp_path)


@pytest.mark.parametrize(("options", "side"), [({}, 256), ({"refine_size": 126}, 126)])
def test_refine_size_is_the_input_of_the_tracker(tiny_runtime, tiny_frames, monkeypatch, options, side):
    pixels = []

    class Network(DinoTracker):
        predict = Tracker.predict

        def features(self, rgb, merged):
            pixels.append(rgb.shape[0] * rgb.shape[1])
            return np.zeros((rgb.shape[0] // 14, rgb.shape[1] // 14, 2), np.float32)

        def segment(self, crop, mask, clicks=(), memory=()):
            return mask

    monkeypatch.setattr("gsanet.segment.networks.load.DinoTracker", Network)
    network = Network(None, None, NO_FILES)
    monkeypatch.setattr("gsanet.segment.networks.load.load_tracker", lambda *_: network)
    Segmenter(tiny_runtime, size=256, refine="lite", **options).segment(tiny_frames[:2])
    np.testing.assert_allclose(pixels, side**2, rtol=0.2)


def test_a_stream_reports_each_frame(segmenter, short_clip):
    reports = []
    assert len([*segmenter.stream(short_clip, progress=lambda *own: reports.append(own))]) == 4
    assert [*dict.fromkeys(reports)] == [(done, 4) for done in range(5)]


def test_progress_cancels_a_stream_before_its_first_frame(segmenter, short_clip, monkeypatch):
    has_begun, threads = threading.Event(), {*threading.enumerate()}

    def look_ahead_forever(*arguments, **options):
        has_begun.set()
        while True:
            checkpoint()

    def cancel(done, total):
        if has_begun.is_set():
            raise LookupError(f"{done} of {total}")

    monkeypatch.setattr("gsanet.segment.engine.shot.Shot.step", look_ahead_forever)
    with pytest.raises(LookupError, match="0 of 4"):
        next(segmenter.stream(short_clip, progress=cancel))
    assert {*threading.enumerate()} <= threads
