"""``--json``, ``--html`` and ``--report`` replace only the reports of gsanet."""

import json
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from gsanet.results.report_files import check_report_path, write_report_file
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import write_mask, write_rgb

pytestmark = pytest.mark.fake_networks

OF_THE_USER = {
    "annotations.json": '{"images": [], "annotations": [], "categories": []}',
    "logo.svg": '<svg xmlns="http://www.w3.org/2000/svg"/>',
    "pyproject.toml": '[project]\nname = "mine"',
    "index.html": "<!doctype html>\n<p>Measured by gsanet 0.8.0.</p>",
    "summary.json": '{"format": 2, "clip": "a", "versions": {"gsanet": "0.8.0"}}',
    "settings.json": '{"gsanet": "0.8.0"}',
    "annotated.json": '{"title": "", "root": "", "dry_run": true, "parts": [], "notes": [], "mine": 1}',
    "two_objects.jsonl": '{"title": "a"}\n{"title": "b"}',
    "indented.txt": " " * 200 + "notes",
}

COMMANDS = (
    "segment clip.mp4 -o out --save masks --resume --report",
    "evaluate masks set --json",
    "evaluate masks set --html",
    "prepare folder set -o data --json",
)


@pytest.fixture(autouse=True)
def _inputs(short_clip, tiny_frames, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("clip.mp4").write_bytes(short_clip.read_bytes())
    for folder in ("set/a/RGB", "set/a/GT", "masks/a"):
        Path(folder).mkdir(parents=True)
    for index, frame in enumerate(tiny_frames[:3]):
        write_rgb(Path(f"set/a/RGB/{index}.png"), frame)
        for folder in ("set/a/GT", "masks/a"):
            write_mask(Path(f"{folder}/{index}.png"), frame[..., 0] > 128)


@pytest.mark.parametrize("command", [*COMMANDS, "bench --json"])
def test_files_of_the_user_stay(gsanet, command):
    for name, text in OF_THE_USER.items():
        Path(name).write_text(text)
        code, _, err = gsanet(*command.split(), name)
        assert (code, Path(name).read_text()) == (1, text) and "is no report of gsanet" in err


@pytest.mark.parametrize("command", COMMANDS)
def test_an_empty_file_and_then_the_report_are_replaced(gsanet, command):
    (file := Path("report")).touch()
    for _ in range(2):
        written = file.stat().st_mtime_ns
        assert gsanet(*command.split(), file)[0] == 0 and file.stat().st_mtime_ns > written


def test_a_result_of_the_same_run_stays(gsanet):
    code, _, err = gsanet(*COMMANDS[0].split(), "out/clip/summary.json")
    assert code == 1 and "is no report" in err and "mask_hashes" in Path("out/clip/summary.json").read_text()


@pytest.mark.parametrize("name", ["batch.json", "score.json", "score.html"])
def test_stored_reports_of_an_earlier_release_are_replaced(shared, name):
    Path(name).write_bytes((shared / "released" / "bc546ce0" / name).read_bytes())
    write_report_file(Path(name), "new")
    assert Path(name).read_text() == "new"


@settings(max_examples=20, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(
    fields=st.sampled_from(
        [
            "arguments runs stages",
            "arguments machine runs stages",
            "arguments machine runs stages networks",
            "parts pictures_per_second pictures",
            "parts images_per_second images",
        ]
    ),
    value=st.none() | st.integers() | st.lists(st.floats(0, 1)),
)
def test_the_reports_of_bench_of_all_releases_are_replaced(fields, value):
    (file := Path("bench.json")).write_text(json.dumps(dict.fromkeys(fields.split(), value), indent=1))
    write_report_file(file, "new")
    assert file.read_text() == "new"


@pytest.mark.parametrize(
    ("path", "reason"),
    [
        ("clip.mp4/deep/r.json", "clip.mp4 is not a folder"),
        ("set", "it is a folder"),
        ("s3://bucket/r.json", "it must be a file on this machine"),
    ],
)
def test_a_wrong_path_is_found_before_the_run(path, reason):
    with pytest.raises(GsanetError, match=f"cannot write .*: .*{reason}"):
        check_report_path(Path(path))
    for valid in ("new/deep/r.json", "/dev/null"):
        check_report_path(Path(valid))
    assert not Path("new").exists()
