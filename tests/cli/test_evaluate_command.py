"""``gsanet evaluate`` on the command line."""

import json

import numpy as np
import pytest

from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import write_mask


def write_run(root, subfolder, offset):
    for name in ("cow", "pig"):
        folder = root / name / subfolder
        folder.mkdir(parents=True)
        for i in range(5):
            mask = np.zeros((40, 60), bool)
            mask[8:30, 10 + i + offset : 30 + i + offset] = True
            write_mask(folder / f"{i:05d}.png", mask)
    return root


@pytest.fixture
def folders(tmp_path):
    """Ground truth and two results, the second one worse."""
    return [
        write_run(tmp_path / name, subfolder, offset)
        for name, subfolder, offset in (("gt", "GT", 0), ("ours", "masks", 1), ("theirs", "", 6))
    ]


def test_default_number_of_processes(gsanet, tmp_path, monkeypatch):
    """On a cluster, a job may use only some of the processors."""
    monkeypatch.setattr("gsanet.utils.processes.cpu_count", lambda: 3)
    used = []

    def evaluate(*_, workers, **__):
        used.append(workers)
        raise GsanetError("stopped by the test")

    monkeypatch.setattr("gsanet.evaluation.evaluate", evaluate)
    assert gsanet("evaluate", tmp_path, tmp_path)[0] == 1 and used == [3]


def test_prints_the_table_and_the_protocol(gsanet, folders):
    gt, ours, _ = folders
    code, out, err = gsanet("evaluate", ours, gt, "--jobs", 1, "--row", "latex")
    assert code == 0, err
    # 19 of 21 columns overlap; a shift of one pixel is within the tolerance of F.
    assert "cow                   3  95.2  90.5" in out
    assert "all 2 sequences" in out
    assert "Frames 2 to L-1" in out
    assert r"ours & 95.2 & 90.5 & 100.0 & 0.0 & 100.0 & 100.0 & 0.0 \\" in out


def test_writes_json_and_html_and_compares(gsanet, folders):
    gt, ours, theirs = folders
    base, report = gt.parent / "out" / "base.json", gt.parent / "out" / "report.html"
    code, _, err = gsanet("evaluate", theirs, gt, "--jobs", 1, "--name", "baseline", "--json", base)
    assert code == 0, err
    assert json.loads(base.read_text())["name"] == "baseline"
    compare = ("--compare", base, "--compare", f"again={theirs}")
    code, out, err = gsanet("evaluate", ours, gt, "--jobs", 1, *compare, "--html", report)
    assert code == 0, err
    assert "ours against baseline: J&F +" in out
    assert "ours against again: J&F +" in out
    assert "again" in report.read_text()


def test_mistakes_are_one_line(gsanet, folders):
    gt, ours, _ = folders
    (ours / "pig" / "masks" / "00002.png").unlink()
    message = "gsanet: pig: no prediction for 1 of 5 annotated frames: 00002\n"
    assert gsanet("evaluate", ours, gt, "--jobs", 1) == (1, "", message)
    message = "gsanet: --row must be markdown or latex, not 'excel'\n"
    assert gsanet("evaluate", ours, gt, "--row", "excel") == (1, "", message)


def test_selected_sequences_only(gsanet, folders):
    gt, ours, _ = folders
    code, out, err = gsanet("evaluate", ours, gt, "--sequences", "pig", "--protocol", "segtrack2")
    assert code == 0, err
    assert "pig                   5" in out
    assert "cow" not in out
