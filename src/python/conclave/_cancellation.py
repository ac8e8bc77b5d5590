"""
The cancellation or expiry of a workflow. It has three stages.

1. It is pending. No ordinary work starts, running steps get some time to finish, and the leader cancels the children.
   The handler still gets the outcomes from before the cancellation, and those of steps, children and requests to
   actors, which its cleanup must know of. If it returns now, the task has completed.
2. Once no step or child is left, it is recorded as the end of one open operation. So a replay meets it at that place.
3. It is delivered as asyncio's own cancellation of the handler, which `gather` and `TaskGroup` pass on. A branch that
   this does not reach is cancelled when it has an operation open. What a branch begins in a block that handles the
   error is its cleanup. Elsewhere, an operation raises the error again, which needs no record.
"""

import asyncio
import contextvars
import math
import sys
from typing import Any

from . import _step
from ._branches import Branches
from ._compensations import Compensations
from ._handler import Handler
from ._history import CANCELLATION, History, Recorded
from ._open_work import OpenWork
from ._operations import Operation, Request, Scheduler
from ._outbox import Change
from ._refused import STEPS_MAX, RefusedSteps, lineage
from ._turns import Turns
from ._wire import Blame
from .errors import Cancelled

#: The operation that a cancellation ends if the handler has none open.
OUTSIDE_OPERATIONS = "(outside steps)"
#: A step that is between two tries gets a last one, if that can begin this soon after the cancellation.
_LAST_TRY_MS = 60_000
#: How long a step whose outcome is unknown keeps its tries.
_OUTCOME_MS = 3_600_000
#: `CLEANUP_MS` in `src/domain/base/workflow-bounds.ts`.
_CLEANUP_MS = 7 * 86_400_000
#: `formatFor.unfinishedRuns` in `src/domain/base/format-table.ts`.
_UNFINISHED_FORMAT = 11


class Cancellation:
    def __init__(
        self,
        journal: Scheduler,
        history: History,
        work: OpenWork,
        turns: Turns,
        branches: Branches,
        handler: Handler[Any, Any],
    ) -> None:
        self.has_cleanup = handler.has_cleanup
        #: The workflow gives `cleanup` a time.
        self.has_own_time = handler.cleanup_ms is not None
        self.compensations = Compensations()
        #: The run has declared an undo or a commit, and no commit has succeeded since. Nothing is taken for a cleanup.
        self.is_in_saga = False
        #: A commit has forgotten undos, so a run that stops at a later wait can be neither whole nor undone.
        self.is_past_undos = False
        #: The effects that have declared nothing, and that have got `Cancelled` in a saga.
        self._withheld: dict[str, None] = {}
        self._refused = RefusedSteps()
        self._cleanup_ms = _CLEANUP_MS if handler.cleanup_ms is None else handler.cleanup_ms
        #: The ledger has this as the part `CANCELLATION`, or gets it before the next outcome.
        self._mark = history.parts.get(CANCELLATION)
        self._journal = journal
        self._attempt = journal.attempt
        self._history = history
        self._work = work
        self._turns = turns
        self._branches = branches
        self._handler_grace: asyncio.TimerHandle | None = None
        self._is_handler_overdue = False

    @property
    def is_delivered(self) -> bool:
        return self._branches.is_cancelled

    @property
    def is_pending(self) -> bool:
        return self._attempt.cancellation is not None and not self.is_delivered

    @property
    def _is_expiry(self) -> bool:
        return self._attempt.cancellation is not None and self._attempt.cancellation["isExpiry"]

    @property
    def _at(self) -> float:
        return math.inf if self._attempt.cancellation is None else self._attempt.cancellation["at"]

    @property
    def _is_marked(self) -> bool:
        """A retry may have left the mark of an earlier cancellation."""
        return bool(self._mark == {"at": self._at})

    @property
    def follows_lost_attempt(self) -> bool:
        """Whether the run had failed in lost attempts, which may have begun the first steps without a record."""
        notice = self._attempt.cancellation
        return notice is not None and notice.get("wasCutOff", False) and not self._is_marked

    @property
    def may_follow_unrecorded_work(self) -> bool:
        return self.follows_lost_attempt or (not self._is_marked and self._attempt.assignment.get("followsLoss", False))

    @property
    def needs_mail(self) -> bool:
        """Whether a message from before the cancellation may be missing. It would have to be delivered first."""
        return self.is_pending and self._journal.mailbox.complete_until < self._at

    @property
    def allows_last_try(self) -> bool:
        return not self._is_expiry and self._attempt.now() - self._at <= _LAST_TRY_MS

    def wants_outcome(self, step: Operation) -> bool:
        """Whether the cancellation must know if this step has had its effect."""
        return self.concerns(step) and not self._is_expiry and not self._has_failed_at(step)

    def outcome_deadline(self, since: float) -> float:
        """Ledger time until which a step keeps its tries, if the first of them that counts has failed at `since`."""
        return min(max(self._at, since) + _OUTCOME_MS, self._at + self._cleanup_ms / 2)

    def awaits_answer_until(self, request: Request) -> float:
        """
        Ledger time until which the cancellation waits for it, or 0. The leader names the requests to actors. Of one
        that has crossed the cancellation, only the next attempt is told, so that gets a moment.
        """
        notice = self._attempt.cancellation
        if notice is None or not self.concerns(request):
            return 0
        limit = min(self._at + self._cleanup_ms / 2, request.until)
        if request.name in notice.get("awaitedRequests", ()):
            return limit
        return min(limit, self._at + _step.GRACE * 1000) if request.has_crossed else 0

    @property
    def next_answer_deadline(self) -> float:
        requests = (each for each in self._work.waiting if isinstance(each, Request)) if self.is_pending else ()
        deadlines = map(self.awaits_answer_until, requests)
        return min((each for each in deadlines if each > self._attempt.now()), default=math.inf)

    def error(self) -> Cancelled:
        return Cancelled(self._is_expiry)

    def concerns(self, operation: Operation) -> bool:
        if self._attempt.cancellation is None or self.is_delivered or not operation.is_cancellable:
            return False
        # Work that a deployment has added may stand before recorded steps that need cleaning up.
        return self._history.missing is None

    @property
    def is_finishing(self) -> bool:
        """A retry with `finish` has reopened the run, which ends as cancelled again."""
        return self._attempt.cancellation is not None and "finishes" in self._attempt.cancellation

    def admit_if_finishing(self, operation: Operation) -> None:
        """Call in the task that begins it. An earlier `Cancelled` replays."""
        notice, task = self._attempt.cancellation, asyncio.current_task()
        if notice is None or task is None or "finishes" not in notice:
            return
        recorded, branch = self._history.recorded.get(operation.name), self._branches.of(task)
        if recorded is not None and recorded.record["journal"].get("mark") == "cancelled":
            return
        if operation.name in notice["finishes"] or any(each.is_finishing for each in lineage(branch)):
            branch.is_finishing = operation.is_finishing = operation.is_cleanup = True
            operation.is_cancellable = False

    def was_delivered_before(self, missing: Recorded) -> bool:
        """A retry with `finish` forgets the record of the cancellation if that has ended one of its steps."""
        return self.is_finishing and self.is_pending and self._history.follows_forgotten_outcome(missing)

    def note_outcome(self, operation: Operation, *, is_failure: bool) -> None:
        self.compensations.note_outcome(operation, is_failure=is_failure)
        self._refused.note_outcome(operation)
        if is_failure:
            self._branches.of(operation.owner).has_failure = True

    def note_refused(self, operation: Operation, *, is_repeat: bool = False) -> None:
        """Call in the task that gets the error. A child or request that had begun has had its own cancellation."""
        task = asyncio.current_task()
        if task is None or not self.is_delivered or self._branches.is_over:
            return
        if not operation.has_effect:
            if self.is_past_undos and not (self.is_in_saga or operation.is_cleanup):
                self._refused.refused(operation, self._branches.of(task), follows_error=False)
        elif is_repeat or (not operation.is_cleanup and (operation.kind == "step" or operation.started_at >= self._at)):
            follows_error = is_repeat or operation.follows_error or self._has_failed_at(operation)
            self._refused.refused(operation, self._branches.of(task), follows_error=follows_error)
            if self.is_in_saga and operation.can_declare and operation.declared is None:
                self._withheld[operation.name] = None

    @property
    def left_undone(self) -> Blame:
        """What the leader is told of the steps that the run leaves undone if it ends now."""
        is_stored = self._attempt.format >= _UNFINISHED_FORMAT and not self._is_expiry
        unfinished = self._refused.summary() if is_stored else None
        return self.withheld or ({} if unfinished is None else {"unfinished": unfinished})

    @property
    def withheld(self) -> Blame:
        """Like `left_undone`, for a run whose undos follow."""
        if not self._withheld or self._is_expiry or self._attempt.format < _UNFINISHED_FORMAT:
            return {}
        return {"unfinished": {"steps": list(self._withheld)[:STEPS_MAX], "needsAttention": True}}

    def refuses(self, operation: Operation) -> bool:
        """Whether an operation that the current task begins raises `Cancelled` again."""
        if self.is_delivered and self.is_in_saga and operation.name not in self._history.recorded:
            return not operation.is_finishing and (operation.is_cancellable or operation.role not in (None, "none"))
        return self._branches.has_swallowed() and operation.is_cancellable

    @property
    def has_nothing_to_undo(self) -> bool:
        """For the handler's first operation. A task that has not begun just ends."""
        notice = self._attempt.cancellation
        if notice is None or not self._attempt.awaits_children:
            return False
        return not (notice.get("hasBegun") or self._history.recorded)

    def note_begun(self, operation: Operation, is_within_loss: bool) -> None:
        """Decides what a cancellation means for the operation."""
        if is_within_loss and not self._is_marked and self._attempt.assignment.get("followsLoss"):
            operation.note_loss(self._attempt.now())
        if self._attempt.cancellation is not None or operation.kind == "step":
            branch = self._branches.of(operation.owner)
            operation.follows_error = branch.has_failure or sys.exception() is not None
            if self.is_delivered and operation.has_effect:
                self._refused.cleaned_up(branch)
        if not self.has_cleanup:
            return
        if self.is_delivered:
            operation.is_cleanup = True
        elif not self.is_in_saga and self.compensations.includes(
            operation, follows_cancellation=operation.started_at >= self._at
        ):
            operation.is_cancellable, operation.is_cleanup = False, True
        elif self._has_failed_at(operation):
            operation.is_cancellable = True
        elif not operation.is_cancellable:
            operation.is_cleanup = sys.exception() is not None

    def _has_failed_at(self, operation: Operation) -> bool:
        return self._attempt.cancellation is not None and self._attempt.cancellation.get("failedStep") == operation.name

    def prevents(self, operation: Operation) -> bool:
        """Whether it must not start. What is under way goes on, except the work at which the task has failed."""
        if not self.concerns(operation):
            return False
        return self._has_failed_at(operation) or not operation.is_under_way(self._journal.mailbox)

    def before_outcome(self) -> None:
        """
        After a crash, the first steps without a record count as cut off. That would be wrong for those that follow this
        outcome, which the cancellation keeps from beginning. So from here on, a step that has begun has a record.
        """
        if self._is_marked or self._attempt.cancellation is None or self._branches.is_plain:
            return
        self._mark = {"at": self._at}
        for each in self._work.open:
            if each.is_cancellable and not each.has_end and not self._has_failed_at(each):
                each.record_if_begun(self._journal)
        self._journal.outbox.add(Change({"values": [{"name": CANCELLATION, "kind": "part", "value": self._mark}]}))

    def end_time(self, operation: Operation, at: float) -> float:
        """When a wait ends that is due `at`: never, if the cancellation comes first."""
        if not self.concerns(operation) or operation.keeps_slot:
            return at
        return operation.end_time_if_cancelled(self._journal, at, self._at)

    def on_notice(self) -> None:
        for each in list(self._work.running):
            if self.concerns(each):
                each.on_cancellation(self._journal)
        self._turns.schedule()

    def due_operation(self) -> Operation | None:
        """The operation that the pending cancellation ends now, if nothing must end before it."""
        work, mailbox = self._work, self._journal.mailbox
        if self.needs_mail:
            mailbox.fetch()
            return None
        delaying = (each for each in work.open if each.delays_cancellation(self._journal))
        if not work.is_idle or any(not self.prevents(each) for each in delaying):
            return None
        return next(iter(work.open), None)

    def is_due_outside_operations(self, missing: Recorded | None) -> bool:
        """A handler that waits for something else, such as `asyncio.sleep`, gets as much time as a step."""
        if not self.is_pending or (missing is not None and missing.name != OUTSIDE_OPERATIONS):
            return False
        if self._work.open:
            return missing is not None
        if self._handler_grace is None:
            loop = asyncio.get_running_loop()
            self._handler_grace = loop.call_later(_step.GRACE, self._end_handler_grace, context=contextvars.Context())
        return self._is_handler_overdue

    def _end_handler_grace(self) -> None:
        self._is_handler_overdue = True
        self._turns.schedule()

    def close(self) -> None:
        self._branches.is_over = True
        if self._handler_grace is not None:
            self._handler_grace.cancel()

    def deliver(self) -> None:
        if not self.is_delivered:
            self._branches.begin_cancellation(is_expiry=self._is_expiry, is_plain=self._history.has_plain_cancellation)
        self._turns.schedule()

    def spread(self) -> bool:
        """Cancels one more branch, and returns whether there was one. Call it before anything starts or ends."""
        open = (each for each in self._work.open if each.is_cancellable)
        return any(self._branches.cancel_outermost(each.owner) for each in open)

    def before_successor(self) -> None:
        """A successor inherits the cancellation. One from before format 10 has none, and cleans up here."""
        if self.is_pending and not self._attempt.awaits_children and (task := asyncio.current_task()) is not None:
            self.deliver()
            branch = self._branches.of(task)
            branch.is_told = branch.has_error = True
            raise self._branches.error()

    @property
    def is_unfinished(self) -> bool:
        """`gather` ends the handler with its first cancelled branch, while the others may still be cleaning up."""
        open = self._work.open if self.is_delivered else ()
        return any(each.has_effect or self._branches.of(each.owner).is_ordinary for each in open)
