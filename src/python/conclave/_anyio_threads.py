"""
Lets a workflow see the threads of anyio, in which libraries such as Pydantic AI call plain functions. They bypass the
loop's `run_in_executor`. Programs import `anyio.to_thread.run_sync` by name, so the function behind it is wrapped.
"""

import asyncio
import functools
import importlib
import threading
from collections.abc import Awaitable, Callable
from typing import Any, Protocol

_installing = threading.Lock()


class _Owner(Protocol):
    def add_thread(self, work: asyncio.Future[Any]) -> None: ...


def install(current: Callable[[], _Owner | None]) -> None:
    """Wraps anyio once, if it is installed. `current` gives the handler that is running, if any."""
    with _installing:
        _wrap(current)


@functools.cache
def _wrap(current: Callable[[], _Owner | None]) -> None:
    try:
        # A handler may import anyio only when it runs, which would be too late.
        backend = importlib.import_module("anyio._backends._asyncio").AsyncIOBackend
        original = backend.run_sync_in_worker_thread
    except ImportError, AttributeError:
        return

    @functools.wraps(original)
    def run(*arguments: Any, **options: Any) -> Any:
        work, owner = original(*arguments, **options), current()
        return work if owner is None else _watched(work, owner)

    backend.run_sync_in_worker_thread = staticmethod(run)


async def _watched(work: Awaitable[Any], owner: _Owner) -> Any:
    awaited: asyncio.Future[None] = asyncio.get_running_loop().create_future()
    owner.add_thread(awaited)
    try:
        return await work
    finally:
        awaited.set_result(None)
