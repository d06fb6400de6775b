"""Keeps a bot's text from encrypted rooms. This package has no keys, and the server would see the plaintext before refusing it."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

from .errors import Refusal
from .transport import Transport, path

# Seconds for which a room counts as not encrypted. Its members can enable encryption at any time.
FRESH = 60.0
# Rooms that are remembered. Beyond that, all are looked up again.
ROOMS = 10_000


class PlainRooms:
    """Threads can share it."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._fresh_until: dict[str, float] = {}

    @contextmanager
    def required(self, room: str) -> Iterator[None]:
        """Surrounds requests with plaintext. Raises the refusal `encrypted` instead if the room is encrypted."""
        if time.monotonic() >= self._fresh_until.get(room, 0):
            if self._is_encrypted(room):
                raise Refusal("encrypted", "the room is encrypted, so the plaintext was not sent", 409)
            if len(self._fresh_until) >= ROOMS:
                self._fresh_until.clear()
            self._fresh_until[room] = time.monotonic() + FRESH
        try:
            yield
        except Refusal as refusal:
            if refusal.code == "encrypted":
                self.forget(room)
            raise

    def forget(self, room: str) -> None:
        self._fresh_until.pop(room, None)

    def _is_encrypted(self, room: str) -> bool:
        try:
            return bool(self._transport.request("GET", path("rooms", room)).get("encrypted"))
        except Refusal as refusal:
            if refusal.status != 403:
                raise
        # The token may not read. Every room refuses a reaction to no entry, and an encrypted room does so with its own code.
        try:
            self._transport.request("POST", path("rooms", room, "entries"), {"kind": "reaction", "target": 0, "body": {}})
        except Refusal as refusal:
            if refusal.code not in ("encrypted", "not_found"):
                raise
            return refusal.code == "encrypted"
        return False
