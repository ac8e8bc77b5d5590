"""Tests a handler without a server."""

import asyncio
import contextlib
import contextvars
import inspect
import itertools
import math
from collections.abc import Coroutine, Iterable, Mapping
from datetime import UTC, datetime
from typing import Any, NoReturn

from . import _loop
from ._ask import Ask
from ._bulk_send import SentMany
from ._carried import Carried, carried_field
from ._classify import classify
from ._effects import Send, Start
from ._fake_cancellation import Cancellation
from ._fake_order import TIMED_OUT, Order
from ._fake_undos import FakeUndos
from ._marked import json_of
from ._operations import Call, Operation, Receive, Reply, Request
from ._output import Try, current_try
from ._redacted import guarded
from ._send_many_step import SendMany
from ._sleep import Sleep
from ._step import Step
from ._stored_errors import reported_error, restored_error, stored_error
from ._submitter import Submitter
from ._tries import is_answer
from ._values import Json, Mismatch, plain
from ._verdicts import is_refusal
from ._waits import phrase_of
from ._wire import Assignment, TaskIndex
from .app import Handler
from .context import Context, completion
from .errors import RetryLater, TaskFailed, invalid
from .proposals import ProposalResult
from .schedules import Tick


class WouldWait(BaseException):
    """The handler waits for something that the test has not supplied. No `except Exception` hides this."""


class FakeContext[P, R]:
    """
    Runs a handler once, without a server, on any event loop.

    Steps run, and get twenty tries by default, without a backoff. Their results and errors pass through their stored
    form. Each undo runs as the step `NAME (undo)`.

    When the handler waits, the supplied messages are delivered first. Then running steps get up to a second to finish.
    Then the time jumps to the earliest deadline. If there is none, `run` raises `WouldWait`.
    """

    def __init__(
        self,
        handler: Handler[P, R],
        *,
        results: Mapping[str, object] | None = None,
        messages: Iterable[object] = (),
        now: datetime = datetime(2026, 1, 1, tzinfo=UTC),
        name: str | None = None,
        start_version: int | None = None,
        tick: Tick | None = None,
        saved: Mapping[str, object] | None = None,
        carried: Carried | None = None,
        submitter: Submitter | None = None,
        cancel_at: str | None = None,
        failure: Exception | None = None,
    ) -> None:
        """
        Pass the handler first. The other arguments supply the values that a fleet would provide.

        Args:
            results: Replaces the operations of these names with a value, an exception, or a function. The function gets
                the step's arguments, the payload or the message. The result of an `ask` is a status such as
                `"approved"`, or a `ProposalResult`.
            messages: The messages that are in the mailbox from the start.
            now: The time at which the task starts.
            name: The handler's `ctx.name`.
            start_version: The handler's `ctx.start_version`. Default: its own version.
            tick: The handler's `ctx.tick`.
            saved: The handler's `ctx.saved`.
            carried: The handler's `ctx.carried`.
            submitter: The handler's `ctx.submitter`.
            cancel_at: Cancels the task when it reaches the operation of this name.
            failure: The error of the failed task, for the workflow of an `on_failure` hook.
        """
        self._handler = handler
        self._results = dict(results or {})
        self._order = Order(now.timestamp() * 1000, [plain.dump_checked(each, "message") for each in messages])
        self._tick = tick
        #: What fails the task, whatever the handler catches.
        self._mistake: BaseException | None = None
        self._assignment: Assignment = {
            "id": "TEST",
            "attempt": 1,
            "name": name,
            "startVersion": start_version or handler.version,
            "carried": carried_field(carried).get("carried", {}),
        }
        if submitter is not None:
            self._assignment["submitter"] = {"name": submitter.name, "isVerified": submitter.is_verified}
        if failure is not None:
            type = handler.name.removesuffix(":failed")
            self._assignment["failure"] = {"id": "FAILED", "type": type, "error": reported_error(failure)}
        self._cancel_at = cancel_at
        self._cancellation = Cancellation(
            self._order, is_planned=cancel_at is not None, has_cleanup=handler.has_cleanup
        )
        self._undos = FakeUndos(handler, self._undo, self.refuse)
        self._pieces: list[tuple[Json, Try | None]] = []
        self._is_aborted = False
        #: The values that earlier attempts have saved.
        self.saved: dict[str, Any] = plain.dump(dict(saved or {}), "saved")
        #: The latest value of each name that this run has saved.
        self.saves: dict[str, Any] = {}
        #: The `type` and `payload` of each `start`, by the name of the operation.
        self.started: dict[str, Json] = {}
        #: The `to` and `message` of each `send` and `send_many`, by the name of the operation. For a `send_many`, `to`
        #: has its filter and options. It returns a count of 0, unless `results` replaces it.
        self.sent: dict[str, Json] = {}
        #: The names of the operations, in the order in which they have begun.
        self.names: list[str] = []
        #: By the name of its `accept`, each reply as JSON, or the rejection.
        self.answers: dict[str, Any] = {}
        #: The latest `share` and `note` of `ctx.progress`.
        self.progress: Json | None = None
        #: The values of the workflow's indexed fields. It is empty while there is an `index_error`.
        self.index: Json = {}
        #: Why an indexed field has no value, or None.
        self.index_error: str | None = None
        #: The payload of `continue_as_new`, as JSON.
        self.successor: Any = None

    @property
    def time(self) -> float:
        """The task's time, in milliseconds since 1970."""
        return self._order.time

    @time.setter
    def time(self, time: float) -> None:
        self._order.time = time

    @property
    def is_cancelled(self) -> bool:
        """The handler's `ctx.is_cancelled`. A test may set it, for a plain `def` that checks it."""
        if (current := current_try.get()) is not None:
            current.has_noticed = current.is_stopped
        return self._is_aborted or (self._cancellation.is_delivered if current is None else current.is_stopped)

    @is_cancelled.setter
    def is_cancelled(self, is_cancelled: bool) -> None:
        self._is_aborted = is_cancelled

    @property
    def output(self) -> list[Any]:
        """What the handler has written, without what a retried step has withdrawn."""
        return [each["value"] for each, of in self._pieces if "value" in each and not (of and of.is_withdrawn)]

    @property
    def logs(self) -> list[str]:
        """The lines that the handler has logged."""
        return [each["text"] for each, _ in self._pieces if each["kind"] == "log"]

    async def run(self, payload: P | None = None) -> R:
        """
        Runs the handler, and returns its result, or None after `continue_as_new`. Raises the handler's error, or
        `TaskFailed` if the task was cancelled.
        """
        handler = self._handler
        self.loop = asyncio.get_running_loop()
        given = handler.payload.load(handler.payload.dump_checked(payload, "payload", handler.name), "payload")
        context = Context(handler, self, self._assignment, given if handler.takes_payload else None)
        context.tick = self._tick
        result = await self._drive(_loop.call(handler.function, context, *([given] if handler.takes_payload else [])))
        report = completion(context, result)
        if "changes" in report:
            self.successor = json_of(report["changes"]["successor"]["payload"])
            return None  # type: ignore[return-value]
        return handler.result.load(report["result"], "result")  # type: ignore[no-any-return]

    async def _drive(self, call: Coroutine[Any, Any, Any]) -> Any:
        root = self._cancellation.start_handler(call)
        try:
            awaited = await self._order.drive(root)
            # `gather` ends the handler with its first cancelled branch, while the others may still be cleaning up.
            while awaited is None and (branch := self._cancellation.unfinished_branch()) is not None:
                awaited = await self._order.drive(branch)
        finally:
            self._cancellation.close()
            await asyncio.gather(root, return_exceptions=True)
        if self._mistake is None and awaited is None:
            await self._undo_if_due(root)
        if self._mistake is not None:
            raise self._undos.failure or self._mistake
        if awaited is not None:
            raise WouldWait(awaited)
        if self._cancellation.is_delivered and (root.cancelled() or root.exception() is None):
            raise TaskFailed("task TEST was cancelled", "TEST", "cancelled")
        result = root.result()
        if self._cancel_at is not None and self._cancel_at not in self.names:
            raise invalid("cancel_at", f"names no operation that the handler has reached: {', '.join(self.names[:20])}")
        return result

    async def _undo_if_due(self, root: asyncio.Task[Any]) -> None:
        is_cancelled = self._cancellation.has_begun and self._handler.has_cleanup
        if is_cancelled or not root.cancelled():
            with contextlib.suppress(_Mistake):
                await self._undos.after_handler(
                    None if root.cancelled() else root.exception(), is_cancelled=is_cancelled
                )

    async def _undo(self, step: Step) -> None:
        self.names.append(step.name)
        await self._step(step)

    def write(self, piece: Json) -> None:
        self._pieces.append((piece, current_try.get()))

    def set_progress(self, progress: Json) -> None:
        self.progress = progress

    def set_index(self, index: TaskIndex) -> None:
        if not self._order.is_over:
            self.index, self.index_error = index["values"], index.get("error")

    async def save(self, name: str, value: Any) -> None:
        if self._order.is_over:
            raise asyncio.CancelledError
        if name in self.names:
            self.refuse(f"the name {name} is used for a saved value and for an operation")
        self.saves[name] = value

    def before_successor(self) -> None:
        """A test's cancellation comes only at an operation."""

    def refuse(self, mistake: str) -> NoReturn:
        self._mistake = self._mistake or _Mistake(mistake)
        raise _Mistake(mistake)

    async def perform(self, operation: Operation) -> Any:
        outer = current_try.get()
        if outer is not None and outer.step == self._undos.current and operation.is_done_once_stored:
            operation.name = f"{outer.step}/{operation.name}"
            return await self._outcome(operation)
        if self._order.is_over:
            await asyncio.sleep(0)
            raise asyncio.CancelledError
        name = operation.name
        if outer is not None:
            self.refuse(f"{operation.kind} {name} begins inside step {outer.step}")
        if name in self.names:
            self.refuse(f"the name {name} is used for two operations")
        if name in self.saves:
            self.refuse(f"the name {name} is used for a saved value and for an operation")
        self.names.append(name)
        if name == self._cancel_at:
            self._cancellation.begin()
        operation.place = self._cancellation.branches.place()
        self._undos.note_begun(operation, is_cancelled=self._cancellation.has_begun)
        async with self._cancellation.around(operation, is_in_saga=self._undos.is_in_saga):
            return await self._undos.outcome(operation, lambda: self._outcome(operation))

    async def _outcome(self, operation: Operation) -> Any:
        name = operation.name
        await asyncio.sleep(0)
        if isinstance(operation, SendMany):
            self._results.setdefault(name, SentMany(0, [], 0))
            to = {key: value for key, value in operation.request.items() if key not in ("sendMany", "message")}
            self.sent[name] = {"to": to, "message": json_of(operation.request["message"])}
        match operation:
            case Step():
                return self._result_of(operation, await self._order.work(self._step(operation)))
            case Call() | Request():
                return await self._other_task(operation)
            case Ask():
                return await self._vote(operation)
            case Start():
                payload = json_of(operation.task["payload"])
                id = await self._given(name, payload) if name in self._results else f"STARTED-{len(self.started) + 1}"
                self.started[name] = {"type": operation.task["type"], "payload": payload}
                return id
            case Send():
                message = json_of(operation.send["message"])
                if name in self._results:
                    await self._given(name, message)
                self.sent[name] = {"to": operation.recipient, "message": message}
            case Receive():
                return await self._receive(operation)
            case Sleep():
                await self._order.wait(operation.until_after(self.time))
            case Reply():
                value = json_of(operation.answer["value"])
                answer = restored_error(value) if "isError" in operation.answer else value
                self.answers.setdefault(name.rpartition(" (")[0], answer)
        return None

    async def _given(self, name: str, *arguments: object) -> Any:
        given = self._results[name]
        if isinstance(given, Exception):
            raise given
        result = given(*arguments) if callable(given) else given
        return await result if inspect.isawaitable(result) else result

    async def _step(self, step: Step) -> Any:
        invalid = 0
        for number in itertools.count(1):
            current = Try(step.name, f"TEST/{step.name}", number, round(self.time))
            context = contextvars.copy_context()
            context.run(current_try.set, current)
            is_given = step.name in self._results
            work = self._given(step.name, *step.arguments) if is_given else _loop.call(step.function, *step.arguments)
            try:
                return await _stoppable(asyncio.create_task(work, context=context), current)
            except Exception as error:
                if step.declared is not None:
                    step.declared.may_have_acted |= not is_refusal(error, step.errors)
                if isinstance(error, RetryLater) and not step.tries.is_once:
                    raise
                # A step without a limit of tries must not hang the test.
                invalid = step.tries.invalid_after(invalid, classify(error))
                is_last = step.tries.retries_left(number, math.inf, invalid) == 0
                if is_last or is_answer(error, step.errors) or (step.tries.retries == math.inf and number == 100):
                    rebuilt = guarded(restored_error(stored_error(error), step.errors))
                    raise rebuilt.with_traceback(error.__traceback__) from None
            finally:
                if current.mistake is not None:
                    self.refuse(current.mistake)
            current.is_withdrawn = True

    def _result_of(self, step: Step, returned: object) -> Any:
        try:
            return step.result(step.stored(returned), {})
        except Mismatch as error:
            self._mistake = self._mistake or error
            raise _Mistake(str(error)) from None

    async def _other_task(self, operation: Call | Request) -> Any:
        if operation.name not in self._results:
            until = self._deadline(operation.timeout_ms if isinstance(operation, Request) else None)
            await self._order.wait(until, f"{phrase_of(operation.open_wait)}; supply its outcome in results")
            return operation.result(None, {"mark": "timedOut"})
        sent = operation.task["payload"] if isinstance(operation, Call) else operation.send["message"]
        try:
            result = await self._order.work(self._given(operation.name, json_of(sent)))
        except Exception as error:
            stored = stored_error(error)
            if isinstance(operation, Request):
                return operation.result({"status": "rejected", "value": stored}, {})
            failure = {"id": "CHILD", "status": "failed", "error": stored}
            return operation.result({"failure": failure}, {})
        return operation.codec.load(operation.codec.dump_checked(result, "result"), "result")

    async def _vote(self, ask: Ask) -> ProposalResult:
        if ask.name not in self._results:
            await self._order.wait(math.inf, f"{phrase_of(ask.open_wait)}; supply its outcome in results")
        given = await self._order.work(self._given(ask.name, ask.proposal["data"]))
        if isinstance(given, ProposalResult):
            return given
        if given not in ("approved", "rejected", "expired"):
            self.refuse(f"the result of ask {ask.name} must be approved, rejected, expired or a ProposalResult")
        return ProposalResult("VOTE", given)

    async def _receive(self, receive: Receive) -> Any:
        def takes(message: Any) -> bool:
            data = json_of(message)
            return receive.types is None or (isinstance(data, dict) and data.get("type") in receive.types)

        until, advice = self._deadline(receive.timeout_ms), f"{phrase_of(receive.open_wait)}; supply one in messages"
        while (message := await self._order.wait(until, advice, takes)) is not TIMED_OUT:
            try:
                return receive.result(message, {"message": {"number": 0, "at": self.time, "type": None}})
            except Mismatch:
                if not receive.accepts:
                    raise
        return None

    def _deadline(self, timeout_ms: int | None) -> float:
        return math.inf if timeout_ms is None else self.time + timeout_ms


async def _stoppable(task: asyncio.Task[Any], current: Try) -> Any:
    """A cancelled step has not ended until its function has, and a thread learns of that only from its try."""
    try:
        await asyncio.wait([task])
    except asyncio.CancelledError:
        current.is_stopped = True
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        raise
    return task.result()


class _Mistake(BaseException):
    """A worker fails the task for this, whatever the handler catches."""
