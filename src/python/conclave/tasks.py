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
    """A type's name, payload and result. `App` makes these; make one yourself for a type that is handled elsewhere."""

    is_workflow = False
    #: Options in their wire form, or a function of the payload. Only a decorator sets them.
    defaults: Json | Callable[[Any], TaskOptions] | None = None
    #: Never set. It makes `P` invariant; otherwise a checker would widen it to fit any payload.
    _invariant: Callable[[P], P]

    def __init__(self, name: str, *, payload: type[P] | Any = Any, result: type[R] | Any = Any, version: int = 1):
        if not isinstance(name, str) or not name:
            raise invalid("type", "must be a task type, or the name of one")
        if type(version) is not int or version < 1:
            raise invalid("version", "must be a whole number from 1")
        self.name = name
        self.version = version
        self.payload = codec_for(payload, f"the payload of {name}")
        self.result = codec_for(result, f"the result of {name}")

    def __repr__(self) -> str:
        return f"<task type {self.name}, version {self.version}>"


class DaemonOptions(TypedDict, total=False):
    """The options of a task that runs until it is stopped."""

    #: If false, the daemon does not move for an even spread.
    rebalance: bool
    #: An attempt fails when it has not called `ctx.progress` for this long.
    progress_timeout: Duration


class BackoffOptions(TypedDict, total=False):
    """The wait before the first retry, which doubles with each further one, and the longest wait."""

    first: Duration
    max: Duration


class TaskOptions(TypedDict, total=False):
    """The options of a task in TypeScript, in Python's spelling. `timeout` is `runTimeoutMs`."""

    name: str
    once: bool
    replaces: bool
    idempotency_key: str
    priority: int
    max_retries: int
    #: A duration alone is the wait before the first retry.
    backoff: Duration | BackoffOptions
    timeout: Duration
    delay: Duration
    #: Needs a time zone.
    run_at: datetime
    max_delay: Duration
    expires: Duration
    group: str
    cost: int
    tags: Sequence[str]
    capabilities: Sequence[str]
    agent: str
    daemon: bool | DaemonOptions
    keep_output: bool
    carried: Carried


#: The options of each task of a type, unless its submitter gives others. A function gets the handler's payload.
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
    """The open task of this type and name. If there is none, a message starts it with the payload `or_start`."""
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
