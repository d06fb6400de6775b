"""Follows a backend's feed, through outages of the server and failures of the handler."""

import logging
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator, Iterator
from contextlib import closing, suppress
from contextvars import copy_context
from dataclasses import replace
from functools import partial
from threading import Condition, Thread
from threading import Event as Flag
from typing import Literal, NamedTuple, Protocol, TypeAlias

from .assistant import Assistant
from .backlog import Backlog
from .errors import Abandoned, Refusal, Stopped
from .handlers import HandlerFailure, Runner, check_concurrency, with_signal
from .models import PRIVATE_EVENTS, Answer, Batch, Event, Json, TextStream
from .staleness import Staleness
from .transport import backoff, given
from .writing.additions import Additions
from .writing.source import is_text_stream
from .writing.writer import Destination, Writer

log = logging.getLogger("rookery")

# The most seconds for which the server holds a request for the feed.
MAX_WAIT = 25
# With `concurrency`, the feed is not read while so many events are waiting or running.
MAX_BACKLOG = 10_000
# With `concurrency`, the seconds between reads of the feed and between saves of the cursor. They leave the rate limit to the answers.
READ_INTERVAL, SAVE_INTERVAL = 0.05, 0.25

Returned: TypeAlias = str | TextStream | Answer | None
Handler: TypeAlias = Callable[[Event], Returned | Awaitable[Returned]] | Callable[[Event, Flag], Returned | Awaitable[Returned]]


class Source(Protocol):
    """What this module uses of `Backend`."""

    def read_feed(self, after: str | None, *, wait: int) -> Batch: ...
    def entries(self, room: str, *, after: int, limit: int) -> list[Event]: ...
    def answer(self, event: Event, answer: str | Answer) -> int: ...


class StoredProgress(NamedTuple):
    """What the server keeps for this loop: all events before `cursor` are handled, and so are the later ones in `finished`."""

    load: Callable[[], Json]
    save: Callable[[Json], object]


def batches(source: Source, after: str | None, wait: int, stop: Flag) -> Iterator[Batch]:
    with suppress(Stopped):
        while not stop.is_set():
            batch = _repeat(partial(source.read_feed, after, wait=wait), stop)
            if batch.events or batch.gap or batch.cursor != after:
                yield batch
            after = batch.cursor


class Listener:
    def __init__(
        self,
        source: Source,
        progress: StoredProgress,
        additions: Additions,
        address: Callable[[Event, Answer], Destination],
        handler: Handler | Assistant,
    ) -> None:
        self._source, self._progress, self._additions, self._address = source, progress, additions, address
        self._handler = handler if isinstance(handler, Assistant) else with_signal(handler)
        self._assistant = handler if isinstance(handler, Assistant) else None
        self._runner, self._staleness = Runner(), Staleness()
        # The ids of the events in the first batch that precede a start from now.
        self._before_start: set[str] = set()
        # The ids of the events that an earlier start has finished.
        self._finished_earlier: set[str] = set()

    def run(self, wait: int, stop: Flag, concurrency: int, start: Literal["oldest", "now"] = "oldest") -> None:
        check_concurrency(concurrency)
        if start not in ("oldest", "now"):
            raise ValueError('start must be "oldest" or "now"')
        with suppress(Stopped), closing(self._runner):
            after = self._stored_cursor(stop)
            if after is None and start == "now":
                after = self._skip_past(stop)
            if concurrency > 1 or self._assistant:
                workers = _Workers(Backlog(after, concurrency), self._select, self._handle)
                workers.run(partial(batches, self._source, after, wait), partial(self._save, stop), stop)
                return
            for batch in batches(self._source, after, wait, stop):
                read_at = time.monotonic()
                for event in self._select(batch):
                    self._handle(event, read_at, stop)
                self._save(stop, batch.cursor)

    def _stored_cursor(self, stop: Flag) -> str | None:
        stored = _repeat(self._progress.load, stop)
        self._finished_earlier = set(stored.get("finished", ()))
        return stored.get("cursor")

    def _save(self, stop: Flag, cursor: str, finished: list[str] | None = None) -> None:
        _repeat(partial(self._progress.save, given(cursor=cursor, finished=finished or None)), stop)

    def _skip_past(self, stop: Flag) -> str | None:
        """Reads up to the feed's end or its first new event, and stores that place at once. Returns the cursor from which to continue."""
        now, after = time.time_ns() // 1_000_000, None
        while not stop.is_set():
            batch = _repeat(partial(self._source.read_feed, after, wait=0), stop)
            if batch.cursor == after or any(event.at >= now for event in batch.events):
                # Another copy may have started meanwhile. A later cursor would pass over the events that it has not finished.
                if stored := self._stored_cursor(stop):
                    return stored
                self._save(stop, batch.cursor)
                self._before_start = {event.id for event in batch.events if event.at < now}
                return after
            after = batch.cursor
        raise Stopped

    def _select(self, batch: Batch) -> list[Event]:
        if batch.gap:
            log.warning("events are missing: they have expired, or the server was restored from a backup")
        is_wanted = self._assistant.accept if self._assistant else _is_for_handler
        return [event for event in batch.events if event.id not in self._before_start and is_wanted(event)]

    def _handle(self, event: Event, read_at: float, stop: Flag) -> bool:
        """Returns whether only the stored progress can tell a later start that the event is finished."""
        if self._assistant and event.id in self._finished_earlier:
            return True
        writer, pauses, has_ended = Writer(self._additions, self._runner, stop), backoff(), False
        while not has_ended:
            if stop.is_set():
                raise Stopped
            try:
                if not self._assistant and self._staleness.is_stale(read_at):
                    event = self._current(event, stop)
                has_ended = self._answer(event, writer, stop)
            except HandlerFailure as failure:
                if isinstance(failure.error, Abandoned):
                    if cause := failure.error.__cause__:
                        log.error("the assistant has given up on the event %s", event.id, exc_info=cause)
                    break
                log.error("the handler has failed for the event %s, trying again", event.id, exc_info=failure.error)
                stop.wait(next(pauses))
            except (Refusal, TypeError, ValueError) as error:
                if isinstance(error, Refusal) and not _is_about_answer(error):
                    raise
                log.error("the answer to the event %s is skipped: %s", event.id, error)
                break
        is_unanswered = bool(self._assistant and self._assistant.finish(event))
        writer.interrupt()
        return is_unanswered

    def _current(self, event: Event, stop: Flag) -> Event:
        """Masks the event if its content was removed since it was read."""
        if not event.body or event.type not in ("message", "reply", "edit", "unread"):
            return event
        try:
            page = _repeat(partial(self._source.entries, event.room, after=event.seq - 1, limit=1), stop)
        except Refusal as refusal:
            if refusal.code not in ("not_a_member", "not_found"):
                raise
            page = []
        if not page or (now := page[0]).seq != event.seq:
            return replace(event, body={}, masked="deleted")
        return replace(event, body={}, masked=now.masked, from_=now.from_) if now.masked else event

    def _answer(self, event: Event, writer: Writer, stop: Flag) -> bool:
        """Calls the handler once. Returns false if its text is needed again."""
        stopped = Flag()
        if isinstance(self._handler, Assistant):
            answer = _repeat(partial(self._handler.answer, event, stopped), stop)
        else:
            answer = self._runner.call(self._handler, event, stopped)
        if event.type in PRIVATE_EVENTS:
            self._runner.call(_begin, answer)
            return True
        # A lambda returns the result of its call, whatever that is. Database cursors and HTTP responses are iterators, too.
        if isinstance(answer, Generator | AsyncGenerator):
            answer = Answer(answer)
        elif is_text_stream(answer):
            log.warning("the %s for the event %s is ignored: to stream it, return it in an Answer", type(answer).__name__, event.id)
        if isinstance(answer, Answer) and is_text_stream(answer.text):
            with self._staleness.streaming():
                return writer.write(_repeating(self._address(event, answer), stop), answer.text, stopped)
        if answer and isinstance(answer, str | Answer):
            _repeat(partial(self._source.answer, event, answer), stop)
        return True


class _Workers:
    """One thread reads the feed, each running event has a thread, and the caller's thread saves the cursor."""

    def __init__(self, backlog: Backlog, select: Callable[[Batch], list[Event]], handle: Callable[[Event, float, Flag], bool]) -> None:
        self._backlog, self._select, self._handle = backlog, select, handle
        self._context = copy_context()
        self._over = Flag()
        self._failures: list[BaseException] = []
        # Guards the backlog and the number of running events.
        self._changed = Condition()
        self._running = 0

    def run(self, feed: Callable[[Flag], Iterator[Batch]], save: Callable[[str, list[str]], None], stop: Flag) -> None:
        saved, is_last = (self._backlog.handled, self._backlog.finished), False
        self._spawn(partial(self._read, feed(self._over)))
        try:
            while not is_last:
                is_last = stop.wait(SAVE_INTERVAL)
                if self._failures:
                    raise self._failures[0]
                with self._changed:
                    handled, finished = self._backlog.handled, self._backlog.finished
                if handled and (handled, finished) != saved:
                    save(handled, finished)
                    saved = handled, finished
        finally:
            with self._changed:
                self._over.set()
                self._changed.notify_all()
                self._changed.wait_for(lambda: not self._running)

    def _read(self, feed: Iterator[Batch]) -> None:
        for batch in feed:
            with self._changed:
                self._backlog.add(self._select(batch), batch.cursor)
                self._dispatch()
                if len(self._backlog) >= MAX_BACKLOG:
                    log.warning("%d events are waiting, so the feed is paused", MAX_BACKLOG)
                self._changed.wait_for(lambda: len(self._backlog) < MAX_BACKLOG or self._over.is_set())
            self._over.wait(READ_INTERVAL)

    def _dispatch(self) -> None:
        while not self._over.is_set() and (taken := self._backlog.take()):
            self._spawn(partial(self._work, *taken))
            self._running += 1

    def _work(self, event: Event, read_at: float) -> None:
        try:
            remembers = self._handle(event, read_at, self._over)
            with self._changed:
                self._backlog.finish(event, remembers)
                self._dispatch()
        finally:
            with self._changed:
                self._running -= 1
                self._changed.notify_all()

    def _spawn(self, task: Callable[[], None]) -> None:
        def run() -> None:
            try:
                self._context.copy().run(task)
            except BaseException as error:
                self._failures.append(error)
                self._over.set()

        Thread(target=run, name="rookery-listener", daemon=True).start()


def _is_for_handler(event: Event) -> bool:
    """A handler would answer its own answers."""
    return event.type in ("unread", *PRIVATE_EVENTS) or not (event.system or event.answer)


def _begin(answer: object) -> Awaitable[None] | None:
    """Runs a generator up to its first item, because it may be the handler itself."""

    async def begin(items: AsyncGenerator[object]) -> None:
        await anext(items, None)
        await items.aclose()

    if isinstance(answer, Generator):
        next(answer, None)
        answer.close()
    return begin(answer) if isinstance(answer, AsyncGenerator) else None


def _repeating(to: Destination, stop: Flag) -> Destination:
    return Destination(to.id, lambda id, lease: _repeat(partial(to.start, id, lease), stop))


def _is_about_answer(refusal: Refusal) -> bool:
    """What the server would refuse for every event stops the listener instead, which loses no answer."""
    if refusal.code == "forbidden":
        return "scope" not in refusal.detail
    return refusal.status == 413 or (refusal.status != 401 and refusal.code not in ("other", "untrusted"))


def _repeat[Result](request: Callable[[], Result], stop: Flag) -> Result:
    pauses = backoff()
    while True:
        try:
            return request()
        except Refusal as refusal:
            if not refusal.is_transient:
                raise
            log.warning("trying again: %s", refusal)
            if stop.wait(refusal.retry_after or next(pauses)):
                raise Stopped from None
