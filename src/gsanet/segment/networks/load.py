"""Owns the networks of a run, and their device."""

import logging
from dataclasses import dataclass, field, replace
from functools import cache, cached_property, partial
from pathlib import Path
from typing import Any

import numpy as np

from gsanet.migrations.tracker import MaskCorrector, migrate_decoder, migrate_encoder
from gsanet.model.config import VARIANTS, GSANetConfig
from gsanet.model_files.models import PACKAGED_ENCODER, Model, PropagationFiles, TrackerFiles, model_for
from gsanet.runtime.allocator import give_back_freed_memory
from gsanet.runtime.devices import CPU, Devices, has_torch
from gsanet.runtime.interface import Runtime
from gsanet.runtime.onnx.graph import Graph
from gsanet.runtime.onnx.int8_encoder import multiply_in_int8
from gsanet.runtime.onnx.metadata import REFINER_INPUTS
from gsanet.runtime.onnx.verdicts import GRAPH_FILES
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.networks.choose import ChosenNetworks, choose_networks, model_defaults, model_of
from gsanet.segment.networks.dino_tracker import DinoTracker, QuantizedDinoTracker, crop_around_map
from gsanet.segment.networks.image_network import ImageNetwork
from gsanet.segment.networks.tracker import Features, FrameFeatures, Tracker
from gsanet.segment.options import Options
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.segment.result import MattingFields
from gsanet.utils.errors import GsanetError
from gsanet.utils.extras import install_hint
from gsanet.utils.processes import thread_count

log = logging.getLogger("gsanet")

ImageRefiner = ImageNetwork | MaskCorrector
"""Corrects the map of one image, and cannot follow objects."""


@dataclass(frozen=True)
class Networks:
    """The parts of a model: saliency, choice of subjects, tracker, propagation and matting.

    They serve clips, prompts, corrections, live sessions and the server. Each one is opened at its first use, and once
    per process. Reading one may raise a GsanetError.
    """

    options: Options
    devices: Devices = CPU
    gsanet: Runtime | None = None
    """Says what moves or stands out. Corrections of stored masks need none."""
    model: Model = field(default_factory=lambda: model_for(free_weights=False))
    """Has the networks that the options do not name."""

    @classmethod
    def of(cls, gsanet: Runtime, options: Options) -> Networks:
        """The networks beside a GSA-Net, on its device. Their options name the files of its model.

        Raises:
            GsanetError: the *options* mix weights for commercial use with others.
        """
        model = model_of(gsanet, options)
        defaults = model_defaults(model, options)
        if gsanet.config.flow_size:
            defaults["flow_size"] = gsanet.config.flow_size
        options = options.with_defaults(**{name: defaults[name] for name in defaults.keys() - options.given.keys()})
        return cls(options, gsanet.devices, gsanet, model)

    def with_options(self, **changes: Any) -> Networks:
        """The same model with other options."""
        return replace(self, options=self.options.change(changes))

    @property
    def free_weights(self) -> bool:
        """Whether the model allows commercial use. No packaged network that forbids it may be opened then."""
        return self.model.commercial_use

    @cached_property
    def chosen(self) -> ChosenNetworks:
        """The files of all networks."""
        return choose_networks(self.model, self.options, partial(_is_tracker, device=self.devices.onnx))

    @property
    def refines(self) -> bool:
        """Whether a network refines the maps of GSA-Net."""
        return self.chosen.refines

    @property
    def config(self) -> GSANetConfig:
        """Sets the default input sizes of all networks."""
        return self.gsanet.config if self.gsanet else VARIANTS["lite"]

    @property
    def gsanet_chooses(self) -> bool:
        """Whether GSA-Net's map says what the object is."""
        return self.gsanet is not None and self.gsanet.chooses_object

    @property
    def _needs_own_encoder(self) -> bool:
        """Whether GSA-Net cannot take the detector's features. The detector runs only if GSA-Net does not choose."""
        return self.gsanet_chooses or not self.config.can_share_encoder

    @property
    def shares_encoder(self) -> bool:
        """Whether GSA-Net takes the detector's features."""
        if self._needs_own_encoder or not self.refines:
            return False
        return isinstance(self.tracker, QuantizedDinoTracker)

    @property
    def uses_references(self) -> bool:
        """Whether GSA-Net gets reference frames for its vote when it runs beside the tracker."""
        return self.config.vote and self._needs_own_encoder

    def detector_features(self, frame: FrameState) -> Features:
        """Of the patches of a *frame*, (h,w,K)."""
        return np.asarray(FrameFeatures.of(frame, self.tracker).detector_crop.features)

    @property
    def photo_network(self) -> ImageNetwork | None:
        """The :attr:`image_refiner`, if it finds the subject of a photograph by itself."""
        return self.image_refiner if isinstance(self.image_refiner, ImageNetwork) else None

    @cached_property
    def tracker(self) -> Tracker:
        """Segments objects in key frames, from its memory or from clicks. :meth:`Tracker.detect` is the detector."""
        tracker, sam2 = load_tracker(self.chosen.model.tracker, self.devices), self.chosen.sam2
        return _load_sam2(sam2, self.devices.torch, self.options.refine_size, tracker) if sam2 else tracker

    @cached_property
    def image_refiner(self) -> ImageRefiner | None:
        """The network for single images that the user has chosen."""
        file = self.chosen.image_network
        return _load_image_refiner(file, self.devices.onnx) if file else None

    @cached_property
    def propagation(self) -> PropagationNetwork | None:
        """Segments every frame. Without it, maps are warped along the flow."""
        files = self.chosen.model.propagation
        return load_propagation(files, self.devices.onnx) if files else None

    @property
    def matting_fields(self) -> MattingFields:
        """The fields of a result that choose its matting network. Results can be pickled, so they hold its path."""
        return {"matting": self.chosen.model.matting, "device": self.devices.onnx}

    @property
    def tracker_device(self) -> str | None:
        """Where the tracker runs, or the network in its place. None if GSA-Net runs alone."""
        if self.options.has_prompts:
            return self.tracker.device
        return (self.image_refiner or self.tracker).device if self.refines else None


@cache
def load_tracker(files: TrackerFiles, devices: Devices) -> DinoTracker:
    """Opens a tracker. All clips of a process share it, because this takes a second.

    Raises:
        GsanetError: a file is missing or damaged.
    """
    decoder = _open_graph(files.decoder, devices.onnx)
    if devices.torch not in ("cpu", decoder.device) and has_torch():
        from gsanet.runtime.torch_refiner import open_refiner

        try:
            return DinoTracker(*open_refiner(files, devices.torch), files, devices.onnx)
        except GsanetError as error:
            log.warning("%s: running the tracker in ONNX Runtime", error)
    is_packaged = files.encoder == PACKAGED_ENCODER

    def source(device: str) -> str | bytes:
        return multiply_in_int8(files.encoder.read_bytes()) if is_packaged and device == "cpu" else str(files.encoder)

    encoder = Graph(GRAPH_FILES.get(files.encoder, str(files.encoder)), source, thread_count(), devices.onnx)
    give_back_freed_memory()  # opening has left several copies of the weights
    decoder = migrate_decoder(decoder, files.decoder, lambda file: _open_graph(file, devices.onnx))
    kind = QuantizedDinoTracker if is_packaged else DinoTracker
    return kind(decoder, migrate_encoder(encoder), files, devices.onnx)


@cache
def load_propagation(files: PropagationFiles, device: str) -> PropagationNetwork:
    """Opens a propagation network, once per process."""
    return PropagationNetwork(files, device)


@cache
def _load_sam2(name: str, device: str, side: int | None, tracker: Tracker) -> Tracker:
    try:
        from gsanet.segment.networks.sam2 import Sam2Tracker
    except ImportError as error:
        raise GsanetError(f"SAM 2 needs more packages ({error}): {install_hint('sam2')}") from None
    return Sam2Tracker(name, device, side, tracker)


def _load_image_refiner(file: Path, device: str) -> ImageRefiner:
    graph = _open_graph(file, device)
    if _input_names(graph) == MaskCorrector.INPUTS:
        return MaskCorrector(graph, crop_around_map)
    return ImageNetwork(file, graph)


def _is_tracker(file: Path, device: str) -> bool:
    return _input_names(_open_graph(file, device)) == REFINER_INPUTS


def _input_names(graph: Graph) -> tuple[str, ...]:
    return tuple(value.name for value in graph.inputs)


@cache
def _open_graph(file: Path, device: str) -> Graph:
    return Graph.open(file, thread_count(), device)
