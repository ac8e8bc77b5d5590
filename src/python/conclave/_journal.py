"""
Runs one attempt of a workflow.

The handler runs in turns. A turn begins with the delivery of one outcome, and lasts until none of the handler's tasks
has a callback scheduled. Only between turns does the journal start new work, choose the next outcome, or suspend. So
the same ends in the same order take the handler along the same path, however its tasks are arranged.

Nothing has an effect before every outcome that the handler has seen is in the ledger. A step's result is stored before
it is delivered. Any other outcome is stored with the next write, so that a retry repeats it if the handler raises
first. The one exception is a step that follows a short sleep (`_sleep.py`).

A step has not ended until its function has. While that of a cancelled step still runs, no other effect begins, and the
attempt does not end, so a compensation or a retry cannot overtake it.

This file decides what starts and what is delivered. `_history.py` has the rule for a replay, `_recorder.py` writes the
records, `_idle.py` suspends or diverges, `_undos.py` undoes the run, and `_workflow.py` calls the handler and stops it.
The journal's parts do not import it: each declares what it needs as a protocol.
"""

import asyncio
import itertools
import math
from collections.abc import Callable
from typing import Any

from . import _idle, _loop
from ._attempt import Attempt, final, refusal_as_failure
from ._blame import Causes
from ._cancellation import OUTSIDE_OPERATIONS, Cancellation
from ._connection import log
from ._declaration import undo_name_of
from ._due_waits import DueWaits
from ._handler import Handler
from ._history import History, Recorded
from ._mailbox import Mailbox
from ._open_work import OpenWork, Ordered
from ._operations import End, Keyed, Operation, failed_end
from ._outbox import Change
from ._output import current_try
from ._recorder import Recorder
from ._saves import WorkflowSaves
from ._sleep import Sleep
from ._stragglers import Stragglers
from ._tries import is_answer
from ._turns import Turns
from ._undos import Undos
from ._values import Json, Mismatch
from ._wire import Blame, Changes, Completed, Mark, NamedOperation, Outcome
from .errors import Cancelled, ConclaveError, RetryLater

REMEDY = (
    "deploy code that matches the task's journal, guard the change with start_version, "
    "or list added and removed work in changed (a renamed step would run again)"
)
_OPEN_CHILDREN_MAX = 1000


class Journal:
    #: The asyncio task that calls the handler.
    root: asyncio.Task[None]

    def __init__(self, attempt: Attempt, handler: Handler[Any, Any]) -> None:
        self.attempt = attempt
        self._errors = handler.errors
        self.history = History(attempt.durable["saved"], handler.is_changed)
        self.activity = _loop.Activity(self.history.is_asyncio_ordered)
        self.turns = Turns(self.activity, self._between_turns)
        self.work = OpenWork()
        self.mailbox = Mailbox(attempt, self.turns.schedule, self._on_trouble)
        self.recorder = Recorder(attempt, self.history, self.mailbox, handler.cleanup_ms, self._on_trouble)
        self.outbox = self.recorder.outbox
        self.cancellation: Cancellation = Cancellation(
            self, self.history, self.work, self.turns, self.activity.branches, handler
        )
        self._due_waits = DueWaits(self.work, self.mailbox, self.cancellation)
        self._stragglers = Stragglers(self, self.work, self.turns, self.activity.branches, self.cancellation)
        self.saves = WorkflowSaves(self)
        self._causes = Causes()
        self._undos = Undos(self, handler, self.activity.branches, self._causes)
        #: The names of the operations that the handler has begun.
        self.names: set[str] = set()
        #: The latest recorded time among the start and the outcomes that the handler has got, and the highest order.
        self.time = attempt.start_time
        self.position = 0
        #: The handler has got no new outcome yet.
        self.is_replaying = True
        #: Its only new outcome is that of a sleep which was cut off.
        self._is_past_cut_off_sleep = False
        self._is_offer = attempt.durable.get("isDiverged", False)
        #: What the handler has returned, as a report, or raised.
        self.handler_end: Completed | Exception | None = None
        #: The last report, once it is decided. It lacks its changes.
        self.ending: asyncio.Future[Outcome] = asyncio.get_running_loop().create_future()

    @property
    def is_ending(self) -> bool:
        return self.ending.done()

    @property
    def is_within_loss(self) -> bool:
        """Whether an attempt that was lost may have begun the steps that the handler begins now."""
        return self.is_replaying or self._is_past_cut_off_sleep

    # What the context calls.

    async def perform(self, operation: Operation) -> Any:
        branches = self.activity.branches
        outer = current_try.get() if operation.is_done_once_stored and not self.is_ending else None
        if outer is not None and (undos := self._undos.running_pass(outer.step)) is not None:
            return await undos.perform_inside(outer.step, operation)
        operation.place = branches.place()
        if not self.is_ending and self._may_begin(operation):
            self.cancellation.is_in_saga |= operation.role in ("undo", "commits")
            self.cancellation.admit_if_finishing(operation)
            if self.cancellation.refuses(operation):
                self.cancellation.note_refused(operation, is_repeat=True)
                await self._raise_again(operation)
            else:
                self._begin(operation)
        if operation not in self.work.open:
            # Yields first, so that a handler which catches this in a loop cannot block the process.
            await asyncio.sleep(0)
            raise asyncio.CancelledError
        try:
            if operation.is_finishing:
                return await self._despite_cancellation(operation)
            return await (operation.future if operation.declared is None else self._despite_asyncio(operation))
        except asyncio.CancelledError as error:
            if isinstance(error, Cancelled):
                branches.note_raised(operation.place)
            self.cancellation.note_refused(operation)
            if not (operation.is_closed or operation.is_detached or self.is_ending):
                self.withdraw(operation, "withdrawn")
            raise

    async def _despite_asyncio(self, operation: Operation) -> Any:
        """Work whose outcome the run needs is never withdrawn. Only a cancellation that replays ends its branch."""
        while True:
            try:
                return await operation.future
            except asyncio.CancelledError:
                if not self._undos.outlasts_branch(operation):
                    raise
                operation.future = self.ending.get_loop().create_future()
                if self.turns.is_prompted:
                    self._undos.detach(operation)
                    raise
            text = "%s %s of task %s needs its outcome, and so ignores a timer of asyncio; use the option timeout"
            log.warning(text, operation.kind, operation.name, self.attempt.id)

    async def _despite_cancellation(self, operation: Operation) -> Any:
        """The recorded cancellation of another branch also reaches one that is being finished."""
        try:
            return await asyncio.shield(operation.future)
        except Cancelled:
            if operation.future.done() or (task := asyncio.current_task()) is None:
                raise
        task.uncancel()
        return await operation.future

    async def _raise_again(self, operation: Operation) -> None:
        """Returns only if the attempt ends."""
        if self.activity.branches.note_raised(operation.place):
            # A loop has swallowed the cancellation. The task ends here, once the other branches have cleaned up.
            self.handler_end = self.handler_end or self.cancellation.error()
            self.turns.schedule()
            await asyncio.wait([self.ending])
            return
        # Otherwise a loop that begins nothing would never let its turn end.
        self.turns.schedule()
        await asyncio.sleep(0)
        if not self.is_ending:
            raise self.cancellation.error()

    def is_output_new(self) -> bool:
        """Call when the handler writes outside steps. An earlier attempt may have written the same already."""
        if self.is_ending or (self.is_replaying and self.position <= self.history.output_position):
            return False
        self.recorder.output_position = self.position
        return True

    def refuse(self, mistake: str) -> None:
        """Fails the task for a mistake that every attempt would repeat, and that no `except` should hide."""
        self.fail(final(ConclaveError("INVALID", mistake)))

    def await_correction(self, mistake: str) -> None:
        """The task waits for other code, since a failure would have its earlier work undone."""
        if not self.is_ending:
            self._discard_undue()
            self.end(self.attempt.divergence(mistake))

    def on_checkpoint_found(self) -> None:
        """A handler that has found a value in `saved` may skip the work that led to it."""
        self.history.require_nothing()

    def _may_begin(self, operation: Operation) -> bool:
        """If not, it has ended the attempt."""
        name, kind = operation.name, operation.kind
        names = (name, undo_name_of(name)) if operation.role == "undo" else (name,)
        if (outer := current_try.get()) is not None:
            advice = f"move it into the handler, or make it a plain call, which is repeated with {outer.step}"
            self.refuse(f"{kind} {name} begins inside step {outer.step}; {advice}")
        elif not (self.names.isdisjoint(names) and self.saves.names.isdisjoint(names)):
            advice = 'give each its own name, as in f"mail-{user.id}"'
            self.refuse(f"the name {name} is used for two operations; {advice}")
        elif not self.names and self.cancellation.has_nothing_to_undo:
            self.fail(self.cancellation.error())
        self.names.update(names)
        return not self.is_ending

    def _begin(self, operation: Operation) -> None:
        operation.future = self.ending.get_loop().create_future()
        operation.owner = asyncio.current_task() or operation.future
        operation.after, operation.started_at = self.position, self.attempt.now()
        operation.is_unprompted = not self.turns.is_prompted
        if (contradiction := self.history.begin(operation)) is not None:
            return self.diverge(contradiction, self.history.recorded[operation.name], operation)
        self._note_company(operation)
        self.cancellation.note_begun(operation, self.is_within_loss)
        self._undos.note_begun(operation)
        self._stragglers.note_begun(operation)
        self.work.open[operation] = None
        if not operation.has_end:
            self.work.held[operation] = None
        self.turns.idle_time = 0
        return self.turns.schedule()

    def _note_company(self, operation: Operation) -> None:
        """Tells a sleep whether it is the only open operation."""
        if isinstance(first := next(iter(self.work.open), None), Sleep):
            first.record_beginning(self)
        elif first is None and isinstance(operation, Sleep) and operation.owner is self.root:
            follows_loss = self.is_replaying and self.cancellation.may_follow_unrecorded_work
            operation.note_alone(self.attempt, is_raced=self.activity.has_plain_work, follows_loss=follows_loss)

    def withdraw(self, operation: Operation, mark: Mark) -> None:
        """A replay cancels the operation at the same place, so only an open record or a result needs a record."""
        finished = self.work.finished.get(operation)
        self.work.close(operation)
        changes = operation.stop(self)
        # After a plain timer, a replay could get the recorded outcome before the timer cancels the operation again.
        needs_mark = not self.turns.is_prompted and mark == "withdrawn"
        if operation.kind == "step" and (operation.is_running or finished is not None):
            self.work.stopping[operation] = {"mark": mark} if needs_mark else {}
            if finished is not None:
                self.work.finish(operation, finished)
        has_begun = operation.record is not None or (
            operation.declared is not None and operation.declared.is_unrecorded
        )
        if not operation.is_done_once_stored and (needs_mark if operation.has_end else has_begun):
            self.recorder.add_given_up(operation, mark, changes)
        self.turns.schedule()

    # What operations call.

    def wait(self, operation: Operation) -> None:
        self.work.wait(operation)
        self.turns.schedule()

    def finish(self, operation: Operation, end: End | None) -> None:
        """`end` is None for a step that was stopped, and has no result."""
        self.work.finish(operation, end)
        self.turns.schedule()

    def commit_beginning(
        self, operation: Operation, value: Json | None, changes: Changes, on_stored: Callable[[], object]
    ) -> None:
        """Commits at once and alone, because the leader may refuse the changes. That fails only the operation."""

        def refused(error: ConclaveError) -> None:
            operation.record = None
            self.mailbox.forget(operation.name)
            self.finish(operation, failed_end(error, self.attempt.now()))

        self.work.running[operation] = None
        self.outbox.add(Change(changes | {"values": [self.recorder.open(operation, value)]}, on_stored, refused))
        self.outbox.flush()

    def on_news(self) -> None:
        self.mailbox.is_current = False
        self.turns.schedule()

    # Between turns.

    def _between_turns(self) -> None:
        self.activity.branches.turn += 1
        try:
            if not self.is_ending:
                self._advance()
        except Exception as error:
            # Such as a validator of the application that raises, or a record that this package has not written.
            self.fail(error)

    def _advance(self) -> None:
        """Does the first thing that is due. Up to `_go_on`, a replay does exactly what the first run did."""
        if self.saves.pauses:
            return self.saves.resume_first()
        if self.cancellation.is_delivered:
            if self.cancellation.spread():
                return self.turns.begin()
            self._undos.withdraw_detached()
        missing, end = self.history.missing, self.handler_end
        # A deferral ends only the attempt, and says nothing about the code's path.
        if isinstance(end, RetryLater):
            return self._end_as_handler(end)
        if end is not None and missing is None and not self.cancellation.is_unfinished:
            if not self._undos.takes_handler_end(end):
                return self._end_as_handler(end)
            if self.is_ending:
                return None
        if claim := self.history.take_claim():
            ordered = self._replayed(*claim)
            return None if ordered is None else self._deliver(ordered)
        if missing is not None and self.cancellation.was_delivered_before(missing):
            return self.cancellation.deliver()
        return self._go_on(missing)

    def _go_on(self, missing: Recorded | None) -> None:
        """No recorded outcome is due, so new work may start and end."""
        ordered = self.work.ordered
        if missing is None:
            self.saves.release()
            if self._is_offer:
                # Any commit tells the leader that this code follows the task.
                self._is_offer = False
                self.outbox.add_soon(Change({"read": []}))
        self._save_late_results()
        if missing is None:
            self._undos.advance()
        self._start_held(missing is None)
        if not ordered and not self.is_ending and not _idle.must_suspend(self):
            self._order_next()
        while ordered and ordered[0].is_stored and not self.is_ending:
            if not (first := ordered.popleft()).operation.is_closed:
                return self._deliver_new(first)
            self.turns.schedule()
        if self.is_ending or self.turns.is_scheduled:
            return None
        if self._undos.is_closing and missing is None:
            return _idle.rest(self, missing)
        if self.handler_end is None and self.cancellation.is_due_outside_operations(missing):
            return self._begin(Sleep(OUTSIDE_OPERATIONS))
        if self.cancellation.is_pending and missing is None and (due := self.cancellation.due_operation()):
            return self._order(due, End(due.given_up_value, self.attempt.now(), {"mark": "cancelled"}, due.stop(self)))
        return _idle.rest(self, missing)

    def _start_held(self, is_live: bool) -> None:
        work, mailbox = self.work, self.mailbox
        self._stragglers.review()
        for each in list(work.held):
            if self.is_ending or (work.stopping and each.has_effect):
                continue
            if self.cancellation.prevents(each) or self._undos.withholds(each):
                continue
            if (is_live or self.history.may_start_early(each)) and not self._stragglers.holds(each):
                del work.held[each]
                if isinstance(each, Keyed) and not each.is_under_way(mailbox):
                    work.postponed[each] = None
                else:
                    each.start(self)
        if work.postponed:
            capacity = max(0, _OPEN_CHILDREN_MAX - len(mailbox.open) - len(mailbox.ends))
            keyed = (each for each in work.postponed if isinstance(each, Keyed))
            for each in list(itertools.islice(itertools.filterfalse(self.cancellation.concerns, keyed), capacity)):
                del work.postponed[each]
                each.start(self)

    def _order_next(self) -> None:
        """Gives a place to the earliest new outcome. Results of steps in a row share a commit."""
        work, now = self.work, self.attempt.now()
        due_at, due = self._due_waits.earliest(now, is_cancelled=self.attempt.cancellation is not None)
        self.mailbox.held_at = None
        if due is not None and due_at > self.mailbox.delivered_until and self._races_message(due):
            self.mailbox.held_at, due_at, due = due_at, math.inf, None
        for operation, end in list(work.finished.items()):
            if end.at > due_at or self.is_ending or (work.ordered and not end.is_stored_first):
                break
            del work.finished[operation]
            self._order(operation, end)
            if not end.is_stored_first:
                # It is delivered already, and a turn has only one outcome.
                return
        if work.ordered or due is None or self.is_ending:
            return
        # A deadline loses against any message that was stored before it.
        is_deadline = due.arrival(self.mailbox) is None
        if is_deadline and due_at > self.mailbox.complete_until and any(each.needs_mail for each in work.waiting):
            self.mailbox.fetch()
            return
        del work.waiting[due]
        if (wait_end := due.end_wait(self)) is not None:
            self._order(due, wait_end)
        else:
            self.turns.schedule()

    def _races_message(self, due: Operation) -> bool:
        """Whether it is a timer beside an open `receive`, which waits for the task's sources."""
        if self.attempt.cancellation is not None or due.kind == "step" or due.arrival(self.mailbox) is not None:
            return False
        return any(each.kind == "receive" for each in self.work.waiting)

    def _order(self, operation: Operation, end: End) -> None:
        if self._undos.takes_end(operation, end):
            return None
        if not _is_cut_off_sleep(operation):
            self.cancellation.before_outcome()
        if not end.is_stored_first:
            return self._deliver_new(self.recorder.add_end(operation, end, None))
        ordered = self.recorder.add_end(operation, end, self.turns.schedule)
        self.work.ordered.append(ordered)
        self.outbox.flush()
        if isinstance(ordered.error, Mismatch) and not end.is_failure:
            advice = "the result is saved, so correct the step's type, and retry the task"
            self.fail_for_result(operation, ordered.error, advice)
        return None

    def _save_late_results(self) -> None:
        for operation in list(self.work.late):
            self._order(operation, self.work.late.pop(operation))

    def _replayed(self, recorded: Recorded, operation: Operation) -> Ordered | None:
        """What the handler gets for a recorded outcome. If the code contradicts that, the task diverges instead."""
        record = recorded.record
        ordered = Ordered.of(operation, record)
        ordered.is_stored = True
        contradiction = operation.contradiction(record["journal"])
        if isinstance(ordered.error, Mismatch) and record["kind"] != "failure" and "mark" not in record["journal"]:
            contradiction = f"the stored value of {operation.kind} {operation.name} is refused ({ordered.error})"
        if contradiction is None:
            return ordered
        self.diverge(contradiction, recorded, operation)
        return None

    def _deliver_new(self, ordered: Ordered) -> None:
        self.is_replaying, self._is_past_cut_off_sleep = False, _is_cut_off_sleep(ordered.operation)
        self._deliver(ordered)

    def _deliver(self, ordered: Ordered) -> None:
        operation, entry = ordered.operation, ordered.record["journal"]
        if self._undos.takes_delivery(ordered):
            return None
        if not operation.is_added:
            self.position = max(self.position, entry["order"])
        message = entry.get("message")
        self.time = max(self.time, message["at"] if message else entry["startedAt"] + ordered.record["tookMs"])
        self._causes.delivered(ordered)
        if entry.get("mark") == "cancelled":
            # The operation stays open until the cancellation reaches its branch, even if newer code exempts it.
            operation.is_cancellable = True
            self.cancellation.deliver()
            if operation.name == OUTSIDE_OPERATIONS:
                self.work.close(operation)
                self.activity.branches.cancel_outermost(self.root)
                self.turns.begin()
            return None
        self.cancellation.note_outcome(operation, is_failure=ordered.error is not None)
        self.work.close(operation)
        if ordered.error is None:
            operation.future.set_result(ordered.value)
        elif not operation.is_detached:
            operation.future.set_exception(ordered.error)
        return self.turns.begin()

    # The end of the attempt.

    def end(self, report: Outcome) -> None:
        # A message that arrived from now on would count as shown, and so would not wake the task.
        self.mailbox.close()
        self.turns.cancel_timer()
        self.cancellation.close()
        self._stragglers.close()
        self.ending.set_result(report)

    def fail(self, error: Exception, blame: Blame | None = None, *, is_final: bool = False) -> None:
        if not self.is_ending:
            self._discard_undue()
            if not isinstance(error, RetryLater | Cancelled):
                log.warning("task %s has failed in attempt %d", self.attempt.id, self.attempt.number, exc_info=error)
            self.end(self.attempt.failure(error, blame, is_final=is_final or isinstance(error, Cancelled)))

    def fail_for_result(self, step: Operation, error: ConclaveError, advice: str) -> None:
        self.work.close(step)
        problem = ConclaveError(error.code, f"step {step.name} has run, but its {error}; {advice}")
        self.fail(final(problem), {"step": step.name})

    def diverge(self, what: str, expected: Recorded, instead: Operation | None) -> None:
        self._discard_undue()
        began = None if instead is None else NamedOperation(kind=instead.kind, name=instead.name)
        self.end(self.attempt.divergence(f"{what}; {REMEDY}", {"kind": expected.kind, "name": expected.name}, began))

    def _discard_undue(self) -> None:
        if self._undos.record_begun(self.outbox.discard_undue()):
            self.outbox.flush()

    def save_results(self) -> None:
        """Stores the results that the handler will not get in this attempt."""
        if self.attempt.is_aborted:
            return
        for operation, end in list(self.work.finished.items()):
            if end.is_stored_first:
                del self.work.finished[operation]
                self._order(operation, end)
        self._save_late_results()

    def _end_as_handler(self, end: Completed | Exception) -> None:
        if self.history.missing is None:
            self.saves.release()
        if not isinstance(end, Exception):
            return self.end(end)
        if isinstance(end, Cancelled):
            # `gather` has ended with its first cancelled branch, and has dropped the errors of the others.
            lost = (each for each in self.activity.branches.escaped if "isCleanup" in self._causes.blame_for(each))
            end = next(lost, end)
        blame = self._causes.blame_for(end)
        # No retry follows these, so the history should show all that has happened.
        if isinstance(end, Cancelled) or ("isStored" in blame and "message" not in blame):
            self.outbox.flush()
        if "isCleanup" not in blame:
            blame |= self.cancellation.left_undone
        is_final = self._causes.has_unstored_failure or is_answer(end, self._errors)
        return self.fail(self._causes.to_report(end), blame, is_final=is_final)

    def _on_trouble(self, error: Exception) -> None:
        if isinstance(error, ConclaveError):
            self.fail(refusal_as_failure(error))
        else:
            self.attempt.abort()
        self.saves.cancel()


def _is_cut_off_sleep(operation: Operation) -> bool:
    return isinstance(operation, Sleep) and operation.is_cut_off
