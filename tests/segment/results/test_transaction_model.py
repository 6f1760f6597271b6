"""Any order of paint, commands and stops loses no paint, and leaves all outputs with the same masks."""

import json
import os
import shutil
import signal
from contextlib import ExitStack, chdir, contextmanager, suppress
from itertools import count
from pathlib import Path
from tempfile import mkdtemp
from unittest.mock import patch

import numpy as np
import pytest
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule, run_state_machine_as_test
from PIL import Image
from still_results import ADDED, FRAMES, OTHER, SMALL, ClickNetwork, point, read_masks, run_command, write_still_results

from gsanet import GsanetError, open_clip
from gsanet.data.rle import decode_rle
from gsanet.results.correct.folder import undo_correction
from gsanet.results.correct.painted_masks import edited_frames
from gsanet.results.render.renderer import Renderer
from gsanet.results.store import folder_locks, folder_replacement
from gsanet.results.store.find_results import find_results
from gsanet.results.store.stored_results import StoredResults

pytestmark = pytest.mark.fake_networks

MOMENTS = {
    "before the lock": (folder_locks, "_lock_names"),
    "while frames are written": (Renderer, "__call__"),
    "between the renames": (folder_replacement, "move"),
}

PAINTED = st.integers(1, FRAMES - 1)
"""Clicks go into frame 0, because they may change the paint of their own frame."""

EVENTS = st.none() | st.tuples(
    st.sampled_from(["paint", "second command", "Ctrl-C", "kill"]),
    st.sampled_from([*MOMENTS]),
    st.sampled_from([0, 1, 3, 25]),
    PAINTED,
)
"""What happens during a command, at which moment, after how many such moments, and the frame for paint."""


class ResultFolder(RuleBasedStateMachine):
    def __init__(self, root, image):
        super().__init__()
        self.root, self.stack = Path(mkdtemp(dir=root)), ExitStack()
        self.folder = write_still_results(self.root, image)
        self.masks = read_masks(self.folder)
        self.painted = set()
        self.waiting = set()  # the painted frames that the next correction must follow
        self.corrections = []  # the masks before each one, and the frames that it has followed
        self.strokes = count(1)

    def teardown(self):
        self.stack.close()

    @initialize(is_inside=st.booleans(), clicks=st.integers(0, 2))
    def start(self, is_inside, clicks):
        self.directory = self.folder if is_inside else self.root
        self.stack.enter_context(chdir(self.directory))
        for place in (ADDED, OTHER)[:clicks]:
            self.correct(("--keep", point(place)), None, None)

    @rule(index=PAINTED)
    def paint(self, index):
        mask = self.masks[index].copy()
        mask[4:16, 4:16], mask[0] = True, np.arange(96) < next(self.strokes)
        with suppress(FileNotFoundError):  # the editor reports that it cannot save
            Image.fromarray(mask).save(self.folder / "masks" / f"{index:05d}.png")
            self.masks[index] = mask
            self.painted.add(index)
            self.waiting.add(index)

    @rule(
        click=st.sampled_from([(), ("--keep", point(ADDED)), ("--remove", point(SMALL))]),
        only=st.none() | PAINTED,
        event=EVENTS,
    )
    def correct(self, click, only, event):
        frames = ("--frames", only) if only in self.waiting else ()
        if (output := self.command("correct", self.folder, *click, *frames, event=event)) and "nothing" not in output:
            followed = {only} if frames else {*self.waiting_at_start}
            self.corrections.append((self.masks.copy(), followed))
            self.waiting -= followed
            others = [*{*range(FRAMES)} - self.painted]
            self.masks[others] = read_masks(self.folder)[others]

    @rule(event=EVENTS)
    def undo(self, event):
        if self.command("correct", self.folder, "--undo", event=event):
            self.take_back()

    @rule(event=EVENTS)
    def render_in_place(self, event):
        if self.command("render", self.folder, "--save", "rle", "--overwrite", event=event):
            assert (self.folder / "rle.jsonl").exists()

    @rule(name=st.sampled_from(["masks.mkv", "copy"]), event=EVENTS)
    def render_elsewhere(self, name, event):
        out, before = Path(mkdtemp(dir=self.root), name), self.masks.copy()
        if self.command("render", self.folder, "-o", out, "--save", "masks", event=event):
            found = read_masks(out / "film") if out.is_dir() else [f.image[..., 0] > 127 for f in open_clip(out)]
            assert np.array_equal(found, before) or np.array_equal(found, self.masks)

    def take_back(self):
        before, followed = self.corrections.pop()
        others = [*{*range(FRAMES)} - self.painted]
        self.masks[others] = before[others]
        self.waiting |= followed

    def command(self, *arguments, event):
        """The last line of a command that succeeds. One that fails must change nothing."""
        with self.disturbed(event) as remains:
            code, output = run_command(*arguments)
        if remains.exists():  # of a kill
            shutil.rmtree(self.folder.parent)
            remains.rename(self.folder.parent)
            os.chdir(self.root)
            find_results(self.folder)
            os.chdir(self.directory)
            return None
        if code:
            reasons = ("stopped", "has changed while", "no correction to undo", "was edited")
            assert any(reason in output for reason in reasons), output
            return None
        return output.splitlines()[-1]

    @contextmanager
    def disturbed(self, event):
        """Yields the path of the files that a kill would leave."""
        remains, calls = self.root / "remains", count()
        kind, moment, number, index = event or (None, "before the lock", 0, 0)
        function, waiting = getattr(*MOMENTS[moment]), {*self.waiting}

        def disturb(*arguments, **options):
            nonlocal waiting
            if next(calls) == (0 if moment == "before the lock" else number):
                if kind == "paint":
                    self.paint(index)
                elif kind == "second command":
                    with suppress(GsanetError), patch("gsanet.utils.input_files._protected", []):  # as another process
                        undo_correction(self.folder)
                        self.take_back()
                elif kind == "Ctrl-C" and moment == "while frames are written":
                    raise KeyboardInterrupt
                elif kind == "Ctrl-C":
                    signal.raise_signal(signal.SIGINT)
                elif kind == "kill":
                    shutil.copytree(self.folder.parent, remains)
                if moment == "before the lock":
                    waiting = {*self.waiting}
            return function(*arguments, **options)

        with patch.object(*MOMENTS[moment], disturb):
            yield remains
        self.waiting_at_start = waiting

    @invariant()
    def no_paint_is_lost_and_no_other_mask_changes_silently(self):
        assert np.array_equal(read_masks(self.folder), self.masks)
        assert edited_frames(StoredResults.open(self.folder, None, None)) == self.waiting

    @invariant()
    def all_outputs_show_the_same_masks(self):
        """Only paint that waits for its correction may differ."""
        saved = json.loads((self.folder / "summary.json").read_text())["saved"]
        assert {path.stem for path in self.folder.iterdir()} - {"summary", ".undo"} == {*saved}
        annotations = json.loads((self.folder / "coco.json").read_text())["annotations"]
        lines = (self.folder / "rle.jsonl").read_text().splitlines() if "rle" in saved else []
        for index in {*range(FRAMES)} - self.waiting:
            mask, name = self.masks[index], f"{index:05d}.png"
            assert np.array_equal(np.asarray(Image.open(self.folder / "ids" / name)) > 0, mask)
            assert sum(item["area"] for item in annotations if item["image_id"] == index + 1) == mask.sum()
            assert not lines or np.array_equal(decode_rle(json.loads(lines[index]), *mask.shape), mask)


def test_any_order_of_paint_commands_and_stops(tmp_path, tiny_frames, monkeypatch, ctrl_c):
    monkeypatch.setattr("gsanet.segment.networks.load.load_tracker", lambda *_: ClickNetwork())
    run_state_machine_as_test(
        lambda: ResultFolder(tmp_path, tiny_frames[0]), settings=settings(max_examples=10, stateful_step_count=8)
    )
