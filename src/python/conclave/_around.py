"""
`around`: hooks that surround each attempt and each try of a step. A hook lends its context variables and learns the
outcome. It cannot change or prevent the work, so a replay need not know of it.
"""

import asyncio
import contextlib
import contextvars
import inspect
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Any, Literal

from ._carried import carried_in
from ._connection import log
from ._output import Try
from ._threads import in_thread
from ._wire import Assignment
from .errors import RetryLater, invalid

Status = Literal["completed", "failed", "suspended", "stopped"]


@dataclass(frozen=True)
class TaskInfo:
    """The task to which a `Work` belongs."""

    #: The task's id.
    id: str
    #: The name of its type.
    type: str
    #: Its name, if it has one.
    name: str | None
    #: The number of the attempt, from 1.
    attempt: int


@dataclass
class Work:
    """The attempt or the try that an `around` hook surrounds."""

    #: Whether it is an attempt of a task, or a try of a step.
    kind: Literal["attempt", "step"]
    #: The task's type, or the step's name.
    name: str
    #: Counts the attempts of the task, or the tries of the step, from 1.
    number: int
    #: The task to which it belongs.
    task: TaskInfo
    #: The strings that the task carries.
    carried: Mapping[str, str]
    #: The work is a plain `def`, and the hook runs in its thread.
    is_in_thread: bool = False
    #: None until the work has ended. Then `completed`, `failed`, `suspended` or `stopped`.
    status: Status | None = None
    #: What the work has raised, if it has failed.
    error: BaseException | None = None


#: A hook. It returns a context manager, or is a generator function with one `yield`.
Around = Callable[[Work], AbstractContextManager[object] | Iterator[object]]
#: Gives the status and the error of work that has raised this, or has returned.
_Judge = Callable[[BaseException | None], tuple[Status, BaseException | None]]


class Hook:
    def __init__(self, around: Around) -> None:
        inner = inspect.unwrap(around)
        if not callable(around) or inspect.iscoroutinefunction(inner) or inspect.isasyncgenfunction(inner):
            raise invalid("around", "must list plain functions that yield once, or that return a context manager")
        self._around = around
        self._has_warned = False

    def manager_for(self, work: Work) -> AbstractContextManager[object]:
        made: Any = self._around(work)
        return contextlib.contextmanager(lambda: made)() if inspect.isgenerator(made) else made

    def warn(self, error: Exception) -> None:
        if not self._has_warned:
            self._has_warned = True
            log.warning("a hook of around has raised; the work goes on, and this is logged once", exc_info=error)


class Surrounded:
    """The hooks of one piece of work. The first is the outermost."""

    def __init__(self, hooks: Sequence[Hook], work: Work, judge: _Judge) -> None:
        self.work = work
        self._hooks = hooks
        self._judge = judge
        self._entered: list[tuple[Hook, AbstractContextManager[object]]] = []

    def enter(self) -> None:
        for hook in self._hooks:
            try:
                manager = hook.manager_for(self.work)
                manager.__enter__()
                self._entered.append((hook, manager))
            except Exception as error:
                hook.warn(error)

    def leave(self, status: Status, error: BaseException | None) -> None:
        """Each hook gets the error, whether or not an inner one has caught it."""
        if self.work.status is None:
            self.work.status, self.work.error = status, error if status == "failed" else None
        while self._entered:
            hook, manager = self._entered.pop()
            try:
                if error is None:
                    manager.__exit__(None, None, None)
                else:
                    manager.__exit__(type(error), error, error.__traceback__)
            except Exception as raised:
                if raised is not error:
                    hook.warn(raised)

    async def call(
        self, function: Callable[..., Any], arguments: tuple[object, ...], on_begin: Callable[[], object] = lambda: None
    ) -> Any:
        """Like `_loop.call`. If a plain function returns an awaitable, the hooks end on the loop when that has."""
        if inspect.iscoroutinefunction(function):
            on_begin()
            return await self._finish(self._begin(function, arguments))
        # A context variable can be reset only in the very context in which it was set.
        context = contextvars.copy_context()
        self.work.is_in_thread = True
        try:
            result = await in_thread(lambda: context.run(self._begin, function, arguments), on_begin)
            self.work.is_in_thread = not inspect.isawaitable(result)
            return (
                result if self.work.is_in_thread else await asyncio.create_task(self._finish(result), context=context)
            )
        except asyncio.CancelledError as error:
            # A thread that still runs has the context, and leaves the hooks itself.
            with contextlib.suppress(RuntimeError):
                context.run(self.leave, *self._judge(error))
            raise

    def _begin(self, function: Callable[..., Any], arguments: tuple[object, ...]) -> Any:
        self.enter()
        try:
            result = function(*arguments)
        except BaseException as error:
            self.leave(*self._judge(error))
            raise
        if not inspect.isawaitable(result):
            self.leave(*self._judge(None))
        return result

    async def _finish(self, running: Awaitable[Any]) -> Any:
        try:
            result = await running
        except BaseException as error:
            self.leave(*self._judge(error))
            raise
        self.leave(*self._judge(None))
        return result


class AttemptHooks:
    def __init__(self, hooks: Sequence[Hook], assignment: Assignment) -> None:
        self._hooks = hooks
        self._task = TaskInfo(assignment["id"], assignment["type"], assignment.get("name"), assignment["attempt"])
        self._carried = carried_in(assignment)

    def for_attempt(self, is_aborted: Callable[[], bool]) -> Surrounded:
        work = Work("attempt", self._task.type, self._task.attempt, self._task, self._carried)
        return Surrounded(self._hooks, work, lambda error: ("stopped", error) if is_aborted() else judged(error))

    def for_try(self, current: Try) -> Surrounded:
        work = Work("step", current.step, current.number, self._task, self._carried)

        def judge(error: BaseException | None) -> tuple[Status, BaseException | None]:
            # The outcome of a thread counts unless it has noticed that it was stopped.
            has_run_on = work.is_in_thread and not current.has_noticed and not isinstance(error, asyncio.CancelledError)
            if not current.is_stopped or has_run_on:
                return judged(error)
            return ("stopped", error) if current.timeout is None else ("failed", current.timeout)

        return Surrounded(self._hooks, work, judge)


def judged(error: BaseException | None) -> tuple[Status, BaseException | None]:
    return "completed" if error is None else "suspended" if isinstance(error, RetryLater) else "failed", error
