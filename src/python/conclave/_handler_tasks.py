"""
Makes `Cancelled` pass through asyncio. `Task.cancel` throws a plain `CancelledError`, which no `except Exception`
catches, so the coroutine of each of a handler's tasks is wrapped, and gets `Cancelled` in its place.
"""

import asyncio
from collections.abc import Callable, Coroutine, Generator
from typing import Any

from ._branches import Branches


class _Wrapped(Coroutine[Any, Any, Any]):
    def __init__(self, inner: Coroutine[Any, Any, Any], branches: Branches) -> None:
        self._inner = inner
        self._branches = branches
        self._awaited: object = None

    def __await__(self) -> Generator[Any, None, Any]:
        return self._inner.__await__()

    def send(self, value: Any) -> Any:
        return self._resume(self._inner.send, value)

    def throw(self, error: Any, *rest: Any) -> Any:
        if not isinstance(error, asyncio.CancelledError):
            self._branches.note_thrown(self._awaited)
        if self._branches.is_cancelled:
            if isinstance(error, asyncio.CancelledError) and self._branches.takes_cancellation():
                return self._resume(self._inner.throw, self._branches.error())
            # During a `throw`, `sys.exception()` does not see the blocks of outer frames. With `send`, it does.
            if self._is_raised_by_await(error):
                return self.send(None)
        return self._resume(self._inner.throw, error, *rest)

    def _is_raised_by_await(self, error: object) -> bool:
        awaited = self._awaited
        if not isinstance(awaited, asyncio.Future) or not awaited.done():
            return False
        return type(error) is asyncio.CancelledError if awaited.cancelled() else awaited.exception() is error

    def _resume(self, method: Callable[..., Any], *arguments: object) -> Any:
        self._awaited = None
        try:
            self._awaited = method(*arguments)
        except Exception as error:
            if self._branches.is_cancelled and not isinstance(error, StopIteration):
                self._branches.note_escaped(error)
            raise
        return self._awaited

    def close(self) -> None:
        self._inner.close()

    def __getattr__(self, name: str) -> Any:
        # asyncio and anyio read the state of a task's coroutine.
        return getattr(self._inner, name)


def create_branch(
    create: Callable[..., asyncio.Task[Any]], coroutine: Any, branches: Branches | None, **options: Any
) -> asyncio.Task[Any]:
    """Calls `create`, which makes a task. With `branches`, that is a task of their handler."""
    if branches is None or not asyncio.iscoroutine(coroutine):
        return create(coroutine, **options)
    task = create(_Wrapped(coroutine, branches), **options)
    branches.of(task)
    return task
