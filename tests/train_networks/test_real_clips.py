"""Model-labelled real clips, from which the propagation network learns."""

import sys
from fractions import Fraction
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest

from gsanet.utils.errors import GsanetError
from gsanet.video import VideoWriter
from train_networks.clips.shots import draw_clip
from train_networks.clips.style import Style
from train_networks.labels import clips
from train_networks.labels.clip_records import read_clips
from train_networks.labels.sources import clip_file

SIZE = (96, 128)


def film(lefts):
    """Frames in which a red square stands at these columns, and their masks."""
    masks = np.zeros((len(lefts), *SIZE), bool)
    for mask, left in zip(masks, lefts, strict=True):
        mask[30:60, left : left + 30] = True
    return np.where(masks[..., None], np.uint8([230, 20, 20]), np.uint8([20, 90, 160])), masks


def write_clip(file, frames):
    file.parent.mkdir(parents=True, exist_ok=True)
    with VideoWriter(file, Fraction(24)) as writer:
        for frame in frames:
            writer.write(frame)
    return file


def test_the_labelled_part_moves_and_has_no_cut(tmp_path):
    resting, moving = film([10] * 12)[0], film(range(10, 90, 4))[0]
    assert clips.liveliest_start(write_clip(tmp_path / "resting.mp4", resting)) is None
    assert clips.liveliest_start(write_clip(tmp_path / "short.mp4", moving[:5])) is None
    assert clips.liveliest_start(write_clip(tmp_path / "cut.mp4", [*moving[:7], *(255 - moving[7:14])])) is None
    assert clips.liveliest_start(write_clip(tmp_path / "late.mp4", [*resting, *moving[1:]])) >= 8


def test_a_flicker_of_the_teacher_is_told_from_fast_motion():
    assert clips.is_steady(*film([0, 45, 90, 45, 0]))
    images, masks = film(range(10, 15))
    assert clips.is_steady(images, masks) and not clips.is_steady(images, np.zeros_like(masks))
    masks[2, 30:42] = False
    assert not clips.is_steady(images, masks)


def test_labelled_clips_become_videos_of_the_generator(library, tmp_path, monkeypatch):
    write_clip(tmp_path / "real_clips/name/moving.mp4", film(range(10, 60, 4))[0])
    write_clip(tmp_path / "real_clips/name/resting.mp4", film([10] * 12)[0])
    table, out = tmp_path / "clips.tsv", tmp_path / "clips.jsonl.xz"
    table.write_text("repository\tpath\nowner/name\tmoving.mp4\nowner/name\tresting.mp4\n")
    teacher = Mock(**{"segment.side_effect": lambda images, **_: np.stack(images)[..., 0] > 127})
    monkeypatch.setattr(clips.Segmenter, "from_pretrained", Mock(return_value=teacher))
    monkeypatch.setattr(sys, "argv", ["clips.py", str(tmp_path), str(table), "-o", str(out)])
    clips.main()
    clips.main()
    assert [record.path for record in read_clips(out)] == ["moving.mp4"] and teacher.segment.call_count == 1

    extended = library.with_clips(tmp_path, read_clips(out) * 1000)
    clip = draw_clip(np.random.default_rng(0), extended, SIZE, Style(0, 1, (0.4, 0.6), overlays=0))
    for frame in map(clip.render, (-20, 0, 3, 20)):
        is_subject = frame.alpha([clip.subject]) > 0.5
        red = frame.image[..., 0].astype(int) - frame.image[..., 2]
        assert np.mean(red[is_subject] > 0) > 0.9 > 0.1 > np.mean(red[~is_subject] > 0)


def test_a_missing_clone_is_named(tmp_path):
    with pytest.raises(GsanetError, match=r"name/clip\.mp4 of owner/name"):
        clip_file(tmp_path, "owner/name", "clip.mp4")


def test_each_source_of_the_committed_clips_has_credit_and_is_in_no_test_set():
    root, records = Path(__file__).parents[2], read_clips()
    credits = (root / "docs/licenses.md").read_text(encoding="utf-8")
    scored = (root / "benchmarks/quality/labels/sources.tsv").read_text(encoding="utf-8")
    assert len(records) >= 200
    for repository in {record.repository for record in records}:
        assert f"`{repository}`" in credits and repository not in scored
