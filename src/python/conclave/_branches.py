"""The asyncio tasks of one handler: in which order they were created, and which one created which."""

import asyncio
import itertools
import weakref
from dataclasses import dataclass
from typing import Any


@dataclass(eq=False, slots=True)
class Branch:
    task: "weakref.ref[asyncio.Future[Any]]"
    rank: int
    parent: "Branch | None"
    #: It does the handler's ordinary work, or did until the cancellation. A cleanup has created any other.
    is_ordinary: bool
    #: How often asyncio had cancelled it for other reasons, when the handler got the cancellation.
    earlier_cancels: int = 0
    #: It has had that cancellation, and whether from the journal instead of from an ancestor.
    is_told: bool = False
    is_told_directly: bool = False

    @property
    def cancels(self) -> int:
        return task.cancelling() if isinstance(task := self.task(), asyncio.Task) else 0


class Branches:
    def __init__(self) -> None:
        #: The handler has got the cancellation of its Conclave task.
        self.is_cancelled = False
        self._branches = weakref.WeakKeyDictionary[asyncio.Future[Any], Branch]()
        self._ranks = itertools.count()

    def of(self, task: asyncio.Future[Any]) -> Branch:
        """One that is new here counts as created now, by the current task."""
        if (branch := self._branches.get(task)) is None:
            creator = asyncio.current_task()
            parent = None if creator is None else self._branches.get(creator)
            is_ordinary = parent is None or not self._has_cancellation(parent)
            branch = self._branches[task] = Branch(weakref.ref(task), next(self._ranks), parent, is_ordinary)
        return branch

    def begin_cancellation(self) -> None:
        self.is_cancelled = True
        for each in self._branches.values():
            each.earlier_cancels = each.cancels

    def cancel_outermost(self, task: asyncio.Future[Any], message: str) -> bool:
        """
        Returns False if the task has had its cancellation. Otherwise cancels its oldest ancestor that has not, or the
        task itself. An ancestor may pass the cancellation on, and a second one would interrupt the task's cleanup.
        """
        outermost = self.of(task)
        if self._has_cancellation(outermost):
            return False
        branch = outermost.parent
        while branch is not None:
            if (above := branch.task()) is not None and not above.done() and not self._has_cancellation(branch):
                outermost, task = branch, above
            branch = branch.parent
        outermost.is_told = outermost.is_told_directly = True
        task.cancel(message)
        return True

    def _has_cancellation(self, branch: Branch) -> bool:
        if self.is_cancelled and branch.cancels > branch.earlier_cancels:
            branch.is_told = True
        return branch.is_told or not branch.is_ordinary
