"""Decides which messages a listener reads again, because they may have been deleted while they waited."""

import math
import time
from collections.abc import Iterator
from contextlib import contextmanager

# Seconds behind a streamed answer. Other waits don't count, so that catching up costs no further requests.
STALE_AFTER = 1.0


class Staleness:
    def __init__(self) -> None:
        self._streamed_at = -math.inf

    @contextmanager
    def streaming(self) -> Iterator[None]:
        try:
            yield
        finally:
            self._streamed_at = time.monotonic()

    def is_stale(self, read_at: float) -> bool:
        return self._streamed_at - read_at > STALE_AFTER
