"""When `listen` answers, repeats, skips and stores its cursor."""

import asyncio
from threading import Event as Flag

import pytest

from rookery import Batch, Event, Refusal, listener, transport


@pytest.fixture(autouse=True)
def no_backoff(monkeypatch):
    monkeypatch.setattr(transport, "BACKOFF_FIRST", 0)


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

    def get_cursor(self, name):
        return "stored"

    def read_feed(self, after, *, wait):
        self.step("read", after)
        return self._batch

    def answer(self, event, answer):
        self.step("answer", event.id)

    def put_cursor(self, name, cursor):
        self.step("save", cursor)
        self.stop.set()

    def listen(self, handler=None):
        listener.listen(self, handler or (lambda event: self.step("handle", event.id) or "Thanks"), "default", 0, self.stop)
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


def test_a_result_that_is_no_answer_is_ignored():
    assert Source(message("a")).listen(lambda _: 200) == ["read stored", "save end"]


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


def generator(_):
    yield "Thanks"


async def async_generator(_):
    yield "Thanks"


async def exiting(_):
    raise SystemExit


@pytest.mark.parametrize(("handler", "error"), [(generator, TypeError), (async_generator, TypeError), (exiting, SystemExit)])
def test_a_handler_that_cannot_finish_keeps_the_cursor(handler, error):
    source = Source(message("a"))
    with pytest.raises(error):
        source.listen(handler)
    assert source.steps == ["read stored"]
