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
    """Run it with `python -m conclave MODULE:NAME`."""

    def __init__(
        self,
        *,
        lifespan: Callable[[], AbstractAsyncContextManager[object]] | None = None,
        around: Sequence[Around] = (),
    ) -> None:
        """
        `lifespan` is entered on the loop of the handlers before the worker joins, and left after it has left.
        The hooks in `around` surround each attempt and each try of a step.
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
        A handler that runs from start to end in each attempt. A plain `def` runs in a thread.
        `defaults` are options of `submit`, or a function of the payload that returns them. They apply to each task of
        the type, however it is submitted, and the submitter's own options win.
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
        A handler whose steps and waits are recorded. A step that raises is tried for an hour, unless the
        error is among `errors`.
        `changed` lists the names that this code has added or removed, in which `*` stands for any text.
        `index` has up to eight fields by which `where` finds runs, each with a function of the payload.
        `defaults` are as for `task`. `strict_results` is always on: a step's refused result stops the task.
        `cleanup` is how long the handler may go on with steps after its task is cancelled or has expired: by default
        seven days. With `False`, it stops where it is.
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
        """The function that decides each worker's vote on a proposal. Without one, a worker is no voter."""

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
