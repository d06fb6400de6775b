"""Sends a message with a file through the generated Python client, and prints both as the server has them."""

import importlib
import io
import pkgutil
import sys

import rookery
from rookery import AuthenticatedClient, Client
from rookery.api.accounts import create_account
from rookery.api.entries import list_entries, send_entry
from rookery.api.files import append_to_upload, create_file_links, create_upload, download_file, get_upload
from rookery.api.rooms import create_room, list_own_rooms
from rookery.models import (
    CreateRoomRequest,
    EntryRequest,
    EntryRequestBody,
    FileLinkRequest,
    MessageFile,
    NewAccount,
    Problem,
    Visibility,
)
from rookery.types import File

# Python compiles a module when it is imported.
for module in pkgutil.walk_packages(rookery.__path__, "rookery."):
    importlib.import_module(module.name)


def data(answer):
    assert not isinstance(answer, Problem), answer
    return answer


url, name, password = sys.argv[1:]
session = data(create_account.sync(client=Client(url), body=NewAccount(name=name, password=password, invite=None)))
client = AuthenticatedClient(url, token=session.access_token)
room = data(create_room.sync(client=client, body=CreateRoomRequest(name="Birds", visibility=Visibility.PUBLIC))).id
assert [one.id for one in data(list_own_rooms.sync(client=client, cursor="")).items] == [room]

content = b"A plan"
begun = create_upload.sync_detailed(room, client=client, tus_resumable="1.0.0", upload_length=len(content), upload_metadata="")
upload = begun.headers["location"].rsplit("/", 1)[1]
data(append_to_upload.sync(upload, client=client, tus_resumable="1.0.0", upload_offset=0, body=File(io.BytesIO(content))))
file = data(get_upload.sync(upload, client=client)).file

body = EntryRequestBody(text="Hello from Python", files=[file], mentions=None)
seq = data(send_entry.sync(room, client=client, body=EntryRequest(kind="message", body=body, writer=""))).seq
print(data(list_entries.sync(room, client=client, after=seq - 1)).entries[0].body.text)

links = data(create_file_links.sync(room, client=client, body=FileLinkRequest(files=[MessageFile(seq=seq, file=file.id)])))
token = links.links[0].url.split("/")[-2]
print(data(download_file.sync(token, "plan", client=client)).payload.read().decode())
