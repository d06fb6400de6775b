"""Checks the requests of a backend's webhook and message hook, which are signed as https://www.standardwebhooks.com describes."""

import base64
import hmac
import json
import time
from collections.abc import Iterable
from typing import Any, Protocol

from .errors import InvalidSignature
from .models import Batch, ProposedMessage, parse

# Seconds by which a request's time may differ from this machine's. The server signs each attempt anew.
TOLERANCE = 300


class Headers(Protocol):
    """A dictionary, or the headers of a web framework's request."""

    def items(self) -> Iterable[tuple[str, str]]: ...


def verify_webhook(secret: str, headers: Headers, body: bytes) -> Batch:
    """Returns the events of a request, or raises `InvalidSignature`. `body` must be the bytes as they have arrived."""
    return Batch.from_json(_verified(secret, headers, body))


def verify_message_hook(secret: str, headers: Headers, body: bytes) -> ProposedMessage:
    """Returns the message that a request to the message hook is about. Raises as `verify_webhook` does."""
    return parse(ProposedMessage, _verified(secret, headers, body))


def _verified(secret: str, headers: Headers, body: bytes) -> Any:
    key = base64.b64decode(secret.removeprefix("whsec_"), validate=True)
    if not key:
        raise ValueError("the webhook's secret is empty")
    lowered = {name.lower(): value for name, value in headers.items()}
    id, timestamp, signatures = (lowered.get(f"webhook-{name}", "") for name in ("id", "timestamp", "signature"))
    digest = hmac.digest(key, f"{id}.{timestamp}.".encode(errors="replace") + body, "sha256")
    expected = b"v1," + base64.b64encode(digest)
    if not any(hmac.compare_digest(expected, signature) for signature in signatures.encode(errors="replace").split()):
        raise InvalidSignature("the signature is missing or wrong")
    if abs(time.time() - int(timestamp)) > TOLERANCE:
        raise InvalidSignature("the request is too old, or a clock is wrong")
    return json.loads(body)
