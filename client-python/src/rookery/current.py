"""Reads the content of an event again, because it may have been edited or removed since the feed returned it."""

from dataclasses import replace
from typing import Protocol

from .errors import Refusal
from .models import CurrentMessage, Event, MessagePage


class ContentReader(Protocol):
    """What this module uses of `Backend`."""

    def entries(self, room: str, *, after: int, limit: int) -> list[Event]: ...
    def messages(self, room: str, *, after: int, limit: int, replies: bool) -> MessagePage: ...


def current_event(reader: ContentReader, event: Event) -> Event:
    """The event with its newest edit, or masked if its content is gone."""
    if not event.body or event.type not in ("message", "reply", "edit", "unread"):
        return event
    now = _read(reader, event)
    if not now or (now.seq, now.at) != (event.seq, event.at):
        return replace(event, body={}, masked="deleted")
    if now.masked:
        return replace(event, body={}, masked=now.masked, from_=None if now.masked == "erased" else event.from_)
    return replace(event, body=now.body) if isinstance(now, CurrentMessage) and now.edited_at else event


def _read(reader: ContentReader, event: Event) -> Event | CurrentMessage | None:
    try:
        # A page of messages has no edits.
        if event.type == "edit":
            return next(iter(reader.entries(event.room, after=event.seq - 1, limit=1)), None)
        return next(iter(reader.messages(event.room, after=event.seq - 1, limit=1, replies=True).items), None)
    except Refusal as refusal:
        if refusal.code not in ("not_a_member", "not_found"):
            raise
        return None
