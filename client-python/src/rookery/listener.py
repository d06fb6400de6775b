"""Follows a backend's feed, through outages of the server and failures of the handler."""

import logging
from collections.abc import Awaitable, Callable, Iterator
from contextlib import closing, suppress
from functools import partial
from threading import Event as Flag
from typing import Protocol, TypeAlias, TypeVar

from .errors import Refusal
from .handlers import Runner, UnusableHandler
from .models import Answer, Batch, Event
from .transport import backoff

log = logging.getLogger("rookery")

# The most seconds for which the server holds a request for the feed.
MAX_WAIT = 25

Handler: TypeAlias = Callable[[Event], str | Answer | Awaitable[str | Answer | None] | None]
Result = TypeVar("Result")


class Source(Protocol):
    """What this module uses of `Backend`."""

    def read_feed(self, after: str | None, *, wait: int) -> Batch: ...
    def get_cursor(self, name: str) -> str | None: ...
    def put_cursor(self, name: str, cursor: str) -> None: ...
    def answer(self, event: Event, answer: str | Answer) -> int: ...


class _Stopped(Exception):
    """The caller has set `stop`."""


def batches(source: Source, after: str | None, wait: int, stop: Flag) -> Iterator[Batch]:
    with suppress(_Stopped):
        while not stop.is_set():
            batch = _repeat(partial(source.read_feed, after, wait=wait), stop)
            if batch.events or batch.gap or batch.cursor != after:
                yield batch
            after = batch.cursor


def listen(source: Source, handler: Handler, name: str, wait: int, stop: Flag) -> None:
    with suppress(_Stopped), closing(Runner()) as runner:
        for batch in batches(source, _repeat(partial(source.get_cursor, name), stop), wait, stop):
            if batch.gap:
                log.warning("events are missing: they have expired, or the server was restored from a backup")
            for event in batch.events:
                # A handler would answer its own answers.
                if event.system and event.type != "unread":
                    continue
                answer = _call(runner, handler, event, stop)
                # A lambda returns the result of its call, whatever that is.
                if answer and isinstance(answer, str | Answer):
                    _answer(source, event, answer, stop)
            _repeat(partial(source.put_cursor, name, batch.cursor), stop)


def _call(runner: Runner, handler: Handler, event: Event, stop: Flag) -> str | Answer | None:
    pauses = backoff()
    while not stop.is_set():
        try:
            return runner.call(handler, event)
        except UnusableHandler:
            raise
        except Exception:
            log.exception("the handler has failed for the event %s, trying again", event.id)
        stop.wait(next(pauses))
    raise _Stopped


def _answer(source: Source, event: Event, answer: str | Answer, stop: Flag) -> None:
    try:
        _repeat(partial(source.answer, event, answer), stop)
    except (Refusal, TypeError, ValueError) as error:
        if isinstance(error, Refusal) and not _is_about_answer(error):
            raise
        log.error("the answer to the event %s is skipped: %s", event.id, error)


def _is_about_answer(refusal: Refusal) -> bool:
    """What the server would refuse for every event stops the listener instead, which loses no answer."""
    if refusal.code == "forbidden":
        return "scope" not in refusal.detail
    return refusal.status == 413 or (refusal.status != 401 and refusal.code not in ("other", "untrusted"))


def _repeat(request: Callable[[], Result], stop: Flag) -> Result:
    pauses = backoff()
    while True:
        try:
            return request()
        except Refusal as refusal:
            if not refusal.is_transient:
                raise
            log.warning("trying again: %s", refusal)
            if stop.wait(refusal.retry_after or next(pauses)):
                raise _Stopped from None
