"""
The event loop of the handlers. A workflow gets its next end only when its code has come to rest, and asyncio has no
way to ask for that. So this loop notes what each handler schedules, by the context in which that will run.
"""

import asyncio
import contextvars
import inspect
import math
from collections.abc import Callable
from typing import Any

from . import _anyio_threads, _ordering
from ._branches import Branches
from ._handler_tasks import create_branch
from ._threads import in_thread


class Activity:
    """What the code of one handler has scheduled, outside its steps."""

    def __init__(self, is_ordered: bool) -> None:
        self.branches = Branches()
        #: Whether `_ordering.py` applies.
        self.is_ordered = is_ordered
        #: The log has said that its timers or threads keep the task from suspending.
        self.has_warned = False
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


def _ordered_branches() -> Branches | None:
    owner = activity.get()
    return owner.branches if owner is not None and owner.is_ordered else None


class HandlerLoop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        super().__init__()
        _ordering.install(_ordered_branches)
        _anyio_threads.install(activity.get)

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        context = options.get("context")
        owner = activity.get() if context is None else context.get(activity)
        return create_branch(super().create_task, coro, None if owner is None else owner.branches, **options)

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


async def call(function: Callable[..., Any], *arguments: object, on_begin: Callable[[], object] = lambda: None) -> Any:
    """
    Calls an `async def` on the loop, and any other function in a thread. An awaitable result is awaited.
    `on_begin` is called when the function no longer waits for a thread.
    """
    if inspect.iscoroutinefunction(function):
        on_begin()
        return await function(*arguments)
    result = await in_thread(lambda: function(*arguments), on_begin)
    return await result if inspect.isawaitable(result) else result


def as_failure(error: BaseException) -> Exception:
    """`SystemExit`, or a `CancelledError` that Conclave has not caused, must fail one task and not the process."""
    if isinstance(error, Exception):
        return error
    failure = RuntimeError(f"{type(error).__name__} was raised: {error}".removesuffix(": "))
    return failure.with_traceback(error.__traceback__)
