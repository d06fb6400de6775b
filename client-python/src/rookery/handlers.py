"""Runs the application's handlers. A call returns only when the handler's code has run, because the cursor moves afterwards."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable, Coroutine
from concurrent.futures import Future
from dataclasses import dataclass
from threading import Event as Flag
from threading import Lock, Thread
from typing import Any

# The rooms that `listen` handles at once by default. Few enough for the connections that a database allows.
CONCURRENCY = 32
ATTEMPTS = 3
FAILURE_TEXT = "Sorry, I can't answer right now."


@dataclass(frozen=True)
class Attempts:
    """When a bot, an assistant or a streamed answer gives up, and what the user reads then."""

    limit: int = ATTEMPTS
    failure_text: str = FAILURE_TEXT

    def __post_init__(self) -> None:
        check_count("attempts", self.limit)


class HandlerFailure(Exception):
    """The application's code has raised `error`, which may itself be a `Refusal` of another call."""

    def __init__(self, error: BaseException) -> None:
        super().__init__(error)
        self.error = self.__cause__ = error


def with_signal(handler: Callable[..., object]) -> Callable[[object, Flag], object]:
    """Passes the stop signal only to a handler that requires a second argument. An optional one has another purpose."""
    try:
        parameters = inspect.signature(handler, follow_wrapped=False).parameters.values()
        # A decorator that passes on all its arguments.
        if any(one.kind is one.VAR_POSITIONAL for one in parameters) and "stopped" in inspect.signature(handler).parameters:
            parameters = inspect.signature(handler).parameters.values()
    except ValueError:
        # Some built-in functions have no signature.
        return lambda argument, _: handler(argument)
    required = [one for one in parameters if one.default is one.empty and one.kind in (one.POSITIONAL_ONLY, one.POSITIONAL_OR_KEYWORD)]
    return handler if len(required) == 2 else lambda argument, _: handler(argument)


def check_count(name: str, value: int) -> None:
    if isinstance(value, bool) or not isinstance(value, int) or value < 1:
        raise ValueError(f"{name} must be an integer of at least 1")


def check_start(start: str) -> None:
    if start not in ("oldest", "now"):
        raise ValueError('start must be "oldest" or "now"')


class Runner:
    """Awaits results on one event loop, so that a handler can keep connections and tasks between its calls.

    The loop starts with the first awaitable. It has its own thread, because the caller's thread blocks and may have a loop already.
    """

    def __init__(self) -> None:
        self._lock = Lock()
        self._thread: Thread | None = None
        self._loop: Future[asyncio.AbstractEventLoop] = Future()
        self._closed: Future[None] = Future()

    def call(self, handler: Callable[..., object], *arguments: object) -> Any:
        try:
            result = handler(*arguments)
            while inspect.isawaitable(result):
                result, request_to_exit = self.submit(_outcome(result)).result()
                if request_to_exit is not None:
                    raise request_to_exit
        except Exception as error:
            raise HandlerFailure(error) from error
        return result

    def submit[Result](self, coroutine: Coroutine[Any, Any, Result]) -> Future[Result]:
        with self._lock:
            if not self._thread:
                self._thread = Thread(target=asyncio.run, args=(self._serve(),), name="rookery-handler", daemon=True)
                self._thread.start()
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop.result())

    def close(self) -> None:
        """Cancels the tasks that are left, and waits for them."""
        if self._thread and self._thread.is_alive():
            self._closed.set_result(None)
            self._thread.join()

    async def _serve(self) -> None:
        self._loop.set_result(asyncio.get_running_loop())
        await asyncio.wrap_future(self._closed)


async def _outcome(awaitable: Awaitable[object]) -> tuple[object, BaseException | None]:
    """`SystemExit` and `KeyboardInterrupt` would otherwise stop the loop instead of the listener."""
    try:
        return await awaitable, None
    except (SystemExit, KeyboardInterrupt) as error:
        return None, error
