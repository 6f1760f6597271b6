"""Shards of a list of clips."""

import pytest

from gsanet.results.resume.clip_jobs import plan_clips
from gsanet.utils.errors import GsanetError
from gsanet.workers.batch import parse_shard


def test_every_clip_is_in_one_shard():
    clips = list(range(23))
    shards = [clips[parse_shard(f"{i}/5")] for i in range(1, 6)]
    assert sorted(clip for shard in shards for clip in shard) == clips
    assert max(map(len, shards)) - min(map(len, shards)) == 1
    assert clips[parse_shard("1/1")] == clips
    assert clips[:2][parse_shard("3/5")] == []


@pytest.mark.parametrize("text", ["", "0/3", "4/3", "1", "1/0", "a/b", "-1/3", "1/3/5", "1.5/2"])
def test_invalid_shards(text):
    with pytest.raises(GsanetError, match="a shard is written i/n, with i from 1 to n"):
        parse_shard(text)


def test_shards_use_the_same_folder_names(tmp_path):
    clips = [tmp_path / name for name in ("a/clip.mp4", "b/clip.mp4", "c/other.mp4")]
    names = [job.folder.name for job in plan_clips(clips, tmp_path / "out")]
    assert names == ["a-clip", "b-clip", "other"]
    (tmp_path / "out" / "a-clip").mkdir(parents=True)  # an error for the first shard only
    assert [job.folder.name for job in plan_clips(clips, tmp_path / "out", share=parse_shard("2/3"))] == ["b-clip"]
    with pytest.raises(GsanetError, match="a-clip exists"):
        plan_clips(clips, tmp_path / "out", share=parse_shard("1/3"))
