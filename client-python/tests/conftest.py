from itertools import count

import pytest

from rookery import Backend
from servers import Server

_numbers = count(1)


@pytest.fixture(scope="session")
def server(tmp_path_factory):
    server = Server(tmp_path_factory.mktemp("server"))
    yield server
    server.stop()


@pytest.fixture
def key(server):
    """Of a new backend, whose name has the character that separates the parts of a key."""
    return server.create_key(f"my_shop{next(_numbers)}")["key"]


@pytest.fixture
def chat(server, key):
    return Backend(server.url, key)
