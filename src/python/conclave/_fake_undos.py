"""The undos of `FakeContext`. Each runs once, and the error of one reaches the test after the others have run."""

from collections.abc import Awaitable, Callable
from typing import Any, NoReturn

from ._declaration import Undo, beside, uncommitted, undeclared, undo_name_of
from ._handler import Handler
from ._operations import Call, Operation
from ._step import Step
from ._undo_pass import UndoStep
from ._verdicts import FinalErrors, is_refusal


class FakeUndos:
    def __init__(
        self, handler: Handler[Any, Any], run: Callable[[Step], Awaitable[object]], refuse: Callable[[str], NoReturn]
    ) -> None:
        self._handler = handler
        self._run = run
        self._refuse = refuse
        self._final = FinalErrors(handler.errors)
        #: The result of each operation whose undo is due, oldest first.
        self._pending: dict[Operation, Any] = {}
        self._open: set[Operation] = set()
        self._shielded: set[Operation] = set()
        #: The latest outcome is that of a commit, or of an effect that follows one.
        self._is_shielded = False
        #: An undo or a commit has been declared, and no commit has succeeded since.
        self.is_in_saga = False
        #: The name of the undo that is running.
        self.current: str | None = None
        #: The error of a commit whose outcome is unknown, or of an undo. No `except` of the handler hides it.
        self.failure: Exception | None = None

    def note_begun(self, operation: Operation, *, is_cancelled: bool) -> None:
        self.is_in_saga |= operation.role in ("undo", "commits")
        if operation.can_declare and (self._is_shielded or (operation.role == "commits" and not is_cancelled)):
            operation.is_cancellable = False
            self._shielded.add(operation)
        if is_cancelled:
            return
        what = f"{operation.kind} {operation.name}"
        if operation.role is None and operation.can_declare and self._pending:
            self._refuse(undeclared(what, [each.name for each in self._pending]))
        earlier = [each.declared for each in self._pending if each.declared is not None]
        if operation.declared is not None and (mistake := operation.declared.mistake_after(what, earlier)):
            self._refuse(mistake)
        if operation.role == "commits" and (rival := next(iter(self._open), None)) is not None:
            self._refuse(beside(what, f"{rival.kind} {rival.name}, which has undo"))

    async def outcome(self, operation: Operation, work: Callable[[], Awaitable[Any]]) -> Any:
        if operation.role == "settles":
            await self._undo_all()
        if operation.role == "undo":
            self._pending[operation] = None
            self._open.add(operation)
        try:
            result = await work()
        except Exception as error:
            self._failed(operation, error)
            raise
        finally:
            self._open.discard(operation)
        self._is_shielded = operation in self._shielded
        if operation in self._pending:
            self._pending[operation] = result
        elif operation.role in ("commits", "settles"):
            self._pending.clear()
            self.is_in_saga = False
        return result

    def _failed(self, operation: Operation, error: Exception) -> None:
        self._is_shielded = operation in self._shielded and operation.role != "commits"
        is_refused = isinstance(operation, Call) or is_refusal(error, operation.errors)
        if isinstance(operation, Step) and operation.declared is not None:
            is_refused = not operation.declared.may_have_acted
        if is_refused:
            self._pending.pop(operation, None)
        elif operation.role == "commits":
            self.failure = error
            self._refuse(f"the outcome of {operation.kind} {operation.name}, which commits, is unknown")
        if operation.role == "commits" or (isinstance(operation, Step) and not operation.tries.is_patient):
            self._final.note(error, is_final=True)

    async def after_handler(self, error: BaseException | None, *, is_cancelled: bool) -> None:
        if is_cancelled or (error is not None and self._final.includes(error)):
            await self._undo_all()
        elif error is None and self._pending:
            self._refuse(uncommitted([each.name for each in self._pending]))

    async def _undo_all(self) -> None:
        while self._pending:
            operation, result = self._pending.popitem()
            assert operation.declared is not None
            name = self.current = undo_name_of(operation.name)
            id = "CHILD" if isinstance(operation, Call) else None
            undo = Undo(f"TEST/{name}", f"TEST/{operation.name}", result, id)
            try:
                await self._run(UndoStep(name, self._handler, operation.declared, undo))
            except Exception as error:
                self.failure = self.failure or error
        self.current = None
        if self.failure is not None:
            self._refuse("an undo has failed")
