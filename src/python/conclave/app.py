"""The handlers of a worker."""

from collections.abc import Callable, Coroutine, Sequence
from contextlib import AbstractAsyncContextManager
from typing import Any, Literal, Protocol, overload

from ._around import Around, Hook
from ._failure import OnFailure, as_workflow, hook_type_of
from ._handler import Handler as Handler
from ._handler import Migrate as Migrate
from ._index import IndexFunctions
from ._tries import Tries
from .context import Context, StepOptions, tries_with
from .errors import invalid, milliseconds
from .tasks import Defaults, Duration
from .votes import Voter

_VERSIONS_MAX = 16
_CLEANUP_MS_MAX = 365 * 86_400_000


class _Decorator(Protocol):
    @overload
    def __call__[P, R](self, function: Callable[[Context, P], Coroutine[Any, Any, R]], /) -> Handler[P, R]: ...
    @overload
    def __call__[R](self, function: Callable[[Context], Coroutine[Any, Any, R]], /) -> Handler[None, R]: ...
    @overload
    def __call__[P, R](self, function: Callable[[Context, P], R], /) -> Handler[P, R]: ...
    @overload
    def __call__[R](self, function: Callable[[Context], R], /) -> Handler[None, R]: ...


class App:
    """The handlers of a worker. Run them with `python -m conclave MODULE:NAME`, or with a `Worker`."""

    def __init__(
        self,
        *,
        lifespan: Callable[[], AbstractAsyncContextManager[object]] | None = None,
        around: Sequence[Around] = (),
    ) -> None:
        """
        Creates an app without handlers. Its decorators add them.

        Args:
            lifespan: Returns a context manager, which the worker enters on the handlers' event loop before it joins,
                and exits after it has left. Open pools and clients there.
            around: Hooks that surround each attempt, and each try of a step.
        """
        if not isinstance(around, list | tuple):
            raise invalid("around", "must be a list of hooks")
        self._around = [Hook(each) for each in around]
        #: The types that have `on_failure`, by the type of its workflow.
        self.failure_hooks: dict[str, str] = {}
        self.lifespan = lifespan
        #: By type and version.
        self.handlers: dict[str, dict[int, Handler[Any, Any]]] = {}
        self.voter: Voter | None = None

    def task(
        self,
        name: str | None = None,
        *,
        version: int = 1,
        defaults: Defaults = None,
        migrate: Migrate | None = None,
        on_failure: OnFailure | None = None,
    ) -> _Decorator:
        """
        Defines a handler that runs from its start in each attempt. The function takes a `Context` and at most one
        payload. A plain `def` runs in a thread.

        Args:
            name: The name of the type. Default: the function's name.
            version: The version of this code. An app may have several versions of a type.
            defaults: Options for each task of the type, however it is submitted.
            migrate: Converts a payload that an older version has submitted.
            on_failure: A workflow that runs each time a task of the type has failed permanently.
        """
        _check_name(name, "task")

        def decorate(function: Callable[..., Any]) -> Handler[Any, Any]:
            handler: Handler[Any, Any] = Handler(
                function, name, version, is_workflow=False, migrate=migrate, defaults=defaults
            )
            return self._add(handler, on_failure)

        return decorate

    def workflow(
        self,
        name: str | None = None,
        *,
        version: int = 1,
        defaults: Defaults = None,
        index: IndexFunctions | None = None,
        errors: Sequence[type[Exception]] = (),
        changed: Sequence[str] = (),
        step_retries: float | None = None,
        step_backoff: Duration | None = None,
        step_timeout: Duration | None = None,
        strict_results: Literal[True] | None = None,
        cleanup: Duration | Literal[False] | None = None,
        migrate: Migrate | None = None,
        on_failure: OnFailure | None = None,
    ) -> _Decorator:
        """
        Defines a handler whose steps and waits are recorded, so that it continues after a crash. The function is a
        deterministic `async def` that takes a `Context` and at most one payload.

        Args:
            name: The name of the type. Default: the function's name.
            version: The version of this code. An app may have several versions of a type.
            defaults: Options for each task of the type, however it is submitted.
            migrate: Converts a payload that an older version has submitted.
            on_failure: A workflow that runs each time a task of the type has failed permanently.
            index: Up to eight fields by which the filter `where` finds runs. `ctx.index` changes them.
            errors: Exception classes that are final: a step that raises one is not retried.
            changed: The names of steps and waits that this code adds, removes or moves on purpose. `*` stands for any
                text.
            step_retries: The default of a step's `retries`.
            step_backoff: The default of a step's `backoff`.
            step_timeout: The default of a step's `timeout`.
            strict_results: Has no effect. A step's result that fails validation always stops the task.
            cleanup: How long the handler may run steps after its task is cancelled or has expired. With False, it stops
                where it is. Default: seven days.
        """
        _check_name(name, "workflow")
        if not isinstance(errors, list | tuple) or not all(_is_error_class(each) for each in errors):
            raise invalid("errors", "must be a list of exception classes")
        if not isinstance(changed, list | tuple) or not all(isinstance(each, str) for each in changed):
            raise invalid("changed", "must be a list of names")
        if strict_results is not None and strict_results is not True:
            advice = "to catch a validator's exception in the handler, raise a class of your own"
            raise invalid("strict_results", f"is always on, so leave it out; {advice}")
        options = StepOptions(retries=step_retries, backoff=step_backoff, timeout=step_timeout)
        tries = tries_with(Tries(), options, "step_")
        cleanup_ms = None if cleanup is None or cleanup is False else milliseconds(cleanup, "cleanup")
        if cleanup_ms is not None and not 1 <= cleanup_ms <= _CLEANUP_MS_MAX:
            raise invalid("cleanup", "must be from a millisecond to a year")

        def decorate(function: Callable[..., Any]) -> Handler[Any, Any]:
            handler: Handler[Any, Any] = Handler(
                function,
                name,
                version,
                is_workflow=True,
                tries=tries,
                errors=errors,
                changed=changed,
                cleanup_ms=cleanup_ms,
                has_cleanup=cleanup is not False,
                migrate=migrate,
                defaults=defaults,
                index=index,
                was_always_strict=strict_results is True,
            )
            return self._add(handler, on_failure)

        return decorate

    def vote[V: Voter](self) -> Callable[[V], V]:
        """
        Defines the function that casts the worker's vote. It gets a `Proposal`, and returns a `Vote` or a `Choice`. A
        worker without one does not vote.
        """

        def decorate(function: V) -> V:
            if self.voter is not None:
                raise invalid("vote", "already has a function; let one function decide by the proposal's type")
            self.voter = function
            return function

        return decorate

    def _add(self, handler: Handler[Any, Any], on_failure: OnFailure | None) -> Handler[Any, Any]:
        if handler.name in self.failure_hooks:
            raise invalid(handler.name, f"is the type of the on_failure of {self.failure_hooks[handler.name]}")
        if on_failure is None:
            return self._add_version(handler)
        type, workflow = hook_type_of(handler.name), as_workflow(on_failure, handler.errors)
        if type in self.handlers and type not in self.failure_hooks:
            raise invalid("on_failure", f"needs the type {type}, which has a handler of its own")
        self._add_version(handler)
        self._add_version(
            Handler(workflow, type, handler.version, is_workflow=True, was_always_strict=handler.was_always_strict)
        )
        self.failure_hooks[type] = handler.name
        handler.has_failure_hook = True
        return handler

    def _add_version(self, handler: Handler[Any, Any]) -> Handler[Any, Any]:
        handler.around = self._around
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
