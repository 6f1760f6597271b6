"""Properties of the migrations of jobs and projects. ``tests/released`` has files of real releases."""

import json
from copy import deepcopy

import numpy as np
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.extra.numpy import arrays

from gsanet.migrations.job import migrate_corrected_masks, migrate_job
from gsanet.migrations.project import migrate_project
from gsanet.results.store.annotations import encode_rle
from gsanet.serve.desktop.projects import Project
from gsanet.serve.jobs.job import STATE, ServedJob

quick = settings(max_examples=40, derandomize=True, deadline=None)

NUMBERS, NAMES = st.integers(1, 500), st.text(max_size=8)


@st.composite
def old_frames(draw):
    """Each release has appended fields."""
    boxes = draw(st.lists(st.tuples(NUMBERS, st.lists(NUMBERS, min_size=4, max_size=4)).map(list), max_size=2))
    start = [draw(NUMBERS) / 25, draw(NUMBERS), draw(NUMBERS), draw(NUMBERS), boxes]
    added = [draw(st.booleans()), draw(NUMBERS), [draw(NUMBERS) for _ in boxes], None, draw(st.booleans())]
    return start + added[: draw(st.integers(0, len(added)))]


@st.composite
def old_jobs(draw):
    kind = draw(st.sampled_from(["segmentation", "export", "correction"]))
    has_preview = kind == "correction" or (kind == "segmentation" and draw(st.booleans()))
    export = draw(st.sampled_from([None, {"format": "gif"}])) if kind == "export" else None
    has_frames = has_preview or bool(export)
    corrections = st.lists(st.tuples(NUMBERS, st.just({"hint": [[1, 2]]})).map(list), max_size=2 * has_frames)
    required = {
        "name": NAMES,
        "options": st.fixed_dictionaries({}, optional={"quality": st.just("fast"), "fovea": st.booleans()}),
        "state": st.sampled_from(["waiting", "done", "failed"]),
        "views": st.lists(old_frames(), max_size=3 * has_frames),
        "corrections": corrections,
        "frames": NUMBERS,
    }
    later = {"origin": NAMES, "model": NAMES, "notes": st.lists(NAMES), "replaced_views": st.lists(old_frames())}
    fixed = {"id": "a", "kind": kind, "watch": has_preview, "export": export, "media": [".mp4", 96, 64, 1.0, "video"]}
    return fixed | {"clip_info": {}} | draw(st.fixed_dictionaries(required, optional=later))


@quick
@given(old=old_jobs())
def test_an_old_job_opens_whole(tmp_path_factory, old):
    folder = tmp_path_factory.getbasetemp()
    (folder / STATE).write_text(json.dumps(old))
    job = ServedJob.load(folder)
    assert (job.kind, job.has_preview, job.state) == (old["kind"], old["watch"], old["state"])
    assert (job.upload.name, job.progress.frames, job.model) == (old["name"], old["frames"], old.get("model"))
    assert job.settings.values["quality"] == old["options"].get("quality", "balanced")
    assert len(job.corrections) == len(old["corrections"])
    for view, stored in zip((job.request if old["export"] else job.preview).views, old["views"], strict=True):
        assert len(view.areas) == len(view.boxes)
        assert json.loads(json.dumps(view))[: len(stored)] == stored


@st.composite
def old_shots(draw):
    """Of format 2: finished marks, perhaps a removal with its masks, and waiting marks. Each mark has another x."""
    first, finished, waiting = draw(NUMBERS), draw(st.integers(0, 2)), draw(st.integers(0, 2))
    marks = [{"time": first + 1, "hint": [[x, 0]]} for x in range(finished + waiting)]
    masks = draw(st.lists(arrays(bool, (2, 3)), max_size=2))
    kept = [{"time": first + number, "mask": encode_rle(mask)} for number, mask in enumerate(masks)]
    steps = [*marks[:finished], *[{"time": first, "objects": [3]}] * bool(kept), *marks[finished:]]
    return {"first": first, "last": first + 2, "steps": steps, "kept": kept}, masks, finished * bool(kept)


@quick
@given(case=old_shots())
def test_the_kept_masks_of_an_old_job_are_chosen_and_its_other_marks_wait(tmp_path_factory, case):
    (shot, masks, shown), folder = case, tmp_path_factory.getbasetemp()
    request = {"task": "correct", "repeats": True, "kept_masks": shot["kept"]}
    preview = {"corrections": [[0, step] for step in shot["steps"]], "outside": [shot]}
    old = {"id": "a", "format": 2, "state": "running", "request": request, "preview": preview}
    (folder / STATE).write_text(json.dumps(old))
    job = ServedJob.load(folder)
    (outside,), applied = job.preview.outside, job.corrections[: job.preview.applied]
    assert outside.masks == tuple(job.request.masks) and outside.applied == tuple(applied)
    assert outside.waiting == job.preview.unfinished.waiting
    for chosen, mask in zip(outside.masks, masks, strict=True):
        assert np.array_equal(chosen.decode((2, 3)).ids, mask) and bool(chosen.kept_ids) == mask.any()
    xs = [[step.hint[0][0] for step in steps if step.hint] for steps in (applied, dict(outside.waiting))]
    assert xs == [[*range(shown)], [*range(shown, len(shot["steps"]) - bool(masks))]]


@st.composite
def old_projects(draw):
    own = {"part": st.lists(NUMBERS, min_size=2, max_size=2), "edits": st.dictionaries(NAMES, NAMES, max_size=2)}
    steps = st.lists(st.fixed_dictionaries({"id": NAMES}, optional=own), min_size=1, max_size=3)
    required = {"key": NAMES, "name": NAMES, "order": NUMBERS, "changed": NUMBERS, "steps": steps, "at": st.just(0)}
    return draw(st.fixed_dictionaries(required, optional=own))


@quick
@given(old_projects())
def test_each_step_of_an_old_project_keeps_its_trim_and_edits(old):
    project = Project.model_validate(migrate_project(old))
    for step, stored in zip(json.loads(project.to_json())["steps"], old["steps"], strict=True):
        assert stored.items() <= step.items() and step.get("partOfJob") == old.get("part")
        assert step.get("edits") == stored.get("edits", old.get("edits"))


@quick
@given(st.tuples(st.just(migrate_job), old_jobs()) | st.tuples(st.just(migrate_project), old_projects()))
def test_a_migration_changes_neither_its_input_nor_a_current_file(case):
    migrate, old = case
    copy = deepcopy(old)
    current = migrate(old)
    assert old == copy and migrate(current) == current


@quick
@given(st.integers(0, 3), st.booleans())
def test_each_corrected_mask_has_a_mend(count, has_mends):
    masks, mends = [np.ones((2, 3), np.uint16)] * count, [np.ones((2, 3), bool)] * count
    _, *migrated = migrate_corrected_masks([np.arange(count), *masks, *mends * has_mends])
    assert [bool(array.all()) for array in migrated] == [True] * count + [has_mends] * count
