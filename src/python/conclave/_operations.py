"""
The kinds of operation. Each says how it starts and what its record holds. The handler gets only what `outcome` makes
of that record, so a first run and a replay cannot differ.
"""

import asyncio
import contextvars
import math
import random
import re
from collections.abc import Callable
from dataclasses import dataclass, field
from types import TracebackType
from typing import TYPE_CHECKING, Any, ClassVar

from . import _loop
from ._annotations import name_of
from ._connection import log
from ._keys import cause_field
from ._mailbox import Mailbox
from ._marked import on_wire, value_in
from ._outbox import Change
from ._output import Try, current_try
from ._stored_errors import ErrorClasses, cut, description_of, failure_of, reply_in, restored_error, stored_error
from ._values import Codec, Json, Mismatch
from .errors import ChildFailed, ConclaveError, DoNotRetry, RetryLater

if TYPE_CHECKING:
    from ._journal import Journal

_BACKOFF_MS_MAX = 60_000
_AMBIGUOUS = re.compile(
    r"(;(?= +(?:waits|sleeps|is cancelled|then continues|and \d))"
    r"|for(?= +(?:a message|an answer|an outcome|a child|\d+ children))) "
)


def _escaped(name: str) -> str:
    """The leader reads the names of waits back from the note. A further space keeps a name from ending early."""
    return _AMBIGUOUS.sub(r"\g<0> ", name)


@dataclass(slots=True)
class End:
    """How an operation has ended."""

    value: Any
    #: Ledger time.
    at: float
    #: Further fields of its journal entry, and the changes that are stored with its record.
    journal: Json = field(default_factory=dict)
    changes: dict[str, list[object]] = field(default_factory=dict)
    is_failure: bool = False
    #: It is stored before the handler gets it. Any other end is stored before the next effect.
    is_stored_first: bool = False
    writer: Try | None = None
    traceback: TracebackType | None = None


def failed_end(error: Exception, at: float) -> End:
    return End({"error": stored_error(error)}, at, is_failure=True, traceback=error.__traceback__)


class Operation:
    kind: ClassVar[str]
    #: Where it goes. With another recipient, it is another operation.
    recipient: str | None = None
    #: While it waits: the ledger time at which its time is up, and whether the mailbox can end it before.
    until: float = math.inf
    needs_mail = False

    # The journal sets these when the operation begins.
    future: "asyncio.Future[Any]"
    after = 0
    started_at: float = 0
    #: Its open record, from this attempt or an earlier one.
    record: Json | None = None
    is_unprompted = False
    is_added = False
    is_closed = False
    #: It has a record of its end, which the handler may not have got yet.
    has_end = False

    def __init__(self, name: str, errors: ErrorClasses = ()) -> None:
        self.name = name
        self.errors = errors

    def start(self, journal: "Journal") -> None:
        raise NotImplementedError

    def arrival(self, mailbox: Mailbox) -> Json | None:
        """The message that ends this wait, if it has come in time."""
        return None

    def end_wait(self, journal: "Journal") -> End | None:
        """Called when the wait is due. Returns None if the operation goes on."""
        raise NotImplementedError

    def outcome(self, record: Json) -> Any:
        """Returns or raises what the handler gets."""
        if record["kind"] == "failure":
            raise restored_error(record["value"]["error"], self.errors)
        return self.result(record["value"], record["journal"])

    def result(self, value: Any, journal: Json) -> Any:
        return None

    def stop(self, journal: "Journal") -> dict[str, list[object]]:
        """The handler no longer waits for it. Returns the changes that end its work elsewhere."""
        return {}

    @property
    def note(self) -> str:
        raise NotImplementedError


@dataclass(frozen=True)
class Tries:
    retries: float
    backoff_ms: int
    timeout_ms: int | None
    #: The retries of an error that its type lists in `errors`.
    expected_retries: float


class Step(Operation):
    kind = "step"

    def __init__(
        self,
        name: str,
        errors: ErrorClasses,
        function: Callable[..., Any],
        arguments: tuple[object, ...],
        codec: Codec,
        tries: Tries,
    ) -> None:
        super().__init__(name, errors)
        self.function = function
        self.arguments = arguments
        self.codec = codec
        self.tries = tries
        self._context = contextvars.copy_context()
        self._failures = 0
        self._current: Try | None = None
        self._task: asyncio.Task[None] | None = None

    @property
    def is_running(self) -> bool:
        """A try lasts until its function has ended, also after it was stopped."""
        return self._current is not None

    def start(self, journal: "Journal") -> None:
        if self.record is not None and self.record["value"]["generation"] == journal.generation:
            self._failures, self.until = self.record["journal"]["tries"], self.record["value"]["until"]
            journal.wait(self)
        else:
            self.end_wait(journal)

    def end_wait(self, journal: "Journal") -> None:
        journal.run(self, lambda: self._try(journal))

    def _try(self, journal: "Journal") -> None:
        attempt = journal.attempt
        task = attempt.key_id if journal.generation == 0 else f"{attempt.key_id}.{journal.generation}"
        current = self._current = Try(self.name, f"{task}/{self.name}", self._failures + 1, attempt.now())
        attempt.running_steps[self.name] = current
        context = self._context.copy()
        context.run(_enter, current)
        journal.spawn(self._call(journal, current), context)

    async def _call(self, journal: "Journal", current: Try) -> None:
        self._task = asyncio.current_task()
        limit = None if self.tries.timeout_ms is None else self.tries.timeout_ms / 1000
        timer: asyncio.TimerHandle | None = None

        def start_timer() -> None:
            nonlocal timer
            if limit is not None:
                timer = asyncio.get_running_loop().call_later(limit, self.stop, journal)

        result, error = None, None
        try:
            if not current.is_stopped:
                result = await _loop.call(self.function, *self.arguments, on_begin=start_timer)
        except BaseException as raised:
            error = _loop.as_failure(raised)
        if timer is not None:
            timer.cancel()
        self._current = self._task = None
        del journal.attempt.running_steps[self.name]
        has_given_up = current.is_stopped and not current.has_run_on
        if error is None and not has_given_up:
            self._returned(journal, current, result)
        elif self.is_closed or (journal.is_ending and has_given_up):
            journal.finish(self, None)
        elif error is None or has_given_up:
            self._failed(journal, current, TimeoutError(f"step {self.name} took longer than {limit:g} s"))
        else:
            self._failed(journal, current, error)

    def _returned(self, journal: "Journal", current: Try, result: object) -> None:
        try:
            value = self.stored(result)
        except ConclaveError as error:
            journal.fail_for_result(self, error, "a retry runs the step again, with the same key")
            return
        journal.finish(self, End(value, journal.attempt.now(), self._count(), is_stored_first=True, writer=current))

    def stored(self, result: object) -> Any:
        """Raises `INVALID`. Warnings name the function, since the names of steps may be countless."""
        return self.codec.recorded(result, "result", name_of(self.function))

    def _count(self) -> Json:
        return {"tries": self._failures + 1} if self._failures > 0 else {}

    def has_retry(self, error: Exception, failures: int) -> bool:
        retries = self.tries.expected_retries if isinstance(error, tuple(self.errors)) else self.tries.retries
        return failures <= retries and not isinstance(error, DoNotRetry)

    def _failed(self, journal: "Journal", current: Try, error: Exception) -> None:
        now = journal.attempt.now()
        if isinstance(error, RetryLater):
            journal.fail(error, {"step": self.name})
        elif journal.is_ending or not self.has_retry(error, self._failures + 1):
            end = failed_end(error, now)
            end.journal, end.writer = self._count(), current
            journal.finish(self, end)
        else:
            self._failures += 1
            log.info("step %s of task %s failed, and is tried again: %r", self.name, journal.attempt.id, error)
            journal.attempt.output.withdraw(current)
            first_ms = self.tries.backoff_ms
            full_ms = min(max(first_ms, _BACKOFF_MS_MAX), first_ms * 2 ** min(self._failures - 1, 30))
            self.until = now + round(full_ms * random.uniform(0.5, 1))
            message = cut(description_of(error), 200)
            failed = {"at": now, "message": message, "number": current.number, "startedAt": current.started_at}
            value = {"use": 1, "generation": journal.generation, "until": self.until, "error": message}
            journal.record_open(self, value, kind="try", journal={"tries": self._failures, "errors": [failed]})
            journal.wait(self)

    def result(self, value: Any, journal: Json) -> Any:
        return self.codec.load(value, "result")

    def stop(self, journal: "Journal") -> dict[str, list[object]]:
        if self._current is not None and not self._current.is_stopped:
            self._current.is_stopped = True
            if self._task is not None:
                self._task.cancel()
        return {}

    @property
    def note(self) -> str:
        return f"waits to try step {_escaped(self.name)} again"


def _enter(current: Try) -> None:
    current_try.set(current)
    _loop.activity.set(None)


class Sleep(Operation):
    kind = "sleep"

    def __init__(self, name: str, until: Callable[[float], float]) -> None:
        """`until` computes the end from the time of the beginning."""
        super().__init__(name)
        self.until_after = until

    def start(self, journal: "Journal") -> None:
        self.until = self.until_after(self.started_at) if self.record is None else self.record["value"]["until"]
        if self.record is None:
            journal.record_open(self, {"until": self.until}, tookMs=max(0, self.until - self.started_at))
        journal.wait(self)

    def end_wait(self, journal: "Journal") -> End:
        return End({"until": self.until}, self.until)

    @property
    def note(self) -> str:
        return f"sleeps at {_escaped(self.name)}"


def rejection(number: int, error: Exception) -> Json:
    return {"number": number, "value": stored_error(error) | {"$public": True}, "isError": True}


class Receive(Operation):
    """Also `accept`, whose outcome is the message together with its number."""

    kind = "receive"
    needs_mail = True

    def __init__(self, name: str, codec: Codec, types: list[str] | None, timeout_ms: int | None, accepts: bool):
        super().__init__(name)
        self.codec = codec
        self.types = types
        self.timeout_ms = timeout_ms
        self.accepts = accepts

    def start(self, journal: "Journal") -> None:
        if self.timeout_ms is not None:
            self.until = (self.record["value"] if self.record else {}).get("until", self.started_at + self.timeout_ms)
        if self.record is None:
            deadline = {} if self.timeout_ms is None else {"until": self.until}
            journal.record_open(self, {"since": self.started_at} | deadline)
        journal.wait(self)

    def arrival(self, mailbox: Mailbox) -> Json | None:
        sent = mailbox.oldest(self.types)
        return sent if sent is not None and (sent["at"] < self.until or sent["at"] <= self.started_at) else None

    def end_wait(self, journal: "Journal") -> End | None:
        sent = self.arrival(journal.mailbox)
        if sent is None:
            return End(None, self.until, {"mark": "timedOut"})
        journal.mailbox.take(sent)
        number = sent["number"]
        message = {"number": number, "at": sent["at"], "type": sent["type"]}
        end = End(self.codec.pinned(sent.get("data")), sent["at"], {"message": message}, {"read": [number]})
        try:
            self.codec.load(end.value, "message")
        except Mismatch as error:
            end.changes["answers"] = [rejection(number, ConclaveError(error.code, str(error), error.fields))]
            if not self.accepts:
                return end
            # One caller's bad request must not fail the task for all others.
            log.warning("accept %s of task %s has rejected a message: %s", self.name, journal.attempt.id, error)
            journal.outbox.add(Change(end.changes))
            journal.outbox.flush()
            journal.wait(self)
            return None
        if self.accepts:
            end.changes["accepted"] = [number]
        return end

    def result(self, value: Any, journal: Json) -> Any:
        if journal.get("mark") == "timedOut":
            return None
        message = self.codec.load(value, "message")
        return (message, journal["message"]["number"]) if self.accepts else message

    @property
    def note(self) -> str:
        types = "" if self.types is None else f" of type {_escaped(' or '.join(self.types))}"
        return f"waits at {_escaped(self.name)} for a message{types}"


class Reply(Operation):
    """Stored before the handler goes on, or a handler that rejects a request and then raises would lose that."""

    kind = "reply"

    def __init__(self, name: str, answer: Json) -> None:
        super().__init__(name)
        self.answer = answer

    def start(self, journal: "Journal") -> None:
        end = End(None, journal.attempt.now(), changes={"answers": [self.answer]}, is_stored_first=True)
        journal.finish(self, end)


class Keyed(Operation):
    """A child or a request. Its end comes as a message whose key is the operation's name."""

    needs_mail = True

    def is_under_way(self, mailbox: Mailbox) -> bool:
        return self.record is not None and (self.name in mailbox.open or self.name in mailbox.ends)

    def arrival(self, mailbox: Mailbox) -> Json | None:
        end = mailbox.ends.get(self.name)
        return end if end is not None and end["at"] < self.until else None

    def stop(self, journal: "Journal") -> dict[str, list[object]]:
        if not self.is_under_way(journal.mailbox):
            return {}
        journal.mailbox.forget(self.name)
        return {"cancel": [self.name]}


class Call(Keyed):
    kind = "call"

    def __init__(self, name: str, errors: ErrorClasses, task: Json, codec: Codec) -> None:
        super().__init__(name, errors)
        self.task = task
        self.codec = codec
        self.recipient = task["type"]

    def _value(self) -> Json:
        return {"since": self.started_at, "count": 1, "submitted": 1, "to": self.recipient}

    def start(self, journal: "Journal") -> None:
        if not self.is_under_way(journal.mailbox):
            journal.mailbox.open.add(self.name)
            child: Json = {"key": self.name, "task": self.task}
            # A child that replaces an earlier one must not name the same cause.
            if self.record is None:
                child |= cause_field(journal.attempt.ledger_format, f"0 {self.name}")
            journal.record_open(self, self._value(), changes={"children": [child]})
        journal.wait(self)

    def end_wait(self, journal: "Journal") -> End:
        end = journal.mailbox.ends.pop(self.name)
        outcome = {key: end[key] for key in ("id", "status", "error") if key in end}
        if end["status"] == "completed":
            ended: Json = {"outcomes": [on_wire(outcome | {"result": self.codec.pinned(end.get("result"))})]}
        else:
            ended = {"failure": outcome | ({"thrown": end["result"]} if isinstance(end.get("result"), str) else {})}
        return End(self._value() | ended, end["at"], changes={"read": [end["number"]]})

    def result(self, value: Any, journal: Json) -> Any:
        if "failure" in value:
            subject = f"child {value['failure']['id']} of {self.name}"
            raise failure_of(ChildFailed, subject, value["failure"], self.errors)
        return self.codec.load(value_in(value["outcomes"][0], "result"), "result")

    @property
    def note(self) -> str:
        return f"waits at {_escaped(self.name)} for a child of type {self.recipient}"


class Request(Keyed):
    kind = "request"

    def __init__(self, name: str, errors: ErrorClasses, send: Json, codec: Codec, timeout_ms: int | None) -> None:
        super().__init__(name, errors)
        self.send = send
        self.codec = codec
        self.timeout_ms = timeout_ms
        self.recipient = send["to"].get("id") or f"{send['to']['type']}/{send['to']['name']}"

    def start(self, journal: "Journal") -> None:
        if self.record is not None:
            self.until = self.record["value"].get("until", math.inf)
            if self.is_under_way(journal.mailbox):
                journal.wait(self)
            else:
                advice = "retry the task from that step to ask again"
                journal.fail(ConclaveError("CONFLICT", f"the answer to {self.name} was dropped; {advice}"))
            return
        value: Json = {"to": self.recipient}
        if self.timeout_ms is not None:
            self.until = value["until"] = self.started_at + self.timeout_ms

        def refused(error: ConclaveError) -> None:
            self.record = None
            journal.mailbox.forget(self.name)
            journal.finish(self, failed_end(error, journal.attempt.now()))

        journal.mailbox.open.add(self.name)
        send = self.send | {"request": {"key": self.name}} | cause_field(journal.attempt.ledger_format, self.name)
        journal.send(self, value, {"sends": [send]}, refused)

    def end_wait(self, journal: "Journal") -> End:
        end = self.arrival(journal.mailbox)
        if end is None:
            return End({"to": self.recipient}, self.until, {"mark": "timedOut"}, self.stop(journal))
        journal.mailbox.forget(self.name)
        value = {"status": end.get("answer", "replied"), "value": end.get("result"), "id": end["id"]}
        if value["status"] == "replied":
            value["value"] = self.codec.pinned(value["value"])
        if "error" in end:
            value |= {"status": "rejected", "value": stored_error(ConclaveError("TOO_LARGE", end["error"]["message"]))}
        return End(on_wire(value) | {"to": self.recipient}, end["at"], changes={"read": [end["number"]]})

    def result(self, value: Any, journal: Json) -> Any:
        if journal.get("mark") == "timedOut":
            raise TimeoutError(f"request {self.name} was not answered in time; it may still be taken")
        return self.codec.load(reply_in(value, self.errors), "answer")

    @property
    def note(self) -> str:
        return f"waits at {_escaped(self.name)} for an answer"
