"""A bot that answers each message exactly once, over REST.

The server keeps the bot's position in each room, and stores at most one answer of the bot to each entry. So a position may lag
behind, and any request may be repeated.
"""

import logging
import ssl
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import closing, suppress
from contextvars import copy_context
from dataclasses import dataclass, field
from functools import partial
from heapq import nlargest
from threading import Event as Flag
from threading import Semaphore, Thread
from typing import Any, Literal, NamedTuple, TypeAlias, cast
from uuid import uuid4

from .errors import Refusal, Stopped
from .handlers import ATTEMPTS, CONCURRENCY, FAILURE_TEXT, Attempts, HandlerFailure, Runner, check_count, check_start, with_signal
from .models import Json, TextStream, text_of
from .plain_rooms import PlainRooms
from .process import PerProcess
from .transport import Transport, backoff, path
from .writing.additions import Additions
from .writing.source import InvalidItem, is_text_stream
from .writing.writer import Destination, Writer, write_once

log = logging.getLogger("rookery")

# Seconds between requests while there are more entries: the server allows two a second.
CATCH_UP_INTERVAL = 0.5
# The position is saved after so many entries, and after each page of a room.
SAVE_ENTRIES = 20
# A request has the check values of so many rooms: those with the newest entries, which a restore loses first.
CHECKED_ROOMS = 20
# Authors of whom it is remembered whether they are bots. Beyond that, all are looked up again.
AUTHORS = 10_000
# A first start handles messages up to this age in seconds. A user may write as soon as the bot has joined, before its program runs.
RECENT = 10 * 60
# One request reads so many messages as they are now, and its response is used for so many seconds. Catching up then costs few requests.
CURRENT_MESSAGES, CURRENT_FOR = 100, 1.0
# Seconds between two requests with additions to streamed messages. A bot may make 20 requests a second.
ADDITIONS_INTERVAL = 0.1
# Refusals that repeating the answer can't change.
FINAL_CODES = ("invalid", "not_found", "too_large", "encrypted")
# Refusals for a room that the bot has lost since the feed listed it.
GONE_CODES = ("not_a_member", "banned", "not_found")


@dataclass(frozen=True, kw_only=True)
class Message:
    """A message or reply of another user, with its newest edit."""

    key: str
    """The same whenever this bot handles this message. Give it to other systems as an idempotency key.

    It is `BOT-ROOM-SEQ`. A message from after a restore has `BOT-ROOM-SEQ-AT`, because it may have the `seq` of a lost one.
    """
    room: str
    seq: int
    at: int
    """Milliseconds since the Unix epoch."""
    from_: str
    text: str
    body: Json


Reply: TypeAlias = str | TextStream | Json | None
BotHandler: TypeAlias = Callable[[Message], Reply | Awaitable[Reply]] | Callable[[Message, Flag], Reply | Awaitable[Reply]]
"""Returns the text or the body of a reply, or `None`. The text may be a generator, also within a body."""


class Bot:
    """The client of a bot's token. A call is repeated for up to `timeout` seconds, and then raises `Refusal`."""

    def __init__(self, server: str, token: str, *, timeout: float = 30, ssl_context: ssl.SSLContext | None = None) -> None:
        self._transport = Transport(server, token, timeout, ssl_context)
        self._additions = PerProcess(partial(Additions, self._transport, path("streams"), ADDITIONS_INTERVAL))
        self._plain = PlainRooms(self._transport)

    def send(self, room: str, content: str | TextStream | Json) -> int | None:
        """Sends a text or a body. Returns its `seq`, unless the server only knows that an earlier attempt was stored.

        A generator is streamed as in `Backend.send`. If it yields no text, the result is `None`.
        In an encrypted room, it sends nothing and raises the refusal `encrypted`.
        """
        body = _body(content)
        with self._plain.required(room):
            if not is_text_stream(text := body.get("text")):
                return self._post(room, body)
            to = _destination(self._transport, room, uuid4().hex, body)
            return write_once(self._additions.get(), to, text, self._transport.timeout)

    def _post(self, room: str, body: Json) -> int | None:
        entry = {"kind": "message", "body": body, "writer": uuid4().hex, "n": 1}
        try:
            return int(self._transport.request("POST", path("rooms", room, "entries"), entry)["seq"])
        except Refusal as refusal:
            if refusal.code != "stored":
                raise
            return None

    def listen(
        self,
        handler: BotHandler,
        *,
        include_bots: bool = False,
        interval: float = 1,
        stop: Flag | None = None,
        concurrency: int = CONCURRENCY,
        start: Literal["oldest", "now"] = "now",
        attempts: int = ATTEMPTS,
        failure_text: str = FAILURE_TEXT,
    ) -> None:
        """Calls `handler` for each message in the bot's durable rooms, in order for each room, until `stop` is set.

        From the first start on, each message gets at most one answer and none is left out, however many copies run and whenever they
        are killed. The handler may run twice. If it raises, or the bot may not write, that room waits and is tried again; the other
        rooms continue. Encrypted messages are skipped. Failures go to the logger `rookery`.

        Args:
            handler: It may require a second argument, as in `Backend.listen`.
            include_bots: Also handles messages of other bots and of webhooks. Two such bots can answer each other for ever.
            interval: Seconds between two requests for new messages.
            concurrency: How many rooms are handled at once. Above 1, handlers run in other threads.
            start: Where the bot's first start begins: now, which includes the last 10 minutes, or where it has joined each room.
            attempts: How often the handler may fail for one message.
            failure_text: The answer after the last attempt.

        Raises:
            Refusal: The token is wrong, was revoked, has expired, or lacks the scope `read`.
        """
        check_count("concurrency", concurrency)
        check_start(start)
        stop, limits = stop or Flag(), Attempts(attempts, failure_text)
        with closing(Runner()) as runner, closing(_Workers(concurrency, stop)) as workers:
            listener = _Listener(self._transport, self._plain, self._additions.get(), runner, workers, handler, include_bots, limits)
            listener.run(interval, stop, skips_history=start == "now")


class _Position(NamedTuple):
    """One value, because another thread reads it while a room is handled."""

    after: int
    check: int | None
    """The time of that entry."""


@dataclass
class _Room:
    id: str
    position: _Position
    saved: int
    dated_keys_from: int | None
    """The keys of messages from this time on include it."""
    retry_at: float = 0
    is_encrypted: bool = False
    pauses: Iterator[float] = field(default_factory=backoff)
    writer: Writer | None = None
    """Of the entry after `handled`."""
    failures: int = 0
    """Of the handler, for the same entry."""

    @property
    def handled(self) -> int:
        return self.position.after


class _Workers:
    """Runs at most one task for each room. With a concurrency of 1, it uses the caller's thread."""

    def __init__(self, concurrency: int, stop: Flag) -> None:
        self._is_inline = concurrency == 1
        # Threads must also stop after a failure, which leaves the caller's flag as it is.
        self.stop = stop if self._is_inline else Flag()
        self._slots = Semaphore(concurrency)
        self._threads: dict[str, Thread] = {}
        self._failures: list[BaseException] = []

    def start(self, room: str, task: Callable[[], None]) -> None:
        """Does nothing if the room is busy: the feed returns its entries again."""
        if self._is_inline:
            task()
        elif room not in self._threads:
            thread = Thread(target=copy_context().run, args=(self._run, task), name="rookery-listener", daemon=True)
            thread.start()
            self._threads[room] = thread

    def is_busy(self, room: str) -> bool:
        return room in self._threads

    def collect(self) -> None:
        """Frees the rooms whose tasks have returned, and raises what a task has raised."""
        self._threads = {room: thread for room, thread in self._threads.items() if thread.is_alive()}
        if self._failures:
            raise self._failures[0]

    def close(self) -> None:
        for thread in self._threads.values():
            self.stop.set()
            thread.join()

    def _run(self, task: Callable[[], None]) -> None:
        try:
            with self._slots:
                task()
        except BaseException as error:
            self._failures.append(error)


class _Listener:
    def __init__(
        self,
        transport: Transport,
        plain: PlainRooms,
        additions: Additions,
        runner: Runner,
        workers: _Workers,
        handler: BotHandler,
        include_bots: bool,
        attempts: Attempts,
    ) -> None:
        self._plain, self._attempts = plain, attempts
        self._transport, self._additions, self._runner, self._workers = transport, additions, runner, workers
        self._handler, self._include_bots = with_signal(handler), include_bots
        self._me = ""
        self._incarnation: int | None = None
        # Set until the history is dealt with: a first start leaves out the entries from before this time.
        self._recent: float | None = None
        self._is_first_start = False
        self._rooms: dict[str, _Room] = {}
        self._is_bot: dict[str, bool] = {}

    def run(self, interval: float, stop: Flag, skips_history: bool) -> None:
        self._recent = (time.time() - RECENT) * 1000 if skips_history else None
        pauses = backoff()
        while not stop.is_set():
            self._workers.collect()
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
            stop.wait(pause)

    def _poll(self) -> bool:
        """Returns whether more entries are waiting."""
        self._me = self._me or self._transport.request("GET", "/me")["id"]
        positions = {room.id: room.position for room in self._rooms.values()}
        after = {id: position.after for id, position in positions.items()}
        newest = nlargest(CHECKED_ROOMS, ((check, id) for id, (_, check) in positions.items() if check))
        feed = self._transport.request("POST", "/feed", {"after": after, "checks": {id: check for check, id in newest}}, retry=False)
        previous, self._incarnation = self._incarnation, feed.get("incarnation")
        if feed.get("reset") or (previous and self._incarnation and previous != self._incarnation):
            log.warning("the server was restored from a backup: continuing at the positions that it has")
            self._rooms.clear()
            return True
        # The thread of a busy room is about to store another position.
        known = [id for id in feed["after"] if id in self._rooms or not self._workers.is_busy(id)]
        self._rooms = {id: room for id in known if (room := self._rooms.get(id) or self._load(id))}
        if self._recent:
            self._begin(self._recent)
            self._recent = None
        for item in feed["items"]:
            if (room := self._rooms.get(item["room"])) and time.monotonic() >= room.retry_at:
                self._workers.start(room.id, partial(self._try_page, room, item))
        return bool(feed["more"])

    def _load(self, id: str) -> _Room | None:
        try:
            stored = self._transport.request("GET", path("rooms", id, "position"))
        except Refusal as refusal:
            if refusal.code in GONE_CODES:
                return None
            raise
        return _Room(id, _Position(stored["after"], stored.get("check")), stored["after"], stored.get("dated_keys_from"))

    def _begin(self, recent: float) -> None:
        """Leaves out the history if the bot has handled nothing in any room. Continues that work if it is called again after a failure."""
        old = [room for room in self._rooms.values() if (room.position.check or 0) < recent]
        self._is_first_start = self._is_first_start or (bool(old) and all(map(self._is_at_join, self._rooms.values())))
        if self._is_first_start:
            for room in old:
                self._skip_history(room, recent)

    def _is_at_join(self, room: _Room) -> bool:
        """Whether the bot has handled no entry of this room yet."""
        if not room.handled:
            return True
        page = self._entries(room, after=room.handled - 1, limit=1)
        changes = [entry.get("body") or {} for entry in page if (entry["seq"], entry["kind"]) == (room.handled, "membership")]
        return any((change.get("user"), change.get("change")) == (self._me, "joined") for change in changes)

    def _skip_history(self, room: _Room, recent: float) -> None:
        """Moves the position past the entries from before the time `recent`."""
        before: Json = {}
        while entries := [entry for entry in self._entries(room, **before) if entry["seq"] > room.handled]:
            if old := [entry for entry in entries if entry["at"] < recent]:
                log.warning("room %s: the entries %d to %d are from before the first start", room.id, room.handled + 1, old[-1]["seq"])
                room.position = _Position(old[-1]["seq"], old[-1]["at"])
                self._save(room)
                return
            before = {"before": entries[0]["seq"]}

    def _entries(self, room: _Room, **query: int) -> list[Json]:
        try:
            return list(self._transport.request("GET", path("rooms", room.id, "entries"), query=query)["entries"])
        except Refusal as refusal:
            if refusal.code not in GONE_CODES:
                raise
            return []

    def _try_page(self, room: _Room, page: Json) -> None:
        """After a failure, the feed returns the rest again."""
        try:
            with suppress(Stopped):
                self._handle_page(room, page)
        except Exception as raised:
            error = raised.error if isinstance(raised, HandlerFailure) else raised
            log.error("room %s: can't continue after entry %d, trying again", room.id, room.handled, exc_info=error)
            asked = error.retry_after if isinstance(error, Refusal) else None
            room.retry_at = time.monotonic() + (asked or next(room.pauses))

    def _handle_page(self, room: _Room, page: Json) -> None:
        if (gap := page.get("gap")) and gap["upto"] > room.handled:
            log.warning("room %s: the entries %d to %d can't be read", room.id, room.handled + 1, gap["upto"])
            room.writer, room.failures = None, 0
        if any(entry["kind"] == "commit" for entry in page["entries"]):
            self._plain.forget(room.id)
        current = _CurrentMessages(self._transport, room.id, page["entries"])
        for entry in page["entries"]:
            if entry["seq"] <= room.handled or self._workers.stop.is_set():
                continue
            if "sealed" in (entry.get("body") or {}) and not room.is_encrypted:
                log.warning("room %s: its messages are encrypted, and are skipped", room.id)
                room.is_encrypted = True
            room.writer = room.writer or Writer(self._additions, self._runner, self._workers.stop)
            has_ended = not self._is_for_handler(entry)
            while not has_ended:
                now = current.get(entry)
                has_ended = not now or self._handle(room, now, room.writer)
            room.writer.interrupt()
            room.position, room.pauses, room.writer = _Position(entry["seq"], entry["at"]), backoff(), None
            room.failures = 0
            if room.handled - room.saved >= SAVE_ENTRIES:
                self._save(room)
        self._save(room)

    def _key(self, room: _Room, entry: Json) -> str:
        key = f"{self._me}-{room.id}-{entry['seq']}"
        return f"{key}-{entry['at']}" if room.dated_keys_from is not None and entry["at"] >= room.dated_keys_from else key

    def _save(self, room: _Room) -> None:
        if room.handled > room.saved:
            self._transport.request("PUT", path("rooms", room.id, "position"), room.position._asdict())
            room.saved = room.handled

    def _is_for_handler(self, entry: Json) -> bool:
        author, body = entry["from"], entry.get("body")
        is_imported = isinstance(mark := (body or {}).get("imported"), dict) and isinstance(mark.get("at"), int)
        if entry["kind"] not in ("message", "reply") or not body or "sealed" in body or is_imported or author == self._me:
            return False
        is_bot = self._is_bot.get(author)
        if not self._include_bots and is_bot is None:
            profiles = self._transport.request("POST", "/users/query", {"ids": [author]})["items"]
            if len(self._is_bot) >= AUTHORS:
                self._is_bot.clear()
            is_bot = self._is_bot[author] = any(profile.get("bot") for profile in profiles)
        return self._include_bots or not is_bot

    def _handle(self, room: _Room, entry: Json, writer: Writer) -> bool:
        """Calls the handler once. Returns false if its text is needed again, and raises its failure if another attempt should follow."""
        seq, body, stopped, key = entry["seq"], entry["body"], Flag(), self._key(room, entry)
        message = Message(key=key, room=room.id, seq=seq, at=entry["at"], from_=entry["from"], text=text_of(body), body=body)
        if room.failures < self._attempts.limit:
            try:
                answer = self._runner.call(self._handler, message, stopped)
                return not answer or self._send(room.id, entry, answer, writer, stopped)
            except HandlerFailure as failure:
                room.failures += 1
                if room.failures < self._attempts.limit:
                    raise
                log.error("room %s: the answer to entry %d is given up", room.id, seq, exc_info=failure.error)
        text = self._attempts.failure_text
        return writer.interrupt(text) or not text or self._send(room.id, entry, text, writer, stopped)

    def _send(self, room: str, entry: Json, answer: str | TextStream | Json, writer: Writer, stopped: Flag) -> bool:
        """Returns false if the text is needed again."""
        seq, body = entry["seq"], entry["body"]
        in_thread = {"thread": True} if entry["kind"] == "reply" and body.get("thread") is True else {}
        reply, target = _body(answer) | in_thread, entry["target"] if in_thread else seq
        try:
            # The message may be from before the room was encrypted.
            with self._plain.required(room):
                if is_text_stream(text := reply.get("text")):
                    to = _destination(self._transport, room, f"answer-{seq}", reply, reply_to=target, question=seq)
                    return writer.write(to, text, stopped)
                self._transport.request("PUT", path("rooms", room, "entries", seq, "answer"), {"body": reply, "check": entry["at"]})
        except (Refusal, InvalidItem) as error:
            if isinstance(error, Refusal) and error.code not in FINAL_CODES:
                raise
            log.error("room %s: the answer to entry %d is skipped: %s", room, seq, error)
        return True


class _CurrentMessages:
    """The messages of a page of the feed as they are now."""

    def __init__(self, transport: Transport, room: str, entries: list[Json]) -> None:
        self._transport, self._room, self._seqs = transport, room, [entry["seq"] for entry in entries]
        self._items: dict[int, Json] = {}
        self._read_at = 0.0

    def get(self, sent: Json) -> Json | None:
        """The message with its newest edit, or `None` if it was deleted, erased or lost by a restore, or its edit is encrypted."""
        if sent["seq"] not in self._items or time.monotonic() - self._read_at > CURRENT_FOR:
            seqs, self._read_at = [str(seq) for seq in self._seqs if seq >= sent["seq"]][:CURRENT_MESSAGES], time.monotonic()
            page = self._transport.request("GET", path("rooms", self._room, "messages"), query={"seqs": ",".join(seqs)})
            self._items = {item["seq"]: item for item in page["items"]}
        now = self._items.get(sent["seq"])
        return now if now and now["at"] == sent["at"] and now.get("body") and "sealed" not in now["body"] else None


def _destination(transport: Transport, room: str, id: str, body: Json, **fields: int) -> Destination:
    def start(part: str, lease: str) -> Any:
        # Further parts of a long text don't mention the users again.
        kept = {name: value for name, value in body.items() if name != "text" and (part == id or name != "mentions")}
        return transport.request("PUT", path("rooms", room, "streams", part), {**fields, "body": kept, "lease": lease})

    return Destination(id, start)


def _body(content: str | TextStream | Json) -> Json:
    return {"text": content} if isinstance(content, str) or is_text_stream(content) else cast(Json, content)
