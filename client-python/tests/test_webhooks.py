"""Signatures of webhooks, and a receiver of a real server's events."""

import base64
import hmac
import time
from urllib.error import HTTPError

import pytest

from rookery import Batch, InvalidSignature, Refusal, verify_message_hook, verify_webhook
from servers import serving, until

SECRET = "whsec_" + base64.b64encode(bytes(range(24))).decode()
BODY = b'{"events": [], "cursor": "7", "of_a_later_version": 1}'


def signed(age=0, key=bytes(range(24))):
    timestamp = int(time.time() - age)
    signature = base64.b64encode(hmac.digest(key, b"msg_1.%d.%s" % (timestamp, BODY), "sha256")).decode()
    return {"Webhook-Id": "msg_1", "Webhook-Timestamp": str(timestamp), "Webhook-Signature": f"v1,b3RoZXI= v1,{signature}"}


def test_one_of_several_signatures_is_enough():
    assert verify_webhook(SECRET, signed(), BODY) == Batch(events=[], cursor="7")


def test_a_forged_changed_or_old_request_is_refused():
    changes = [{"Webhook-Id": "msg_2"}, {"Webhook-Timestamp": "soon"}, {"Webhook-Signature": "v1,ü"}, {"Webhook-Signature": ""}]
    for headers in [{}, signed(key=b"other"), signed(age=600), signed(age=-600), *(signed() | change for change in changes)]:
        with pytest.raises(InvalidSignature):
            verify_webhook(SECRET, headers, BODY)
    with pytest.raises(InvalidSignature):
        verify_webhook(SECRET, signed(), BODY + b" ")


def test_an_empty_secret_accepts_nothing():
    with pytest.raises(ValueError, match="empty"):
        verify_webhook("", signed(key=b""), BODY)


def test_a_receiver_that_fails_gets_the_events_again_and_answers_once(chat):
    chat.put_room("order-17", name="Order 17", members=[42])
    heard = []

    def receive(exchange):
        questions = [event for event in verify_webhook(SECRET, exchange.headers, exchange.body).events if event.text == "Hello"]
        for event in questions:
            chat.answer(event, f"Attempt {len(heard) + 1}")
            heard.append(event.id)
        exchange.respond(500 if questions and len(heard) == 1 else 204)

    with serving(receive) as url:
        chat.put_webhook(url, secret=SECRET)
        seq = chat.send("order-17", "Hello", from_=42)
        until(lambda: len(heard) >= 2)
        webhook = chat.get_webhook()
        chat.delete_webhook()
    assert (webhook.url.rstrip("/"), webhook.secret) == (url, SECRET)
    assert heard[0] == heard[1]
    assert [event.text for event in chat.entries("order-17", after=seq)] == ["Attempt 1"]
    with pytest.raises(Refusal, match="not_found"):
        chat.get_webhook()


def test_a_message_hook_replaces_and_rejects(server, chat):
    room = chat.put_room("item", members=[42]).room_id
    token = server.sign_in(chat.token(42))["access_token"]

    def say(text):
        server.request("POST", f"/rooms/{room}/entries", {"kind": "message", "body": {"text": text}}, token)

    def check(exchange):
        message = verify_message_hook(SECRET, exchange.headers, exchange.body)
        exchange.respond(200, {"action": message.text, "text": f"{message.from_} in {message.room}"})

    with serving(check) as url:
        assert chat.put_message_hook(url, secret=SECRET, timeout_ms=3000, on_failure="accept") == chat.get_message_hook()
        say("replace")
        with pytest.raises(HTTPError, match="403") as raised:
            say("reject")
        raised.value.close()
        chat.delete_message_hook()
        say("reject")
    assert [message.text for message in chat.messages("item").items] == ["42 in item", "reject"]
    with pytest.raises(InvalidSignature):
        verify_message_hook(SECRET, signed(key=b"other"), BODY)
