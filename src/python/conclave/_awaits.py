"""Finds a forgotten `await`. Python only warns of one, and the workflow would go on without the operation."""

import functools
from collections.abc import Callable, Coroutine, Generator
from typing import Any, cast

from ._captures import captured


class Awaits:
    """What the operations of one handler share."""

    def __init__(self) -> None:
        #: Counts the beginnings and ends of operations.
        self.events = 0
        #: Describes the first operation that was discarded.
        self.mistake: str | None = None


class _Watched(Coroutine[Any, Any, Any]):
    """
    A coroutine that notes when it is discarded at once. One that was kept while other operations went on may be left
    over for a good reason, as when a failure cancels the tasks that wait for a semaphore.
    """

    def __init__(self, inner: Coroutine[Any, Any, Any], awaits: Awaits, what: str) -> None:
        self._inner = inner
        self._awaits = awaits
        self._what = what
        self._events = awaits.events
        self._is_used = False

    def _used(self) -> Coroutine[Any, Any, Any]:
        self._is_used = True
        return self._inner

    def __await__(self) -> Generator[Any, None, Any]:
        return self._used().__await__()

    def send(self, value: Any) -> Any:
        return self._used().send(value)

    def throw(self, *error: Any) -> Any:
        return self._used().throw(*error)

    def close(self) -> None:
        self._used().close()

    def __getattr__(self, name: str) -> Any:
        # asyncio and anyio read the state of a task's coroutine.
        return getattr(self._inner, name)

    def __del__(self) -> None:
        if not self._is_used and self._events == self._awaits.events:
            self._inner.close()
            advice = "write await before it, or pass it to asyncio.create_task"
            self._awaits.mistake = self._awaits.mistake or f"{self._what} is never awaited; {advice}"


def must_be_awaited[Method: Callable[..., Coroutine[Any, Any, Any]]](method: Method) -> Method:
    """For an `async def` of a class that has `_awaits`."""

    @functools.wraps(method)
    def watched(self: Any, /, *arguments: Any, **options: Any) -> _Watched:
        if "undo" in options:
            options["undo"] = captured(options["undo"])
        name = getattr(self, "_name", None) or (arguments[0] if arguments else options.get("name"))
        return _Watched(
            method(self, *arguments, **options),
            self._awaits,
            f"{method.__name__} {name}" if name else f"{method.__name__}()",
        )

    return cast(Method, watched)
