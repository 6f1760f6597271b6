"""Opens the second network, which refines masks and follows objects, and the propagation network."""

import logging
from functools import cache, lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

from gsanet.compat.segment_refiner import CorrectionNetwork
from gsanet.model.refiner_task import TASK_INPUT
from gsanet.runtime.allocator import give_back_freed_memory
from gsanet.runtime.load import has_torch, resolve_device
from gsanet.runtime.onnx.int8_encoder import multiply_in_int8
from gsanet.runtime.onnx.metadata import ENCODER_INPUTS, REFINER_INPUTS, part_file
from gsanet.runtime.onnx.providers import CPU, has_provider
from gsanet.runtime.onnx.session import new_session
from gsanet.runtime.onnx.weights import find_encoder
from gsanet.segment.matting.network import PACKAGED, matting_name
from gsanet.segment.networks.image_network import ImageNetwork
from gsanet.segment.networks.mask_network import MaskNetwork, QuantizedMaskNetwork
from gsanet.segment.networks.second_network import SecondNetwork
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.utils.errors import GsanetError
from gsanet.utils.processes import thread_count
from gsanet.weights.packaged import (
    DETR_REPOSITORY,
    FREE,
    PACKAGED_REFINER,
    REFINER,
    SAM2_REPOSITORY,
    find_refiner,
    find_sam2,
)

if TYPE_CHECKING:
    from gsanet.segment.networks.free import FreeNetwork

log = logging.getLogger("gsanet")

ImageRefiner = ImageNetwork | CorrectionNetwork
"""Corrects the map of one image, and cannot follow objects."""


def load_refinement_network(
    name_or_file: str, device: str = "cpu", side: int | None = None
) -> SecondNetwork | ImageRefiner:
    """The network of ``--refine``. All clips of a process share it, because opening it takes a second.

    Args:
        device: of the first network. This one uses it, too, if it is a GPU that ONNX Runtime or PyTorch supports.
        side: of the input of SAM 2. Other networks get theirs with each image.

    Raises:
        GsanetError: there is no such network, or a library that it needs is missing.
    """
    device = device if device.startswith(("cuda", "mps")) else "cpu"
    if name_or_file == FREE:
        return load_free_network(device, side)
    if (name := find_sam2(name_or_file)) is not None:
        return _open_sam2(name, device, side)
    return _open_network(name_or_file, device)


def load_mask_network(refine: str | None = None, device: str = "auto", side: int | None = None) -> SecondNetwork:
    """The network *refine* if it can follow objects, otherwise the packaged one.

    Args:
        device: ``auto``, or as for :func:`load_refinement_network`.
    """
    network = load_refinement_network(refine or REFINER, resolve_device(device), side)
    return load_mask_network(REFINER, device) if isinstance(network, ImageRefiner) else network


def load_propagation_network(second: SecondNetwork | None, matting: str | None = None) -> PropagationNetwork | None:
    """The network that segments the frames between the key frames of a *second* network: its own or the packaged one.

    None where a run must not open packaged weights, which are for non-commercial use (docs/licenses.md).

    Args:
        matting: the option of this name.
    """
    if second is None or second.free_weights:
        return None
    if isinstance(second, MaskNetwork) and second.file is not None:
        if (own := part_file(second.file, "propagation")).is_file():
            return _open_propagation(own)
        if matting_name(matting) != PACKAGED:  # the user has replaced the other packaged networks
            return None
    packaged = part_file(PACKAGED_REFINER, "propagation")
    return _open_propagation(packaged) if packaged.is_file() else None


_open_propagation = cache(PropagationNetwork)


@lru_cache(2)  # clients of a server may ask for any side, and each takes 300 MB
def load_free_network(device: str, side: int | None) -> "FreeNetwork":
    """The networks of the model ``free``. Arguments and errors as for :func:`load_refinement_network`."""
    try:
        from gsanet.segment.networks.free import FreeNetwork
    except ImportError as error:
        raise GsanetError(f'the model {FREE} needs more packages ({error}): run `pip install "gsanet[sam2]"`') from None
    return FreeNetwork(DETR_REPOSITORY, SAM2_REPOSITORY, device, side)


@cache
def _open_sam2(name: str, device: str, side: int | None) -> SecondNetwork:
    try:
        from gsanet.segment.networks.sam2 import Sam2Network
    except ImportError as error:
        raise GsanetError(f'SAM 2 needs more packages ({error}): run `pip install "gsanet[sam2]"`') from None
    return Sam2Network(name, device, side, load_mask_network(REFINER, device))


@cache
def _open_network(name_or_file: str, device: str) -> MaskNetwork | ImageRefiner:
    def open_session(file: Path, content: bytes | None = None) -> Any:
        return new_session(content or str(file), str(file), thread_count(), device if has_provider(device) else "cpu")

    file = find_refiner(name_or_file)
    session = open_session(file)
    inputs = tuple(value.name for value in session.get_inputs())
    if inputs == REFINER_INPUTS:
        if device != "cpu" and session.get_providers() == [CPU] and has_torch():
            from gsanet.runtime.torch_refiner import open_refiner

            try:
                return MaskNetwork(*open_refiner(file, device), has_tasks=True, file=file)
            except GsanetError as error:
                log.warning("%s: running the second network on the CPU", error)
        encoder = find_encoder(file)
        is_quantized = session.get_providers() == [CPU] and encoder == find_encoder(find_refiner(REFINER))
        opened = open_session(encoder, multiply_in_int8(encoder.read_bytes()) if is_quantized else None)
        give_back_freed_memory()  # opening has left several copies of the weights
        can_merge = len(opened.get_inputs()) == len(ENCODER_INPUTS)
        has_tasks = any(value.name == TASK_INPUT for value in session.get_overridable_initializers())
        kind = QuantizedMaskNetwork if is_quantized else MaskNetwork
        return kind(session, opened, can_merge=can_merge, has_tasks=has_tasks, file=file)
    if inputs == REFINER_INPUTS[:2]:
        return CorrectionNetwork(session)
    return ImageNetwork(file, session)
