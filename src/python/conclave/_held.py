"""
Results of steps that a full fleet has refused. Their attempt has ended with a deferral, because the tasks whose end
frees capacity may need its slot. When the leader asks, the commits are sent in order, and the task continues. Lives on
the loop of the handlers.
"""

import asyncio
import contextlib
import contextvars
from collections.abc import Coroutine
from dataclasses import dataclass
from typing import Any

from ._attempt import Attempt, Stale, is_passing
from ._connection import log
from ._reports import Reports
from ._values import size_of
from .errors import ConclaveError

_BYTES_MAX = 64 * 1_048_576


@dataclass(slots=True)
class _Entry:
    attempt: Attempt
    size: int
    is_offered: bool = False


class Held:
    def __init__(self, reports: Reports) -> None:
        self._reports = reports
        self._entries: dict[str, _Entry] = {}
        self._size = 0
        self._tasks: set[asyncio.Task[None]] = set()

    @property
    def is_empty(self) -> bool:
        return not self._entries and not self._tasks

    def keep(self, attempt: Attempt) -> bool:
        """Whether there is capacity for the attempt's unstored commits. Call it before the deferral is sent."""
        self.forget(attempt.id, attempt.number)
        size = size_of(attempt.unstored)
        if self._size + size > _BYTES_MAX:
            log.warning("the fleet is full, and no more results can be held, so task %s repeats steps", attempt.id)
            return False
        self._entries[attempt.id] = _Entry(attempt, size)
        self._size += size
        return True

    def forget(self, id: str, number: int) -> None:
        """Forgets the results of the task's attempts up to this one."""
        if (entry := self._entries.get(id)) is not None and entry.attempt.number <= number:
            self._size -= self._entries.pop(id).size

    def offer(self, id: str, number: int) -> None:
        """The leader has capacity for this attempt's results. It asks again until it is told that none are left."""
        entry = self._entries.get(id)
        if entry is None or entry.attempt.number != number:
            self._spawn(self._release(id, number))
        elif not entry.is_offered:
            entry.is_offered = True
            self._spawn(self._store(entry))

    def _spawn(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work, context=contextvars.Context())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _store(self, entry: _Entry) -> None:
        attempt = entry.attempt
        try:
            while attempt.unstored:
                await attempt.report({"kind": "saved", "changes": attempt.unstored[0]})
                del attempt.unstored[0]
        except Stale:
            pass
        except ConclaveError as error:
            # After a permanent refusal, the next attempt meets it again, and fails with the reason.
            if is_passing(error):
                entry.is_offered = False
                return
        self.forget(attempt.id, attempt.number)
        await self._release(attempt.id, attempt.number)

    async def _release(self, id: str, number: int) -> None:
        with contextlib.suppress(ConclaveError):  # The leader asks again.
            await self._reports.send({"kind": "returned", "id": id, "attempt": number})
