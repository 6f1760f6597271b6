"""Small clips, the packaged model at its smallest size, and a comparison of result folders."""

import json
from functools import cache

import pytest

from gsanet.segment.segmenter import Segmenter
from gsanet.video.images.io import write_rgb
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.open_clip import open_clip
from gsanet.video.resize import resize
from gsanet.video.sample_clip import sample_clip
from gsanet.video.trim import TimeRange
from gsanet.workers.batch import outcomes_of, plan_batch
from gsanet.workers.scheduler import Scheduler
from gsanet.workers.worker import ClipWorker

QUICK = {"quality": "fast", "refine": None, "size": 64, "flow_size": 64, "runtime": "onnx", "device": "cpu"}
"""Options that segment a frame in milliseconds."""


def make_clip(folder, frames, *, seed=0):
    """Writes frames of the sample clip, 54x96, into a folder."""
    folder.mkdir(parents=True)
    images = sample_images()
    for i in range(frames):
        write_rgb(folder / f"{i:05d}.png", images[seed + i])
    return folder


@cache
def sample_images():
    """The first frames of the sample clip, 54x96."""
    return [resize(frame.image, (54, 96)) for frame in open_clip(sample_clip()).frames_at(range(40))]


@cache
def load_segmenter(**arguments):
    """The packaged model with these options, loaded once."""
    options = {key: value for key, value in {**QUICK, **arguments}.items() if key not in ("runtime", "device")}
    return Segmenter(load_network(), name="lite", **options)


@cache
def load_network():
    return Segmenter.from_pretrained("lite", runtime="onnx", device="cpu").runtime


def read_files(folder):
    """Contents of all files in *folder* by name. Summaries are reduced to entries that are equal on all machines."""
    contents = {}
    for file in sorted(path for path in folder.rglob("*") if path.is_file()):
        data = file.read_bytes()
        if file.name == "summary.json":
            summary = json.loads(data)
            data = json.dumps({key: summary[key] for key in ("clip", "frames", "options", "mean_mask_area")}).encode()
        contents[str(file.relative_to(folder))] = data
    return contents


def count_different_masks(masks):
    """Number of different masks. Tests use it to make sure that they do not compare empty masks."""
    return len({data for name, data in masks.items() if name.endswith(".png")})


class InProcessPool:
    """A pool whose only worker is this process."""

    size = 1
    interrupt = kill = close = lambda self: None

    def __init__(self, batch):
        self._batch = batch

    def start_worker(self):
        return self

    def load(self):
        segmenter = load_segmenter(**self._batch.arguments)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Segmenter, "from_pretrained", lambda *model, **arguments: segmenter)
            self.segment = ClipWorker(self._batch).run


def run_in_process(batch, *clips):
    """Runs a batch in this process. Returns the report of each clip."""
    jobs = plan_batch([parse_clip(clip) for clip in clips], batch, TimeRange())
    reports = outcomes_of(jobs, batch.out)
    for _ in Scheduler(jobs, reports, InProcessPool(batch), pause=0.0).run():
        pass
    return reports
