"""What a handler gets as its first argument."""

import asyncio
import concurrent.futures
import hashlib
import inspect
import itertools
import math
import uuid
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Any, Protocol, TypedDict, Unpack, overload

from ._annotations import name_of
from ._ask import Ask
from ._awaits import Awaits, must_be_awaited
from ._bulk_send import SendManyOptions, SentMany, bulk_send_fields
from ._carried import carried_in
from ._declaration import Declaration, UndoOption, declaration_of
from ._effects import Send, Start
from ._handler import Handler
from ._index import IndexValue, WorkflowIndex
from ._keys import key_id
from ._losses import warn_once
from ._operations import Call, Operation, Receive, Reply, Request, rejection
from ._output import current_try
from ._send_many_step import SendMany
from ._sleep import Sleep
from ._step import Step
from ._stored_errors import cut
from ._submitter import Submitter, submitter_in
from ._tries import Tries
from ._typed import Typed
from ._values import Json, codec_for, encode, plain, result_codec
from ._wire import Assignment, Completed, TaskIndex
from .errors import ConclaveError, DoNotRetry, invalid, milliseconds
from .proposals import ProposalOptions, ProposalResult, proposal_fields
from .schedules import Tick, tick_in
from .tasks import Address, Duration, TaskOptions, TaskType, actor_address, call_message, task_fields, type_of

#: Leaves capacity for the suffixes in the names of a failure and of an answer.
_NAME_LENGTH_MAX = 200
_EFFECT_OPTIONS = frozenset(("cancellable", "undo", "commits"))


class _UntypedStepOptions(TypedDict, total=False):
    #: The most tries after the first. `math.inf` has no limit. Default: as many as fit into an hour, or 3 for an
    #: invalid request.
    retries: float | None
    #: The backoff before the second try, which jitter may shorten. It doubles with each try. The maximum is 280 s, or
    #: 60 s if you set `retries`.
    backoff: Duration | None
    #: The time limit of each try. Default: none.
    timeout: Duration | None
    #: The function is never called a second time. If a crash interrupts it, the step raises `Interrupted`.
    at_most_once: bool
    #: False lets the step begin and finish although its task is cancelled.
    cancellable: bool
    #: Marks the point of no return. If the step succeeds, the run's undos are discarded. Once it has begun, a
    #: cancellation takes effect only at the next wait.
    commits: bool


class StepOptions(_UntypedStepOptions, total=False):
    """The options of one step."""

    #: The type of the result. Default: the function's annotation, or else plain JSON.
    returns: object


class EffectOptions[T](TypedDict, total=False):
    """What a `call`, `start`, `send` or `request` does if its run is cancelled or fails."""

    #: False lets the operation begin and finish although its task is cancelled.
    cancellable: bool
    #: The compensation, as for a step.
    undo: UndoOption[T]
    #: Marks the point of no return, as for a step.
    commits: bool


class ChildOptions[T](TaskOptions, EffectOptions[T], total=False):
    """The options of a task that a workflow calls or starts."""


class SendManyStepOptions(SendManyOptions, EffectOptions[SentMany], total=False):
    """The options of `send_many` in a workflow."""


def tries_with(defaults: Tries, options: StepOptions, prefix: str = "") -> Tries:
    """Raises `INVALID`."""
    for key in options.keys() - StepOptions.__annotations__.keys():
        advice = "only positional arguments go to the function, so use functools.partial for keywords"
        raise invalid(key, f"is not an option of a step; {advice}")
    tries = defaults
    if (retries := options.get("retries")) is not None:
        if retries != math.inf and (type(retries) is not int or retries < 0):
            raise invalid(f"{prefix}retries", "must be a whole number from 0, or math.inf")
        tries = replace(tries, retries=retries)
    if (backoff := options.get("backoff")) is not None:
        tries = replace(tries, backoff_ms=milliseconds(backoff, f"{prefix}backoff"))
    if "timeout" in options:
        tries = replace(tries, timeout_ms=_optional_ms(options["timeout"], f"{prefix}timeout"))
    if _flag(options.get("at_most_once", False), "at_most_once"):
        if retries is not None:
            raise invalid("retries", "cannot be combined with at_most_once")
        tries = replace(tries, is_once=True)
    return tries


def _flag(value: object, field: str) -> bool:
    if not isinstance(value, bool):
        raise invalid(field, "must be True or False")
    return value


def _optional_ms(duration: Duration | None, field: str = "timeout") -> int | None:
    return None if duration is None else milliseconds(duration, field)


def _checked_name(name: object, length_max: int = _NAME_LENGTH_MAX) -> str:
    if not isinstance(name, str) or not name or cut(name, length_max) != name:
        raise invalid("name", f'must be a string of 1 to {length_max} characters, as in ctx.step("plan", plan)')
    if name.startswith("(") or name.endswith(" (failure 1)"):
        raise invalid("name", "must not begin with ( or end with (failure 1), as Conclave's own records do")
    return name


def step_key() -> str:
    """
    Inside a step, returns a key that is the same in every try. Pass it as the idempotency key to a service that must
    not act twice.
    """
    current = current_try.get()
    if current is None:
        raise invalid("step_key", "works only inside a step")
    return current.key


class Host(Protocol):
    """What runs a handler: a worker, or a test."""

    @property
    def loop(self) -> asyncio.AbstractEventLoop: ...
    @property
    def time(self) -> float: ...
    @property
    def is_cancelled(self) -> bool: ...
    @property
    def saved(self) -> Mapping[str, Any]: ...
    async def save(self, name: str, value: Any) -> None: ...
    def before_successor(self) -> None: ...
    async def perform(self, operation: Operation) -> Any: ...
    def refuse(self, mistake: str) -> None: ...
    def write(self, piece: Json) -> None: ...
    def set_progress(self, progress: Json) -> None: ...
    def set_index(self, index: TaskIndex) -> None: ...


@dataclass(frozen=True)
class Successor:
    """What `continue_as_new` returns."""

    payload: Any


class Accepted[T]:
    """
    A request that `Context.accept` has taken. Steps and waits may come before its reply. Only the first `reply` or
    `reject` counts.
    """

    def __init__(self, context: Context, name: str, message: T, number: int) -> None:
        #: The caller's message.
        self.message = message
        self._context = context
        self._awaits = context._awaits
        self._name = name
        self._number = number

    @must_be_awaited
    async def reply(self, value: object = None) -> None:
        """Makes the caller's `request` return this value."""
        answer = {"number": self._number, "value": plain.dump_checked(value, "answer")}
        await self._context._perform(Reply(f"{self._name} (reply)", answer))

    @must_be_awaited
    async def reject(self, error: Exception) -> None:
        """Makes the caller's `request` raise this error."""
        if not isinstance(error, Exception):
            raise invalid("error", "must be an exception")
        await self._context._perform(Reply(f"{self._name} (reject)", rejection(self._number, error)))


class Context:
    """
    The first argument of a handler.

    Only a workflow can use operations: steps, waits, children, messages and votes. Await each of them. A replay finds
    an operation's outcome by its `name`, so a run may use each name only once.
    """

    def __init__(self, handler: Handler[Any, Any], host: Host, assignment: Assignment, payload: object = None) -> None:
        self._handler = handler
        self._host = host
        self._awaits = Awaits()
        self._key_id = key_id(assignment)
        self._fresh_generation = assignment.get("freshGeneration", 0)
        self._successor: Successor | None = None
        self._commits, self._undo_alls = itertools.count(1), itertools.count(1)
        self._failure = assignment.get("failure")
        #: The task's id.
        self.id: str = assignment["id"]
        #: The task's name, if it has one.
        self.name: str | None = assignment.get("name")
        #: The number of the attempt, from 1. A workflow gets a new attempt after each suspension, so it must not branch
        #: on this.
        self.attempt: int = assignment["attempt"]
        #: A fencing token. It grows with each attempt, so a store that refuses lower tokens refuses stale attempts.
        self.attempt_token: int = assignment.get("attemptToken", self.attempt) + assignment.get("tokenOffset", 0)
        #: The strings that the submitter has sent along, such as a tenant or a trace.
        self.carried = carried_in(assignment)
        #: Who has submitted this task, or the task that began it. None if that is unknown, as for a schedule's task.
        self.submitter: Submitter | None = submitter_in(assignment)
        #: The version that first ran the task.
        self.start_version: int = assignment.get("startVersion", 1)
        #: The tick, if a schedule has submitted the task.
        self.tick: Tick | None = tick_in(assignment)
        # The handler may change its payload, so the functions run before it.
        self._index = WorkflowIndex(handler.index, handler.version, payload)
        if handler.index:
            host.set_index(self._index.stored)

    @property
    def is_cancelled(self) -> bool:
        """
        Whether the work should stop. Check it in a plain `def`, which cannot be interrupted; an `async def` gets
        `CancelledError`.

        Once a function has seen True here, its result is discarded.

        In a workflow, it becomes True when `Cancelled` is raised, but the steps of the cleanup see False. A step also
        sees True after its own timeout or cancellation.
        """
        return self._host.is_cancelled

    def write(self, value: object) -> None:
        """Streams a value of up to 64 KiB to the readers of the task's output. It never waits."""
        self._host.write({"kind": "value", "value": plain.dump(value, "value")})

    def log(self, text: str, /, **fields: object) -> None:
        """Adds a log line with these fields to the task's output."""
        piece: Json = {"kind": "log", "text": cut(str(text), 8192)}
        if fields:
            piece["fields"] = plain.dump(fields, "fields")
        if (current := current_try.get()) is not None:
            piece |= {"step": current.step, "stepTry": {"number": current.number, "startedAt": current.started_at}}
        self._host.write(piece)

    def progress(self, share: float, note: str | None = None) -> None:
        """
        Reports how far the task is, as a `share` from 0 to 1 with an optional `note`. The next heartbeat carries it.
        """
        if not isinstance(share, int | float) or not 0 <= share <= 1:
            raise invalid("share", "must be a number from 0 to 1")
        self._host.set_progress({"share": float(share)} | ({} if note is None else {"note": cut(str(note), 255)}))

    def index(self, /, **fields: IndexValue) -> None:
        """Changes fields of the workflow's `index`. They are stored with the next step, wait or result."""
        if current_try.get() is not None:
            raise invalid("index", "must be called outside a step, because a replay does not run the step again")
        if fields:
            self._index.change(fields)
            self._host.set_index(self._index.stored)

    def now(self) -> datetime:
        """
        A deterministic clock: returns the time at which the latest operation ended, or else the task's start. Do not
        call it inside a step, where it raises.
        """
        if current_try.get() is not None:
            raise invalid("now", "is for the handler; inside a step, use datetime.now")
        return datetime.fromtimestamp(self._host.time / 1000, UTC)

    def uuid(self, name: str) -> uuid.UUID:
        """
        Returns a UUID that derives from the task and `name`, and so is the same in every attempt. It is not secret.
        """
        if not isinstance(name, str) or not name:
            raise invalid("name", 'of uuid must be a string that is not empty, as in ctx.uuid("payment")')
        digest = hashlib.sha256(encode([self._key_id, self._fresh_generation, 0, name])).digest()
        return uuid.UUID(bytes=digest[:16], version=4)

    @property
    def saved(self) -> Mapping[str, Any]:
        """The values that earlier attempts have passed to `save`, as plain JSON."""
        return self._host.saved

    @must_be_awaited
    async def save(self, name: str, value: object) -> None:
        """
        Stores a checkpoint, which replaces any value of the same name, and returns once it is in the ledger. It also
        works in a plain task, and inside a step.
        """
        await self._host.save(_checked_name(name), plain.dump(value, "value"))

    def save_blocking(self, name: str, value: object) -> None:
        """Like `save`, for a plain `def`."""
        if _is_running_here(self._host.loop):
            raise invalid("save_blocking", "is for a plain def; in an async def, write await ctx.save(name, value)")
        saving = self._host.save(_checked_name(name), plain.dump(value, "value"))
        try:
            asyncio.run_coroutine_threadsafe(saving, self._host.loop).result()
        except concurrent.futures.CancelledError:
            raise asyncio.CancelledError from None

    async def _perform_effect(self, operation: Operation, options: Mapping[str, Any]) -> Any:
        for key in options.keys() - _EFFECT_OPTIONS:
            raise TypeError(f"{operation.kind}() got an unexpected keyword argument {key!r}")
        operation.declared = declaration_of(options.get("undo"), options.get("commits", False))
        return await self._perform(operation, options.get("cancellable", True))

    async def _perform(self, operation: Operation, cancellable: bool = True) -> Any:
        operation.is_cancellable = _flag(cancellable, "cancellable")
        if not self._handler.is_workflow:
            raise DoNotRetry(f"{operation.kind} is for workflows: define {self._handler.name} with @app.workflow()")
        if self._awaits.mistake is not None:
            self._host.refuse(self._awaits.mistake)
        self._awaits.events += 1
        try:
            return await self._host.perform(operation)
        finally:
            self._awaits.events += 1

    @overload
    async def step[Returned, *Arguments](
        self,
        name: str,
        function: Callable[[*Arguments], object],
        /,
        *arguments: *Arguments,
        returns: Typed[Returned],
        undo: UndoOption[Returned] = None,
        **options: Unpack[_UntypedStepOptions],
    ) -> Returned: ...
    @overload
    async def step[T, *Arguments](
        self,
        name: str,
        function: Callable[[*Arguments], Awaitable[T]],
        /,
        *arguments: *Arguments,
        undo: UndoOption[T] = None,
        **options: Unpack[StepOptions],
    ) -> T: ...
    @overload
    async def step[T, *Arguments](
        self,
        name: str,
        function: Callable[[*Arguments], T],
        /,
        *arguments: *Arguments,
        undo: UndoOption[T] = None,
        **options: Unpack[StepOptions],
    ) -> T: ...
    @must_be_awaited
    async def step(
        self,
        name: str,
        function: Callable[..., Any],
        /,
        *arguments: object,
        undo: UndoOption[Any] = None,
        **options: Unpack[StepOptions],
    ) -> Any:
        """
        Calls the function with the arguments until it succeeds or has no tries left, and saves its result. A replay
        gets the saved result, and does not call the function.

        Args:
            undo: The compensation, which runs if the task is cancelled, expires or ends with a final error before a
                commit. False declares that the step needs none.
        """
        if inspect.iscoroutine(function):
            function.close()
        if not callable(function):
            raise invalid("function", 'must be the function itself, as in ctx.step("pay", pay, order)')
        tries = tries_with(self._handler.tries, options)
        field = f"the result of step {name}"
        try:
            codec = codec_for(options["returns"], field) if "returns" in options else result_codec(function, field)
        except ConclaveError:
            # A handler that catches every error would take this for a failure of the function.
            warn_once(name_of(function), "result", "has a type that cannot be stored, so its step never runs")
            raise
        step = Step(_checked_name(name), self._handler, function, arguments, codec, tries)
        step.declared = declaration_of(undo, options.get("commits", False))
        return await self._perform(step, options.get("cancellable", True))

    @must_be_awaited
    async def commit(self) -> None:
        """Marks the point of no return, like a step with `commits=True` that does nothing."""
        await self._mark(f"(commit {next(self._commits)})", Declaration("commits"))

    @must_be_awaited
    async def undo_all(self) -> None:
        """Waits for the side effects that are in flight, and then runs the undos, newest first."""
        await self._mark(f"(undo all {next(self._undo_alls)})", Declaration("settles"))

    async def _mark(self, name: str, declared: Declaration) -> None:
        step = Step(name, self._handler, _nothing, (), plain, Tries())
        step.declared = declared
        await self._perform(step)

    @must_be_awaited
    async def sleep(self, name: str, time: Duration | datetime) -> None:
        """Waits durably for a duration, or until a `datetime` with a time zone. A long wait frees the task's slot."""
        if not isinstance(time, datetime):
            length = milliseconds(time, "time")
            await self._perform(Sleep(_checked_name(name), length=length))
        elif time.tzinfo is None:
            raise invalid("time", "must have a time zone")
        else:
            await self._perform(Sleep(_checked_name(name), until=max(0, round(time.timestamp() * 1000))))

    @overload
    async def receive[T](self, name: str, schema: type[T], /, *, type: str | Sequence[str] | None = None) -> T: ...
    @overload
    async def receive[T](
        self, name: str, schema: type[T], /, *, type: str | Sequence[str] | None = None, timeout: Duration | None
    ) -> T | None: ...
    @overload
    async def receive(
        self,
        name: str,
        schema: Any = Any,
        /,
        *,
        type: str | Sequence[str] | None = None,
        timeout: Duration | None = None,
    ) -> Any: ...
    @must_be_awaited
    async def receive(
        self,
        name: str,
        schema: Any = Any,
        /,
        *,
        type: str | Sequence[str] | None = None,
        timeout: Duration | None = None,
    ) -> Any:
        """
        Returns the oldest unread message, converted to `schema`, and waits if there is none. A message that does not
        match the schema is kept as a failed task, and the wait continues.

        Args:
            type: Takes only messages whose field `type` is this text, or is in this list. Default: the `Literal` of
                that field in the schema, or else any message.
            timeout: How long to wait before returning None. Default: no limit.
        """
        return await self._perform(_receive(_checked_name(name), schema, type, timeout, accepts=False))

    @overload
    async def accept[T](
        self, name: str, schema: type[T], /, *, type: str | Sequence[str] | None = None
    ) -> Accepted[T]: ...
    @overload
    async def accept[T](
        self, name: str, schema: type[T], /, *, type: str | Sequence[str] | None = None, timeout: Duration | None
    ) -> Accepted[T] | None: ...
    @overload
    async def accept(
        self,
        name: str,
        schema: Any = Any,
        /,
        *,
        type: str | Sequence[str] | None = None,
        timeout: Duration | None = None,
    ) -> Accepted[Any] | Any: ...
    @must_be_awaited
    async def accept(
        self,
        name: str,
        schema: Any = Any,
        /,
        *,
        type: str | Sequence[str] | None = None,
        timeout: Duration | None = None,
    ) -> Any:
        """
        Like `receive`, for a request whose caller waits for a reply. It returns an `Accepted`. A request that does not
        match the schema is rejected.

        Args:
            type: Takes only messages whose field `type` is this text, or is in this list. Default: the `Literal` of
                that field in the schema, or else any message.
            timeout: How long to wait before returning None. Default: no limit.
        """
        taken = await self._perform(_receive(_checked_name(name, 190), schema, type, timeout, accepts=True))
        return None if taken is None else Accepted(self, name, *taken)

    @overload
    async def call[P, T](
        self, name: str, type: TaskType[P, T], payload: P, /, **options: Unpack[ChildOptions[T]]
    ) -> T: ...
    @overload
    async def call[T](self, name: str, type: TaskType[None, T], /, **options: Unpack[ChildOptions[T]]) -> T: ...
    @overload
    async def call(
        self, name: str, type: str, payload: object = None, /, **options: Unpack[ChildOptions[Any]]
    ) -> Any: ...
    @must_be_awaited
    async def call(
        self, name: str, type: TaskType[Any, Any] | str, payload: object = None, /, **options: Unpack[ChildOptions[Any]]
    ) -> Any:
        """Runs a child task on any agent, and returns its result. Raises `ChildFailed`."""
        type = type_of(type)
        call = Call(_checked_name(name), self._handler.errors, self._task_of(type, payload, options), type.result)
        return await self._perform_effect(call, _effect_options_in(options))

    @overload
    async def start[P](
        self, name: str, type: TaskType[P, Any], payload: P, /, **options: Unpack[ChildOptions[str]]
    ) -> str: ...
    @overload
    async def start(self, name: str, type: TaskType[None, Any], /, **options: Unpack[ChildOptions[str]]) -> str: ...
    @overload
    async def start(
        self, name: str, type: str, payload: object = None, /, **options: Unpack[ChildOptions[str]]
    ) -> str: ...
    @must_be_awaited
    async def start(
        self, name: str, type: TaskType[Any, Any] | str, payload: object = None, /, **options: Unpack[ChildOptions[str]]
    ) -> Any:
        """Submits a task exactly once, and returns its id. The task is not a child, so it outlives this one."""
        task = self._task_of(type_of(type), payload, options)
        return await self._perform_effect(Start(_checked_name(name), task), _effect_options_in(options))

    def _task_of(self, type: TaskType[Any, Any], payload: object, options: Mapping[str, object]) -> Json:
        task = {"type": type.name} | task_fields(type, payload, _own_options_in(options))
        if type.name == self._handler.name and self._handler.version > 1:
            task["minVersion"] = max(type.version, self._handler.version)
        return task

    @must_be_awaited
    async def send(
        self, name: str, to: Address | str, message: object, /, **options: Unpack[EffectOptions[None]]
    ) -> None:
        """
        Sends a message exactly once. `to` is a task's id, or `conclave.named(...)`. Raises `NOT_FOUND` or
        `ALREADY_ENDED`.
        """
        await self._perform_effect(Send(_checked_name(name), _outgoing(to, message)), options)

    @must_be_awaited
    async def send_many(
        self, name: str, type: TaskType[Any, Any] | str, message: object, /, **options: Unpack[SendManyStepOptions]
    ) -> SentMany:
        """
        Like `Fleet.send_many`, as one step with one journal entry. It needs no key: after a crash, it continues where
        it was. The worker's NATS user must be permitted to cancel tasks, since both use one subject.
        """
        request = bulk_send_fields(type_of(type), message, _own_options_in(options))
        step = SendMany(_checked_name(name), self._handler, request, self._host.time)
        result: SentMany = await self._perform_effect(step, _effect_options_in(options))
        return result

    @overload
    async def request[Returned](
        self,
        name: str,
        to: Address | str,
        message: object,
        /,
        *,
        returns: Typed[Returned],
        timeout: Duration | None = None,
        **options: Unpack[EffectOptions[Returned]],
    ) -> Returned: ...
    @overload
    async def request(
        self,
        name: str,
        to: Address | str,
        message: object,
        /,
        *,
        returns: Any = Any,
        timeout: Duration | None = None,
        **options: Unpack[EffectOptions[Any]],
    ) -> Any: ...
    @must_be_awaited
    async def request(
        self,
        name: str,
        to: Address | str,
        message: object,
        /,
        *,
        returns: Any = Any,
        timeout: Duration | None = None,
        **options: Unpack[EffectOptions[Any]],
    ) -> Any:
        """
        Like `send`, but waits for the reply, and returns it. Raises the rejection, or `Unanswered` if the recipient
        ends first.

        Args:
            returns: The type to which the reply is converted. Default: plain JSON.
            timeout: How long to wait before raising `TimeoutError`, which does not withdraw the request. Default: no
                limit.
        """
        send = _outgoing(to, message)
        codec, errors = codec_for(returns, "returns"), self._handler.errors
        request = Request(_checked_name(name), errors, send, codec, _optional_ms(timeout))
        return await self._perform_effect(request, options)

    @must_be_awaited
    async def ask(
        self,
        name: str,
        type: str,
        data: object = None,
        /,
        *,
        cancellable: bool = True,
        **options: Unpack[ProposalOptions],
    ) -> ProposalResult:
        """
        Opens a vote of this `type` about the JSON `data`, and waits durably until it is decided. A rejection is a
        result, and raises nothing.

        Args:
            cancellable: False lets the vote begin and finish although the task is cancelled.
        """
        ask = Ask(_checked_name(name), proposal_fields(type, data, options))
        result: ProposalResult = await self._perform(ask, cancellable)
        return result

    def actor(self, type: str, name: str) -> ActorCalls:
        """Addresses the actor with this type and name."""
        return ActorCalls(self, actor_address(type, name))

    def continue_as_new(self, payload: object = None) -> Any:
        """
        Return this call's value from the handler. The task then ends, and a successor begins with `payload` and an
        empty journal.
        """
        if not self._handler.is_workflow:
            raise DoNotRetry(f"continue_as_new is for workflows: define {self._handler.name} with @app.workflow()")
        self._host.before_successor()
        self._successor = Successor(self._handler.payload.dump_checked(payload, "payload", self._handler.name))
        return self._successor


class ActorCalls:
    """An actor, as a workflow calls it."""

    def __init__(self, context: Context, address: Address) -> None:
        self._context = context
        self._awaits = context._awaits
        self._address = address

    @overload
    async def call[Returned](
        self,
        name: str,
        method: str,
        argument: object = None,
        /,
        *,
        returns: Typed[Returned],
        timeout: Duration | None = None,
        **options: Unpack[EffectOptions[Returned]],
    ) -> Returned: ...
    @overload
    async def call(
        self,
        name: str,
        method: str,
        argument: object = None,
        /,
        *,
        returns: Any = Any,
        timeout: Duration | None = None,
        **options: Unpack[EffectOptions[Any]],
    ) -> Any: ...
    @must_be_awaited
    async def call(
        self,
        name: str,
        method: str,
        argument: object = None,
        /,
        *,
        returns: Any = Any,
        timeout: Duration | None = None,
        **options: Unpack[EffectOptions[Any]],
    ) -> Any:
        """
        Calls a method, and returns its result. It is a `Context.request` with this `name`.

        Args:
            returns: The type to which the result is converted. Default: plain JSON.
            timeout: How long to wait before raising `TimeoutError`, which does not withdraw the request. Default: no
                limit.
        """
        message = call_message(method, argument)
        return await self._context.request(name, self._address, message, returns=returns, timeout=timeout, **options)

    @must_be_awaited
    async def send(
        self, name: str, method: str, argument: object = None, /, **options: Unpack[EffectOptions[None]]
    ) -> None:
        """Calls a method without waiting for its result. It is a `Context.send` with this `name`."""
        await self._context.send(name, self._address, call_message(method, argument), **options)


async def _nothing() -> None:
    """The function of a step that only marks its place."""


def _effect_options_in(options: Mapping[str, object]) -> Mapping[str, object]:
    return {key: options[key] for key in options.keys() & _EFFECT_OPTIONS}


def _own_options_in(options: Mapping[str, object]) -> Mapping[str, object]:
    return {key: value for key, value in options.items() if key not in _EFFECT_OPTIONS}


def _outgoing(to: object, message: object) -> Json:
    if isinstance(to, str):
        to = Address({"id": to}, {})
    if not isinstance(to, Address):
        raise invalid("to", "must be the id of a task, or conclave.named(type, name)")
    return {"to": to.to, "message": plain.dump_checked(message, "message")} | to.fields


def _is_running_here(loop: asyncio.AbstractEventLoop) -> bool:
    try:
        return asyncio.get_running_loop() is loop
    except RuntimeError:
        return False


def _receive(name: str, schema: Any, type: object, timeout: Duration | None, accepts: bool) -> Receive:
    codec = codec_for(schema, "schema")
    types: Any = codec.message_types if type is None else [type] if isinstance(type, str) else type
    is_list = isinstance(types, list | tuple) and len(types) > 0
    if types is not None and not (is_list and all(isinstance(each, str) and cut(each, 255) == each for each in types)):
        raise invalid("type", "must be a string of at most 255 characters, or a list of one or more")
    return Receive(name, codec, types and list(types), _optional_ms(timeout), accepts)


def completion(context: Context, result: object) -> Completed:
    """The report of what a handler has returned. Raises `DoNotRetry`, since another attempt would return the same."""
    if context._awaits.mistake is not None:
        raise DoNotRetry(context._awaits.mistake)
    if isinstance(result, Successor):
        return {"kind": "completed", "result": None, "changes": {"successor": {"payload": result.payload}}}
    if context._successor is not None:
        raise DoNotRetry("the handler must return the value of continue_as_new")
    try:
        return {
            "kind": "completed",
            "result": context._handler.result.dump_checked(result, "result", context._handler.name),
        }
    except ConclaveError as error:
        raise DoNotRetry(f"the handler has returned, but its {error}") from error
