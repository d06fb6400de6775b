"""The finished events after a cursor, which a restart must not repeat although an unfinished event holds the cursor back."""

import re
from collections.abc import Iterable
from typing import NamedTuple

# The server keeps so many ids beside a cursor. Beyond that, those that have finished first are left out.
MAX_FINISHED = 200


class _Place(NamedTuple):
    log: str
    seq: int
    at: int


def _place_of(id: str) -> _Place:
    """A room's entries are handled in order, so the id of one entry stands for all earlier ones. Any other id stands only for itself."""
    entry = re.fullmatch(r"([0-9a-f]{32})_(\d+)_(\d+)", id)
    return _Place(entry[1], int(entry[2]), int(entry[3])) if entry else _Place(id, 0, 0)


class Finished:
    def __init__(self, earlier: Iterable[str]) -> None:
        """`earlier`: the ids that an earlier start has stored."""
        self._earlier = [_place_of(id) for id in earlier]
        # The id and the batch of the last finished event of each log, the oldest first.
        self._last: dict[str, tuple[str, int]] = {}

    def was_finished(self, id: str) -> bool:
        """Whether an earlier start has finished this event. The time counts too, because a restore gives a `seq` to another entry."""
        log, seq, at = _place_of(id)
        return any(log == last.log and seq <= last.seq and at <= last.at for last in self._earlier)

    def add(self, id: str, batch: int) -> None:
        log = _place_of(id).log
        self._last.pop(log, None)
        self._last[log] = id, batch
        if len(self._last) > MAX_FINISHED:
            del self._last[next(iter(self._last))]

    def since(self, batch: int) -> list[str]:
        """The ids to store with the cursor before this batch."""
        return [id for id, number in self._last.values() if number >= batch]
