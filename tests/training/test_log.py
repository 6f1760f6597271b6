"""Log of a run, also after it was killed and resumed."""

import io
import sys

from gsanet.training.log import RunLog


def run_log(out, first, quiet=True):
    return RunLog(out, steps=100, first=first, batch=2, every=1, quiet=quiet)


def test_a_resumed_run_logs_each_step_once(tmp_path):
    with run_log(tmp_path, 0) as log:
        for step in range(3):
            log.step(step, 1.0 + step, {}, 0.1)
            if step:
                log.scores(step + 1, {"score": 0.5})
    # Killed while it wrote a line. The checkpoint has two steps and their validation.
    with (tmp_path / "metrics.csv").open("a") as file:
        file.write("3,los")
    with run_log(tmp_path, 2) as log:
        log.step(2, 9.0, {}, 0.1)
    lines = (tmp_path / "metrics.csv").read_text().splitlines()
    assert lines[0] == "step,name,value"
    values = [line for line in lines if ",loss," in line or ",val/" in line]
    assert values == ["0,loss,1", "1,loss,1.5", "2,val/score,0.5", "2,loss,9"]
    assert all(len(line.split(",")) == 3 for line in lines)


def test_a_run_that_starts_again_logs_its_first_validation_once(tmp_path):
    for _ in range(2):
        with run_log(tmp_path, 0) as log:
            log.scores(0, {"score": 0.5})
    assert (tmp_path / "metrics.csv").read_text().count("val/score") == 1


def test_each_entry_is_written_at_once(tmp_path):
    with run_log(tmp_path, 0) as log:
        log.step(0, 1.0, {"mask": 2.0}, 0.1)
        assert "0,loss/mask,2" in (tmp_path / "metrics.csv").read_text().splitlines()


def test_a_file_without_a_header_gets_one(tmp_path):
    (tmp_path / "metrics.csv").touch()
    with run_log(tmp_path, 0):
        pass
    assert (tmp_path / "metrics.csv").read_text().splitlines() == ["step,name,value"]


def test_the_file_is_utf8_in_any_locale(tmp_path, monkeypatch):
    monkeypatch.setattr("locale.getencoding", lambda: "ascii", raising=False)
    with run_log(tmp_path, 0) as log:
        log.scores(1, {"café": 0.5})
    with run_log(tmp_path, 2):
        pass
    assert "1,val/café,0.5" in (tmp_path / "metrics.csv").read_text(encoding="utf-8").splitlines()


class ClosedPipe(io.StringIO):
    def write(self, text):
        raise BrokenPipeError


def test_a_closed_output_pipe_does_not_stop_a_run(tmp_path, monkeypatch):
    """Ctrl-C in `gsanet train ... 2>&1 | tee log` also ends tee."""
    monkeypatch.setattr(sys, "stderr", ClosedPipe())
    with run_log(tmp_path, 0, quiet=False) as log:
        for step in (1, 2):
            log.scores(step, {"score": 0.5})
    assert (tmp_path / "metrics.csv").read_text().count("val/score") == 2
