"""`Backend.assist` in the scenarios that the TypeScript SDK runs, too. Their file explains the steps."""

import asyncio
import json
import logging
import os
import threading
import time
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack
from logging.handlers import BufferingHandler
from typing import Any

import pytest

from rookery import Backend, Batch, Event, Refusal
from servers import PATIENCE, ROOT, Server, running, until

SCENARIOS = [
    scenario
    for scenario in json.loads((ROOT / "tests/assistant-scenarios.json").read_bytes())["scenarios"]
    if not scenario.get("long") or os.environ.get("ROOKERY_TEST_LONG")
]


@pytest.fixture(scope="module")
def mara(server: Server) -> str:
    """The agent's access token."""
    return server.request("POST", "/accounts", {"name": "mara", "password": "correct horse battery"})["access_token"]


def expanded(item):
    return item[0] * item[1] if isinstance(item, list) else item


class Desk:
    """Has a method for each step. Its handler is a blocking generator, which is the harder case because it can't be cancelled."""

    def __init__(self, server: Server, chat: Backend, mara: str, replies: dict[str, list[list[str]]]) -> None:
        self.calls: list[str] = []
        self._server, self._chat, self._mara, self._replies = server, chat, mara, replies
        self._questions: dict[str, tuple[str, int]] = {}
        self._signals: dict[str, threading.Event] = {}
        self._paused_at: set[str] = set()
        self._released, self._copies = threading.Event(), ExitStack()
        server.admin("add-staff", chat.name, "mara")
        for room in ("help", "other"):
            chat.put_room(room, members=["ada", "bob", "assistant"])

    def _reply(self, question: Event, stopped: threading.Event) -> Iterator[str]:
        text, attempt = question.text, self.calls.count(question.text)
        self.calls.append(text)
        self._signals[text] = stopped
        for item in self._replies[text][attempt] if text in self._replies else [f"Re: {text}"]:
            if item in ("FAIL", "WAIT"):
                self._paused_at.add(text)
            if item == "FAIL":
                raise TimeoutError("the model has failed")
            if item == "HAND_OVER":
                self.assign(question.room)
            elif item == "WAIT":
                self._released.wait(PATIENCE)
            else:
                yield expanded(item)

    def start(self, options: dict[str, Any] | None = None) -> None:
        named = {{"failureText": "failure_text"}.get(name, name): value for name, value in (options or {}).items()}
        if "deadlineMs" in named:
            named["deadline"] = named.pop("deadlineMs") / 1000
        self._copies.enter_context(running(self._chat.assist, "assistant", self._reply, **named))
        until(lambda: self._chat.get_cursor("assistant"))

    def stop(self) -> None:
        self._copies.close()

    def ask(self, room: str, text: str, from_: str = "ada") -> None:
        self._questions[text] = room, self._chat.send(room, text, from_=from_)

    def fill(self, room: str, count: int) -> None:
        for _ in range(count):
            self._chat.send(room, "A notice")

    def edit(self, question: str, text: str) -> None:
        self._chat.edit(*self._questions[question], text=text)

    def delete(self, question: str) -> None:
        self._chat.delete_message(*self._questions[question])

    def erase(self, user: str) -> None:
        self._chat.erase_user(user)
        room, seq = self._questions["Erased"]
        until(lambda: self._chat.entries(room, after=seq - 1, limit=1)[0].masked)

    def bot(self, user: str) -> None:
        self._chat.put_user(user, bot=True)

    def acknowledge(self) -> None:
        *_, (room, seq) = self._questions.values()
        self._chat.answer(self._chat.entries(room, after=seq - 1, limit=1)[0], "Received")

    def add(self, room: str, user: str) -> None:
        self._chat.put_member(room, user)

    def remove(self, room: str, user: str) -> None:
        self._chat.remove_member(room, user)

    def assign(self, room: str) -> None:
        self._chat.put_staff(room, "mara")

    def unassign(self, room: str) -> None:
        self._chat.remove_staff(room, "mara")

    def agent_writes(self, room: str) -> None:
        entry = {"kind": "message", "body": {"text": "Mara here."}}
        self._server.request("POST", f"/rooms/{self._chat.get_room(room).room_id}/entries", entry, self._mara)

    def release(self) -> None:
        self._released.set()

    def called(self, question: str) -> None:
        until(lambda: question in self._paused_at)

    def aborted(self, question: str) -> None:
        assert self._signals[question].wait(PATIENCE)

    def _is_listed(self, after: str | None) -> bool:
        """Whether the feed has the newest question after this cursor."""
        *_, newest = self._questions.values()
        batch = self._chat.read_feed(after)
        return any((event.room, event.seq) == newest for event in batch.events) or (bool(batch.events) and self._is_listed(batch.cursor))

    def listed(self) -> None:
        until(lambda: self._is_listed(None))

    def remembered(self) -> None:
        until(lambda: self._chat._call("GET", "cursors", "assistant").get("finished"))

    def caught_up(self) -> None:
        until(lambda: self._is_listed(None) and not self._is_listed(self._chat.get_cursor("assistant")))

    def answers(self, room: str, expected: list[list]) -> None:
        def found() -> list[list]:
            streamed = [one for one in self._chat.messages(room).items if "streamed" in one.body]
            return [[one.text, one.body["streamed"]["end"], *filter(None, [one.body.get("data")])] for one in streamed]

        until(lambda: len(found()) >= len(expected))
        assert found() == [[expanded(text), *rest] for text, *rest in expected]


def play(server: Server, mara: str, logged: list[logging.LogRecord], number: int) -> tuple[list[str], list[str]]:
    """Returns the handler's calls, and the problems."""
    chat = Backend(server.url, server.create_key(f"desk{number}")["key"])
    desk = Desk(server, chat, mara, SCENARIOS[number].get("replies", {}))
    try:
        for step, *values in SCENARIOS[number]["steps"]:
            getattr(desk, step.replace(" ", "_"))(*values)
    finally:
        desk.stop()
        desk.release()
    ids = [event.id for room in ("help", "other") for event in chat.entries(room)]
    own = [text for record in list(logged) if (text := record.getMessage()) and any(id in text for id in ids)]
    return desk.calls, ["retrying" if "trying again" in text else "skipped" for text in own]


@pytest.fixture(scope="module")
def outcomes(server: Server, mara: str) -> list[Future]:
    """The scenarios mostly wait, so several run at once."""
    logged, logger = BufferingHandler(10_000), logging.getLogger("rookery")
    logger.addHandler(logged)
    with ThreadPoolExecutor(5) as threads:
        futures = [threads.submit(play, server, mara, logged.buffer, number) for number in range(len(SCENARIOS))]
    logger.removeHandler(logged)
    return futures


@pytest.mark.parametrize("number", range(len(SCENARIOS)), ids=[scenario["name"] for scenario in SCENARIOS])
def test_scenario(outcomes: list[Future], number: int) -> None:
    assert outcomes[number].result() == (SCENARIOS[number]["calls"], SCENARIOS[number].get("problems", []))


def test_asynchronous_handlers_are_cancelled_at_the_deadline(chat: Backend) -> None:
    cancelled: list[str] = []

    async def hang(name: str) -> None:
        try:
            await asyncio.Event().wait()
        finally:
            cancelled.append(name)

    async def generate() -> AsyncIterator[str]:
        yield "Well,"
        await hang("generator")

    async def reply(question: Event) -> str | AsyncIterator[str]:
        if question.text == "coroutine":
            await hang("coroutine")
        return generate() if question.text == "generator" else "At once"

    rooms = {"generator": "Well,\n\nLate.", "coroutine": "Late.", "text": "At once"}
    with running(chat.assist, "assistant", reply, deadline=1, failure_text="Late."):
        until(lambda: chat.get_cursor("assistant"))
        for room in rooms:
            chat.put_room(room, members=["ada", "assistant"])
            chat.send(room, room, from_="ada")
        for room, text in rooms.items():
            assert until(lambda room=room: [event.text for event in chat.entries(room) if event.answer]) == [text]
        until(lambda: sorted(cancelled) == ["coroutine", "generator"])


def test_listen_starts_from_now_and_receives_what_is_sent_while_it_skips_the_past(server: Server, key: str, chat: Backend) -> None:
    def send(text: str) -> Event:
        chat.send("help", text, from_="ada")
        return until(lambda: [event for event in chat.read_feed().events if event.text == text])[0]

    class Slow(Backend):
        def read_feed(self, after: str | None = None, *, wait: int = 0) -> Batch:
            if not sent:
                sent.append(send("New"))
            return super().read_feed(after, wait=wait)

    chat.put_room("help", members=["ada"])
    old, sent, texts, stop = send("Old"), [], [], threading.Event()
    until(lambda: time.time() * 1000 > old.at + 1)
    Slow(server.url, key).listen(lambda event: (texts.append(event.text), stop.set()), stop=stop)
    assert texts == ["New"]


def test_wrong_options_and_a_missing_scope_stop_the_assistant(server: Server, chat: Backend) -> None:
    for options in ({"attempts": 0}, {"deadline": float("inf")}):
        with pytest.raises(ValueError, match="must be"):
            chat.assist("assistant", lambda _: "Hi", **options)
    chat.put_room("help", members=["ada", "assistant"])
    limited = Backend(server.url, server.create_key(chat.name, "--scopes", "read,write")["key"])
    with pytest.raises(Refusal, match="scope"), running(limited.assist, "assistant", lambda _: "Hi") as outcome:
        until(lambda: chat.get_cursor("assistant"))
        chat.send("help", "Hello", from_="ada")
        outcome.result(PATIENCE)
