"""The events that are read but not handled. Decides which one is next, which ones are outdated, and how far the cursor may move."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial

from .finished import Finished
from .models import Batch, Event, Json
from .transport import backoff, given
from .writing.writer import Writer


@dataclass(eq=False)
class Task:
    """An event through all calls of its handler."""

    event: Event
    batch: int
    after: str | None
    """The cursor before that batch."""
    is_outdated: bool = False
    """The event's content has to be read again."""
    begun_at: float | None = None
    retry_at: float = 0
    pauses: Iterator[float] = field(default_factory=backoff)
    writer: Writer | None = None


class Backlog:
    def __init__(self, progress: Json, concurrency: int) -> None:
        # The cursor after the last batch.
        self.end: str | None = progress.get("cursor")
        # No event begins while this is set.
        self.is_held = False
        self._concurrency, self._batches = concurrency, 0
        self._finished = Finished(progress.get("finished", ()))
        # Oldest first.
        self._unfinished: dict[Task, None] = {}
        # The rooms that count towards the concurrency. One that pauses after a failure does not.
        self.running: set[str] = set()

    def __len__(self) -> int:
        return len(self._unfinished)

    @property
    def progress(self) -> Json:
        """All events before `cursor` are handled, and so are the later ones that `finished` stands for."""
        batch, cursor = next(((task.batch, task.after) for task in self._unfinished), (self._batches, self.end))
        return given(cursor=cursor, finished=self._finished.since(batch) or None)

    def add(self, batch: Batch, is_wanted: Callable[[Event], bool]) -> None:
        """`is_wanted` receives each event, and says whether to handle it."""
        for event in batch.events:
            if event.type in ("edit", "deletion", "erasure"):
                self.outdate(partial(_changes, event))
            if not is_wanted(event):
                continue
            if self._finished.was_finished(event.id):
                self._finished.add(event.id, self._batches)
            else:
                self._unfinished[Task(event, self._batches, self.end)] = None
        self.end = batch.cursor
        self._batches += 1

    def outdate(self, matches: Callable[[Event], bool]) -> None:
        for task in self._unfinished:
            task.is_outdated = task.is_outdated or matches(task.event)

    def take(self, now: float) -> Task | None:
        """The oldest event that may run now."""
        if self.is_held or len(self.running) >= self._concurrency:
            return None
        busy = set(self.running)
        for task in self._unfinished:
            if task.event.room not in busy and task.retry_at <= now:
                self.running.add(task.event.room)
                return task
            busy.add(task.event.room)
        return None

    def finish(self, task: Task) -> None:
        del self._unfinished[task]
        self._finished.add(task.event.id, task.batch)


def _changes(later: Event, event: Event) -> bool:
    """Whether a later event edits, deletes or erases the content of an earlier one."""
    if later.type == "erasure":
        return later.user_id == event.from_id
    return later.room == event.room and (later.target == event.seq or (later.type == "deletion" and later.target == event.target))
