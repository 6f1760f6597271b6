"""Names of result folders, and resumed runs."""

import itertools
import json
import os
import shutil
from pathlib import Path

import numpy as np
import pytest

from gsanet.results.clip_folder import segment_clip, segment_to_folder
from gsanet.results.resume.clip_jobs import ClipJob, plan_clips, skip_finished
from gsanet.results.resume.settings import mask_settings
from gsanet.results.store.folder_names import shorten_name, unique_folder_names
from gsanet.segment.options import Options
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import write_rgb
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.inputs.fingerprint import same_source, source_fingerprint
from gsanet.video.trim import TimeRange
from real_networks import LITE
from summaries import summary_with

pytestmark = pytest.mark.fake_networks


@pytest.fixture
def segmenter(tiny_runtime):
    return Segmenter(tiny_runtime, name="tiny", flow="none", smooth=False, size=64)


@pytest.fixture
def working_dir(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.mark.parametrize(
    ("paths", "expected"),
    [
        (["x/one.mp4", "y/two.mp4"], ["one", "two"]),
        (["a/clip.mp4", "b/clip.mp4"], ["a-clip", "b-clip"]),
        (["a/clip.mp4", "a/clip.mov"], ["clip-mp4", "clip-mov"]),
        (["a/clip.mp4", "b/clip.mp4", "b/clip.mov"], ["a-clip-mp4", "b-clip-mp4", "b-clip-mov"]),
        (["1/a/clip.mp4", "2/a/clip.mp4"], ["1-a-clip", "2-a-clip"]),
        (["a/clip.mp4", "b/Clip.mp4", "c/other.mp4"], ["a-clip", "b-Clip", "other"]),
        (["rtsp://cam1/live", "rtsp://cam2/live"], ["cam1-live", "cam2-live"]),
    ],
    ids=lambda value: ",".join(value),
)
def test_clips_with_equal_names_get_different_folders(working_dir, paths, expected):
    clips = [parse_clip(path) for path in paths]
    assert unique_folder_names(clips) == expected
    for order in itertools.permutations(range(len(clips))):
        assert unique_folder_names([clips[i] for i in order]) == [expected[i] for i in order], (
            "the order changes no name"
        )


def test_folder_names_differ_in_more_than_case(working_dir):
    paths = ["a/clip.mp4", "b/clip.mp4", "c/a-clip.mp4", *("d" * 300 + f"/{'long' * 60}{i}.mp4" for i in range(2))]
    names = unique_folder_names([parse_clip(path) for path in paths])
    assert len(set(names)) == 5 and names[:2] == ["a-clip", "b-clip"] and names[2].startswith("a-clip-")
    assert all(len(os.fsencode(name)) <= 240 for name in names)
    assert shorten_name("x" * 240) == "x" * 240 and len(shorten_name("x" * 241)) == 240


def test_two_clips_with_equal_names_in_one_call(segmenter, short_clip, working_dir):
    for folder in ("a", "b"):
        Path(folder).mkdir()
        shutil.copy(short_clip, f"{folder}/clip.mp4")
    sources = [Path("a/clip.mp4"), Path("b/clip.mp4"), Path("a/clip.mp4")]
    for plan in plan_clips(sources, Path("out")):
        segment_clip(segmenter, plan, save=("masks",))
    assert sorted(path.name for path in Path("out").iterdir()) == ["a-clip", "b-clip"]
    jobs = skip_finished(plan_clips(sources[::-1], Path("out"), "resume"), segmenter, ("masks",))
    assert [(job.source.display_name, job.folder.name, job.finished) for job in jobs] == [
        ("a/clip.mp4", "a-clip", True),
        ("b/clip.mp4", "b-clip", True),
    ]


def change_contents(path):
    """Changes one byte, so the size stays the same."""
    data = bytearray(path.read_bytes())
    data[len(data) // 2] ^= 255
    path.write_bytes(bytes(data))


def test_resume_recognizes_the_source(segmenter, short_clip, working_dir):
    Path("a").mkdir()
    clip = Path(shutil.copy(short_clip, "a/clip.mp4"))
    (job,) = plan_clips([clip], Path("out"))
    segment_clip(segmenter, job, save=("masks",))
    summary = json.loads((job.folder / "summary.json").read_text())

    def resume(path):
        (job,) = skip_finished(plan_clips([path], Path("out"), "resume"), segmenter, ("masks",))
        if job.error:
            with pytest.raises(GsanetError):
                segment_clip(segmenter, job, save=("masks",))
        return job.finished, job.error

    assert resume(clip) == (True, None)
    os.utime(clip, (1, 1))
    assert resume(clip) == (True, None), "a copy may have another modification time"
    Path("b").mkdir()
    assert resume(Path(shutil.copy(clip, "b/clip.mp4"))) == (True, None), "moved"
    change_contents(Path("b/clip.mp4"))
    finished, error = resume(Path("b/clip.mp4"))
    assert not finished and error is not None
    assert error.startswith("out/clip holds the results of another clip, a/clip.mp4, not of b/clip.mp4: choose another")
    change_contents(clip)
    finished, error = resume(clip)
    assert not finished and "a/clip.mp4 has changed since it was segmented into out/clip" in error
    (job,) = plan_clips([clip], Path("out"), "overwrite")
    assert job.error is None

    # Summaries of old releases identify the source by its path only.
    del summary["format"], summary["source_facts"], summary["part"]
    Path("out/clip/summary.json").write_text(json.dumps(summary))
    assert resume(clip) == (True, None)
    assert "another clip" in str(resume(Path("b/clip.mp4"))[1])
    clip.unlink()
    assert resume(Path("b/clip.mp4")) == (True, None), "moved"


def test_resume_notices_changed_weights(tiny_weights, short_clip, working_dir):
    """The file keeps its name, as after more training."""
    weights = Path(shutil.copy(tiny_weights, "mine.safetensors"))

    def load():
        return Segmenter.from_pretrained(weights, device="cpu", precision="float32", flow="none", smooth=False, size=64)

    (job,) = plan_clips([short_clip], Path("out"))
    segment_clip(load(), job, save=("masks",))
    summary = json.loads((job.folder / "summary.json").read_text())
    os.utime(weights, (1, 1))
    jobs = plan_clips([short_clip], Path("out"), "resume")
    assert skip_finished(jobs, load(), ("masks",))[0].finished
    data = bytearray(weights.read_bytes())
    for position in range(len(data) // 2, len(data), 1000):
        data[position] ^= 1
    weights.write_bytes(data)
    changed = load()
    with pytest.raises(GsanetError, match=r"made with other settings \(weights "):
        skip_finished(jobs, changed, ("masks",))
    # Summaries of old releases have no hash of the weights.
    del summary["weights"]
    Path("out/tiny/summary.json").write_text(json.dumps(summary))
    assert skip_finished(plan_clips([short_clip], Path("out"), "resume"), changed, ("masks",))[0].finished


def test_resume_on_another_machine(segmenter, short_clip, working_dir):
    """The machine chooses the runtime, and float32 or bfloat16."""
    (job,) = plan_clips([short_clip], Path("out"))
    segment_clip(segmenter, job, save=("masks",))
    summary = json.loads((job.folder / "summary.json").read_text())

    def is_finished(**changes):
        Path("out/tiny/summary.json").write_text(json.dumps({**summary, **changes}))
        return skip_finished(plan_clips([short_clip], Path("out"), "resume"), segmenter, ("masks",))[0].finished

    assert all(
        is_finished(precision=name, runtime=runtime)
        for name in ("float32", "bfloat16")
        for runtime in ("torch", "onnx")
    )
    with pytest.raises(GsanetError, match="precision int8 there"):
        is_finished(precision="int8")


def test_resume_notices_a_changed_background(segmenter, short_clip, working_dir):
    """The background image keeps its name but has other contents."""

    def run(background="beach.png"):
        segment_to_folder(
            short_clip, "out", segmenter=segmenter, save="composite", background=background, existing="resume"
        )

    write_rgb(Path("beach.png"), np.full((40, 60, 3), 80, np.uint8))
    run(Path("beach.png"))
    run()
    assert json.loads(Path("out/tiny/summary.json").read_text())["background"] == "beach.png"
    shutil.copy("beach.png", "moved.png")
    run("moved.png")
    write_rgb(Path("beach.png"), np.full((40, 60, 3), 90, np.uint8))
    with pytest.raises(GsanetError, match=r"made with other settings \(background_hash "):
        run()
    with pytest.raises(GsanetError, match=r"\(background beach.png there, green now\)"):
        run("green")


@pytest.mark.parametrize(
    ("file", "options"),
    [("flow/clip/00000.flo", {"flow": "flow"}), ("w.pth", {"flow": "raft-small", "flow_weights": "w.pth"})],
)
def test_resume_notices_changed_flow_files(segmenter, working_dir, file, options):
    Path(file).parent.mkdir(parents=True, exist_ok=True)
    Path(file).write_bytes(b"before")
    segmenter.options = Options(**options)
    settings = dict(mask_settings(segmenter, parse_clip("clip.mp4"), TimeRange()))
    summary = summary_with(**settings, given=segmenter.options.given, corrected=["00000"])
    job = ClipJob(parse_clip("clip.mp4"), Path("out/clip"), previous_summary=summary)
    assert skip_finished([job], segmenter, ("masks",))[0].finished
    Path(file).write_bytes(b"after!")
    with pytest.raises(
        GsanetError, match=r"made with other settings \(flow_hash .* and your corrections; --mask out/clip/masks "
    ):
        skip_finished([job], segmenter, ("masks",))


@pytest.mark.parametrize(
    ("file", "option"), [("00000.png", "masks"), ("00000.png@0", "masks"), ("w.onnx", "refine"), ("flow", "flow")]
)
def test_resume_after_files_have_moved(segmenter, working_dir, file, option):
    path = Path("here", file.partition("@")[0], "clip/00000.flo" if option == "flow" else "")
    path.parent.mkdir(parents=True)
    if option == "refine":
        shutil.copy(LITE.tracker.decoder, path)
    else:
        write_rgb(path, np.zeros((64, 96, 3), np.uint8))

    def settings_with(name):
        value = [name] if option == "masks" else name
        segmenter.options = Options(**{option: value})
        return dict(mask_settings(segmenter, parse_clip("clip.mp4"), TimeRange()))

    summary = summary_with(**settings_with(f"here/{file}"), given=json.loads(json.dumps(segmenter.options.given)))
    Path("here").rename("there")
    settings_with(f"there/{file}")
    job = ClipJob(parse_clip("clip.mp4"), Path("out/clip"), previous_summary=summary)
    assert skip_finished([job], segmenter, ("masks",))[0].finished


def test_invalid_value_for_existing_results(working_dir):
    with pytest.raises(GsanetError, match="existing must be one of error, resume, overwrite, got overwite"):
        plan_clips([Path("clip.mp4")], Path("out"), "overwite")


def test_changed_clip_does_not_stop_the_others(segmenter, short_clip, working_dir):
    for name in ("x.mp4", "y.mp4"):
        shutil.copy(short_clip, name)
    sources = [Path("x.mp4"), Path("y.mp4")]
    for job in plan_clips(sources, Path("out")):
        segment_clip(segmenter, job, save=("masks",))
    change_contents(Path("x.mp4"))
    jobs = skip_finished(plan_clips(sources, Path("out"), "resume"), segmenter, ("masks",))
    assert [(job.finished, bool(job.error)) for job in jobs] == [(False, True), (True, False)]
    with pytest.raises(GsanetError, match=r"x\.mp4 has changed since"):
        segment_to_folder("x.mp4", "out", segmenter=segmenter, save=("masks",), existing="resume")


def test_fingerprint_of_a_folder(tiny_frames, working_dir):
    Path("f").mkdir()
    for i in range(12):
        write_rgb(Path(f"f/{i:03d}.png"), tiny_frames[i])
    folder, pattern = source_fingerprint(parse_clip("f")), source_fingerprint(parse_clip("f/%03d.png"))
    assert folder["files"] == 12 and folder["bytes"] == sum(file.stat().st_size for file in Path("f").iterdir())
    assert same_source(folder, pattern) and folder["path"] == pattern["path"] == str(working_dir / "f")
    (working_dir / "f" / "notes.txt").write_text("no frame")
    assert same_source(folder, source_fingerprint(parse_clip("f")))
    write_rgb(Path("f/011.png"), tiny_frames[0])
    assert not same_source(folder, source_fingerprint(parse_clip("f")))


def test_live_sources_are_never_finished(working_dir):
    for address in ("-", "0"):
        fingerprint = source_fingerprint(parse_clip(address))
        assert not same_source(fingerprint, fingerprint)
    first, other = (source_fingerprint(parse_clip(f"https://h.example/clip.mp4?id={i}")) for i in (1, 2))
    assert same_source(first, first) and not same_source(first, other)
    assert first["address"] == "https://h.example/clip.mp4"
