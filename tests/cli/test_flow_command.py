"""``gsanet flow`` on the command line."""

import numpy as np
import pytest
import torch

from gsanet.flow.flo_files import read_vectors
from gsanet.flow.raft import build_raft
from gsanet.video.images.io import read_rgb, write_rgb


@pytest.fixture
def root(tmp_path):
    """Three frames of a texture that moves to the right."""
    (tmp_path / "data" / "RGB").mkdir(parents=True)
    image = np.random.default_rng(0).integers(0, 256, (48, 64, 3), np.uint8)
    for i in range(3):
        write_rgb(tmp_path / "data" / "RGB" / f"cat_{i}.png", np.roll(image, i, axis=1))
    return tmp_path / "data"


def last_line(text):
    return text.splitlines()[-1]


def test_writes_missing_flow_only(gsanet, root):
    code, out, err = gsanet("flow", root, "--jobs", 1)
    assert (code, out) == (0, f"1 sequence: 3 flow images written, 0 kept, in {root}\n"), err
    assert read_rgb(root / "FLOW" / "cat_2.png").shape == (48, 64, 3)
    code, out, _ = gsanet("flow", root, "--save", "picture,")
    assert code == 0 and "0 flow images written, 3 kept" in out
    code, _, err = gsanet("flow", root, "--method", "dis-fast")
    assert code == 1 and "FLOW holds flow of dis, not dis-fast: replace it with --overwrite" in err
    assert gsanet("flow", root, "--overwrite", "--out", root.parent / "o")[0] == 0
    assert len(list((root.parent / "o" / "FLOW").glob("*.png"))) == 3


def test_raft_with_a_file_of_weights(gsanet, root, tmp_path):
    weights = tmp_path / "raft.pth"
    torch.save(build_raft("small").state_dict(), weights)
    write_rgb(root / "RGB" / "cat_3.png", read_rgb(root / "RGB" / "cat_2.png"))
    command = ("flow", root, "--method", "raft-small", "--flow-weights", weights, "--iterations", 1)
    command += ("--device", "cpu", "--batch", 2, "--save", "picture,flo", "--direction", "both")
    code, out, err = gsanet(*command)
    assert (code, out) == (0, f"1 sequence: 8 frames' flow written, 0 kept, in {root}\n"), err
    for folder, suffix in (
        ("FLOW", "png"),
        ("FLOW_RAW", "flo"),
        ("FLOW_BACKWARD", "png"),
        ("FLOW_BACKWARD_RAW", "flo"),
    ):
        assert sorted(file.name for file in (root / folder).glob("cat*")) == [f"cat_{i}.{suffix}" for i in range(4)]
    vectors = read_vectors(root / "FLOW_RAW" / "cat_0.flo")
    assert vectors.shape == (48, 64, 2) and vectors.any()
    # The last two frames are equal, so their flow is exactly zero.
    assert (read_rgb(root / "FLOW" / "cat_2.png") == 255).all()
    assert not read_vectors(root / "FLOW_BACKWARD_RAW" / "cat_3.flo").any()

    (root / "FLOW" / "cat_1.png").unlink()
    code, out, _ = gsanet(*command)
    assert code == 0 and "1 frames' flow written, 7 kept" in out

    code, _, err = gsanet("flow", root, "--flow-weights", weights)
    assert code == 1 and "gsanet: flow by dis takes no weights" in err
    code, _, err = gsanet("flow", root, "--overwrite", "--method", "raft-large", "--flow-weights", weights)
    assert code == 1 and last_line(err).startswith("gsanet: ")
    assert "does not fit the model" in last_line(err) and "pass torchvision's raft_large" in last_line(err)


def test_broken_frame_is_one_line(gsanet, root):
    (root / "RGB" / "cat_1.png").write_bytes(b"no picture")
    code, _, err = gsanet("flow", root)
    assert code == 1 and last_line(err).startswith("gsanet: ")
    assert "cat_1.png cannot be read as an image" in last_line(err)
    assert "Traceback" not in err
