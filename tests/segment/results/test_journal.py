"""A stopped run continues inside its clip."""

import json
import logging
import os
import shutil
from contextlib import nullcontext
from dataclasses import fields
from functools import partial
from types import SimpleNamespace

import cv2
import numpy as np
import pytest

from gsanet import Segmenter, open_clip, segment_to_file, segment_to_folder
from gsanet.results.clip_folder import segment_clip
from gsanet.results.resume.clip_jobs import ClipJob
from gsanet.results.resume.journal_records import encode_record, read_records
from gsanet.segment.backdrop.screen import find_screen
from gsanet.segment.backdrop.surface import Backdrop
from gsanet.segment.presets import QUALITY, QualityPreset
from gsanet.segment.result import FrameResult, TrackedObject, result_from_masks
from gsanet.segment.resume_point import ResumePoint
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Frame
from gsanet.video.inputs.clip_spec import parse_clip

pytestmark = pytest.mark.fake_networks


@pytest.fixture
def engine(known_masks, monkeypatch):
    """Raises its ``error`` in the place of the frame ``stop``, and keeps its latest resume ``point``."""
    known = Segmenter.stream
    state = SimpleNamespace(stop=None, point=None, error=KeyboardInterrupt(), change=lambda result: result)

    def stream(self, source, resume=None, **options):
        state.point = resume
        for result in known(self, source):
            if result.index == state.stop:
                raise state.error
            if resume is None or result.index > resume.last.index:
                if result.index == 0:
                    source.add_warning("a problem in the first frame")
                yield state.change(result.copy_with(shot=result.index // 2, flow=result.image))
        if state.stop is not None:
            raise state.error

    monkeypatch.setattr(Segmenter, "stream", stream)
    return state


@pytest.fixture
def out(tmp_path):
    return tmp_path / "out"


@pytest.fixture
def run(engine, clip, segmenter, out):
    def run(stop=None, **options):
        engine.stop = stop
        options = {"out": out, "save": "masks", "existing": "resume", "segmenter": segmenter, **options}
        if stop is None:
            return segment_to_folder(clip, **options)
        with pytest.raises(type(engine.error)):
            segment_to_folder(clip, **options)
        return None

    return run


def contents(folder):
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def names(folder):
    return sorted(path.name for path in folder.iterdir())


@pytest.mark.parametrize(
    ("options", "stops"),
    [
        ({"save": "masks,ids,probability,matte,coco,yolo,cvat,frames"}, [1, 3]),
        ({"save": "overlay"}, [2]),
        ({"save": "rle"}, [4]),
        ({"save": "cutout", "crop": True}, [2]),
        ({"every": 2, "start": 0.05}, [1]),
    ],
)
def test_outputs_are_those_of_an_unbroken_run(run, engine, out, tmp_path, options, stops):
    expected = contents(run(out=tmp_path / "whole", **options))
    for stop in stops:
        run(stop, **options)
        assert names(out) == [".clip.resume"]
    actual = contents(run(**options))
    assert engine.point.last.index == stops[-1] - 1 and names(out) == ["clip"]
    summary, whole = (json.loads(files.pop("summary.json")) for files in (actual, expected))
    assert actual == expected
    assert {key for key in whole if whole[key] != summary[key]} <= {"seconds", "frames_per_second", "notes"}
    assert summary["notes"] == [f"continues a stopped run after {stops[-1]} of {whole['frames']} frames"]


def test_resume_point_has_the_largest_views_of_the_latest_objects(run, engine, clip, monkeypatch):
    areas = [{1: 9, 2: 5, 7: 1}, {1: 4, 3: 8}, {1: 5, 3: 2, 4: 1}]
    engine.change = lambda result: result.copy_with(
        objects=tuple(TrackedObject(id, area, (0, 0, 1, 1), id < 4) for id, area in areas[result.index].items())
    )
    monkeypatch.setattr("gsanet.segment.resume_point.SETTINGS", SimpleNamespace(recognized=2))
    run(3)
    run(3)
    point = engine.point
    assert {id: view.index for id, view in point.views.items()} == {1: 0, 3: 1} and point.views[1].ids.any()
    assert (point.highest_id, point.last.index, point.last.shot) == (7, 2, 1)
    assert np.array_equal(point.last.image, [*open_clip(clip)][2].image)


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"threshold": 0.4}, r"\(threshold 0.5 there, 0.4 now\)"),
        ({"end": 0.2, "existing": "error"}, r"\(end none there, 0.2 now\)"),
        ({"end": 0.05}, "end none there"),  # one frame needs no journal
        ({"save": "ids"}, "has_ids"),
        ({"save": "flow"}, "--save flow cannot continue"),
        ({"every": 2, "watch": print}, "every 1 there"),
        ({}, "the clip has changed"),
    ],
)
def test_only_overwrite_replaces_a_stopped_run(run, engine, clip, short_clip, out, options, reason):
    run(2)
    stopped = contents(out)
    if not options:
        clip.write_bytes(short_clip.read_bytes())
    with pytest.raises(GsanetError, match=f"{reason}.*--overwrite"):
        run(**options)
    assert contents(out) == stopped
    run(**options | {"existing": "overwrite"})
    assert engine.point is None and names(out) == ["clip"]


def test_overwrite_says_that_it_starts_a_stopped_run_again(run, engine, caplog):
    run(2)
    with caplog.at_level(logging.INFO, "gsanet"):
        run(existing="overwrite")
    assert engine.point is None and "starts at frame 0, because" in caplog.text


def test_another_preset_is_named_instead_of_its_options(run):
    run(2, segmenter=Segmenter.from_pretrained(quality="fast"))
    with pytest.raises(GsanetError, match=r"\(quality fast there, best now\)"):
        run(segmenter=Segmenter.from_pretrained(quality="best"))


def test_a_run_continues_with_the_weights_and_presets_of_a_later_release(run, engine, monkeypatch):
    run(2, segmenter=Segmenter.from_pretrained())
    monkeypatch.setitem(QUALITY, "balanced", QualityPreset({**QUALITY["balanced"].options, "flip": True}))
    monkeypatch.setattr((later := Segmenter.from_pretrained()).runtime, "weights", "retrained")
    run(segmenter=later)
    assert engine.point.last.index == 1


def test_other_weights_of_the_user_do_not_continue_a_run(run, segmenter, monkeypatch):
    monkeypatch.setattr(segmenter.runtime, "weights", "first")
    run(2)
    monkeypatch.setattr(segmenter.runtime, "weights", "retrained")
    with pytest.raises(GsanetError, match="weights first there, retrained now"):
        run()


def test_a_job_of_the_server_starts_again_with_other_settings(run, engine, segmenter, clip, out):
    """Its user cannot give --overwrite."""
    run(2, threshold=0.4)
    engine.stop = None
    segment_clip(segmenter, ClipJob(parse_clip(clip), out / "clip", resumes=True), save=["masks"])
    assert engine.point is None and names(out) == ["clip"]


def test_a_stopped_overwrite_continues_after_the_old_results_are_deleted(run, engine):
    folder = run()
    run(2, existing="overwrite")
    shutil.rmtree(folder)
    run()
    assert engine.point.last.index == 1


def test_journal_outlasts_a_run_without_frames_and_serves_other_outputs(run, engine):
    run(2)
    run(0, threshold=0.4, existing="overwrite")
    assert open_clip(run(save="alpha") / "alpha.webm").length == 4 and engine.point.last.index == 1


@pytest.mark.parametrize(("cut", "tail", "last"), [(5, b"", 0), (5, b"wrong", 0), (0, bytes(99), 1), (0, b"x" * 99, 1)])
def test_damaged_end_is_dropped(run, engine, out, cut, tail, last):
    run(2)
    file = out / ".clip.resume"
    file.write_bytes(file.read_bytes()[: -cut or None] + tail)
    run(3)
    assert engine.point.last.index == last
    assert len(names(run() / "masks")) == 4 and engine.point.last.index == 2


def test_stopped_overwrite_keeps_the_old_results_and_continues(run, engine, out):
    before = contents(run())
    run(2, existing="overwrite", threshold=0.4)
    assert contents(run()) == before
    assert json.loads(contents(run(threshold=0.4))["summary.json"])["options"]["threshold"] == 0.4
    assert engine.point.last.index == 1 and names(out) == ["clip"]


def test_mask_that_is_edited_after_a_stopped_overwrite_stays(run):
    folder = run()
    run(2, existing="overwrite")
    cv2.imwrite(str(folder / "masks" / "00001.png"), np.zeros((64, 96), np.uint8))
    edited = contents(folder)
    assert contents(run()) == edited


def test_file_of_the_user_with_the_name_of_the_journal_stays(run, out):
    out.mkdir()
    (out / ".clip.resume").write_text("mine")
    run(2)
    assert b"was not made by gsanet" in contents(run())["summary.json"]
    assert (out / ".clip.resume").read_text() == "mine"


def test_clip_that_fails_leaves_no_journal(run, engine, out):
    engine.error = GsanetError("there is no object 9")
    run(2)
    assert not out.exists()


@pytest.mark.parametrize("content", [b"", bytes(500)], ids=["empty", "zeros"])
def test_journal_that_a_power_failure_has_emptied_is_replaced(run, engine, out, content):
    run(1)
    (out / ".clip.resume").write_bytes(content)
    run(2)
    run()
    assert engine.point.last.index == 1 and names(out) == ["clip"]


def test_journal_of_a_later_format_stays(run, out):
    run(2)
    (file,) = out.glob(".*.resume")
    file.write_bytes(file.read_bytes().replace(b'"format": 2', b'"format": 3'))
    with pytest.raises(GsanetError, match="of a newer gsanet"):
        run()
    assert file.exists()


@pytest.mark.parametrize("name", ["masks/00002.png", "overlay.mp4"])
def test_results_with_an_empty_file_are_written_again(run, name):
    folder = run(save="masks,overlay")
    before = (folder / name).read_bytes()
    (folder / name).write_bytes(b"")
    with pytest.raises(GsanetError, match=r"is empty.*--save masks,overlay"):
        run()
    assert contents(run(save="masks,overlay"))[name] == before


def test_an_empty_file_does_not_cost_an_edited_mask(run):
    folder = run()
    cv2.imwrite(str(folder / "masks" / "00001.png"), np.zeros((64, 96), np.uint8))
    (folder / "masks" / "00002.png").write_bytes(b"")
    edited = contents(folder)
    with pytest.raises(GsanetError, match=r"00002.png is empty.*your corrections"):
        run()
    assert contents(folder) == edited


def test_a_copy_of_another_mask_counts_as_an_edit(run):
    masks = run() / "masks"
    shutil.copy(masks / "00000.png", masks / "00001.png")
    (masks / "00002.png").write_bytes(b"")
    with pytest.raises(GsanetError, match="your corrections"):
        run()


@pytest.fixture
def run_file(engine, clip, segmenter, out):
    def run_file(stop=None, name="a.mov", **options):
        engine.stop = stop
        with nullcontext() if stop is None else pytest.raises(KeyboardInterrupt):
            return segment_to_file(clip, out / name, segmenter=segmenter, **options)

    return run_file


def test_results_are_on_disk_before_the_journal_is_deleted(run, run_file, out, monkeypatch):
    synced = set()

    def fsync(descriptor):
        if any(out.glob(".*.resume")):
            synced.add(os.fstat(descriptor).st_ino)

    monkeypatch.setattr(os, "fsync", fsync)
    for write in (lambda: [*run().rglob("*.*")], lambda: [run_file()]):
        synced.clear()
        assert {file.stat().st_ino for file in write()} <= synced


@pytest.mark.parametrize(("name", "options"), [("a.mov", {}), ("a.gif", {"crop": True}), ("{id}/a.mov", {})])
def test_single_file_continues(run_file, engine, out, name, options):
    file = run_file(name=name, **options)
    expected = contents(out)
    shutil.rmtree(out)
    run_file(2, name, **options)
    assert not file.exists()
    run_file(name=name, resume=True, **options)
    assert engine.point.last.index == 1 and contents(out) == expected


def test_a_repeated_call_continues_without_an_option(run, run_file, engine):
    for call in (partial(run, existing="error"), run_file):
        call(2)
        call(3)
        assert engine.point.last.index == 1
        call()
        assert engine.point.last.index == 2
        with pytest.raises(GsanetError, match="exists already"):
            call()


def test_another_option_does_not_replace_a_stopped_file(run_file, engine):
    run_file(2)
    with pytest.raises(GsanetError, match=r"end none there, 0.2 now.*--overwrite"):
        run_file(end=0.2)
    run_file()
    assert engine.point.last.index == 1


def test_overwrite_starts_a_stopped_file_again(run_file, engine):
    run_file(2)
    run_file(overwrite=True)
    assert engine.point is None


def test_resume_keeps_a_finished_file_and_replaces_an_empty_one(run_file):
    file = run_file()
    file.write_bytes(b"finished")
    assert run_file(resume=True).read_bytes() == b"finished"
    file.write_bytes(b"")
    assert open_clip(run_file(resume=True)).length == 4


@pytest.mark.parametrize("name", ["a.webm", "a.mkv", "a.mov", "a.mp4", "a.gif", "a.webp", "{id}.webm"])
def test_resume_keeps_a_file_only_with_its_source_and_settings(run_file, clip, short_clip, out, name):
    run_file(name=name)
    written = {file: file.stat().st_ino for file in out.iterdir()}
    run_file(name=name, resume=True)
    with pytest.raises(GsanetError, match="another source or with other settings"):
        run_file(name=name, resume=True, threshold=0.4)
    clip.write_bytes(short_clip.read_bytes())
    with pytest.raises(GsanetError, match="another source or with other settings"):
        run_file(name=name, resume=True)
    assert {file: file.stat().st_ino for file in out.iterdir()} == written


@pytest.mark.parametrize(
    "options", [{"every": 2}, {"grow": 1}, {"background": "red"}, {"save": "matte"}, {"matting": "none"}]
)
def test_each_choice_counts_as_a_setting_of_a_file(run_file, options):
    run_file()
    with pytest.raises(GsanetError, match="other settings"):
        run_file(resume=True, **options)


def test_resume_keeps_a_file_whose_clip_and_background_have_moved(clip, short_clip, segmenter, engine, tmp_path):
    beach = shutil.copy(short_clip, tmp_path / "beach.mp4")
    file = segment_to_file(clip, tmp_path / "a.mp4", segmenter=segmenter, background=beach)
    engine.stop = 0
    clip, beach = clip.rename(tmp_path / "moved.mp4"), beach.rename(tmp_path / "sea.mp4")
    assert segment_to_file(clip, file, segmenter=segmenter, background=beach, resume=True) == file


def test_stopped_overwrite_of_a_file_continues_unless_the_file_has_changed(run_file, engine):
    file = run_file()
    run_file(2, overwrite=True)
    run_file(3, resume=True)
    assert engine.point.last.index == 1
    file.write_bytes(b"mine")
    assert run_file(resume=True).read_bytes() == b"mine"


def cancel_after(count):
    def progress(done, total):
        if done >= count:
            raise ValueError("cancelled")

    return progress


@pytest.mark.parametrize("count", [2, 4])
@pytest.mark.parametrize("resumes", [False, True])
def test_a_callback_that_raises_leaves_a_journal_only_for_resume(run, run_file, out, count, resumes):
    with pytest.raises(ValueError, match="cancelled"):
        run(existing="resume" if resumes else "error", progress=cancel_after(count))
    with pytest.raises(ValueError, match="cancelled"):
        run_file(resume=resumes, progress=cancel_after(count))
    assert names(out) == [".a.mov.resume", ".clip.resume"] * resumes


def test_a_watch_callback_that_raises_leaves_no_journal(run, out):
    with pytest.raises(ZeroDivisionError):
        run(existing="error", watch=lambda result: 1 / 0)
    assert not out.exists()


def test_a_run_that_is_cancelled_before_its_first_frame_keeps_the_earlier_journal(run, out):
    run(2)
    with pytest.raises(ValueError, match="cancelled"):
        run(existing="error", progress=cancel_after(0))
    assert names(out) == [".clip.resume"]


@pytest.mark.parametrize("name", [".a.mov.old", ".a.mov.part"])
def test_hidden_folders_beside_a_single_file_stay_also_after_a_killed_run(run_file, out, name):
    locks = {}
    (out / name).mkdir(parents=True)
    (out / name / "notes.txt").write_text("mine")
    run_file(progress=lambda *_: locks.update({file: file.read_bytes() for file in out.glob("*.run")}))
    ((lock, content),) = locks.items()
    lock.write_bytes(content)
    run_file(overwrite=True)
    assert names(out) == [name, "a.mov"] and names(out / name) == ["notes.txt"]


def test_two_runs_cannot_write_one_file(run_file):
    with pytest.raises(GsanetError, match="another run"):
        run_file(progress=lambda *_: run_file())


def stored(result, frame, folder):
    with (folder / "record").open("w+b", buffering=0) as file:
        file.write(encode_record(result))
        return next(read_records(file, 0)).result(frame)


@pytest.mark.parametrize("threshold", [0.1, 0.3, 0.5, 0.62, 0.9])
@pytest.mark.parametrize("size", [(37, 53), (101, 151)])
def test_record_keeps_the_mask_and_all_fields(tmp_path, threshold, size):
    rng = np.random.default_rng(0)
    frame = Frame(3, 0.1, "Möwe", rng.integers(0, 255, (101, 151, 3), np.uint8), np.ones((101, 151), np.uint8))
    probability = cv2.resize(rng.random((9, 9), np.float32), size[::-1])
    backdrop = Backdrop((1, 2, 3), frame.image[:9, :7], 11, True, True, frame.alpha, None, True)
    result = result_from_masks(frame, probability, np.full(size, 300, np.uint16), threshold).copy_with(
        shot=2, predicted_iou=np.float32(0.7), from_user=True, backdrop_choice="none", backdrop=backdrop
    )
    again = stored(result, frame, tmp_path)
    assert np.abs(again.low_res_probability - probability).max() < 0.002
    for name in {"mask", *(field.name for field in fields(FrameResult))} - {"probability", "flow", "backdrop"}:
        np.testing.assert_equal(getattr(again, name), getattr(result, name), name)
    np.testing.assert_equal(vars(again.backdrop), vars(backdrop))


def test_filmed_screen_is_keyed_as_before(tmp_path):
    image = np.random.default_rng(0).normal((30, 170, 60), 4, (64, 96, 3)).astype(np.uint8)
    image[20:50, 30:60] = 200, 120, 90
    frame, mask = Frame(0, 0, "0", image), image[..., 0] > 100
    screen = find_screen(image, mask, (30, 170, 60))
    result = result_from_masks(frame, mask.astype(np.float32)).copy_with(backdrop=screen)
    again = stored(result, frame, tmp_path)
    assert again.backdrop.name == "#1eaa3c" and np.array_equal(again.cutout, result.cutout)


@pytest.mark.parametrize("last", [5, 11])
def test_engine_continues_with_the_numbers_of_the_whole_clip(tiny_clip, last):
    segmenter = Segmenter.from_pretrained()
    whole = [*segmenter.stream(tiny_clip)]
    rest = segmenter.stream(tiny_clip, resume=ResumePoint(whole[last], {}, 0))
    for new, old in zip(rest, whole[last + 1 :], strict=True):
        assert (new.index, new.time, new.name, new.shot) == (old.index, old.time, old.name, old.shot)
        (alone,) = segmenter.segment(old.image)  # the fake networks smear the masks between key frames
        assert np.count_nonzero(new.mask & alone) > 0.8 * np.count_nonzero(new.mask | alone)
