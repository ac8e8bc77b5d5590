"""
Runs one attempt of a workflow.

The handler runs in turns. A turn begins with the delivery of one end, and lasts until none of the handler's tasks has
a callback scheduled. Only between turns does the journal start new work, choose the next end, or suspend. So the same
ends in the same order take the handler along the same path, however its tasks are arranged.

Nothing has an effect before every end that the handler has seen is in the ledger. A step's result is stored before it
is delivered. Any other end is stored with the next write, so that a retry repeats it if the handler raises first.

A step has not ended until its function has. While that of a cancelled step still runs, no other effect begins, and the
attempt does not end, so a compensation or a retry cannot overtake it.
"""

import asyncio
import collections
import contextvars
import math
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import dataclass
from typing import Any

from . import _loop
from ._attempt import Attempt, Stale, final, is_passing, leaves_of, refusal_as_failure
from ._connection import log
from ._history import FAILURE_NOTE, LANGUAGE, OUTPUT_POSITION, PAYLOAD_DEFAULTS, History, Recorded
from ._mailbox import Mailbox
from ._operations import End, Keyed, Operation, Receive, Sleep, Step
from ._outbox import Change, Outbox
from ._output import current_try
from ._stored_errors import cut
from ._values import Codec, Json, Mismatch, with_defaults
from .errors import ConclaveError, RetryLater

REMEDY = (
    "deploy code that follows the task's records, guard the change with start_version, "
    "or list added and removed work in changed (a renamed step would run again)"
)
_OPEN_CHILDREN_MAX = 1000
_WAKE_TYPES_MAX = 64
#: A handler that polls with `asyncio.sleep(0)` never comes to rest, so a turn ends after this many rounds of the loop.
_ROUNDS_MAX = 10_000
#: A shorter wait keeps its slot, in milliseconds. The other times are in seconds.
_SHORT_WAIT_MS = 250
#: The clock of a stall advances by one tick at a time, so time in which the loop is blocked does not count.
_TICK = 0.1
_STALL = 3
_UNPROMPTED_STALL = 30
_PLAIN_WORK_STALL = 600
#: How long asyncio's own timers delay a suspension before the log warns of that.
_PLAIN_WORK_DELAY = 10
#: How long running steps, and then `finally` blocks, may take at the end of an attempt.
_GRACE = 10
#: A waiting attempt asks for messages at least this often, since the leader's notice may be lost.
_MAIL_POLL = 5


@dataclass(slots=True)
class _Ordered:
    """An end that has its place in the history, and what the handler gets for it."""

    operation: Operation
    record: Json
    value: Any = None
    error: Exception | None = None
    is_stored: bool = False


class Journal:
    def __init__(self, attempt: Attempt, is_changed: Callable[[str], bool]) -> None:
        self.attempt = attempt
        self.generation: int = attempt.durable.get("generation", 0)
        self.history = History(attempt.durable["saved"], is_changed)
        self.mailbox = Mailbox(attempt, self._schedule, self._on_trouble)
        self.outbox = Outbox(attempt, self._completed, self._on_trouble)
        #: The latest recorded time among the start and the ends that the handler has got.
        self.time = attempt.start_time
        self._loop = asyncio.get_running_loop()
        self._context = contextvars.Context()
        self._activity = _loop.Activity()
        self._names: set[str] = set()
        self._last_order = self.history.last_order
        #: The highest order that the handler has got.
        self._position = 0

        # Each open operation is in `_open`, and in at most one of the others. Dictionaries keep their order.
        self._open: dict[Operation, None] = {}
        self._held: dict[Operation, None] = {}
        #: Children and requests for which the task has no room yet, and steps that a draining agent does not begin.
        self._postponed: dict[Operation, None] = {}
        self._waiting: dict[Operation, None] = {}
        self._running: dict[Operation, None] = {}
        self._finished: dict[Operation, End] = {}
        self._ordered: collections.deque[_Ordered] = collections.deque()
        #: Cancelled steps whose functions still run, with the fields for the record of a result that may yet come.
        self._stopping: dict[Operation, Json] = {}
        #: The results of cancelled steps. They are stored, and never delivered.
        self._late: dict[Operation, End] = {}

        self._tasks: set[asyncio.Task[None]] = set()
        self._is_scheduled = False
        self._is_in_turn = True
        self._timer: asyncio.TimerHandle | None = None
        self._idle_time = 0.0
        self._has_warned = False
        self._has_beginnings = False
        self._is_replaying = True
        self._is_offer = attempt.durable.get("isDiverged", False)
        self._written_position: int | None = None
        #: The errors that the handler has got, for the blame of one that it raises.
        self._errors: dict[int, _Ordered] = {}
        self._last_message: int | None = None
        #: What the handler has returned, as a report, or raised.
        self._handler_end: Json | Exception | None = None
        #: The last report, once it is decided. It lacks its changes.
        self._ending: asyncio.Future[Json] = self._loop.create_future()

    @property
    def is_ending(self) -> bool:
        return self._ending.done()

    def pinned_payload(self, codec: Codec) -> Any:
        """The payload with the defaults of earlier attempts. New ones are stored before the first effect."""
        earlier = self.history.payload_defaults
        payload = with_defaults(self.attempt.assignment.get("payload"), earlier)
        if defaults := codec.changing_defaults(payload):
            part = {"name": PAYLOAD_DEFAULTS, "kind": "part", "value": [*earlier, *defaults]}
            self.outbox.add(Change({"values": [part]}))
        return with_defaults(payload, defaults)

    # What the context calls.

    async def perform(self, operation: Operation) -> Any:
        if not self.is_ending:
            self._begin(operation)
        if operation not in self._open:
            # Yields first, so that a handler which catches this in a loop cannot block the process.
            await asyncio.sleep(0)
            raise asyncio.CancelledError
        try:
            return await operation.future
        except asyncio.CancelledError:
            if not operation.is_closed and not self.is_ending:
                self._withdraw(operation, "withdrawn")
            raise

    def is_output_new(self) -> bool:
        """Call when the handler writes outside steps. An earlier attempt may have written the same already."""
        if self.is_ending or (self._is_replaying and self._position <= self.history.output_position):
            return False
        self._written_position = self._position
        return True

    def refuse(self, mistake: str) -> None:
        """Fails the task for a mistake that every attempt would repeat, and that no `except` should hide."""
        self.fail(final(ConclaveError("INVALID", mistake)))

    def _begin(self, operation: Operation) -> None:
        name, kind = operation.name, operation.kind
        if (outer := current_try.get()) is not None:
            advice = f"move it into the handler, or make it a plain call, which is repeated with {outer.step}"
            return self.refuse(f"{kind} {name} begins inside step {outer.step}; {advice}")
        if name in self._names:
            advice = 'give each its own name, as in f"mail-{user.id}"'
            return self.refuse(f"the name {name} is used for two operations; {advice}")
        self._names.add(name)
        operation.future = self._loop.create_future()
        operation.after, operation.started_at = self._position, self.attempt.now()
        operation.is_unprompted = not self._is_in_turn
        recorded = self.history.recorded.get(name)
        if recorded is not None and not self._follows(operation, recorded):
            return None
        self._open[operation] = None
        if operation.has_end:
            self.history.claim(self.history.recorded[name], operation)
        else:
            self._held[operation] = None
        if recorded is None and self.history.missing is not None:
            self.history.has_new_work = True
            operation.is_added = self.history.is_changed(name)
        self._idle_time = 0
        return self._schedule()

    def _follows(self, operation: Operation, recorded: Recorded) -> bool:
        """Gives the operation what its record says, or diverges."""
        record, what = recorded.record, f"{operation.kind} {operation.name}"
        is_request_failure = record["kind"] == "failure" and operation.kind == "request"
        if recorded.kind != operation.kind and not is_request_failure:
            self._diverge(f"{what} is recorded as a {recorded.kind}", recorded, operation)
            return False
        recorded.is_begun = True
        if recorded.is_given_up:
            return True
        former = record["value"].get("to") if isinstance(operation, Keyed) else None
        if former not in (None, operation.recipient):
            self._diverge(f"{what} went to {former}, and now goes to {operation.recipient}", recorded, operation)
            return False
        operation.after, operation.started_at = recorded.after, record["journal"]["startedAt"]
        operation.is_unprompted = recorded.is_unprompted
        operation.is_added = "isAdded" in record["journal"]
        self.history.has_new_work |= operation.is_added
        operation.has_end = recorded.order < math.inf
        operation.record = None if operation.has_end else record
        return True

    def _withdraw(self, operation: Operation, mark: str) -> None:
        """A replay cancels the operation at the same place, so only an open record or a result needs a record."""
        finished = self._finished.get(operation)
        self._close(operation)
        changes = operation.stop(self)
        # After a plain timer, a replay could get the recorded end before the timer cancels the operation again.
        needs_mark = not self._is_in_turn and mark == "withdrawn"
        if isinstance(operation, Step) and (operation.is_running or finished is not None):
            self._stopping[operation] = {"mark": mark} if needs_mark else {}
            if finished is not None:
                self.finish(operation, finished)
        if needs_mark if operation.has_end else operation.record is not None:
            end = End(None, self.attempt.now(), {"mark": mark})
            self.outbox.add(Change({"values": [self._record_of(operation, end)], **changes}))
            self._has_beginnings |= bool(changes)
        self._schedule()

    def _close(self, operation: Operation) -> None:
        operation.is_closed = True
        for each in (self._open, self._held, self._postponed, self._waiting, self._running, self._finished):
            each.pop(operation, None)

    # What operations call.

    def wait(self, operation: Operation) -> None:
        self._running.pop(operation, None)
        if not operation.is_closed:
            self._waiting[operation] = None
        self._schedule()

    def run(self, operation: Operation, effect: Callable[[], object]) -> None:
        """Has the effect once all that has led to it is stored. A draining agent leaves it to the next attempt."""
        if self.attempt.link.is_draining:
            self._postponed[operation] = None
            return
        self._running[operation] = None

        def begin() -> None:
            if self.is_ending:
                self._running.pop(operation, None)
            elif not operation.is_closed:
                effect()

        self.outbox.after_stored(begin)

    def send(
        self, operation: Operation, value: Json, changes: Json, on_refused: Callable[[ConclaveError], object]
    ) -> None:
        """Commits the beginning of a wait at once, because the leader may refuse it."""
        self._running[operation] = None
        operation.record = {"name": operation.name, "kind": operation.kind, "value": value}
        operation.record["journal"] = self._entry_of(operation)
        self.outbox.add(Change({"values": [operation.record], **changes}, lambda: self.wait(operation), on_refused))
        self.outbox.flush()

    def record_open(self, operation: Operation, value: Json, changes: Json | None = None, **fields: Any) -> None:
        entry = self._entry_of(operation) | fields.pop("journal", {})
        operation.record = {"name": operation.name, "kind": operation.kind, "value": value, "journal": entry} | fields
        self.outbox.add(Change({"values": [operation.record], **(changes or {})}))
        self._has_beginnings = True

    def finish(self, operation: Operation, end: End | None) -> None:
        """`end` is None for a step that was stopped, and has no result."""
        self._running.pop(operation, None)
        fields = self._stopping.pop(operation, None)
        if end is not None and not operation.is_closed:
            self._finished[operation] = end
        elif end is not None and fields is not None and not end.is_failure:
            end.journal |= fields
            self._late[operation] = end
        self._schedule()

    def spawn(self, work: Coroutine[Any, Any, None], context: contextvars.Context) -> None:
        task = self._loop.create_task(work, context=context)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard, context=self._context)

    def fail(self, error: Exception, blame: Json | None = None) -> None:
        if not self.is_ending:
            self.outbox.discard_undue()
            if not isinstance(error, RetryLater):
                log.warning("task %s has failed in attempt %d", self.attempt.id, self.attempt.number, exc_info=error)
            self._end(self.attempt.failure(error, blame))

    def fail_for_result(self, step: Operation, error: ConclaveError, advice: str) -> None:
        self._close(step)
        problem = ConclaveError(error.code, f"step {step.name} has run, but its {error}; {advice}")
        self.fail(final(problem), {"step": step.name})

    # Turns.

    def _schedule(self) -> None:
        if not self._is_scheduled:
            self._is_scheduled = True
            self._activity.is_stirred = False
            self._loop.call_soon(self._between_turns, 0, context=self._context)

    def _between_turns(self, rounds: int) -> None:
        """Callbacks run in order. So if the handler has scheduled none since this one was, all of its own have run."""
        if self._activity.is_stirred and rounds < _ROUNDS_MAX:
            self._activity.is_stirred = False
            self._loop.call_soon(self._between_turns, rounds + 1, context=self._context)
            return
        self._is_scheduled = self._is_in_turn = False
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self.is_ending:
            return
        try:
            self._advance()
        except Exception as error:
            # Such as a validator of the application that raises, or a record that this package has not written.
            self.fail(error)

    def _advance(self) -> None:
        missing = self.history.missing
        # A deferral ends only the attempt, and says nothing about the code's path.
        if self._handler_end is not None and (missing is None or isinstance(self._handler_end, RetryLater)):
            return self._end_as_handler(self._handler_end)
        if claim := self.history.take_claim():
            return self._replay(*claim)
        if self._is_offer and missing is None:
            # Any commit tells the leader that this code follows the task.
            self._is_offer = False
            self.outbox.add(Change({"read": []}))
            self._has_beginnings = True
        self._save_late_results()
        self._start_held(missing is None)
        if self.is_ending:
            return None
        if not self._ordered:
            self._order_next()
        while self._ordered and self._ordered[0].is_stored and not self.is_ending:
            if not (first := self._ordered.popleft()).operation.is_closed:
                self._is_replaying = False
                return self._deliver(first)
            self._schedule()
        if not self.is_ending and not self._is_scheduled:
            self._rest(missing)
        return None

    def _save_late_results(self) -> None:
        for operation in list(self._late):
            self._order(operation, self._late.pop(operation))

    def _start_held(self, is_live: bool) -> None:
        history = self.history
        for each in list(self._held):
            if self.is_ending or (self._stopping and not isinstance(each, Sleep | Receive)):
                continue
            if is_live or ((each.is_added or history.is_changed(each.name)) and history.may_go_early(each)):
                del self._held[each]
                if isinstance(each, Keyed) and not each.is_under_way(self.mailbox):
                    self._postponed[each] = None
                else:
                    each.start(self)
        room = _OPEN_CHILDREN_MAX - len(self.mailbox.open) - len(self.mailbox.ends)
        keyed = (each for each in self._postponed if isinstance(each, Keyed))
        for each in [each for _, each in zip(range(room), keyed, strict=False)]:
            del self._postponed[each]
            each.start(self)

    def _order_next(self) -> None:
        """Gives a place to the earliest new end. Results of steps in a row share a commit."""
        now = self.attempt.now()
        due_at, due = math.inf, None
        for each in self._waiting:
            message = each.arrival(self.mailbox)
            at = message["at"] if message is not None else each.until if each.until <= now else math.inf
            if at < due_at:
                due_at, due = at, each
        for operation, end in list(self._finished.items()):
            if end.at > due_at or self.is_ending or (self._ordered and not end.is_stored_first):
                break
            del self._finished[operation]
            self._order(operation, end)
            if not end.is_stored_first:
                # It is delivered already, and a turn has only one end.
                return
        if self._ordered or due is None or self.is_ending:
            return
        # A deadline loses against any message that was stored before it.
        is_deadline = due.arrival(self.mailbox) is None
        if is_deadline and due_at > self.mailbox.complete_until and any(each.needs_mail for each in self._waiting):
            self.mailbox.fetch()
            return
        del self._waiting[due]
        if (wait_end := due.end_wait(self)) is not None:
            self._order(due, wait_end)
        else:
            self._schedule()

    def _entry_of(self, operation: Operation) -> Json:
        entry: Json = {"after": operation.after, "startedAt": operation.started_at}
        if operation.is_unprompted:
            entry["isUnprompted"] = True
        if operation.is_added:
            entry["isAdded"] = True
        return entry

    def _record_of(self, operation: Operation, end: End) -> Json:
        self._last_order += 1
        entry = self._entry_of(operation) | {"order": self._last_order} | end.journal
        took_ms = max(0, end.at - operation.started_at)
        record = {"name": operation.name, "kind": operation.kind, "value": end.value, "tookMs": took_ms}
        if end.is_failure:
            record |= {"name": f"{operation.name} (failure 1)", "kind": "failure"}
            entry["of"] = operation.name
        return record | {"journal": entry}

    def _order(self, operation: Operation, end: End) -> None:
        record = self._record_of(operation, end)
        ordered = self._outcome_of(operation, record)
        mismatch = ordered.error if isinstance(ordered.error, Mismatch) and not end.is_failure else None
        if mismatch is not None and not isinstance(operation, Step):
            record["journal"]["mark"] = "refused"
        values: list[object] = [record]
        if end.is_failure and ordered.error is not None:
            ordered.error.with_traceback(end.traceback)
            order = record["journal"]["order"]
            note = {"name": operation.name, "order": order}
            values.append(
                {"name": f"{FAILURE_NOTE}{order})", "kind": "part", "value": note, "journal": {"after": order}}
            )

        def stored() -> None:
            ordered.is_stored = True
            if end.is_stored_first:
                self._schedule()

        operation.has_end = True
        self.outbox.add(Change({"values": values, **end.changes}, stored, writer=end.writer))
        if end.is_stored_first:
            self._ordered.append(ordered)
            self.outbox.flush()
            if mismatch is not None:
                advice = "the result is saved, so correct the step's type, and retry the task"
                self.fail_for_result(operation, mismatch, advice)
            return None
        self._is_replaying = False
        return self._deliver(ordered)

    @staticmethod
    def _outcome_of(operation: Operation, record: Json) -> _Ordered:
        try:
            return _Ordered(operation, record, operation.outcome(record))
        except Exception as error:
            return _Ordered(operation, record, error=error.with_traceback(None))

    def _replay(self, recorded: Recorded, operation: Operation) -> None:
        record = recorded.record
        ordered = self._outcome_of(operation, record)
        ordered.is_stored = True
        message = record["journal"].get("message")
        if isinstance(ordered.error, Mismatch) and record["kind"] != "failure" and "mark" not in record["journal"]:
            what = f"the stored value of {operation.kind} {operation.name} is refused ({ordered.error})"
            self._diverge(what, recorded, operation)
        elif (
            isinstance(operation, Receive) and message and message["type"] not in (operation.types or [message["type"]])
        ):
            self._diverge(
                f"receive {operation.name} has taken a message of type {message['type']}", recorded, operation
            )
        else:
            self._deliver(ordered)

    def _deliver(self, ordered: _Ordered) -> None:
        operation, entry = ordered.operation, ordered.record["journal"]
        self._close(operation)
        if not operation.is_added:
            self._position = max(self._position, entry["order"])
        message = entry.get("message")
        self.time = max(self.time, message["at"] if message else entry["startedAt"] + ordered.record["tookMs"])
        if ordered.error is None or operation.kind != "step":
            self._last_message = message["number"] if message else None
        self._is_in_turn, self._idle_time = True, 0
        if ordered.error is None:
            operation.future.set_result(ordered.value)
        else:
            self._errors[id(ordered.error)] = ordered
            operation.future.set_exception(ordered.error)
        self._schedule()

    def _rest(self, missing: Recorded | None) -> None:
        """No end can be delivered now. Decides whether to wait, to suspend or to diverge."""
        until = min((each.until for each in self._waiting), default=math.inf)
        wait_ms = until - self.attempt.now()
        is_draining = self.attempt.link.is_draining
        is_idle = not (self._running or self._stopping or self._finished or self._ordered)
        has_plain_work = is_idle and self._activity.has_plain_work
        # Nothing would wake a suspended task for one of asyncio's timers, so the task keeps a slot, here or elsewhere.
        is_delayed = has_plain_work and bool(self._waiting)
        if is_idle and is_draining and (is_delayed or any(isinstance(each, Step) for each in self._postponed)):
            self.outbox.flush()
            return self._end({"kind": "returned"})
        if is_idle and missing is not None and not self._waiting:
            return self._stall(missing, has_plain_work)
        if is_idle and self._waiting and wait_ms > (0 if is_draining else _SHORT_WAIT_MS) and not is_delayed:
            return self._end(self._suspension(until))
        is_brief = self._idle_time < _PLAIN_WORK_DELAY
        if is_delayed and not is_brief and not self._has_warned:
            self._has_warned = True
            advice = "use ctx.sleep, or the option timeout"
            log.warning("task %s keeps its slot for an asyncio timer or a thread; %s", self.attempt.id, advice)
        if self._has_beginnings:
            self._has_beginnings = False
            self.outbox.flush()
        needs_mail = any(each.needs_mail for each in self._waiting)
        if needs_mail and not self.mailbox.is_current:
            self.mailbox.fetch()
        # A wait that is due already is held up by a commit or a fetch, whose end schedules the next look.
        delay = min(wait_ms / 1000 if wait_ms > 0 else _TICK, _TICK if is_delayed and is_brief else math.inf)
        if (needs_mail or is_delayed) and delay > _MAIL_POLL:
            self._timer = self._loop.call_later(_MAIL_POLL, self._on_news)
        elif delay < math.inf:
            self._timer = self._loop.call_later(min(delay, 86_400), self._tick, min(delay, _TICK) if is_idle else 0)
        return None

    def _tick(self, seconds: float) -> None:
        self._idle_time += seconds
        self._schedule()

    def _on_news(self) -> None:
        self.mailbox.is_current = False
        self._schedule()

    def _stall(self, missing: Recorded, has_plain_work: bool) -> None:
        end = self._handler_end
        # A handler that waits for nothing of the journal's is busy with plain I/O, however long that takes.
        if end is None and not self._open:
            return
        if missing.is_unprompted:
            limit = _PLAIN_WORK_STALL + self._activity.longest_timer if has_plain_work else _UNPROMPTED_STALL
        else:
            limit = _STALL if end is None or self._open else 0
        if self._idle_time < limit:
            self._timer = self._loop.call_later(_TICK, self._tick, _TICK)
            return
        instead = None if end is not None else next(iter(self._held or self._open))
        if instead is not None:
            conduct = f"begins {instead.kind} {instead.name}"
        else:
            conduct = f"raises {end!r}" if isinstance(end, Exception) else "returns"
        self._diverge(f"the handler {conduct} without reaching {missing.kind} {missing.name}", missing, instead)

    # The end of the attempt.

    def _end(self, report: Json) -> None:
        # A message that arrived from now on would count as shown, and so would not wake the task.
        self.mailbox.close()
        self._ending.set_result(report)

    def _diverge(self, what: str, expected: Recorded, instead: Operation | None) -> None:
        self.outbox.discard_undue()
        names = {"expected": {"kind": expected.kind, "name": expected.name}}
        if instead is not None:
            names["instead"] = {"kind": instead.kind, "name": instead.name}
        self._end(divergence(self.attempt, f"{what}; {REMEDY}", names))

    def _suspension(self, until: float) -> Json:
        receives = [each.types for each in self._waiting if isinstance(each, Receive)]
        types = list(dict.fromkeys(name for each in receives for name in each or ()))
        wake: Json = {
            "messages": "any" if None in receives or len(types) > _WAKE_TYPES_MAX else types,
            "children": "any" if any(isinstance(each, Keyed) for each in self._waiting) else "none",
        }
        notes = [each.note for each, _ in zip(self._waiting, range(5), strict=False)]
        more = [f"and {len(self._waiting) - 5} more"] if len(self._waiting) > 5 else []
        wake |= {"at": until} if until < math.inf else {}
        return {"kind": "suspended", "wake": wake, "changes": {"note": cut("; ".join(notes + more), 255)}}

    def _end_as_handler(self, end: Json | Exception) -> None:
        if not isinstance(end, Exception):
            return self._end(end)
        blame: Json = {} if self._last_message is None else {"message": self._last_message}
        given = [self._errors[id(each)] for each in _chain_of(end) if id(each) in self._errors]
        # An error that is not stored may not come again, so it decides.
        if culprit := next((each for each in given if not each.is_stored), given[0] if given else None):
            blame["step"] = culprit.operation.name
            if culprit.is_stored:
                blame["isStored"] = True
                if self._last_message is None:
                    self.outbox.flush()
        deferrals = [each for each in leaves_of(end) if isinstance(each, RetryLater)]
        return self.fail(deferrals[0] if deferrals else end, blame)

    def _on_trouble(self, error: Exception) -> None:
        if isinstance(error, ConclaveError):
            self.fail(refusal_as_failure(error))
        else:
            self.attempt.abort()

    def _on_abort(self) -> None:
        if not self.is_ending:
            self._end({"kind": "returned"})
        self._stop_steps()

    def _completed(self, changes: Json) -> Json:
        parts: list[Json] = []
        if changes.get("values") or self._written_position is not None:
            # The attempt goes on if the leader refuses a request, so the parts in such a commit are sent again.
            if not self.history.has_language:
                parts.append(LANGUAGE)
                self.history.has_language = "sends" not in changes
            if self._written_position is not None:
                parts.append({"name": OUTPUT_POSITION, "kind": "part", "value": self._written_position})
                self._written_position = self._written_position if "sends" in changes else None
        if parts:
            changes["values"] = [*changes.get("values", ()), *parts]
        return changes if self.mailbox.shown is None else changes | {"shown": self.mailbox.shown}

    async def run_handler(self, handler: Callable[[], Awaitable[Json]]) -> Json:
        """`handler` gives the report of its result. Returns the last report of the attempt."""
        attempt = self.attempt
        attempt.on_abort, attempt.on_news = self._on_abort, self._on_news
        context = contextvars.copy_context()
        context.run(_loop.activity.set, self._activity)
        root = self._loop.create_task(self._call(handler), context=context)
        self._schedule()
        report = await self._ending
        if self._timer is not None:
            self._timer.cancel()
        if report["kind"] in ("completed", "failed", "diverged"):
            await self._save_running_steps()
        if report["kind"] == "completed":
            self._drop_open()
        await self._cancel(root)
        self._save_results()
        if attempt.is_aborted:
            return {"kind": "returned"}
        has_changes = report["kind"] in ("completed", "suspended")
        if not has_changes:
            await self.outbox.settled()
        elif changes := await self.outbox.take_last() | report.get("changes", {}):
            report = report | {"changes": changes}
        error = self.outbox.error
        if isinstance(error, ConclaveError) and (has_changes or is_passing(error)):
            attempt.unstored = self.outbox.take_unstored()
            return attempt.failure(refusal_as_failure(error))
        return {"kind": "returned"} if isinstance(error, Stale) else report

    async def _call(self, handler: Callable[[], Awaitable[Json]]) -> None:
        try:
            self._handler_end = await handler()
        except BaseException as error:
            if self.is_ending and isinstance(error, Exception):
                log.warning("task %s has raised while it was stopped", self.attempt.id, exc_info=error)
            self._handler_end = _loop.as_failure(error)
        self._idle_time = 0
        self._schedule()

    async def _save_running_steps(self) -> None:
        """A step that has begun may have had its effect, so it gets time to finish, and no later attempt repeats it."""
        if self.attempt.running_steps:
            await asyncio.wait(self._tasks, timeout=_GRACE)
        self._save_results()

    def _save_results(self) -> None:
        if self.attempt.is_aborted:
            return
        for operation, end in list(self._finished.items()):
            if end.is_stored_first:
                del self._finished[operation]
                self._order(operation, end)
        self._save_late_results()

    def _drop_open(self) -> None:
        left = [each for each in self._open if not each.has_end]
        if lost := [each.name for each in left if each.kind in ("step", "call", "request", "reply")]:
            log.warning("task %s has returned without awaiting %s", self.attempt.id, ", ".join(lost[:10]))
        for each in left:
            self._withdraw(each, "dropped")
            each.future.cancel()

    def _stop_steps(self) -> None:
        for each in self._running:
            if isinstance(each, Step):
                each.stop(self)

    async def _cancel(self, root: asyncio.Task[None]) -> None:
        """Lets `finally` and `__aexit__` free local resources. A cancelled task keeps its slot until they have."""
        self._stop_steps()
        root.cancel()
        for each in self._open:
            each.future.cancel()
        if tasks := [each for each in (root, *self._tasks) if not each.done()]:
            _, pending = await asyncio.wait(tasks, timeout=_GRACE)
            if pending:
                log.warning("task %s has code that goes on %d s after its cancellation", self.attempt.id, _GRACE)
            if awaited := pending if self.attempt.is_aborted else pending & self._tasks:
                await asyncio.wait(awaited)


def _chain_of(error: BaseException) -> list[BaseException]:
    """The error, the members of its groups, and their causes."""
    chain = [error]
    for each in chain:
        members = each.exceptions if isinstance(each, BaseExceptionGroup) else ()
        chain += [more for more in (*members, each.__cause__) if more is not None and more not in chain]
    return chain


def divergence(attempt: Attempt, message: str, names: Json) -> Json:
    log.warning("task %s has diverged: %s", attempt.id, message)
    error = {"name": "ConclaveError", "code": "CONFLICT", "message": cut(message, 8192)}
    if attempt.format < 6:
        return {"kind": "failed", "error": error, "isFinal": False}
    return {"kind": "diverged", "error": error} | names
