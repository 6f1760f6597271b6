"""Results on S3, with a local server.

Needs packages that are not test dependencies: pip install s3fs "moto[s3]" flask flask-cors
"""

from dataclasses import replace

import fsspec
import pytest
from small import count_different_masks, load_segmenter, make_clip, read_files, run_in_process

from gsanet.results.clip_folder import segment_to_folder
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.trim import TimeRange
from gsanet.workers.batch import plan_batch


@pytest.fixture
def bucket(monkeypatch):
    pytest.importorskip("s3fs", reason="s3fs is not installed")
    server = pytest.importorskip("moto.server", reason="moto is not installed").ThreadedMotoServer(
        port=0, verbose=False
    )
    server.start()
    host, port = server.get_host_and_port()
    monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://{host}:{port}")
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        monkeypatch.setenv(name, "of nobody")
    monkeypatch.setenv("AWS_DEFAULT_REGION", "us-east-1")
    files = fsspec.filesystem("s3", skip_instance_cache=True)
    if files.exists("bucket"):  # all servers of a process share their data
        files.rm("bucket", recursive=True)
    files.mkdir("bucket")
    yield "s3://bucket/masks"
    fsspec.get_filesystem_class("s3").clear_instance_cache()
    server.stop()


@pytest.mark.slow  # quicker: test_uploaded_results_equal_local_ones_and_are_kept of test_store.py
@pytest.mark.process
def test_results_on_s3(bucket, tmp_path, batch):
    clip = make_clip(tmp_path / "clips" / "a", 14)
    batch = replace(batch, out=bucket)
    (outcome,), tasks = run_in_process(batch, clip)
    assert (outcome.state, outcome.frames) == ("done", 14), outcome.error
    files = fsspec.filesystem("s3", skip_instance_cache=True)
    assert {name.split("/")[2] for name in files.find("bucket")} == {"a"}, "temporary files are removed"
    files.get("bucket/masks/a", str(tmp_path / "fetched"), recursive=True)
    expected = read_files(segment_to_folder(clip, tmp_path / "local", segmenter=load_segmenter(), save=batch.save))
    assert count_different_masks(expected) > 10 and read_files(tmp_path / "fetched") == expected

    with pytest.raises(GsanetError, match="masks/a exists already: --resume"):
        plan_batch([parse_clip(clip)], batch, TimeRange())
    (outcome,), tasks = run_in_process(replace(batch, existing="resume"), clip)
    assert (outcome.state, tasks) == ("kept", [])
