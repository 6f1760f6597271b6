"""Retries of a worker after errors and lost results."""

from dataclasses import replace

import fsspec
import pytest
from small import load_segmenter, make_clip, run_in_process

from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError, RetryableError
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.trim import TimeRange
from gsanet.workers import worker as workers
from gsanet.workers.batch import plan_batch

pytestmark = pytest.mark.process


def ignore_progress(done, total):
    pass


@pytest.fixture(params=["local", "remote"])
def any_batch(request, batch):
    """A batch with results in a local folder or on remote storage."""
    is_remote = request.param == "remote"
    yield replace(batch, out="memory://there/masks") if is_remote else batch
    files = fsspec.filesystem("memory")
    if is_remote and files.exists("/there"):
        files.rm("/there", recursive=True)


@pytest.fixture(autouse=True)
def load_model_once(monkeypatch):
    segmenter = load_segmenter()
    monkeypatch.setattr(Segmenter, "from_pretrained", lambda *model, **arguments: segmenter)


@pytest.mark.parametrize(
    ("error", "retryable"),
    [
        (RetryableError("cannot write out/a: No space left on device"), True),
        (RetryableError("another run (process 1 on x) is writing out/a: wait for it"), True),
        (RetryableError("s3://x cannot be read or written: 503"), True),
        (RuntimeError("unexpected"), True),
        (GsanetError("a.mp4 cannot be read as a video"), False),
    ],
)
@pytest.mark.fake_networks
def test_temporary_errors_are_retried(batch, tmp_path, monkeypatch, error, retryable):
    clip = make_clip(tmp_path / "clips" / "a", 2)
    errors, segment_clip = [error], workers.segment_clip

    def fail_once(*arguments, **options):
        if errors:
            raise errors.pop()
        return segment_clip(*arguments, **options)

    monkeypatch.setattr(workers, "segment_clip", fail_once)
    (outcome,) = run_in_process(batch, clip)
    assert (outcome.state, outcome.attempts) == (("done", 2) if retryable else ("failed", 1))
    assert outcome.error is None if retryable else outcome.error == str(error)


@pytest.mark.fake_networks
def test_finished_clip_is_kept_if_its_result_was_lost(any_batch, tmp_path, monkeypatch):
    (job,) = plan_batch([parse_clip(make_clip(tmp_path / "clips" / "a", 2))], any_batch, TimeRange())
    worker = workers.ClipWorker(any_batch)
    assert worker.run(job, 2, ignore_progress).state == "done", "no results exist yet"
    monkeypatch.setattr(workers, "segment_clip", None)
    result = worker.run(job, 2, ignore_progress)
    assert result.state == "kept", result.error
