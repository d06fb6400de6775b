"""Follows a backend's feed, through outages of the server and failures of the handler. Each room waits only for its own events."""

import logging
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator, Iterator
from contextlib import closing, suppress
from contextvars import copy_context
from functools import partial
from threading import Condition, Thread
from threading import Event as Flag
from typing import Literal, NamedTuple, Protocol, TypeAlias

from .assistant import Assistant
from .backlog import Backlog, Task
from .current import ContentReader, current_event
from .errors import Abandoned, Refusal, Stopped
from .handlers import Attempts, HandlerFailure, Runner, check_count, check_start, with_signal
from .models import PRIVATE_EVENTS, Answer, Batch, Event, Json, TextStream
from .transport import backoff
from .writing.additions import Additions
from .writing.source import is_text_stream
from .writing.writer import Destination, Writer

log = logging.getLogger("rookery")

# The most seconds for which the server holds a request for the feed.
MAX_WAIT = 25
# The feed is not read while so many events are unfinished.
MAX_BACKLOG = 10_000
# The seconds between reads of the feed and between saves of the cursor. They leave the rate limit to the answers.
READ_INTERVAL, SAVE_INTERVAL = 0.05, 0.25
# Seconds between checks of `stop` and of the pauses after failures: a thread can't wait for several things at once.
CHECK_INTERVAL = 0.05
# An event that is older than so many seconds may have been changed since.
STALE_AFTER = 1.0

Returned: TypeAlias = str | TextStream | Answer | None
Handler: TypeAlias = Callable[[Event], Returned | Awaitable[Returned]] | Callable[[Event, Flag], Returned | Awaitable[Returned]]


class Source(ContentReader, Protocol):
    """What this module uses of `Backend`."""

    def read_feed(self, after: str | None, *, wait: int) -> Batch: ...
    def answer(self, event: Event, answer: str | Answer) -> int: ...


class StoredProgress(NamedTuple):
    """What the server keeps for this loop, in the form of `Backlog.progress`."""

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
        attempts: Attempts,
    ) -> None:
        self._source, self._progress, self._additions, self._address = source, progress, additions, address
        self._handler = handler if isinstance(handler, Assistant) else with_signal(handler)
        self._assistant = handler if isinstance(handler, Assistant) else None
        self._attempts, self._runner = attempts, Runner()

    def run(self, wait: int, stop: Flag, concurrency: int, start: Literal["oldest", "now"]) -> None:
        check_count("concurrency", concurrency)
        check_start(start)
        now = time.time_ns() // 1_000_000
        with suppress(Stopped), closing(self._runner):
            progress = _repeat(self._progress.load, stop)
            if not progress.get("cursor") and start == "now":
                progress = self._skip_past(now, stop)
            is_wanted = self._assistant.accept if self._assistant else _is_for_handler
            workers = _Workers(Backlog(progress, concurrency), self._source, self._progress, is_wanted, self._attempt)
            workers.run(wait, stop, is_inline=concurrency == 1)

    def _skip_past(self, now: int, stop: Flag) -> Json:
        """Reads up to the feed's end or its first event from `now` on, and stores that place at once. Returns where to continue."""
        after = None
        while not stop.is_set():
            batch = _repeat(partial(self._source.read_feed, after, wait=0), stop)
            if batch.cursor == after or any(event.at >= now for event in batch.events):
                # Another copy may have started meanwhile. A later cursor would pass over the events that it has not finished.
                if (stored := _repeat(self._progress.load, stop)).get("cursor"):
                    return stored
                start = {"cursor": after, "finished": [event.id for event in batch.events if event.at < now]}
                # The place before the first batch has no cursor.
                _repeat(partial(self._progress.save, start if after else {"cursor": batch.cursor}), stop)
                return start
            after = batch.cursor
        raise Stopped

    def _attempt(self, task: Task, stop: Flag) -> bool:
        """Returns false if the handler has to be called again. Only a streamed answer has a limit for that."""
        writer = task.writer = task.writer or Writer(self._additions, self._runner, stop)
        event, last_words = task.event, ""
        if task.is_outdated and not self._assistant:
            event = _repeat(partial(current_event, self._source, event), stop)
        try:
            if not self._answer(event, writer, stop):
                return False
        except HandlerFailure as failure:
            is_abandoned = isinstance(failure.error, Abandoned)
            if not is_abandoned and writer.failures < self._attempts.limit:
                log.error("the handler has failed for the event %s, trying again", event.id, exc_info=failure.error)
                task.retry_at = time.monotonic() + next(task.pauses)
                return False
            if cause := failure.error.__cause__ if is_abandoned else failure.error:
                log.error("the answer to the event %s is given up", event.id, exc_info=cause)
                last_words = self._attempts.failure_text
        except (Refusal, TypeError, ValueError) as error:
            if isinstance(error, Refusal) and not _is_about_answer(error):
                raise
            log.error("the answer to the event %s is skipped: %s", event.id, error)
        if self._assistant:
            self._assistant.finish(event)
        writer.interrupt(last_words)
        return True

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
            return writer.write(_repeating(self._address(event, answer), stop), answer.text, stopped)
        if answer and isinstance(answer, str | Answer):
            _repeat(partial(self._source.answer, event, answer), stop)
        return True


class _Workers:
    """One thread reads the feed, and one saves the cursor. The caller's thread starts a thread for each attempt, or makes it itself."""

    def __init__(
        self,
        backlog: Backlog,
        source: Source,
        progress: StoredProgress,
        is_wanted: Callable[[Event], bool],
        attempt: Callable[[Task, Flag], bool],
    ) -> None:
        self._backlog, self._source, self._progress, self._is_wanted, self._attempt = backlog, source, progress, is_wanted, attempt
        self._saved = backlog.progress
        self._context = copy_context()
        # Threads must also stop after a failure, which leaves the caller's flag as it is.
        self._over = Flag()
        self._failures: list[BaseException] = []
        # Guards the backlog.
        self._changed = Condition()

    def run(self, wait: int, stop: Flag, is_inline: bool) -> None:
        self._spawn(partial(self._read, wait))
        self._spawn(self._save_regularly)
        threads: list[Thread] = []
        try:
            while task := self._next(stop):
                if is_inline:
                    self._work(task, stop)
                else:
                    threads = [thread for thread in threads if thread.is_alive()]
                    threads.append(self._spawn(partial(self._work, task, self._over)))
            if self._failures:
                raise self._failures[0]
        finally:
            with self._changed:
                self._over.set()
                self._changed.notify_all()
            for thread in threads:
                thread.join()
            # If this fails, the next start handles some events again.
            with suppress(Refusal):
                self._save()

    def _next(self, stop: Flag) -> Task | None:
        """Waits for an event that may run. Returns `None` when the listener stops."""
        with self._changed:
            while not (stop.is_set() or self._over.is_set()):
                if task := self._backlog.take(time.monotonic()):
                    return task
                self._changed.wait(CHECK_INTERVAL)
        return None

    def _read(self, wait: int) -> None:
        backlog = self._backlog
        while not self._over.is_set():
            after = backlog.end
            batch = _repeat(partial(self._source.read_feed, after, wait=0 if backlog.is_held else wait), self._over)
            if batch.gap:
                log.warning("events are missing: they have expired, or the server was restored from a backup")
            is_old = all(event.at < (time.time() - STALE_AFTER) * 1000 for event in batch.events)
            with self._changed:
                backlog.add(batch, self._is_wanted)
                # Old messages wait until the rest of the feed is read, because it may have their edits.
                backlog.is_held = batch.cursor != after and len(backlog) < MAX_BACKLOG and is_old
                if backlog.is_held:
                    continue
                self._changed.notify_all()
                if len(backlog) >= MAX_BACKLOG:
                    log.warning("%d events are waiting, so the feed is paused", MAX_BACKLOG)
                self._changed.wait_for(lambda: len(backlog) < MAX_BACKLOG or self._over.is_set())
            self._over.wait(READ_INTERVAL)

    def _save_regularly(self) -> None:
        while not self._over.wait(SAVE_INTERVAL):
            _repeat(self._save, self._over)

    def _save(self) -> None:
        with self._changed:
            # A held backlog has not seen all events that an earlier start has finished, and a later cursor would replace their ids.
            progress = self._saved if self._backlog.is_held else self._backlog.progress
        if "cursor" in progress and progress != self._saved:
            self._progress.save(progress)
            self._saved = progress

    def _work(self, task: Task, stop: Flag) -> None:
        begun_at = task.begun_at = task.begun_at or time.monotonic()
        room, is_finished = task.event.room, False
        try:
            is_finished = self._attempt(task, stop)
        except BaseException as error:
            # Before the room is free, so that the event does not begin again.
            self._fail(error)
        with self._changed:
            if is_finished:
                self._backlog.finish(task)
                # The feed does not tell of a deleted room, and may be paused.
                if time.monotonic() - begun_at > STALE_AFTER:
                    self._backlog.outdate(lambda event: event.room == room)
            self._backlog.running.remove(room)
            self._changed.notify_all()

    def _fail(self, error: BaseException) -> None:
        self._failures.append(error)
        self._over.set()

    def _spawn(self, task: Callable[[], None]) -> Thread:
        def run() -> None:
            try:
                self._context.copy().run(task)
            except BaseException as error:
                self._fail(error)

        thread = Thread(target=run, name="rookery-listener", daemon=True)
        thread.start()
        return thread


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
