"""Streamed messages of backends and bots. `docs/reference/streaming.md` has the protocol.

In reading order: `writer` (starts, waits and takes over), `source` (reads the generator), `splitter` (ends a full message), `draft` (one
unfinished message) and `additions` (the shared requests).
"""
