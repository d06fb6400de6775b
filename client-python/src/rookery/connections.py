"""Opens connections to the server, directly or through a proxy, and keeps them for further requests."""

import logging
import ssl
import time
import weakref
from base64 import b64encode
from http.client import HTTPConnection, HTTPSConnection
from threading import Lock
from urllib.parse import SplitResult, unquote, urlsplit
from urllib.request import getproxies_environment, proxy_bypass

log = logging.getLogger("rookery")

# Unused connections that are kept. Beyond that, the oldest one is closed.
MAX_IDLE = 16
# An older connection is not used again, because a firewall may have dropped it silently.
MAX_IDLE_SECONDS = 30.0


class Connections:
    def __init__(self, host: str, port: int, tls: ssl.SSLContext | None) -> None:
        self._host, self._port, self._tls = host, port, tls
        self._proxy = _proxy_for(f"{host}:{port}") if tls else None
        self._lock = Lock()
        self._idle: list[tuple[HTTPConnection, float]] = []
        weakref.finalize(self, _close_all, self._idle)

    def open(self, timeout: float) -> HTTPConnection:
        if not self._tls:
            return HTTPConnection(self._host, self._port, timeout=timeout)
        if not (proxy := self._proxy):
            return HTTPSConnection(self._host, self._port, timeout=timeout, context=self._tls)
        connection = HTTPSConnection(proxy.hostname or "", proxy.port or 80, timeout=timeout, context=self._tls)
        login = b64encode(unquote(f"{proxy.username}:{proxy.password or ''}").encode()).decode()
        connection.set_tunnel(self._host, self._port, {"Proxy-Authorization": f"Basic {login}"} if proxy.username else {})
        return connection

    def reuse(self, timeout: float) -> HTTPConnection | None:
        with self._lock:
            if not self._idle or time.monotonic() - self._idle[-1][1] > MAX_IDLE_SECONDS:
                _close_all(self._idle)
                return None
            connection, _ = self._idle.pop()
        connection.sock.settimeout(timeout)
        return connection

    def keep(self, connection: HTTPConnection) -> None:
        with self._lock:
            if connection.sock:
                self._idle.append((connection, time.monotonic()))
            if len(self._idle) > MAX_IDLE:
                self._idle.pop(0)[0].close()

    def clear(self) -> None:
        with self._lock:
            _close_all(self._idle)


def _close_all(idle: list[tuple[HTTPConnection, float]]) -> None:
    while idle:
        idle.pop()[0].close()


def _proxy_for(server: str) -> SplitResult | None:
    url = getproxies_environment().get("https")
    if not url or proxy_bypass(server):
        return None
    proxy = urlsplit(url if "://" in url else f"http://{url}")
    if proxy.scheme == "http" and proxy.hostname:
        return proxy
    log.warning("HTTPS_PROXY is ignored, because it is no http URL")
    return None
