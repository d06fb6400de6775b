"""Streamed messages, against a model of the server that a test can disturb."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from itertools import count, repeat
from threading import Barrier, Lock
from threading import Event as Flag
from unittest.mock import Mock

import pytest

from rookery import Backend, Batch, Event, Refusal, backend, listener, transport
from rookery.writing import draft, writer
from rookery.writing.splitter import Splitter
from servers import PATIENCE, running, until


@dataclass
class Message:
    lease: str | None
    """`None` while it is vacant."""
    text: str = ""
    end: str | None = None
    status: str | None = None
    polls: int = 0


class Rooms:
    """The feed has one question, whose answer has the id `answer-q`."""

    def __init__(self):
        self.messages, self.requests, self.lock = {}, [], Lock()
        self.capacity, self.cursor = 16_000, None

    def stored(self):
        return [(message.text, message.end) for message in self.messages.values()]

    def wait_for(self, text):
        return until(lambda: next((message for message in list(self.messages.values()) if message.text == text), None))

    def request(self, method, path, body=None, *, query=None, **_):
        if path == "/backend/feed":
            event = {"id": "q", "type": "message", "room": "r", "seq": 1, "at": 0, "from_id": "ada"}
            Flag().wait(0.01)
            return {"events": [event] if query["after"] == "start" else [], "cursor": "end"}
        with self.lock:
            match path.split("/")[2:]:
                case ["cursors", _]:
                    self.cursor = body and body["cursor"]
                    return {"cursor": self.cursor or "start"}
                case ["streams"]:
                    self.requests.append(body)
                    return {"results": [self._add(**addition) for addition in body["additions"]]}
                case [_, _, "streams", id]:
                    return self._start(id, body["lease"])
                case [_, _, "messages", id]:
                    self.messages[id] = Message(None, body["text"], "ordinary")
                    return {"seq": 1}

    def _start(self, id, lease):
        message = self.messages.setdefault(id, Message(lease))
        if message.end:
            return self._ended(id) | {"end": message.end, "text": message.text}
        if not message.lease:
            message.lease, message.text = lease, ""
        return {"state": "open" if message.lease == lease else "held", "stream": id, "capacity": self.capacity}

    def _add(self, stream, lease, offset, text="", status=None, end=None):
        message = self.messages[stream]
        if not message.end and message.lease != lease:
            message.polls += 1
            return {"state": "held" if message.lease else "vacant"}
        if not message.end and (known := len(message.text.encode()) - offset) >= 0:
            message.text, message.status, message.end = message.text + text.encode()[known:].decode(), status, end
        return self._ended(stream) if message.end else {"state": "open", "length": len(message.text.encode())}

    def _ended(self, id):
        is_discarded = (self.messages[id].text, self.messages[id].end) == ("", "finished")
        return {"state": "ended"} | ({} if is_discarded else {"seq": list(self.messages).index(id) + 1})


@pytest.fixture
def rooms():
    return Rooms()


@pytest.fixture
def chat(rooms, monkeypatch):
    for module, name in [(draft, "HEARTBEAT"), (draft, "POLL"), (writer, "HEAD_START"), (backend, "ADDITIONS_INTERVAL")]:
        monkeypatch.setattr(module, name, 0.005)
    monkeypatch.setattr(listener, "SAVE_INTERVAL", 0.005)
    monkeypatch.setattr(transport, "BACKOFF_FIRST", 0)
    monkeypatch.setattr(transport.Transport, "request", rooms.request)
    return Backend("http://127.0.0.1", "rkk_shop_" + "a" * 48)


async def asynchronous(items):
    for item in items:
        yield item


def test_a_status_lasts_until_the_next_text_and_lost_text_is_repeated(chat, rooms):
    def text():
        yield from [{"status": "ü" * 300}, "", None]
        until(lambda: rooms.messages["m"].status == "ü" * 199 + "…")
        yield from ["Grüße \ud83d", "\ude00"]
        message = rooms.wait_for("Grüße 😀")
        assert message.status is None
        with rooms.lock:
            message.text = "Grü"
        yield "!\ud83d"

    assert chat.send("r", text(), id="m") == 1
    assert rooms.stored() == [("Grüße 😀!\ufffd", "finished")]
    assert chat.send("r", iter([])) == 0


@pytest.mark.parametrize("kind", [iter, asynchronous])
def test_an_endless_text_is_read_only_as_far_as_20_messages_hold(chat, rooms, kind):
    rooms.capacity, numbers = 4, count()
    with pytest.raises(Refusal, match="20 messages"):
        chat.send("r", kind('ü"' for _ in numbers), id="m")
    assert rooms.stored() == [('ü"', "continued")] * 19 + [('ü"', "interrupted")]
    assert (list(rooms.messages)[:3], next(numbers)) == (["m", "m.2", "m.3"], 21)


def test_a_message_ends_after_a_paragraph_outside_a_code_block():
    splitter, first = Splitter(), "x" * 850 + "\n```\na\n\nb\n```\n\n"
    splitter.begin(1000)
    assert splitter.take(first + "Next") == first


@pytest.mark.parametrize("kind", [iter, asynchronous])
@pytest.mark.parametrize(("key", "error"), [("missing", KeyError), ("bytes", TypeError)])
def test_send_interrupts_the_message_and_raises_when_its_generator_fails(chat, rooms, kind, key, error):
    with pytest.raises(error):
        chat.send("r", kind({"text": "Hello", "bytes": b"!"}[name] for name in ("text", key)))
    assert rooms.stored() == [("Hello", "interrupted")]


@pytest.mark.parametrize("is_async", [False, True])
def test_a_stop_ends_the_answer_although_its_generator_hangs(chat, rooms, is_async):
    release, closed = Flag(), []

    def blocking(_, stopped):
        try:
            yield "Hello"
            release.wait(PATIENCE)
            yield from repeat("more")
        finally:
            closed.append(stopped.is_set())

    async def waiting(_, stopped):
        try:
            yield "Hello"
            await asyncio.Event().wait()
        finally:
            closed.append(stopped.is_set())

    with running(chat.listen, waiting if is_async else blocking):
        message = rooms.wait_for("Hello")
        with rooms.lock:
            assert rooms.cursor is None
            message.end = "stopped"
        until(lambda: rooms.cursor)
        release.set()
        assert until(lambda: closed) == [True]


@pytest.mark.parametrize(("own", "rest"), [("One two", "two"), ("Once more", "Once more"), ("On", "On")])
def test_a_copy_reads_nothing_until_it_takes_over_and_skips_what_is_stored(chat, rooms, own, rest):
    held, read = Message("other", "t"), []
    rooms.messages = {"answer-q": Message("other", "One ", "continued"), "answer-q.2": held}
    with running(chat.listen, lambda _: (read.append(letter) or letter for letter in own)):
        until(lambda: held.polls > 1)
        assert (read, rooms.cursor) == ([], None)
        held.lease = None
        until(lambda: rooms.cursor)
    assert (held.text, held.end) == (rest, "finished")


def test_a_handler_is_called_again_after_it_has_failed_and_after_it_was_replaced(chat, rooms):
    signals = []

    def handler(_, stopped):
        signals.append(stopped)
        if len(signals) == 1:
            raise Refusal("not_found", "of another call", 404)
        yield f"call {len(signals)}"
        if len(signals) == 2:
            stopped.wait(PATIENCE)

    with running(chat.listen, handler):
        message = rooms.wait_for("call 2")
        message.lease = "other"
        until(signals[1].is_set)
        message.lease = None
        until(lambda: rooms.cursor)
    assert rooms.stored() == [("call 3", "finished")]


@pytest.mark.parametrize(
    ("first", "capacity", "attempts", "text"), [("", 100, 3, "Sorry"), ("Well,", 100, 1, "Well,\n\nSorry"), ("Well,", 10, 1, "Well,")]
)
def test_a_text_that_always_fails_ends_with_the_failure_text_if_that_fits(chat, rooms, first, capacity, attempts, text):
    rooms.capacity, calls = capacity, []

    def handler(event):
        calls.append(event)
        yield first
        raise KeyError

    with running(chat.listen, handler, attempts=attempts, failure_text="Sorry"):
        until(lambda: rooms.cursor)
    assert (rooms.stored(), len(calls)) == ([(text, "interrupted")], attempts)


def test_messages_share_requests_within_the_limit_of_size(chat, rooms):
    all_started = Barrier(20, rooms.lock.acquire)
    all_written = Barrier(20, rooms.lock.release)

    def text():
        all_started.wait(PATIENCE)
        yield "😀" * 2_500
        all_written.wait(PATIENCE)

    with ThreadPoolExecutor(20) as threads:
        list(threads.map(lambda _: chat.send("r", text()), range(20)))
    assert rooms.stored() == [("😀" * 2_500, "finished")] * 20
    assert 60_000 < max(len(transport.encode(body)) for body in rooms.requests) <= 65_536


def test_the_next_part_waits_for_slow_mode_beyond_the_timeout(chat, rooms, monkeypatch):
    rooms.capacity, start, refusals = 4, rooms._start, [Refusal("rate_limited", "", 429, 0.01)] * 2

    def slow_start(id, lease):
        if id == "m.2" and refusals:
            raise refusals.pop()
        return start(id, lease)

    monkeypatch.setattr(rooms, "_start", slow_start)
    chat.send("r", iter("One two"), id="m")
    assert (rooms.stored(), refusals) == ([("One ", "continued"), ("two", "finished")], [])


@pytest.mark.parametrize("stored", [[], ["m"], ["m", "m.2"]])
def test_each_part_of_a_code_block_has_its_opening_line_also_after_a_takeover(chat, rooms, stored):
    rooms.capacity, parts = 17, ["```js\nfirst();\n", "```js\nagain();\n", "```js\nz\n```\nOk", "ay"]
    rooms.messages = {id: Message("dead", parts[at], "continued") for at, id in enumerate(stored)}
    chat.send("r", iter("```js\nfirst();\nagain();\nz\n```\nOkay"), id="m")
    assert [text for text, _ in rooms.stored()] == parts


def test_another_text_does_not_continue_a_stored_code_block(chat, rooms):
    rooms.messages = {"m": Message("dead", "```js\na\n", "continued")}
    chat.send("r", iter("Prose"), id="m")
    assert rooms.stored()[1] == ("Prose", "finished")


def test_options_in_place_of_the_text_are_explained(chat):
    with pytest.raises(TypeError, match="room, text"):
        chat.send("r", {"text": "Hi"})


@pytest.mark.parametrize(("stale_after", "expected"), [(0, ("", "deleted")), (PATIENCE, ("Hi", None))])
def test_only_a_question_that_has_waited_is_masked_when_its_room_is_gone(chat, monkeypatch, stale_after, expected):
    monkeypatch.setattr(listener, "STALE_AFTER", stale_after)
    events = [Event(id=str(seq), type="message", room="r", seq=seq, at=0, from_id="ada", body={"text": "Hi"}) for seq in (1, 2)]
    chat.read_feed = lambda after, wait: Batch(events=events if after == "start" else [], cursor="end")
    chat.messages = Mock(side_effect=Refusal("not_found", "", 404))
    seen, stop = [], Flag()

    def handler(event):
        seen.append((event.text, event.masked))
        return asynchronous("Yes") if event.seq == 1 else stop.set()

    chat.listen(handler, stop=stop)
    assert seen == [("Hi", None), expected]
