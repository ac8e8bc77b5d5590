"""The cancellation of a task in `FakeContext`, with the stages that `_cancellation.py` describes."""

import asyncio
import contextlib
import contextvars
import functools
import math
from collections.abc import AsyncIterator, Callable, Coroutine
from typing import Any

from ._branches import Branches
from ._compensations import Compensations
from ._fake_order import Order
from ._handler_tasks import create_branch
from ._operations import Operation
from ._output import current_try
from .errors import Cancelled

#: So many refusals in a row count as other work, which ends a loop that does nothing but swallow them.
_REFUSALS_MAX = 10_000

_branches: contextvars.ContextVar[Branches | None] = contextvars.ContextVar("conclave.branches", default=None)


class _TaskFactory:
    """Does on any loop what `HandlerLoop.create_task` does. It has no effect outside the handler of a fake."""

    def __init__(self, other: Callable[..., Any] | None) -> None:
        self._other = other

    def __call__(self, loop: asyncio.AbstractEventLoop, coroutine: Any, **options: Any) -> asyncio.Task[Any]:
        context = options.get("context") or contextvars.copy_context()
        branches = context.get(_branches) if context.get(current_try) is None else None
        create = functools.partial(self._other, loop) if self._other else functools.partial(asyncio.Task, loop=loop)
        return create_branch(create, coroutine, branches, **options)


class Cancellation:
    def __init__(self, order: Order, *, is_planned: bool, has_cleanup: bool) -> None:
        self.branches = Branches()
        self.is_delivered = False
        self._order = order
        self._is_planned = is_planned
        self._has_cleanup = has_cleanup
        self._delivery: asyncio.Task[None] | None = None
        self._open: dict[Operation, asyncio.Task[Any]] = {}
        self._has_changed = asyncio.Event()
        self._compensations = Compensations()
        self._refusals = 0

    def start_handler(self, call: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        context = contextvars.copy_context()
        if self._is_planned and self._has_cleanup:
            loop = asyncio.get_running_loop()
            if not isinstance(loop.get_task_factory(), _TaskFactory):
                loop.set_task_factory(_TaskFactory(loop.get_task_factory()))
            context.run(_branches.set, self.branches)
        self._handler = asyncio.create_task(call, context=context)
        return self._handler

    @property
    def has_begun(self) -> bool:
        return self._delivery is not None

    def begin(self) -> None:
        self._delivery = asyncio.create_task(self._deliver(), context=contextvars.Context())

    @contextlib.asynccontextmanager
    async def around(self, operation: Operation, *, is_in_saga: bool) -> AsyncIterator[None]:
        """While the cancellation is pending, ordinary work does not begin."""
        if self.is_delivered and is_in_saga:
            is_refused = operation.is_cancellable or operation.role not in (None, "none")
        else:
            is_refused = operation.is_cancellable and self.branches.has_swallowed()
        if is_refused:
            await self._refuse(operation)
        is_pending = self._delivery is not None
        may_compensate = not (self.is_delivered or is_in_saga)
        if may_compensate and self._compensations.includes(operation, follows_cancellation=is_pending):
            operation.is_cancellable = False
        if (branch := asyncio.current_task()) is not None:
            self._open[operation] = branch
        self._has_changed.set()
        try:
            if is_pending and self._concerns(operation):
                await self._order.wait(math.inf, f"waits at {operation.name} for its cancellation")
            yield
            self._compensations.note_outcome(operation, is_failure=False)
            self.branches.turn += 1
        except Cancelled:
            self.branches.note_raised(operation.place)
            raise
        except Exception:
            self._compensations.note_outcome(operation, is_failure=True)
            self.branches.turn += 1
            raise
        finally:
            self._open.pop(operation, None)
            self._has_changed.set()

    async def _refuse(self, operation: Operation) -> None:
        self._refusals += 1
        self.branches.turn += self._refusals % _REFUSALS_MAX == 0
        if self.branches.note_raised(operation.place):
            self.close()
        await asyncio.sleep(0)
        raise asyncio.CancelledError if self.branches.is_over else self.branches.error()

    def close(self) -> None:
        """As at a suspension, `finally` blocks run, and can begin no operation."""
        self.branches.is_over = True
        self._order.close()
        self._handler.cancel()
        if self._delivery is not None:
            self._delivery.cancel()

    def unfinished_branch(self) -> asyncio.Task[Any] | None:
        is_cleaning_up = self.branches.is_cancelled and not self.branches.is_over
        return next(iter(self._open.values()), None) if is_cleaning_up else None

    def _concerns(self, operation: Operation) -> bool:
        if not self._has_cleanup:
            return True
        return operation.is_cancellable and (not self.is_delivered or not self._is_told(self._open[operation]))

    def _is_told(self, task: asyncio.Task[Any]) -> bool:
        return self.branches.has_cancellation(self.branches.of(task))

    async def _deliver(self) -> None:
        order, now = self._order, self._order.time
        # As the earliest possible deadline, it comes after the given messages and the running steps.
        await order.wait(math.nextafter(now, math.inf))
        order.time = now
        while not self._open or not all(map(self._concerns, self._open)):
            self._has_changed.clear()
            await self._has_changed.wait()
        self.is_delivered = True
        if not self._has_cleanup:
            return self.close()
        self.branches.begin_cancellation()
        while True:
            self._has_changed.clear()
            open = [task for each, task in self._open.items() if each.is_cancellable]
            # Once a branch has passed the cancellation on, those that it has not reached get their own.
            await (
                order.wait(order.time) if any(map(self.branches.cancel_outermost, open)) else self._has_changed.wait()
            )
