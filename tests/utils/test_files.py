"""Atomic writes, and cleanup of temporary files."""

import os
import struct
import subprocess
import sys
import threading

import numpy as np
import pytest

from gsanet.utils import files
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import ENDING, atomic_write, remove_leftovers, write_text
from gsanet.utils.user_data import read_secret, write_secret


def names(folder):
    return sorted(file.name for file in folder.iterdir())


def test_a_file_is_replaced_atomically(tmp_path):
    write_text(tmp_path / "a.txt", "old")
    with atomic_write(tmp_path / "a.txt") as temp_file:
        temp_file.write_text("new")
        assert (tmp_path / "a.txt").read_text() == "old", "the old file stays until the new one is complete"
    assert (tmp_path / "a.txt").read_text() == "new"
    assert names(tmp_path) == ["a.txt"]


@pytest.mark.skipif(not hasattr(os, "mkfifo"), reason="no named pipes here")
def test_a_named_pipe_is_not_replaced(tmp_path):
    """An atomic write would replace /dev/stdout or /dev/null by a regular file."""
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    reader = os.open(pipe, os.O_RDONLY | os.O_NONBLOCK)
    try:
        write_text(pipe, "new")
        assert pipe.is_fifo() and os.read(reader, 100) == b"new"
    finally:
        os.close(reader)
    assert names(tmp_path) == ["pipe"]


def test_folders_are_created_only_with_parents(tmp_path):
    with pytest.raises(GsanetError, match=r"cannot write .*a\.txt: No such file"):
        write_text(tmp_path / "deep" / "er" / "a.txt", "")
    assert not (tmp_path / "deep").exists()
    write_text(tmp_path / "deep" / "er" / "a.txt", "größer", parents=True)
    assert (tmp_path / "deep" / "er" / "a.txt").read_bytes() == "größer".encode()


@pytest.mark.parametrize("error", [ValueError("bad"), KeyboardInterrupt(), GsanetError("not this")])
def test_a_failed_write_keeps_the_old_file(tmp_path, error):
    write_text(tmp_path / "a.txt", "old")
    with pytest.raises(type(error)), atomic_write(tmp_path / "a.txt") as temp_file:
        temp_file.write_text("incomplete")
        raise error
    assert (tmp_path / "a.txt").read_text() == "old"
    assert names(tmp_path) == ["a.txt"]


def test_the_error_of_a_full_disk_names_the_file(tmp_path):
    with pytest.raises(GsanetError) as caught, atomic_write(tmp_path / "a.txt") as temp_file:
        temp_file.write_text("half")
        raise OSError(28, "No space left on device", str(temp_file))
    assert str(caught.value) == f"cannot write {tmp_path / 'a.txt'}: No space left on device"
    assert names(tmp_path) == []


def test_a_folder_instead_of_the_file_is_an_error(tmp_path):
    (tmp_path / "a.txt").mkdir()
    with pytest.raises(GsanetError, match=r"cannot write .*a\.txt: .+") as caught:
        write_text(tmp_path / "a.txt", "new")
    assert "\n" not in str(caught.value)
    assert names(tmp_path) == ["a.txt"]


def test_threads_do_not_collide(tmp_path):
    """All threads write at the same time. The file has the text of one of them."""
    count = 8
    barrier = threading.Barrier(count)
    temp_files = []

    def write(number):
        with atomic_write(tmp_path / "a.txt") as temp_file:
            temp_file.write_text(str(number) * 1000)
            temp_files.append(temp_file)
            barrier.wait()

    threads = [threading.Thread(target=write, args=(number,)) for number in range(count)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len(set(temp_files)) == count
    written = (tmp_path / "a.txt").read_text()
    assert len(written) == 1000 and len(set(written)) == 1
    assert names(tmp_path) == ["a.txt"]


def test_names_of_temporary_files(tmp_path):
    with atomic_write(tmp_path / "a.txt") as temp_file:
        temp_file.touch()
        name = temp_file.name
        assert name.startswith(".a.txt.") and str(os.getpid()) in name and name.endswith(ENDING)
        assert temp_file.parent == tmp_path, "renaming works within one file system only"


def save_mask(path):
    from gsanet.video.images.io import write_mask

    write_mask(path, np.ones((4, 4), bool))


def save_flow(path):
    from gsanet.flow.flo_files import write_vectors

    write_vectors(path.with_suffix(".flo"), np.zeros((4, 4, 2), np.float32))


def save_result(path):
    from gsanet.evaluation.result import Result

    Result("a", "davis16", "J&F", [], [], {}).save(path)


def save_cache(path):
    from gsanet.data.cache import open_cache

    open_cache(path, [1], lambda value: (np.full((2,), value, np.uint8),), ["a"], [1])


@pytest.mark.parametrize("write", [save_mask, save_flow, save_result, save_cache])
def test_all_writers_delete_incomplete_files(write, tmp_path, monkeypatch):
    def raise_disk_full(self, target):
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(files.Path, "replace", raise_disk_full)
    with pytest.raises(GsanetError, match=r"cannot write .*: No space left on device$"):
        write(tmp_path / "a")
    assert not [file for file in tmp_path.rglob("*") if file.is_file()]


@pytest.mark.parametrize("name", ["x" * 251 + ".txt", "字" * 83 + ".txt", "é" * 125 + ".txt"])
def test_file_names_of_maximum_length(tmp_path, name):
    write_text(tmp_path / name, "text")
    assert [file.name for file in tmp_path.iterdir()] == [name]


WRITE_AND_WAIT = """
import os, sys
from pathlib import Path
from gsanet.utils.files import atomic_write
with atomic_write(Path(sys.argv[1])) as temp_file:
    temp_file.write_text("half")
    print("writing", flush=True)
    sys.stdin.read()
"""


@pytest.mark.process
def test_leftovers_of_killed_processes_are_deleted(tmp_path):
    processes = [
        subprocess.Popen(
            [sys.executable, "-c", WRITE_AND_WAIT, str(tmp_path / name)], stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )
        for name in ("killed", "alive")
    ]
    killed, alive = processes
    try:
        for process in processes:
            assert process.stdout is not None and process.stdout.readline() == b"writing\n"
        killed.kill()
        killed.wait()
        with atomic_write(tmp_path / "video.mp4"):  # of this process; each temporary file has a lock file
            assert [name.split(".")[1] for name in names(tmp_path)] == ["alive", "alive", "video", "video"]
            remove_leftovers(tmp_path)
            assert [name.split(".")[1] for name in names(tmp_path)] == ["alive", "alive", "video", "video"]
        alive.communicate()
        assert (tmp_path / "alive").read_text() == "half"
    finally:
        for process in processes:
            process.kill()
            process.communicate()


def has_locked_content(path):
    """Whether a lock covers the first terabyte. On an SMB share, other descriptors could then not use the file."""
    import fcntl

    with path.open("r+b") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            fcntl.fcntl(file, 37, struct.pack("hhqqi0q", fcntl.F_WRLCK, os.SEEK_SET, 0, 1 << 40, 0))  # F_OFD_SETLK
        except BlockingIOError:
            return True
    return False


@pytest.mark.skipif(sys.platform != "linux", reason="describes the SMB client of Linux")
def test_a_temporary_file_can_be_written_on_an_smb_share(tmp_path):
    with atomic_write(tmp_path / "a.txt") as temp_file:
        assert not has_locked_content(temp_file)


def test_without_locks_files_are_written_and_temporary_files_stay(tmp_path, without_locks):
    (tmp_path / ".b.txt.1-2.part").touch()  # its writer may be running
    write_text(tmp_path / "a.txt", "new")
    assert names(tmp_path) == [".b.txt.1-2.part", "a.txt"]


def test_the_lock_file_of_a_killed_process_is_deleted(tmp_path):
    (tmp_path / ".a.txt.1-2.lock.part").touch()
    remove_leftovers(tmp_path)
    assert names(tmp_path) == []


@pytest.mark.skipif(sys.platform == "win32", reason="has no permission bits")
def test_a_private_file_is_private_from_its_creation_on(tmp_path):
    with atomic_write(tmp_path / "token", mode=0o600) as temp_file:
        assert temp_file.stat().st_mode & 0o077 == 0
    write_secret(tmp_path / "token", "secret")
    assert (tmp_path / "token").stat().st_mode & 0o077 == 0 and read_secret(tmp_path / "token") == "secret"


def test_an_unreadable_source_is_not_a_write_error(tmp_path):
    source, target = tmp_path / "in" / "frame.png", tmp_path / "out" / "a.txt"
    message = r"^cannot open .*frame\.png: No such file"
    with pytest.raises(GsanetError, match=message), atomic_write(target, parents=True) as temp_file:
        temp_file.write_bytes(source.read_bytes())
