"""`Bot` against a real server."""

import json
import subprocess
import sys
from itertools import count
from unittest.mock import ANY

import pytest

from rookery import Bot, Refusal
from rookery import bot as bots
from servers import PATIENCE, ROOT, running, serving, until

_numbers = count(1)


class Owner:
    """A user with a bot."""

    def __init__(self, server):
        self.url, self._server = server.url, server
        self._access = server.request("POST", "/accounts", {"name": "ada", "password": "correct horse battery"})["access_token"]

    def request(self, method, path, body=None):
        return self._server.request(method, path, body, self._access)

    def create_bot(self):
        id = self.request("POST", "/bots", {"name": f"bot-{next(_numbers)}"})["id"]
        return id, self.request("POST", f"/bots/{id}/tokens", {"scopes": ["read", "write"]})["token"]

    def create_room(self, *bots):
        room = self.request("POST", "/rooms", {"name": f"Room {next(_numbers)}", "visibility": "public"})["id"]
        self.say(room, "before the bot")
        for bot in bots:
            self.request("PUT", f"/bots/{bot}/rooms/{room}")
        return room

    def say(self, room, text, thread=None):
        entry = {"kind": "reply", "target": thread, "body": {"text": text, "thread": True}}
        return self.request("POST", f"/rooms/{room}/entries", entry if thread else {"kind": "message", "body": {"text": text}})["seq"]

    def answers(self, room, bot):
        return [entry for entry in self.request("GET", f"/rooms/{room}/entries")["entries"] if entry["from"] == bot and "target" in entry]

    def wait_until_handled(self, room, token, seq):
        until(lambda: self._server.request("GET", f"/rooms/{room}/position", token=token)["after"] >= seq)


@pytest.fixture(scope="module")
def ada(server):
    return Owner(server)


def test_a_bot_answers_what_users_have_written_since_it_joined_also_in_threads_and_new_rooms(ada):
    (id, token), (other, other_token) = ada.create_bot(), ada.create_bot()
    room = ada.create_room(id, other)
    root = ada.say(room, "one")
    assert Bot(ada.url, other_token).send(room, "from a bot") == root + 1
    with running(Bot(ada.url, token).listen, lambda message: message.text.upper(), interval=0.2):
        ada.wait_until_handled(room, token, ada.say(room, "two", thread=root))
        later = ada.create_room(id)
        ada.wait_until_handled(later, token, ada.say(later, "three"))
    answers = [(entry["target"], entry["body"]) for entry in ada.answers(room, id)]
    assert answers == [(root, {"text": "ONE"}), (root, {"text": "TWO", "thread": True})]
    assert [entry["body"]["text"] for entry in ada.answers(later, id)] == ["THREE"]


def test_an_async_handler_answers(ada):
    async def shout(message):
        return message.text.upper()

    id, token = ada.create_bot()
    room = ada.create_room(id)
    seq = ada.say(room, "one")
    with running(Bot(ada.url, token).listen, shout, interval=0.2):
        ada.wait_until_handled(room, token, seq)
    assert [entry["body"]["text"] for entry in ada.answers(room, id)] == ["ONE"]


def test_a_bot_streams_in_a_thread_while_its_answer_in_another_room_hangs(ada):
    id, token = ada.create_bot()
    bot, slow, room, signals = Bot(ada.url, token), ada.create_room(id), ada.create_room(id), []

    def spell(message, stopped):
        signals.append(stopped)
        yield from message.text
        if message.room == slow:
            stopped.wait(PATIENCE)

    root = bot.send(room, iter(["Ask ", "me"]))
    ada.say(slow, "essay")
    with running(bot.listen, spell, interval=0.2):
        until(lambda: signals)
        ada.wait_until_handled(room, token, ada.say(room, "two", thread=root))
    (answer,) = ada.answers(room, id)
    assert (answer["target"], answer["body"]) == (root, {"text": "two", "thread": True, "streamed": {"id": ANY, "end": "finished"}})
    assert [signal.is_set() for signal in signals] == [True, False]


def test_a_failing_handler_is_given_up_with_the_failure_text_and_a_message_arrives_with_its_edit(ada):
    id, token = ada.create_bot()
    room = ada.create_room(id)
    poison, _, last = (ada.say(room, text) for text in ("poison", "long", "typo"))
    ada.request("POST", f"/rooms/{room}/entries", {"kind": "edit", "target": last, "body": {"text": "after"}})
    heard = []

    def handler(message):
        heard.append(message.text)
        return {"long": "x" * 20_000, "after": "Done"}[message.text]

    with running(Bot(ada.url, token).listen, handler, interval=0.2, attempts=2, failure_text="Sorry"):
        ada.wait_until_handled(room, token, last)
    assert heard == ["poison", "poison", "long", "after"]
    assert [(entry["target"], entry["body"]["text"]) for entry in ada.answers(room, id)] == [(poison, "Sorry"), (last, "Done")]


def test_only_the_first_start_leaves_out_old_messages_and_not_if_it_asks_for_them(ada, monkeypatch):
    monkeypatch.setattr(bots, "RECENT", -PATIENCE)
    (id, token), (asking, asking_token) = ada.create_bot(), ada.create_bot()
    room, heard = ada.create_room(id, asking), []

    def listen_until(room, token, seq, **options):
        with running(Bot(ada.url, token).listen, lambda message: heard.append(message.text), interval=0.2, **options):
            ada.wait_until_handled(room, token, seq)

    old = ada.say(room, "old")
    listen_until(room, token, old)
    assert heard == []
    later = ada.create_room(id)
    listen_until(later, token, ada.say(later, "missed"))
    listen_until(room, asking_token, old, start="oldest")
    assert heard == ["missed", "old"]


def test_a_message_gets_one_answer_from_the_example_and_a_slower_copy(ada):
    id, token = ada.create_bot()
    room = ada.create_room(id)
    seq = ada.say(room, "Hello")
    printed = []

    def slower(message):
        env = {"PYTHONPATH": ROOT / "client-python/src", "ROOKERY_TOKEN": token}
        command = [sys.executable, "-Bu", ROOT / "examples/echo_bot.py", ada.url]
        with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, text=True) as example:
            try:
                until(lambda: ada.answers(room, id))
            finally:
                example.kill()
            printed.append((example.stdout.read(), f"handling {message.key}\n"))
        return "Too late"

    with running(Bot(ada.url, token).listen, slower):
        until(lambda: printed)
    assert printed[0][0] == printed[0][1]
    (answer,) = ada.answers(room, id)
    assert (answer["target"], answer["body"]["text"].split(": ")[1]) == (seq, "Hello")


def test_a_wrong_token_ends_the_bot(server):
    with pytest.raises(Refusal, match="unauthenticated"), running(Bot(server.url, "rkb_wrong").listen, print) as outcome:
        outcome.result(PATIENCE)


def test_a_question_that_is_deleted_behind_a_streamed_answer_is_skipped(ada, monkeypatch):
    monkeypatch.setattr(bots, "CURRENT_FOR", 0)
    id, token = ada.create_bot()
    room = ada.create_room(id)
    first, secret, last = (ada.say(room, text) for text in ("first", "secret", "last"))
    heard = []

    def words(message):
        if message.seq == first:
            ada.request("POST", f"/rooms/{room}/entries", {"kind": "deletion", "target": secret, "body": {}})
        yield "Yes"

    with running(Bot(ada.url, token).listen, lambda message: heard.append(message.seq) or words(message), interval=0.2):
        ada.wait_until_handled(room, token, last)
    assert heard == [first, last]


def test_a_bot_returns_to_the_stored_position_after_a_restore_and_reports_an_encrypted_room(caplog):
    asked = []

    def handle(exchange):
        is_restored = len(asked) > 1
        if exchange.path == "/v1/feed":
            asked.append(json.loads(exchange.body)["after"])
            sealed = [{"seq": seq, "at": seq, "kind": "message", "from": "ada", "body": {"sealed": "x"}} for seq in (4, 5)]
            feed = {"items": [{"room": "r", "entries": sealed}], "after": {"r": 0}, "more": False}
            exchange.respond(200, feed | {"incarnation": 2 if is_restored else 1})
        else:
            exchange.respond(200, {"id": "bot", "after": 3 if is_restored else 9})

    with serving(handle) as url, running(Bot(url, "token").listen, print, interval=0.01, concurrency=1, start="oldest"):
        until(lambda: len(asked) >= 5)
    assert asked[:5] == [{}, {"r": 9}, {"r": 9}, {}, {"r": 5}]
    assert caplog.text.count("are encrypted") == 1


def test_a_bot_whose_check_value_fails_returns_to_the_stored_position_and_dates_the_keys_of_new_messages():
    positions = iter([{"after": 9, "check": 90}, {"after": 3, "check": 30, "dated_keys_from": 100}])
    entries = [{"seq": seq, "at": at, "kind": "message", "from": "ada", "body": {"text": "?"}} for seq, at in ((4, 40), (5, 100))]
    asked, keys = [], []

    def handle(exchange):
        if exchange.path == "/v1/feed":
            asked.append(json.loads(exchange.body))
            feed = {"items": [], "after": {"r": 0}, "more": False, "incarnation": 1}
            if asked[-1]["checks"] == {"r": 90}:
                feed["reset"] = ["r"]
            elif asked[-1]["checks"] == {"r": 30}:
                feed["items"] = [{"room": "r", "entries": entries}]
            exchange.respond(200, feed)
        elif "/messages" in exchange.path:
            exchange.respond(200, {"items": entries})
        else:
            exchange.respond(200, next(positions) if exchange.command == "GET" and "position" in exchange.path else {"id": "bot"})

    options = {"include_bots": True, "interval": 0.01, "start": "oldest"}
    with serving(handle) as url, running(Bot(url, "token").listen, lambda one: keys.append(one.key), **options):
        until(lambda: {"after": {"r": 5}, "checks": {"r": 100}} in asked)
    assert keys == ["bot-r-4", "bot-r-5-100"]


@pytest.mark.parametrize("may_read", [True, False])
def test_a_bot_sends_no_text_to_an_encrypted_room(may_read):
    bodies = []

    def handle(exchange):
        bodies.append(exchange.body)
        if exchange.command == "GET":
            exchange.respond(*((200, {"encrypted": True}) if may_read else (403, {"code": "forbidden"})))
        else:
            exchange.respond(409, {"code": "encrypted" if exchange.command == "POST" else "conflict"})

    with serving(handle) as url:
        for content in ("secret", iter(["secret"])):
            with pytest.raises(Refusal, match="encrypted"):
                Bot(url, "token").send("r", content)
    assert b"secret" not in b"".join(bodies)


def test_a_token_that_may_only_write_sends(ada):
    id, _ = ada.create_bot()
    room, token = ada.create_room(id), ada.request("POST", f"/bots/{id}/tokens", {"scopes": ["write"]})["token"]
    assert ada.say(room, "one") + 1 == Bot(ada.url, token).send(room, "two")
