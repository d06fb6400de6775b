"""Runs the application's handlers. A call returns only when the handler's code has run, because the cursor moves afterwards."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from threading import Thread
from typing import TypeVar, cast

Argument = TypeVar("Argument")
Result = TypeVar("Result")


class UnusableHandler(TypeError):
    """Calling the handler again would not help."""


class Runner:
    """Awaits results on one event loop, so that a handler can keep connections and tasks between its calls.

    The loop starts with the first awaitable. It has its own thread, because the caller's thread blocks and may have a loop already.
    """

    def __init__(self) -> None:
        self._thread: Thread | None = None
        self._loop: Future[asyncio.AbstractEventLoop] = Future()
        self._closed: Future[None] = Future()

    def call(self, handler: Callable[[Argument], Result | Awaitable[Result]], argument: Argument) -> Result:
        result: object = handler(argument)
        while inspect.isawaitable(result):
            result = self._wait(result)
        if inspect.isgenerator(result) or inspect.isasyncgen(result):
            raise UnusableHandler("a handler must return its answer, not yield it")
        return cast(Result, result)

    def close(self) -> None:
        """Cancels the tasks that are left, and waits for them."""
        if self._thread and self._thread.is_alive():
            self._closed.set_result(None)
            self._thread.join()

    def _wait(self, awaitable: Awaitable[object]) -> object:
        if not self._thread:
            self._thread = Thread(target=asyncio.run, args=(self._serve(),), name="rookery-handler", daemon=True)
            self._thread.start()
        result, error = asyncio.run_coroutine_threadsafe(_outcome(awaitable), self._loop.result()).result()
        if error is not None:
            raise error
        return result

    async def _serve(self) -> None:
        self._loop.set_result(asyncio.get_running_loop())
        await asyncio.wrap_future(self._closed)


async def _outcome(awaitable: Awaitable[object]) -> tuple[object, BaseException | None]:
    """`SystemExit` and `KeyboardInterrupt` would otherwise stop the loop instead of the listener."""
    try:
        return await awaitable, None
    except (SystemExit, KeyboardInterrupt) as error:
        return None, error
