"""Owns the networks of a run, and their device."""

import logging
import os
from dataclasses import dataclass, field, replace
from functools import cache, cached_property
from pathlib import Path
from typing import Any, Literal

import numpy as np

from gsanet.flow.methods import METHODS
from gsanet.migrations.tracker import migrate_decoder, migrate_encoder
from gsanet.model.config import VARIANTS, GSANetConfig
from gsanet.runtime.allocator import give_back_freed_memory
from gsanet.runtime.interface import Runtime
from gsanet.runtime.load import graph_device, has_torch
from gsanet.runtime.onnx.graph import Graph
from gsanet.runtime.onnx.int8_encoder import multiply_in_int8
from gsanet.runtime.onnx.metadata import REFINER_INPUTS, part_file
from gsanet.runtime.onnx.verdicts import GRAPH_FILES
from gsanet.runtime.onnx.weights import find_encoder
from gsanet.segment.matting.network import matting_name
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.networks.correction_network import CorrectionNetwork
from gsanet.segment.networks.dino_tracker import DinoTracker, QuantizedDinoTracker
from gsanet.segment.networks.image_network import ImageNetwork
from gsanet.segment.networks.own_networks import replaces_packaged_networks
from gsanet.segment.networks.tracker import Features, FrameFeatures, Tracker
from gsanet.segment.options import Options
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.segment.result import MattingFields
from gsanet.utils.errors import GsanetError
from gsanet.utils.extras import install_hint
from gsanet.utils.processes import thread_count
from gsanet.weights.models import DEFAULT_MODEL, Model, commercial_model, is_model_name, model_for
from gsanet.weights.packaged import MATTING_VARIABLE, find_refiner, find_sam2

log = logging.getLogger("gsanet")

ImageRefiner = ImageNetwork | CorrectionNetwork
"""Corrects the map of one image, and cannot follow objects."""


@dataclass(frozen=True)
class Networks:
    """The parts of a model: saliency, choice of subjects, tracker, propagation and matting.

    They serve clips, prompts, corrections, live sessions and the server. Each one is opened at its first use, and once
    per process. Reading one may raise a GsanetError.
    """

    options: Options
    device: str = "cpu"
    """From :func:`gsanet.runtime.load.resolve_device`."""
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
        own_model, is_free = getattr(gsanet, "networks_of", None), gsanet.config.free_weights
        is_alone = not (own_model or is_free) and replaces_packaged_networks(options.refine, options.chosen_matting)
        model = own_model or model_for(is_free or is_alone)
        if not is_alone:  # the user's own GSA-Net may have any license
            _check_license(model, options)
        defaults: dict[str, Any] = {"flow_size": gsanet.config.flow_size} if gsanet.config.flow_size else {}
        if options.refine == DEFAULT_MODEL:
            defaults["refine"] = model.tracker_option
        if not (model.has_packaged_matting or options.chosen_matting or os.environ.get(MATTING_VARIABLE)):
            defaults["matting"] = str(model.matting)
        options = options.with_defaults(**{name: defaults[name] for name in defaults.keys() - options.given.keys()})
        return cls(options, getattr(gsanet, "chosen_device", gsanet.device), gsanet, model)

    def with_options(self, **changes: Any) -> Networks:
        """The same model with other options."""
        return replace(self, options=self.options.change(changes))

    @property
    def free_weights(self) -> bool:
        """Whether the model allows commercial use. No packaged network that forbids it may be opened then."""
        return self.model.commercial_use

    @property
    def packaged(self) -> Model:
        """The packaged model with such a license. Its networks complete those of the user."""
        return model_for(self.free_weights)

    @property
    def config(self) -> GSANetConfig:
        """Sets the default input sizes of all networks."""
        return self.gsanet.config if self.gsanet else VARIANTS["lite"]

    @property
    def gsanet_chooses(self) -> bool:
        """Whether GSA-Net's map says what the object is. The runtime of another program may lack this attribute."""
        return getattr(self.gsanet, "chooses_object", False)

    @property
    def _needs_own_encoder(self) -> bool:
        """Whether GSA-Net cannot take the detector's features. The detector runs only if GSA-Net does not choose."""
        return self.gsanet_chooses or not self.config.can_share_encoder

    @property
    def shares_encoder(self) -> bool:
        """Whether GSA-Net takes the detector's features."""
        if self._needs_own_encoder or self.options.refine is None:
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
        """The network of the option ``refine``, if it finds the subject of a photograph by itself."""
        return self.image_refiner if isinstance(self.image_refiner, ImageNetwork) else None

    @cached_property
    def tracker(self) -> Tracker:
        """Segments objects in key frames, from its memory or from clicks. :meth:`Tracker.detect` is the detector."""
        refine = self.options.refine or self.model.tracker_option
        return load_tracker(refine, self.device, self.options.refine_size, self.packaged.name)

    @cached_property
    def image_refiner(self) -> ImageRefiner | None:
        """The network of the option ``refine``, if it is one for single images."""
        if self.options.refine is None or is_model_name(self.options.refine):
            return None
        network = load_refinement_network(
            str(self.options.refine), self.device, self.options.refine_size, self.packaged.name
        )
        return network if isinstance(network, ImageRefiner) else None

    @cached_property
    def propagation(self) -> PropagationNetwork | None:
        """Segments every frame. Without it, maps are warped along the flow."""
        return load_propagation_network(self.tracker, self.options.matting, self.device, self.packaged.name)

    @property
    def matting_fields(self) -> MattingFields:
        """The fields of a result that choose its matting network. Results can be pickled, so they hold only names."""
        return {
            "matting": self.options.chosen_matting,
            "free_weights": self.free_weights,
            "device": self.device,
        }

    @property
    def tracker_device(self) -> str | None:
        """Where the tracker runs, or the network in its place. None if GSA-Net runs alone."""
        if self.options.has_prompts:
            return self.tracker.device
        return (self.image_refiner or self.tracker).device if self.options.refine else None


def _check_license(model: Model, options: Options) -> None:
    """Raises a GsanetError if the user's *options* name packaged networks with another license than the *model*."""
    name, refine = commercial_model().name, options.refine
    if not model.commercial_use:
        if refine == name:
            raise GsanetError(f"refine {name} is a part of the model {name}: choose this model, and leave out refine")
    elif any("weights" in METHODS[method].settings for method in options.methods):
        raise GsanetError(f"flow {options.flow} has weights of its own, which the model {name} avoids: leave out flow")
    elif "refine" in options.given and refine not in (None, name) and is_model_name(str(refine)):
        raise GsanetError(f"the model {name} has its own tracker: leave out refine")


def load_refinement_network(
    name_or_file: str, device: str = "cpu", side: int | None = None, packaged: str = DEFAULT_MODEL
) -> Tracker | ImageRefiner:
    """The network of ``--refine``. All clips of a process share it, because opening it takes a second.

    Args:
        device: :attr:`Networks.device`.
        side: of the input of SAM 2. Other networks get theirs with each image.
        packaged: the tracker that starts the masks of SAM 2.

    Raises:
        GsanetError: there is no such network, or a library that it needs is missing.
    """
    if (name := find_sam2(name_or_file)) is not None:
        return _open_sam2(name, device, side, packaged)
    return _open_network(name_or_file, device)


def load_tracker(
    refine: str | None = None, device: str = "cpu", side: int | None = None, packaged: str = DEFAULT_MODEL
) -> Tracker:
    """The network *refine* if it can follow objects, otherwise the *packaged* one."""
    network = load_refinement_network(refine or packaged, device, side, packaged)
    return load_tracker(packaged, device) if isinstance(network, ImageRefiner) else network


def load_propagation_network(
    tracker: Tracker, matting: str | None = None, device: str = "cpu", packaged: str = DEFAULT_MODEL
) -> PropagationNetwork | None:
    """The network that segments the frames between the key frames of a *tracker*: its own or the *packaged* one.

    None where a run must not open packaged weights for non-commercial use (docs/licenses.md).

    Args:
        matting: the option of this name.
    """
    if isinstance(tracker, DinoTracker) and tracker.file is not None:
        if (own := part_file(tracker.file, "propagation")).is_file():
            return _open_propagation(own, graph_device(device))
        if packaged == DEFAULT_MODEL != matting_name(matting):  # the user has replaced its other networks
            return None
    file = part_file(find_refiner(packaged), "propagation")
    return _open_propagation(file, graph_device(device)) if file.is_file() else None


_open_propagation = cache(PropagationNetwork)


@cache
def _open_sam2(name: str, device: str, side: int | None, packaged: str) -> Tracker:
    try:
        from gsanet.segment.networks.sam2 import Sam2Tracker
    except ImportError as error:
        raise GsanetError(f"SAM 2 needs more packages ({error}): {install_hint('sam2')}") from None
    return Sam2Tracker(name, _torch_device(device), side, load_tracker(packaged, device))


@cache
def _open_network(name_or_file: str, device: str) -> DinoTracker | ImageRefiner:
    file = find_refiner(name_or_file)
    graph = Graph.open(file, thread_count(), graph_device(device))
    inputs = tuple(value.name for value in graph.inputs)
    if inputs == REFINER_INPUTS:
        return _open_dino(file, graph, device)
    return CorrectionNetwork(graph) if inputs == REFINER_INPUTS[:2] else ImageNetwork(file, graph)


def _open_dino(file: Path, decoder: Graph, device: str) -> DinoTracker:
    onnx_device = graph_device(device)
    if _torch_device(device) not in ("cpu", decoder.device) and has_torch():
        from gsanet.runtime.torch_refiner import open_refiner

        try:
            return DinoTracker(*open_refiner(file, device), file=file, detector_device=onnx_device)
        except GsanetError as error:
            log.warning("%s: running the tracker in ONNX Runtime", error)
    encoder_file = find_encoder(file)
    is_packaged = encoder_file in GRAPH_FILES

    def source(device: str) -> str | bytes:
        return multiply_in_int8(encoder_file.read_bytes()) if is_packaged and device == "cpu" else str(encoder_file)

    encoder = Graph(GRAPH_FILES.get(encoder_file, str(encoder_file)), source, thread_count(), onnx_device)
    give_back_freed_memory()  # opening has left several copies of the weights

    def open_part(part: Literal["clicks", "subjects"]) -> Graph | None:
        return Graph.open(own, thread_count(), onnx_device) if (own := part_file(file, part)).is_file() else None

    kind = QuantizedDinoTracker if is_packaged else DinoTracker
    return kind(migrate_decoder(decoder, open_part), migrate_encoder(encoder), file=file, detector_device=onnx_device)


def _torch_device(device: str) -> str:
    return device if device.startswith(("cuda", "mps")) else "cpu"
