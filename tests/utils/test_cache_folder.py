"""The cache folder: ``GSANET_CACHE`` or the default of the system."""

import sys
from pathlib import Path

import pytest

from gsanet.utils.paths import cache_folder


def test_the_environment_variable_sets_the_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("GSANET_CACHE", str(tmp_path / "cache"))
    assert cache_folder() == tmp_path / "cache"
    assert not (tmp_path / "cache").exists()
    monkeypatch.setenv("GSANET_CACHE", "~/cache")
    assert cache_folder() == Path.home() / "cache"


@pytest.mark.skipif(not sys.platform.startswith("linux"), reason="XDG folders are for Linux")
def test_the_default_is_the_cache_folder_of_the_system(tmp_path, monkeypatch):
    monkeypatch.setenv("GSANET_CACHE", "")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    assert cache_folder() == tmp_path / "gsanet"
    monkeypatch.delenv("XDG_CACHE_HOME")
    assert cache_folder() == Path.home() / ".cache" / "gsanet"
