"""The complete client of docs/build/protocol.md, as it is printed."""

import asyncio
import re
import subprocess
import sys
from contextlib import suppress

import pytest

from servers import PATIENCE, ROOT, Server

CLIENT, PROGRAM = re.findall(r"```python\n(.+?)```", (ROOT / "docs/build/protocol.md").read_text(), re.DOTALL)
printed = {}
exec(CLIENT, printed)


class Person:
    def __init__(self, server, name):
        account = server.request("POST", "/accounts", {"name": name, "password": "correct horse battery"})
        self.server, self.id, self.token = server, account["user"]["id"], account["access_token"]
        self.chat = printed["Chat"](server.url, lambda: self.token, lambda _: None)

    def request(self, method, path, body=None):
        return self.server.request(method, path, body, self.token)

    async def shows(self, key, **fields):
        with suppress(TimeoutError):
            async with asyncio.timeout(PATIENCE):
                while key not in self.chat.items or self._fields(key, fields) != fields:
                    await asyncio.sleep(0.02)
        assert key in self.chat.items
        assert self._fields(key, fields) == fields
        return self.chat.items[key]

    def _fields(self, key, names):
        return {name: self.chat.items[key].get(name) for name in names}


@pytest.fixture
def team(tmp_path):
    server = Server(tmp_path)
    ada, bob, eve = people = [Person(server, name) for name in ("ada", "bob", "eve")]
    room = bob.request("POST", "/rooms", {"name": "Garden", "visibility": "public"})["id"]
    for person in ada, eve:
        person.request("POST", f"/rooms/{room}/join", {})
    yield *people, room
    server.stop()


def run(people, scenario):
    async def connected():
        async with asyncio.timeout(3 * PATIENCE), asyncio.TaskGroup() as tasks:
            connections = [tasks.create_task(person.chat.run()) for person in people]
            await scenario()
            for connection in connections:
                connection.cancel()

    asyncio.run(connected())


def test_lists_and_counts_are_final(team):
    ada, bob, eve, room = team

    async def scenario():
        first = await bob.chat.send(room, {"text": "@ada, look"})
        await ada.shows(f"rooms/{room}", name="Garden", unread=1, mentions=1)
        await ada.shows(f"inbox/{room}/{first}", unread=True)
        ada.request("PUT", f"/me/blocks/{eve.id}")
        await eve.chat.send(room, {"text": "@ada, an insult"})
        own = await ada.chat.send(room, {"text": "Written without the room on the screen"})
        await ada.shows(f"rooms/{room}", head=own, unread=1, mentions=1)
        ada.request("PATCH", f"/rooms/{room}/inbox", {"done": [first]})
        await ada.shows("totals", unread=0, mentions=0)

        reply = await bob.chat.send(room, {"text": "Why?", "thread": True}, "reply", own)
        await ada.shows(f"threads/{room}/{own}", unread=1)
        ada.chat.read(room, reply, thread=own)
        await ada.shows(f"threads/{room}/{own}", unread=0)
        ada.request("PUT", f"/rooms/{room}/draft", {"body": {"text": "So"}})
        await ada.shows(f"drafts/{room}", body={"text": "So"})
        ada.request("PUT", f"/rooms/{room}/notifications", {"level": "nothing"})
        await ada.shows(f"settings/rooms/{room}", level="nothing")

    run([ada, bob, eve], scenario)


def test_messages_are_shown_as_they_are_now(team):
    ada, bob, eve, room = team

    async def scenario():
        ada.chat.open(room)
        erased = asyncio.create_task(eve.chat.run())
        seq, other = [await person.chat.send(room, {"text": "Helo", "colour": "red"}) for person in (bob, eve)]
        key = f"messages/{room}/{seq}"
        await bob.chat.send(room, {"text": "Hello"}, "edit", seq)
        await ada.shows(key, body={"text": "Hello", "colour": "red"})
        reactor = {"user": ada.id, "emoji": "👍", "seq": await ada.chat.send(room, {"emoji": "👍"}, "reaction", seq)}
        await ada.shows(key, reactions=[{"emoji": "👍", "count": 1, "mine": True, "users": [reactor]}])
        bob.request("PATCH", "/me", {"display_name": "Robert"})
        await ada.shows(f"users/{bob.id}", display_name="Robert")
        with pytest.raises(printed["Refused"], match="forbidden"):
            await ada.chat.send(room, {"text": "Not mine"}, "edit", seq)
        with pytest.raises(printed["Refused"], match="too_large"):
            await ada.chat.send(room, {"text": "x" * 70_000})
        await bob.chat.send(room, {}, "deletion", seq)
        await ada.shows(key, body=None, masked="deleted")
        ada.server.admin("erase-user", "eve", "--yes")
        await ada.shows(f"messages/{room}/{other}", body=None, masked="erased")
        with pytest.raises(printed["Refused"]):
            await erased

    run([ada, bob], scenario)


def test_messages_are_stored_once_and_in_order_through_a_killed_server(team):
    ada, bob, _, room = team

    async def scenario():
        ada.chat.open(room, messages=200)
        texts = [str(number) for number in range(150)]
        answers = [bob.chat.send(room, {"text": text}) for text in texts]
        await answers[10]
        bob.server.stop()
        assert not answers[-1].done()
        bob.server.start()
        seqs = await asyncio.gather(*answers)
        await ada.shows(f"rooms/{room}", unread=len(texts))
        await ada.shows(f"messages/{room}/{seqs[-1]}")
        shown = sorted((message["seq"], message["body"]["text"]) for message in ada.chat.under("messages/"))
        assert shown == list(zip(seqs, texts, strict=True))

    run([ada, bob], scenario)


def test_the_program_says_hello(team, tmp_path):
    ada = team[0]
    (tmp_path / "chat.py").write_text(CLIENT)
    (tmp_path / "hello.py").write_text(PROGRAM)
    command = ["timeout", str(PATIENCE), sys.executable, "hello.py", ada.server.url, ada.token]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE, text=True) as program:
        has_line = "Garden 0 {'text': 'Hello'}\n" in program.stdout
        program.terminate()
    assert has_line
