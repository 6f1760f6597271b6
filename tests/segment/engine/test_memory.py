"""Memory does not grow with the length of the clip."""

from __future__ import annotations

import gc
import subprocess
import sys
import threading
import weakref
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest

from gsanet import Options
from gsanet.runtime.interface import Prediction
from gsanet.segment import Segmenter
from gsanet.video import Clip, Frame
from tiny import TINY


class Counting(Clip):
    """A generated clip that counts its frames in memory."""

    def __init__(self, frames, height=64, width=96):
        super().__init__("counting", None, width, height, Fraction(25))
        self._frames = frames
        self.alive = self.max_alive = 0
        self._lock = threading.Lock()

    @property
    def length(self):
        return self._frames

    def __iter__(self):
        return self.frames_at(range(self._frames))

    def frames_at(self, indices):
        for index in sorted(indices):
            image = np.full((self.height, self.width, 3), index % 256, np.uint8)
            with self._lock:
                self.alive += 1
                self.max_alive = max(self.max_alive, self.alive)
            weakref.finalize(image, self._gone)
            yield Frame(index, index / 25, f"{index:05d}", image)

    def _gone(self):
        with self._lock:
            self.alive -= 1


class EmptyRuntime:
    """A runtime that returns empty masks."""

    name, config, device, precision, workers, batch = "torch", TINY, "cpu", "float32", 2, 1

    def limit_threads(self, others):
        pass

    def encode_references(self, pictures):
        return [None for _ in pictures]

    def __call__(self, pictures, references, slots=False):
        return [Prediction(np.zeros(item.rgb.shape[:2], np.float32), {}) for item in pictures]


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


@pytest.mark.process
def test_a_quiet_clip_holds_one_interval_with_the_default_preset():
    class Quiet(Counting):
        def frames_at(self, indices):
            for frame in super().frames_at(indices):
                frame.image[:] = 100 + 4 * (frame.index % 2)  # no duplicates
                yield frame

    clip = Quiet(140)
    assert sum(1 for _ in Segmenter(EmptyRuntime()).stream(clip)) == 140
    # The longest interval has 32 frames. The queues before it hold 20.
    assert clip.max_alive <= 32 + 20


@pytest.mark.slow  # quicker: test_number_of_frames_in_memory
@pytest.mark.process
def test_peak_memory_is_flat():
    """``segment_clip`` needs no more memory for 150 frames than for 15. All 150 frames together have 115 MB."""
    script = """
import resource, sys, tempfile
from pathlib import Path
sys.path[:0] = [sys.argv[2], sys.argv[3]]
import test_memory
from gsanet.results import clip_folder
from gsanet.segment import Segmenter
from gsanet.video.inputs.clip_spec import parse_clip
clip = test_memory.Counting(int(sys.argv[1]), 400, 640)
clip_folder.open_clip = lambda source, **part: clip
segmenter = Segmenter.from_pretrained(runtime="onnx", size=64, flow="none")
with tempfile.TemporaryDirectory() as folder:
    job = clip_folder.ClipJob(parse_clip("clip"), Path(folder) / "clip")
    clip_folder.segment_clip(segmenter, job)
print(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024)
"""
    folder = Path(__file__).parent
    peaks = []
    for frames in (15, 150):
        command = [sys.executable, "-c", script, str(frames), str(folder.parents[1]), str(folder)]
        process = subprocess.run(command, capture_output=True, text=True, check=False)
        assert process.returncode == 0, process.stderr
        peaks.append(int(process.stdout))
    assert peaks[1] - peaks[0] < 50, peaks
