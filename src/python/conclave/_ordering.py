"""
Gives `as_completed`, `wait` and `TaskGroup` one order in a workflow's handler. asyncio keeps their tasks in sets, whose
order follows addresses in memory, so a replay would start, visit and cancel them in another order than the first run.

A program may have imported these functions by name, so their code is replaced, and not the attributes of the module.
Outside a handler, and in its steps, asyncio's own code runs. The one private name in use is `TaskGroup._tasks`.
"""

import asyncio
import functools
import inspect
import threading
import types
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Iterator
from typing import Any, Self

from ._branches import Branches
from ._connection import log

_Future = asyncio.Future[Any]
_installing = threading.Lock()
_is_installed = threading.Event()


class _TaskSet(set[_Future]):
    """A set that is visited in the order in which its tasks were created."""

    def __init__(self, tasks: Iterable[_Future], branches: Branches) -> None:
        super().__init__(tasks)
        self._branches = branches

    def __iter__(self) -> Iterator[_Future]:
        return iter(_by_creation(super().__iter__(), self._branches))

    def pop(self) -> _Future:
        for first in self:
            self.remove(first)
            return first
        return super().pop()


class _GroupTasks(_TaskSet):
    """
    A `TaskGroup` visits its tasks only to cancel them. If its body has cleaned up first, they have had the cancellation
    of their Conclave task meanwhile, and a second one would interrupt their own cleanups.
    """

    def __iter__(self) -> Iterator[_Future]:
        return (each for each in super().__iter__() if not self._branches.of(each).is_told_directly)


def _keeping_order(method: Callable[..., Any]) -> Callable[..., Any]:
    def ordered(self: _TaskSet, *others: object) -> Any:
        result = method(self, *others)
        return _TaskSet(result, self._branches) if isinstance(result, set) else result

    return ordered


# For a subclass, these return a plain set.
for _name in ("copy", "union", "intersection", "difference", "symmetric_difference"):
    setattr(_TaskSet, _name, _keeping_order(getattr(set, _name)))
for _name in ("or", "and", "sub", "xor", "ror", "rand", "rsub", "rxor"):
    setattr(_TaskSet, f"__{_name}__", _keeping_order(getattr(set, f"__{_name}__")))


def _by_creation(items: Iterable[Any], branches: Branches) -> list[Any]:
    return sorted(items, key=lambda each: branches.of(each).rank if asyncio.isfuture(each) else -1)


class _Completions:
    """What `as_completed` returns. It starts the work in the given order, which also decides among finished work."""

    def __init__(self, works: Iterable[Awaitable[Any]], timeout: float | None) -> None:
        self._open = {asyncio.ensure_future(each): None for each in dict.fromkeys(works)}
        self._left = len(self._open)
        #: None stands for work that the timeout has overtaken.
        self._ended: asyncio.Queue[_Future | None] = asyncio.Queue()
        self._timer: asyncio.TimerHandle | None = None
        for each in self._open:
            each.add_done_callback(self._on_end)
        if timeout is not None and self._open:
            self._timer = asyncio.get_running_loop().call_later(timeout, self._on_timeout)

    def _on_end(self, work: _Future) -> None:
        if work in self._open:
            del self._open[work]
            self._ended.put_nowait(work)
        if not self._open and self._timer is not None:
            self._timer.cancel()

    def _on_timeout(self) -> None:
        while self._open:
            self._open.popitem()
            self._ended.put_nowait(None)

    async def _next_ended(self) -> _Future:
        if (work := await self._ended.get()) is None:
            raise TimeoutError
        return work

    async def _next_result(self) -> Any:
        return (await self._next_ended()).result()

    def _count(self, stop: type[Exception]) -> None:
        if self._left == 0:
            raise stop
        self._left -= 1

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Coroutine[Any, Any, Any]:
        self._count(StopIteration)
        return self._next_result()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> _Future:
        self._count(StopAsyncIteration)
        return await self._next_ended()


def _is_single(given: object) -> bool:
    """asyncio refuses this in place of a collection."""
    return asyncio.isfuture(given) or isinstance(given, Coroutine)


def _as_completed(original: Callable[..., Any], branches: Branches | None, works: Any, timeout: float | None) -> Any:
    if branches is None or _is_single(works):
        return original(works, timeout=timeout)
    return _Completions(_by_creation(works, branches) if isinstance(works, set | frozenset) else works, timeout)


async def _wait(original: Callable[..., Any], branches: Branches | None, tasks: Any, **options: Any) -> Any:
    if branches is None or _is_single(tasks):
        return await original(tasks, **options)
    # Sorting also ranks the futures that are no tasks, such as that of `gather`, while their order is known.
    done, pending = await original(_by_creation(tasks, branches), **options)
    return _TaskSet(done, branches), _TaskSet(pending, branches)


# The code of these two runs with the globals of `asyncio.tasks`, where `_redirect` puts what they call.


def as_completed(fs: Any, *, timeout: float | None) -> Any:
    return globals()["_conclave_as_completed"](fs, timeout=timeout)


async def wait(fs: Any, *, timeout: float | None, return_when: str) -> Any:
    return await globals()["_conclave_wait"](fs, timeout=timeout, return_when=return_when)


def _redirect(forwarder: Any, replacement: Callable[..., Any], current: Callable[[], Branches | None]) -> None:
    function = inspect.unwrap(getattr(asyncio.tasks, forwarder.__name__))
    if getattr(function, "__globals__", None) is not vars(asyncio.tasks):
        log.warning("another library has replaced asyncio.%s, so its order may differ in a replay", forwarder.__name__)
        return
    original = types.FunctionType(function.__code__, function.__globals__)

    def replaced(works: Any, **options: Any) -> Any:
        return replacement(original, current(), works, **options)

    function.__globals__[f"_conclave_{forwarder.__name__}"] = replaced
    function.__code__ = forwarder.__code__


def install(current: Callable[[], Branches | None]) -> None:
    """Patches asyncio, once. `current` gives the branches of the handler that is running, if it is to be ordered."""
    with _installing:
        if _is_installed.is_set():
            return
        _is_installed.set()
        _redirect(as_completed, _as_completed, current)
        _redirect(wait, _wait, current)
        initialize = asyncio.TaskGroup.__init__

        @functools.wraps(initialize)
        def initialize_ordered(group: Any) -> None:
            initialize(group)
            if (branches := current()) is not None:
                group._tasks = _GroupTasks((), branches)

        asyncio.TaskGroup.__init__ = initialize_ordered  # type: ignore[method-assign, assignment]
