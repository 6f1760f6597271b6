"""Processors and memory that a container may use."""

import pytest

from gsanet.utils import processes


@pytest.fixture
def control_groups(tmp_path, monkeypatch):
    """Writes files of control groups."""
    monkeypatch.setattr(processes, "CONTROL_GROUPS", tmp_path)

    def write(**texts):
        for name, text in texts.items():
            file = tmp_path / name.replace("__", "/").replace("_", ".", 1)
            file.parent.mkdir(exist_ok=True)
            file.write_text(f"{text}\n")

    return write


@pytest.mark.parametrize(
    ("files", "count"),
    [
        ({}, 6),
        ({"cpu_max": "max 100000"}, 6),
        ({"cpu_max": "150000 100000"}, 2),
        ({"cpu_max": "5000 100000"}, 1),
        ({"cpu_max": "900000 100000"}, 6),
        ({"cpu__cpu_cfs_quota_us": "150000", "cpu__cpu_cfs_period_us": "100000"}, 2),
        ({"cpu__cpu_cfs_quota_us": "-1", "cpu__cpu_cfs_period_us": "100000"}, 6),
    ],
)
def test_cpu_count_with_a_container_limit(control_groups, monkeypatch, files, count):
    """With ``docker run --cpus 1.5``, the system still lists all processors."""
    monkeypatch.setattr("os.process_cpu_count", lambda: 6)
    control_groups(**files)
    assert processes.cpu_count() == count


def test_free_memory_is_plausible():
    free = processes.free_memory()
    assert 0 < free < 1 << 50


@pytest.mark.parametrize(
    "files",
    [
        {"memory_max": 5000, "memory_current": 4900, "memory_stat": "anon 900\ninactive_file 3000"},
        {
            "memory__memory_limit_in_bytes": 5000,
            "memory__memory_usage_in_bytes": 4900,
            "memory__memory_stat": "inactive_file 1\ntotal_inactive_file 3000",
        },
    ],
    ids=["version 2", "version 1"],
)
def test_free_memory_of_a_container_includes_its_file_cache(control_groups, files):
    control_groups(**files)
    assert processes.free_memory() == 3100
