"""Optical flow for the network."""

import numpy as np
import pytest

from gsanet.flow import flow_to_picture
from gsanet.flow.dis import DISFlow
from gsanet.flow.flo_files import write_vectors
from gsanet.flow.sequence import sequence_flow
from gsanet.segment.motion.flow_source import available_flow, open_flow_source
from gsanet.segment.motion.inputs import flow_input_image
from gsanet.segment.motion.neighbors import with_neighbors
from gsanet.segment.options import FlowKey, InputView, Options
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.video import ArrayClip
from gsanet.video.images.io import write_rgb
from tiny import TINY


def textured(frames=5):
    """A texture that moves right by two pixels a frame, (T,64,96,3)."""
    wide = np.random.default_rng(1).integers(0, 256, (16, 40, 3), np.uint8).repeat(4, 0).repeat(4, 1)
    return np.stack([wide[:, 32 - 2 * t : 128 - 2 * t] for t in range(frames)])


def flows(clip, options, direction="forward"):
    flow_source = open_flow_source(options, clip)
    method = options.methods[0] if options.methods else ""
    return [
        flow_source(window, FlowKey(direction, method))
        for window in with_neighbors(clip, flow_source.lookahead, flow_source.size)
    ]


def test_forward_flow_equals_gsanet_flow():
    clip = ArrayClip(textured())
    actual = flows(clip, Options(flow="dis"))
    expected = list(sequence_flow(frame.image for frame in clip))
    assert len(actual) == len(expected) == 5
    for first, second in zip(actual, expected, strict=True):
        np.testing.assert_array_equal(first, second)
    assert np.median(actual[2][16:48, 16:64, 0]) == pytest.approx(2, abs=0.3)


def test_backward_flow_has_the_direction_of_the_motion():
    clip = ArrayClip(textured())
    images = [frame.image for frame in clip]
    backward = flows(clip, Options(flow="dis"), "backward")
    np.testing.assert_array_equal(backward[2], -DISFlow()(images[2], images[1]))
    assert np.median(backward[2][16:48, 16:64, 0]) == pytest.approx(2, abs=0.3)
    # The first frame has no previous frame and uses its forward flow.
    np.testing.assert_array_equal(backward[0], flows(clip, Options(flow="dis"))[0])


def test_several_flow_methods():
    options = Options(flow="dis+dis-fast", flow_directions="both", flip=True)
    views = options.views(64, 96, TINY)
    keys = [FlowKey("forward", "dis"), FlowKey("backward", "dis"), FlowKey("forward", "dis-fast")]
    assert [view.flow_key for view in views] == [key for key in keys for _ in range(2)]
    flow_source = open_flow_source(options, ArrayClip(textured()))
    for window in with_neighbors(ArrayClip(textured(2)), flow_source.lookahead, flow_source.size):
        if window.next is not None:
            np.testing.assert_array_equal(flow_source(window, keys[2]), DISFlow("fast")(window.current, window.next))
    assert Options(flow="dis+dis", online=True).views(64, 96, TINY) == [
        InputView((64, 96), FlowKey("backward", "dis"), False)
    ]
    with pytest.raises(GsanetError, match=r"unknown flow 'dis\+horn': choose dis, .* several of them with \+ between"):
        open_flow_source(Options(flow="dis+horn"), ArrayClip(textured()))
    with pytest.raises(GsanetError, match="flow by dis takes no weights"):
        Options(flow="dis+dis-fast", flow_weights="flownet.pkl")


def test_frames_are_linked_by_the_first_method():
    clip = ArrayClip(textured(2))
    options = Options(flow="dis-fast+dis")
    flow_source = open_flow_source(options, clip)
    window = next(iter(with_neighbors(clip, flow_source.lookahead, flow_source.size)))
    flows = {view.flow_key: flow_source(window, view.flow_key) for view in options.views(64, 96, TINY)}
    forward, backward = available_flow(window, flows, flow_source)
    assert forward is flows[FlowKey("forward", "dis-fast")]
    assert backward is None


def test_online_flow_reads_no_later_frames():
    frames = textured()
    read = []

    class RecordingClip(ArrayClip):
        def __iter__(self):
            for frame in super().__iter__():
                read.append(frame.index)
                yield frame

    clip = RecordingClip(frames)
    flow_source = open_flow_source(Options(flow="dis", online=True), clip)
    for window in with_neighbors(clip, flow_source.lookahead, flow_source.size):
        assert read[-1] == window.info.index
        flow = flow_source(window, FlowKey("backward", "dis"))
        assert (not flow.any()) == (window.info.index == 0)


@pytest.mark.parametrize("frames", [textured(1), np.repeat(textured(1), 4, axis=0)])
def test_still_frames_have_blank_flow(frames):
    for flow in flows(ArrayClip(frames), Options()):
        assert (flow_input_image(flow, (64, 96), True, False) == 255).all()


def test_no_flow_is_blank():
    for flow in flows(ArrayClip(textured()), Options(flow="none")):
        assert (flow_input_image(flow, (32, 64), True, False) == 255).all()


def test_gaps_between_frames_are_no_motion():
    clip = ArrayClip(textured(9))
    neighbors = {w.info.index: (w.previous, w.next) for w in with_neighbors(clip.frames_at([0, 1, 4, 5, 8]), True, 448)}
    present = {
        index: (previous is not None, following is not None) for index, (previous, following) in neighbors.items()
    }
    assert present == {0: (False, True), 1: (True, False), 4: (False, True), 5: (True, False), 8: (False, False)}


def test_flow_of_large_frames_is_computed_small():
    clip = ArrayClip(np.zeros((2, 100, 800, 3), np.uint8))
    assert flows(clip, Options(flow_size=400))[0].shape == (50, 400, 2)


def test_mirrored_image_has_mirrored_flow():
    flow = np.zeros((64, 96, 2), np.float32)
    flow[:, :40] = 3, 1
    mirrored = np.zeros((64, 96, 2), np.float32)
    mirrored[:, -40:] = -3, 1
    np.testing.assert_array_equal(flow_input_image(flow, (64, 96), True, True), flow_to_picture(mirrored))
    # Resizing only the width changes the direction of the vectors.
    wide = flow_input_image(np.full((64, 96, 2), 2, np.float32), (64, 192), True, False)
    np.testing.assert_array_equal(wide[0, 0], flow_to_picture(np.full((1, 1, 2), (4, 2), np.float32))[0, 0])


@pytest.mark.parametrize("subfolder", ["clip/FLOW", "clip", "FLOW", "."])
def test_flow_from_a_folder(tmp_path, subfolder):
    folder = tmp_path / subfolder
    folder.mkdir(parents=True, exist_ok=True)
    # The motion points down. Motion to the right is at the seam of the color wheel, where colors are ambiguous.
    clip = ArrayClip(np.ascontiguousarray(textured(3).transpose(0, 2, 1, 3)), name="clip")
    images = [flow_to_picture(flow) for flow in sequence_flow(frame.image for frame in clip)]
    for index, image in enumerate(images):
        write_rgb(folder / f"{index:05d}.png", image)
    for image, flow in zip(images, flows(clip, Options(flow=str(tmp_path))), strict=True):
        actual = flow_input_image(flow, image.shape[:2], False, False)
        assert np.abs(actual.astype(int) - image).mean() < 2


@pytest.mark.parametrize("suffix", ["flo", "npz"])
def test_vectors_in_a_folder_are_preferred_and_exact(tmp_path, suffix):
    # The motion points down, as above.
    clip = ArrayClip(np.ascontiguousarray(textured(3).transpose(0, 2, 1, 3)), name="clip")
    for subfolder in ("clip/FLOW", "clip/FLOW_RAW"):
        (tmp_path / subfolder).mkdir(parents=True)
    computed = flows(clip, Options())
    for index, flow in enumerate(computed):
        write_rgb(tmp_path / "clip/FLOW" / f"{index:05d}.png", np.zeros((96, 64, 3), np.uint8))
        write_vectors(tmp_path / "clip/FLOW_RAW" / f"{index:05d}.{suffix}", flow)
    options = Options(flow=str(tmp_path))
    assert open_flow_source(options, clip).in_pixels
    for flow, read in zip(computed, flows(clip, options), strict=True):
        np.testing.assert_allclose(read, flow, rtol=0 if suffix == "flo" else 2**-11, atol=1e-6)
        expected = flow_input_image(flow, (64, 32), True, False).astype(int)
        assert np.abs(flow_input_image(read, (64, 32), True, False) - expected).max() <= (0 if suffix == "flo" else 2)


def test_folder_without_flow_for_the_last_frame(tmp_path):
    """RAFT's own program writes flow from each frame to the next, so the last frame has none."""
    clip = ArrayClip(textured(4), name="clip")
    for index in range(3):
        write_vectors(tmp_path / f"{index:05d}.flo", np.full((64, 96, 2), index, np.float32))
    assert [flow[0, 0, 0] for flow in flows(clip, Options(flow=str(tmp_path)))] == [0, 1, 2, 2]
    (tmp_path / "00002.flo").unlink()
    with pytest.raises(GsanetError, match="no flow image for frame 00002"):
        flows(clip, Options(flow=str(tmp_path)))


def test_raft_with_weights_from_a_file(tmp_path):
    """RAFT runs on the given device with the given weights."""
    torch = pytest.importorskip("torch")
    from gsanet.flow.raft import build_raft

    torch.save(build_raft("small").state_dict(), tmp_path / "raft.pth")
    clip = ArrayClip(textured(3))
    options = Options(flow="raft-small", flow_weights=str(tmp_path / "raft.pth"))
    flow_source = open_flow_source(options, clip, "cpu", "float32")
    vectors = [
        flow_source(window, FlowKey("forward", "raft-small"))
        for window in with_neighbors(clip, flow_source.lookahead, flow_source.size)
    ]
    assert [flow.shape for flow in vectors] == [(64, 96, 2)] * 3
    assert all(np.isfinite(flow).all() and flow.any() for flow in vectors)
    single = ArrayClip(textured(1))
    assert not flows(single, options)[0].any()
    with pytest.raises(GsanetError, match="no such file of weights"):
        open_flow_source(Options(flow="raft-large", flow_weights="gone.pth"), clip)


def test_flow_weights_for_a_method_without_weights():
    with pytest.raises(GsanetError, match="flow by dis-sharp takes no weights: that is for raft-small and raft-large"):
        Options(flow_weights="raft.pth")
    with pytest.raises(GsanetError, match="flow 'none' needs no weights"):
        Options(flow="none", flow_weights="raft.pth")


@pytest.mark.fake_networks
def test_invalid_flow_is_an_error_before_the_model_is_opened(tmp_path):
    with pytest.raises(GsanetError, match="unknown flow 'farneback': choose dis"):
        Segmenter.from_pretrained("no such model", flow="farneback")
    with pytest.raises(GsanetError, match="one direction"):
        Segmenter.from_pretrained("no such model", Options(flow=str(tmp_path)), flow_directions="both")


def test_missing_flow_files(tmp_path):
    clip = ArrayClip(textured(3), name="clip")
    with pytest.raises(GsanetError, match="unknown flow 'farneback': choose dis"):
        open_flow_source(Options(flow="farneback"), clip)
    with pytest.raises(GsanetError, match="no flow images for clip"):
        open_flow_source(Options(flow=str(tmp_path)), clip)
    write_rgb(tmp_path / "00000.png", np.full((64, 96, 3), 255, np.uint8))
    with pytest.raises(GsanetError, match="no flow image for frame 00001"):
        flows(clip, Options(flow=str(tmp_path)))
    with pytest.raises(GsanetError, match="one direction"):
        open_flow_source(Options(flow=str(tmp_path), flow_directions="both"), clip)
