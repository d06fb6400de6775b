"""The API of a product's backend: its users, rooms and messages, and their events."""

import ssl
from collections.abc import Iterable, Iterator
from threading import Event as Flag
from typing import Any
from uuid import uuid4

from . import listener, tokens
from .listener import MAX_WAIT, Handler
from .models import Answer, Batch, Event, Id, Json, Member, MessagePage, Role, Room, Unread, User, Webhook, parse
from .transport import Transport, given, path, text_of_id


class Backend:
    """The client of an API key. Threads may share it.

    Every call is idempotent. After a broken connection or a busy server, it is repeated for up to `timeout` seconds, and then raises
    `Refusal`. Arguments that are `None` leave the stored value as it is.
    """

    def __init__(self, server: str, key: str, *, timeout: float = 30, ssl_context: ssl.SSLContext | None = None) -> None:
        self.name = tokens.backend_of(key)
        self._key = key
        self._transport = Transport(server, key, timeout, ssl_context)

    def token(self, user: Id, *, name: str | None = None, picture: str | None = None, lifetime: int = 600) -> str:
        """Signs a token with which this user's page signs in, for `lifetime` seconds. Makes no request."""
        return tokens.sign(self._key, user, name, picture, lifetime)

    # Users

    def put_user(
        self,
        user: Id,
        *,
        name: str | None = None,
        picture: str | None = None,
        data: Json | None = None,
        trusted: Json | None = None,
        disabled: bool | None = None,
    ) -> User:
        """Creates or changes a user."""
        change = given(name=name, picture=picture, data=data, trusted=trusted, disabled=disabled)
        return parse(User, self._call("PUT", "users", user, body=change))

    def get_user(self, user: Id) -> User:
        return parse(User, self._call("GET", "users", user))

    def erase_user(self, user: Id) -> None:
        """Erases a user and their messages. The id can't be used again."""
        self._call("DELETE", "users", user)

    def unread(self, user: Id) -> list[Unread]:
        """The rooms in which a user has unread messages."""
        return [parse(Unread, item) for item in self._items("users", user, "unread")]

    # Rooms

    def put_room(
        self,
        room: Id,
        *,
        name: str | None = None,
        topic: str | None = None,
        members: Iterable[Id] | None = None,
        data: Json | None = None,
        trusted: Json | None = None,
        archived: bool | None = None,
    ) -> Room:
        """Creates or changes a room. Adds up to 100 `members`, creates those that are new, and removes nobody."""
        change = given(name=name, topic=topic, members=_ids(members), data=data, trusted=trusted, archived=archived)
        return parse(Room, self._call("PUT", "rooms", room, body=change))

    def get_room(self, room: Id) -> Room:
        return parse(Room, self._call("GET", "rooms", room))

    def delete_room(self, room: Id) -> None:
        """Deletes a room and its messages. The id can't be used again."""
        self._call("DELETE", "rooms", room)

    def members(self, room: Id) -> list[Member]:
        return [parse(Member, item) for item in self._items("rooms", room, "members")]

    def put_member(self, room: Id, user: Id, *, role: Role | None = None) -> None:
        self._call("PUT", "rooms", room, "members", user, body=given(role=role))

    def remove_member(self, room: Id, user: Id) -> None:
        self._call("DELETE", "rooms", room, "members", user)

    def ban(self, room: Id, user: Id) -> None:
        self._call("PUT", "rooms", room, "bans", user)

    def unban(self, room: Id, user: Id) -> None:
        self._call("DELETE", "rooms", room, "bans", user)

    # Messages

    def send(
        self,
        room: Id,
        text: str,
        *,
        id: Id | None = None,
        from_: Id | None = None,
        reply_to: int | None = None,
        thread: bool | None = None,
        mentions: Iterable[Id] | None = None,
        data: Json | None = None,
        trusted: Json | None = None,
    ) -> int:
        """Sends a message as the system, or as the user `from_`, and returns its `seq`.

        A room stores only the first message with an `id`. Without one, each call sends a new message.
        """
        sender = None if from_ is None else text_of_id(from_)
        message = given(text=text, reply_to=reply_to, thread=thread, mentions=_ids(mentions), data=data, trusted=trusted)
        message |= given(**{"from": sender})
        return int(self._call("PUT", "rooms", room, "messages", uuid4() if id is None else id, body=message)["seq"])

    def answer(self, event: Event, answer: str | Answer) -> int:
        """Answers an event: a message with a reply, in its thread if it has one. Only the first answer is stored, from any process."""
        if isinstance(answer, str):
            answer = Answer(answer)
        seq = event.seq if event.type in ("message", "reply") else None
        in_thread = event.type == "reply" and event.body.get("thread") is True
        return self.send(
            event.room,
            answer.text,
            id=f"answer-{event.id}",
            from_=answer.from_,
            reply_to=event.target if in_thread else seq,
            thread=in_thread or None,
            mentions=answer.mentions,
            data=answer.data,
            trusted=answer.trusted,
        )

    def messages(
        self,
        room: Id,
        *,
        before: int | None = None,
        after: int | None = None,
        around: int | None = None,
        thread: int | None = None,
        limit: int = 50,
    ) -> MessagePage:
        """A page of up to 100 messages as they are now: the newest, or those before, after or around a `seq`.

        `thread` is the `seq` of a thread's first message. Servers before 0.3.0 refuse this call as `not_found`.
        """
        query = given(before=before, after=after, around=around, thread=thread, limit=limit)
        return MessagePage.from_json(self._call("GET", "rooms", room, "timeline", query=query))

    def entries(self, room: Id, *, after: int = 0, limit: int = 100) -> list[Event]:
        """A page of a room's log, beginning after this `seq`."""
        page = self._call("GET", "rooms", room, "entries", query={"after": after, "limit": limit})
        return [parse(Event, item) for item in page["items"]]

    def edit(self, room: Id, seq: int, *, text: str | None = None, data: Json | None = None, trusted: Json | None = None) -> None:
        """Changes a message. `trusted` can change only in the system's messages."""
        self._call("PATCH", "rooms", room, "entries", seq, body=given(text=text, data=data, trusted=trusted))

    def delete_message(self, room: Id, seq: int) -> None:
        self._call("DELETE", "rooms", room, "entries", seq)

    # Events

    def read_feed(self, after: str | None = None, *, wait: int = 0) -> Batch:
        """The events after a cursor, or from the oldest one that is kept. Waits up to `wait` seconds (at most 25) for the first."""
        return Batch.from_json(self._transport.request("GET", path("backend", "feed"), query=given(after=after, wait=wait), wait=wait))

    def feed(self, after: str | None = None, *, wait: int = MAX_WAIT, stop: Flag | None = None) -> Iterator[Batch]:
        """Yields batches of events until `stop` is set, and waits for a server that is unreachable. Store each `cursor` yourself."""
        return listener.batches(self, after, wait, stop or Flag())

    def listen(self, handler: Handler, *, name: str = "default", wait: int = MAX_WAIT, stop: Flag | None = None) -> None:
        """Calls `handler` for each event, one at a time, and sends what it returns as the event's answer, until `stop` is set.

        The server stores the cursor under `name`. No event is left out and each gets at most one answer, however many copies run and
        whenever they are killed. The handler may run twice. If it raises, it is called again, and later events wait. The system's
        own entries are not passed to it. Failures go to the logger `rookery`. Stopping takes up to `wait` seconds.

        Raises:
            Refusal: The key is wrong, was revoked, or lacks a scope.
            TypeError: The handler is a generator.
        """
        listener.listen(self, handler, name, wait, stop or Flag())

    def get_cursor(self, name: str) -> str | None:
        cursor: str | None = self._call("GET", "cursors", name)["cursor"]
        return cursor

    def put_cursor(self, name: str, cursor: str) -> None:
        """Stores a cursor on the server, under one of at most 20 names. It never moves back."""
        self._call("PUT", "cursors", name, body={"cursor": cursor})

    def put_settings(self, *, unread_after_s: int) -> None:
        """Sets for how long a message stays unread before an `unread` event says so."""
        self._call("PUT", "settings", body={"unread_after_s": unread_after_s})

    def put_webhook(self, url: str, *, secret: str | None = None, after: str | None = None) -> Webhook:
        """Lets the server post all events to this URL: from now on, or after a cursor. Check its requests with `verify_webhook`."""
        return parse(Webhook, self._call("PUT", "webhook", body=given(url=url, secret=secret, after=after)))

    def get_webhook(self) -> Webhook:
        return parse(Webhook, self._call("GET", "webhook"))

    def delete_webhook(self) -> None:
        self._call("DELETE", "webhook")

    def _call(self, method: str, *segments: Id, body: Json | None = None, query: Json | None = None) -> Any:
        return self._transport.request(method, path("backend", *segments), body, query=query)

    def _items(self, *segments: Id) -> Iterator[Json]:
        cursor = None
        while True:
            page = self._call("GET", *segments, query=given(cursor=cursor))
            yield from page["items"]
            if not (cursor := page.get("next")):
                return


def _ids(ids: Iterable[Id] | None) -> list[str] | None:
    # Each character of "42" would become a user.
    if isinstance(ids, str | bytes):
        raise TypeError("expected a list of ids, not one id")
    return None if ids is None else [text_of_id(id) for id in ids]
