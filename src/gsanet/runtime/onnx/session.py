"""Session of ONNX Runtime: images in, probability and slot maps out. It needs NumPy, but no PyTorch."""

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor, wait
from functools import cached_property, partial
from pathlib import Path
from typing import Any, NoReturn
from weakref import WeakSet

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.model.config import GSANetConfig
from gsanet.model.input_size import MULTIPLE, SMALLEST, TOKEN_STRIDE
from gsanet.model_files.fine_tuning import file_chooses_object
from gsanet.model_files.header import read_config
from gsanet.model_files.protobuf import read_metadata
from gsanet.model_files.shared_tensors import read_packaged_dinov2
from gsanet.runtime.allocator import give_back_freed_memory
from gsanet.runtime.devices import CPU, Devices
from gsanet.runtime.interface import NetworkInput, Prediction, Reference, Runtime
from gsanet.runtime.onnx.graph import Graph
from gsanet.runtime.onnx.metadata import (
    FEATURES,
    INPUTS,
    KEY,
    PROBABILITY,
    VOTE_INPUTS,
    OnnxMetadata,
    packaged_graph,
    reference_names,
)
from gsanet.runtime.onnx.providers import import_onnxruntime
from gsanet.runtime.onnx.split_encoder import encoder_graph, graph_after_encoder
from gsanet.runtime.onnx.verdicts import GSANET, GSANET_AFTER_DINOV2
from gsanet.runtime.onnx.weights import DINOV2_PREFIX, add_weights, fingerprint, read_arrays
from gsanet.utils.errors import GsanetError
from gsanet.utils.processes import thread_count
from gsanet.utils.shell import quote_argument
from gsanet.utils.threads import parallel_map


class OnnxReferences(tuple[NDArray[np.float32], ...]):
    """Features of R reference frames: (1,R,C,C) for each stream, and then the tokens and maps of a vote."""

    @staticmethod
    def join(parts: Sequence[OnnxReferences]) -> OnnxReferences:
        """Concatenates references in order."""
        return OnnxReferences(np.concatenate(arrays, axis=1) for arrays in zip(*parts, strict=True))

    @staticmethod
    def empty(config: GSANetConfig, size: Sequence[int]) -> OnnxReferences:
        """No references, for frames of this *size* (h,w). The graph then takes the frame itself."""
        cells = size[0] * size[1] // TOKEN_STRIDE**2
        shapes = [(config.channels, config.channels)] * 2 + [(cells, config.token_channels), (cells, 1)] * config.vote
        return OnnxReferences(np.zeros((1, 0, *shape), np.float32) for shape in shapes)


class OnnxSession(Runtime):
    """Runs one model in ONNX Runtime. It does not need PyTorch.

    On the CPU, several threads may each predict a frame in parallel, and each call computes on one thread. This is
    faster than one frame on several threads, because threads that share a frame synchronize.

    On the CPU, a packaged graph opens in a background thread, so the caller can open clips and the tracker
    meanwhile. The first prediction waits for it.

    Args:
        graph: content of an exported ONNX file.
        tensors: tensors of a checkpoint by name, for a graph without weights. Any float type.
        name: display name of the model, for error messages.

    Attributes:
        info: metadata of the graph.

    Raises:
        GsanetError: onnxruntime is not installed, the file is not a gsanet model, or the tensors do not fit the graph.
    """

    name = "onnx"
    batch = 1

    def __init__(
        self,
        graph: bytes,
        tensors: Mapping[str, NDArray[Any]] | None = None,
        *,
        name: str = "the graph",
        devices: Devices = CPU,
    ) -> None:
        import_onnxruntime()  # before the thread below needs it
        self._name = name
        self.devices, self.device = devices, devices.onnx
        self.info = self._read_info(graph)
        self.precision = self.info.precision
        if self.info.plan is not None:
            if tensors is None:
                raise GsanetError(f"{name} is a graph without weights: open the checkpoint instead")
            if missing := self.info.plan.names() - tensors.keys():
                raise GsanetError(f"{name} does not fit its graph: it lacks {min(missing)}")
        pool = ThreadPoolExecutor(1, "gsanet-opening")
        self._opening = pool.submit(self._open, graph, tensors)
        pool.shutdown(wait=False)
        _networks.add(self)
        if self.info.plan is None or self.device != "cpu":
            self._opening.result()
        self.config = self.info.config
        self.chooses_object = self.info.chooses_object
        self._reference_outputs: Sequence[str] = [*reference_names(self.config).values()]
        # CoreML refuses empty inputs. The map of a reference needs them, so a model with the vote then uses the CPU.
        self._takes_no_references = self.device != "coreml" or self.config.vote

    def __reduce__(self) -> NoReturn:
        raise GsanetError(
            "a Segmenter cannot be sent to another process: make one in each, in the pool's initializer say, or let "
            "`gsanet segment --jobs N` do it"
        )

    @classmethod
    def open(cls, file: Path, precision: str = "auto", *, devices: Devices = CPU) -> OnnxSession:
        """Opens an exported model (``.onnx``), or a checkpoint (``.safetensors``) for which the package has a graph.

        Args:
            precision: ``float32``, ``int8`` or ``auto``. ``int8`` is faster on processors with VNNI, and exists only
                for the packaged weights. ``auto`` is the precision of the exported file, or float32 for a checkpoint.

        Raises:
            GsanetError: the file is neither, or there is no graph of this precision for it.
        """
        if file.suffix == ".onnx":
            try:
                exported = cls(file.read_bytes(), name=file.name, devices=devices)
            except OSError as error:
                raise GsanetError(f"{file} cannot be read: {error.strerror or error}") from None
            if precision not in ("auto", actual := exported.precision):
                raise GsanetError(f"{file} computes in {actual}, not in {precision}: use precision {actual}")
            return exported
        # A GSA-Net that does not choose the object runs beside the detector, which has the same encoder.
        shares_encoder = read_config(file).can_share_encoder and not file_chooses_object(file)
        read = partial(read_arrays, file, with_dinov2=not shares_encoder)
        config, tensors = read()
        if precision == "int8":
            graph = packaged_graph(config, precision, fingerprint(tensors))
            if graph is None:
                raise GsanetError(f"{file} has no int8 graph in the package; only packaged weights do: use float32")
        else:
            graph = packaged_graph(config)
        if graph is None:
            raise GsanetError(
                f"{file} has another structure than the packaged models and cannot run without PyTorch: export it with "
                f"`gsanet export {quote_argument(file)} -o FOLDER`"
            )
        if shares_encoder:
            graph = graph_after_encoder(graph)
        network = cls(graph, tensors, name=str(file), devices=devices)
        network.config = config
        if network.device == "cpu":  # it has no other device to fall back to
            network._opening.add_done_callback(partial(_release_weights, graph, network.info, lambda: read()[1]))
        return network

    @property
    def _graph(self) -> Graph:
        return self._opening.result()

    @cached_property
    def _encoder(self) -> Graph:
        """The DINOv2 of a checkpoint, for frames without features. It opens at the first such frame."""
        graph = encoder_graph(packaged_graph(self.config) or b"")
        info = self._read_info(graph)
        encoder = Graph(
            f"the encoder of {self._name}",
            lambda device: add_weights(graph, info, read_packaged_dinov2(DINOV2_PREFIX)),
            device=self.devices.onnx,
        )
        give_back_freed_memory()
        return encoder

    @cached_property
    def _step_outputs(self) -> list[str]:
        return [output.name for output in self._graph.outputs if output.name not in self._reference_outputs]

    @property
    def workers(self) -> int:
        return thread_count() if self.device == "cpu" else 1

    def encode_references(self, inputs: Iterable[NetworkInput]) -> list[Reference]:
        """See :meth:`Runtime.encode_references`. Encodes several images in parallel."""
        tasks = (partial(self.references, frame.rgb[None], frame.flow[None]) for frame in inputs)
        return list(parallel_map(tasks, self.workers))

    def __call__(
        self, inputs: Sequence[NetworkInput], references: Sequence[Reference], slots: bool = False
    ) -> list[Prediction]:
        return self.predict_with_features(inputs, [None] * len(inputs), references, slots)

    def predict_with_features(
        self,
        inputs: Sequence[NetworkInput],
        features: Sequence[NDArray[np.float32] | None],
        references: Sequence[Reference],
        slots: bool = False,
    ) -> list[Prediction]:
        parts = [part for part in references if isinstance(part, OnnxReferences)]
        joined = OnnxReferences.join(parts) if parts else None
        outputs = [self.step(*frame, joined, slots, own) for frame, own in zip(inputs, features, strict=True)]
        return [Prediction(maps.pop(PROBABILITY), maps) for maps in outputs]

    def references(self, rgb: NDArray[np.uint8], flow: NDArray[np.uint8]) -> OnnxReferences:
        """Encodes R reference frames, (R,h,w,3) each, one after the other to save memory.

        Raises:
            GsanetError: the network does not accept this image size.
        """
        frames = zip(rgb, flow, strict=True)
        return OnnxReferences.join([OnnxReferences(self._run(self._reference_outputs, *frame)) for frame in frames])

    def step(
        self,
        rgb: NDArray[np.uint8],
        flow: NDArray[np.uint8],
        references: OnnxReferences | None = None,
        slots: bool = True,
        features: NDArray[np.float32] | None = None,
    ) -> dict[str, NDArray[np.float32]]:
        """Predicts one frame from its RGB and flow images, (h,w,3) each.

        Args:
            references: of the clip. If None, the frame is its own reference. Only CoreML then needs more time.
            slots: whether to return the slot maps too.
            features: as for :meth:`Runtime.predict_with_features`. Only the checkpoint of ``free`` takes them.

        Returns:
            ``probability`` (h,w) and slot maps by name (h/16,w/16).

        Raises:
            GsanetError: the network does not accept this image size.
        """
        if references is None and not self._takes_no_references:
            references = self.references(rgb[None], flow[None])
        names = self._step_outputs if slots else [PROBABILITY]
        outputs = self._run(names, rgb, flow, references, features)
        return {name: value[0] for name, value in zip(names, outputs, strict=True)}

    def _run(
        self,
        names: Sequence[str],
        rgb: NDArray[np.uint8],
        flow: NDArray[np.uint8],
        references: OnnxReferences | None = None,
        features: NDArray[np.float32] | None = None,
    ) -> list[NDArray[np.float32]]:
        height, width, *channels = rgb.shape
        if flow.shape != rgb.shape or channels != [3] or any(n < SMALLEST or n % MULTIPLE for n in (height, width)):
            sizes = " and ".join("x".join(map(str, shape)) for shape in sorted({rgb.shape, flow.shape}))
            raise GsanetError(
                f"the network needs images of one size, with sides of at least {SMALLEST} that are multiples of "
                f"{MULTIPLE}: got {sizes}"
            )
        if references is None and self._takes_no_references:
            references = OnnxReferences.empty(self.config, (height, width))
        elif references is None:  # the caller reads only the frame's own features
            references = OnnxReferences(np.zeros((2, 1, 1, self.config.channels, self.config.channels), np.float32))
        inputs = dict(zip(INPUTS + VOTE_INPUTS, (rgb[None], flow[None], *references), strict=False))
        if self._graph.inputs[-1].name == FEATURES:
            inputs[FEATURES] = self._features(rgb, features)
        outputs = self._graph.run(names, inputs)
        self.device = self._graph.device
        return outputs

    def _features(self, rgb: NDArray[np.uint8], given: NDArray[np.float32] | None) -> NDArray[np.float32]:
        """The value :data:`FEATURES` of an image. *given* features are resized, and the others are computed."""
        if given is None:
            return self._encoder.run(None, {INPUTS[0]: rgb[None]})[0]
        size = (rgb.shape[1] // TOKEN_STRIDE, rgb.shape[0] // TOKEN_STRIDE)
        return np.stack([cv2.resize(channel, size) for channel in given.transpose(2, 0, 1)], dtype=np.float32)[None]

    def _read_info(self, graph: bytes) -> OnnxMetadata:
        try:
            text = read_metadata(graph).get(KEY)
        except ValueError as error:
            raise GsanetError(f"{self._name} cannot be opened by ONNX Runtime ({error})") from None
        if text is None:
            raise GsanetError(f"{self._name} was not written by gsanet export: its metadata has no gsanet entry")
        try:
            return OnnxMetadata.from_json(text)
        except ValueError as error:
            raise GsanetError(f"{self._name}: {error}; it may need a newer gsanet") from None

    def _open(self, content: bytes, tensors: Mapping[str, NDArray[Any]] | None) -> Graph:
        info = self.info

        def source(device: str) -> bytes:
            return content if tensors is None or info.plan is None else add_weights(content, info, tensors)

        has_dinov2 = any(name.startswith(DINOV2_PREFIX) for name in tensors or ())
        has_verdict = info.plan is not None and info.precision == "float32" and not has_dinov2
        packaged_name = GSANET_AFTER_DINOV2 if info.config.frozen_encoders else GSANET
        graph = Graph(packaged_name if has_verdict else self._name, source, device=self.device)
        give_back_freed_memory()  # opening has left several copies of the weights
        self.device = graph.device
        inputs, outputs = ({value.name for value in values} for values in (graph.inputs, graph.outputs))
        if not inputs <= {*INPUTS, *VOTE_INPUTS, FEATURES} or PROBABILITY not in outputs:
            raise GsanetError(f"{self._name} is not a gsanet model: its inputs are {', '.join(sorted(inputs)[:5])}")
        return graph


class OpenGraphSession(OnnxSession):
    """Runs a *graph* that is open already. It has the methods of a :class:`Graph`, and runs on the CPU."""

    def __init__(self, graph: Any, config: GSANetConfig) -> None:
        self._open_graph, self.config = graph, config
        super().__init__(b"")

    def _read_info(self, graph: bytes) -> OnnxMetadata:
        return OnnxMetadata(self.config)

    def _open(self, content: bytes, tensors: Mapping[str, NDArray[Any]] | None) -> Graph:
        return self._open_graph


_networks: WeakSet[OnnxSession] = WeakSet()


if hasattr(os, "register_at_fork"):  # not on Windows
    # The child has no opening threads and would wait forever.
    os.register_at_fork(before=lambda: wait([network._opening for network in _networks]))


def _release_weights(
    content: bytes, info: OnnxMetadata, read: Callable[[], Mapping[str, NDArray[Any]]], opened: Future[Graph]
) -> None:
    """Lets an *opened* graph *read* its tensors again if it needs another session. This frees 20 MB."""
    if opened.exception() is None:
        opened.result().source = lambda device: add_weights(content, info, read())
