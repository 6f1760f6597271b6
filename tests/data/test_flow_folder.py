"""Writing FLOW folders: both layouts, resumed runs and errors."""

import json
import threading
from pathlib import Path

import numpy as np
import pytest
from numpy.typing import NDArray

from gsanet.data import flow_folder
from gsanet.data.flow_folder import FlowReport, fill_flow
from gsanet.data.flow_info import describe_flow
from gsanet.data.layout import sequences
from gsanet.flow import FlowMethod, flow_method, flow_to_picture, sequence_flow
from gsanet.flow.flo_files import read_vectors
from gsanet.flow.methods import METHODS, FlowMethodSpec
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import read_rgb, write_rgb
from systems import system_error


def video(count, seed=0, size=(40, 56)):
    """Frames of coarse noise that moves."""
    coarse = np.random.default_rng(seed).integers(0, 256, (size[0] // 4, size[1] // 4, 3), np.uint8)
    image = np.kron(coarse, np.ones((4, 4, 1), np.uint8))
    return [np.roll(image, (i, 2 * i * (1 + seed)), axis=(0, 1)) for i in range(count)]


def write(folder: Path, frames: list[NDArray[np.uint8]], prefix: str = "") -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for i, frame in enumerate(frames):
        write_rgb(folder / f"{prefix}{i:05d}.png", frame)


def flow_images(frames):
    return [flow_to_picture(flow) for flow in sequence_flow(frames, flow_method("dis-fast"))]


@pytest.fixture
def flat(tmp_path: Path) -> Path:
    write(tmp_path / "flat" / "RGB", video(5), "bear_")
    write(tmp_path / "flat" / "RGB", video(4, 1), "boat_")
    write(tmp_path / "flat" / "RGB", video(1, 2), "single_")
    return tmp_path / "flat"


@pytest.fixture(autouse=True)
def small_chunks(monkeypatch: pytest.MonkeyPatch) -> None:
    """Chunks of two frames, so that the last chunk may have a single frame."""
    monkeypatch.setattr(flow_folder, "_CHUNK", 2)


def test_flat_sequences_have_separate_flow(flat):
    assert fill_flow(flat, method="dis-fast") == FlowReport(written=10, kept=0, sequences=3)
    for sequence, frames in zip(sequences(flat, need_flow=True), (video(5), video(4, 1), video(1, 2)), strict=True):
        for frame, expected in zip(sequence.frames, flow_images(frames), strict=True):
            assert frame.flow == flat / "FLOW" / f"{frame.name}.png"
            assert np.array_equal(read_rgb(frame.flow), expected), frame.name
    assert (read_rgb(flat / "FLOW" / "single_00000.png") == 255).all()


def test_nested_sequences(tmp_path):
    write(tmp_path / "a" / "RGB", video(3))
    write(tmp_path / "b" / "RGB", video(3, 1))
    assert fill_flow(tmp_path, method="dis-fast", jobs=3).written == 6
    for name, frames in (("a", video(3)), ("b", video(3, 1))):
        images = [read_rgb(tmp_path / name / "FLOW" / f"{i:05d}.png") for i in range(3)]
        assert all(np.array_equal(image, expected) for image, expected in zip(images, flow_images(frames), strict=True))


@pytest.mark.parametrize("missing", [[0], [4], [3, 4], [1, 3], [0, 1, 2, 3]])
def test_second_run_writes_only_missing_files(flat, missing):
    fill_flow(flat, method="dis-fast")
    files = sorted((flat / "FLOW").iterdir())
    before = {file: (file.read_bytes(), file.stat().st_mtime_ns) for file in files}
    for i in missing:
        files[i].unlink()
    assert fill_flow(flat, method="dis-fast") == FlowReport(len(missing), 10 - len(missing), 3)
    assert sorted((flat / "FLOW").iterdir()) == files
    for i, file in enumerate(files):
        assert file.read_bytes() == before[file][0]
        assert i in missing or file.stat().st_mtime_ns == before[file][1]


def test_existing_flow_images_are_kept_without_overwrite(flat):
    (flat / "FLOW").mkdir()
    write_rgb(flat / "FLOW" / "x.png", video(1)[0])
    (flat / "FLOW" / "x.png").rename(flat / "FLOW" / "bear_00001.JPG")
    assert fill_flow(flat, method="dis-fast").kept == 1
    assert not (flat / "FLOW" / "bear_00001.png").exists()
    assert fill_flow(flat, method="dis-fast", overwrite=True) == FlowReport(10, 0, 3)
    assert not (flat / "FLOW" / "bear_00001.JPG").exists()
    assert np.array_equal(read_rgb(flat / "FLOW" / "bear_00001.png"), flow_images(video(5))[1])


def test_out_has_the_same_layout_as_the_root(tmp_path, flat):
    write(tmp_path / "nested" / "a" / "RGB", video(2))
    fill_flow(flat, method="dis-fast", out=tmp_path / "o" / "1")
    fill_flow(tmp_path / "nested", method="dis-fast", out=tmp_path / "o" / "2")
    assert len(list((tmp_path / "o" / "1" / "FLOW").glob("*.png"))) == 10
    assert len(list((tmp_path / "o" / "2" / "a" / "FLOW").glob("*.png"))) == 2
    assert not (flat / "FLOW").exists()
    assert not (tmp_path / "nested" / "a" / "FLOW").exists()
    assert fill_flow(flat, method="dis-fast", out=tmp_path / "o" / "1").kept == 10


def test_saved_vectors_match_the_flow_images(flat):
    kinds = ("picture", "flo", "npz")
    assert fill_flow(flat, method="dis-fast", save=kinds) == FlowReport(10, 0, 3)
    assert sorted(child.name for child in flat.iterdir()) == ["FLOW", "FLOW_RAW", "RGB"]
    for frame, flow in zip(
        sequences(flat, need_flow=True)[0].frames, sequence_flow(video(5), flow_method("dis-fast")), strict=True
    ):
        vectors = read_vectors(flat / "FLOW_RAW" / f"{frame.name}.flo")
        assert np.array_equal(vectors, flow)
        assert frame.flow is not None and np.array_equal(flow_to_picture(vectors), read_rgb(frame.flow))
        assert np.allclose(read_vectors(flat / "FLOW_RAW" / f"{frame.name}.npz"), flow, rtol=2**-11, atol=1e-6)
    # Only the missing file of a frame is written.
    (flat / "FLOW_RAW" / "bear_00001.flo").unlink()
    before = (flat / "FLOW" / "bear_00001.png").stat().st_mtime_ns
    assert fill_flow(flat, method="dis-fast", save=kinds) == FlowReport(1, 9, 3)
    assert (flat / "FLOW_RAW" / "bear_00001.flo").exists()
    assert (flat / "FLOW" / "bear_00001.png").stat().st_mtime_ns == before
    assert fill_flow(flat, method="dis-fast", save=["flo"], overwrite=True) == FlowReport(10, 0, 3)


def test_backward_flow_has_separate_folders(flat):
    assert fill_flow(flat, method="dis-fast", direction="backward", save=["picture", "flo"]) == FlowReport(10, 0, 3)
    assert sorted(child.name for child in flat.iterdir()) == ["FLOW_BACKWARD", "FLOW_BACKWARD_RAW", "RGB"]
    backward = list(sequence_flow(video(5), flow_method("dis-fast"), "backward"))
    vectors = [read_vectors(flat / "FLOW_BACKWARD_RAW" / f"bear_{i:05d}.flo") for i in range(5)]
    assert all(np.array_equal(flow, expected) for flow, expected in zip(vectors, backward, strict=True))
    # The frames move right and down, so backward flow points left and up.
    assert (np.median(vectors[2].reshape(-1, 2), axis=0) < -0.5).all()
    assert fill_flow(flat, method="dis-fast", direction="both") == FlowReport(10, 10, 3)
    assert fill_flow(flat, method="dis-fast", direction="both") == FlowReport(0, 20, 3)
    assert np.array_equal(read_rgb(flat / "FLOW_BACKWARD" / "bear_00002.png"), flow_to_picture(vectors[2]))
    assert len(sequences(flat, need_flow=True)) == 3


@pytest.mark.parametrize("direction, folder", [("forward", "FLOW"), ("backward", "FLOW_BACKWARD")])
def test_flow_over_a_gap_is_negated_at_the_end_of_a_sequence(flat, direction, folder):
    assert fill_flow(flat, method="dis-fast", direction=direction, gap=3, save=["picture", "flo"]) == FlowReport(
        10, 0, 3
    )
    assert sorted(child.name for child in flat.iterdir()) == [f"{folder}_GAP3", f"{folder}_GAP3_RAW", "RGB"]
    dis, frames = flow_method("dis-fast"), video(5)
    sign = 1 if direction == "forward" else -1
    # The third of five frames has no frame at distance three.
    for number, target in enumerate((3, 4, None, 0, 1)):
        vectors = read_vectors(flat / f"{folder}_GAP3_RAW" / f"bear_{number:05d}.flo")
        if target is None:
            assert not vectors.any()
        elif (target - number) * sign > 0:
            assert np.array_equal(vectors, dis(frames[number], frames[target]))
        else:
            assert np.array_equal(vectors, -dis(frames[number], frames[target]))
        assert np.array_equal(read_rgb(flat / f"{folder}_GAP3" / f"bear_{number:05d}.png"), flow_to_picture(vectors))
    assert fill_flow(flat, method="dis-fast", direction=direction, gap=3, save=["flo"]) == FlowReport(0, 10, 3)
    assert fill_flow(flat, method="dis-fast", direction=direction, gap=9) == FlowReport(10, 0, 3)
    assert (read_rgb(flat / f"{folder}_GAP9" / "bear_00000.png") == 255).all()


def test_flow_of_smaller_frames_is_scaled_up(flat):
    fill_flow(flat, method="dis-fast", long_side=28, save=["flo"])
    method = flow_method("dis-fast", long_side=28)
    vectors = read_vectors(flat / "FLOW_RAW" / "bear_00000.flo")
    assert np.array_equal(vectors, method(*video(5)[:2]))
    assert not np.array_equal(vectors, flow_method("dis-fast")(*video(5)[:2]))


class BatchedFlow(FlowMethod):
    """Flow method for batches of three pairs in one thread. It records the size of each batch."""

    batch, parallel = 3, False

    def __init__(self, device: str = "") -> None:
        self.sizes: list[int] = []

    def __call__(self, first: NDArray[np.uint8], second: NDArray[np.uint8]) -> NDArray[np.float32]:
        return self.many([(first, second)])[0]

    def many(self, pairs):  # type: ignore[no-untyped-def]
        self.sizes.append(len(pairs))
        return [flow_method("dis-fast")(*pair) for pair in pairs]


def test_batches_do_not_cross_sequences(flat, monkeypatch):
    method = BatchedFlow()
    pools = []
    run = flow_folder.parallel_map
    monkeypatch.setattr(flow_folder, "parallel_map", lambda tasks, count, **_: pools.append(count) or run(tasks, count))
    monkeypatch.setitem(METHODS, "turns", FlowMethodSpec(lambda **_: method, ("batch",)))
    assert fill_flow(flat, method="turns", batch=3).written == 10
    assert pools == [3]
    assert sorted(method.sizes) == [0, 1, 2, 3, 3]  # 5 = 3 + 2, 4 = 3 + 1, and a single frame without a pair
    for i, expected in enumerate(flow_images(video(5))):
        assert np.array_equal(read_rgb(flat / "FLOW" / f"bear_{i:05d}.png"), expected)


def test_weights_are_loaded_only_for_missing_files(flat, tmp_path):
    fill_flow(flat, method="dis-fast")
    (flat / "FLOW" / "flow.json").write_text('{"method": "raft-small"}')
    assert fill_flow(flat, method="raft-small", weights=tmp_path / "gone.pth").kept == 10
    with pytest.raises(GsanetError, match=r"no such file of weights: .*gone\.pth"):
        fill_flow(flat, method="raft-small", weights=tmp_path / "gone.pth", overwrite=True)
    assert fill_flow(flat, method="raft-small").kept == 10


def test_progress_counts_every_frame(flat):
    calls = []
    fill_flow(flat, method="dis-fast", jobs=4, progress=lambda done, total: calls.append((done, total)))
    assert calls == [(i, 10) for i in range(11)]


def test_interrupted_run_leaves_complete_files_and_resumes(flat):
    earlier = set(threading.enumerate())

    def interrupt(done, total):
        if done == 4:  # two chunks
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        fill_flow(flat, method="dis-fast", jobs=1, progress=interrupt)
    assert len(list((flat / "FLOW").glob("*.png"))) == 4
    assert not [thread for thread in set(threading.enumerate()) - earlier if thread.name.startswith("gsanet-work")]
    assert fill_flow(flat, method="dis-fast") == FlowReport(6, 4, 3)
    assert sequences(flat, need_flow=True)


def test_unreadable_frame_is_an_error(flat):
    data = (flat / "RGB" / "bear_00002.png").read_bytes()
    (flat / "RGB" / "bear_00002.png").write_bytes(data[: len(data) // 2])
    with pytest.raises(GsanetError, match=r"bear_00002\.png cannot be read"):
        fill_flow(flat, method="dis-fast")


def test_frames_of_different_sizes_are_an_error(flat):
    write_rgb(flat / "RGB" / "bear_00002.png", video(1, size=(32, 40))[0])
    with pytest.raises(GsanetError, match=r"bear_00002\.png is 40x32 and bear_00000\.png is 56x40"):
        fill_flow(flat, method="dis-fast")
    # Different sequences may have different sizes.
    write(flat / "RGB", video(5, size=(32, 40)), "bear_")
    assert fill_flow(flat, method="dis-fast").written == 10


def test_error_for_unwritable_root_suggests_out(flat, monkeypatch):
    (flat / "FLOW").touch()
    with pytest.raises(
        GsanetError, match=rf"cannot make the folder .*FLOW \({system_error('File exists')}\).* --out DIR"
    ):
        fill_flow(flat)
    (flat / "FLOW").unlink()
    monkeypatch.setattr(flow_folder.os, "access", lambda path, mode: False)
    with pytest.raises(GsanetError, match=r"cannot write into .*FLOW.* --out DIR"):
        fill_flow(flat)


def test_invalid_arguments(tmp_path):
    with pytest.raises(GsanetError, match="no such folder"):
        fill_flow(tmp_path / "gone")
    with pytest.raises(GsanetError, match="no sequences"):
        fill_flow(tmp_path)
    with pytest.raises(GsanetError, match="unknown flow method 'tvl1': choose one of dis,"):
        fill_flow(tmp_path, method="tvl1")
    with pytest.raises(GsanetError, match="flow by dis takes no weights: that is for raft-small and raft-large"):
        fill_flow(tmp_path, weights=tmp_path / "w.pth")
    with pytest.raises(GsanetError, match="unknown --save exr: choose from picture, flo, npz"):
        fill_flow(tmp_path, save=["picture", "exr"])
    with pytest.raises(GsanetError, match="--gap must be at least 1, got 0"):
        fill_flow(tmp_path, gap=0)
    with pytest.raises(GsanetError, match="unknown --direction sideways: choose from forward, backward, both"):
        fill_flow(tmp_path, direction="sideways")


def test_flow_of_another_method_needs_overwrite(flat):
    fill_flow(flat, method="dis-fast")
    assert json.loads((flat / "FLOW" / "flow.json").read_text()) == {"method": "dis-fast"}
    assert describe_flow(flat / "FLOW") == "dis-fast"
    (flat / "FLOW" / "bear_00002.png").unlink()
    for options in ({"method": "dis"}, {"method": "dis-fast", "long_side": 40}):
        with pytest.raises(GsanetError, match=r"holds flow of dis-fast, not dis.*--overwrite"):
            fill_flow(flat, **options)
    assert fill_flow(flat, method="dis-fast").written == 1
    before = read_rgb(flat / "FLOW" / "bear_00001.png")
    assert fill_flow(flat, method="dis", long_side=40, overwrite=True).written == 10
    assert describe_flow(flat / "FLOW") == "dis, long_side 40"
    assert not np.array_equal(read_rgb(flat / "FLOW" / "bear_00001.png"), before)


def test_interrupted_overwrite_must_be_repeated(flat, monkeypatch):
    fill_flow(flat, method="dis-fast")

    def stop(*_, **__):
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(flow_folder, "parallel_map", stop)
        with pytest.raises(KeyboardInterrupt):
            fill_flow(flat, method="dis", overwrite=True)
    with pytest.raises(GsanetError, match="dis, partly of another method, not dis: replace it with --overwrite"):
        fill_flow(flat, method="dis")
    fill_flow(flat, method="dis", overwrite=True)
    assert describe_flow(flat / "FLOW") == "dis"


def test_flow_without_record_has_unknown_method(flat, caplog):
    """Revision 6fc2cfd wrote no record."""
    fill_flow(flat, method="dis-fast")
    (flat / "FLOW" / "flow.json").unlink()
    (flat / "FLOW" / "bear_00002.png").unlink()
    assert fill_flow(flat, method="dis-fast") == FlowReport(written=1, kept=9, sequences=3)
    assert describe_flow(flat / "FLOW") == "unknown method"
    assert "FLOW holds flow of an unknown method, which is kept: --overwrite replaces it with dis-fast" in caplog.text
