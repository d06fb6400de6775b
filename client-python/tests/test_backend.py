"""`Backend` against a real server."""

import time
from dataclasses import replace
from uuid import UUID

import jwt
import pytest

from rookery import Answer, Backend, NewFile, Refusal, Settings, Unread, listener
from servers import PATIENCE, ROOT, running, until


def refusal_of(call, *arguments, **options):
    with pytest.raises(Refusal) as raised:
        call(*arguments, **options)
    return raised.value.code


def messages(chat, room):
    return [event for event in chat.entries(room) if event.type in ("message", "reply")]


@pytest.mark.parametrize("id", [42, UUID(int=7), "zoë/+%@shop.example"])
def test_a_token_signs_in_the_user_that_the_api_knows_by_this_id(server, key, chat, id):
    token = chat.token(id, name="Zoë", picture="https://shop.example/zoe.png", lifetime=60)
    assert jwt.decode(token, jwt.Key.load(key, "HS256"), ["HS256"], audience="rookery")["exp"] <= time.time() + 60
    me = server.sign_in(token)["user"]
    user = chat.get_user(id)
    assert (user.id, user.user_id, user.name, user.picture) == (str(id), me["id"], "Zoë", "https://shop.example/zoe.png")


def test_a_user_is_changed_field_by_field_and_erased_for_good(chat):
    chat.put_user(42, name="Ada", data={"size": 38}, trusted={"plan": "gold"}, disabled=True)
    user = chat.put_user("42", disabled=False)
    assert (user.name, user.data, user.trusted, user.disabled) == ("Ada", {"size": 38}, {"plan": "gold"}, False)
    chat.erase_user(42)
    assert (refusal_of(chat.get_user, 42), refusal_of(chat.put_user, 42)) == ("not_found", "conflict")


def test_messages_come_in_pages_as_they_are_now(chat):
    chat.put_user(42, name="Ada")
    chat.put_room("help", members=[42])
    question = chat.send("help", "Why?", from_=42)
    answer = chat.send("help", "…", reply_to=question)
    aside = chat.send("help", "Aside", reply_to=question, thread=True)
    chat.edit("help", answer, text="Because")
    page = chat.messages("help", limit=1)
    assert [(one.text, one.system, one.from_) for one in page.items] == [("Because", True, None)]
    older = chat.messages("help", before=page.older)
    assert [(one.text, one.from_, one.from_name, one.replies) for one in older.items] == [("Why?", "42", "Ada", 1)]
    assert (older.items, older.older) == (page.quoted, None)
    thread = chat.messages("help", thread=question)
    assert (thread.root, [one.seq for one in thread.items]) == (older.items[0], [aside])


def test_a_room_is_changed_field_by_field_and_deleted_for_good(chat):
    created = chat.put_room("order/17", name="Order 17", topic="Boots", data={"a": 1}, trusted={"paid": True})
    chat.put_room("order/17", archived=True)
    room = chat.get_room("order/17")
    assert (room.id, room.room_id, room.name, room.topic) == ("order/17", created.room_id, "Order 17", "Boots")
    assert (room.data, room.trusted, room.archived) == ({"a": 1}, {"paid": True}, True)
    chat.delete_room("order/17")
    assert refusal_of(chat.put_room, "order/17") == "conflict"


def test_members_are_added_removed_and_banned(chat):
    def roles():
        return {member.user: member.role for member in chat.members("order-17") if member.user}

    chat.put_room("order-17", name="Order 17", members=[1, 2, 3])
    chat.put_member("order-17", 1, role="admin")
    chat.remove_member("order-17", 2)
    chat.ban("order-17", 3)
    assert roles() == {"1": "admin"}
    chat.unban("order-17", 3)
    chat.put_member("order-17", 3)
    assert roles() == {"1": "admin", "3": "member"}


def test_a_list_has_all_its_pages(chat):
    for first in (0, 60):
        chat.put_room("all", name="All", members=range(first, first + 60))
    assert sorted(int(member.user) for member in chat.members("all") if member.user) == list(range(120))


def test_a_message_is_stored_once_and_can_be_edited_and_deleted(chat):
    chat.put_room("order-17", name="Order 17", members=[42, 43])
    paid = chat.send("order-17", "Paid", id="paid", trusted={"paid": True})
    assert chat.send("order-17", "Paid again", id="paid") == paid
    thanks = chat.send("order-17", "Thanks", from_=42, reply_to=paid, thread=True, mentions=[43], data={"stars": 5})
    first, second = messages(chat, "order-17")
    assert (first.text, first.system, first.from_, first.body["trusted"]) == ("Paid", True, None, {"paid": True})
    assert (second.from_, second.target, second.body["thread"], second.body["data"]) == ("42", paid, True, {"stars": 5})

    chat.edit("order-17", paid, text="Refunded", trusted={"paid": False})
    chat.delete_message("order-17", thanks)
    edit, deletion = chat.entries("order-17", after=thanks)
    assert (edit.type, edit.target, edit.text, edit.body["trusted"]) == ("edit", paid, "Refunded", {"paid": False})
    assert (deletion.type, deletion.target) == ("deletion", thanks)


def texts_until(chat, last, after=None):
    """The texts of the feed up to this one, and the cursor after them."""
    texts, deadline = [], time.monotonic() + PATIENCE
    for batch in chat.feed(after, wait=1):
        texts += [event.text for event in batch.events if event.type == "message"]
        if last in texts or time.monotonic() > deadline:
            return texts, batch.cursor


def test_the_feed_continues_after_a_cursor(chat):
    chat.put_room("order-17", name="Order 17")
    chat.send("order-17", "one")
    texts, cursor = texts_until(chat, "one")
    chat.send("order-17", "two")
    assert texts + texts_until(chat, "two", cursor)[0] == ["one", "two"]


def test_two_listeners_answer_once_and_the_next_one_continues_after_them(chat):
    chat.put_room("order-17", name="Order 17", members=[42, "agent"])
    heard = []

    def handler(event):
        if event.type == "message":
            heard.append(event.text)
            return Answer(f"Heard {event.text}", data={"seq": event.seq})

    with running(chat.listen, handler, name="one", wait=1), running(chat.listen, handler, name="two", wait=1):
        until(lambda: chat.get_cursor("one") and chat.get_cursor("two"))
        first = chat.send("order-17", "first", from_=42)
        until(lambda: heard == ["first"] * 2)
        until(lambda: (cursor := chat.get_cursor("one")) and all(event.seq > first for event in chat.read_feed(cursor).events))
    second = chat.send("order-17", "second", from_=42)
    with running(chat.listen, handler, name="one", wait=1):
        until(lambda: len(messages(chat, "order-17")) >= 4)
    assert heard == ["first", "first", "second"]
    answers = [(event.text, event.body["data"]["seq"]) for event in messages(chat, "order-17") if event.system]
    assert answers == [("Heard first", first), ("Heard second", second)]


def test_a_waiting_reply_in_a_thread_arrives_with_its_edit_and_a_deleted_message_masked(chat, monkeypatch):
    chat.put_room("order-17", members=[42])
    root = chat.send("order-17", "Hello", from_=42)
    edited, deleted = chat.send("order-17", "Order 17", from_=42, reply_to=root, thread=True), chat.send("order-17", "Oops", from_=42)
    until(lambda: any(event.seq == deleted for event in chat.read_feed().events))
    events = []

    def handler(event):
        if event.seq == root:
            chat.edit("order-17", edited, text="Order 71")
            chat.delete_message("order-17", deleted)
        events.append(event)

    monkeypatch.setattr(listener, "STALE_AFTER", 0)
    with running(chat.listen, handler, wait=1, start="oldest"):
        until(lambda: any(event.seq == deleted for event in events))
    heard = [(event.text, event.masked, event.body.get("thread")) for event in events if event.seq in (edited, deleted)]
    assert heard == [("Order 71", None, True), ("", "deleted", None)]


def test_an_answer_stays_in_the_thread_of_its_message(chat):
    chat.put_room("order-17", name="Order 17", members=[42])
    root = chat.send("order-17", "Paid")
    chat.send("order-17", "When?", from_=42, reply_to=root, thread=True)
    chat.answer(messages(chat, "order-17")[-1], "Today")
    answer = messages(chat, "order-17")[-1]
    assert (answer.text, answer.target, answer.body["thread"]) == ("Today", root, True)


def test_an_archived_room_does_not_stop_a_listener_but_a_missing_scope_does(server, chat):
    for room in ("closed", "open"):
        chat.put_room(room, name=room, members=[42])
        chat.send(room, "Hello", from_=42)
    chat.put_room("closed", archived=True)
    heard = set()

    def handler(event):
        if event.type == "message":
            heard.add(event.room)
            return "Thanks"

    reader = Backend(server.url, server.create_key(chat.name, "--scopes", "read")["key"])
    with pytest.raises(Refusal, match="scope"), running(reader.listen, handler, name="reader", wait=1, start="oldest") as outcome:
        outcome.result(PATIENCE)
    heard.clear()
    with running(chat.listen, handler, wait=1, start="oldest"):
        until(lambda: len(heard) == 2 and len(messages(chat, "open")) == 2)


def test_an_unread_message_is_counted_and_reported(chat):
    chat.put_settings(unread_after_s=1)
    chat.put_room("order-17", name="Order 17", members=[42])
    seq = chat.send("order-17", "Shipped", mentions=[42])
    events = []
    with running(chat.listen, events.append, wait=1, start="oldest"):
        event = until(lambda: next((event for event in events if event.type == "unread"), None))
    assert (event.user, event.room, event.seq, event.text) == ("42", "order-17", seq, "Shipped")
    until(lambda: chat.unread(42) == [Unread(room="order-17", unread=1, mentions=1)])


def test_files_and_cards_are_sent_changed_and_downloaded(chat):
    chat.put_room("help", members=[42])
    content = bytes(range(256)) * 2000
    chat.send("help", "Broken", from_=42, files=[NewFile("größe & co.bin", content)])
    [question] = messages(chat, "help")
    assert [(file.name, chat.download("help", question.seq, file)) for file in question.files] == [("größe & co.bin", content)]
    seq = chat.answer(question, Answer("Sorry", files=[NewFile("a.txt", b"a")], cards=[{"text": "Open"}]))
    assert messages(chat, "help")[-1].body["cards"] == [{"text": "Open"}]
    chat.edit("help", seq, files=[chat.upload("help", NewFile("b.txt", b"b"))], cards=[{"text": "Refunded"}])
    answer = chat.messages("help").items[-1]
    assert ([file.name for file in answer.files], answer.body["cards"]) == (["b.txt"], [{"text": "Refunded"}])
    assert refusal_of(chat.download, "help", seq, question.files[0]) == "not_found"
    assert refusal_of(chat.upload, "help", NewFile("large.bin", bytes(200_000_000))) == "too_large"
    assert replace(question, body={"files": [1, {"id": "a"}]}).files == []
    with pytest.raises(TypeError, match="streamed"):
        chat.send("help", iter(["a"]), cards=[{"text": "Open"}])
    chat.send("help", iter(["a"]), files=[NewFile("c.txt", b"c")])
    assert [file.name for file in messages(chat, "help")[-1].files] == ["c.txt"]


def test_a_question_stays_unread_after_an_automatic_reply_and_for_a_later_member(chat):
    chat.put_room("item", members=["buyer", "seller"])
    chat.send("item", "Is it available?", from_="buyer")
    chat.send("item", "I am away", from_="seller", mark_read=False)
    chat.put_member("item", "agent", unread=True)
    assert chat.unread("seller") == [Unread(room="item", unread=1, mentions=0)]
    assert chat.unread("agent") == [Unread(room="item", unread=2, mentions=0)]
    assert ([room.id for room in chat.rooms()], {user.id for user in chat.users()}) == (["item"], {"buyer", "seller", "agent"})


def test_settings_change_one_by_one(chat):
    chat.put_settings(read_receipts=True)
    chat.put_settings(unread_after_s=5)
    assert chat.get_settings() == Settings(unread_after_s=5, read_receipts=True)


def test_staff_are_added_and_removed_by_name(server, chat):
    server.request("POST", "/accounts", {"name": "agnes", "password": "correct horse battery"})
    chat.put_room("ticket")
    assert refusal_of(chat.put_staff, "ticket", "agnes") == "not_found"
    server.admin("add-staff", chat.name, "agnes")
    [agnes] = chat.staff()
    chat.put_staff("ticket", agnes.name, unread=True)
    assert [(member.user, member.staff) for member in chat.members("ticket")] == [(None, "agnes")]
    chat.remove_staff("ticket", agnes.user_id)
    assert (chat.members("ticket"), chat.entries("ticket")[-1].staff) == ([], "agnes")


def test_credentials_for_fcm_are_shown_without_their_key(chat):
    private_key = (ROOT / "tests/fakes/fixtures/service-account.pem").read_text()
    stored = chat.put_fcm_credentials({"project_id": "shop", "client_email": "chat@shop.example", "private_key": private_key})
    assert (chat.get_fcm_credentials(), stored.project_id, stored.last_error) == (stored, "shop", None)
    chat.delete_devices(42)
    chat.delete_fcm_credentials()
    assert refusal_of(chat.get_fcm_credentials) == "not_found"
