"""``make quality`` in a fresh clone: downloads, missing data, and two runs on one cache. No network is used."""

import hashlib
import importlib
import json
import os
import pickle
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from fractions import Fraction
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import cv2
import numpy as np
import pytest

from benchmarks.quality import cached_session as cache
from benchmarks.quality.fetch_clips import read_sources
from gsanet import Segmenter, open_clip
from gsanet.utils.errors import GsanetError
from gsanet.utils.locks import hold_lock
from gsanet.video import VideoWriter
from gsanet.video.images.io import write_mask

SCRIPTS = Path(__file__).parents[2] / "benchmarks/quality"

PART_SETS = ("parts", "parts_report")


def git(folder, *words):
    clean = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    command = ["git", "-C", folder, "-c", "user.name=test", "-c", "user.email=test@example.com", *words]
    return subprocess.check_output(command, text=True, env=clean | {"GIT_CONFIG_GLOBAL": os.devnull}).strip()


@pytest.fixture(scope="module")
def upstream(tmp_path_factory):
    """Columns of sources.tsv for a video in a repository. A later commit has deleted the video."""
    if not shutil.which("git"):
        pytest.skip("git is not installed")
    folder = tmp_path_factory.mktemp("upstream")
    with VideoWriter(folder / "square.mp4", Fraction(48)) as writer:
        for index in range(6):
            frame = np.zeros((128, 192, 3), np.uint8)
            frame[40:88, 60 + 4 * index : 108 + 4 * index] = (240, 60, 30)
            writer.write(frame)
    sha256 = hashlib.sha256((folder / "square.mp4").read_bytes()).hexdigest()
    (folder / "text").write_text("text")
    for words in ("init -q", "config uploadpack.allowFilter true", "add .", "commit -m a", "rm *.mp4", "commit -m b"):
        git(folder, *words.split())
    commit = git(folder, "rev-parse", "HEAD~")
    return {"repository": folder.as_uri(), "commit": commit, "path": "square.mp4", "sha256": sha256}


@pytest.fixture
def clone(tmp_path, monkeypatch, upstream):
    """A copy of the scripts without ``../shared``, and its modules. Each public set has one clip."""
    folder = tmp_path / "clone/benchmarks/quality"
    shutil.copytree(SCRIPTS.parent, folder.parent, ignore=shutil.ignore_patterns("*.safetensors", "*.json", "labels"))
    (tmp_path / "clone/train_networks").symlink_to(SCRIPTS.parents[1] / "train_networks")
    label = np.zeros((64, 96), bool)
    label[20:44, 30:54] = True
    for name in ("subjects/small", "everyday/whole", "mends/marked", *(f"{name}/whole" for name in PART_SETS)):
        (folder / "labels" / name).mkdir(parents=True)
        write_mask(folder / "labels" / name / "00000.png", label)

    def write_sources(**changes):
        reduction = {"frames": "2", "step": "2", "size": "96x64", "fps": "24"}
        small = {"set": "subjects", "clip": "small"} | upstream | reduction | changes
        whole = {"set": "everyday", "clip": "whole"} | upstream | dict.fromkeys(reduction, "-")
        marked = whole | {"set": "mends", "clip": "marked"}
        parts = [(whole | {"set": name}).values() for name in PART_SETS]
        rows = small, small.values(), whole.values(), marked.values(), *parts
        (folder / "labels/sources.tsv").write_text("\n".join(map("\t".join, rows)))

    write_sources()
    monkeypatch.delenv("GSANET_SHARED", raising=False)
    monkeypatch.setenv("GIT_ALLOW_PROTOCOL", "file")
    monkeypatch.syspath_prepend(folder.parents[1])
    originals = forget_benchmarks()
    names = ("fetch_clips", "scores", "mends", "sets", "run")
    modules = {name: importlib.import_module(f"benchmarks.quality.{name}") for name in names}
    yield SimpleNamespace(root=folder.parents[1], folder=folder, write_sources=write_sources, **modules)
    forget_benchmarks()
    sys.modules.update(originals)


def forget_benchmarks():
    """Removes the imported modules of the package, and returns them."""
    return {name: sys.modules.pop(name) for name in [*sys.modules] if name.partition(".")[0] == "benchmarks"}


@pytest.fixture
def quality(clone, monkeypatch, capsys):
    """Runs run.py without networks. Returns its exit status, and its lines about missing data."""
    monkeypatch.setattr(clone.run, "open_segmenter", Mock())
    monkeypatch.setattr(clone.scores, "score_labelled", lambda *_: clone.run.Score(95, 90))
    monkeypatch.setattr(clone.scores, "score_parts", lambda *_: clone.run.Score(95, 90))
    monkeypatch.setattr(clone.scores, "score_photos", lambda *_: clone.run.Score(95, 90))
    monkeypatch.setattr(clone.sets, "score_mend", lambda *_: clone.run.Score(95, 90))
    monkeypatch.setattr(clone.sets, "score_split", lambda *_: clone.run.Score(95, 90))
    monkeypatch.setattr(clone.sets, "SPLIT", ("marked",))

    def run(*words):
        monkeypatch.setattr(sys, "argv", ["run.py", *words])
        return clone.run.main(), re.findall("Not scored: (.*)", capsys.readouterr().out)

    return run


def fetch(clone):
    """Downloads both clips. Returns their paths and the failures."""
    sources = [source for source in clone.fetch_clips.read_sources() if source.set in ("subjects", "everyday")]
    return *(source.file for source in sources), clone.fetch_clips.fetch_clips(sources)


def test_sources_labels_and_stored_scores_name_the_same_clips():
    sources = read_sources()
    stored = json.loads((SCRIPTS / "lite.json").read_text())
    clips = {(source.set, source.clip) for source in sources}
    assert clips == {file.parts[-3:-1] for file in SCRIPTS.glob("labels/*/*/*.png")}
    assert clips == {(name, clip) for name in ("subjects", "mends", "everyday", *PART_SETS) for clip in stored[name]}
    for source in sources:
        assert (len(source.commit), len(source.sha256)) == (40, 64)
        last = max(SCRIPTS.glob(f"labels/{source.set}/{source.clip}/*.png"))
        assert not source.reduction or int(last.stem) < source.reduction.frames


@pytest.mark.process
def test_fresh_clone(clone, monkeypatch):
    """The second run needs no download, reads the cache, and compares itself with the first one."""
    command = [
        sys.executable,
        "-m",
        "benchmarks.quality.run",
        "--sets",
        "subjects",
        "--store",
        "--set",
        "refine_size=112",
    ]
    rows = []
    for protocol in ("file", "none"):
        monkeypatch.setenv("GIT_ALLOW_PROTOCOL", protocol)
        line = subprocess.check_output(command, text=True, cwd=clone.root).splitlines()[2]
        rows.append([cell.strip() for cell in line.split("|")[1:]])
    first, second = rows
    assert first[:2] == ["subjects", "small"] and float(first[2]) > 80
    assert (first[4], float(second[4])) == ("", 0) and any(clone.root.glob("runs/quality/*/*"))


def test_clips_are_reduced_or_copied(clone, upstream):
    small, whole, failures = fetch(clone)
    assert not failures and hashlib.sha256(whole.read_bytes()).hexdigest() == upstream["sha256"]
    clip = open_clip(small)
    assert (clip.width, clip.height, clip.fps) == (96, 64, 24)
    assert [np.argmax(frame.image[32, :, 0] > 128) for frame in clip] == [30, 34]
    clone.write_sources(frames="3")
    assert open_clip(fetch(clone)[0]).length == 3


def test_neither_history_nor_other_files_are_downloaded(clone, upstream):
    with clone.fetch_clips._partial_clone(upstream["repository"], "HEAD") as folder:
        kinds = git(folder, "cat-file", "--batch-all-objects", "--batch-check=%(objecttype)")
    assert sorted(kinds.split()) == ["commit", "tree"]


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"repository": "file:///no/repository"}, "cannot download from file:///no/repository"),
        ({"commit": "1" * 40}, "cannot download"),
        ({"path": "other.mp4"}, "other.mp4"),
        ({"sha256": "0" * 64}, "another SHA-256"),
        ({"frames": "4"}, "3 of 4 frames"),
        ({"path": "text", "sha256": hashlib.sha256(b"text").hexdigest()}, "cannot reduce text"),
    ],
)
def test_a_failed_clip_leaves_no_file_and_stops_no_other(clone, changes, message):
    clone.write_sources(**changes)
    small, whole, failures = fetch(clone)
    assert message in failures[small] and "\n" not in failures[small]
    assert list(clone.root.glob("runs/clips/*/*")) == [whole]


def test_a_stopped_download_continues(clone, monkeypatch):
    small, whole, _ = fetch(clone)
    small.unlink()
    whole.write_bytes(b"finished")
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(clone.fetch_clips, "reduce_video", Mock(side_effect=KeyboardInterrupt))
        fetch(clone)
    assert not any(small.parent.iterdir())
    fetch(clone)
    assert small.is_file() and whole.read_bytes() == b"finished"


def test_shared_clips_need_no_git(quality, tmp_path, monkeypatch):
    (tmp_path / "shared/subjects/clips").mkdir(parents=True)
    (tmp_path / "shared/subjects/clips/small.mp4").touch()
    monkeypatch.setenv("PATH", str(tmp_path))
    assert quality("--sets", "subjects") == (0, [])
    status, gaps = quality()
    assert status == 1 and "everyday (whole): downloading needs git: install it" in gaps


def test_missing_sets_are_named_and_fail_only_on_request(clone, quality):
    status, gaps = quality("--store")
    scored = json.loads((clone.folder / "lite.json").read_text()).keys()
    assert status == 0 and scored == {"subjects", "photos", "mends", "split", "everyday", *PART_SETS}
    assert {gap.partition(": there is no ")[0] for gap in gaps} == clone.run.SETS.keys() - scored
    status, (gap,) = quality("--sets", "subjects,fur")
    assert status == 1 and gap.startswith("fur: ") and "GSANET_SHARED" in gap


def test_missing_clips_are_named(clone, quality):
    (clone.folder / "lite.json").write_text('{"subjects": {"gone": [1, 1]}, "fur": {"toy": [1, 1]}}')
    (clone.folder / "labels/subjects/small/00000.png").unlink()
    status, gaps = quality("--sets", "subjects")
    assert status == 1 and [gap.split(":")[0] for gap in gaps] == ["subjects (gone)", "subjects (small)"]
    assert quality("--clips", "whole") == (0, [])
    status, (gap,) = quality("--clips", "toy")
    assert status == 1 and gap.startswith("fur (toy): there is no ")


@pytest.mark.parametrize("words", ["--sets subjects,typo", "--clips small,typo", "--set typo"])
def test_typos_are_refused_before_any_download(clone, quality, words):
    with pytest.raises(GsanetError, match="typo"):
        quality(*words.split())
    assert not (clone.root / "runs").exists()


def test_a_clip_that_ends_before_its_labels_is_refused(clone):
    segmenter = SimpleNamespace(stream=lambda _: (result for result in ()))
    with pytest.raises(GsanetError, match="ends before its labelled frame 0"):
        clone.scores.score_labelled(Path("short.mp4"), clone.folder / "labels/subjects/small", segmenter)


def test_store_keeps_the_scores_of_another_run(clone, quality, tmp_path, monkeypatch):
    """The other run holds the lock, and writes while this one is blocked."""
    stored = clone.folder / "lite.json"
    with ThreadPoolExecutor(1) as other_run, ExitStack() as lock:
        assert other_run.submit(lock.enter_context, hold_lock(tmp_path / "store.lock")).result()

        def finish_other_run(_):
            stored.write_text('{"subjects": {"other": [2, 1]}}')
            other_run.submit(lock.close).result()

        monkeypatch.setattr("time.sleep", finish_other_run)
        quality("--sets", "subjects", "--store", "--cache", str(tmp_path))
    assert json.loads(stored.read_text()) == {"subjects": {"other": [2, 1], "small": [95, 90]}}


@pytest.fixture
def outputs(tmp_path):
    """Three files of a cache in *tmp_path*, the oldest first."""
    files = [tmp_path / ("0" * 40) / (letter * 40) for letter in "abc"]
    files[0].parent.mkdir()
    for time, file in enumerate(files):
        file.write_bytes(pickle.dumps("stored"))
        os.utime(file, (time, time))
    return files


def delete_before(monkeypatch, owner, name, file):
    """Another run prunes a *file* right before a function is called with it."""
    function, unlink = getattr(owner, name), os.unlink

    def late(path, *arguments, **options):
        if path == file and os.access(file, os.F_OK):
            unlink(file)
        return function(path, *arguments, **options)

    monkeypatch.setattr(owner, name, late)


@pytest.mark.parametrize("step", [(os, "utime"), (Path, "read_bytes")], ids=["touch", "read"])
def test_an_output_is_pruned_while_it_is_used(outputs, monkeypatch, step):
    with monkeypatch.context() as patch:
        delete_before(patch, *step, outputs[0])
        assert cache.cached(outputs[0], lambda: "computed") == "computed"
    assert cache.cached(outputs[0], pytest.fail) == "computed"


@pytest.mark.parametrize("length", [0, 14])
def test_a_damaged_output_is_computed_again(outputs, length):
    os.truncate(outputs[0], length)
    assert cache.cached(outputs[0], lambda: "computed") == "computed"


@pytest.mark.parametrize("step", ["stat", "unlink"])
def test_two_runs_prune_and_the_last_used_output_stays(outputs, monkeypatch, tmp_path, step):
    monkeypatch.setattr(cache, "CACHE_BYTES", outputs[0].stat().st_size)
    assert cache.cached(outputs[0], pytest.fail) == "stored"
    delete_before(monkeypatch, Path, step, outputs[2])
    cache.prune_cache(tmp_path)
    assert list(outputs[0].parent.iterdir()) == outputs[:1]


@pytest.mark.fake_networks
@pytest.mark.parametrize(("width", "holds"), [(30, True), (8, False), (60, False)], ids=["right", "thin", "too wide"])
def test_a_mend_holds_if_its_part_is_right_and_the_rest_is_no_worse(clone, tmp_path, width, holds):
    labels, label = clone.folder / "labels/mends/marked", np.zeros((128, 192), np.uint8)
    label[40:88, 60:108] = 255
    with VideoWriter(tmp_path / "square.mp4", Fraction(24)) as writer:
        for _ in range(2):
            writer.write(np.dstack([label] * 3))
    cv2.imwrite(str(labels / "00000.png"), cv2.circle(label, (150, 64), 14, clone.mends.MISSING_PART, cv2.FILLED))
    marks = [{"points": [[150.5, 64.5]], "width": width}]
    (labels / "marks.json").write_text(json.dumps({"use": "guide", "frame": 1, "marks": marks}))
    clone.mends.score_mend(tmp_path / "square.mp4", labels, Segmenter.from_pretrained())
    assert clone.mends.MENDS["marked"].before.part == 0 and clone.mends.MENDS["marked"].holds == holds


def test_a_lost_hand_is_a_fault_and_a_shifted_outline_is_none(clone, monkeypatch):
    label = np.zeros((200, 200), np.uint8)
    label[40:160, 60:120] = label[60:85, 120:145] = 255
    shifted, without_hand = np.roll(label > 0, 3, axis=1), (label > 0) & (np.arange(200) < 120)
    frames = [(Mock(), mask, label) for mask in (label > 0, shifted, shifted, without_hand)]
    monkeypatch.setattr(clone.scores, "labelled_frames", lambda *_: frames)
    assert clone.scores.score_parts(Path("clip.mp4"), Path("labels"), Mock()) == (75, 0)


def test_two_objects_share_the_part_of_a_split_mask(clone, tmp_path):
    label = np.zeros((8, 12), np.uint8)
    label[:4, :4], label[4:, 4:] = 255, clone.mends.MISSING_PART
    for index in (0, 2):
        cv2.imwrite(str(tmp_path / f"{index:05d}.png"), label)
    segmenter = Mock(**{"segment.return_value": [label > 0, label > 0, label == 255]})
    assert clone.mends.score_split(Path("clip.mp4"), tmp_path, segmenter).mean == pytest.approx(100 / 3)
    ids = segmenter.segment.call_args.kwargs["masks"][0]
    assert ((ids > 0) == (label > 0)).all() and (ids[4:, 8:] == 2).all() and np.count_nonzero(ids == 2) == 16
