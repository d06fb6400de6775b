"""The API of a product's backend: its users, rooms and messages, and their events."""

import logging
import ssl
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache, partial
from threading import Event as Flag
from typing import Any, Literal, cast
from uuid import uuid4

from . import listener, tokens
from .assistant import Assistant, AssistantHandler
from .handlers import ATTEMPTS, CONCURRENCY, FAILURE_TEXT, Attempts, with_signal
from .listener import MAX_WAIT, Handler
from .models import (
    PRIVATE_EVENTS,
    Answer,
    Batch,
    Event,
    FcmCredentials,
    File,
    Id,
    Json,
    Member,
    MessageHook,
    MessagePage,
    NewFile,
    Role,
    Room,
    Settings,
    StaffMember,
    TextStream,
    Unread,
    User,
    Webhook,
    parse,
)
from .photos import may_have_location
from .process import PerProcess
from .transport import Transport, given, path, text_of_id
from .writing.additions import Additions
from .writing.source import is_text_stream
from .writing.writer import Destination, write_once

log = logging.getLogger("rookery")

# Seconds between two requests with additions to streamed messages.
ADDITIONS_INTERVAL = 0.05


@dataclass(frozen=True)
class _Address(Destination):
    """Where a text goes, whether it is streamed or not."""

    send_whole: Callable[[str], int]


class Backend:
    """The client of an API key. Threads may share it.

    Every call is idempotent. After a broken connection or a busy server, it is repeated for up to `timeout` seconds, and then raises
    `Refusal`. Arguments that are `None` leave the stored value as it is.
    """

    def __init__(self, server: str, key: str, *, timeout: float = 30, ssl_context: ssl.SSLContext | None = None) -> None:
        self.name = tokens.backend_of(key)
        self._key = key
        self._transport = Transport(server, key, timeout, ssl_context)
        self._additions = PerProcess(partial(Additions, self._transport, path("backend", "streams"), ADDITIONS_INTERVAL))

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
        bot: bool | None = None,
    ) -> User:
        """Creates or changes a user. Clients label a `bot`, and it has no `unread` events and no read receipts."""
        change = given(name=name, picture=picture, data=data, trusted=trusted, disabled=disabled, bot=bot)
        return parse(User, self._call("PUT", "users", user, body=change))

    def get_user(self, user: Id) -> User:
        return parse(User, self._call("GET", "users", user))

    def users(self) -> Iterator[User]:
        """All users. Pages are requested as they are needed."""
        return (parse(User, item) for item in self._items("users"))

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
        only_members: bool | None = None,
        data: Json | None = None,
        trusted: Json | None = None,
        archived: bool | None = None,
    ) -> Room:
        """Creates or changes a room. Adds up to 100 `members`, and creates those that are new. `only_members` removes your other users."""
        change = given(
            name=name, topic=topic, members=_ids(members), only_members=only_members, data=data, trusted=trusted, archived=archived
        )
        return parse(Room, self._call("PUT", "rooms", room, body=change))

    def get_room(self, room: Id) -> Room:
        return parse(Room, self._call("GET", "rooms", room))

    def rooms(self) -> Iterator[Room]:
        """All rooms. Pages are requested as they are needed."""
        return (parse(Room, item) for item in self._items("rooms"))

    def delete_room(self, room: Id) -> None:
        """Deletes a room and its messages. The id can't be used again."""
        self._call("DELETE", "rooms", room)

    def members(self, room: Id) -> list[Member]:
        return [parse(Member, item) for item in self._items("rooms", room, "members")]

    def put_member(self, room: Id, user: Id, *, role: Role | None = None, unread: bool | None = None) -> None:
        """With `unread`, the earlier messages are unread for a new member."""
        self._call("PUT", "rooms", room, "members", user, body=given(role=role, unread=unread))

    def remove_member(self, room: Id, user: Id) -> None:
        self._call("DELETE", "rooms", room, "members", user)

    def ban(self, room: Id, user: Id) -> None:
        self._call("PUT", "rooms", room, "bans", user)

    def unban(self, room: Id, user: Id) -> None:
        self._call("DELETE", "rooms", room, "bans", user)

    # Staff

    def staff(self) -> list[StaffMember]:
        """The active accounts that this backend may add to its rooms."""
        return [parse(StaffMember, item) for item in self._items("staff")]

    def put_staff(self, room: Id, staff: str, *, role: Role | None = None, unread: bool | None = None) -> None:
        """Adds a member of the staff to a room, by `name` or `user_id`. With `unread`, the agent is notified of the waiting message."""
        self._call("PUT", "rooms", room, "staff", staff, body=given(role=role, unread=unread))

    def remove_staff(self, room: Id, staff: str) -> None:
        self._call("DELETE", "rooms", room, "staff", staff)

    # Messages

    def send(
        self,
        room: Id,
        text: str | TextStream,
        *,
        id: Id | None = None,
        from_: Id | None = None,
        reply_to: int | None = None,
        thread: bool | None = None,
        mentions: Iterable[Id] | None = None,
        data: Json | None = None,
        trusted: Json | None = None,
        files: Sequence[NewFile | File | str] | None = None,
        cards: Sequence[Json] | None = None,
        mark_read: bool | None = None,
    ) -> int:
        """Sends a message as the system, or as the user `from_`, and returns its `seq`.

        A room stores only the first message with an `id`. Without one, each call sends a new message.

        New `files` are uploaded first; a string is the id of a stored file. Only the system sends `cards`. `mark_read=False` leaves the
        read mark of `from_` where it is.

        Readers see the text of a generator while it grows. The call returns when that text has ended or was stopped, with the `seq` of
        its first message, or 0 for an empty text. If the generator raises, the message ends as `interrupted`, and the call raises.
        """
        if not (isinstance(text, str | None) or is_text_stream(text)):
            raise TypeError(f"the text must be a str or a generator, not {type(text).__name__}: call send(room, text, from_=user)")
        message = Answer(
            text, from_=from_, mentions=_ids(mentions), data=data, trusted=trusted, files=files, cards=cards, mark_read=mark_read
        )
        to = self._destination(room, text_of_id(uuid4() if id is None else id), message, given(reply_to=reply_to, thread=thread))
        return self._deliver(to, text)

    def answer(self, event: Event, answer: str | TextStream | Answer) -> int:
        """Answers an event: a message with a reply, in its thread if it has one. Only the first answer is stored, from any process.

        A generator is streamed as in `send`, and the event's author may stop it.
        """
        if not isinstance(answer, Answer):
            answer = Answer(answer)
        return self._deliver(self._address(event, answer), answer.text)

    def messages(
        self,
        room: Id,
        *,
        before: int | None = None,
        after: int | None = None,
        around: int | None = None,
        thread: int | None = None,
        replies: bool = False,
        limit: int = 50,
    ) -> MessagePage:
        """A page of up to 100 messages as they are now: the newest, or those before, after or around a `seq`.

        `thread` is the `seq` of a thread's first message. With `replies`, a room's page also has the replies that are only in threads.
        """
        query = given(before=before, after=after, around=around, thread=thread, replies="true" if replies else None, limit=limit)
        return MessagePage.from_json(self._call("GET", "rooms", room, "timeline", query=query))

    def entries(self, room: Id, *, after: int = 0, limit: int = 100) -> list[Event]:
        """A page of a room's log, beginning after this `seq`."""
        page = self._call("GET", "rooms", room, "entries", query={"after": after, "limit": limit})
        return [parse(Event, item) for item in page["items"]]

    def edit(
        self,
        room: Id,
        seq: int,
        *,
        text: str | None = None,
        data: Json | None = None,
        trusted: Json | None = None,
        files: Sequence[File | str] | None = None,
        cards: Sequence[Json] | None = None,
    ) -> None:
        """Changes a message. `trusted` can change in the system's messages, and in messages that were sent with it."""
        ids = None if files is None else [_file_id(file) for file in files]
        self._call("PATCH", "rooms", room, "entries", seq, body=given(text=text, data=data, trusted=trusted, files=ids, cards=cards))

    def delete_message(self, room: Id, seq: int) -> None:
        self._call("DELETE", "rooms", room, "entries", seq)

    def upload(self, room: Id, file: NewFile, *, from_: Id | None = None) -> File:
        """Stores a file for a message of the system, or of `from_`. The server deletes it after a day unless a message has it."""
        if not isinstance(file.content, bytes):
            raise TypeError(f"the content of a file must be bytes, not {type(file.content).__name__}")
        if may_have_location(file.content):
            log.warning("a photo for the room %s may show where it was taken: the server can't remove its location", room)
        query = {"name": file.name} | _author(from_)
        return parse(File, self._transport.transfer(path("backend", "rooms", room, "files"), file.content, query))

    def download(self, room: Id, seq: int, file: File | str) -> bytes:
        """The content of one of the `files` of the entry `seq`."""
        return cast(bytes, self._transport.transfer(path("backend", "rooms", room, "entries", seq, "files", _file_id(file))))

    def put_message_hook(
        self, url: str, *, secret: str | None = None, timeout_ms: int | None = None, on_failure: Literal["reject", "accept"] | None = None
    ) -> MessageHook:
        """Lets the server ask this URL before it stores a user's message. Check its requests with `verify_message_hook`."""
        hook = given(url=url, secret=secret, timeout_ms=timeout_ms, on_failure=on_failure)
        return parse(MessageHook, self._call("PUT", "message-hook", body=hook))

    def get_message_hook(self) -> MessageHook:
        return parse(MessageHook, self._call("GET", "message-hook"))

    def delete_message_hook(self) -> None:
        self._call("DELETE", "message-hook")

    # Push notifications

    def put_fcm_credentials(self, service_account: Json) -> FcmCredentials:
        """Lets the server notify your Android and iOS apps. Pass the parsed JSON key file of a Firebase service account."""
        return parse(FcmCredentials, self._call("PUT", "fcm", body={"service_account": service_account}))

    def get_fcm_credentials(self) -> FcmCredentials:
        return parse(FcmCredentials, self._call("GET", "fcm"))

    def delete_fcm_credentials(self) -> None:
        self._call("DELETE", "fcm")

    def delete_devices(self, user: Id) -> None:
        """Unregisters all browsers and apps of a user from push notifications."""
        self._call("DELETE", "users", user, "devices")

    # Events

    def read_feed(self, after: str | None = None, *, wait: int = 0) -> Batch:
        """The events after a cursor, or from the oldest one that is kept. Waits up to `wait` seconds (at most 25) for the first."""
        return Batch.from_json(self._transport.request("GET", path("backend", "feed"), query=given(after=after, wait=wait), wait=wait))

    def feed(self, after: str | None = None, *, wait: int = MAX_WAIT, stop: Flag | None = None) -> Iterator[Batch]:
        """Yields batches of events until `stop` is set, and waits for a server that is unreachable. Store each `cursor` yourself."""
        return listener.batches(self, after, wait, stop or Flag())

    def listen(
        self,
        handler: Handler,
        *,
        name: str = "default",
        wait: int = MAX_WAIT,
        stop: Flag | None = None,
        concurrency: int = CONCURRENCY,
        start: Literal["oldest", "now"] = "now",
        attempts: int = ATTEMPTS,
        failure_text: str = FAILURE_TEXT,
    ) -> None:
        """Calls `handler` for each event, in order for each room, and sends what it returns as the event's answer, until `stop` is set.

        The server stores the cursor under `name`. From the first start on, no event is left out and each gets at most one answer, however
        many copies run and whenever they are killed. The handler may run twice. If it raises, it is called again until it succeeds, and
        later events of that room wait. The system's entries and the backend's answers are not passed to it. Failures go to the logger
        `rookery`. Reports, blocks and erasures reach the handler, but are never answered.

        Args:
            handler: If it requires a second argument, `stopped`, it receives a `threading.Event`. That is set when the text of its
                generator is no longer needed.
            concurrency: How many rooms are handled at once. Above 1, handlers run in other threads.
            start: Where the loop begins if no cursor is stored under `name`: now, or with the oldest event that the server keeps.
            attempts: How often the generator of one answer may raise.
            failure_text: Ends that answer after its last attempt.

        Raises:
            Refusal: The key is wrong, was revoked, or lacks a scope.
        """
        self._listener(name, handler, Attempts(attempts, failure_text)).run(wait, stop or Flag(), concurrency, start)

    def assist(
        self,
        user: Id,
        handler: AssistantHandler,
        *,
        name: str | None = None,
        stop: Flag | None = None,
        concurrency: int = 200,
        attempts: int = ATTEMPTS,
        deadline: float = 120,
        failure_text: str = FAILURE_TEXT,
    ) -> None:
        """Answers the users' messages as `user`, in the rooms that have this member and no staff, until `stop` is set.

        The first start begins from now. An answer stops when its question is deleted or an agent writes. Otherwise, it has the guarantees
        of `listen`. The key needs the scopes `read`, `write` and `rooms`.

        Args:
            handler: Returns the answer's text, a generator or `None`, and may require `stopped` as in `listen`. It is called only in the
                copy of the backend that writes the answer.
            name: The name of the stored cursor. Default: the assistant's id.
            concurrency: How many rooms are answered at once.
            attempts: How often the handler may fail for one question.
            deadline: The seconds for one answer with all its attempts, at most 1,800.
            failure_text: Ends an answer after its last attempt or its deadline.

        Raises:
            Refusal: The key is wrong, was revoked, or lacks a scope.
        """
        assistant = Assistant(text_of_id(user), self, with_signal(handler), deadline)
        loop = self._listener(name or text_of_id(user), assistant, Attempts(attempts, failure_text))
        loop.run(MAX_WAIT, stop or Flag(), concurrency, "now")

    def get_cursor(self, name: str) -> str | None:
        cursor: str | None = self._call("GET", "cursors", name)["cursor"]
        return cursor

    def put_cursor(self, name: str, cursor: str) -> None:
        """Stores a cursor on the server, under one of at most 20 names. It never moves back."""
        self._call("PUT", "cursors", name, body={"cursor": cursor})

    def get_settings(self) -> Settings:
        return parse(Settings, self._call("GET", "settings"))

    def put_settings(self, *, unread_after_s: int | None = None, read_receipts: bool | None = None) -> None:
        """Sets for how long a message stays unread before an `unread` event says so, and whether members see who has read it."""
        self._call("PUT", "settings", body=given(unread_after_s=unread_after_s, read_receipts=read_receipts))

    def put_webhook(self, url: str, *, secret: str | None = None, after: str | None = None) -> Webhook:
        """Lets the server post all events to this URL: from now on, or after a cursor. Check its requests with `verify_webhook`."""
        return parse(Webhook, self._call("PUT", "webhook", body=given(url=url, secret=secret, after=after)))

    def get_webhook(self) -> Webhook:
        return parse(Webhook, self._call("GET", "webhook"))

    def delete_webhook(self) -> None:
        self._call("DELETE", "webhook")

    def _listener(self, name: str, handler: listener.Handler | Assistant, attempts: Attempts) -> listener.Listener:
        progress = listener.StoredProgress(
            lambda: self._call("GET", "cursors", name), lambda body: self._call("PUT", "cursors", name, body=body)
        )
        # With ids of its own, an assistant answers also what another assistant or a handler of `listen` answers.
        prefix = f"answer-{handler.user}" if isinstance(handler, Assistant) else "answer"
        return listener.Listener(self, progress, self._additions.get(), partial(self._address, prefix=prefix), handler, attempts)

    def _address(self, event: Event, answer: Answer, prefix: str = "answer") -> _Address:
        if event.type in PRIVATE_EVENTS:
            raise TypeError(f"an event of the type {event.type} can't be answered")
        in_thread = event.type == "reply" and event.body.get("thread") is True
        reply_to = event.target if in_thread else event.seq if event.type in ("message", "reply") else None
        place = given(reply_to=reply_to, thread=in_thread or None)
        return self._destination(event.room, f"{prefix}-{event.id}", answer, place, event.seq)

    def _destination(self, room: Id, id: str, message: Answer, place: Json, question: int | None = None) -> _Address:
        if is_text_stream(message.text) and message.cards:
            raise TypeError("a streamed message can't have cards")
        fields = place | _author(message.from_) | given(data=message.data, trusted=message.trusted, mark_read=message.mark_read)
        mentions = _ids(message.mentions)

        @cache
        def first() -> Json:
            """Further parts of a long text repeat neither mentions nor files."""
            stored = [self.upload(room, file, from_=message.from_) if isinstance(file, NewFile) else file for file in message.files or []]
            return fields | given(mentions=mentions, files=[_file_id(file) for file in stored] or None)

        def start(part: str, lease: str) -> Any:
            kept = first() if part == id else fields
            return self._call("PUT", "rooms", room, "streams", part, body=kept | given(lease=lease, question=question))

        def send_whole(text: str) -> int:
            body = given(text=text, cards=message.cards) | first()
            return int(self._call("PUT", "rooms", room, "messages", id, body=body)["seq"])

        return _Address(id, start, send_whole)

    def _deliver(self, to: _Address, text: str | TextStream) -> int:
        if is_text_stream(text):
            return write_once(self._additions.get(), to, text, self._transport.timeout) or 0
        return to.send_whole(cast(str, text))

    def _call(self, method: str, *segments: Id, body: Json | None = None, query: Json | None = None) -> Any:
        return self._transport.request(method, path("backend", *segments), body, query=query)

    def _items(self, *segments: Id) -> Iterator[Json]:
        cursor = None
        while True:
            page = self._call("GET", *segments, query=given(cursor=cursor))
            yield from page["items"]
            if not (cursor := page.get("next")):
                return


def _author(from_: Id | None) -> Json:
    return {} if from_ is None else {"from": text_of_id(from_)}


def _file_id(file: File | str) -> str:
    if not isinstance(file, File | str):
        raise TypeError(f"expected a File or its id, not {type(file).__name__}: to upload a file, send NewFile(name, content)")
    return file.id if isinstance(file, File) else file


def _ids(ids: Iterable[Id] | None) -> list[str] | None:
    # Each character of "42" would become a user.
    if isinstance(ids, str | bytes):
        raise TypeError("expected a list of ids, not one id")
    return None if ids is None else [text_of_id(id) for id in ids]
