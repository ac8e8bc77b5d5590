"""
The end of a run that is being undone. Its record comes before every undo, and decides how the run ends. A later attempt
runs the handler only to get the undo functions, so no path of its code can go on from work that has been undone.
"""

import math

from ._cancellation import Cancellation
from ._operations import Operation
from ._outbox import Change
from ._step import Step
from ._stored_errors import ErrorClasses, restored_error, stored_error
from ._undo_pass import Undoing
from ._values import Json
from ._wire import Blame, Record
from .errors import Cancelled

#: `CLOSING_RECORD` in `src/domain/workflows/undos.ts`.
CLOSING = "(undoing)"


class Closing:
    def __init__(self, journal: Undoing, cancellation: Cancellation, stored: Json) -> None:
        self._journal = journal
        self._cancellation = cancellation
        self._stored = stored
        #: Only in the attempt whose handler has raised it.
        self._raised: Exception | None = None

    @classmethod
    def begin(cls, journal: Undoing, cancellation: Cancellation, error: Exception, blame: Blame) -> Closing:
        """Records the running steps too, so that a step without a record has certainly not begun."""
        stored = None if isinstance(error, Cancelled) else stored_error(error)
        closing = cls(journal, cancellation, {"error": stored, "blame": blame})
        closing._raised = error
        for each in journal.work.running:
            if isinstance(each, Step):
                each.announce(journal)
        closing._store()
        return closing

    def withholds(self, operation: Operation) -> bool:
        """Whether it is given up. A step gets to the end of its try, and any other effect to its outcome."""
        if operation.role == "undoes":
            return False
        if "isSettled" in self._stored or operation.record is None or not operation.can_declare:
            return True
        return operation.kind == "step" and "isRunning" not in operation.record["value"]

    def settle(self) -> bool:
        """Gives up the waits. Returns whether the work that was under way has ended, so that the undos may begin."""
        journal, work = self._journal, self._journal.work
        if self._cancellation.needs_mail:
            journal.mailbox.fetch()
            return False
        for each in [*work.waiting, *work.postponed]:
            if self.withholds(each) or self._is_cancelled(each):
                work.waiting.pop(each, None)
                work.postponed.pop(each, None)
                if each.kind == "ask":
                    journal.outbox.add_soon(Change(each.stop(journal)))
        if "isSettled" not in self._stored:
            may_start = (not (self.withholds(each) or self._cancellation.prevents(each)) for each in work.held)
            if work.waiting or work.postponed or not work.is_idle or any(may_start):
                return False
            self._stored = self._stored | {"isSettled": True}
            self._store()
        return True

    def end(self, listed: ErrorClasses) -> None:
        """Call when every undo has run."""
        self._store(is_undone=True)
        self._journal.outbox.flush()
        stored = self._stored["error"]
        error = self._raised or (self._cancellation.error() if stored is None else restored_error(stored, listed))
        self._journal.fail(error, self._stored["blame"], is_final=True)

    def _is_cancelled(self, wait: Operation) -> bool:
        """Whether a cancellation that has come meanwhile keeps it from ending."""
        if not self._cancellation.concerns(wait) or wait.keeps_slot or wait.delays_cancellation(self._journal):
            return False
        message = wait.arrival(self._journal.mailbox)
        return self._cancellation.end_time(wait, math.inf if message is None else message["at"]) == math.inf

    def _store(self, *, is_undone: bool = False) -> None:
        record: Record = {"name": CLOSING, "kind": "part", "value": self._stored}
        if is_undone:
            record["journal"] = {"after": 0, "undo": "undone"}
        self._journal.outbox.add_soon(Change({"values": [record]}))
