"""
The undos of a run: which are pending, what the handler may do meanwhile, and when they run. It does nothing until the
handler has declared something. docs/internals/design/undo.md has the rules.
"""

from collections.abc import Container
from typing import Any, Protocol

from ._blame import Causes
from ._branches import Branches
from ._cancellation import Cancellation
from ._closing import CLOSING, Closing
from ._declaration import UNDOS_FORMAT, Declaration, beside, uncommitted, undeclared, undo_name_of
from ._handler import Handler
from ._history import Recorded
from ._open_work import Ordered
from ._operations import Call, End, Operation
from ._refused import lineage
from ._step import Step
from ._stored_errors import description_of, is_rejection
from ._undo_pass import Undoing, UndoPass
from ._values import Mismatch
from ._verdicts import FinalErrors, is_refusal
from ._wire import Blame, Completed, Mark, Record
from .errors import Cancelled, RetryLater

#: In seconds: how soon a task asks again whether its fleet has the format.
_FORMAT_WAIT = 30


class _Journal(Undoing, Protocol):
    cancellation: Cancellation

    @property
    def is_within_loss(self) -> bool: ...
    def diverge(self, what: str, expected: Recorded, instead: Operation | None) -> None: ...
    def withdraw(self, operation: Operation, mark: Mark) -> None: ...


class Undos:
    def __init__(self, journal: _Journal, handler: Handler[Any, Any], branches: Branches, causes: Causes) -> None:
        self._journal = journal
        self._handler = handler
        self._branches = branches
        self._causes = causes
        self._final = FinalErrors(handler.errors)
        #: The operations with `undo` or `commits` since the last commit that has succeeded, oldest first.
        self._declared: dict[Operation, Declaration] = {}
        #: The work whose record has a pending undo, and whose function the handler has yet to give.
        self._unmet = set(journal.history.pending_undos)
        #: The commit that keeps a cancellation from stopping each open operation, and that of the latest outcome.
        self._shields: dict[Operation, Operation] = {}
        self._latest_shield: Operation | None = None
        #: The step that ends `undo_all`, and the effects that were open at its call.
        self._undo_all: tuple[Operation, list[Operation]] | None = None
        self._pass: UndoPass | None = None
        self._detached: list[Operation] = []
        stored = journal.history.parts.get(CLOSING)
        self._closing = None if stored is None else Closing(journal, journal.cancellation, stored)

    @property
    def is_closing(self) -> bool:
        return self._closing is not None

    @property
    def _pending(self) -> list[Operation]:
        """The operations whose undo is due, or may become so."""
        each = self._declared.items()
        return [one for one, its in each if its.role == "undo" and (its.may_have_acted or not one.is_closed)]

    def _open_with(self, role: str) -> list[Operation]:
        return [each for each in self._declared if each.role == role and not each.is_closed]

    # The handler begins an operation.

    def running_pass(self, step: str) -> UndoPass | None:
        """None unless this step is an undo."""
        return self._pass if self._pass is not None and self._pass.is_running(step) else None

    def note_begun(self, operation: Operation) -> None:
        """Call after the cancellation has noted it. Ends the attempt if the code leaves an undo to chance."""
        journal, declared = self._journal, operation.declared
        if self._latest_shield is not None and operation.can_declare:
            self._shield(operation, self._latest_shield)
        if declared is None and not self._declared and not self._unmet:
            return
        recorded = journal.history.recorded.get(operation.name)
        if operation.name in self._unmet and operation.role != "undo":
            return self._report_lost(operation.name)
        self._unmet.discard(operation.name)
        if declared is not None and declared.needs_outcome:
            self._recall(operation, declared, None if recorded is None else recorded.record)
        is_stopped = journal.cancellation.is_pending and operation.is_cancellable
        runs = not is_stopped or (declared is not None and declared.may_have_acted and declared.role == "commits")
        if recorded is None and runs and self._closing is None:
            self._check(operation)
        if declared is None or journal.is_ending:
            return None
        if declared.role == "settles" and not operation.has_end:
            awaited = [each for each in journal.work.open if each.can_declare] if self._declared else []
            self._undo_all = operation, awaited
            # Work that a cancellation has stopped ends only with its delivery, which this must not delay.
            operation.is_cancellable |= bool(awaited)
        elif declared.needs_outcome:
            self._declared[operation] = declared
        is_cancelled = recorded is not None and recorded.record["journal"].get("mark") == "cancelled"
        if declared.role == "commits" and (runs if recorded is None else not is_cancelled):
            for each in (
                operation,
                *(each for each in journal.work.open if each.kind == "step" and each.is_cancellable),
            ):
                self._shield(each, operation)
        return None

    def _recall(self, operation: Operation, declared: Declaration, record: Record | None) -> None:
        journal, attempt = self._journal, self._journal.attempt
        if record is not None:
            entry, declared.record = record["journal"], record
            declared.generation = entry.get("generation")
            if entry.get("undo", "none") != "none":
                declared.may_have_acted = entry["undo"] != "refused"
            elif entry.get("mark") != "cancelled":
                # The code that has written it did not declare the work yet.
                error = Ordered.of(operation, record).error if record["kind"] == "failure" else None
                declared.may_have_acted = error is None or not is_refusal(error, operation.errors)
        elif attempt.generation != attempt.fresh_generation:
            declared.generation = attempt.generation
        if not isinstance(operation, Step) or operation.has_end or self._closing is not None:
            return
        if record is None and journal.is_within_loss and journal.cancellation.follows_lost_attempt:
            # An undo needs no outcome, but a commit does.
            declared.may_have_acted = not operation.tries.is_once
            if declared.role == "commits":
                operation.note_loss(attempt.now())
        declared.may_have_acted |= operation.is_cut_off

    def _check(self, operation: Operation) -> None:
        journal, role = self._journal, operation.role
        what = "undo_all()" if role == "settles" else f"{operation.kind} {operation.name}"
        if role is None and operation.can_declare and not journal.cancellation.is_delivered:
            if pending := self._pending:
                journal.await_correction(undeclared(what, [each.name for each in pending]))
        elif operation.declared is None or role == "none":
            return
        elif mistake := operation.declared.mistake_after(what, self._declared.values()):
            journal.await_correction(mistake)
        elif role != "settles" and journal.attempt.format < UNDOS_FORMAT:
            reason = f"{what} has {role}, and waits until the fleet has ledger format {UNDOS_FORMAT}"
            journal.fail(RetryLater(_FORMAT_WAIT, reason))
        elif self._undo_all is not None and not self._undo_all[0].is_closed and self._declared:
            journal.await_correction(beside(what, "undo_all()"))
        elif (rival := self._rival_of(operation)) is not None:
            journal.await_correction(beside(what, f"{rival.kind} {rival.name}, which has {rival.role}"))
        elif role != "undo" and self._unmet:
            self._report_lost(min(self._unmet))
        elif role == "commits":
            # The code has left the path on which it called `undo_all`.
            undone = (each.name for each in self._pending if undo_name_of(each.name) in journal.history.undos)
            if (name := next(undone, None)) is not None:
                journal.await_correction(f"{what} commits, but {name} has been undone")

    def _rival_of(self, operation: Operation) -> Operation | None:
        """One list of undos serves the whole run, so a commit or `undo_all` would take those of other items."""
        commits = self._open_with("commits")
        if operation.role == "undo":
            return next((each for each in commits if each in self._shields), None)
        rivals = [each for each in self._open_with("undo") if not self._journal.cancellation.concerns(each)]
        if operation.role == "settles":
            # What a failed `gather` or `TaskGroup` has left open belongs to this branch.
            group = self._branches.of(operation.owner).failed_group
            own = set() if group is None else group.branches
            rivals = [
                each
                for each in rivals
                if not each.is_detached and own.isdisjoint(lineage(self._branches.of(each.owner)))
            ]
        return next(iter(rivals + (commits if self._pending else [])), None)

    def _shield(self, operation: Operation, commit: Operation) -> None:
        operation.is_cancellable = False
        self._shields.setdefault(operation, commit)

    def _report_lost(self, name: str) -> None:
        what = f"{name} has run with an undo, which the code no longer gives"
        self._journal.diverge(what, self._journal.history.recorded[name], None)

    def withholds(self, operation: Operation) -> bool:
        """Whether it must not start."""
        if self._closing is not None:
            return self._closing.withholds(operation)
        return self._undo_all is not None and operation is self._undo_all[0]

    def outlasts_branch(self, operation: Operation) -> bool:
        """Whether it goes on although asyncio has cancelled its branch, because the run must learn its outcome."""
        journal, declared = self._journal, operation.declared
        if declared is None or operation.is_closed or journal.is_ending or journal.cancellation.is_delivered:
            return False
        if declared.role == "settles":
            return True
        # The undo of a step is written for an unknown outcome too.
        if not declared.needs_outcome or (declared.role == "undo" and operation.kind == "step"):
            return False
        return declared.may_have_acted or declared.record is not None or operation in journal.work.running

    def detach(self, operation: Operation) -> None:
        operation.is_detached = True
        self._detached.append(operation)

    def withdraw_detached(self) -> None:
        """Call once the handler has got the cancellation, which no branch passes on to these."""
        while self._detached:
            if not (each := self._detached.pop()).is_closed and each.is_cancellable:
                self._journal.withdraw(each, "withdrawn")

    # An operation ends.

    def takes_end(self, operation: Operation, end: End) -> bool:
        """Call before a new end is recorded. Returns True if the handler is not to get it."""
        declared = operation.declared
        if (declared is None and not self._declared) or end.journal.get("mark") == "cancelled":
            return False
        if operation.role == "undoes":
            if end.is_failure and self._pass is not None:
                self._pass.failed(operation, end)
            return end.is_failure
        if operation.kind == "step" and not end.is_failure:
            return False
        kind = "failure" if end.is_failure else operation.kind
        error = Ordered.of(operation, {"name": "", "kind": kind, "value": end.value, "journal": end.journal}).error
        if error is None or (isinstance(error, Mismatch) and not end.is_failure):
            return False
        if isinstance(operation, Step):
            is_final = not operation.tries.is_patient or self._final.includes(error)
        else:
            is_answered = isinstance(operation, Call) or is_rejection(error)
            is_final = not operation.is_exhausted and (is_answered or self._final.includes(error))
            if isinstance(operation, Call):
                is_refused = is_final and operation.role == "commits"
            else:
                is_refused = end.is_failure or (is_final and is_answered and is_refusal(error, operation.errors))
            if declared is not None and is_refused:
                declared.may_have_acted = False
        if declared is not None and declared.role == "commits" and declared.may_have_acted:
            self._fail_in_doubt(operation, error)
            return True
        if (is_final or operation.role == "commits") and self._journal.attempt.format >= UNDOS_FORMAT:
            end.journal["isFinal"] = True
        return False

    def _fail_in_doubt(self, commit: Operation, error: Exception) -> None:
        """No `except` sees it, because that could undo what the commit has made final. A retry continues the commit."""
        what = f"the outcome of {commit.kind} {commit.name}, which commits, is unknown"
        doubt = RuntimeError(f"{what}, so nothing is undone: {description_of(error)}")
        # A parent would take a refusal behind this error for a final one.
        doubt.__cause__ = None if self._final.includes(error) else error
        blame: Blame = {"step": commit.name, "isExhausted": True}
        if self._journal.attempt.cancellation is not None:
            blame["isCleanup"] = True
        self._journal.fail(doubt, blame, is_final=True)

    def takes_delivery(self, ordered: Ordered) -> bool:
        """Call for each outcome. Returns True for that of an undo, which the handler does not get."""
        operation, entry, error = ordered.operation, ordered.record["journal"], ordered.error
        if operation.role == "undoes" and self._pass is not None:
            self._pass.delivered(ordered)
            return True
        self._latest_shield = self._shields.pop(operation, None)
        if error is not None and (self._declared or "isFinal" in entry):
            is_final = "isFinal" in entry or (operation.kind == "step" and self._final.includes(error))
            self._final.note(error, is_final=is_final)
        if operation.role not in ("commits", "settles") or entry.get("mark") == "cancelled":
            return False
        if error is None or entry.get("mark") == "refused":
            if self._pending:
                self._journal.cancellation.is_past_undos = operation.role == "commits"
            self._declared.clear()
            self._pass, self._journal.cancellation.is_in_saga = None, False
        else:
            self._latest_shield = None if self._latest_shield is operation else self._latest_shield
            for each in [each for each, commit in self._shields.items() if commit is operation]:
                del self._shields[each]
                each.is_cancellable = True
        return False

    # The handler or the attempt ends.

    def takes_handler_end(self, end: Completed | Exception) -> bool:
        """Whether the attempt goes on instead, or has ended in another way."""
        journal, cancellation = self._journal, self._journal.cancellation
        if self._closing is not None:
            return True
        if not self._declared and not self._unmet:
            return False
        # The outcome of an open commit decides whether there are undos.
        if self._open_with("commits") or any(each.role == "settles" for each in journal.work.open):
            return True
        is_cancelled = journal.attempt.cancellation is not None
        pending = [each.name for each in self._pending]
        if not isinstance(end, Exception) and not is_cancelled:
            if pending:
                journal.await_correction(uncommitted(pending))
            elif self._unmet:
                self._report_lost(min(self._unmet))
            return journal.is_ending
        error = self._causes.to_report(end) if isinstance(end, Exception) else cancellation.error()
        is_final = self._final.includes(error)
        # The ledger counts a request as pending until its refusal is stored.
        is_counted = isinstance(end, Exception) and any(map(_has_pending_record, self._declared))
        if (
            isinstance(error, RetryLater)
            or not (is_cancelled or is_final)
            or not (pending or self._unmet or is_counted)
        ):
            return False
        blame = cancellation.withheld
        if (step := self._causes.blame_for(error).get("step")) is not None:
            blame["step"] = step
        if is_final and not isinstance(error, Cancelled) and not cancellation.is_delivered:
            blame["isStored"] = True
        self.record_begun()
        self._closing = Closing.begin(journal, cancellation, error, blame)
        return True

    def record_begun(self, discarded: Container[str] = ()) -> bool:
        """Records the steps of which only this attempt knows that they may have acted. Returns whether it has any."""
        journal, has_any = self._journal, False
        for each, declared in self._declared.items():
            # A step with `at_most_once` has a record before it begins.
            if isinstance(each, Step) and not each.tries.is_once:
                if each.name in discarded:
                    declared.record = None
                # Code that has diverged must not add to the history what it has only reached.
                if declared.is_unrecorded and (each.is_running or journal.history.missing is None):
                    each.record_unknown_outcome(journal)
                    has_any = True
        return has_any

    def advance(self) -> None:
        """Call between turns, once the replay has caught up."""
        work = self._journal.work
        if self._closing is not None:
            if self._unmet:
                self._report_lost(min(self._unmet))
            elif self._closing.settle() and self._run_undos():
                self._closing.end(self._handler.errors)
        elif self._undo_all is not None:
            step, awaited = self._undo_all
            if step.is_closed or not self._declared:
                self._undo_all = None
            elif not work.stopping and all(each.is_closed for each in awaited):
                step.is_cancellable = False
                if self._run_undos():
                    self._undo_all = None

    def _run_undos(self) -> bool:
        if self._pass is None:
            due = [each for each, its in self._declared.items() if its.role == "undo" and its.may_have_acted]
            self._pass = UndoPass(self._journal, self._handler, due)
        return self._pass.advance()


def _has_pending_record(operation: Operation) -> bool:
    return operation.record is not None and operation.record["journal"].get("undo") == "pending"
