"""
The cancellation or expiry of a task with `cleanup`. It has three stages.

1. It is pending. No ordinary work starts, running steps are stopped, and the leader cancels the children. The handler
   still gets the outcomes from before the cancellation, and the results of steps, which its cleanup must know of.
2. Once no step or child is left, it is recorded as the end of one open operation. So a replay meets it at that place.
3. It is delivered as asyncio's own cancellation of the handler, which `gather` and `TaskGroup` pass on. A branch that
   this does not reach is cancelled when it has an operation open. What a branch begins after that is its cleanup.
"""

import asyncio
import math

from ._branches import Branches
from ._connection import log
from ._history import History
from ._open_work import OpenWork
from ._operations import Operation, Scheduler
from ._turns import Turns

#: In seconds: the longest time for the repeat of a step that a crash has cut off.
_REPEAT_TIME_MAX = 60


class Cancelled(Exception):
    """Stands for a `CancelledError` that ends a cleanup. By this name, the leader knows that nothing went wrong."""


class Cancellation:
    def __init__(
        self,
        journal: Scheduler,
        history: History,
        work: OpenWork,
        turns: Turns,
        branches: Branches,
        cleanup_ms: int | None,
    ) -> None:
        self.has_cleanup = cleanup_ms is not None
        #: How long a step that was cut off may take to tell its result, while the cancellation is pending.
        self.repeat_time = min(_REPEAT_TIME_MAX, (cleanup_ms or math.inf) / 2000)
        self._journal = journal
        self._attempt = journal.attempt
        self._history = history
        self._work = work
        self._turns = turns
        self._branches = branches

    @property
    def is_delivered(self) -> bool:
        return self._branches.is_cancelled

    @property
    def is_pending(self) -> bool:
        return self._attempt.cancellation is not None and not self.is_delivered

    @property
    def message(self) -> str:
        notice = self._attempt.cancellation
        return "the task has expired" if notice and notice["isExpiry"] else "the task was cancelled"

    @property
    def _at(self) -> float:
        return math.inf if self._attempt.cancellation is None else self._attempt.cancellation["at"]

    @property
    def needs_mail(self) -> bool:
        """Whether a message from before the cancellation may be missing. It would have to be delivered first."""
        return self.is_pending and self._journal.mailbox.complete_until < self._at

    def concerns(self, operation: Operation) -> bool:
        if self._attempt.cancellation is None or self.is_delivered or not operation.is_cancellable:
            return False
        # Work that a deployment has added may stand before recorded steps that need cleaning up.
        return self._history.missing is None

    def end_time(self, operation: Operation, at: float) -> float:
        """When a wait ends that is due `at`: never, if the cancellation comes first. A step gets no further try."""
        if not self.concerns(operation) or operation.keeps_slot:
            return at
        return at if at < self._at and operation.kind != "step" else math.inf

    def on_notice(self) -> None:
        for each in self._work.running:
            if each.kind == "step" and self.concerns(each):
                each.stop(self._journal)
        self._turns.schedule()

    def due_operation(self) -> Operation | None:
        """The operation that the pending cancellation ends now, if nothing must end before it."""
        work, mailbox = self._work, self._journal.mailbox
        if self.needs_mail:
            mailbox.fetch()
            return None
        if not work.is_idle or any(each.delays_cancellation(mailbox) for each in work.open):
            return None
        for each in work.held:
            if each.has_effect and each.record is None:
                what = f"{each.kind} {each.name} of task {self._attempt.id}"
                log.warning("%s is cancelled before it begins; if it is a cleanup, give it cancellable=False", what)
                break
        return next(iter(work.open), None)

    def deliver(self) -> None:
        if not self.is_delivered:
            self._branches.begin_cancellation()
        self._turns.schedule()

    def spread(self) -> bool:
        """Cancels one more branch, and returns whether there was one. Call it before anything starts or ends."""
        open = (each for each in self._work.open if each.is_cancellable)
        return any(self._branches.cancel_outermost(each.owner, self.message) for each in open)

    def before_successor(self) -> None:
        """The leader starts no successor of a cancelled task, so the handler must clean up here."""
        if self.is_pending and (task := asyncio.current_task()) is not None:
            self.deliver()
            self._branches.of(task).is_told = True
            raise asyncio.CancelledError(self.message)

    @property
    def is_unfinished(self) -> bool:
        """`gather` ends the handler with its first cancelled branch, while the others may still be cleaning up."""
        open = self._work.open if self.is_delivered else ()
        return any(each.has_effect or self._branches.of(each.owner).is_ordinary for each in open)
