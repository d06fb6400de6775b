"""Requests to the server, with retries and a deadline. Every request that this package makes is idempotent."""

import json
import random
import ssl
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from http.client import HTTPConnection, HTTPException, HTTPResponse, IncompleteRead
from typing import Any
from urllib.parse import quote, urlencode, urlsplit
from uuid import UUID

from .connections import Connections
from .errors import Refusal
from .process import PerProcess

# Web application firewalls refuse requests without one. A test compares the version with that in pyproject.toml.
USER_AGENT = "rookery-python/0.5.0"
# Seconds. A connection that stays silent for this long is given up, so that the deadline leaves time for another one.
SILENCE = 10.0
# Seconds: the longest first wait, in which a server restarts, and the longest of all waits.
BACKOFF_FIRST, BACKOFF_MAX = 0.4, 30.0
# More than any valid request. A proxy may break the connection instead of refusing a large request, which would be repeated in vain.
MAX_REQUEST_BYTES = 256 * 1024
# Seconds by which an upload or a download may take longer than other requests.
TRANSFER = 300.0


def backoff() -> Iterator[float]:
    """Waits in seconds. They are random, so that clients which have failed together return spread out."""
    ceiling = BACKOFF_FIRST
    while True:
        yield random.uniform(0, ceiling)
        ceiling = min(2 * ceiling, BACKOFF_MAX)


def text_of_id(id: object) -> str:
    """An id as the server compares it. Refuses other types, because all callers that pass `None` would share the user "None"."""
    if isinstance(id, bool) or not isinstance(id, str | int | UUID):
        raise TypeError(f"an id must be a str, an int or a UUID, not {type(id).__name__}")
    text = str(id)
    if text in (".", "..") or not 1 <= len(text.encode()) <= 255:
        raise ValueError('an id must have 1 to 255 bytes, and must not be "." or ".."')
    return text


def path(*segments: object) -> str:
    """The path below `/v1` with these segments."""
    return "".join(f"/{quote(text_of_id(segment), safe='')}" for segment in segments)


def given(**fields: object) -> dict[str, Any]:
    """The fields that are not `None`."""
    return {name: value for name, value in fields.items() if value is not None}


class Transport:
    """Threads and forked processes can share it. Never follows a redirect."""

    def __init__(self, server: str, credential: str, timeout: float, ssl_context: ssl.SSLContext | None) -> None:
        url = urlsplit(server)
        if url.scheme not in ("http", "https") or not url.hostname or url.username or url.query or url.fragment:
            raise ValueError("the server must be an http or https URL, such as https://chat.example")
        # `http.client` would put the credential into its error message.
        if not (credential and credential.isascii() and credential.isprintable()) or " " in credential:
            raise ValueError("the key or token is empty, or contains whitespace or other characters that none has")
        tls = (ssl_context or ssl.create_default_context()) if url.scheme == "https" else None
        self._host, self._port = url.hostname, url.port or (443 if tls else 80)
        self._prefix = f"{url.path.rstrip('/')}/v1"
        self._authorization = f"Bearer {credential}"
        self._connections = PerProcess(partial(Connections, self._host, self._port, tls))
        self.timeout = timeout

    def request(
        self,
        method: str,
        path: str,
        body: object = None,
        *,
        query: Mapping[str, object] | None = None,
        wait: float = 0,
        retry: bool = True,
        timeout: float | None = None,
    ) -> Any:
        """Returns the JSON of the response. `wait`: the seconds for which the server may hold the request, beyond the deadline."""
        content = None if body is None else encode(body)
        deadline = time.monotonic() + (timeout or self.timeout) + wait

        def attempt() -> Any:
            response, received = self._attempt(method, self._target(path, query), content, "application/json", deadline, SILENCE + wait)
            return _decode(response, received)

        return _retry(attempt, deadline) if retry else attempt()

    def transfer(self, path: str, content: bytes | None = None, query: Mapping[str, object] | None = None) -> Any:
        """Posts `content` and returns the JSON of the response. Without `content`, returns the bytes at `path`."""
        deadline, target = time.monotonic() + self.timeout, self._target(path, query)
        # A socket's timeout limits the sending of the whole content.
        method, silence = ("GET", SILENCE) if content is None else ("POST", TRANSFER)

        def attempt() -> Any:
            response, received = self._attempt(method, target, content, "application/octet-stream", deadline + TRANSFER, silence)
            return received if content is None and response.status == 200 else _decode(response, received)

        return _retry(attempt, deadline)

    def _target(self, path: str, query: Mapping[str, object] | None) -> str:
        return self._prefix + path + (f"?{urlencode(query)}" if query else "")

    def _attempt(
        self, method: str, target: str, content: bytes | None, media_type: str, deadline: float, silence: float
    ) -> tuple[HTTPResponse, bytes]:
        headers = {"Authorization": self._authorization, "User-Agent": USER_AGENT}
        if content:
            headers["Content-Type"] = media_type
        request, connections = (method, target, content, headers), self._connections.get()

        def timeout() -> float:
            return max(0.001, min(silence, deadline - time.monotonic()))

        try:
            if connection := connections.reuse(timeout()):
                # The server may have closed it in the meantime.
                with suppress(ConnectionError, ssl.SSLError):
                    return self._exchange(connection, request, deadline)
            return self._exchange(connections.open(timeout()), request, deadline)
        except ssl.SSLCertVerificationError as error:
            raise Refusal("untrusted", f"the certificate of {self._host} is not trusted: {error.verify_message}") from error
        except (OSError, HTTPException) as error:
            raise Refusal("unreachable", f"{self._host}:{self._port} has not responded: {error!r}") from error

    def _exchange(
        self, connection: HTTPConnection, request: tuple[str, str, bytes | None, dict[str, str]], deadline: float
    ) -> tuple[HTTPResponse, bytes]:
        try:
            _send(connection, request)
            with connection.getresponse() as response:
                content = _read(response, deadline)
        except BaseException:
            connection.close()
            # The others probably lead to the same failed server, and each would cost a timeout.
            self._connections.get().clear()
            raise
        self._connections.get().keep(connection)
        return response, content


def _send(connection: HTTPConnection, request: tuple[str, str, bytes | None, dict[str, str]]) -> None:
    if not connection.sock:
        connection.connect()
    # The server refuses a file without reading it to its end, and its response says why.
    with suppress(BrokenPipeError, ConnectionResetError, ssl.SSLEOFError):
        connection.request(*request)


def _retry(attempt: Callable[[], Any], deadline: float) -> Any:
    pauses = backoff()
    while True:
        try:
            return attempt()
        except Refusal as refusal:
            pause = refusal.retry_after or next(pauses)
            if not refusal.is_transient or time.monotonic() + pause >= deadline:
                raise
        time.sleep(pause)


def encode(body: object) -> bytes:
    content = json.dumps(body, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode(errors="replace")
    if len(content) > MAX_REQUEST_BYTES:
        raise Refusal("too_large", f"the request has {len(content)} bytes")
    return content


def _read(response: HTTPResponse, deadline: float) -> bytes:
    """A socket's timeout starts again with each byte, so it does not limit a slow response."""
    content = bytearray()
    while chunk := response.read1():
        content += chunk
        if response.length != 0 and time.monotonic() > deadline:
            raise TimeoutError("the response is too slow")
    if response.length:
        raise IncompleteRead(b"", response.length)
    return bytes(content)


def _decode(response: HTTPResponse, content: bytes) -> Any:
    if response.status == 204:
        return None
    try:
        value = json.loads(content)
    except ValueError:
        value = None
    if isinstance(value, dict) and 200 <= response.status < 300:
        return value
    if isinstance(value, dict) and isinstance(value.get("code"), str):
        retry_after = value.get("retry_after_ms", 0) / 1000 or None
        fields = {problem["field"]: problem["message"] for problem in value.get("fields", [])}
        raise Refusal(value["code"], value.get("detail", ""), response.status, retry_after, fields)
    seconds = response.getheader("Retry-After", "")
    detail = f"the response with HTTP status {response.status} is not Rookery's: check the server's URL and its proxy"
    raise Refusal("other", detail, response.status, float(seconds) if seconds.isdecimal() else None)
