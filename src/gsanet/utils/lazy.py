"""Fields of dataclasses that are computed at their first use."""

from collections.abc import Callable
from typing import cast


class Lazy[Value]:
    """Dataclass field that also accepts a function, which computes the value when it is first read."""

    def __set_name__(self, owner: type[object], name: str) -> None:
        self._key = f"_{name}"

    def __get__(self, instance: object, owner: type[object]) -> Value:
        if instance is None:
            raise AttributeError("this field has no default value")
        value = vars(instance)[self._key]
        if callable(value):
            value = vars(instance)[self._key] = value()
        return cast(Value, value)

    def __set__(self, instance: object, value: Value | Callable[[], Value]) -> None:
        vars(instance)[self._key] = value
