"""
The threads in which plain functions run. Libraries such as Django keep a connection for each thread, so threads are
few and are used again. They are daemons, unlike those of an executor: one that hangs must not keep the process alive.

A function that raises or is stopped may leave a transaction open on its thread's connection, which the next function
would commit. So an attempt's own thread then ends. A shared thread stays, since it must last as long as its worker.
"""

import asyncio
import contextlib
import contextvars
import inspect
import os
import queue
import threading
from collections.abc import Callable, Iterator
from typing import Any

from ._losses import warn_once
from ._output import Try, current_try

#: The same bound as that of `asyncio.to_thread`.
_THREADS_OF_ATTEMPT = 32
_WAITS = f"waits for one of the {_THREADS_OF_ATTEMPT} threads of its attempt; to run more, set the worker's `threads`"

#: What a function has returned, or else what it has raised.
_Outcome = tuple[Any, BaseException | None]
#: The work of one thread. None ends the thread.
_Jobs = queue.SimpleQueue[Callable[[], None] | None]


class Threads:
    """Starts threads as they are needed. Use it on one event loop."""

    def __init__(self, shared_count: int | None = None) -> None:
        """Without `shared_count`, the threads belong to one attempt."""
        self._is_shared = shared_count is not None
        self._free = asyncio.Semaphore(shared_count or _THREADS_OF_ATTEMPT)
        #: A stack, so that calls in a row get the same thread.
        self._idle: list[_Jobs] = []
        self._is_closed = False

    async def begin(self, function: Callable[[], Any]) -> asyncio.Future[_Outcome]:
        """Returns when a thread has the function. If it is cancelled before that, the function is never called."""
        if self._free.locked() and not self._is_shared:
            warn_once("", "a step", _WAITS)
        await self._free.acquire()
        try:
            jobs = self._idle.pop() if self._idle else _start_thread()
        except RuntimeError:
            self._free.release()
            raise
        loop, context = asyncio.get_running_loop(), contextvars.copy_context()
        ended: asyncio.Future[_Outcome] = loop.create_future()

        def run() -> None:
            try:
                outcome: _Outcome = (context.run(function), None)
            except BaseException as error:
                outcome = (None, error)
            try:
                loop.call_soon_threadsafe(self._finish, jobs, ended, outcome, context.get(current_try))
            except RuntimeError:  # The loop is closed.
                jobs.put(None)

        jobs.put(run)
        return ended

    def _finish(self, jobs: _Jobs, ended: asyncio.Future[_Outcome], outcome: _Outcome, current: Try | None) -> None:
        has_failed = outcome[1] is not None or (current is not None and current.is_stopped)
        if self._is_closed or (has_failed and not self._is_shared):
            jobs.put(None)
        else:
            self._idle.append(jobs)
        self._free.release()
        ended.set_result(outcome)

    def close(self) -> None:
        """Ends each thread as soon as it is idle, which frees what libraries keep for it."""
        self._is_closed = True
        while self._idle:
            self._idle.pop().put(None)


def _start_thread() -> _Jobs:
    jobs, process = _Jobs(), os.getpid()

    def work() -> None:
        # If a function forks and returns in the child too, no more work will come there.
        while os.getpid() == process and (job := jobs.get()) is not None:
            job()
            # An idle thread must not keep the arguments and the result alive.
            del job

    threading.Thread(target=work, name="conclave handler", daemon=True).start()
    return jobs


_current: contextvars.ContextVar[Threads | None] = contextvars.ContextVar("conclave.threads", default=None)


@contextlib.contextmanager
def using_threads(shared: Threads | None) -> Iterator[None]:
    """Gives the rest of the current asyncio task, and the tasks that it starts, the shared threads or their own."""
    with contextlib.nullcontext(shared) if shared else contextlib.closing(Threads()) as threads:
        _current.set(threads)
        yield


async def in_thread(function: Callable[[], Any], on_begin: Callable[[], object] = lambda: None) -> Any:
    """
    Calls the function in a thread of the current attempt, and `on_begin` on the loop once there is such a thread.
    A thread cannot be interrupted, so from then on a cancellation takes effect when the function has returned.
    The function of a step that has not noticed the cancellation has had its whole effect, so its outcome is kept.
    """
    threads = _current.get()
    with contextlib.nullcontext(threads) if threads else contextlib.closing(Threads()) as chosen:
        ended = await chosen.begin(function)
    on_begin()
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
