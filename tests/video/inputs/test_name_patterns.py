"""Each pattern of file names is found in its examples."""

import re

import pytest

from gsanet.video.inputs import name_patterns

EXAMPLES = {
    "FRAME": ["00012", "frame_0012"],
    "CAMERA": ["IMG_0001", "DSCF0001", "P1010001"],
    "LAST_NUMBER": ["sh010_v002.1001", "frame (1)"],
    "RANDOM_PREFIX": ["035efa25-00012", "123e4567-e89b-12d3-a456-426614174000_00012"],
    "TIME": ["2024-05-31_12-00-00", "clip_20240531", "01_00_00_12", "12.30.59", "0d12h30m10s", "1305031102.175"],
    "DATE": ["2024-05-31 at 12.00.00", "20240531"],
    "YEAR_LAST": ["31-05-2024", "7.6.2024"],
    "UNIX_TIME": ["1305031102.175304", "1403636579963555584"],
    "COLOR": ["sh010_beauty", "image_01"],
    "NOT_COLOR": ["depth_0001", "shot.uv.0001"],
    "MASK_FOLDER": ["Annotations", "video_gt"],
    "VIDEO_COPIES": ["Proxy", "Proxies", "thumb"],
    "FROM_ZERO": ["00012_mask", "frame_000012", "frame12"],
    "FROM_ONE": ["ComfyUI_00001_"],
    "NUMBERED": ["mask_001", "frame_2"],
    "RANDOM_PART": ["00012_jpg.rf.0b1c2d3e4f5a6b7c", "12345678-00012", "frame_12_delay-0.1s"],
    "LABEL_STUDIO_TASK": ["task-7-annotation-3-by-1-tag-dog-0"],
    "COPY": ["00042 (1)", "00042 2", "00042.png", "frame copy 2", "frame_edited", "00042 — копия (2)", "Copy of 00042"],
    "CLOUD_COPY": [
        "00042-DESKTOP-AB12",
        "00042-Annas MacBook Pro",
        "00042 (Anna's conflicted copy 2026-05-01)",
        "00042 (In Konflikt stehende Kopie 2026-05-01)",
        "00042.sync-conflict-20260501-101112-ABCDEFG",
        "00042_ANNA_May-01-1011-2026_Conflict",
    ],
}


@pytest.mark.parametrize(
    "pattern", [name for name, value in vars(name_patterns).items() if isinstance(value, re.Pattern)]
)
def test_examples(pattern):
    assert [name for name in EXAMPLES[pattern] if not getattr(name_patterns, pattern).search(name)] == []
