"""Memory does not grow with the length of the clip."""

import gc
import subprocess
import sys
import time
from pathlib import Path

import pytest

from counted_frames import Counting, EmptyRuntime
from gsanet import Options
from gsanet.segment.segmenter import Segmenter


@pytest.mark.parametrize("batch", [1, 4])
def test_number_of_frames_in_memory(batch):
    segmenter = Segmenter(EmptyRuntime(), Options(), flow="none", batch=batch)
    clip = Counting(200)
    assert sum(1 for _ in segmenter.stream(clip)) == 200
    gc.collect()
    assert clip.alive == 0
    # Queues and the network hold six batches. Flow, smoothing and references hold ten frames.
    # Crops and key frames hold up to three intervals.
    assert clip.max_alive <= 6 * batch + 10 + 3 * segmenter.options.keyframe_interval


class Quiet(Counting):
    def frames_at(self, indices):
        for frame in super().frames_at(indices):
            frame.image[:] = 100 + 4 * (frame.index % 2)  # no duplicates
            yield frame


@pytest.mark.process
def test_a_quiet_clip_holds_one_interval_with_the_default_preset(monkeypatch):
    """The intervals skip their queue, because the speed of its two threads decides how many frames wait there."""

    def without_thread(intervals, depth):
        assert depth == 0, "the thread computes only one interval ahead"
        yield from intervals

    monkeypatch.setattr("gsanet.segment.engine.tracking_pipeline.prefetch", without_thread)
    clip = Quiet(140)
    assert sum(1 for _ in Segmenter(EmptyRuntime()).stream(clip)) == 140
    # The longest interval has 32 frames. The decoder's queue and the other stages hold 8.
    assert clip.max_alive <= 32 + 8


@pytest.mark.process
def test_a_slow_reader_holds_one_more_interval():
    clip = Quiet(200)
    for _ in Segmenter(EmptyRuntime()).stream(clip):
        time.sleep(0.02)
    # One interval is read while the other thread collects the next one.
    assert clip.max_alive <= 2 * 32 + 8


@pytest.mark.slow  # quicker: test_number_of_frames_in_memory
@pytest.mark.process
def test_peak_memory_is_flat():
    """``segment_clip`` needs no more memory for 150 frames than for 15. All 150 frames together have 115 MB."""
    script = """
import resource, sys, tempfile
from pathlib import Path
sys.path.insert(0, sys.argv[2])
from counted_frames import Counting
from gsanet.results import clip_folder
from gsanet.segment.segmenter import Segmenter
from gsanet.video.inputs.clip_spec import parse_clip
clip = Counting(int(sys.argv[1]), 400, 640)
clip_folder.open_clip = lambda source, **part: clip
segmenter = Segmenter.from_pretrained(runtime="onnx", size=64, flow="none")
with tempfile.TemporaryDirectory() as folder:
    job = clip_folder.ClipJob(parse_clip("clip"), Path(folder) / "clip")
    clip_folder.segment_clip(segmenter, job)
print(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024)
"""
    peaks = []
    for frames in (15, 150):
        command = [sys.executable, "-c", script, str(frames), str(Path(__file__).parents[2])]
        process = subprocess.run(command, capture_output=True, text=True, check=False)
        assert process.returncode == 0, process.stderr
        peaks.append(int(process.stdout))
    assert peaks[1] - peaks[0] < 50, peaks
