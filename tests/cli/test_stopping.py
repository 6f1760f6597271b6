"""Ctrl-C gives exit code 130 and one line that says which results are kept."""

import pytest


def interrupt(*arguments, **options):
    raise KeyboardInterrupt


@pytest.mark.parametrize(("command", "function"), [("pretrain", "pretrain.pretrain"), ("train", "train_stage.train")])
def test_training_prints_whether_it_can_continue(gsanet, monkeypatch, tmp_path, command, function):
    monkeypatch.setattr(f"gsanet.training.{function}", interrupt)
    out = tmp_path / "run"
    assert gsanet(command, "-o", out) == (130, "", "gsanet: stopped; nothing was saved yet\n")
    (out / "last.pt").touch()
    assert gsanet(command, "-o", out) == (130, "", f"gsanet: stopped; the same command resumes from {out}/last.pt\n")


@pytest.mark.parametrize(
    "function", ["segment.segmenter.Segmenter.from_pretrained", "results.clip_folder.segment_clip"]
)
@pytest.mark.fake_networks
def test_demo_prints_that_nothing_is_kept(gsanet, monkeypatch, tmp_path, tiny_weights, function):
    monkeypatch.setattr(f"gsanet.{function}", interrupt)
    output = gsanet("demo", "-o", tmp_path, "--model", tiny_weights)
    assert output == (130, "", "gsanet: stopped; nothing was written\n")


def test_other_commands_print_that_they_stopped(gsanet, monkeypatch):
    monkeypatch.setattr("gsanet.training.run_folder.list_runs", interrupt)
    assert gsanet("runs") == (130, "", "gsanet: stopped\n")


def test_command_without_interrupt_prints_no_message(gsanet):
    code, out, err = gsanet("--version")
    assert code == 0 and out.startswith("gsanet ") and err == ""
