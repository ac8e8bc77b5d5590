"""Decides what an attempt does when it can deliver no end: it waits in its slot, suspends, or diverges."""

import math
from typing import Protocol

from ._cancellation import Cancellation
from ._connection import log
from ._history import Recorded
from ._loop import Activity
from ._open_work import OpenWork
from ._operations import Keyed, Operation, Receive, Scheduler
from ._sleep import Sleep
from ._turns import Turns
from ._waits import OPEN_WAITS_FORMAT, list_of, note_in_place_of
from ._wire import Changes, Completed, Outcome, Suspended, Wake

_WAKE_TYPES_MAX = 64
#: A shorter wait keeps its slot, in milliseconds, unless it is a sleep. The other times are in seconds.
_SHORT_WAIT_MS = 250
#: The clock of a stall advances by one tick at a time, so time in which the loop is blocked does not count.
_TICK = 0.1
_STALL = 3
_UNPROMPTED_STALL = 30
_PLAIN_WORK_STALL = 600
#: How long asyncio's own timers delay a suspension before the log warns of that.
_PLAIN_WORK_DELAY = 10
#: A waiting attempt asks for messages at least this often, since the leader's notice may be lost.
_MAIL_POLL = 5
#: About what the replay of an operation takes. A task waits as long for a message as a suspension would cost it.
_REPLAY = 0.0001
_REPLAYED_MIN = 100


class _Resting(Scheduler, Protocol):
    """A journal between two turns, with the ways to end its attempt."""

    activity: Activity
    turns: Turns
    work: OpenWork
    cancellation: Cancellation
    names: set[str]
    handler_end: Completed | Exception | None

    def end(self, report: Outcome) -> None: ...
    def diverge(self, what: str, expected: Recorded, instead: Operation | None) -> None: ...


def must_suspend(journal: _Resting) -> bool:
    """Whether the handler waits only for a sleep that ends its attempt. Otherwise a loop might never free its slot."""
    work = journal.work
    if len(work.open) != 1 or not isinstance(sleep := next(iter(work.waiting), None), Sleep):
        return False
    is_free = work.is_idle and journal.attempt.cancellation is None and not journal.activity.has_plain_work
    return sleep.needs_suspension and is_free


def _holds_slot(journal: _Resting, wait_ms: float) -> bool:
    """Whether a wait ends so soon that the attempt stays. The first one ends in `wait_ms`."""
    if wait_ms <= 0:
        return not must_suspend(journal)
    if wait_ms > _SHORT_WAIT_MS or journal.attempt.link.is_draining:
        return False
    cancellation, soon = journal.cancellation, journal.attempt.now() + _SHORT_WAIT_MS
    waits = (each for each in journal.work.waiting if not isinstance(each, Sleep) or each.is_short)
    return cancellation.next_answer_deadline <= soon or any(
        cancellation.end_time(each, each.until) <= soon for each in waits
    )


def rest(journal: _Resting, missing: Recorded | None) -> None:
    """`missing` is the first record that the handler has yet to begin."""
    work, turns = journal.work, journal.turns
    # This is so twice for each plain step: while it runs, and while its result is stored.
    if not work.waiting and not work.is_idle:
        return journal.outbox.flush_soon()
    until = min((journal.cancellation.end_time(each, each.until) for each in work.waiting), default=math.inf)
    until = min(until, journal.cancellation.next_answer_deadline)
    is_held = journal.mailbox.held_at == until
    wait_ms = math.inf if is_held else until - journal.attempt.now()
    is_draining = journal.attempt.link.is_draining
    is_idle = work.is_idle and not journal.cancellation.needs_mail
    # Nothing would wake a suspended task for one of asyncio's timers, so the task keeps a slot, here or elsewhere.
    is_delayed = is_idle and bool(work.waiting) and journal.activity.has_plain_work
    if is_idle and is_draining and (is_delayed or any(each.kind == "step" for each in work.postponed)):
        journal.outbox.flush()
        return journal.end({"kind": "returned"})
    if is_idle and missing is not None and not work.waiting:
        return stall(journal, missing)
    needs_mail = any(each.needs_mail for each in work.waiting)
    may_linger = is_idle and needs_mail and not is_draining and len(journal.names) >= _REPLAYED_MIN
    linger = len(journal.names) * _REPLAY - turns.idle_time if may_linger else 0
    if is_idle and work.waiting and not is_delayed and linger <= 0 and not _holds_slot(journal, wait_ms):
        return journal.end(_suspension(journal, until))
    is_brief = turns.idle_time < _PLAIN_WORK_DELAY
    if is_delayed and not is_brief and not journal.activity.has_warned:
        journal.activity.has_warned = True
        advice = "use ctx.sleep, or the option timeout"
        log.warning("task %s keeps its slot for an asyncio timer or a thread; %s", journal.attempt.id, advice)
    journal.outbox.flush_soon()
    if needs_mail and not journal.mailbox.is_current:
        journal.mailbox.fetch()
    # A wait that is due already is held up by a commit or a fetch, whose end schedules the next look.
    delay = min(wait_ms / 1000 if wait_ms > 0 else _TICK, _TICK if is_delayed and is_brief else math.inf)
    if linger > 0:
        delay = min(delay, linger + 0.001, _TICK)
    if is_held:
        turns.call_later(_TICK, _look_again, journal)
    elif (needs_mail or is_delayed) and delay > _MAIL_POLL:
        turns.call_later(_MAIL_POLL, journal.on_news)
    elif delay < math.inf:
        turns.call_later(min(delay, 86_400), turns.tick, min(delay, _TICK) if is_idle else 0)
    return None


def _look_again(journal: _Resting) -> None:
    """The leader sends no notice when a source has caught up."""
    journal.mailbox.is_current = False
    journal.turns.tick(_TICK if journal.work.is_idle else 0)


def stall(journal: _Resting, missing: Recorded) -> None:
    """Gives the handler time to reach the missing record, and then diverges."""
    work, activity, end = journal.work, journal.activity, journal.handler_end
    # A handler that waits for nothing of the journal's is busy with I/O outside steps, however long that takes.
    if end is None and not work.open:
        return
    if missing.is_unprompted:
        limit = _PLAIN_WORK_STALL + activity.longest_timer if activity.has_plain_work else _UNPROMPTED_STALL
    else:
        limit = _STALL if end is None or work.open else 0
    if journal.turns.idle_time < limit:
        journal.turns.call_later(_TICK, journal.turns.tick, _TICK)
        return
    instead = None if end is not None else next(iter(work.held or work.open))
    if instead is not None:
        conduct = f"begins {instead.kind} {instead.name}"
    else:
        conduct = f"raises {end!r}" if isinstance(end, Exception) else "returns"
    journal.diverge(f"the handler {conduct} without reaching {missing.kind} {missing.name}", missing, instead)


def _suspension(journal: _Resting, until: float) -> Suspended:
    waiting = journal.work.waiting
    if isinstance(first := next(iter(waiting)), Sleep):
        first.record_beginning(journal)
    receives = [each.types for each in waiting if isinstance(each, Receive)]
    types = list(dict.fromkeys(name for each in receives for name in each or ()))
    wake: Wake = {
        "messages": "any" if None in receives or len(types) > _WAKE_TYPES_MAX else types,
        "children": "any" if any(isinstance(each, Keyed) for each in waiting) else "none",
    }
    if until < math.inf:
        wake["at"] = until
    if journal.mailbox.held_at == until:
        wake["isHeld"] = True
    if any(each.can_wake_early for each in waiting):
        wake["isRetry"] = True
    changes = _described_waits(journal)
    if journal.attempt.cancellation is not None:
        changes["isCancelSeen"] = True
    return {"kind": "suspended", "wake": wake, "changes": changes}


def _described_waits(journal: _Resting) -> Changes:
    """
    A journal entry tells that a wait is open. A postponed operation has none yet, and none tells the types of a
    `receive`, by which a message finds a cleanup.
    """
    work, is_cancelled = journal.work, journal.attempt.cancellation is not None
    postponed = (each for each in work.postponed if isinstance(each, Keyed) and not journal.cancellation.concerns(each))
    operations = [*work.waiting, *postponed]
    waits = [each.open_wait for each in operations]
    if journal.attempt.format < OPEN_WAITS_FORMAT:
        return note_in_place_of(waits)
    return list_of(waits, lambda i: i >= len(work.waiting) or (is_cancelled and isinstance(operations[i], Receive)))
