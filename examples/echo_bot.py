"""A bot that echoes each message of its rooms exactly once: kill it at any moment, or run several copies."""

import os
import sys

from rookery import Bot, Message


def echo(message: Message) -> str:
    print(f"handling {message.key}")  # may happen twice: give the key to a ticket system as its idempotency key
    return f"Process {os.getpid()} heard: {message.text}"


Bot(sys.argv[1], os.environ["ROOKERY_TOKEN"]).listen(echo)
