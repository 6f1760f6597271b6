"""The stages of a run. Each learns from the exported files of those before it."""

import hashlib
import json
import shutil
from collections.abc import Collection
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path
from typing import Any

from gsanet.model_files.models import packaged_model
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write, make_folder, write_text
from gsanet.utils.locks import hold_lock
from train_networks import held_out
from train_networks.checkpoint import NETWORKS, Checkpoints
from train_networks.choice.fit import fit_choice
from train_networks.device import open_fabric
from train_networks.export import export_networks, exported_model, file_of
from train_networks.loop import Objective, Trainer
from train_networks.matting.objective import VALIDATION_CROPS, MattingObjective
from train_networks.matting.samples import render_crops
from train_networks.pool import Pool, default_workers
from train_networks.propagation.network import FrozenEncoder
from train_networks.propagation.objective import PropagationObjective
from train_networks.propagation.samples import render_held_out
from train_networks.recipe import LoopSettings, Recipe
from train_networks.ring import Clips
from train_networks.tracker.objective import TrackerObjective
from train_networks.training_data import TrainingData

STAGES = ("tracker", "propagation", "matting", "choice", "manifest")

_VALIDATION_SEED = (2**31,)
"""It is the same in all runs, and no run trains with it."""


class Run:
    """A run in the folder *out*, with a method for each of :data:`STAGES`.

    Raises:
        GsanetError: the device of the recipe is unavailable.
    """

    def __init__(self, data: TrainingData, out: Path, recipe: Recipe) -> None:
        self._data, self._out, self._recipe = data, out, recipe
        self._checkpoints = Checkpoints(out / "checkpoints", recipe.run.model)
        self._model = replace(exported_model(out / "weights", recipe.run.model), folder=out.absolute())
        self._weights = self._model.tracker.decoder.parent
        self._fabric = open_fabric(recipe.run.device)
        workers = default_workers() if recipe.run.workers is None else recipe.run.workers
        self._pool = Pool(workers, pins_memory=self._fabric.device.type == "cuda")

    def run(self, stages: Collection[str] = STAGES, pretrained: Path | None = None) -> None:
        """Runs some *stages* in their order. Networks that the run lacks start from the folder *pretrained*.

        Raises:
            GsanetError: data or weights are missing or damaged, or another process uses the folder.
            Interrupted: SIGINT or SIGTERM.
        """
        make_folder(self._out)
        with hold_lock(self._out / ".lock") as is_locked:
            if is_locked is False:
                raise GsanetError(f"another run uses {self._out}: stop it, or choose another --out")
            if pretrained:
                self._adopt(Checkpoints(pretrained, self._recipe.run.model))
            for name in sorted(set(stages), key=STAGES.index):
                stage = getattr(self, name)
                print(f"{name}: {stage.__doc__}", flush=True)
                stage()
            self._export()

    def tracker(self) -> None:
        """Trains the tracker's decoder and the detector."""
        settings, fabric = self._recipe.tracker, self._fabric
        library, pairs = self._data.for_tracker(), held_out.read_pairs(self._data.folder)
        self._train(TrackerObjective(library, pairs, settings.validation, fabric.device, fabric.autocast), settings)

    def propagation(self) -> None:
        """Trains the propagation network, on the key frames of the tracker."""
        settings, device = self._recipe.propagation, self._fabric.device
        self._export(needed=["tracker"])
        library, sets = self._data.for_propagation(), {}
        for name, videos in held_out.read_videos(self._data.folder).items():
            render = partial(render_held_out, videos, packaged_model(self._recipe.run.model).tracker.decoder)
            sets[name] = Clips.stack(self._pool.draw(render, _VALIDATION_SEED, range(settings.validation)), device)
        encoder = FrozenEncoder(self._data.propagation_backbone()).to(device).eval()
        self._train(
            PropagationObjective(library, self._model.tracker.decoder, encoder, sets, self._fabric.autocast), settings
        )

    def matting(self) -> None:
        """Trains the matting network, on the maps of the propagation network."""
        settings, model = self._recipe.matting, self._model
        self._export(needed=["tracker", "propagation"])
        library, numbers = self._data.library, range(-(-settings.validation // VALIDATION_CROPS))
        rendered = self._pool.draw(partial(render_crops, library, model, VALIDATION_CROPS), _VALIDATION_SEED, numbers)
        clips = Clips.stack(rendered, self._fabric.device)
        self._train(MattingObjective(library, model, settings.uses, clips), settings)

    def choice(self) -> None:
        """Fits the weights that choose the subjects among the detections."""
        self._export(needed=["tracker", "detector"])
        run, clips = self._recipe.run, self._recipe.choice.clips
        fit_choice(self._data, self._model, Pool(self._pool.workers), clips, run.seed)

    def manifest(self) -> None:
        """Writes the recipe, the licenses and the hashes of all files, and one log of all stages."""
        self._export(needed=NETWORKS)
        files = sorted([*self._checkpoints.folder.absolute().iterdir(), *self._weights.iterdir()])
        inputs = [self._data.labels, self._model.tracker.encoder, *self._data.files]
        manifest = {
            "files": {file.relative_to(self._model.folder).as_posix(): sha256(file) for file in files},
            "inputs": {file.name: sha256(file) for file in inputs},
            "licenses": self._data.licenses(),
            "recipe": asdict(self._recipe),
        }
        write_text(self._out / "manifest.json", json.dumps(manifest, indent=1) + "\n")
        logs = [file for stage in STAGES if (file := self._out / stage / "metrics.csv").is_file()]
        rows = [f"{file.parent.name},{row}" for file in logs for row in file.read_text().splitlines()[1:]]
        write_text(self._out / "metrics.csv", "\n".join(["stage,step,name,value", *rows, ""]))

    def _train(self, objective: Objective[Any, Any], settings: LoopSettings) -> None:
        folder = self._out / objective.names[0]
        Trainer(objective, self._fabric, self._recipe.run, settings, folder, self._checkpoints).fit(self._pool)

    def _adopt(self, pretrained: Checkpoints) -> None:
        for name in pretrained.require_names():
            if not self._checkpoints.file(name).exists():
                pretrained.load(name)  # a wrong file must not stay in the run
                with atomic_write(self._checkpoints.file(name), parents=True) as temporary:
                    shutil.copyfile(pretrained.file(name), temporary)

    def _export(self, needed: Collection[str] = ()) -> None:
        """Exports the master copies that are newer than their files. With all four, the folder becomes a model."""
        names = self._checkpoints.names()
        if missing := [name for name in needed if name not in names]:
            raise GsanetError(f"{self._checkpoints.file(missing[0])} does not exist: train it, or give --pretrained")
        outdated = [name for name in names if _is_newer(self._checkpoints.file(name), file_of(self._model, name))]
        export_networks(self._checkpoints, outdated, self._weights)
        if len(names) == len(NETWORKS):
            tracker = self._model.tracker
            is_fitted = tracker.choice is not None and tracker.choice.is_file()
            replace(self._model, tracker=tracker if is_fitted else replace(tracker, choice=None)).write()


def _is_newer(source: Path, result: Path) -> bool:
    return not result.exists() or source.stat().st_mtime_ns > result.stat().st_mtime_ns


def sha256(file: Path) -> str:
    """Hash of a file, as ``sha256sum`` prints it."""
    return hashlib.sha256(file.read_bytes()).hexdigest()
