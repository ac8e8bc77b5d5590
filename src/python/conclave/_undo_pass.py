"""
Runs undos one at a time, each as a step. The handler does not see them, so they have no place in its history: one that
has a result is skipped. One that has failed is skipped only until the run has failed for it, so a retry runs it again.
"""

import asyncio
from typing import Any, Protocol

from ._declaration import Declaration, Undo, listed, undo_name_of
from ._handler import Handler
from ._history import History
from ._keys import step_key_of
from ._open_work import OpenWork, Ordered
from ._operations import Call, End, Operation, Scheduler
from ._outbox import Change
from ._step import Step
from ._stored_errors import description_of, restored_error
from ._turns import Turns
from ._values import Json, plain
from ._wire import Blame, Entry, Record

_FAILED = "(failed undos)"


class Undoing(Scheduler, Protocol):
    """What undos need of their journal."""

    history: History
    turns: Turns
    work: OpenWork
    position: int

    def fail(self, error: Exception, blame: Blame | None = None, *, is_final: bool = False) -> None: ...


class UndoStep(Step):
    """What an undo returns is not stored."""

    def __init__(self, name: str, handler: Handler[Any, Any], declared: Declaration, undo: Undo[Any]) -> None:
        assert declared.undo is not None
        super().__init__(name, handler, declared.undo, (undo,), plain, handler.tries)
        self._context = declared.context

    def stored(self, result: object) -> None:
        return None


class UndoPass:
    def __init__(self, journal: Undoing, handler: Handler[Any, Any], operations: list[Operation]) -> None:
        """`operations` is in the order of their beginnings."""
        self._journal = journal
        self._handler = handler
        self._due = operations
        self._failed: Json | None = journal.history.parts.get(_FAILED)
        self._current: Step | None = None
        #: The sends and starts of the undos. A later try of an undo gets the same outcome.
        self._inner: dict[str, Operation] = {}

    def advance(self) -> bool:
        """Begins the next undo, or fails the run for those that have failed. Returns True if there is neither."""
        if any(not each.is_closed for each in (self._current, *self._inner.values()) if each is not None):
            return False
        self._inner.clear()
        while self._due:
            if (step := self._undo_of(self._due.pop())) is not None:
                self._current = step
                self._begin(step)
                return False
        if (failed := self._failed) is None:
            return True
        self._store(None)
        self._journal.outbox.flush()
        cause = restored_error(failed["error"])
        error = RuntimeError(f"{listed(failed['names'])} failed: {description_of(cause)}; a retry continues the undos")
        blame: Blame = {"step": failed["names"][0], "isCleanup": True, "isExhausted": True}
        self._journal.fail(error, blame, is_final=True)
        return False

    def is_running(self, step: str) -> bool:
        return self._current is not None and self._current.name == step

    async def perform_inside(self, step: str, operation: Operation) -> Any:
        """A `send` or `start` of this undo."""
        name = operation.name = f"{step}/{operation.name}"
        if (record := self._ended(name)) is not None:
            return operation.outcome(record)
        if name not in self._inner:
            self._inner[name] = operation
            self._begin(operation)
        return await asyncio.shield(self._inner[name].future)

    def failed(self, operation: Operation, end: End) -> None:
        self._journal.work.close(operation)
        self._journal.turns.schedule()
        if self._inner.pop(operation.name, None) is not None:
            operation.future.set_exception(restored_error(end.value["error"]))
        else:
            earlier = self._failed or {"names": [], "error": end.value["error"]}
            self._store(earlier | {"names": [*earlier["names"], operation.name]})

    def delivered(self, ordered: Ordered) -> None:
        self._journal.work.close(ordered.operation)
        ordered.operation.future.set_result(ordered.value)
        self._journal.turns.schedule()

    def _undo_of(self, operation: Operation) -> Step | None:
        attempt, declared, name = self._journal.attempt, operation.declared, undo_name_of(operation.name)
        assert declared is not None
        if self._ended(name) is not None or (self._failed is not None and name in self._failed["names"]):
            return None
        record, id = declared.record, None
        if isinstance(operation, Call):
            if record is None or "outcomes" not in (record["value"] or {}):
                return None
            id = record["value"]["outcomes"][0]["id"]
        generation = attempt.fresh_generation if declared.generation is None else declared.generation
        key = step_key_of(attempt.key_id, attempt.generation, name)
        undo = Undo(key, step_key_of(attempt.key_id, generation, operation.name), _result_in(operation, record), id)
        return UndoStep(name, self._handler, declared, undo)

    def _ended(self, name: str) -> Record | None:
        record = self._journal.history.undos.get(name)
        return record if record is not None and "order" in record["journal"] else None

    def _begin(self, operation: Operation) -> None:
        journal = self._journal
        operation.owner = operation.future = asyncio.get_running_loop().create_future()
        operation.declared, operation.is_cancellable = Declaration("undoes"), False
        operation.after, operation.started_at = journal.position, journal.attempt.now()
        if (record := journal.history.undos.get(operation.name)) is not None:
            operation.recall(record)
            operation.record, operation.started_at = record, record["journal"]["startedAt"]
        journal.work.open[operation] = journal.work.held[operation] = None
        journal.turns.schedule()

    def _store(self, failed: Json | None) -> None:
        self._failed = failed
        self._journal.outbox.add(Change({"values": [{"name": _FAILED, "kind": "part", "value": failed}]}))


def _result_in(operation: Operation, record: Record | None) -> Any:
    """None if it has no result, or one that its type refuses."""
    entry = Entry() if record is None else record["journal"]
    if record is None or "order" not in entry or "mark" in entry:
        return None
    return Ordered.of(operation, record).value
