"""
Keeps a compensation from overtaking the work that it undoes. A failed `gather` leaves its other tasks running, so the
first effects after it wait for their steps, for a limited time. This only delays work, so a replay needs no record.
"""

import asyncio
import contextvars
import math

from ._branches import Branches, FailedGroup
from ._cancellation import Cancellation
from ._connection import log
from ._open_work import OpenWork
from ._operations import Operation, Scheduler
from ._outbox import Change
from ._refused import lineage
from ._turns import Turns

#: `GROUP_WAIT_MS` in `src/domain/base/workflow-bounds.ts`, in seconds.
WAIT = 60
#: `OVERTAKEN_RECORD` in `src/domain/workflows/step-kinds.ts`.
_OVERTAKEN = "(overtaken)"


class Stragglers:
    def __init__(
        self, journal: Scheduler, work: OpenWork, turns: Turns, branches: Branches, cancellation: Cancellation
    ) -> None:
        self._journal = journal
        self._work = work
        self._turns = turns
        self._branches = branches
        self._cancellation = cancellation
        self._groups: dict[Operation, FailedGroup] = {}
        self._timers: dict[FailedGroup, asyncio.TimerHandle] = {}
        self._overdue: set[FailedGroup] = set()
        #: The groups that have open steps between these two turns.
        self._open: set[FailedGroup] = set()

    def note_begun(self, operation: Operation) -> None:
        group = self._branches.of(operation.owner).failed_group if self._branches.has_failed_group else None
        if group is None or group.is_over or not operation.has_effect:
            return
        if operation.has_end or operation.record is not None:
            group.is_over = True
        else:
            self._groups[operation] = group

    def review(self) -> None:
        """Call before `holds` is asked about the held operations."""
        self._open.clear()
        self._work.is_delayed = False

    def holds(self, operation: Operation) -> bool:
        if (group := self._groups.get(operation)) is None:
            return False
        if not group.is_over and group not in self._open:
            self._examine(group, operation)
        if group.is_over:
            del self._groups[operation]
        # A draining agent begins no further step, so the group would not end here.
        elif not self._journal.attempt.link.is_draining:
            self._work.is_delayed = True
        return not group.is_over

    def close(self) -> None:
        for timer in self._timers.values():
            timer.cancel()

    def _examine(self, group: FailedGroup, first: Operation) -> None:
        steps = [each.name for each in self._work.open if self._may_act(each, group)]
        if steps and group not in self._overdue:
            self._open.add(group)
            if group not in self._timers:
                loop = asyncio.get_running_loop()
                self._timers[group] = loop.call_later(WAIT, self._time_out, group, context=contextvars.Context())
            return
        group.is_over = True
        if (timer := self._timers.pop(group, None)) is not None:
            timer.cancel()
        if steps:
            text = "%s %s of task %s follows a failure, and begins although %s may still be running; %s"
            advice = "if it undoes that work, check the result"
            log.warning(text, first.kind, first.name, self._journal.attempt.id, ", ".join(steps[:10]), advice)
            value = {"by": first.name}
            self._journal.outbox.add_soon(Change({"values": [{"name": _OVERTAKEN, "kind": "part", "value": value}]}))

    def _time_out(self, group: FailedGroup) -> None:
        self._overdue.add(group)
        self._turns.schedule()

    def _may_act(self, step: Operation, group: FailedGroup) -> bool:
        """A step that a cancellation has stopped stays open until the cancellation is delivered."""
        if step.kind != "step" or step in self._groups or self._is_stopped(step):
            return False
        return not group.branches.isdisjoint(lineage(self._branches.of(step.owner)))

    def _is_stopped(self, step: Operation) -> bool:
        work, cancellation = self._work, self._cancellation
        if step in work.waiting:
            return cancellation.end_time(step, step.until) == math.inf
        if step in work.held:
            return cancellation.prevents(step)
        return cancellation.concerns(step) and not (step in work.running or step in work.finished or step.has_end)
