"""State that must not pass to another process, such as connections and threads."""

import os
from collections.abc import Callable


class PerProcess[Value]:
    """Creates a value at its first use, and again after a fork or after pickling."""

    def __init__(self, create: Callable[[], Value]) -> None:
        self._create = create
        self._values: dict[int, Value] = {}

    def get(self) -> Value:
        process = os.getpid()
        return self._values[process] if process in self._values else self._values.setdefault(process, self._create())

    def __reduce__(self) -> tuple[object, ...]:
        return PerProcess, (self._create,)
