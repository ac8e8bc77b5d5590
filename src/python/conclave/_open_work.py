"""The operations that a handler has begun, and whose outcomes it has not got, by their state."""

import asyncio
import collections
import contextvars
from collections.abc import Coroutine
from dataclasses import dataclass
from typing import Any

from ._operations import End, Operation
from ._redacted import guarded
from ._wire import Entry, Record


@dataclass(slots=True)
class Ordered:
    """An outcome that has its place in the history, and what the handler gets for it."""

    operation: Operation
    record: Record
    value: Any = None
    error: Exception | None = None
    is_stored: bool = False

    @classmethod
    def of(cls, operation: Operation, record: Record) -> Ordered:
        if record["journal"].get("mark") == "cancelled":
            return cls(operation, record)
        try:
            return cls(operation, record, operation.outcome(record))
        except Exception as error:
            return cls(operation, record, error=guarded(error).with_traceback(None))


class OpenWork:
    """Each open operation is in `open`, and in at most one of the other collections. Dictionaries keep their order."""

    def __init__(self) -> None:
        self.open: dict[Operation, None] = {}
        #: Those that may not start yet.
        self.held: dict[Operation, None] = {}
        #: Children and requests for which the task has no capacity yet, and steps that a draining agent does not begin.
        self.postponed: dict[Operation, None] = {}
        self.waiting: dict[Operation, None] = {}
        #: Those that have begun to wait since `DueWaits` has looked.
        self.new_waits: list[Operation] = []
        self.running: dict[Operation, None] = {}
        self.finished: dict[Operation, End] = {}
        #: Ends that are delivered once they are stored.
        self.ordered: collections.deque[Ordered] = collections.deque()
        #: Cancelled steps whose functions still run, with the fields for the record of a result that may yet come.
        self.stopping: dict[Operation, Entry] = {}
        #: The results of cancelled steps. They are stored, and never delivered.
        self.late: dict[Operation, End] = {}
        #: The asyncio tasks that run the functions of steps.
        self.tries: set[asyncio.Task[None]] = set()
        #: An operation is held for the steps of a failed `gather`, and only this attempt knows for how long.
        self.is_delayed = False
        self._context = contextvars.Context()

    @property
    def is_idle(self) -> bool:
        """Whether all that is open could be left to a later attempt."""
        if self.running or self.stopping or self.finished or self.ordered or self.is_delayed:
            return False
        return not any(each.keeps_slot for each in self.waiting)

    def close(self, operation: Operation) -> None:
        operation.is_closed = True
        for each in (self.open, self.held, self.postponed, self.waiting, self.running, self.finished):
            each.pop(operation, None)

    def wait(self, operation: Operation) -> None:
        self.running.pop(operation, None)
        if not operation.is_closed:
            self.waiting[operation] = None
            self.new_waits.append(operation)

    def finish(self, operation: Operation, end: End | None) -> None:
        self.running.pop(operation, None)
        fields = self.stopping.pop(operation, None)
        if end is None:
            return
        if not operation.is_closed:
            self.finished[operation] = end
        # A replay may run a step with a mark again, so that must not replace the record of `at_most_once`.
        elif fields is not None and not end.is_failure and not (fields and operation.given_up_value):
            end.journal |= fields
            self.late[operation] = end

    def spawn(self, work: Coroutine[Any, Any, None], context: contextvars.Context) -> None:
        task = asyncio.create_task(work, context=context)
        self.tries.add(task)
        task.add_done_callback(self.tries.discard, context=self._context)
