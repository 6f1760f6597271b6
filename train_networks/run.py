"""The stages of a run. Each learns from the exported files of those before it, and continues where it was stopped."""

import json
import shutil
from dataclasses import asdict, dataclass, replace
from functools import partial
from pathlib import Path

import numpy as np
import torch

from gsanet import Segmenter
from gsanet.model.mask_refiner import MaskRefiner
from gsanet.runtime.onnx.metadata import part_file, subject_weights_file
from gsanet.runtime.onnx.providers import new_session
from gsanet.runtime.onnx.weights import find_encoder
from gsanet.runtime.torch_refiner import load_refiner
from gsanet.segment.networks.load import load_tracker
from gsanet.segment.networks.tracker import Tracker
from gsanet.segment.propagation.network import Encoder, PropagationNetwork
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import write_text
from gsanet.weights.models import MODEL_FILE, packaged_model
from train_networks import export
from train_networks.choice.fit import Examples, describe_errors, find_examples, fit_weights
from train_networks.choice.real_clips import CHOICES
from train_networks.choice.rendered_clips import RenderedClip
from train_networks.detector.network import Detector
from train_networks.detector.stage import DetectorStage
from train_networks.detector.validation import EncodedPhotograph, encode_photograph
from train_networks.labels.sources import COCO_VALIDATION, image_file
from train_networks.matting.network import MattingNetwork
from train_networks.matting.samples import FramePair, draw_pair
from train_networks.matting.stage import MattingStage
from train_networks.propagation.network import FrozenEncoder, PropagationUNet
from train_networks.propagation.samples import ClipSample, draw_sample
from train_networks.propagation.stage import PropagationStage
from train_networks.recipe import Recipe
from train_networks.samples import Samples
from train_networks.stage import WEIGHTS
from train_networks.tracker.prompts import Proposals, propose
from train_networks.tracker.segments import Segments, find_segments
from train_networks.tracker.stage import TrackerStage
from train_networks.training_data import TrainingData
from train_networks.views import StoredViews, draw_views

STAGES = ("labels", "views", "detector", "tracker", "propagation", "matting", "choice", "export")


@dataclass
class Run:
    """A run in the folder *out*, with a method for each of :data:`STAGES`."""

    data: TrainingData
    out: Path
    recipe: Recipe
    pretrained: Path | None = None
    """A folder with exported weights. They replace stages that do not run.

    The detector, the tracker and the propagation network continue from them."""

    def __post_init__(self) -> None:
        self.refiner = self.out / "weights" / f"{self.recipe.model}.refiner.onnx"
        self._detector, self._propagation = part_file(self.refiner, "things"), part_file(self.refiner, "propagation")
        self._matting, self._choice = self.refiner.with_name("matting.onnx"), subject_weights_file(self.refiner)
        self._views = Samples(self.out / "views" / "clips", StoredViews, self.recipe.clips("views"))
        if self.pretrained and not self.refiner.parent.exists():
            if not (self.pretrained / self.refiner.name).is_file():  # those of another model have another license
                raise GsanetError(f"{self.pretrained} has no {self.refiner.name}: give weights of the same model")
            self.refiner.parent.mkdir(parents=True)
            for file in (*self.pretrained.glob(f"{self.refiner.stem}.*"), self.pretrained / self._matting.name):
                shutil.copy(file, self.refiner.parent)
        self._write_model()

    def labels(self) -> None:
        """Checks that the data has all labelled images."""
        for record in self.data.records:
            image_file(self.data.folder, record.source, record.name)

    def views(self) -> None:
        """Renders and encodes the key frames for the detector and the tracker."""
        library, sources = self.data.for_views()

        def draw(number: int) -> StoredViews:
            rng = np.random.default_rng((*self._seed("views"), number))
            return draw_views(rng, library, number, self.recipe.model)

        self._views.write(draw, sources)

    def detector(self) -> None:
        """Trains the detector."""
        records = [record for record in self.data.records if record.source == COCO_VALIDATION]
        photographs = Samples(self.out / "detector" / "clips", EncodedPhotograph, len(records))
        photographs.write(lambda number: encode_photograph(self.data.folder, records[number]), [self.data.labels])
        stage = DetectorStage(self.recipe.training("detector"), self._views, photographs)
        torch.manual_seed(stage.recipe.seed)
        detector = export.load_detector(self.pretrained / self._detector.name) if self.pretrained else Detector()
        stage.fit(detector, self.out / "detector", export.export_detector, self._detector)

    def tracker(self) -> None:
        """Trains the tracker's decoder, on the proposals of the detector and on segments of the background."""
        proposals = Samples(self.out / "tracker" / "clips", Proposals, len(self._views))
        detector, recipe = new_session(str(self._detector), str(self._detector), 1), self.recipe.training("tracker")
        proposals.write(lambda number: propose(detector, self._views[number]), [self._detector])
        segments = Samples(self.out / "tracker" / "segments", Segments, self.recipe.clips("segments"))
        segments.write(
            lambda number: find_segments(np.random.default_rng((*self._seed("tracker"), number)), self._views[number]),
            [self.data.labels],
        )
        torch.manual_seed(recipe.seed)
        if self.pretrained:  # the export has folded the batch norms
            decoder, recipe = load_refiner(self.pretrained / self.refiner.name), replace(recipe, norm="frozen")
        else:
            decoder = MaskRefiner(recipe.model)
        del decoder.backbone  # the views are encoded, so the checkpoints can be small
        TrackerStage(recipe, self._views, proposals, segments, self.recipe.tables["segments"]["share"]).fit(
            decoder, self.out / "tracker", export.export_tracker, self.refiner
        )

    def propagation(self) -> None:
        """Trains the propagation network, on the key frames of the tracker."""
        recipe, (library, labels) = self.recipe.training("propagation"), self.data.for_propagation()
        torch.manual_seed(recipe.seed)
        if self.pretrained:
            network = export.load_propagation(self.pretrained / self._propagation.name)
        else:
            network, encoder = PropagationUNet(), FrozenEncoder(self.data.propagation_backbone())
            export.export_propagation_encoder(encoder, part_file(self._propagation, "encoder"))
        clips = Samples(self.out / "propagation" / "clips", ClipSample, self.recipe.clips("propagation"))
        draw = partial(draw_sample, library, self._tracker, Encoder(self._propagation))
        clips.draw(draw, self._seed("propagation"), [*labels, self.refiner])
        stage = PropagationStage(recipe, clips)
        stage.fit(network, self.out / "propagation", export.export_propagation, self._propagation)

    def matting(self) -> None:
        """Trains the matting network, on the maps of the propagation network."""
        pairs = Samples(self.out / "matting" / "clips", FramePair, self.recipe.clips("matting"))
        draw = partial(draw_pair, self.data.library, self._tracker, PropagationNetwork(self._propagation))
        pairs.draw(draw, self._seed("matting"), [self.data.labels, self.refiner, self._propagation])
        stage = MattingStage(self.recipe.training("matting"), pairs)
        torch.manual_seed(stage.recipe.seed)
        stage.fit(MattingNetwork(), self.out / "matting", export.export_matting, self._matting)

    def choice(self) -> None:
        """Fits the weights that choose the subjects among the detections."""
        clips, library = self.data.for_choice()
        segmenter = Segmenter.from_pretrained(self.recipe.model, runtime="onnx", device="cpu", refine=str(self.refiner))
        find = partial(find_examples, segmenter, data=self.data.folder)
        real = Samples(self.out / "choice" / "clips", Examples, len(clips))
        real.write(lambda number: find(clips[number]), [self._detector, CHOICES])
        rendered = Samples(self.out / "choice" / "rendered", Examples, self.recipe.clips("choice"))
        rendered.draw(lambda rng: find(RenderedClip(rng, library)), self._seed("choice"), [self._detector])
        fitted = [real[number] for number, clip in enumerate(clips) if not clip.is_held_out]
        weights = fit_weights(Examples.join([*fitted, *(rendered[number] for number in range(len(rendered)))]))
        if held_out := [real[number] for number, clip in enumerate(clips) if clip.is_held_out]:
            print(f"In the held-out clips, {describe_errors(Examples.join(held_out), weights)}")
        write_text(self._choice, json.dumps(weights, indent=1) + "\n")

    def export(self) -> None:
        """Writes the log of all stages, and the manifest."""
        trained = [self.out / name for name in ("detector", "tracker", "propagation", "matting")]
        files = [self.refiner, self._detector, self._propagation, part_file(self._propagation, "encoder")]
        files += [self._matting, self._choice, *(folder / WEIGHTS for folder in trained)]
        inputs = [self.data.labels, find_encoder(self.refiner), *self.data.files]
        export.write_manifest(self.out, files, inputs, self.data.licenses(), self.recipe.tables)
        export.join_logs(trained, self.out / "metrics.csv")

    def _write_model(self) -> None:
        """Makes the run's folder a model, with the packaged GSA-Net. ``--model`` then takes that folder."""
        tracker, matting = (file.relative_to(self.out) for file in (self.refiner, self._matting))
        model = replace(packaged_model(self.recipe.model), tracker=tracker, matting=matting)
        write_text(self.out / MODEL_FILE, json.dumps(asdict(model), indent=2, default=str) + "\n", parents=True)

    @property
    def _tracker(self) -> Tracker:
        """The exported files, as the engine opens them."""
        return load_tracker(str(self.refiner), "cpu")

    def _seed(self, stage: str) -> tuple[int, int]:
        """Each stage renders other clips."""
        return self.recipe.tables["loop"]["seed"], STAGES.index(stage)
