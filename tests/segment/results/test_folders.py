"""Locked folders and leftovers of killed runs."""

import errno
import json
import os
import signal
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from gsanet.results.store.folder_locks import lock_folders
from gsanet.results.store.folder_names import hidden_sibling
from gsanet.results.store.folder_replacement import replace_folder
from gsanet.results.store.folder_transaction import folder_transaction
from gsanet.utils import files
from gsanet.utils.errors import GsanetError, RetryableError

SCRIPT = """
import sys
from pathlib import Path
from gsanet.results.store.folder_locks import lock_folders
with lock_folders([Path(name) for name in sys.argv[1:]]):
    print("ready", flush=True)
    sys.stdin.read()
"""


@contextmanager
def other_run(*folders):
    """Another process that locks these folders until the block ends."""
    command = [sys.executable, "-c", SCRIPT, *map(str, folders)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == "ready\n"
        yield process
        process.kill()


def half_written(folder):
    part = hidden_sibling(folder, ".part")
    (part / "masks").mkdir(parents=True)
    (part / "masks" / "00000.png").touch()
    return part


@pytest.mark.process
def test_two_runs_cannot_write_one_folder(tmp_path):
    out = tmp_path / "out"
    with other_run(out / "a", out / "b") as other:
        part = half_written(out / "a")
        message = rf"another run \(process {other.pid} on .+\) is writing .*b: wait"
        with pytest.raises(GsanetError, match=message), lock_folders([out / "c", out / "b"]):
            pytest.fail("b is locked by the other run")
        assert part.exists(), "the other run is writing it"
        # Other clips may use the same parent folder. One folder cannot be locked twice, even by one process.
        with (
            lock_folders([out / "c"]),
            pytest.raises(GsanetError, match=f"process {os.getpid()} "),
            lock_folders([out / "c"]),
        ):
            pytest.fail("c is locked")
    with lock_folders([out / "a"]):
        pass
    assert list(out.iterdir()) == [], "no files are left"


@pytest.mark.process
def test_next_run_removes_leftovers_of_a_killed_run(tmp_path):
    out = tmp_path / "out"
    with other_run(out / "a", out / ("x" * 100)) as other:
        half_written(out / "a")
        # A run killed between two renames: the previous results are restored.
        hidden_sibling(out / "b", ".old").mkdir()
        other.send_signal(signal.SIGKILL)
        other.wait()
    (lock_file,) = (path for path in out.iterdir() if path.suffix == ".run")
    lock_info = json.loads(lock_file.read_text())
    lock_file.write_text(json.dumps({**lock_info, "folders": ["a", "b", "../../etc"]}))
    foreign = out / ".somebody.part"
    foreign.mkdir()
    with lock_folders([out / "c"]):
        pass
    assert sorted(path.name for path in out.iterdir()) == [".somebody.part", "b"]


def test_without_locks_the_process_id_decides(tmp_path, without_locks, monkeypatch):
    with lock_folders([tmp_path / "a"]):
        half_written(tmp_path / "a")
        with pytest.raises(GsanetError, match="another run"), lock_folders([tmp_path / "a"]):
            pytest.fail("its process is running")
        monkeypatch.setattr("psutil.pid_exists", lambda _: False)
        with monkeypatch.context() as patch:
            patch.setattr("socket.gethostname", lambda: "another host")
            with pytest.raises(GsanetError, match="another run"), lock_folders([tmp_path / "a"]):
                pytest.fail("the ID belongs to another host")
        with lock_folders([tmp_path / "a"]):
            pass
        assert not any(tmp_path.iterdir())


@pytest.mark.parametrize(
    "error", [BrokenPipeError(errno.EPIPE, "Broken pipe"), TimeoutError(), OSError(errno.ENOSPC, "Full", "log.txt")]
)
def test_an_error_of_a_callback_is_no_write_error(tmp_path, error):
    with pytest.raises(OSError) as caught, folder_transaction(tmp_path / "a", {}):
        raise error
    assert caught.value is error and not any(tmp_path.iterdir())


@pytest.mark.parametrize("names_file", [False, True])
def test_a_full_disk_is_a_write_error(tmp_path, names_file):
    with (
        pytest.raises(RetryableError, match=r"^cannot write .*a: .*Full"),
        folder_transaction(tmp_path / "a", {}) as new,
    ):
        raise OSError(errno.ENOSPC, "Full", str(new / "coco.json") if names_file else None)


@pytest.mark.parametrize("name", [".a.old/masks/00000.png", ".a.part/notes.txt", ".a.part/summary.json"])
def test_hidden_files_of_the_user_stay(tmp_path, name):
    paths = [tmp_path / name, tmp_path / ".gsanet-mine.run"]
    for path in paths:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
    with pytest.raises(GsanetError, match="is in the way"), lock_folders([tmp_path / "a"]):
        pytest.fail("the run would delete the folder")
    assert all(path.exists() for path in paths)


def test_ctrl_c_between_two_renames_keeps_the_old_results(tmp_path, monkeypatch):
    def move(source, target):
        source.replace(target)
        if target.name == ".a.old":
            raise KeyboardInterrupt

    (tmp_path / "a" / "old").mkdir(parents=True)
    monkeypatch.setattr("gsanet.results.store.folder_replacement.move", move)
    with pytest.raises(KeyboardInterrupt), folder_transaction(tmp_path / "a", {}):
        half_written(tmp_path / "a")
    assert sorted(path.name for path in tmp_path.rglob("*")) == ["a", "old"]


def test_empty_folder_of_a_failed_run_is_removed(tmp_path):
    with pytest.raises(ValueError), lock_folders([tmp_path / "new" / "a"]):
        assert (tmp_path / "new").is_dir()
        raise ValueError
    assert not (tmp_path / "new").exists()
    (tmp_path / "file").touch()
    with pytest.raises(RetryableError, match=r"cannot make the folder .*file"), lock_folders([tmp_path / "file" / "a"]):
        pytest.fail("file is not a folder")


@pytest.mark.parametrize("exists", [False, True])
@pytest.mark.parametrize("failures", [2, 1000])
def test_results_are_kept_if_windows_cannot_rename_the_folder(tmp_path, monkeypatch, exists, failures):
    """A virus scanner or a player may have a file of the folder open."""
    calls = []
    replace = Path.replace

    def refuse(path, target):
        calls.append(path)
        if len(calls) <= failures:
            raise PermissionError(13, "Permission denied")
        return replace(path, target)

    folder, part = tmp_path / "a", half_written(tmp_path / "a")
    if exists:
        folder.mkdir()
    monkeypatch.setattr(Path, "replace", refuse)
    monkeypatch.setattr(files, "_MOVE_SECONDS", 0.3)
    if exists and failures > 100:
        with pytest.raises(GsanetError, match=r"cannot replace .*: the new results are in ") as caught:
            replace_folder(part, folder)
        folder = Path(str(caught.value).rpartition(" in ")[2])
    else:
        replace_folder(part, folder)
    assert (folder / "masks" / "00000.png").exists()
