"""Results on remote storage."""

from dataclasses import replace
from pathlib import Path

import fsspec
import pytest
from small import load_segmenter, make_clip, read_files

from gsanet.results.clip_folder import segment_to_folder
from gsanet.utils.errors import GsanetError
from gsanet.utils.paths import is_url
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.trim import TimeRange
from gsanet.workers import store as stores
from gsanet.workers.batch import plan_batch
from gsanet.workers.store import MARK, RemoteStore
from gsanet.workers.task import BatchConfig
from gsanet.workers.worker import ClipWorker
from summaries import summary_text, summary_with


@pytest.fixture
def remote_store(monkeypatch):
    """A remote store that is in memory."""
    monkeypatch.setattr(stores, "PAUSE", 0.0)
    files = fsspec.filesystem("memory")
    yield RemoteStore("memory://bucket/masks")
    files.rm("/bucket", recursive=True) if files.exists("/bucket") else None


def write_results(folder, *names):
    saved = [Path(Path(name).parts[0]).stem for name in names]
    for name in (*names, "summary.json"):
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(summary_text(of=name, saved=saved))
    return folder


def files(store):
    fs = fsspec.filesystem("memory")
    return sorted(path.removeprefix("/bucket/masks/") for path in fs.find("/bucket/masks"))


def test_urls_and_paths(tmp_path, monkeypatch):
    assert [is_url(out) for out in ("s3://bucket/x", "memory://x", "gs://b")] == [True] * 3
    assert [is_url(out) for out in ("out", "/tmp/a:b", "C:\\out", "a//b")] == [False] * 4
    monkeypatch.chdir(tmp_path)
    Path("s3:").mkdir()
    Path("s3:/bucket").mkdir()
    assert not is_url("s3://bucket"), "an existing local folder of that name is used"


def test_summary_is_written_last_and_removed_first(remote_store, tmp_path, monkeypatch):
    folder = write_results(tmp_path / "a", "masks/00000.png", "overlay.mp4")
    calls = []
    fs = type(fsspec.filesystem("memory"))
    put, remove = fs.put_file, fs.rm_file
    monkeypatch.setattr(
        fs, "put_file", lambda self, source, target, **o: (calls.append(target), put(self, source, target, **o))
    )
    monkeypatch.setattr(fs, "rm_file", lambda self, path: (calls.append(f"-{path}"), remove(self, path)))
    remote_store.put(folder, "a")
    assert [name.rpartition("/")[2] for name in calls] == ["00000.png", "overlay.mp4", "summary.json", MARK]
    assert files(remote_store) == ["a/masks/00000.png", "a/overlay.mp4", "a/summary.json"]
    summary = summary_with(of="summary.json", saved=["masks", "overlay"])
    assert remote_store.summaries(["a", "gone"]) == {"a": summary}
    calls.clear()
    remote_store.put(write_results(tmp_path / "b", "masks/00001.png"), "a")
    assert [name.rpartition("/")[2] for name in calls[:2]] == ["00001.png.gsanet-new", "summary.json.gsanet-new"]
    assert calls[2] == "-/bucket/masks/a/summary.json"
    assert files(remote_store) == ["a/masks/00001.png", "a/summary.json"], "the old files are removed"


@pytest.mark.parametrize("name", ["notes.txt", "alpha.webm", "masks/best.png", "cutout/00000.png"])
def test_other_files_stay(remote_store, tmp_path, name):
    remote_store.put(write_results(tmp_path / "old", "masks/00000.png"), "a")
    fsspec.filesystem("memory").pipe_file(f"/bucket/masks/a/{name}", b"mine")
    remote_store.put(write_results(tmp_path / "new", "masks/00001.png"), "a")
    assert files(remote_store) == sorted(["a/masks/00001.png", f"a/{name}", "a/summary.json"])


def test_an_upload_that_ec5dfeec_has_begun_is_repeated(remote_store, tmp_path):
    fsspec.filesystem("memory").pipe({f"/bucket/masks/a/{MARK}": b"gsanet\n", "/bucket/masks/a/masks/00000.png": b""})
    remote_store.put(write_results(tmp_path / "a", "masks/00000.png"), "a")
    assert files(remote_store) == ["a/masks/00000.png", "a/summary.json"]


def test_interrupted_upload_is_repeated(remote_store, tmp_path, monkeypatch):
    folder = write_results(tmp_path / "a", "masks/00000.png", "masks/00001.png")
    fs = type(fsspec.filesystem("memory"))
    put = fs.put_file

    def interrupted_put(self, source, target, **options):
        if target.endswith("00001.png"):
            raise KeyboardInterrupt
        put(self, source, target, **options)

    monkeypatch.setattr(fs, "put_file", interrupted_put)
    with pytest.raises(KeyboardInterrupt):
        remote_store.put(folder, "a")
    assert files(remote_store) == [f"a/{MARK}", "a/masks/00000.png"]
    assert remote_store.has(f"a/{MARK}") and remote_store.summaries(["a"]) == {}
    clip = make_clip(tmp_path / "clips" / "a", 2)
    batch = BatchConfig(remote_store.out)
    (job,) = plan_batch([parse_clip(clip)], batch, TimeRange())
    assert job.folder == Path("a") and job.previous_summary is None
    monkeypatch.setattr(fs, "put_file", put)
    remote_store.put(folder, "a")
    assert files(remote_store) == ["a/masks/00000.png", "a/masks/00001.png", "a/summary.json"]


@pytest.mark.parametrize("url", ["memory://bucket/masks", "local://{}/remote"])
def test_a_failed_upload_keeps_the_old_results(remote_store, tmp_path, monkeypatch, url):
    store = RemoteStore(url.format(tmp_path))
    fs, root = fsspec.core.url_to_fs(f"{store.out}/a")
    store.put(write_results(tmp_path / "old", "masks/00000.png", "overlay.mp4"), "a")
    before, put = fs.cat(fs.find(root)), type(fs).put_file

    def put_until_full(self, source, target, **options):
        if "00001" in target:
            raise OSError("quota exceeded")
        put(self, source, target, **options)

    new = write_results(tmp_path / "new", "alpha.webm", "masks/00000.png", "masks/00001.png")
    (new / "masks" / "00000.png").write_text("new")
    with monkeypatch.context() as patch, pytest.raises(GsanetError, match="quota exceeded"):
        patch.setattr(type(fs), "put_file", put_until_full)
        store.put(new, "a")
    assert fs.cat([*before]) == before
    (new / "alpha.webm").unlink()
    store.put(new, "a")
    assert fs.find(root) == [f"{root}/{name}" for name in ("masks/00000.png", "masks/00001.png", "summary.json")]
    assert fs.cat_file(f"{root}/masks/00000.png") == b"new"


def test_files_of_an_interrupted_upload_are_removed(remote_store, tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(remote_store, "_delete", lambda *paths: None)  # the marker stays
        remote_store.put(write_results(tmp_path / "old", "alpha.webm"), "a")
    fsspec.filesystem("memory").mv("/bucket/masks/a/summary.json", "/bucket/masks/a/overlay.mp4")
    remote_store.put(write_results(tmp_path / "new", "masks/00001.png"), "a")
    assert files(remote_store) == ["a/masks/00001.png", "a/overlay.mp4", "a/summary.json"]


def test_folders_not_made_by_gsanet_are_refused(remote_store, tmp_path):
    fsspec.filesystem("memory").pipe_file("/bucket/masks/a/thesis.doc", b"mine")
    with pytest.raises(GsanetError, match="masks/a exists and was not made by gsanet segment"):
        plan_batch([parse_clip(make_clip(tmp_path / "a", 2))], BatchConfig(remote_store.out), TimeRange())


@pytest.mark.parametrize("url", ["memory://bucket/masks", "memory://bucket/[m]asks", "local://{}/[m]asks"])
def test_clip_names_with_brackets(remote_store, url, tmp_path):
    remote_store = RemoteStore(url.format(tmp_path))
    names = ["film [x1]", "film x"]  # as a pattern, the first name matches the second
    for name in names:
        remote_store.put(write_results(tmp_path / name), name)
    assert list(remote_store.summaries(names)) == names
    assert remote_store.names() == {*names}
    assert remote_store.has("film x/summary.json")


def test_clip_name_that_ends_in_dots(remote_store, tmp_path):
    remote_store.put(write_results(tmp_path / "a"), "wait for it...")
    assert remote_store.names() == {"wait for it..."}


def test_temporary_errors_are_retried(remote_store, tmp_path, monkeypatch):
    fs = type(fsspec.filesystem("memory"))
    failures = [OSError("503 slow down")] * 3

    def flaky(original):
        def call(*arguments, **options):
            if failures:
                raise failures.pop()
            return original(*arguments, **options)

        return call

    for name in ("put_file", "cat_file"):
        monkeypatch.setattr(fs, name, flaky(getattr(fs, name)))
    remote_store.put(write_results(tmp_path / "a"), "a")
    assert files(remote_store) == ["a/summary.json"]
    failures.append(OSError("503 slow down"))
    assert list(remote_store.summaries(["a", "gone"])) == ["a"]
    failures += [OSError("503 slow down\nmore")] * 4
    with pytest.raises(GsanetError, match=r"^memory://bucket/masks cannot be read or written: 503 slow down$"):
        remote_store.put(write_results(tmp_path / "b"), "b")


def test_unknown_protocol_is_an_error():
    with pytest.raises(GsanetError, match="cannot write results to nowhere://x: "):
        RemoteStore("nowhere://x")


@pytest.mark.process
@pytest.mark.fake_networks
def test_uploaded_results_equal_local_ones_and_are_kept(remote_store, tmp_path, batch):
    clip = make_clip(tmp_path / "clips" / "a", 5)
    batch = replace(batch, out=remote_store.out, save=("masks", "overlay"))
    worker = ClipWorker(batch)
    (job,) = plan_batch([parse_clip(clip)], batch, TimeRange())
    result = worker.run(job, 1, lambda done, total: None)
    assert (result.state, result.frames) == ("done", 5), result.error
    local_folder = segment_to_folder(clip, tmp_path / "local", segmenter=load_segmenter(), save=batch.save)
    fs = fsspec.filesystem("memory")
    fs.get("/bucket/masks/a", str(tmp_path / "fetched"), recursive=True)
    assert read_files(tmp_path / "fetched") == read_files(local_folder)

    with pytest.raises(GsanetError, match="masks/a exists already: --resume"):
        plan_batch([parse_clip(clip)], batch, TimeRange())
    resumed = replace(batch, existing="resume")
    (job,) = plan_batch([parse_clip(clip)], resumed, TimeRange())
    assert worker.run(job, 1, lambda done, total: None).state == "kept"
    (clip / "00004.png").unlink()
    (job,) = plan_batch([parse_clip(clip)], resumed, TimeRange())
    assert job.error and "has changed since it was segmented into memory://bucket/masks/a" in job.error


def test_missing_bucket_is_an_error_and_not_created(remote_store, tmp_path, monkeypatch):
    def no_bucket(*arguments, **options):
        raise FileNotFoundError("The specified bucket does not exist")

    monkeypatch.setattr(type(fsspec.filesystem("memory")), "pipe_file", no_bucket)
    with pytest.raises(GsanetError, match=r"cannot write to memory://bucket/masks: this bucket .* does not exist"):
        remote_store.put(write_results(tmp_path, "masks/0.png"), "clip")
    assert not fsspec.filesystem("memory").exists("/bucket")
