"""``gsanet bench`` on the command line, and the options that it shares with ``gsanet score``."""

from types import SimpleNamespace

import pytest

from gsanet.evaluation import profile
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError


def test_json_file_that_cannot_be_written(gsanet, tmp_path, monkeypatch):
    names = ("import", "load", "first_frame", "frames_per_second", "peak_mb", "serial_share")
    monkeypatch.setattr(profile, "profile_process", lambda *_: dict.fromkeys(names, 1.0))
    monkeypatch.setattr(profile, "profile_stages", lambda *_, **__: dict.fromkeys(profile.STAGES, 1.0))
    monkeypatch.setattr(profile, "profile_networks", lambda *_: {})
    monkeypatch.setattr(profile, "describe_machine", lambda _: {})
    monkeypatch.setattr(Segmenter, "from_pretrained", lambda **_: SimpleNamespace())
    (tmp_path / "file").write_text("no folder")
    code, _, err = gsanet("bench", "--json", tmp_path / "file" / "bench.json")
    assert code == 1 and err.startswith("gsanet: cannot write ")


@pytest.mark.fake_networks
def test_zero_means_the_default(gsanet, monkeypatch):
    received = {}

    def from_pretrained(*_, **options):
        received.update(options)
        raise GsanetError("stopped by the test")

    monkeypatch.setattr(Segmenter, "from_pretrained", from_pretrained)
    command = ("score", "lite", "--data", "DATA")
    code, _, err = gsanet(*command, "--size", 0, "--flow-size", 0, "--batch", 0, "--runtime", "torch")
    assert code == 1 and "stopped by the test" in err
    assert received["runtime"] == "torch"
    assert not {"size", "flow_size", "batch"} & set(received)
    monkeypatch.undo()
    code, _, err = gsanet(*command, "--size", 32)
    assert (code, err) == (1, "gsanet: size should be greater than or equal to 64, got 32\n")
