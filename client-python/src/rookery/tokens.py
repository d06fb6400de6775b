"""Signs the JWTs with which a backend's users sign in."""

import base64
import hmac
import json
import re
import time

from .models import Id
from .transport import given, text_of_id

# Seconds. The server refuses a token that lasts longer.
MAX_LIFETIME = 3600


def backend_of(key: str) -> str:
    """The name of the backend that an API key belongs to."""
    found = re.fullmatch(r"rkk_(\S+)_\S{48}", key)
    if not found:
        raise ValueError("this is not an API key: `rookery admin create-key NAME` prints one, which begins with rkk_")
    return found[1]


def sign(key: str, user: Id, name: str | None, picture: str | None, lifetime: int) -> str:
    if not 0 < lifetime <= MAX_LIFETIME:
        raise ValueError(f"a token can last 1 to {MAX_LIFETIME} seconds")
    expiry = int(time.time() + lifetime)
    claims = given(iss=backend_of(key), aud="rookery", sub=text_of_id(user), exp=expiry, name=name, picture=picture)
    signed = ".".join(_base64(json.dumps(part, separators=(",", ":")).encode()) for part in ({"alg": "HS256", "typ": "JWT"}, claims))
    return f"{signed}.{_base64(hmac.digest(key.encode(), signed.encode(), 'sha256'))}"


def _base64(content: bytes) -> str:
    return base64.urlsafe_b64encode(content).rstrip(b"=").decode()
