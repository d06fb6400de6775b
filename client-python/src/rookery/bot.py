"""A bot that answers each message exactly once, over REST.

The server keeps the bot's position in each room, and stores at most one answer of the bot to each entry. So a position may lag
behind, and any request may be repeated.
"""

import logging
import ssl
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import closing
from dataclasses import dataclass, field
from threading import Event as Flag
from typing import TypeAlias
from uuid import uuid4

from .errors import Refusal
from .handlers import Runner, UnusableHandler
from .models import Json, text_of
from .transport import Transport, backoff, path

log = logging.getLogger("rookery")

# Seconds between requests while there are more entries: the server allows two a second.
CATCH_UP_INTERVAL = 0.5
# The position is saved after so many entries, and after each page of a room.
SAVE_ENTRIES = 20
# Authors of whom it is remembered whether they are bots. Beyond that, all are looked up again.
AUTHORS = 10_000
# Refusals that repeating the answer can't change.
FINAL_CODES = ("invalid", "not_found", "too_large", "encrypted")


@dataclass(frozen=True, kw_only=True)
class Message:
    """A message or reply of another user, without later edits."""

    key: str
    """The same whenever this bot handles this message. Give it to other systems as an idempotency key."""
    room: str
    seq: int
    at: int
    """Milliseconds since the Unix epoch."""
    from_: str
    text: str
    body: Json


BotHandler: TypeAlias = Callable[[Message], str | Json | Awaitable[str | Json | None] | None]
"""Returns the text or the body of a reply, or `None`."""


class Bot:
    """The client of a bot's token. A call is repeated for up to `timeout` seconds, and then raises `Refusal`."""

    def __init__(self, server: str, token: str, *, timeout: float = 30, ssl_context: ssl.SSLContext | None = None) -> None:
        self._transport = Transport(server, token, timeout, ssl_context)

    def send(self, room: str, content: str | Json) -> int | None:
        """Sends a text or a body. Returns its `seq`, unless the server only knows that an earlier attempt was stored."""
        entry = {"kind": "message", "body": _body(content), "writer": uuid4().hex, "n": 1}
        try:
            return int(self._transport.request("POST", path("rooms", room, "entries"), entry)["seq"])
        except Refusal as refusal:
            if refusal.code != "stored":
                raise
            return None

    def listen(self, handler: BotHandler, *, include_bots: bool = False, interval: float = 1, stop: Flag | None = None) -> None:
        """Calls `handler` for each message in the bot's durable rooms, in order for each room, until `stop` is set.

        Each message gets at most one answer and none is left out, however many copies run and whenever they are killed. The handler
        may run twice. If it raises, or the bot may not write, that room waits and is tried again; the other rooms continue.
        Encrypted messages are skipped. Failures go to the logger `rookery`.

        Args:
            include_bots: Also handles messages of other bots and of webhooks. Two such bots can answer each other for ever.
            interval: Seconds between two requests for new messages.

        Raises:
            Refusal: The token is wrong, was revoked, has expired, or lacks the scope `read`.
            TypeError: The handler is a generator.
        """
        with closing(Runner()) as runner:
            _Listener(self._transport, lambda message: runner.call(handler, message), include_bots, stop or Flag()).run(interval)


@dataclass
class _Room:
    id: str
    handled: int
    saved: int
    retry_at: float = 0
    pauses: Iterator[float] = field(default_factory=backoff)


class _Listener:
    def __init__(self, transport: Transport, handler: Callable[[Message], str | Json | None], include_bots: bool, stop: Flag) -> None:
        self._transport, self._handler, self._include_bots, self._stop = transport, handler, include_bots, stop
        self._me = ""
        self._rooms: dict[str, _Room] = {}
        self._is_bot: dict[str, bool] = {}

    def run(self, interval: float) -> None:
        pauses = backoff()
        while not self._stop.is_set():
            try:
                pause = min(interval, CATCH_UP_INTERVAL) if self._poll() else interval
                pauses = backoff()
            except Refusal as refusal:
                if not refusal.is_transient:
                    raise
                if refusal.status != 429:
                    log.warning("can't read the feed, trying again: %s", refusal)
                    # The server may come back from a backup, with lower positions.
                    self._rooms.clear()
                pause = refusal.retry_after or next(pauses)
            self._stop.wait(pause)

    def _poll(self) -> bool:
        """Returns whether more entries are waiting."""
        self._me = self._me or self._transport.request("GET", "/me")["id"]
        after = {room.id: room.handled for room in self._rooms.values()}
        feed = self._transport.request("POST", "/feed", {"after": after}, retry=False)
        self._rooms = {id: room for id in feed["after"] if (room := self._rooms.get(id) or self._load(id))}
        for item in feed["items"]:
            if (room := self._rooms.get(item["room"])) and time.monotonic() >= room.retry_at:
                self._try_page(room, item)
        return bool(feed["more"])

    def _load(self, id: str) -> _Room | None:
        try:
            after = self._transport.request("GET", path("rooms", id, "position"))["after"]
        except Refusal as refusal:
            if refusal.code in ("not_a_member", "banned", "not_found"):
                return None
            raise
        return _Room(id, handled=after, saved=after)

    def _try_page(self, room: _Room, page: Json) -> None:
        """After a failure, the feed returns the rest again, without the bodies of messages that were deleted in the meantime."""
        try:
            self._handle_page(room, page)
        except UnusableHandler:
            raise
        except Exception as error:
            log.exception("room %s: can't continue after entry %d, trying again", room.id, room.handled)
            asked = error.retry_after if isinstance(error, Refusal) else None
            room.retry_at = time.monotonic() + (asked or next(room.pauses))

    def _handle_page(self, room: _Room, page: Json) -> None:
        if (gap := page.get("gap")) and gap["upto"] > room.handled:
            log.warning("room %s: the entries %d to %d can't be read", room.id, room.handled + 1, gap["upto"])
        for entry in page["entries"]:
            if entry["seq"] <= room.handled or self._stop.is_set():
                continue
            if self._is_for_handler(entry):
                self._handle(room.id, entry)
            room.handled, room.pauses = entry["seq"], backoff()
            if room.handled - room.saved >= SAVE_ENTRIES:
                self._save(room)
        self._save(room)

    def _save(self, room: _Room) -> None:
        if room.handled > room.saved:
            self._transport.request("PUT", path("rooms", room.id, "position"), {"after": room.handled})
            room.saved = room.handled

    def _is_for_handler(self, entry: Json) -> bool:
        author, body = entry["from"], entry.get("body")
        if entry["kind"] not in ("message", "reply") or not body or "sealed" in body or author == self._me:
            return False
        if not self._include_bots and author not in self._is_bot:
            profiles = self._transport.request("POST", "/users/query", {"ids": [author]})["items"]
            if len(self._is_bot) >= AUTHORS:
                self._is_bot.clear()
            self._is_bot[author] = any(profile.get("bot") for profile in profiles)
        return self._include_bots or not self._is_bot[author]

    def _handle(self, room: str, entry: Json) -> None:
        seq, body = entry["seq"], entry["body"]
        key = f"{self._me}-{room}-{seq}"
        answer = self._handler(Message(key=key, room=room, seq=seq, at=entry["at"], from_=entry["from"], text=text_of(body), body=body))
        if not answer:
            return
        in_thread = {"thread": True} if entry["kind"] == "reply" and body.get("thread") is True else {}
        try:
            self._transport.request("PUT", path("rooms", room, "entries", seq, "answer"), {"body": _body(answer) | in_thread})
        except Refusal as refusal:
            if refusal.code not in FINAL_CODES:
                raise
            log.error("room %s: the answer to entry %d is skipped: %s", room, seq, refusal)


def _body(content: str | Json) -> Json:
    return {"text": content} if isinstance(content, str) else content
