"""A task type together with its function and its options."""

import inspect
from collections.abc import Callable, Sequence
from typing import Any

from ._annotations import annotation_of, signature_of
from ._around import Hook
from ._failed_tries import FailedTries
from ._history import patterns_of
from ._index import IndexFunctions, checked_index
from ._tries import Tries
from .errors import invalid
from .tasks import Defaults, TaskType, checked_defaults

#: Converts an older payload. It gets plain JSON, and the version that wrote it, if that is known. It may be an `async
#: def`.
Migrate = Callable[[Any, int | None], object]


class Handler[P, R](TaskType[P, R]):
    """
    What `App.task` and `App.workflow` make of a function. Pass it wherever a call takes a type, or to `FakeContext`.
    """

    def __init__(
        self,
        function: Callable[..., Any],
        name: str | None,
        version: int,
        *,
        is_workflow: bool,
        tries: Tries | None = None,
        errors: Sequence[type[Exception]] = (),
        changed: Sequence[str] = (),
        cleanup_ms: int | None = None,
        has_cleanup: bool = False,
        migrate: Migrate | None = None,
        defaults: Defaults = None,
        index: IndexFunctions | None = None,
        was_always_strict: bool = False,
    ) -> None:
        if isinstance(inspect.unwrap(function), TaskType):
            advice = "put other decorators below that of the app, or use App(around=...)"
            raise invalid("handler", f"is already defined, and would lose its version and its options; {advice}")
        if migrate is not None and not callable(migrate):
            raise invalid("migrate", "must be a function, as in (payload, from_version)")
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
        self.tries = tries or Tries()
        self.failed_tries = FailedTries(name)
        self.errors = tuple(errors)
        self.is_changed = patterns_of(tuple(changed))
        #: The time for its cleanup, if the workflow gives one.
        self.cleanup_ms = cleanup_ms
        self.has_cleanup = has_cleanup
        self.migrate = migrate
        self.defaults = checked_defaults(self, defaults)
        self.index = checked_index(index)
        #: It states `strict_results=True`, so none of its stored runs has gone on from a validator's exception.
        self.was_always_strict = was_always_strict
        self.has_failure_hook = False
        self.has_warned_of_payload = False
        #: Those of its app.
        self.around: Sequence[Hook] = ()
        self.__doc__ = function.__doc__
