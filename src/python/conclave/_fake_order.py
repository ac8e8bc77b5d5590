"""
The order in which `FakeContext` ends operations. Whenever the handler has come to rest, it gets one end: a given
message, or else the outcome of a step, or else the earliest deadline. If none can come, the handler would wait.
"""

import asyncio
import contextlib
import math
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

#: In real seconds: how long a running step keeps a deadline from passing, and how long it puts off giving up.
_BEFORE_DEADLINE = 1
_BEFORE_GIVING_UP = 10
#: A branch that sleeps in a loop must not hide that another waits in vain.
_DEADLINES_MAX = 10_000
_ROUNDS_MAX = 200

TIMED_OUT = sentinel("TIMED_OUT")


@dataclass(eq=False)
class _Wait:
    ended: asyncio.Future[Any]
    task: asyncio.Task[Any] | None
    until: float
    takes: Callable[[Any], bool] | None
    advice: str
    passed_deadlines: int = 0


class Order:
    def __init__(self, time_ms: float, messages: list[Any]) -> None:
        self.time = time_ms
        self.is_over = False
        self._messages = messages
        self._waits: list[_Wait] = []
        #: The real time at which each running step has begun, the latest last.
        self._running: dict[object, float] = {}
        self._changed = asyncio.Event()

    async def wait(self, until: float, advice: str = "", takes: Callable[[Any], bool] | None = None) -> Any:
        """Returns the message that it has taken, or `TIMED_OUT`."""
        if self.is_over:
            raise asyncio.CancelledError
        wait = _Wait(asyncio.get_running_loop().create_future(), asyncio.current_task(), until, takes, advice)
        self._waits.append(wait)
        self._changed.set()
        return await wait.ended

    async def work(self, outcome: Awaitable[Any]) -> Any:
        """Runs a step, and gives its outcome when that has its turn."""
        key = object()
        self._running[key] = time.monotonic()
        self._changed.set()
        result, failure = None, None
        try:
            result = await outcome
        except Exception as error:
            failure = error
        finally:
            del self._running[key]
            self._changed.set()
        await self.wait(self.time)
        if failure is not None:
            raise failure
        return result

    async def drive(self, handler: asyncio.Task[Any]) -> str | None:
        """Returns None when the handler has ended, or else what it waits for."""
        self.is_over, self._changed = False, asyncio.Event()
        others = asyncio.all_tasks() - {handler}
        handler.add_done_callback(lambda _: self._changed.set())
        while True:
            await _rest()
            self._changed.clear()
            self._waits = [each for each in self._waits if not each.ended.done()]
            if handler.done():
                return None
            if not self._waits:
                await self._changed.wait()
                continue
            first = min(self._waits, key=lambda each: each.until)
            if self._give_message() or await self._changes_within(self._patience(first, others)):
                continue
            endless = [each for each in self._waits if each.until == math.inf]
            if endless and (first.until == math.inf or endless[0].passed_deadlines == _DEADLINES_MAX):
                return ", and ".join(each.advice for each in endless[:5])
            if not first.ended.done():
                for each in endless if first.until > self.time else ():
                    each.passed_deadlines += 1
                self.time = max(self.time, first.until)
                first.ended.set_result(TIMED_OUT)

    def close(self) -> None:
        self.is_over = True
        for each in self._waits:
            each.ended.cancel()

    def _give_message(self) -> bool:
        receives = [(each, each.takes) for each in self._waits if each.takes is not None]
        for index, message in enumerate(self._messages if receives else ()):
            for wait, takes in receives:
                if takes(message):
                    wait.ended.set_result(self._messages.pop(index))
                    return True
        return False

    def _patience(self, first: _Wait, others: set[asyncio.Task[Any]]) -> float:
        """For how many real seconds other work may still come before this wait."""
        if first.until <= self.time:
            return 0
        age = time.monotonic() - next(reversed(self._running.values()), -math.inf)
        if first.until < math.inf:
            return _BEFORE_DEADLINE - age
        # A branch that is in no operation may be busy with I/O outside steps.
        has_free_branch = bool(asyncio.all_tasks() - others - {each.task for each in self._waits})
        return max(_BEFORE_GIVING_UP - age, _BEFORE_DEADLINE if has_free_branch else 0)

    async def _changes_within(self, seconds: float) -> bool:
        if seconds > 0:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(seconds):
                    await self._changed.wait()
        return self._changed.is_set()


async def _rest() -> None:
    """Lets every branch run until it waits. Asyncio's own loops show when that is so; another gets all the rounds."""
    for _ in range(_ROUNDS_MAX):
        await asyncio.sleep(0)
        if not getattr(asyncio.get_running_loop(), "_ready", True):
            return
