"""The handlers of a worker."""

import inspect
from collections.abc import Callable, Coroutine, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import replace
from typing import Any, Protocol, TypeVar, overload

from ._annotations import annotation_of, signature_of
from ._history import patterns_of
from ._operations import Tries
from .context import Context, StepOptions, tries_with
from .errors import invalid
from .tasks import Duration, TaskType

P = TypeVar("P")
R = TypeVar("R")

#: The five pauses last between one and two minutes in all, which outlasts the restart of a database.
_DEFAULT_TRIES = Tries(retries=5, backoff_ms=4000, timeout_ms=None, expected_retries=0)
_VERSIONS_MAX = 16


class Handler(TaskType[P, R]):
    """A task type with its function. Submit it, or call it with a fake context in a test."""

    def __init__(
        self,
        function: Callable[..., Any],
        name: str | None,
        version: int,
        *,
        is_workflow: bool,
        tries: Tries = _DEFAULT_TRIES,
        errors: Sequence[type[Exception]] = (),
        changed: Sequence[str] = (),
    ) -> None:
        name = name or function.__name__
        parameters = list(signature_of(function).parameters.values())
        if not parameters or any(each.default is each.empty for each in parameters[2:]):
            raise invalid(name, "must take a context and at most one payload, as in (ctx, order: Order)")
        if is_workflow and not inspect.iscoroutinefunction(function):
            raise invalid(name, "must be an async def, because it is a workflow")
        payload = annotation_of(function, parameters[1].name) if len(parameters) > 1 else Any
        super().__init__(name, payload=payload, result=annotation_of(function, "return"), version=version)
        self.function = function
        self.takes_payload = len(parameters) > 1
        self.is_workflow = is_workflow
        self.tries = tries
        self.errors = tuple(errors)
        self.is_changed = patterns_of(tuple(changed))
        self.__doc__ = function.__doc__


class _Decorator(Protocol):
    @overload
    def __call__(self, function: Callable[[Context, P], Coroutine[Any, Any, R]], /) -> Handler[P, R]: ...
    @overload
    def __call__(self, function: Callable[[Context], Coroutine[Any, Any, R]], /) -> Handler[None, R]: ...
    @overload
    def __call__(self, function: Callable[[Context, P], R], /) -> Handler[P, R]: ...
    @overload
    def __call__(self, function: Callable[[Context], R], /) -> Handler[None, R]: ...


class App:
    """Run it with `python -m conclave MODULE:NAME`."""

    def __init__(self, *, lifespan: Callable[[], AbstractAsyncContextManager[object]] | None = None) -> None:
        """`lifespan` is entered on the loop of the handlers before the worker joins, and left after it has left."""
        self.lifespan = lifespan
        #: By type and version.
        self.handlers: dict[str, dict[int, Handler[Any, Any]]] = {}

    def task(self, name: str | None = None, *, version: int = 1) -> _Decorator:
        """A handler that runs from start to end in each attempt. A plain `def` runs in a thread."""
        _check_name(name, "task")

        def decorate(function: Callable[..., Any]) -> Handler[Any, Any]:
            return self._add(Handler(function, name, version, is_workflow=False))

        return decorate

    def workflow(
        self,
        name: str | None = None,
        *,
        version: int = 1,
        errors: Sequence[type[Exception]] = (),
        changed: Sequence[str] = (),
        step_retries: float = 5,
        step_backoff: Duration = 4,
        step_timeout: Duration | None = None,
    ) -> _Decorator:
        """
        A handler whose steps and waits are recorded. A step that raises one of `errors` gets no default retries.
        `changed` lists the names that this code has added or removed, in which `*` stands for any text.
        """
        _check_name(name, "workflow")
        if not isinstance(errors, list | tuple) or not all(_is_error_class(each) for each in errors):
            raise invalid("errors", "must be a list of exception classes")
        if not isinstance(changed, list | tuple) or not all(isinstance(each, str) for each in changed):
            raise invalid("changed", "must be a list of names")
        options = StepOptions(retries=step_retries, backoff=step_backoff, timeout=step_timeout)
        tries = replace(tries_with(_DEFAULT_TRIES, options, "step_"), expected_retries=0)

        def decorate(function: Callable[..., Any]) -> Handler[Any, Any]:
            return self._add(
                Handler(function, name, version, is_workflow=True, tries=tries, errors=errors, changed=changed)
            )

        return decorate

    def _add(self, handler: Handler[Any, Any]) -> Handler[Any, Any]:
        versions = self.handlers.setdefault(handler.name, {})
        if handler.version in versions:
            raise invalid(handler.name, f"already has a handler of version {handler.version}")
        if len(versions) == _VERSIONS_MAX:
            raise invalid(handler.name, f"may have at most {_VERSIONS_MAX} versions in one process")
        versions[handler.version] = handler
        return handler


def _check_name(name: object, decorator: str) -> None:
    if name is not None and not isinstance(name, str):
        raise invalid("name", f"must be a string; write @app.{decorator}() with its parentheses")


def _is_error_class(value: object) -> bool:
    return isinstance(value, type) and issubclass(value, Exception)
