"""Passes values between threads without a queue."""

import threading
from collections.abc import Iterator


class LatestValue[T]:
    """Holds the newest value. Any number of threads may iterate over it, and a slow one skips values."""

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._count = 0
        self.closed = False

    def put(self, value: T) -> None:
        """Replaces the value."""
        with self._changed:
            self._value, self._count = value, self._count + 1
            self._changed.notify_all()

    def close(self) -> None:
        """Ends all iterations after the last value."""
        with self._changed:
            self.closed = True
            self._changed.notify_all()

    def __iter__(self) -> Iterator[T]:
        seen = 0
        while True:
            with self._changed:
                while self._count == seen:
                    if self.closed:
                        return
                    self._changed.wait(1)  # on Windows, Ctrl-C cannot interrupt a wait
                value, seen = self._value, self._count
            yield value
