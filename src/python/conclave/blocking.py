"""The client for code without an event loop. It has the methods of `conclave.Fleet`, and any thread may use it."""

import asyncio
import contextvars
import threading
from collections.abc import Callable, Coroutine, Iterator, Sequence
from typing import Any, Concatenate, Self, Unpack, overload

from . import client
from ._carried import Carried, CarriedSource, checked_source
from ._connection import ConnectOptions
from ._forks import renew_after_fork
from ._reader import Piece
from ._typed import Typed
from .client import _RequestOptions
from .errors import ConclaveError
from .tasks import _NO_START, Duration, TaskOptions, TaskType

#: Takes what `carried` has returned in the caller's thread, whose thread-local data it may read, to the client's.
_carried: contextvars.ContextVar[Carried | None] = contextvars.ContextVar("conclave.carried", default=None)


def connect(
    servers: str | Sequence[str] | None = None,
    *,
    timeout: Duration = 30,
    carried: CarriedSource | None = None,
    **options: Unpack[ConnectOptions],
) -> Fleet:
    """
    Like `conclave.connect`, for code without an event loop. The client has the same methods without `await`, and any
    thread may use it.

    It starts one thread for the connection. After a `fork`, the child process reconnects at its first call.

    Args:
        servers: As for `conclave.connect`.
        timeout: As for `conclave.connect`.
        carried: As for `conclave.connect`. It is called in the caller's thread.
    """
    thread = _LoopThread(checked_source(carried))
    try:
        return Fleet(thread, thread.wait(client.connect(servers, timeout=timeout, carried=_carried.get, **options)))
    except BaseException:
        thread.stop()
        raise


class _LoopThread:
    """Each process starts its thread at its first call."""

    def __init__(self, carried: CarriedSource) -> None:
        self._carried = carried
        self.is_running = True
        self._lock = threading.RLock()
        self._thread: threading.Thread | None = None
        renew_after_fork(self, _LoopThread._start_afresh)

    def _start_afresh(self) -> None:
        self._lock, self._thread = threading.RLock(), None

    def _start(self) -> None:
        self._loop = asyncio.new_event_loop()
        self._stopped: asyncio.Future[None] = self._loop.create_future()
        thread = threading.Thread(target=self._run, name="conclave client", daemon=True)
        thread.start()
        self._thread = thread

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(asyncio.wait([self._stopped]))

    def wait[R](self, work: Coroutine[Any, Any, R]) -> R:
        with self._lock:
            if not self.is_running:
                work.close()
                raise ConclaveError("CLOSED", "the connection to the fleet is closed")
            if self._thread is None:
                self._start()
            future = asyncio.run_coroutine_threadsafe(work, self._loop)
        try:
            return future.result()
        finally:
            future.cancel()

    def carrying(self, *, is_needed: bool = True) -> contextvars.Context:
        """The context in which to wait for a call that sends a task or a message, or that only warns of `carried`."""
        context = contextvars.copy_context()
        try:
            context.run(_carried.set, self._carried())
        except Exception:
            if is_needed:
                raise
        return context

    def stop(self) -> None:
        with self._lock:
            thread, self._thread, self.is_running = self._thread, None, False
        if thread is not None:
            self._loop.call_soon_threadsafe(self._stopped.set_result, None)
            thread.join()


class _Twin:
    def __init__(self, thread: _LoopThread, twin: Any) -> None:
        self._thread = thread
        self._twin = twin


def _blocking[R, **Arguments](
    method: Callable[Concatenate[Any, Arguments], Coroutine[Any, Any, R]], *, carries: bool = False, warns: bool = False
) -> Callable[Concatenate[_Twin, Arguments], R]:
    def call(self: _Twin, /, *arguments: Arguments.args, **options: Arguments.kwargs) -> R:
        if carries or warns:
            context = self._thread.carrying(is_needed=carries)
            return context.run(self._thread.wait, method(self._twin, *arguments, **options))
        return self._thread.wait(method(self._twin, *arguments, **options))

    call.__doc__ = method.__doc__
    return call


# The methods with `returns` are written out, since `_blocking` cannot pass on overloads.
class Recipient(_Twin):
    _twin: client.Recipient
    send = _blocking(client.Recipient.send, carries=True)

    @overload
    def request[Returned](
        self, message: object, *, returns: Typed[Returned], **options: Unpack[_RequestOptions]
    ) -> Returned: ...
    @overload
    def request(self, message: object, *, returns: Any = Any, **options: Unpack[_RequestOptions]) -> Any: ...
    def request(self, message: object, *, returns: Any = Any, **options: Unpack[_RequestOptions]) -> Any:
        return self._thread.carrying().run(self._thread.wait, self._twin.request(message, returns=returns, **options))

    @overload
    def saved[Returned](self, name: str, *, returns: Typed[Returned]) -> Returned | None: ...
    @overload
    def saved(self, name: str, *, returns: Any = Any) -> Any: ...
    def saved(self, name: str, *, returns: Any = Any) -> Any:
        return self._thread.wait(self._twin.saved(name, returns=returns))


class Actor(_Twin):
    _twin: client.Actor
    send = _blocking(client.Actor.send, carries=True)

    @overload
    def call[Returned](
        self, method: str, argument: object = None, *, returns: Typed[Returned], **options: Unpack[_RequestOptions]
    ) -> Returned: ...
    @overload
    def call(
        self, method: str, argument: object = None, *, returns: Any = Any, **options: Unpack[_RequestOptions]
    ) -> Any: ...
    def call(
        self, method: str, argument: object = None, *, returns: Any = Any, **options: Unpack[_RequestOptions]
    ) -> Any:
        return self._thread.carrying().run(
            self._thread.wait, self._twin.call(method, argument, returns=returns, **options)
        )

    @overload
    def state[Returned](self, *, returns: Typed[Returned]) -> Returned | None: ...
    @overload
    def state(self, *, returns: Any = Any) -> Any: ...
    def state(self, *, returns: Any = Any) -> Any:
        return self._thread.wait(self._twin.state(returns=returns))


class Run[R](Recipient):
    _twin: client.Run[R]
    cancel = _blocking(client.Run.cancel)
    retry = _blocking(client.Run.retry)
    info = _blocking(client.Run.info)

    @property
    def id(self) -> str:
        return self._twin.id

    def result(self, *, timeout: Duration | None = None) -> R:
        return self._thread.wait(self._twin.result(timeout=timeout))

    def output(self) -> Iterator[Piece]:
        pieces = self._twin.output()

        async def following() -> Piece | None:
            return await anext(pieces, None)

        # If the caller stops early, the event loop closes the generator when it is collected.
        while (piece := self._thread.wait(following())) is not None:
            yield piece


class Fleet(_Twin):
    _twin: client.Fleet
    tasks = _blocking(client.Fleet.tasks)
    count_tasks = _blocking(client.Fleet.count_tasks)
    send_many = _blocking(client.Fleet.send_many, carries=True)
    schedule = _blocking(client.Fleet.schedule, warns=True)
    unschedule = _blocking(client.Fleet.unschedule)
    schedules = _blocking(client.Fleet.schedules)
    propose = _blocking(client.Fleet.propose)
    open_proposal = _blocking(client.Fleet.open_proposal)
    decision = _blocking(client.Fleet.decision)

    @overload
    def submit[P, R](self, type: TaskType[P, R], payload: P, /, **options: Unpack[TaskOptions]) -> Run[R]: ...
    @overload
    def submit[R](self, type: TaskType[None, R], /, **options: Unpack[TaskOptions]) -> Run[R]: ...
    @overload
    def submit(self, type: str, payload: object = None, /, **options: Unpack[TaskOptions]) -> Run[Any]: ...
    def submit(self, type: Any, payload: object = None, /, **options: Unpack[TaskOptions]) -> Run[Any]:
        run = self._thread.carrying().run(self._thread.wait, self._twin.submit(type, payload, **options))
        return Run(self._thread, run)

    def run[R](self, id: str, type: TaskType[Any, R] | None = None) -> Run[R]:
        return Run(self._thread, self._twin.run(id, type))

    def find[R](self, type: TaskType[Any, R] | str, name: str) -> Run[R]:
        return Run(self._thread, self._thread.wait(self._twin.find(type, name)))

    def run_schedule[R](self, name: str, type: TaskType[Any, R] | None = None, *, force: bool = False) -> Run[R]:
        return Run(self._thread, self._thread.wait(self._twin.run_schedule(name, type, force=force)))

    def named(self, type: TaskType[Any, Any] | str, name: str, *, or_start: object = _NO_START) -> Recipient:
        return Recipient(self._thread, self._twin.named(type, name, or_start=or_start))

    def actor(self, type: str, name: str) -> Actor:
        return Actor(self._thread, self._twin.actor(type, name))

    def close(self) -> None:
        if self._thread.is_running:
            self._thread.wait(self._twin.close())
            self._thread.stop()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
