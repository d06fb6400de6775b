"""A real server in a temporary folder, and HTTP servers that a test controls."""

import json
import os
import re
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Event, Thread
from urllib.request import ProxyHandler, Request, build_opener

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = Path(os.environ.get("ROOKERY_BIN", ROOT / "target/debug/rookery")).resolve()
# Seconds until a test fails. A busy machine is slow.
PATIENCE = 60
WITHOUT_LIMITS = {
    f"ROOKERY__LIMITS__{name}_{kind}": "100000"
    for name in ("USER_SENDS", "REQUESTS_PER_USER", "REQUESTS_PER_ADDRESS")
    for kind in ("PER_SECOND", "BURST")
}


def until(holds: Callable):
    """Waits for a true value, and returns it."""
    deadline = time.monotonic() + PATIENCE
    while not (value := holds()):
        assert time.monotonic() < deadline, "the condition has not become true"
        time.sleep(0.02)
    return value


class Server:
    def __init__(self, folder: Path):
        self._log = folder / "server.log"
        self._env = WITHOUT_LIMITS | {
            "ROOKERY__STORE__FOLDER": str(folder / "data"),
            "ROOKERY__PREVIEWS__ENABLED": "false",
            # The server may not call these.
            "ROOKERY__PUSH__FCM_URL": "https://127.0.0.1:1",
            "ROOKERY__PUSH__FCM_TOKEN_URL": "https://127.0.0.1:1/token",
            "ROOKERY__WEBHOOKS__ALLOWED_NETWORKS": "127.0.0.1/32",
        }
        self.url = "http://127.0.0.1:0"
        self.start()

    def start(self):
        """After `stop`, the server starts on the same port."""
        with self._log.open("w") as log:
            env = self._env | {"ROOKERY__LISTEN__ADDRESS": self.url.removeprefix("http://")}
            self._process = subprocess.Popen([PROGRAM, "serve"], cwd=self._log.parent, env=env, stdout=log)
        self.url = until(self._printed_url)

    def _printed_url(self):
        assert self._process.poll() is None, "the server has exited"
        found = re.search(r"(http://127\.0\.0\.1:\d+)\D", self._log.read_text())
        return found and found[1]

    def stop(self):
        self._process.kill()
        self._process.wait()

    def admin(self, *command: str) -> str:
        return subprocess.run([PROGRAM, "admin", *command], env=self._env, check=True, stdout=subprocess.PIPE, text=True).stdout

    def create_key(self, backend: str, *options: str) -> dict:
        return json.loads(self.admin("create-key", backend, *options))

    def request(self, method: str, path: str, body=None, token: str | None = None):
        """A request as a user's own client makes it."""
        headers = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {token}"} if token else {})
        request = Request(f"{self.url}/v1{path}", None if body is None else json.dumps(body).encode(), headers, method=method)
        with build_opener(ProxyHandler({})).open(request, timeout=PATIENCE) as response:
            return json.loads(response.read() or "null")

    def sign_in(self, token: str) -> dict:
        return self.request("POST", "/sessions/external", {"token": token})


class Exchange(BaseHTTPRequestHandler):
    """A request to a server of `serving`. Without a call of `respond`, its connection breaks."""

    def do_GET(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.handle(self)

    do_CONNECT = do_PUT = do_POST = do_GET

    def respond(self, status: int, body="", headers=()):
        content = (body if isinstance(body, str) else json.dumps(body)).encode()
        self.send_response(status)
        for name, value in ({"Content-Length": len(content)} | dict(headers)).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *_):
        pass


@contextmanager
def serving(handle: Callable[[Exchange], None]) -> Iterator[str]:
    """Yields the URL of a server that passes each request to `handle`."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Exchange) as server:
        server.handle = handle
        Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


@contextmanager
def running(listen: Callable, *arguments, **options):
    """Runs a `listen` in a thread, and raises what it has raised."""
    stop = Event()
    with ThreadPoolExecutor(1) as threads:
        outcome = threads.submit(listen, *arguments, stop=stop, **options)
        try:
            yield outcome
        finally:
            stop.set()
            outcome.result(PATIENCE)
