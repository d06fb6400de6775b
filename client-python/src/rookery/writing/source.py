"""Reads the application's generator, and only as far as the current message has space.

A generator runs in one thread of its own, and an asynchronous one in one task, so that the writer can leave it when it hangs.
"""

import asyncio
import codecs
import json
import logging
import re
from collections.abc import AsyncIterable, Iterator, Mapping
from concurrent.futures import Future, InvalidStateError
from contextlib import contextmanager, suppress
from contextvars import copy_context
from threading import Event as Flag
from threading import Lock, Thread
from typing import TypeGuard

from ..handlers import HandlerFailure, Runner
from ..models import Json, TextStream
from .draft import Draft, End
from .splitter import Splitter, join_parts, opening_line

log = logging.getLogger("rookery")

STATUS_CHARACTERS = 200
# Half of a body, so that the data fits into a further message if the text has filled one.
DATA_BYTES = 8 * 1024
# The text of such a message. Without any, it would be discarded.
NO_TEXT = "…"
# Follows the last item.
_END = object()


def is_text_stream(value: object) -> TypeGuard[TextStream]:
    return isinstance(value, Iterator | AsyncIterable)


class InvalidItem(TypeError):
    """Calling the handler again would not help."""


class Source:
    _draft: Draft
    _when_full: End
    _is_later_part: bool

    def __init__(self, items: TextStream, runner: Runner, stopped: Flag) -> None:
        """`stopped` is set if the source is closed before its end."""
        self.is_started = self.is_closed = self._is_done = False
        self._last_fields: Json = {}
        self._items, self._runner, self._stopped = items, runner, stopped
        self._lock = Lock()
        self._task: Future[None] | None = None
        # What the reader waits for while the message is full.
        self._space: Future[None] | None = None
        # Text that is read, but in no message yet.
        self._buffer = ""
        # The text to leave out, and how much of it was read so far.
        self._stored, self._equal = "", 0
        # Precedes the next text, if that continues a code block in a new message.
        self._opening = ""
        # Joins surrogate pairs that are split between items, and replaces lone halves.
        self._decoder = codecs.getincrementaldecoder("utf-16-le")("replace")
        self._splitter = Splitter()

    def fill(self, draft: Draft, capacity: int, stored: list[str], when_full: End) -> None:
        """Writes into a draft and finishes it, in the background. The first call leaves out `stored`, if the text begins with that."""
        with self._lock:
            self._draft, self._when_full, self._is_later_part = draft, when_full, bool(stored)
            self._splitter.begin(capacity)
            opening = opening_line(stored[-1]) if stored else ""
            # A longer line would leave too little space for the text.
            self._opening = opening if len(opening.encode()) <= capacity / 2 else ""
            if not self.is_started:
                self.is_started, self._stored = True, join_parts(stored)
                self._start()
            elif self._flush():
                self._resume()

    def close(self) -> None:
        with self._lock:
            was_over, self.is_closed = self.is_closed or self._is_done, True
            if was_over:
                return
            self._stopped.set()
            self._resume()
            if self._task:
                self._task.cancel()
            elif not self.is_started:
                # The reader only closes the iterator.
                self._start()

    def _start(self) -> None:
        if isinstance(self._items, AsyncIterable):
            self._task = self._runner.submit(self._read_async(self._items))
        else:
            Thread(target=copy_context().run, args=(self._read, self._items), name="rookery-text", daemon=True).start()

    def _read(self, items: Iterator[object]) -> None:
        with self._reporting():
            try:
                while not (self.is_closed or self._is_done):
                    if space := self._accept(next(items, _END)):
                        space.result()
            finally:
                if not self._is_done and hasattr(items, "close"):
                    items.close()

    async def _read_async(self, iterable: AsyncIterable[object]) -> None:
        with self._reporting():
            items = aiter(iterable)
            try:
                while not (self.is_closed or self._is_done):
                    if space := self._accept(await anext(items, _END)):
                        await asyncio.wrap_future(space)
            finally:
                if not self._is_done and hasattr(items, "aclose"):
                    await items.aclose()

    @contextmanager
    def _reporting(self) -> Iterator[None]:
        try:
            yield
        except BaseException as error:
            if self.is_closed:
                log.debug("a generator has raised while it was closed", exc_info=True)
            else:
                self._draft.fail(error if isinstance(error, InvalidItem | SystemExit | KeyboardInterrupt) else HandlerFailure(error))

    def _accept(self, item: object) -> Future[None] | None:
        """Returns what to wait for before reading the next item."""
        with self._lock:
            if self.is_closed or item is None:
                return None
            if isinstance(item, str):
                self._buffer += self._decoder.decode(item.encode("utf-16-le", "surrogatepass"))
            elif item is _END:
                self._buffer += self._decoder.decode(b"", final=True)
                self._is_done = True
            else:
                self._accept_fields(item)
            if self._stored:
                self._skip()
            self._space = None if self._flush() or self._is_done else Future()
            return self._space

    def _accept_fields(self, item: object) -> None:
        given = item if isinstance(item, Mapping) else {}
        status, own = given.get("status"), {name: given[name] for name in ("data", "trusted") if name in given}
        if not (own or isinstance(status, str)) or not all(isinstance(value, dict) for value in own.values()):
            forms = 'a str, {"status": str} or {"data": dict}'
            raise InvalidItem(f"an item of a streamed text must be {forms}, not this {type(item).__name__}")
        if isinstance(status, str):
            self._draft.append("", _shortened(status))
        if len(encoded := _encoded(self._last_fields | own)) > DATA_BYTES:
            raise InvalidItem(f"the data of a streamed text has at most {DATA_BYTES} bytes")
        # A copy, which the application can't change any more.
        self._last_fields = json.loads(encoded)

    def _skip(self) -> None:
        compared = self._buffer[: len(self._stored) - self._equal]
        if self._is_done or not self._stored.startswith(compared, self._equal):
            self._buffer, self._stored, self._opening = self._stored[: self._equal] + self._buffer, "", ""
            return
        self._buffer, self._equal = self._buffer[len(compared) :], self._equal + len(compared)
        if self._equal == len(self._stored):
            self._stored = ""

    def _flush(self) -> bool:
        """Returns whether the message had space for the whole buffer."""
        if self._buffer:
            self._buffer, self._opening = self._opening + self._buffer, ""
        if text := self._splitter.take(self._buffer):
            self._draft.append(text)
            self._buffer = self._buffer[len(text) :]
        if self._buffer:
            self._draft.finish(self._when_full)
        elif self._is_done:
            self._finish()
        return not self._buffer

    def _finish(self) -> None:
        has_text = bool(self._draft.text.strip())
        if self._last_fields and has_text and len(_encoded(self._last_fields)) > self._splitter.free:
            self._draft.finish(self._when_full)
            return
        if self._last_fields and not has_text and self._is_later_part:
            self._draft.append(NO_TEXT)
        self._draft.finish("finished", self._last_fields)

    def _resume(self) -> None:
        if self._space:
            with suppress(InvalidStateError):
                self._space.set_result(None)


def _encoded(fields: Json) -> bytes:
    try:
        return json.dumps(fields, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode(errors="replace")
    except (TypeError, ValueError) as error:
        raise InvalidItem(f"the data of a streamed text must be JSON: {error}") from None


def _shortened(status: str) -> str:
    status = re.sub(r"[\x00-\x1f\x7f-\x9f]+", " ", status).strip()
    return status if len(status) <= STATUS_CHARACTERS else f"{status[: STATUS_CHARACTERS - 1]}…"
