"""Files of flow vectors."""

import struct

import cv2
import numpy as np
import pytest

from gsanet.flow.flo_files import list_vectors, read_vectors, write_vectors
from gsanet.utils.errors import GsanetError

FLOW = np.array([[[1, -2], [0.5, 0]], [[3, 4], [-5, 6]], [[0, 0], [1e-3, 1234.5]]], np.float32)
"""(3,2,2)"""

BYTES = b"PIEH" + struct.pack("<ii", 2, 3) + struct.pack("<12f", 1, -2, 0.5, 0, 3, 4, -5, 6, 0, 0, 1e-3, 1234.5)
"""The expected file: magic number, width, height, then u and v row by row."""


def test_flo_file_has_the_middlebury_format(tmp_path):
    write_vectors(tmp_path / "a.flo", FLOW)
    assert (tmp_path / "a.flo").read_bytes() == BYTES
    assert struct.unpack("<f", BYTES[:4])[0] == 202021.25
    assert np.array_equal(read_vectors(tmp_path / "a.flo"), FLOW)
    assert [file.name for file in tmp_path.iterdir()] == ["a.flo"]


@pytest.mark.skipif(not hasattr(cv2, "readOpticalFlow"), reason="this OpenCV has no readOpticalFlow")
def test_opencv_reads_and_writes_equal_flo_files(tmp_path):
    flow = np.random.default_rng(0).normal(size=(7, 13, 2)).astype(np.float32)
    write_vectors(tmp_path / "ours.flo", flow)
    assert np.array_equal(cv2.readOpticalFlow(str(tmp_path / "ours.flo")), flow)
    assert cv2.writeOpticalFlow(str(tmp_path / "theirs.flo"), flow)
    assert (tmp_path / "theirs.flo").read_bytes() == (tmp_path / "ours.flo").read_bytes()


def test_arrays_of_any_memory_layout(tmp_path):
    for array in (FLOW.astype(">f8"), np.asfortranarray(FLOW), FLOW[::-1][::-1]):
        write_vectors(tmp_path / "a.flo", array)
        assert (tmp_path / "a.flo").read_bytes() == BYTES


def test_npz_has_a_precision_of_eleven_bits(tmp_path):
    flow = np.random.default_rng(0).normal(size=(40, 50, 2)).astype(np.float32) * 30
    flow[0, 0] = 1e6, np.nan
    write_vectors(tmp_path / "a.npz", flow)
    with np.load(tmp_path / "a.npz", allow_pickle=False) as archive:
        assert archive.files == ["flow"] and archive["flow"].dtype == np.float16
    loaded = read_vectors(tmp_path / "a.npz")
    assert loaded.dtype == np.float32
    assert loaded[0, 0, 0] == 65504 and np.isnan(loaded[0, 0, 1])
    assert np.allclose(loaded[1:], flow[1:], rtol=2**-11, atol=1e-6)
    still = np.zeros((400, 400, 2), np.float32)
    write_vectors(tmp_path / "still.npz", still)
    assert (tmp_path / "still.npz").stat().st_size < 5000


@pytest.mark.parametrize(
    "content, reason",
    [
        (b"", "it does not start with the letters PIEH"),
        (b"HEIP" + BYTES[4:], "it does not start with the letters PIEH"),
        (BYTES[:9], "its header is incomplete"),
        (BYTES[:-1], "its size of 59 bytes does not match 2x3 pixels"),
        (BYTES + b"x", "its size of 61 bytes does not match 2x3 pixels"),
        (b"PIEH" + struct.pack("<ii", -1, 3), "its size of 12 bytes does not match -1x3 pixels"),
    ],
)
def test_damaged_flo_is_an_error(tmp_path, content, reason):
    (tmp_path / "a.flo").write_bytes(content)
    with pytest.raises(GsanetError, match=rf"a\.flo cannot be read as flow vectors \({reason}"):
        read_vectors(tmp_path / "a.flo")


def test_damaged_npz_is_an_error(tmp_path):
    write_vectors(tmp_path / "whole.npz", FLOW)
    data = (tmp_path / "whole.npz").read_bytes()
    np.savez(tmp_path / "name.npz", vectors=FLOW)
    np.savez(tmp_path / "shape.npz", flow=FLOW[..., 0])
    np.savez(tmp_path / "pickle.npz", flow=np.array([{"a": 1}]), allow_pickle=True)
    with (tmp_path / "array.npz").open("wb") as file:
        np.save(file, FLOW)
    (tmp_path / "cut.npz").write_bytes(data[: len(data) // 2])
    (tmp_path / "empty.npz").touch()
    (tmp_path / "noise.npz").write_bytes(b"noise" * 30)
    for name in ("name", "shape", "pickle", "array", "cut", "empty", "noise"):
        with pytest.raises(GsanetError, match=rf"{name}\.npz cannot be read as flow vectors \("):
            read_vectors(tmp_path / f"{name}.npz")
    with pytest.raises(GsanetError, match="no such file"):
        read_vectors(tmp_path / "gone.npz")


def test_invalid_names_and_shapes_are_errors(tmp_path):
    with pytest.raises(GsanetError, match=r"unknown format of flow file a\.exr: use \.flo or \.npz"):
        write_vectors(tmp_path / "a.exr", FLOW)
    with pytest.raises(ValueError, match=r"H,W,2"):
        write_vectors(tmp_path / "a.flo", FLOW[..., :1])
    with pytest.raises(GsanetError, match=r"cannot write .*a\.flo: No such file or directory"):
        write_vectors(tmp_path / "gone" / "a.flo", FLOW)


def test_failed_write_keeps_the_old_file(tmp_path, monkeypatch):
    write_vectors(tmp_path / "a.npz", FLOW)
    before = (tmp_path / "a.npz").read_bytes()

    def fail(file, **_):
        file.write(b"half")
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(np, "savez_compressed", fail)
    with pytest.raises(GsanetError, match=r"cannot write .*a\.npz: No space left on device"):
        write_vectors(tmp_path / "a.npz", FLOW * 2)
    assert (tmp_path / "a.npz").read_bytes() == before
    assert [file.name for file in tmp_path.iterdir()] == ["a.npz"]


def test_list_vectors_prefers_flo_files(tmp_path):
    for name in ("b.npz", "a.flo", "a.npz"):
        write_vectors(tmp_path / name, FLOW)
    (tmp_path / ".c.flo.1-2.part").touch()
    (tmp_path / "d.png").touch()
    assert list_vectors(tmp_path) == {"a": tmp_path / "a.flo", "b": tmp_path / "b.npz"}
    assert list_vectors(tmp_path / "gone") == {}
