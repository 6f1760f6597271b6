"""No command deletes or changes a stranger's files, wherever it writes.

Each command runs twice. Before each run, every folder gets such files, also the folders that the first run has made.
"""

import os
import shutil
import tempfile
from itertools import islice
from pathlib import Path
from unittest.mock import Mock

import pytest

from gsanet.cli.commands import FILES
from gsanet.evaluation import profile
from gsanet.serve.jobs import sample
from gsanet.serve.jobs.folder import job_folders, jobs_folder, remove_expired_jobs
from gsanet.video.images.io import write_mask, write_rgb
from worlds import make_world

SEGMENT = "segment clip.mp4 --model tiny.safetensors --quality fast --matting none -o"
RESULTS = f"{SEGMENT} out --save masks,cutout"
TRAINING = "--config world/tiny.toml --data world -o out --quiet --set"

CASES = {
    "segment": [RESULTS, f"{RESULTS},coco --resume", f"{SEGMENT} out --save ids --overwrite --report out/report.json"],
    "segment file": [f"{SEGMENT} out/a.mov --overwrite"] * 2,
    "correct": [RESULTS, "correct out/clip --frames 1"],
    "render": [RESULTS, "render out/clip --grow 1 --overwrite", *["render out/clip -o data --overwrite"] * 2],
    "demo": ["demo --out out"] * 2,
    "app": ["app"] * 2,
    "serve": ["serve --port 0"] * 2,
    "score": ["score tiny.safetensors --data inputs/set --out out --json out/a.json"] * 2,
    "evaluate": ["evaluate inputs/masks inputs/set --json out/a.json --html out/a.html"] * 2,
    "bench": ["bench --json out/a.json"] * 2,
    "prepare": ["prepare folder inputs/set -o out"] * 2,
    "flow": ["flow inputs/set --out out --overwrite"] * 2,
    "pretrain": [f"pretrain {TRAINING} pretrain.steps={steps}" for steps in (1, 2)],
    "train": [f"train {TRAINING} train.steps=1"] * 2,
    "adapt": ["adapt clip.mp4 -o out/a.safetensors"] * 2,
    "average": ["average tiny.safetensors tiny.safetensors -o out/a.safetensors"] * 2,
    "export": ["export -o out"] * 2,
    "import": ["import tiny.safetensors -o out/a.safetensors"] * 2,
}

WITHOUT_CASE = {"live", "recipes", "runs", "info", "refiner"}
"""They write no files, except ``refiner``, which has the run folder of ``train``."""

NAMES = (
    "notes.txt", "README.md", "metrics.csv", "port", "alpha.webm", "data.mine.bin", ".film.mp4.part",
    "Wedding/x.mp4", "Wedding/job.json", "Wedding_of_Anna_and_Bert/clip.mp4", "sample/clip.mp4", "clip.old/x",
    "gsanet-serve-mine/x", "gsanet-adapt-mine/x",
)  # fmt: skip
"""Most resemble the names that gsanet gives."""


class Stranger:
    """Plants old files, empty folders and links below some *roots*."""

    def __init__(self, *roots):
        self.roots, self.files, self.folders, self.links = roots, [], set(), []

    def plant(self, names):
        folders = {Path(folder) for root in self.roots for folder, _, _ in os.walk(root)} - self.folders
        jobs = {job for folder in folders for job in job_folders(folder)}  # each is deleted as a whole
        for folder in folders - jobs - {link.parent for link in self.links}:
            for file in (folder / name for name in names if not (folder / name).exists()):
                file.parent.mkdir(exist_ok=True)
                file.write_text(str(file))
                os.utime(file.parent, (0, 0))
                self.files.append(file)
                self.folders |= {file.parent} - {folder}
            (folder / "empty").mkdir()
            self.folders.add(folder / "empty")
            (folder / "link").symlink_to("Wedding")
            self.links.append(folder / "link")

    def lost(self, messages):
        def is_there(file):
            now = file.with_stem(f"{file.stem}-2") if f"renamed {file} " in messages else file
            return now.is_file() and now.read_bytes() == str(file).encode()

        checks = ((self.files, is_there), (self.folders, Path.is_dir), (self.links, Path.is_symlink))
        return [str(path) for paths, check in checks for path in paths if not check(path)]


@pytest.fixture
def stranger(short_clip, tiny_weights, tiny_frames, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for folder in ("out", "cache", "temp", "data/jobs", "inputs/set/a/RGB", "inputs/set/a/GT", "inputs/masks/a"):
        Path(folder).mkdir(parents=True)
    monkeypatch.setenv("GSANET_DATA", "data")
    monkeypatch.setenv("GSANET_CACHE", "cache")
    monkeypatch.setenv("TMPDIR", str(tmp_path / "temp"))
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "temp"))
    shutil.copy(short_clip, "clip.mp4")
    shutil.copy(tiny_weights, "tiny.safetensors")
    make_world(Path("world"))
    for i, frame in enumerate(tiny_frames[:3]):
        write_rgb(Path(f"inputs/set/a/RGB/{i}.png"), frame)
        for folder in ("set/a/GT", "masks/a"):
            write_mask(Path(f"inputs/{folder}/{i}.png"), frame[..., 0] > 128)
    with jobs_folder(1, keep=1):
        pass  # a stopped server
    return Stranger("out", "cache", "temp", "data")


@pytest.fixture
def _quick_commands(short_clip, tiny_model, monkeypatch):
    """Replaces slow steps that write no files. Servers end after their start."""
    results, speeds = sample.sample_results, ("import", "load", "first_frame", "frames_per_second", "peak_mb")
    for name, replacement in {
        "video.sample_clip.sample_clip": lambda: short_clip,
        "cli.desktop._show": Mock(),
        "serve.jobs.sample.sample_results": lambda: islice(results(), 1),
        "serve.jobs.queue.JobQueue.start": lambda queue: remove_expired_jobs(queue.root),
        "serve.jobs.clicks.ClickedMasks.start": Mock(),
        "evaluation.profile.profile_process": lambda *_: dict.fromkeys((*speeds, "serial_share"), 1.0),
        "evaluation.profile.profile_stages": lambda *_, **__: dict.fromkeys(profile.STAGES, 1.0),
        "evaluation.profile.profile_networks": lambda *_: {},
        "training.adapt.adapt": lambda *_, **__: tiny_model,
        "model_files.published.import_published": lambda _: (tiny_model, Mock(used=1, unused=[])),
    }.items():
        monkeypatch.setattr(f"gsanet.{name}", replacement)
    monkeypatch.setattr("uvicorn.Server.run", Mock())


def test_every_command_has_a_case():
    assert {name.split()[0] for name in CASES} == FILES.keys() - WITHOUT_CASE


@pytest.mark.fake_networks
@pytest.mark.usefixtures("_quick_commands")
@pytest.mark.parametrize("name", CASES)
def test_other_files_stay(gsanet, stranger, caplog, name):
    # score and flow refuse a folder with an image that belongs to no frame.
    messages, names = "", NAMES if name in ("score", "flow") else (*NAMES, "best.png")
    for line in CASES[name]:
        stranger.plant(names)
        code, _, err = gsanet(*line.split())
        messages += err + caplog.text
        assert (code, stranger.lost(messages)) == (0, []), f"{line}: {err}"
