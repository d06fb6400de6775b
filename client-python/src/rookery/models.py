"""What the server returns. `id`, `user`, `room` and `from_` are your own ids; names that end in `_id` are the server's."""

from collections.abc import AsyncIterable, Iterator, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field, fields
from typing import Any, Literal, TypeAlias
from uuid import UUID

Id: TypeAlias = str | int | UUID
"""Your own id of a user, a room or a message. `42` and `"42"` are the same, and the server returns `"42"`."""

Json: TypeAlias = dict[str, Any]
Role: TypeAlias = Literal["member", "admin"]

TextItem: TypeAlias = str | Mapping[str, str | Json] | None
"""More text, `{"status": "…"}` for what the writer is doing until the next text, or `{"data": {…}}` for the finished message.

Empty items are skipped.
"""
TextStream: TypeAlias = Iterator[TextItem] | AsyncIterable[TextItem]
"""A text that readers see while it grows, usually a generator or an asynchronous generator."""

# Events for the backend alone. An answer to a report would tell the reported user of it.
PRIVATE_EVENTS = ("report", "block", "unblock", "erasure", "unattended")


def parse[Model](model: type[Model], value: Mapping[str, Any]) -> Model:
    """Ignores the fields that later servers add. `null` gives the default."""
    names = (one.name for one in fields(model))  # type: ignore[arg-type]
    return model(**{name: found for name in names if (found := value.get(name.removesuffix("_"))) is not None})


def text_of(body: Json) -> str:
    """Users may send any JSON as a body."""
    text = body.get("text")
    return text if isinstance(text, str) else ""


@dataclass(frozen=True, kw_only=True)
class User:
    id: str
    user_id: str
    name: str = ""
    picture: str | None = None
    data: Json = field(default_factory=dict)
    trusted: Json = field(default_factory=dict)
    disabled: bool = False
    bot: bool = False


@dataclass(frozen=True, kw_only=True)
class Room:
    id: str
    room_id: str
    name: str = ""
    topic: str = ""
    archived: bool = False
    created_at: int
    """Milliseconds since the Unix epoch."""
    data: Json = field(default_factory=dict)
    trusted: Json = field(default_factory=dict)


@dataclass(frozen=True, kw_only=True)
class Member:
    user: str | None = None
    """`None` for an account that is not this backend's."""
    user_id: str
    role: str
    staff: str | None = None
    """The user name of a member of the staff."""
    disabled: bool = False
    """Whether this agent can't work for the backend any more."""
    bot: bool = False


@dataclass(frozen=True, kw_only=True)
class StaffMember:
    """An account of the server that an administrator has allowed this backend to add to its rooms."""

    name: str
    display_name: str
    user_id: str


@dataclass(frozen=True, kw_only=True)
class Settings:
    unread_after_s: int
    read_receipts: bool = False


@dataclass(frozen=True)
class NewFile:
    """A file to upload."""

    name: str
    content: bytes = field(repr=False)


@dataclass(frozen=True, kw_only=True)
class File:
    """A stored file. In a user's message, the user has chosen these values: never use `name` as a path."""

    id: str
    name: str
    type: str
    size: int


def files_of(body: Json) -> list[File]:
    """Leaves out what is not a file, because users may send any JSON as a body."""

    def is_file(value: object) -> bool:
        return isinstance(value, dict) and all(type(value.get(one.name)) is one.type for one in fields(File))

    listed = body.get("files")
    return [parse(File, one) for one in listed if is_file(one)] if isinstance(listed, list) else []


@dataclass(frozen=True, kw_only=True)
class Unread:
    room: str
    unread: int
    mentions: int


@dataclass(frozen=True, kw_only=True)
class Webhook:
    url: str
    secret: str = field(repr=False)
    failures: int = 0
    last_error: str | None = None


@dataclass(frozen=True, kw_only=True)
class MessageHook:
    url: str
    secret: str = field(repr=False)
    timeout_ms: int
    on_failure: str
    last_error: str | None = None
    last_failed_at: int | None = None


@dataclass(frozen=True, kw_only=True)
class FcmCredentials:
    """A backend's credentials for Firebase Cloud Messaging, without the private key."""

    project_id: str
    client_email: str
    created_at: int
    private_key_id: str | None = None
    last_error: str | None = None
    last_failed_at: int | None = None


@dataclass(frozen=True, kw_only=True)
class ProposedMessage:
    """What a user wants to send. It is not stored yet, and may never be."""

    id: str
    """The same in each request for this message."""
    type: str
    """`message`, `reply`, `edit` or `reaction`."""
    room: str
    from_: str
    text: str = ""
    target: int | None = None
    body: Json = field(default_factory=dict)


@dataclass(frozen=True, kw_only=True)
class Event:
    """An entry of a room, the notice that a user has not read a message, or a report, block or erasure."""

    id: str
    """The same whenever this event is delivered. Give it to other systems as an idempotency key."""
    type: str
    """`message`, `reply`, `edit`, `deletion`, `reaction`, `membership`, `room`, `unread`, `report`, `block`, `unblock` or `erasure`.
    Ignore others."""
    room: str
    """Empty for `block`, `unblock` and `erasure`, whose `seq` is 0."""
    seq: int
    at: int
    """Milliseconds since the Unix epoch."""
    from_: str | None = None
    """`None` for the system, and for an account that is not this backend's."""
    from_id: str
    from_staff: str | None = None
    """The author's user name, if the author is staff."""
    system: bool = False
    answer: bool = False
    """The backend has sent this message as an answer, in the name of a user."""
    target: int | None = None
    """The `seq` of the entry that a reply, edit, deletion or reaction refers to."""
    body: Json = field(default_factory=dict)
    masked: str | None = None
    """Why the body is empty: `deleted` or `erased`."""
    user: str | None = None
    """Whose membership has changed, who has not read the message, or who has reported or blocked."""
    staff: str | None = None
    """Instead of `user`, for staff: the user name."""
    other: str | None = None
    """The author of the reported message, or the blocked user."""
    other_staff: str | None = None
    """Instead of `other`, for staff: the user name."""
    reason: str | None = None
    """Why the message was reported."""
    user_id: str | None = None
    """In `erasure`: the user's id on the server. Your own id is erased with them."""

    @property
    def files(self) -> list[File]:
        return files_of(self.body)

    @property
    def text(self) -> str:
        """The text of the body, or an empty string."""
        return text_of(self.body)


@dataclass(frozen=True, kw_only=True)
class Batch:
    """A response of the feed, or a request to the webhook."""

    events: list[Event]
    cursor: str
    """Continues after these events."""
    gap: bool = False
    """Events before these have expired, or the server was restored from a backup."""

    @classmethod
    def from_json(cls, value: Json) -> Batch:
        return parse(cls, {**value, "events": [parse(Event, event) for event in value["events"]]})


@dataclass(frozen=True, kw_only=True)
class CurrentMessage:
    """A message or reply after its edits, reactions and deletion. Fields that `Event` also has mean the same."""

    seq: int
    at: int
    from_: str | None = None
    from_id: str
    from_name: str = ""
    system: bool = False
    target: int | None = None
    body: Json = field(default_factory=dict)
    masked: str | None = None
    edited_at: int | None = None
    reactions: dict[str, int] = field(default_factory=dict)
    """The number of users for each emoji."""
    reactions_truncated: bool = False
    """Older reactions are missing, because those of the page exceed 8 MiB."""
    replies: int = 0
    """The size of its thread."""

    @property
    def files(self) -> list[File]:
        return files_of(self.body)

    @property
    def text(self) -> str:
        """The text of the body, or an empty string."""
        return text_of(self.body)


@dataclass(frozen=True, kw_only=True)
class MessagePage:
    items: list[CurrentMessage]
    """Oldest first."""
    quoted: list[CurrentMessage]
    """The other messages that replies in the page refer to."""
    root: CurrentMessage | None = None
    """In a thread: its first message."""
    head: int
    """The page reflects the room's events up to this `seq`."""
    older: int | None = None
    """`before` of the previous page, if there is one."""
    newer: int | None = None
    """`after` of the next page, if there is one."""

    @classmethod
    def from_json(cls, value: Json) -> MessagePage:
        users = {user["id"]: user for user in value["users"]}

        def message(item: Json) -> CurrentMessage:
            author = users.get(item["from"], {})
            derived = {
                "from": author.get("external_id"),
                "from_id": item["from"],
                "from_name": author.get("display_name"),
                "system": author.get("system"),
                "reactions": {one["emoji"]: one["count"] for one in item.get("reactions", [])},
                "replies": item.get("thread", {}).get("replies"),
            }
            return parse(CurrentMessage, item | derived)

        lists = {name: [message(item) for item in value[name]] for name in ("items", "quoted")}
        return parse(cls, {**value, **lists, "root": message(value["root"]) if "root" in value else None})


@dataclass(frozen=True)
class Answer:
    """An answer with more than a text. The fields are those of `Backend.send`."""

    text: str | TextStream
    _: KW_ONLY
    from_: Id | None = None
    mentions: Sequence[Id] | None = None
    data: Json | None = None
    trusted: Json | None = None
    files: Sequence[NewFile | File | str] | None = None
    cards: Sequence[Json] | None = None
    mark_read: bool | None = None
