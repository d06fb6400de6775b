"""Sends the additions to all unfinished messages of a client in shared requests, which keeps it within the rate limits."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from threading import Event as Flag
from threading import Lock, Thread

from ..errors import Refusal
from ..models import Json
from ..transport import Transport, encode
from .draft import RETRY, Draft, Role

# The server's limits for one request. Other additions go first in the next request.
MAX_ADDITIONS, MAX_BYTES = 256, 64 * 1024
# Seconds for a request. Leaves time for several attempts within a lease.
TIMEOUT = 2.0


class Additions:
    def __init__(self, transport: Transport, path: str, interval: float) -> None:
        """`interval`: the least seconds from one request of a lane to its next."""
        self._texts = _Lane(transport, path, interval, Draft.next_text)
        # Ends have their own requests, because they wait for the database.
        self._ends = _Lane(transport, path, interval, Draft.next_end)

    def draft(self, stream: str, lease: str, role: Role, patience: float) -> Draft:
        return Draft(stream, lease, role, patience, self._texts.due, self._ends.due)

    @contextmanager
    def carrying(self, draft: Draft) -> Iterator[None]:
        with self._texts.carrying(draft), self._ends.carrying(draft):
            yield


class _Lane:
    """Makes one request at a time, in a thread that runs while there are drafts."""

    def __init__(self, transport: Transport, path: str, interval: float, next_of: Callable[[Draft, float], Json | None]) -> None:
        self.due = Flag()
        self._transport, self._path, self._interval, self._next_of = transport, path, interval, next_of
        self._lock = Lock()
        # The draft that has waited longest is first.
        self._drafts: list[Draft] = []
        self._is_running = False

    @contextmanager
    def carrying(self, draft: Draft) -> Iterator[None]:
        with self._lock:
            if not self._is_running:
                Thread(target=self._run, name="rookery-additions", daemon=True).start()
                self._is_running = True
            self._drafts.append(draft)
        self.due.set()
        try:
            yield
        finally:
            with self._lock:
                self._drafts.remove(draft)

    def _run(self) -> None:
        while True:
            self.due.clear()
            with self._lock:
                if not self._drafts:
                    self._is_running = False
                    return
                batch = self._take(begun := time.monotonic())
            if batch:
                self._send(batch)
                time.sleep(max(0, begun + self._interval - time.monotonic()))
            else:
                self.due.wait(self._interval)

    def _take(self, now: float) -> dict[Draft, Json]:
        batch: dict[Draft, Json] = {}
        streams: set[str] = set()
        size = len('{"additions":[]}')
        for draft in self._drafts:
            # Two calls may write the same message, and a request may name it only once.
            if draft.stream in streams or not (addition := self._next_of(draft, now)):
                continue
            size += len(encode(addition)) + 1
            if size > MAX_BYTES or len(batch) == MAX_ADDITIONS:
                break
            batch[draft] = addition
            streams.add(draft.stream)
        self._drafts.sort(key=lambda draft: draft in batch)
        return batch

    def _send(self, batch: dict[Draft, Json]) -> None:
        try:
            response = self._transport.request("POST", self._path, {"additions": list(batch.values())}, retry=False, timeout=TIMEOUT)
            for (draft, addition), result in zip(batch.items(), response["results"], strict=True):
                draft.receive(addition, result)
        except Exception as error:
            refusal = error if isinstance(error, Refusal) else Refusal("other", f"the response is not Rookery's: {error!r}")
            for draft in batch:
                draft.fail(refusal, refusal.is_transient)
            # A proxy may ask for a wait that is longer than the lease.
            time.sleep(min(refusal.retry_after or RETRY, TIMEOUT))
