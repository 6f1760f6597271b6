"""PyTorch runtime. It chooses device, precision and memory layout."""

import re
import threading
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from copy import deepcopy

import numpy as np
import torch
from torch import Tensor, nn

from gsanet.model.network import GSANet, ReferenceFeatures
from gsanet.model_files.fine_tuning import MASK_HEAD, chooses_object
from gsanet.runtime.devices import CPU, Devices
from gsanet.runtime.fuse import fold_batch_norms
from gsanet.runtime.interface import NetworkInput, Prediction, Reference, Runtime, Timer
from gsanet.runtime.precision import choose_precision, compute_in_float32
from gsanet.utils.device import autocast, choose_device, locks_device

_ENTRY = re.compile(
    r"(rgb|flow)\.backbone\.encoder\.(conv_stem|blocks\.0\.|blocks\.1\.0\.conv_dw|conv1|patch_embed1\.)"
)
"""First layers of timm's encoders and of MiT, up to stride 4. They always compute in float32.

bfloat16 has 8 significant bits, too few for pixels in [-1, 1]: fine gradients of flow are lost. With these layers in
float32, masks overlap those of full float32 by 0.998, otherwise by 0.989. They take 2 % of the time.
"""

_BATCH = {"cpu": 1, "cuda": 16}
"""Batch size by device type; 4 for other types. On a CPU, batches are no faster, need more memory, and change the
last bits of the result."""

_setting = threading.Lock()


class TorchRuntime(Runtime):
    """Runs a :class:`~gsanet.model.network.GSANet` in eval mode, with channels-last layout and fused layers.

    The given model is moved to the device in place, and then copied (:mod:`gsanet.runtime.fuse`). Later changes to it
    have no effect here.

    Raises:
        GsanetError: the device or the precision is not available.
    """

    name = "torch"

    def __init__(self, model: GSANet, devices: Devices = CPU, precision: str = "auto") -> None:
        self.devices, self._device = devices, choose_device(devices.torch)
        self.device = str(self._device)
        self.batch = _BATCH.get(self._device.type, 4)
        self.precision = choose_precision(precision, self._device)
        self.config = model.config
        self.chooses_object = chooses_object(model.get_parameter(MASK_HEAD).detach().float().cpu().numpy())
        model.eval().to(self._device, memory_format=torch.channels_last)  # type: ignore[call-overload]
        self.model = deepcopy(model)
        for name, layer in self.model.named_modules():
            if _ENTRY.match(name) and isinstance(layer, nn.Conv2d | nn.Linear):
                compute_in_float32(layer)
        fold_batch_norms(self.model, self._rehearse)

    @property
    def workers(self) -> int:
        """Number of threads that may call this runtime in parallel: PyTorch's thread count on a CPU, one on a GPU."""
        return torch.get_num_threads() if self._device.type == "cpu" else 1

    @staticmethod
    def limit_threads(others: int) -> None:
        """Limits the calling thread to one compute thread. Threads that start later use *others* threads."""
        with _setting:
            # The first query in a thread applies the global thread count. Later it would overwrite the new value.
            torch.get_num_threads()
            # PyTorch sets the count of the calling thread and the default of new threads. A short-lived thread restores
            # the default.
            torch.set_num_threads(1)
            restore = threading.Thread(target=torch.set_num_threads, args=(others,))
            restore.start()
            restore.join()

    def _rehearse(self) -> None:
        """Calls every method of the model that inference uses on a blank image, to record which layers follow."""
        blank = torch.zeros(1, 1, 3, 128, 128, device=self._device)
        with self._autocast():
            self.model(blank[0], blank[0], self.model.encode_references(blank, blank))

    def encode_references(self, inputs: Iterable[NetworkInput]) -> list[Reference]:
        """See :meth:`Runtime.encode_references`. A CPU encodes images one by one, to save memory."""
        if self._device.type == "cpu":
            return [reference for frame in inputs for reference in self._encode([frame])]
        frames = list(inputs)
        return [*self._encode(frames)] if frames else []

    @torch.inference_mode()
    @locks_device
    def _encode(self, frames: Sequence[NetworkInput]) -> list[ReferenceFeatures]:
        rgb, flow = self._inputs(frames)
        with self._autocast():
            features = self.model.encode_references(rgb.unsqueeze(0), flow.unsqueeze(0))
        return [ReferenceFeatures(*(tensor[:, i : i + 1] for tensor in features.tensors)) for i in range(len(frames))]

    @locks_device
    def __call__(
        self, inputs: Sequence[NetworkInput], references: Sequence[Reference], slots: bool = False
    ) -> list[Prediction]:
        """See :meth:`Runtime.__call__`.

        A CPU predicts images one by one, so a frame gives the same bits in any batch. Another batch size changes the
        order of summation, and k-means and KNN filtering can turn that rounding into another mask. A GPU predicts the
        whole batch, equal up to rounding.
        """
        parts = [part for part in references if isinstance(part, ReferenceFeatures)]
        joined = ReferenceFeatures.join(parts) if parts else None
        if self._device.type == "cpu":
            return [self._run([frame], joined, slots)[0] for frame in inputs]
        return self._run(inputs, joined, slots)

    @torch.inference_mode()
    def _run(
        self, frames: Sequence[NetworkInput], references: ReferenceFeatures | None, slots: bool
    ) -> list[Prediction]:
        rgb, flow = self._inputs(frames)
        with self._autocast():
            if references is None:  # each frame is its own reference, and is encoded once
                output = self.model.forward_groups(rgb, flow, group=1)
            else:
                output = self.model(rgb, flow, references.expand(len(frames)))
        probabilities = output.probability[:, 0].cpu().numpy()
        maps = output.slot_maps() | output.iteration_maps() if slots else {}
        arrays = {name: value.float()[:, 0].cpu().numpy() for name, value in maps.items()}
        return [
            Prediction(probability, {name: value[i] for name, value in arrays.items()})
            for i, probability in enumerate(probabilities)
        ]

    @contextmanager
    def timed(self, timer: Timer) -> Iterator[None]:
        """See :meth:`Runtime.timed`. Uses forward hooks, which are removed at the end."""
        parts: dict[str, list[nn.Module]] = {"rgb": [self.model.rgb], "motion": [self.model.flow]}
        if self.config.slot_attention:
            parts["slots"] = [self.model.rgb_slots, self.model.flow_slots]
        hooks = []
        for name, modules in parts.items():
            for module in modules:
                block = ExitStack()

                def before(*_: object, name: str = name, block: ExitStack = block) -> None:
                    block.enter_context(timer(name))

                def after(*_: object, block: ExitStack = block) -> None:
                    if self._device.type == "cuda":
                        torch.cuda.synchronize(self._device)
                    block.close()

                hooks += [module.register_forward_pre_hook(before), module.register_forward_hook(after)]
        try:
            yield
        finally:
            for hook in hooks:
                hook.remove()

    def _inputs(self, frames: Sequence[NetworkInput]) -> tuple[Tensor, Tensor]:
        """Normalized RGB and flow images, (B,3,h,w) each, in channels-last layout."""
        stacked = [np.stack([frame.rgb for frame in frames]), np.stack([frame.flow for frame in frames])]
        tensors = [torch.from_numpy(a).to(self._device).permute(0, 3, 1, 2) for a in stacked]
        rgb, flow = (self.model.normalize(t) for t in tensors)
        return rgb, flow

    def _autocast(self) -> AbstractContextManager[object]:
        return autocast(self._device, torch.bfloat16 if self.precision == "bfloat16" else None)
