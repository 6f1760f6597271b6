"""The download of the data of the model free, from local folders."""

import subprocess
import sys

import pytest

from train_networks.labels import fetch
from train_networks.labels.free_videos import REPOSITORY

pytestmark = pytest.mark.process


def commit(folder, files):
    """Commits the *files* to the repository in a *folder*. Returns the hash."""
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    git = ["git", "-C", str(folder), "-c", "user.name=test", "-c", "user.email=test@example.com"]
    for command in ("init", "config uploadpack.allowFilter true", "add .", "commit --no-gpg-sign -m files"):
        subprocess.run([*git, *command.split()], check=True, capture_output=True)
    return subprocess.check_output([*git, "rev-parse", "HEAD"], text=True).strip()


@pytest.fixture
def server(tmp_path, monkeypatch, add_credit):
    """A folder with two repositories and an image of COCO. The command downloads from it into ``DATA`` beside it."""
    folder = tmp_path / "server"
    commits = {
        "owner/name": commit(folder / "owner/name", {"a b/[1].jpg": "photo", "clip.mp4": "free", "other.jpg": "other"}),
        REPOSITORY: commit(folder / REPOSITORY, {f"x_{part}.mp4": part for part in ("rgb", "mask", "alpha")}),
    }
    commit(folder / "owner/name", {"clip.mp4": "stock"})
    (folder / "val2017").mkdir()
    (folder / "val2017/7.jpg").write_text("coco")
    credits = [
        add_credit("owner/name/a b/[1].jpg"),
        add_credit("owner/name/clip.mp4", frames="0:14:1"),
        add_credit(f"{REPOSITORY}/x_rgb.mp4", frames="0:12:1"),
        add_credit("7", split="val2017"),
    ]
    monkeypatch.setattr(fetch, "read_credits", lambda: credits)
    monkeypatch.setattr(fetch, "read_commits", lambda: commits)
    addresses = ["--github", folder.as_uri(), "--coco", folder.as_uri()]
    monkeypatch.setattr(sys, "argv", ["fetch.py", str(tmp_path / "DATA"), *addresses])
    return folder


def contents(data):
    return {file.relative_to(data).as_posix(): file.read_text() for file in data.rglob("*") if file.is_file()}


def test_only_the_credited_files_arrive_at_their_commits_and_only_once(server, tmp_path):
    fetch.main()
    expected = {
        "photographs/owner/name/a b/[1].jpg": "photo",
        "real_clips/name/clip.mp4": "free",
        "real_clips/VideoMaMa/x_rgb.mp4": "rgb",
        "real_clips/VideoMaMa/x_mask.mp4": "mask",
        "coco/val2017/7.jpg": "coco",
    }
    assert contents(tmp_path / "DATA") == expected
    server.rename(tmp_path / "gone")
    fetch.main()
    assert contents(tmp_path / "DATA") == expected


def test_each_failure_is_named_and_the_other_files_arrive(server, tmp_path):
    (server / "owner").rename(server / "gone")
    (server / "val2017/7.jpg").unlink()
    with pytest.raises(SystemExit, match=r"^error: cannot download from .*owner/name .*\nerror: .*val2017/7\.jpg.*$"):
        fetch.main()
    assert sorted(contents(tmp_path / "DATA").values()) == ["mask", "rgb"]


@pytest.mark.usefixtures("server")
def test_a_file_that_its_commit_lacks_is_named(add_credit):
    fetch.read_credits().append(add_credit("owner/name/later.jpg"))
    with pytest.raises(SystemExit, match=r"owner/name has no file later\.jpg at the commit"):
        fetch.main()
