"""The cancellation of a task in `FakeContext`, with the stages that `_cancellation.py` describes."""

import asyncio
import contextlib
import math
from collections.abc import AsyncIterator
from typing import Any

from ._fake_order import Order
from ._operations import Operation

_MESSAGE = "the task was cancelled"


class Cancellation:
    def __init__(self, order: Order, *, has_cleanup: bool) -> None:
        self.is_delivered = False
        self._order = order
        self._has_cleanup = has_cleanup
        self._delivery: asyncio.Task[None] | None = None
        self._open: dict[Operation, asyncio.Task[Any]] = {}
        self._has_closed = asyncio.Event()

    def begin(self, handler: asyncio.Task[Any]) -> None:
        self._delivery = asyncio.create_task(self._deliver(handler))

    @contextlib.asynccontextmanager
    async def around(self, operation: Operation) -> AsyncIterator[None]:
        """While the cancellation is pending, ordinary work does not begin."""
        if (branch := asyncio.current_task()) is not None:
            self._open[operation] = branch
        try:
            if self._delivery is not None and not self.is_delivered and self._concerns(operation):
                await self._order.wait(math.inf, f"waits at {operation.name} for its cancellation")
            yield
        finally:
            self._open.pop(operation, None)
            self._has_closed.set()

    def unfinished_branch(self) -> asyncio.Task[Any] | None:
        return next(iter(self._open.values()), None) if self.is_delivered and self._has_cleanup else None

    def _concerns(self, operation: Operation) -> bool:
        return operation.is_cancellable or not self._has_cleanup

    async def _deliver(self, handler: asyncio.Task[Any]) -> None:
        order, now = self._order, self._order.time
        # As the earliest possible deadline, it comes after the given messages and the running steps.
        await order.wait(math.nextafter(now, math.inf))
        order.time = now
        while not all(map(self._concerns, self._open)):
            self._has_closed.clear()
            await self._has_closed.wait()
        self.is_delivered = True
        ordinary = list(self._open.values())
        handler.cancel(_MESSAGE)
        if not self._has_cleanup:
            order.close()
            return
        # Once the handler has passed the cancellation on, the branches that it has not reached get their own.
        await order.wait(order.time)
        for each in ordinary:
            if each.cancelling() == 0:
                each.cancel(_MESSAGE)
