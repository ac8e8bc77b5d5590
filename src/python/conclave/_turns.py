"""Finds the moments at which a handler has come to rest: none of its asyncio tasks has a callback scheduled."""

import asyncio
import contextvars
from collections.abc import Callable

from ._loop import Activity

#: A handler that polls with `asyncio.sleep(0)` never comes to rest, so a turn ends after this many rounds of the loop.
_ROUNDS_MAX = 10_000


class Turns:
    def __init__(self, activity: Activity, between_turns: Callable[[], object]) -> None:
        self._activity = activity
        self._between_turns = between_turns
        self._loop = asyncio.get_running_loop()
        self._context = contextvars.Context()
        self._timer: asyncio.TimerHandle | None = None
        self.is_scheduled = False
        #: The handler is reacting to its start or to an outcome, and not to I/O outside steps.
        self.is_prompted = True
        #: The seconds for which the handler has made no progress. Time in which the loop is blocked does not count.
        self.idle_time = 0.0

    def begin(self, is_prompted: bool = True) -> None:
        """Call when the journal has woken one of the handler's tasks."""
        self.is_prompted, self.idle_time = is_prompted, 0
        self.schedule()

    def schedule(self) -> None:
        """Has `between_turns` called as soon as the handler rests."""
        if not self.is_scheduled:
            self.is_scheduled = True
            self._activity.is_stirred = False
            self._loop.call_soon(self._look, 0, context=self._context)

    def call_later(self, seconds: float, action: Callable[..., object], *arguments: object) -> None:
        """The end of a turn cancels this."""
        self._timer = self._loop.call_later(seconds, action, *arguments)

    def tick(self, idle_seconds: float) -> None:
        self.idle_time += idle_seconds
        self.schedule()

    def cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _look(self, rounds: int) -> None:
        """Callbacks run in order. So if the handler has scheduled none since this one was, all of its own have run."""
        if self._activity.is_stirred and rounds < _ROUNDS_MAX:
            self._activity.is_stirred = False
            self._loop.call_soon(self._look, rounds + 1, context=self._context)
            return
        self.is_scheduled = self.is_prompted = False
        self.cancel_timer()
        self._between_turns()
