"""When `listen` answers, repeats, skips and stores its cursor."""

import asyncio
import io
from functools import partial, wraps
from threading import Event as Flag
from unittest.mock import Mock

import pytest

from rookery import Batch, CurrentMessage, Event, Refusal, listener, transport
from rookery.handlers import Attempts, with_signal
from servers import PATIENCE, running, until

# The time of an event that is handled as soon as it is read.
FUTURE = 2**50


@pytest.fixture(autouse=True)
def no_backoff(monkeypatch):
    monkeypatch.setattr(transport, "BACKOFF_FIRST", 0)
    monkeypatch.setattr(listener, "SAVE_INTERVAL", 0.005)


def message(id, **fields):
    return Event(**{"id": id, "type": "message", "room": "order-17", "seq": 1, "at": 0, "from_id": "ada"} | fields)


class Source:
    """A feed of one batch after the stored cursor. `failures` has what each step raises, once."""

    def __init__(self, *events, gap=False, **failures):
        self.steps, self.stop = [], Flag()
        self._batch, self._failures = Batch(events=list(events), cursor="end", gap=gap), failures

    def step(self, name, subject):
        if name in self._failures:
            raise self._failures.pop(name)
        self.steps.append(f"{name} {subject}")

    def read_feed(self, after, *, wait):
        if after == "end":
            return Batch(events=[], cursor="end")
        self.step("read", after)
        return self._batch

    def answer(self, event, answer):
        self.step("answer", event.id)

    def save(self, progress):
        if progress["cursor"] == "end" and not self.stop.is_set():
            self.step("save", "end")
            self.stop.set()

    def listen(self, handler=None):
        handler = handler or (lambda event: self.step("handle", event.id) or "Thanks")
        progress = listener.StoredProgress(lambda: {"cursor": "stored"}, self.save)
        listener.Listener(self, progress, None, None, handler, Attempts()).run(0, self.stop, 1, "now")
        return self.steps


ALL_STEPS = ["read stored", "handle a", "answer a", "handle b", "answer b", "save end"]


def test_failures_change_neither_the_order_nor_the_steps():
    down = Refusal("unreachable", "")
    source = Source(message("a"), message("b"), read=down, handle=KeyError(), answer=Refusal("overloaded", "", 503), save=down)
    assert source.listen() == ALL_STEPS


@pytest.mark.parametrize("error", [Refusal("forbidden", "", 403), Refusal("not_found", "", 404), Refusal("other", "", 413), TypeError()])
def test_an_answer_that_can_never_be_sent_is_logged_and_skipped(error, caplog):
    source = Source(message("a"), message("b"), answer=error)
    assert source.listen() == [step for step in ALL_STEPS if step != "answer a"]
    assert "the answer to the event a is skipped" in caplog.text


@pytest.mark.parametrize("refusal", [Refusal("unauthenticated", "", 401), Refusal("other", "a proxy's page", 404)])
def test_a_refusal_of_every_answer_keeps_the_cursor(refusal):
    source = Source(message("a"), answer=refusal)
    with pytest.raises(Refusal):
        source.listen()
    assert source.steps == ["read stored", "handle a"]


def test_stopping_within_a_batch_keeps_the_cursor():
    source = Source(message("a"), message("b"))
    assert source.listen(lambda _: source.stop.set() or "Thanks") == ["read stored", "answer a"]


@pytest.mark.parametrize("result", [200, ["row"], io.BytesIO(b"a response")])
def test_a_result_that_is_no_answer_is_ignored(result):
    assert Source(message("a")).listen(lambda _: result) == ["read stored", "save end"]


def test_a_gap_is_logged(caplog):
    Source(gap=True).listen()
    assert "events are missing" in caplog.text


@pytest.mark.parametrize("is_in_loop", [False, True])
def test_an_async_handler_is_awaited_and_repeated_on_one_loop(is_in_loop):
    source, loops = Source(message("a"), message("b"), handle=KeyError()), set()

    async def handle(event):
        await asyncio.sleep(0)
        loops.add(asyncio.get_running_loop())
        return source.step("handle", event.id) or "Thanks"

    async def main():
        return source.listen(lambda event: asyncio.sleep(0, handle(event)))

    assert (asyncio.run(main()) if is_in_loop else source.listen(handle)) == ALL_STEPS
    assert [loop.is_closed() for loop in loops] == [True]


@pytest.mark.parametrize("concurrency", [1, 2])
def test_a_handler_that_exits_keeps_the_cursor(concurrency):
    async def exiting(_):
        raise SystemExit

    source = Feed("a1")
    with pytest.raises(SystemExit):
        source.listen(exiting, Flag(), concurrency)
    assert source.saved == "0"


def test_the_own_answers_are_left_out_but_not_that_they_are_unread():
    source = Source(message("a", answer=True), message("b", answer=True, type="unread"))
    assert source.listen() == ["read stored", "handle b", "answer b", "save end"]


def test_only_a_handler_that_requires_the_stop_signal_receives_it():
    def decorated(handler, *added):
        return wraps(handler)(lambda *arguments: handler(*arguments, *added))

    for handler in (lambda event, flag: flag, decorated(lambda event, stopped: stopped)):
        assert with_signal(handler)("event", "signal") == "signal"
    for handler in (lambda event, db="db": db, partial(lambda db, event: db, "db"), decorated(lambda event, db: db, "db")):
        assert with_signal(handler)("event", "signal") == "db"
    assert with_signal(str)("event", "signal") == "event"


class Feed:
    """A batch for each event, whose room is the first letter of its id. A cursor is a number of events."""

    def __init__(self, *ids):
        self._events, self.saved, self.read = [message(id, room=id[0], at=FUTURE) for id in ids], "0", 0
        self.finished = []

    def save(self, progress):
        self.saved, self.finished = progress["cursor"], progress.get("finished", [])

    def read_feed(self, after, *, wait):
        events = self._events[int(after) :][:1]
        self.read = int(after) + len(events)
        if not events:
            Flag().wait(0.01)
        return Batch(events=events, cursor=str(self.read))

    def listen(self, handler, stop, concurrency=2):
        progress = listener.StoredProgress(lambda: {"cursor": self.saved, "finished": self.finished}, self.save)
        listener.Listener(self, progress, None, None, handler, Attempts()).run(0, stop, concurrency, "now")


def test_a_slow_event_holds_up_its_room_and_the_cursor_but_other_rooms_only_when_the_backlog_is_full(monkeypatch, caplog):
    monkeypatch.setattr(listener, "MAX_BACKLOG", 3)
    feed, seen, release = Feed("b1", "a1", "a2", "b2", "a3", "b3"), [], Flag()
    with running(feed.listen, lambda event: seen.append(event.id) or (event.id == "a1" and release.wait(PATIENCE))):
        until(lambda: feed.read >= 5 and len(seen) >= 3 and feed.saved != "0")
        assert (sorted(seen), feed.saved, feed.read) == (["a1", "b1", "b2"], "1", 5)
        release.set()
        until(lambda: feed.saved == "6")
    assert [id for id in seen if id[0] == "a"] == ["a1", "a2", "a3"]
    assert "the feed is paused" in caplog.text


def test_a_failing_handler_is_called_without_a_limit_and_leaves_its_place_to_other_rooms(monkeypatch):
    monkeypatch.setattr(transport, "BACKOFF_FIRST", 0.002)
    monkeypatch.setattr(listener, "CHECK_INTERVAL", 0.002)
    feed, seen = Feed("a1", "a2", "b1"), []

    def handler(event):
        seen.append(event.id)
        if event.id == "a1" and (seen.count("a1") < 5 or "b1" not in seen):
            raise KeyError

    with running(feed.listen, handler, concurrency=1):
        until(lambda: feed.saved == "3")
    assert [id for id in seen if id != "a1"] == ["b1", "a2"]


def test_a_restart_skips_more_than_200_finished_events_although_another_room_fails_but_not_new_ones_with_their_numbers(monkeypatch):
    monkeypatch.setattr(listener, "READ_INTERVAL", 0)
    monkeypatch.setattr(transport, "BACKOFF_FIRST", PATIENCE)
    stuck, *done, restored = [f"{'a' * 32}_1_1", *(f"{'b' * 32}_{seq}_{seq}" for seq in range(1, 301)), f"{'b' * 32}_7_301"]
    first, seen = Feed(stuck, *done), []
    with running(first.listen, lambda event: 1 / (event.id != stuck) and seen.append(event.id)):
        until(lambda: seen == done)
    second, seen = Feed(stuck, *done, restored), []
    second.saved, second.finished = first.saved, first.finished
    with running(second.listen, lambda event: seen.append(event.id)):
        until(lambda: second.saved == "302")
    assert sorted(seen) == [stuck, restored]


def test_an_old_message_has_the_edit_from_a_later_batch_and_only_that_message_is_read_again():
    feed, texts = Feed(), []
    feed._events = [
        message("a", body={"text": "Order 17"}),
        message("b", seq=2, body={"text": "Hello"}),
        message("c", seq=3, type="edit", target=1, body={"text": "Order 71"}),
    ]
    feed.messages = Mock(return_value=Mock(items=[CurrentMessage(seq=1, at=0, from_id="ada", edited_at=1, body={"text": "Order 71"})]))
    with running(feed.listen, lambda event: texts.append(event.text)):
        until(lambda: feed.saved == "3")
    assert (texts, feed.messages.call_count) == (["Order 71", "Hello", "Order 71"], 1)


def test_private_events_run_each_kind_of_handler_and_are_never_answered():
    def generator(event):
        yield source.step("handle", event.id) or "Thanks"

    async def asynchronous(event):
        yield source.step("handle", event.id) or "Thanks"

    types = ["report", "block", "unblock", "erasure"]
    for handler in (None, generator, asynchronous):
        source = Source(*(message(type, type=type, system=True) for type in types))
        assert source.listen(handler) == ["read stored", *(f"handle {type}" for type in types), "save end"]
