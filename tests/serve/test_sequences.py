"""Random sequences of a user's actions on a real server. The test sends what the page sends.

``GSANET_SEQUENCES=500`` runs so many sequences, and other ones at each run.
"""

import json
import os
import socket
import time
from dataclasses import dataclass, replace

import httpx
import numpy as np
import pytest
from hypothesis import HealthCheck, Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    invariant,
    precondition,
    rule,
    run_state_machine_as_test,
)
from serve_client import post, start_server, wait_for_job
from two_shots import (
    BOXES,
    CUT,
    FPS,
    FRAMES,
    FREE_SUBJECTS,
    HELD,
    HOLD,
    PROGRAM,
    SHOTS,
    SIZE,
    SUBJECTS,
    boxes_in,
    center,
    read_masks,
    write_clip,
)

from gsanet.preview.frames import decode_ids
from waiting import wait_until

pytestmark = pytest.mark.process

OPTIONS = {"size": 160, "flow": "dis-fast", "flow_size": 160}

numbers = st.integers(0, FRAMES - 1)
parts = st.tuples(numbers, numbers).map(lambda ends: range(min(ends), max(ends) + 1))
holds = st.sampled_from([None, None, 1, 3])
"""Frames after which a job waits for Stop, Cancel or a restart."""


class Server:
    """Keeps its port, so that it finds its jobs after a restart."""

    def __init__(self, temp):
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.temp, self.port = temp, free.getsockname()[1]
        self.client = httpx.Client(base_url=f"http://127.0.0.1:{self.port}", timeout=120)
        self.start()

    def start(self):
        self.process, _ = start_server("--no-page", temp=self.temp, port=self.port, program=PROGRAM)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def hold(self, frames):
        (self.temp / HOLD).write_text(str(frames or ""))
        (self.temp / HELD).unlink(missing_ok=True)

    def get(self, id, route=""):
        return self.client.get(f"/v1/jobs/{id}{route}").raise_for_status()

    def post(self, id, route, **options):
        answer = self.client.post(f"/v1/jobs/{id}/{route}", files={"options": (None, json.dumps(options))})
        assert answer.is_success, answer.text
        return answer.json()

    def object_ids(self, id):
        """Of each frame of a job, by the number of the frame."""
        frames, file = self.get(id, "/preview").json()["frames"], self.get(id, "/preview/file").content
        return {round(own * FPS): decode_ids(file[at + image :][:mask], SIZE) for own, at, image, mask, _ in frames}


@dataclass(frozen=True)
class Step:
    """A step of the page's history, with what the user expects of it."""

    id: str
    part: range
    """The frames between the handles."""
    removed: tuple[int, ...] = ()
    boxes: tuple[frozenset[str], ...] = SUBJECTS
    """Of each shot."""
    marked: frozenset[int] = frozenset()
    """The numbers of the shots in which the user has marked something."""
    painted: frozenset[str] = frozenset()
    """The boxes under a stroke. It stays in its frame, so the user does not mark the opposite in another one."""
    is_free: bool = False
    """Whether the job has the second model."""

    def with_boxes(self, shot, boxes):
        changed = tuple(frozenset(boxes) if own == shot else self.boxes[own] for own in range(len(SHOTS)))
        return replace(self, boxes=changed, marked=self.marked | {shot})


def times(part):
    return {"start": part.start / FPS, "end": part.stop / FPS}


def stroke(name, index):
    """It covers a box."""
    x, y = center(name, index)
    corners = [(x - 13, y - 13), (x + 13, y - 13), (x + 13, y + 13), (x - 13, y + 13), (x - 13, y - 13)]
    return {"points": corners, "width": 6, "fill": True}


def thing_click(index, point):
    return {"time": index / FPS, "hint": [point], "whole": True}


when_idle = precondition(lambda self: self.job["state"] == "done")


class User(RuleBasedStateMachine):
    """Works on the clip of the job *upload*. A fresh run of it has the masks *fresh*."""

    def __init__(self, server, upload, fresh):
        super().__init__()
        self.server, self.upload, self.fresh = server, upload, fresh
        self.steps, self.jobs, self.seen = [], set(), {}

    def teardown(self):
        for id in self.jobs:
            self.server.client.delete(f"/v1/jobs/{id}")

    @property
    def step(self):
        return self.steps[-1]

    @property
    def is_running(self):
        return self.job["state"] == "running"

    def settle(self):
        """Waits until the job of the step is over or held. After a failure, the page returns to the step before."""

        def has_settled():
            time.sleep(0.03)  # more requests would slow the job down
            is_held = (self.server.temp / HELD).exists()
            self.job = self.server.get(self.step.id).json()
            return self.job["state"] not in ("waiting", "running") or (is_held and self.job["progress"]["frames"])

        self.jobs.add(self.step.id)
        wait_until(has_settled)
        if self.job["state"] == "failed":
            first, last = self.job["part"][0] * FPS, (self.job["part"][1] or FRAMES) * FPS
            shots = {index >= CUT for index in range(FRAMES) if first - 0.5 < index < last - 0.5}
            assert "leaves no object" in self.job["error"] and not any(self.step.boxes[shot] for shot in shots)
            self.withdraw()
        elif self.job["state"] == "done":
            self.ids = self.server.object_ids(self.step.id)

    def withdraw(self):
        part = self.steps.pop().part
        self.steps[-1] = replace(self.step, part=part)
        self.settle()

    def correct(self, step, hold, **options):
        self.server.hold(hold)
        job = self.server.post(step.id, "corrections", **options, removed=step.removed)
        self.steps.append(replace(step, id=job["id"], removed=()))
        self.settle()

    def submit_part(self, hold):
        self.server.hold(hold)
        old, job = self.step, self.server.post(self.step.id, "part", **times(self.step.part), removed=self.step.removed)
        if job["progress"]["frames"]:
            self.steps = [replace(step, id=job["id"]) if step.id == old.id else step for step in self.steps]
        else:
            self.steps.append(replace(old, id=job["id"], removed=()))
        self.settle()

    def pick(self, number, box):
        """A frame that is cut out, its shot, and one of its boxes."""
        index = sorted(self.ids)[number % len(self.ids)]
        return index, int(index >= CUT), BOXES[index >= CUT][box]

    def ids_of(self, shot, name):
        """The IDs of a box in the last finished job."""
        return {int(ids[center(name, index)[::-1]]) for index, ids in self.ids.items() if index in SHOTS[shot]} - {0}

    def missing_things(self, index):
        """The boxes of a frame that have a thumbnail with a plus sign, each with its point."""
        things, shot = self.server.post(self.step.id, "things", time=index / FPS), int(index >= CUT)
        points = (thing["point"] for thing in things)
        named = {min(BOXES[shot], key=lambda name: abs(center(name, index)[0] - x)): (x, y) for x, y in points}
        return {name: point for name, point in named.items() if name not in self.step.boxes[shot]}

    def unfinished(self):
        """The numbers of the frames that a stopped correction has not finished."""
        return {min(self.ids) + index for first, last in self.job["uncorrected"] for index in range(first, last + 1)}

    @initialize(part=st.just(range(FRAMES)) | parts, restarts=st.sampled_from([False, False, False, True]))
    def open(self, part, restarts):
        self.may_restart = restarts  # it takes seconds
        self.server.hold(None)
        form = {"job": self.upload, "preview": "true", "options": json.dumps(OPTIONS | times(part))}
        job = self.server.client.post("/v1/jobs", files={name: (None, text) for name, text in form.items()}).json()
        self.steps.append(Step(job["id"], part))
        self.settle()

    @when_idle
    @rule(number=numbers, box=st.integers(0, 2))
    def remove(self, number, box):
        """Clicks the thumbnails of a box."""
        _, shot, name = self.pick(number, box)
        if (ids := self.ids_of(shot, name)) and not self.unfinished():
            step = self.step.with_boxes(shot, self.step.boxes[shot] - {name})
            self.steps.append(replace(step, removed=tuple({*step.removed, *ids})))

    @when_idle
    @rule(number=numbers, box=st.integers(0, 2), paints=st.booleans(), replaces=st.booleans(), hold=holds)
    def add(self, number, box, paints, replaces, hold):
        index, shot, name = self.pick(number, box)
        if name in self.step.painted - self.step.boxes[shot] and not replaces:
            return
        step = self.step.with_boxes(shot, {name} if replaces else self.step.boxes[shot] | {name})
        step = replace(step, painted=step.painted | {name}) if paints else step
        mark = stroke(name, index) if paints else {"points": [center(name, index)]}
        self.correct(step, hold, time=index / FPS, marks=[mark], object=0, replace=replaces)

    @when_idle
    @rule(number=numbers, hold=holds)
    def add_thing(self, number, hold):
        index, shot, _ = self.pick(number, 0)
        if not self.unfinished() and (things := self.missing_things(index)):
            name, point = things.popitem()
            step = self.step.with_boxes(shot, self.step.boxes[shot] | {name})
            self.correct(step, hold, **thing_click(index, point))

    @when_idle
    @rule(number=numbers, box=st.integers(0, 2), other=numbers)
    def click_quickly(self, number, box, other):
        """Adds a thing, and during that request removes a box and adds another thing.

        The page gives the removal to the new job, whose objects keep their IDs. The second request waits for that job.
        """
        (index, shot, name), (later, later_shot, _) = self.pick(number, box), self.pick(other, 0)
        if self.unfinished() or not (things := self.missing_things(index)):
            return
        later_things, ids = self.missing_things(later), self.ids_of(shot, name) - {*self.step.removed}
        added, point = things.popitem()
        self.correct(self.step.with_boxes(shot, self.step.boxes[shot] | {added}), None, **thing_click(index, point))
        if ids:
            self.steps.append(replace(self.step.with_boxes(shot, self.step.boxes[shot] - {name}), removed=tuple(ids)))
        if later_things:
            added, point = next(iter(later_things.items()))
            step = self.step.with_boxes(later_shot, self.step.boxes[later_shot] | {added})
            self.correct(step, None, **thing_click(later, point))

    @when_idle
    @rule(number=numbers, box=st.integers(0, 2), hold=holds)
    def erase(self, number, box, hold):
        index, shot, name = self.pick(number, box)
        if name in self.step.painted:
            return
        mark = stroke(name, index) | {"width": 14, "keep": False}
        step = replace(self.step.with_boxes(shot, self.step.boxes[shot] - {name}), painted=self.step.painted | {name})
        self.correct(step, hold, time=index / FPS, marks=[mark], object=0)

    @precondition(lambda self: self.job["state"] == "done" and self.step.removed)
    @rule(hold=holds)
    def remove_leftovers(self, hold):
        self.correct(self.step, hold)

    @when_idle
    @rule(change=st.sampled_from([{"quality": "best"}, {"backdrop": "none"}]), hold=holds)
    def run_again(self, change, hold):
        self.correct(self.step, hold, **change, part=[*times(self.step.part).values()])

    @precondition(lambda self: self.job["state"] == "done" and not self.step.is_free)
    @rule(hold=holds)
    def run_for_commercial_use(self, hold):
        """Only the shots without marks get the subjects of the second model."""
        step = self.step
        boxes = tuple((step.boxes if shot in step.marked else FREE_SUBJECTS)[shot] for shot in range(len(SHOTS)))
        self.correct(replace(step, boxes=boxes, is_free=True), hold, commercial=True, part=[*times(step.part).values()])

    @when_idle
    @rule(part=parts, hold=holds)
    def trim(self, part, hold):
        """After Stop, only Continue starts the work again."""
        had_all = {*self.step.part} <= self.ids.keys()
        self.steps.append(replace(self.step, part=part))
        if had_all and not {*part} <= self.ids.keys():
            self.submit_part(hold)

    @precondition(lambda self: self.job["state"] == "done" and len(self.step.part) < FRAMES)
    @rule(hold=holds)
    def widen(self, hold):
        self.trim(range(FRAMES), hold)

    @precondition(lambda self: self.job["can_stop"])
    @rule()
    def stop(self):
        self.server.post(self.step.id, "stop")
        self.settle()

    @precondition(lambda self: self.is_running and self.job["applies_corrections"])
    @rule()
    def cancel(self):
        self.server.client.delete(f"/v1/jobs/{self.step.id}")
        self.withdraw()

    @precondition(lambda self: self.is_running)
    @rule()
    def wait(self):
        self.server.hold(None)
        wait_for_job(self.server.client, self.step.id)
        self.settle()

    @precondition(lambda self: not self.is_running and (self.unfinished() or {*self.step.part} - self.ids.keys()))
    @rule(hold=holds)
    def resume(self, hold):
        if self.unfinished():
            self.correct(self.step, hold)
        else:
            self.submit_part(hold)

    @precondition(lambda self: not self.is_running and len(self.steps) > 1)
    @rule()
    def undo(self):
        self.steps.pop()
        self.settle()

    @precondition(lambda self: self.may_restart and len(self.steps) > 1)
    @rule()
    def restart(self):
        self.may_restart = False
        self.server.kill()
        self.server.hold(None)
        self.server.start()
        wait_for_job(self.server.client, self.step.id)
        self.settle()

    @when_idle
    @invariant()
    def a_finished_job_keeps_its_masks(self):
        """So Undo returns them exactly, also after a restart."""
        earlier = self.seen.setdefault(self.step.id, self.ids)
        assert earlier.keys() == self.ids.keys() and all(np.array_equal(earlier[i], self.ids[i]) for i in earlier)

    @when_idle
    @invariant()
    def the_download_is_what_the_user_expects(self):
        step, unfinished = self.step, self.unfinished()
        ready = {*step.part} & self.ids.keys()
        if not ready:
            return
        kept = sorted({int(id) for ids in self.ids.values() for id in np.unique(ids)} - {0, *step.removed})
        export = self.server.post(step.id, "exports", format="masks", objects=kept, **times(step.part))["id"]
        self.jobs.add(export)
        warnings = " ".join(wait_for_job(self.server.client, export)["warnings"])
        masks = read_masks(self.server.get(export, "/results/masks.zip").content)
        missing, uncorrected = len(step.part) - len(ready), len(ready & unfinished)
        assert masks.keys() == ready and self.job["not_repeated"] == []
        assert self.job["commercial_use"] == step.is_free
        assert (f"lacks {missing} frame" in warnings) if missing else ("lacks" not in warnings)
        assert (f"not finished {uncorrected} of" in warnings) if uncorrected else ("not finished" not in warnings)
        for index, mask in masks.items():
            if int(index >= CUT) not in step.marked and not step.is_free:
                assert (mask != self.fresh[index]).sum() < 0.1 * self.fresh[index].sum(), f"frame {index}"
            if index not in unfinished:
                assert boxes_in(mask, index) == step.boxes[index >= CUT], f"frame {index}"


@pytest.fixture
def server(tmp_path):
    server = Server(tmp_path)
    yield server
    server.kill()


def test_no_sequence_of_actions_loses_a_subject_or_a_correction(server, tmp_path):
    upload = post(server.client, write_clip(tmp_path / "clip.mp4"), OPTIONS, preview=(None, "true")).json()["id"]
    wait_for_job(server.client, upload)
    fresh = {index: ids > 0 for index, ids in server.object_ids(upload).items()}
    assert [boxes_in(fresh[index], index) for index in fresh] == [SUBJECTS[index >= CUT] for index in range(FRAMES)]
    count = int(os.environ.get("GSANET_SEQUENCES", 0))
    options = settings(
        max_examples=count or 6,
        stateful_step_count=30 if count else 14,
        derandomize=not count,
        database=None,
        deadline=None,
        phases=[Phase.generate],  # shrinking would take hours
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(lambda: User(server, upload, fresh), settings=options)
