"""Backends and bots for the Rookery chat server, over REST and without dependencies.

* `Backend` signs tokens for a product's users, manages their rooms, and receives all their events.
* `verify_webhook` checks a request of a backend's webhook.
* `Bot` answers messages as a member of rooms.

Calls block. In an asynchronous program, run them with `asyncio.to_thread`.
"""

from .backend import Backend
from .bot import Bot, Message
from .errors import InvalidSignature, Refusal
from .models import Answer, Batch, CurrentMessage, Event, Id, Member, MessagePage, Room, TextItem, TextStream, Unread, User, Webhook
from .webhooks import verify_webhook

__all__ = [
    "Answer",
    "Backend",
    "Batch",
    "Bot",
    "CurrentMessage",
    "Event",
    "Id",
    "InvalidSignature",
    "Member",
    "Message",
    "MessagePage",
    "Refusal",
    "Room",
    "TextItem",
    "TextStream",
    "Unread",
    "User",
    "Webhook",
    "verify_webhook",
]
