"""Task types, the options of a task, and the addresses of messages."""

import inspect
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, TypedDict

from ._carried import Carried, carried_field
from ._defaults_mark import APPLIED
from ._values import Json, codec_for, plain
from .errors import ConclaveError, field_of, invalid, milliseconds

#: A `timedelta`, or a number of seconds.
Duration = timedelta | float

_NO_START = sentinel("_NO_START")


class TaskType[P, R]:
    """
    The name, payload and result of a type of task. Each handler is one. Create one yourself for a type that another
    program handles.
    """

    is_workflow = False
    #: Options in their wire form, or a function of the payload. Only a decorator sets them.
    defaults: Json | Callable[[Any], TaskOptions] | None = None
    #: Never set. It makes `P` invariant; otherwise a checker would widen it to fit any payload.
    _invariant: Callable[[P], P]

    def __init__(self, name: str, *, payload: type[P] | Any = Any, result: type[R] | Any = Any, version: int = 1):
        """
        Raises `INVALID` for a type that cannot be stored.

        Args:
            payload: The type of the payload. Default: any JSON.
            result: The type of the result. Default: plain JSON.
            version: The tasks go only to workers that have at least this version of the handler.
        """
        if not isinstance(name, str) or not name:
            raise invalid("type", "must be a task type, or the name of one")
        if type(version) is not int or version < 1:
            raise invalid("version", "must be a whole number from 1")
        #: The name by which the fleet knows the type.
        self.name = name
        #: The version of its handler.
        self.version = version
        self.payload = codec_for(payload, f"the payload of {name}")
        self.result = codec_for(result, f"the result of {name}")

    def __repr__(self) -> str:
        return f"<task type {self.name}, version {self.version}>"


class DaemonOptions(TypedDict, total=False):
    """The options of a task that runs until it is stopped."""

    #: If False, the daemon is not moved to even out the load. Default: True.
    rebalance: bool
    #: An attempt fails when it has not called `ctx.progress` for this long.
    progress_timeout: Duration


class BackoffOptions(TypedDict, total=False):
    """The backoff before a retry. It doubles with each retry, and jitter shortens it by up to half."""

    #: The backoff before the first retry.
    first: Duration
    #: The longest backoff.
    max: Duration


class TaskOptions(TypedDict, total=False):
    """The options of one task."""

    #: At most one open task of a type has this name. A second submit returns that task.
    name: str
    #: With `name`. If True, a second submit returns the first task even after that has ended, for 30 days. If False, it
    #: starts another. By default it starts another, but raises `ALREADY_ENDED` if it repeats the payload of a completed
    #: workflow.
    once: bool
    #: With `name`. Cancels the task that has the name if that has not begun or is a daemon, and otherwise waits for its
    #: end. With `delay`, this is a debounce.
    replaces: bool
    #: Submitting the same task with this key returns the first task, until three days after its end.
    idempotency_key: str
    #: From 1 to 10. Tasks with 10 run first. Default: 5.
    priority: int
    #: The most retries after failed attempts. Default: 3, or as many as fit into an hour if the task's service is down
    #: or another task has begun it.
    max_retries: int
    #: The backoff before a retry. A single duration sets the first backoff.
    backoff: Duration | BackoffOptions
    #: An attempt that runs longer is stopped, and counts as failed. Default: no limit.
    timeout: Duration
    #: How long the task waits before it may run, up to a year.
    delay: Duration
    #: Instead of `delay`, the time from which the task may run. It needs a time zone.
    run_at: datetime
    #: With `replaces`. The task is due at most this long after the first of the tasks that replaced each other.
    max_delay: Duration
    #: The task fails with `EXPIRED` if no agent has it this long after its submission. A running workflow then stops as
    #: for a cancellation.
    expires: Duration
    #: The task's group as `KIND:NAME`, such as `tenant:acme`. Groups take turns, and can be limited and paused.
    group: str
    #: What each attempt uses of a rate limit, such as a model's tokens. Default: 1.
    cost: int
    #: Up to ten texts by which filters find the task, such as `customer:42`. Its children inherit them.
    tags: Sequence[str]
    #: Only agents with all of these capabilities get the task.
    capabilities: Sequence[str]
    #: The id of the only agent that may run the task.
    agent: str
    #: The task runs until it returns, is cancelled or raises `DoNotRetry`. It restarts after any other error, and can
    #: move between agents. A workflow cannot be a daemon.
    daemon: bool | DaemonOptions
    #: Whether the task's output and logs are stored. Default: only for workflows and named tasks.
    keep_output: bool
    #: Up to 2 KiB of strings, which the handler reads as `ctx.carried`. Its children and messages inherit them.
    carried: Carried


#: Options for each task of a type, or a function that returns them for a payload. A submitter's own options win.
Defaults = TaskOptions | Callable[[Any], TaskOptions] | None

#: By wire option, those that a task cannot have beside it.
_CONFLICTS = {
    "delayMs": ["runAt"],
    "runAt": ["delayMs"],
    "daemon": ["runTimeoutMs", "expiresMs"],
    "runTimeoutMs": ["daemon"],
    "expiresMs": ["daemon"],
    "once": ["replaces"],
    "replaces": ["once"],
}
#: The address of a message names the task that it starts.
_NOT_FOR_A_START = {"name", "once", "replaces", "maxDelayMs", "idempotencyKey"}
_WIRE_NAMES = {
    "idempotency_key": "idempotencyKey",
    "max_retries": "maxRetries",
    "timeout": "runTimeoutMs",
    "delay": "delayMs",
    "max_delay": "maxDelayMs",
    "expires": "expiresMs",
    "capabilities": "requiredCapabilities",
    "keep_output": "keepOutput",
}


def type_of[P, R](given: TaskType[P, R] | str) -> TaskType[P, R]:
    return given if isinstance(given, TaskType) else TaskType(given)


def task_fields(type: TaskType[Any, Any], payload: object, options: Mapping[str, object]) -> Json:
    """A task on the wire, without its `type`. Raises `INVALID`; the leader checks the values of the options."""
    stored = type.payload.dump_checked(payload, "payload", type.name)
    fields = _option_fields(type, options)
    if callable(type.defaults):
        fields = _with_defaults(type, type.payload.load(stored, "payload"), fields) | APPLIED
    elif type.defaults:
        fields = _with_defaults(type, None, fields)
    fields["payload"] = stored
    return fields | version_field(type)


def version_field(type: TaskType[Any, Any]) -> Json:
    """A task or message that was made for a version needs a handler of at least that version."""
    return {"minVersion": type.version} if type.version > 1 else {}


def checked_defaults(type: TaskType[Any, Any], defaults: Defaults) -> Json | Callable[[Any], TaskOptions] | None:
    """What a type keeps of its option `defaults`. Raises `INVALID`."""
    if inspect.iscoroutinefunction(defaults):
        raise invalid("defaults", "must not be an async def")
    return defaults if defaults is None or callable(defaults) else _as_defaults(type, defaults)


def default_fields(type: TaskType[Any, Any], payload: object, overruled: Collection[str]) -> Json:
    """A task's defaults on the wire, without those of these names. Raises what the type's function raises."""
    defaults = _as_defaults(type, type.defaults(payload)) if callable(type.defaults) else type.defaults or {}
    return {name: value for name, value in defaults.items() if name not in overruled}


def _with_defaults(type: TaskType[Any, Any], payload: object, own: Json) -> Json:
    """A default also yields to an option that it conflicts with, as in `addedDefaults` of the leader."""
    conflicts = [each for name in own if own[name] is not False for each in _CONFLICTS.get(name, ())]
    fields = default_fields(type, payload, conflicts) | own
    if "maxDelayMs" not in own and fields.get("replaces") is not True:
        fields.pop("maxDelayMs", None)
    return fields


def _as_defaults(type: TaskType[Any, Any], options: object) -> Json:
    if not isinstance(options, Mapping):
        raise invalid("defaults", 'must be options, such as {"max_retries": 0}, or a function that returns them')
    try:
        return _option_fields(type, options)
    except ConclaveError as error:
        raise invalid(f"defaults.{field_of(error)}", error.fields[0]["message"]) from None


def _option_fields(type: TaskType[Any, Any], options: Mapping[str, object]) -> Json:
    fields: Json = {}
    for key, value in options.items():
        if key not in TaskOptions.__annotations__:
            raise invalid(key, f"is not an option of a task; those are {', '.join(TaskOptions.__annotations__)}")
        name = _WIRE_NAMES.get(key, key)
        if key == "carried":
            fields |= carried_field(value)
        elif value is None:
            continue
        elif key == "backoff":
            fields["backoff"] = _backoff_field(value)
        elif key == "daemon" and isinstance(value, Mapping):
            fields["daemon"] = _daemon_field(value)
        elif key == "run_at":
            fields["runAt"] = _run_at_field(value)
        else:
            fields[name] = milliseconds(value, key) if name.endswith("Ms") else plain.dump(value, key)
    if fields.get("daemon", False) is not False and type.is_workflow:
        raise invalid("daemon", "is only for a plain task, not for a workflow")
    return fields


def _backoff_field(backoff: object) -> Json:
    if not isinstance(backoff, Mapping):
        return {"firstMs": milliseconds(backoff, "backoff")}
    for key in backoff.keys() - BackoffOptions.__annotations__.keys():
        raise invalid(f"backoff.{key}", "is not an option of a backoff; those are first and max")
    return {f"{key}Ms": milliseconds(value, f"backoff.{key}") for key, value in backoff.items() if value is not None}


def _daemon_field(daemon: Mapping[str, object]) -> Json:
    for key in daemon.keys() - DaemonOptions.__annotations__.keys():
        raise invalid(f"daemon.{key}", "is not an option of a daemon; those are rebalance and progress_timeout")
    fields: Json = {key: plain.dump(value, "daemon") for key, value in daemon.items() if key == "rebalance"}
    if (timeout := daemon.get("progress_timeout")) is not None:
        fields["progressTimeoutMs"] = milliseconds(timeout, "daemon.progress_timeout")
    return fields


def _run_at_field(time: object) -> int:
    if not isinstance(time, datetime) or time.utcoffset() is None:
        raise invalid("run_at", "must be a datetime with a time zone")
    return round(time.timestamp() * 1000)


@dataclass(frozen=True)
class Address:
    """The recipient of a message. Make one with `named`."""

    to: Json
    #: The other fields of the message on the wire.
    fields: Json


def named(type: TaskType[Any, Any] | str, name: str, *, or_start: object = _NO_START) -> Address:
    """
    Addresses the open task of this type and name, for `ctx.send` and `ctx.request`.

    Args:
        or_start: If no open task has the name, a message first starts one with this payload. Default: the message is
            refused.
    """
    type = type_of(type)
    if not isinstance(name, str) or not name:
        raise invalid("name", "must be a string that is not empty")
    fields = version_field(type)
    if or_start is not _NO_START:
        start = task_fields(type, or_start, {})
        fields["orStart"] = {key: value for key, value in start.items() if key not in _NOT_FOR_A_START}
    return Address({"type": type.name, "name": name}, fields)


def actor_address(type: str, name: str) -> Address:
    # These retries outnumber the crashes after which an actor rejects a call.
    return Address(named(type, name).to, {"orStart": {"maxRetries": 5}})


def call_message(method: str, argument: object) -> Json:
    if not isinstance(method, str) or not method:
        raise invalid("method", "must be the name of a method")
    return {"type": method} if argument is None else {"type": method, "argument": argument}
