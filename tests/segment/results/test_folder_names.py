"""Properties of the names of output folders."""

import os
from pathlib import Path
from unicodedata import normalize

from hypothesis import example, given
from hypothesis import strategies as st

from gsanet.results.store.folder_names import unique_folder_names
from gsanet.video.inputs.clip_spec import ClipSpec

WORDS = ["a", "A", "a-a", "a-mp4", "é", "e\u0301", "É", "ß", "SS", "x" * 239, "X" * 239, "字" * 81, "É" * 121]
"""Few names, so that they collide: by letter case, by Unicode form, with an addition, and beyond the limit."""


def clip(parents, name, suffix):
    path = Path(*parents, name + suffix)
    return ClipSpec(str(path), name, "file", path, parent_names=tuple(parents), suffix=suffix)


NAMES = st.sampled_from(WORDS)
BATCHES = st.lists(st.builds(clip, st.lists(NAMES, max_size=2), NAMES, st.sampled_from([".mp4", ".MP4"])), unique=True)


def on_macos(name):
    return normalize("NFC", name.upper().lower())


@given(BATCHES, st.none() | st.sets(NAMES))
@example([clip(["a"], "é", ".mp4"), clip(["b"], "e\u0301", ".mp4")], None)
def test_names_are_distinct_on_every_file_system(clips, existing):
    names = unique_folder_names(clips, None if existing is None else lambda _, name: name in existing)
    assert len({*map(on_macos, names)}) == len(clips)
    assert all(0 < len(os.fsencode(name)) <= 240 for name in names)


@given(NAMES.filter(lambda name: len(os.fsencode(name)) <= 240))
def test_a_single_clip_keeps_its_name_and_its_unicode_form(name):
    assert unique_folder_names([clip([], name, ".mp4")]) == [name]
