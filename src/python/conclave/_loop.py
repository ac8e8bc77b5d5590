"""
The event loop of the handlers. A workflow gets its next end only when its code has come to rest, and asyncio has no
way to ask for that. So this loop notes what each handler schedules, by the context in which that will run.
"""

import asyncio
import contextvars
import inspect
import math
import threading
from collections.abc import Callable
from typing import Any

from ._output import current_try


class Activity:
    """What the code of one handler has scheduled, outside its steps."""

    def __init__(self) -> None:
        #: It has scheduled a callback since this was last cleared.
        self.is_stirred = False
        #: The timers that have not fired, with their lengths. Handles compare by time, so the key is another object.
        self._timers: dict[object, tuple[asyncio.TimerHandle, float]] = {}
        self._threads: set[asyncio.Future[Any]] = set()

    @property
    def has_plain_work(self) -> bool:
        """Whether one of asyncio's own timers, or a thread, may still continue the handler."""
        self._prune()
        return bool(self._timers or self._threads)

    @property
    def longest_timer(self) -> float:
        return max((length for _, length in self._timers.values()), default=0)

    def _prune(self) -> None:
        self._timers = {key: each for key, each in self._timers.items() if not each[0].cancelled()}

    def add_timer(self, key: object, timer: asyncio.TimerHandle, length: float) -> None:
        if len(self._timers) % 1024 == 1023:
            self._prune()
        self._timers[key] = (timer, length)

    def fire(self, key: object, callback: Callable[..., object], *arguments: object) -> None:
        del self._timers[key]
        callback(*arguments)

    def add_thread(self, work: asyncio.Future[Any]) -> None:
        self._threads.add(work)
        work.add_done_callback(self._threads.discard)


#: Set in the tasks of a workflow's handler, and None in its steps.
activity: contextvars.ContextVar[Activity | None] = contextvars.ContextVar("conclave.activity", default=None)


class HandlerLoop(asyncio.SelectorEventLoop):
    def call_soon(self, callback: Any, *args: Any, context: contextvars.Context | None = None) -> asyncio.Handle:  # type: ignore[override]
        if (owner := activity.get() if context is None else context.get(activity)) is not None:
            owner.is_stirred = True
        return super().call_soon(callback, *args, context=context)

    def call_at(  # type: ignore[override]
        self, when: float, callback: Any, *args: Any, context: contextvars.Context | None = None
    ) -> asyncio.TimerHandle:
        owner = activity.get() if context is None else context.get(activity)
        if owner is None or when == math.inf:
            return super().call_at(when, callback, *args, context=context)
        key = object()
        timer = super().call_at(when, owner.fire, key, callback, *args, context=context)
        owner.add_timer(key, timer, when - self.time())
        return timer

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> asyncio.Future[Any]:  # type: ignore[override]
        work = super().run_in_executor(executor, func, *args)
        if (owner := activity.get()) is not None:
            owner.add_thread(work)
        return work


async def call(function: Callable[..., Any], *arguments: object) -> Any:
    """Calls an `async def` on the loop, and any other function in a thread. An awaitable result is awaited."""
    is_async = inspect.iscoroutinefunction(function)
    result = function(*arguments) if is_async else await _in_thread(function, arguments)
    return await result if inspect.isawaitable(result) else result


async def _in_thread(function: Callable[..., Any], arguments: tuple[object, ...]) -> Any:
    """
    Each call has its own thread, so the slots are the only limit, and one that hangs does not keep the process from
    exiting. A thread cannot be interrupted, so a cancellation takes effect when the function has returned.
    The function of a step that has not noticed the cancellation has had its whole effect, so its outcome is kept.
    """
    loop, context = asyncio.get_running_loop(), contextvars.copy_context()
    ended: asyncio.Future[tuple[Any, BaseException | None]] = loop.create_future()

    def run() -> None:
        try:
            outcome = (context.run(function, *arguments), None)
        except BaseException as error:
            outcome = (None, error)  # type: ignore[assignment]
        if not loop.is_closed():
            loop.call_soon_threadsafe(ended.set_result, outcome)

    threading.Thread(target=run, name="conclave handler", daemon=True).start()
    try:
        result, error = await asyncio.shield(ended)
    except asyncio.CancelledError:
        await asyncio.wait([ended])
        result, error = ended.result()
        if inspect.iscoroutine(result):
            result.close()
        current = current_try.get()
        if current is None or not current.is_stopped or current.has_noticed or inspect.isawaitable(result):
            raise
        current.has_run_on = True
    if error is not None:
        raise error
    return result


def as_failure(error: BaseException) -> Exception:
    """`SystemExit`, or a `CancelledError` that Conclave has not caused, must fail one task and not the process."""
    if isinstance(error, Exception):
        return error
    failure = RuntimeError(f"{type(error).__name__} was raised: {error}".removesuffix(": "))
    return failure.with_traceback(error.__traceback__)
