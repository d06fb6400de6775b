"""Requests to a server that fails as the test says."""

import json
import pickle
import socket
import time
from contextlib import contextmanager, suppress
from pathlib import Path
from threading import Event

import pytest

from rookery import Backend, Bot, NewFile, Refusal, transport
from servers import PATIENCE, Exchange, serving

KEY = "rkk_shop_" + "a" * 48


@pytest.fixture(autouse=True)
def short_backoff(monkeypatch):
    monkeypatch.setattr(transport, "BACKOFF_FIRST", 0.001)


@contextmanager
def scripted(*responses, prefix="", timeout=PATIENCE):
    """Yields a client and the requests that have arrived. A response is a function, or the arguments of `respond`."""
    requests = []

    def handle(exchange):
        response = responses[min(len(requests), len(responses) - 1)]
        requests.append(exchange)
        response(exchange) if callable(response) else exchange.respond(*response)

    with serving(handle) as url:
        yield Backend(url + prefix, KEY, timeout=timeout), requests


def test_a_request_names_the_package_and_its_version():
    with scripted((200, {"seq": 7})) as (chat, requests):
        chat.send("order-17", "Hello")
    version = requests[0].headers["User-Agent"].removeprefix("rookery-python/")
    assert f'\nversion = "{version}"\n' in (Path(__file__).parents[1] / "pyproject.toml").read_text()


def test_a_message_is_repeated_unchanged_after_each_transient_failure():
    failures = [lambda _: None, (200, '{"se', {"Content-Length": 10}), (502, "<html>"), (500, {"code": "unknown"}), (408,)]
    with scripted(*failures, (200, {"seq": 7})) as (chat, requests):
        assert chat.send("order-17", "Hello") == 7
        assert [(request.path, request.body) for request in requests] == [(requests[0].path, b'{"text":"Hello"}')] * 6
        chat.send("order-17", "Hello")
        assert requests[-1].path != requests[0].path


def test_a_connection_is_reused_until_the_server_closes_it_but_not_by_a_copy_or_a_forked_process(monkeypatch):
    monkeypatch.setattr(Exchange, "protocol_version", "HTTP/1.1")
    # A repetition with backoff would miss the deadline.
    monkeypatch.setattr(transport, "backoff", lambda: iter([PATIENCE]))

    def respond_and_close(exchange):
        exchange.respond(200, {})
        exchange.close_connection = True

    with scripted((204,), (200, {}), respond_and_close, (204,)) as (chat, requests):
        for _ in range(4):
            chat.ban("order-17", 42)
        pickle.loads(pickle.dumps(chat)).ban("order-17", 42)
        monkeypatch.setattr("os.getpid", lambda: 0)
        chat.ban("order-17", 42)
    # The server has one `Exchange` for each connection.
    assert [requests.index(request) for request in requests] == [0, 0, 0, 3, 4, 5]


@pytest.mark.parametrize("no_proxy", ["other.example", "127.0.0.1"])
def test_https_proxy_is_asked_for_a_tunnel_without_the_key_unless_no_proxy_names_the_server(monkeypatch, no_proxy):
    monkeypatch.setattr(transport, "backoff", lambda: iter([PATIENCE]))
    requests = []
    with serving(lambda exchange: requests.append(exchange) or exchange.respond(403)) as proxy, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        server = f"127.0.0.1:{closed.getsockname()[1]}"
        monkeypatch.setenv("https_proxy", proxy.replace("//", "//ada:p%40ss@"))
        monkeypatch.setenv("no_proxy", no_proxy)
        with pytest.raises(Refusal, match="unreachable"):
            Backend(f"https://{server}", KEY).get_user(42)
    seen = [(one.command, one.path, one.headers["Proxy-Authorization"], one.headers["Authorization"]) for one in requests]
    assert seen == ([] if no_proxy == "127.0.0.1" else [("CONNECT", server, "Basic YWRhOnBAc3M=", None)])


def test_a_rate_limit_is_waited_for():
    with scripted((429, {"code": "rate_limited", "retry_after_ms": 100}), (204,)) as (chat, _):
        begun = time.monotonic()
        chat.ban("order-17", 42)
        assert time.monotonic() - begun >= 0.1


@pytest.mark.parametrize("response", [(429, {"code": "rate_limited", "retry_after_ms": 600_000}), (503, "", {"Retry-After": 600})])
def test_a_wait_beyond_the_deadline_is_left_to_the_caller(response):
    with scripted(response) as (chat, requests), pytest.raises(Refusal) as raised:
        chat.get_user(42)
    assert (raised.value.retry_after, len(requests)) == (600, 1)


def test_a_refusal_is_not_repeated_and_names_the_field_also_in_another_process():
    problem = {"code": "invalid", "detail": "some fields are invalid", "fields": [{"field": "name", "message": "is too long"}]}
    with scripted((400, problem)) as (chat, requests), pytest.raises(Refusal) as raised:
        chat.put_user(42)
    copy = pickle.loads(pickle.dumps(raised.value))
    assert (str(copy), copy.status, len(requests)) == ("invalid: some fields are invalid; name: is too long", 400, 1)


@pytest.mark.parametrize("response", [(200, "<html>"), (307, "", {"Location": "/elsewhere"})])
def test_a_foreign_page_is_no_success_and_a_redirect_is_not_followed(response):
    with scripted(response) as (chat, requests), pytest.raises(Refusal, match="check the server's URL"):
        chat.ban("order-17", 42)
    assert len(requests) == 1


@pytest.mark.parametrize("drips", [False, True])
def test_the_deadline_ends_a_silent_or_endless_response(drips):
    over = Event()

    def stall(exchange):
        with suppress(OSError):
            exchange.respond(200, "", {"Content-Length": 1_000_000})
            while not over.wait(0.01):
                exchange.wfile.write(b" " * drips)

    with scripted(stall, timeout=0.2) as (chat, _), pytest.raises(Refusal, match="unreachable"):
        begun = time.monotonic()
        try:
            chat.get_user(42)
        finally:
            over.set()
    assert 0.2 <= time.monotonic() - begun < transport.SILENCE


def test_ids_are_encoded_below_the_path_of_the_server():
    with scripted((200, {"seq": 1}), prefix="/chat/") as (chat, requests):
        chat.send("a/b ü?", "", id=0, from_=0, thread=False, data={})
    assert requests[0].path == "/chat/v1/backend/rooms/a%2Fb%20%C3%BC%3F/messages/0"
    assert json.loads(requests[0].body) == {"text": "", "from": "0", "thread": False, "data": {}}


def test_a_photo_whose_location_stays_is_logged(caplog):
    with scripted((200, {"id": "f", "name": "photo", "type": "image/tiff", "size": 12})) as (chat, _):
        for content in (b"II*\0", b"\0\0\0\x0cftypheic", b"\0\0\0\x0cftypisom", b"\xff\xd8\xff"):
            chat.upload("order-17", NewFile(name="photo", content=content))
    assert caplog.text.count("where it was taken") == 1


def test_a_bot_knows_that_a_message_is_stored_although_the_response_was_lost():
    requests = []

    def handle(exchange):
        if exchange.command == "GET":
            return exchange.respond(200, {})
        requests.append(exchange.body)
        if len(requests) > 1:
            exchange.respond(409, {"code": "stored"})

    with serving(handle) as url:
        assert Bot(url, "rkb_a").send("room", "Hello") is None
    assert requests == [requests[0]] * 2


@pytest.mark.parametrize("id", [None, True, 1.5, b"a", "", ".", "..", "ü" * 128])
def test_what_is_no_id_is_refused_before_a_request(id):
    with scripted((204,)) as (chat, requests):
        for call in (chat.token, chat.erase_user, lambda id: chat.put_room("order-17", members=[id])):
            with pytest.raises((TypeError, ValueError), match="an id must"):
                call(id)
    assert requests == []


def test_one_id_is_no_list_of_members():
    with scripted((204,)) as (chat, _), pytest.raises(TypeError, match="a list of ids"):
        chat.put_room("order-17", members="42")


@pytest.mark.parametrize("server", ["localhost:8080", "ws://localhost", "", "http://ada:secret@localhost"])
def test_a_server_that_is_no_http_url_is_refused(server):
    with pytest.raises(ValueError, match="http or https URL"):
        Backend(server, KEY)


@pytest.mark.parametrize(("client", "credential"), [(Backend, "rkb_secret"), (Backend, f'"{KEY}"'), (Bot, "rkb_secret\n")])
def test_a_malformed_credential_is_refused_without_showing_it(client, credential):
    with pytest.raises(ValueError, match="key") as raised:
        client("http://localhost", credential)
    assert credential.strip() not in str(raised.value)
