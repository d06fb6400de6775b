"""Writes one streamed text, in as many messages as it needs."""

import json
import math
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass
from queue import Empty
from threading import Event as Flag
from uuid import uuid4

from ..errors import Refusal, Stopped
from ..handlers import HandlerFailure, Runner
from ..models import Json, TextStream
from ..process import PerProcess
from .additions import Additions
from .draft import Draft, Role
from .source import InvalidItem, Source

# The most messages for one text, which ends an endless generator. The last one is then stored as `interrupted`.
MAX_PARTS = 20
# Leaves space for the number of a part.
MAX_ID_BYTES = 255 - len(f".{MAX_PARTS}")
# Seconds for which a waiting copy leaves the next part to the writer of the previous one.
HEAD_START = 2.0
# Seconds for which an interruption is repeated. Afterwards, the server interrupts the message by itself.
INTERRUPT_PATIENCE = 5.0
# Seconds between checks of `stop`: a thread can't wait for two things at once.
STOP_CHECK = 0.5

# Asynchronous clients of other services work on only one loop, so all calls of `send` share theirs.
_runner = PerProcess(Runner)


@dataclass(frozen=True)
class Destination:
    """Where a text goes."""

    id: str
    start: Callable[[str, str], Json]
    """Starts the first part or a later one, given its id and a lease."""


def write_once(additions: Additions, to: Destination, text: TextStream, timeout: float) -> int | None:
    """Writes a text that can't be produced again. Returns the `seq` of its first message, or `None` if it is empty."""
    writer = Writer(additions, _runner.get(), Flag(), timeout)
    try:
        writer.write(to, text, Flag(), can_restart=False)
        return writer.seq
    except HandlerFailure as failure:
        error = failure.error
    finally:
        writer.interrupt()
    # Outside the `except` block, so that the error keeps its own context.
    raise error


class Writer:
    """Lasts through all calls of a handler for one question."""

    def __init__(self, additions: Additions, runner: Runner, stop: Flag, patience: float = math.inf) -> None:
        # Of the first part.
        self.seq: int | None = None
        # How often a generator has raised.
        self.failures = 0
        self._additions, self._runner, self._stop, self._patience = additions, runner, stop, patience
        # The texts of the parts that are stored as `continued`.
        self._stored: list[str] = []
        self._held: Draft | None = None
        # The bytes of JSON that the text of that message may have.
        self._capacity = 0

    def write(self, to: Destination, text: TextStream, stopped: Flag, can_restart: bool = True) -> bool:
        """Returns true when the last message has ended, or false if `can_restart` and the text is needed again from its beginning."""
        with closing(Source(text, self._runner, stopped)) as source:
            if len(to.id.encode()) > MAX_ID_BYTES:
                raise ValueError(f"the id of a streamed message has at most {MAX_ID_BYTES} bytes")
            try:
                return self._write_parts(to, self._start(to), source, can_restart)
            except HandlerFailure:
                self.failures += 1
                raise

    def interrupt(self, last_words: str = "") -> bool:
        """Ends the message that a failure has left unfinished, with `last_words` if they fit. Returns false if there is no such message."""
        draft, self._held = self._held, None
        if not draft:
            return False
        ending = f"\n\n{last_words}" if draft.text.strip() else last_words
        if last_words and len(json.dumps(draft.text + ending, ensure_ascii=False).encode()) <= self._capacity:
            draft.append(ending)
        draft.patience = INTERRUPT_PATIENCE
        draft.finish("interrupted")
        with suppress(Refusal, HandlerFailure, InvalidItem):
            self._carry(draft)
        return True

    def _start(self, to: Destination) -> Json:
        """Returns the server's response, and the lease."""
        if self._stop.is_set():
            raise Stopped
        # With a new lease, a handler that has failed before its first word would wait for its own old lease to expire.
        lease = self._held.lease if self._held and not self._held.text else uuid4().hex
        started = self._start_next_part(to, lease) if self._stored else to.start(to.id, lease)
        self._held = None
        return started | {"lease": lease}

    def _start_next_part(self, to: Destination, lease: str) -> Json:
        """Waits for slow mode beyond the timeout of a call, because the rest of the text would be lost."""
        while True:
            try:
                return to.start(f"{to.id}.{len(self._stored) + 1}", lease)
            except Refusal as refusal:
                if refusal.code != "rate_limited" or not refusal.retry_after:
                    raise
                if self._stop.wait(refusal.retry_after):
                    raise Stopped from None

    def _write_parts(self, to: Destination, started: Json, source: Source, can_restart: bool) -> bool:
        draft: Draft | None = None
        while True:
            if started["state"] == "ended":
                is_over = self._follow(started, draft, source)
            elif started["state"] == "held":
                if source.is_started:
                    source.close()
                draft = self._draft(started, "successor" if can_restart or not source.is_closed else "observer")
                is_over = _is_discarded(self._carry(draft))
            else:
                draft = self._held = self._draft(started, "writer")
                self._capacity = started["capacity"]
                if source.is_closed:
                    return not can_restart
                is_over = self._fill(draft, source, started["capacity"])
            if is_over:
                return True
            started = self._start(to)

    def _follow(self, ended: Json, draft: Draft | None, source: Source) -> bool:
        """Moves on to the part after a stored one. Returns true if there is none."""
        self.seq = self.seq or ended.get("seq")
        if ended.get("end") != "continued":
            return True
        self._stored.append(ended.get("text", ""))
        if draft and (draft.end, draft.text) != ("continued", self._stored[-1]):
            if source.is_started:
                source.close()
            self._stop.wait(HEAD_START)
        return False

    def _fill(self, draft: Draft, source: Source, capacity: int) -> bool:
        """Returns whether the text is known to have ended. Otherwise, the next start tells how it continues."""
        source.fill(draft, capacity, self._stored, "continued" if len(self._stored) + 1 < MAX_PARTS else "interrupted")
        outcome = self._carry(draft)
        self._held = None
        if outcome["state"] != "ended" or draft.end != "continued":
            source.close()
        if outcome["state"] != "ended":
            return False
        if draft.end == "interrupted":
            raise Refusal("too_large", f"the text was cut off after {MAX_PARTS} messages")
        if _is_discarded(outcome) and draft.text.strip():
            raise Refusal("not_found", "the message was discarded: its author can't send in this room")
        self.seq = self.seq or outcome.get("seq")
        return _is_discarded(outcome) or (draft.end != "continued" and draft.is_leased)

    def _draft(self, started: Json, role: Role) -> Draft:
        return self._additions.draft(started["stream"], started["lease"], role, self._patience)

    def _carry(self, draft: Draft) -> Json:
        with self._additions.carrying(draft):
            while not self._stop.is_set():
                with suppress(Empty):
                    outcome = draft.outcomes.get(timeout=STOP_CHECK)
                    if isinstance(outcome, BaseException):
                        raise outcome
                    return outcome
            raise Stopped


def _is_discarded(outcome: Json) -> bool:
    """A start would open a discarded message again."""
    return outcome["state"] == "ended" and outcome.get("seq") is None
