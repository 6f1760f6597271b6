"""Temporary folders: cleanup and permissions."""

import sys
import tempfile

from gsanet.utils.temp_folder import TempFolder


def test_folders_of_killed_processes_are_deleted(tmp_path, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    dead, new = tmp_path / "gsanet-serve-dead", tmp_path / "gsanet-serve-new"
    dead.mkdir()
    (dead / ".gsanet-temporary").touch()
    new.mkdir()  # without the marker: its process is starting
    first = TempFolder("serve")
    second = TempFolder("serve")
    assert sorted(tmp_path.iterdir()) == sorted([first.path, second.path, new])
    if sys.platform != "win32":  # has no permission bits
        assert first.path.stat().st_mode & 0o077 == 0
    first.close()
    second.close()
    assert list(tmp_path.iterdir()) == [new]


def test_folder_in_another_folder(tmp_path):
    dead = tmp_path / "gsanet-adapt-dead"
    dead.mkdir()
    (dead / ".gsanet-temporary").touch()
    folder = TempFolder("adapt", tmp_path)
    assert list(tmp_path.iterdir()) == [folder.path]
    folder.close()
