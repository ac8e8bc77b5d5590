"""`on_failure`: the workflow that the leader submits each time a task has failed permanently."""

import hashlib
import inspect
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ._hooked import hooked_task
from ._stored_errors import ErrorClasses, restored_error
from .context import Context
from .errors import DoNotRetry, invalid

_TYPE_LENGTH_MAX = 63
_SUFFIX = ":failed"


@dataclass(frozen=True)
class FailedTask:
    """The failed task, as an `on_failure` hook receives it."""

    #: The task's id.
    id: str
    #: The name of its type.
    type: str
    #: Its name, if it has one.
    name: str | None
    #: Its payload as plain JSON. It is not validated, since an invalid payload may have caused the failure.
    payload: Any
    #: Its error, with the original's text and causes.
    error: Exception
    #: The id of its parent, if it has one.
    parent: str | None
    #: The strings that it carried.
    carried: Mapping[str, str]
    #: The version of the code that submitted the payload. None if the submitter stated no version, as is usual for
    #: version 1.
    payload_version: int | None = field(default=None, compare=False)


#: An `async def` that runs as a workflow after a task has failed permanently.
OnFailure = Callable[[Context, FailedTask], Awaitable[object]]


def hook_type_of(type: str) -> str:
    """The leader derives the same name."""
    if len(type + _SUFFIX) <= _TYPE_LENGTH_MAX:
        return type + _SUFFIX
    return type[:48] + hashlib.sha256(type.encode()).hexdigest()[:8] + _SUFFIX


def as_workflow(hook: OnFailure, errors: ErrorClasses) -> Callable[[Context, Any], Awaitable[None]]:
    if not inspect.iscoroutinefunction(hook):
        raise invalid("on_failure", "must be an async def, as in (ctx, failed), because it is a workflow")

    async def workflow(context: Context, payload: Any) -> None:
        if (failure := context._failure) is None:
            raise DoNotRetry("only the leader submits the task of on_failure, when another task has failed")
        id, type, error = failure["id"], failure["type"], restored_error(failure["error"], errors)
        name, parent, version = failure.get("name"), failure.get("parent"), failure.get("payloadVersion")
        hooked_task.set(id)
        await hook(context, FailedTask(id, type, name, payload, error, parent, context.carried, version))
        if context._successor is not None:
            raise DoNotRetry("on_failure cannot use continue_as_new")

    return workflow
