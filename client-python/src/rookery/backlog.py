"""The events that are read but not handled. Decides which one is next, and how far the cursor may move."""

import time
from itertools import count

from .models import Event


class Backlog:
    def __init__(self, cursor: str | None, concurrency: int) -> None:
        self._end, self._concurrency = cursor, concurrency
        self._numbers = count()
        # Each waiting or running event, oldest first, with the cursor before its batch and the time when it was read.
        self._unfinished: dict[int, tuple[Event, str | None, float]] = {}
        # The number of each busy room's event.
        self._running: dict[str, int] = {}

    def __len__(self) -> int:
        return len(self._unfinished)

    @property
    def handled(self) -> str | None:
        """All events before this cursor are handled."""
        return next((before for _, before, _ in self._unfinished.values()), self._end)

    def add(self, events: list[Event], cursor: str) -> None:
        self._unfinished |= {next(self._numbers): (event, self._end, time.monotonic()) for event in events}
        self._end = cursor

    def take(self) -> tuple[Event, float] | None:
        """The oldest event that may run now, and when it was read."""
        if len(self._running) < self._concurrency:
            for number, (event, _, read_at) in self._unfinished.items():
                if event.room not in self._running:
                    self._running[event.room] = number
                    return event, read_at
        return None

    def finish(self, event: Event) -> None:
        del self._unfinished[self._running.pop(event.room)]
