"""What the shop of docs/build/embedding.md has before it gets a chat. The cookie `user` stands for a sign-in. shop.ts is the same."""

import time
from types import SimpleNamespace

from flask import Flask, abort, request

app = Flask(__name__)


def current_user():
    id = request.cookies.get("user", type=int) or abort(401)
    return SimpleNamespace(id=id, name=f"User {id}")


def find_order(id):
    return SimpleNamespace(id=id, customer=100 + id, agent=1)


def status_of(room):
    time.sleep(0.06)
    return f"{room} has been shipped"


def notify(user, room):
    print(f"notified {user} of {room}")
