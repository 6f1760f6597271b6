"""Keeps the latest clips on the device, and decides which of them each sample uses."""

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple, Self

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor

Indices = NDArray[np.intp]


class Rendered[Labels](NamedTuple):
    """A clip, as a worker delivers it."""

    tensors: dict[str, Tensor]
    """They go to the device. Each has the same shape in all clips."""
    labels: Labels
    """They stay on the CPU."""

    @classmethod
    def of(cls, labels: Labels, **arrays: NDArray[Any]) -> Self:
        """A clip with these *arrays* as its tensors."""
        return cls({name: torch.from_numpy(np.ascontiguousarray(array)) for name, array in arrays.items()}, labels)


@dataclass(frozen=True)
class Clips[Labels]:
    """N clips in a larger store. Selecting some of them copies no tensor."""

    store: Mapping[str, Tensor]
    places: Indices
    """Of each clip in the store, (N,)."""
    turns: Indices
    """How many samples have used each clip before, (N,)."""
    labels: Sequence[Labels]

    @classmethod
    def stack(cls, clips: Iterable[Rendered[Labels]], device: torch.device) -> Self:
        """Moves *clips* into a store of their own."""
        tensors, labels = zip(*clips, strict=True)
        store = {name: torch.stack([own[name] for own in tensors]).to(device) for name in tensors[0]}
        return cls(store, np.arange(len(labels)), np.zeros(len(labels), np.intp), labels)

    def __len__(self) -> int:
        return len(self.places)

    @property
    def device(self) -> torch.device:
        """Of the store."""
        return next(iter(self.store.values())).device

    def select(self, indices: Indices) -> Self:
        """The clips with these *indices*, which may repeat."""
        labels = [self.labels[index] for index in indices]
        return replace(self, places=self.places[indices], turns=self.turns[indices], labels=labels)

    def split(self, count: int) -> list[Self]:
        """So many parts of about the same size."""
        return [self.select(indices) for indices in np.array_split(np.arange(len(self)), count)]

    def take(self, name: str, entries: Indices | None = None) -> Tensor:
        """A copy of one tensor of all clips, (N,...). With *entries* (N,), it has only that entry of each clip."""
        places = self.put(self.places, torch.int64)
        return self.store[name][places] if entries is None else self.store[name][places, self.put(entries, torch.int64)]

    def put(self, values: Any, dtype: torch.dtype = torch.float32) -> Tensor:
        """Copies an array to the device of the store, without waiting for the device."""
        return torch.as_tensor(np.ascontiguousarray(values), dtype=dtype).to(self.device, non_blocking=True)


@dataclass(frozen=True)
class Schedule:
    """The clip of each sample of a run. It does not depend on the speed of the workers.

    A clip serves at most *uses* samples. They are evenly spread over the time in which a *window* of new clips arrives.
    """

    uses: int
    window: int

    def clips(self, samples: range) -> tuple[Indices, Indices]:
        """The number of the clip of each sample, and how many samples may have used that clip before."""
        oldest, turns = np.divmod(np.asarray(samples), self.uses)
        return oldest + (self.uses - 1 - turns) * self._gap, turns

    def span(self, samples: range) -> range:
        """The numbers of all clips that these *samples* may use. Later samples use no earlier clip."""
        return range(samples.start // self.uses, (samples.stop - 1) // self.uses + (self.uses - 1) * self._gap + 1)

    @property
    def _gap(self) -> int:
        """New clips between two uses of a clip."""
        return self.window // self.uses


class Ring[Labels]:
    """Holds the clips of a *schedule* on a *device*. A new clip replaces the oldest one.

    Args:
        rendered: the clips in the order of their numbers, from the first one that the *first* samples may use.
        first: the samples of the first call of :meth:`draw`. Later calls have as many.
    """

    def __init__(
        self, rendered: Iterator[Rendered[Labels]], schedule: Schedule, first: range, device: torch.device
    ) -> None:
        self._rendered, self._schedule, self._device = rendered, schedule, device
        span = schedule.span(first)
        self._next, self._capacity = span.start, len(span) + 1  # rounding makes some spans one clip longer
        self._store: dict[str, Tensor] = {}
        self._labels: dict[int, Labels] = {}
        self.waited = 0.0
        """Seconds that the last call of :meth:`draw` spent on new clips."""

    def draw(self, samples: range) -> Clips[Labels]:
        """The clip of each of the *samples*. They stay valid until a call with later samples."""
        start = time.monotonic()
        while self._next < self._schedule.span(samples).stop:
            self._add(next(self._rendered))
        self.waited = time.monotonic() - start
        numbers, turns = self._schedule.clips(samples)
        places = numbers % self._capacity
        return Clips(self._store, places, turns, [self._labels[place] for place in places])

    def _add(self, clip: Rendered[Labels]) -> None:
        place = self._next % self._capacity
        for name, tensor in clip.tensors.items():
            if name not in self._store:
                self._store[name] = tensor.new_empty((self._capacity, *tensor.shape), device=self._device)
            self._store[name][place].copy_(tensor, non_blocking=True)
        self._labels[place] = clip.labels
        self._next += 1
