"""Gives the application's handler a deadline for each question, and stops it when the conversation has moved on."""

import asyncio
import inspect
import time
from collections.abc import AsyncGenerator, AsyncIterable, Awaitable, Callable, Iterator
from concurrent.futures import Future
from contextlib import aclosing, closing
from contextvars import copy_context
from functools import partial
from queue import SimpleQueue
from threading import Event as Flag
from threading import Lock, Thread
from typing import Any, TypeAlias

from .conversation import RoomReader, is_question, open_question, stops_answer
from .errors import Abandoned
from .models import Answer, Event, TextItem, TextStream

# Seconds after which the server interrupts a streamed message.
MAX_DEADLINE = 30 * 60
# The assistant's id is a part of the id of each answer.
MAX_USER_BYTES = 128

ReplyText: TypeAlias = str | TextStream | None
ReplyResult: TypeAlias = ReplyText | Awaitable[ReplyText]
AssistantHandler: TypeAlias = Callable[[Event], ReplyResult] | Callable[[Event, Flag], ReplyResult]

# Follows the last item.
_END = object()


class Assistant:
    def __init__(self, user: str, reader: RoomReader, handler: Callable[[Event, Flag], object], deadline: float) -> None:
        if len(user.encode()) > MAX_USER_BYTES:
            raise ValueError(f"the id of an assistant has at most {MAX_USER_BYTES} bytes")
        if not 0 < deadline <= MAX_DEADLINE:
            raise ValueError(f"deadline must be above 0, and at most {MAX_DEADLINE}")
        self.user, self._reader, self._handler, self._deadline = user, reader, handler, deadline
        self._lock = Lock()
        # By room, because a room has one question at a time.
        self._turns: dict[str, _Turn] = {}

    def accept(self, event: Event) -> bool:
        """Receives each event as soon as it is read. Returns whether to answer it."""
        with self._lock:
            for turn in self._turns.values() if event.type == "erasure" else [self._turns.get(event.room)]:
                if turn and not turn.withdrawn.done() and stops_answer(event, turn.asked):
                    turn.withdrawn.set_result(None)
        return is_question(event, self.user)

    def answer(self, asked: Event, stopped: Flag) -> Answer | None:
        """Is called again if its text raises anything but `Abandoned`, as long as attempts are left."""
        # Before the room is read, so that each later event is either in the log or reaches `accept`.
        with self._lock:
            turn = self._turns.setdefault(asked.room, _Turn(asked, self._deadline))
        if question := open_question(self._reader, asked, self.user):
            return Answer(turn.text(partial(self._handler, question, stopped), stopped), from_=self.user)
        # An empty text discards the message that a failed attempt has left. Otherwise, it would be stored as "…".
        return Answer(iter(()), from_=self.user) if turn.is_blank else None

    def finish(self, asked: Event) -> None:
        """No further call of `answer` follows for this event."""
        with self._lock:
            self._turns.pop(asked.room, None)


class _Turn:
    """Lasts through all attempts for one question."""

    def __init__(self, asked: Event, seconds: float) -> None:
        self.asked, self._seconds = asked, seconds
        self.withdrawn: Future[None] = Future()
        # Whether an attempt has begun, and the latest one has no text.
        self.is_blank = False
        self._deadline: float | None = None

    async def text(self, call: Callable[[], object], stopped: Flag) -> AsyncGenerator[TextItem]:
        """One attempt. It begins when this copy holds the message, and raises `Abandoned` if no other attempt may follow."""
        deadline = self._deadline = self._deadline or time.monotonic() + self._seconds
        self.is_blank = True
        try:
            async with aclosing(self._until_interrupted(call, deadline - time.monotonic())) as items:
                async for item in items:
                    self.is_blank = self.is_blank and not (isinstance(item, str) and item.strip())
                    yield item
        except Exception as error:
            stopped.set()
            if self.withdrawn.done():
                if self.is_blank:
                    return
                raise Abandoned from None
            if isinstance(error, _Late):
                raise Abandoned from error
            raise

    async def _until_interrupted(self, call: Callable[[], object], seconds: float) -> AsyncGenerator[Any]:
        """Raises as soon as the time is up or the question is withdrawn, even if the handler hangs."""
        late = _Late(f"the answer has not ended within {self._seconds} s")
        if self.withdrawn.done() or seconds <= 0:
            raise Abandoned if self.withdrawn.done() else late
        # Holds at most one item, the deadline and the withdrawal.
        queue: asyncio.Queue[object] = asyncio.Queue()
        timer = asyncio.get_running_loop().call_later(seconds, queue.put_nowait, late)
        asyncio.wrap_future(self.withdrawn).add_done_callback(lambda _: queue.put_nowait(Abandoned()))
        producer = asyncio.create_task(_produce(call, queue))
        try:
            while (item := await queue.get()) is not _END:
                if isinstance(item, BaseException):
                    raise item
                yield item
                queue.task_done()
        finally:
            timer.cancel()
            producer.cancel()


class _Late(TimeoutError):
    """Differs from a timeout within the handler, which deserves another attempt."""


async def _produce(call: Callable[[], object], queue: asyncio.Queue[object]) -> None:
    """Puts each item when the previous one is taken, and then `_END` or the error."""
    try:
        async with aclosing(_items_of(call)) as items:
            async for item in items:
                queue.put_nowait(item)
                await queue.join()
        queue.put_nowait(_END)
    except asyncio.CancelledError as error:
        # Nobody reads this if the reader has cancelled the task.
        queue.put_nowait(RuntimeError(f"the handler was cancelled: {error!r}"))
    except BaseException as error:
        queue.put_nowait(error)


async def _items_of(call: Callable[[], object]) -> AsyncGenerator[object]:
    with closing(_BlockingCalls()) as thread:
        reply = await thread.run(call)
        while inspect.isawaitable(reply):
            reply = await reply
        if isinstance(reply, AsyncIterable):
            items = aiter(reply)
            try:
                async for item in items:
                    yield item
            finally:
                if hasattr(items, "aclose"):
                    await items.aclose()
        elif isinstance(reply, Iterator):
            try:
                while (item := await thread.run(partial(next, reply, _END))) is not _END:
                    yield item
            finally:
                if hasattr(reply, "close"):
                    thread.submit(reply.close)
        elif reply:
            yield reply


class _BlockingCalls:
    """Runs calls in order in one thread. Unlike an executor's thread, it does not keep the process alive when a call hangs."""

    def __init__(self) -> None:
        # Holds at most the next call, and the two that close the generator and the thread.
        self._calls: SimpleQueue[Callable[[], None] | None] = SimpleQueue()
        Thread(target=copy_context().run, args=(self._serve,), name="rookery-assistant", daemon=True).start()

    def submit(self, call: Callable[[], object]) -> Future[tuple[object, BaseException | None]]:
        """The error is a part of the result, because an asyncio future refuses `StopIteration`."""
        outcome: Future[tuple[object, BaseException | None]] = Future()
        outcome.set_running_or_notify_cancel()

        def run() -> None:
            try:
                result = call()
            except BaseException as error:
                outcome.set_result((None, error))
            else:
                outcome.set_result((result, None))

        self._calls.put(run)
        return outcome

    async def run(self, call: Callable[[], object]) -> object:
        result, error = await asyncio.wrap_future(self.submit(call))
        if error:
            raise error
        return result

    def close(self) -> None:
        self._calls.put(None)

    def _serve(self) -> None:
        while call := self._calls.get():
            call()
