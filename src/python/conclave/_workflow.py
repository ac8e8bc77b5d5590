"""Calls a workflow's handler and, once its journal has decided the outcome, stops what is left of it."""

import asyncio
import contextvars
from collections.abc import Awaitable, Callable

from . import _loop
from ._attempt import Stale, is_passing, leaves_of, refusal_as_failure
from ._connection import log
from ._journal import Journal
from ._wire import Completed, Outcome
from .errors import ConclaveError

#: In seconds: how long running steps, and then `finally` blocks, may take at the end of an attempt.
_GRACE = 10


async def run_workflow(journal: Journal, handler: Callable[[], Awaitable[Completed]]) -> Outcome:
    attempt = journal.attempt
    attempt.on_abort, attempt.on_news = lambda: _abort(journal), journal.on_news
    attempt.on_cancellation = lambda: _on_cancellation(journal)
    context = contextvars.copy_context()
    context.run(_loop.activity.set, journal.activity)
    root = asyncio.create_task(_call(journal, handler), context=context)
    journal.root = root
    journal.turns.schedule()
    if attempt.cancellation is not None:
        _on_cancellation(journal)
    report = await journal.ending
    if report["kind"] in ("completed", "failed", "diverged"):
        # A step that has begun may have had its effect, so it gets time to finish, and no later attempt repeats it.
        if attempt.running_steps:
            await asyncio.wait(journal.work.tries, timeout=_GRACE)
        journal.save_results()
    if report["kind"] == "completed":
        _drop_open(journal)
    await _cancel(journal, root)
    journal.save_results()
    return {"kind": "returned"} if attempt.is_aborted else await _with_last_changes(journal, report)


async def _call(journal: Journal, handler: Callable[[], Awaitable[Completed]]) -> None:
    end: Completed | BaseException
    try:
        end = await handler()
    except BaseException as error:
        end = error
    is_cancellation = isinstance(end, BaseException) and all(
        isinstance(each, asyncio.CancelledError) for each in leaves_of(end)
    )
    if journal.is_ending and isinstance(end, Exception) and not is_cancellation:
        log.warning("task %s has raised while it was stopped", journal.attempt.id, exc_info=end)
    is_cancelled = journal.cancellation.is_delivered or journal.cancellation.is_finishing
    if is_cancelled and (is_cancellation or not isinstance(end, BaseException)):
        end = journal.cancellation.error()
    journal.handler_end = _loop.as_failure(end) if isinstance(end, BaseException) else end
    journal.turns.idle_time = 0
    journal.turns.schedule()


def _on_cancellation(journal: Journal) -> None:
    if journal.cancellation.has_cleanup:
        return journal.cancellation.on_notice()
    # The leader may not know that this code has no cleanup.
    journal.fail(journal.cancellation.error())
    return _stop_steps(journal)


def _abort(journal: Journal) -> None:
    if not journal.is_ending:
        journal.end({"kind": "returned"})
    _stop_steps(journal)


def _stop_steps(journal: Journal) -> None:
    for each in journal.work.running:
        if each.kind == "step":
            each.stop(journal)


def _drop_open(journal: Journal) -> None:
    left = [each for each in journal.work.open if not each.has_end]
    if lost := [each.name for each in left if each.has_effect]:
        log.warning("task %s has returned without awaiting %s", journal.attempt.id, ", ".join(lost[:10]))
    for each in left:
        journal.withdraw(each, "dropped")
        each.future.cancel()


async def _cancel(journal: Journal, root: asyncio.Task[None]) -> None:
    """Lets `finally` and `__aexit__` free local resources. A cancelled task keeps its slot until they have."""
    _stop_steps(journal)
    root.cancel()
    for each in journal.work.open:
        each.future.cancel()
    journal.saves.cancel()
    if tasks := [each for each in (root, *journal.work.tries) if not each.done()]:
        _, pending = await asyncio.wait(tasks, timeout=_GRACE)
        if pending:
            log.warning("task %s has code that goes on %d s after its cancellation", journal.attempt.id, _GRACE)
        if awaited := pending if journal.attempt.is_aborted else pending & journal.work.tries:
            await asyncio.wait(awaited)


async def _with_last_changes(journal: Journal, report: Outcome) -> Outcome:
    attempt, outbox = journal.attempt, journal.outbox
    if report["kind"] == "completed" or report["kind"] == "suspended":
        if changes := await outbox.take_last() | report.get("changes", {}):
            report["changes"] = changes
    else:
        await outbox.settled()
    error = outbox.error
    if isinstance(error, ConclaveError) and (report["kind"] in ("completed", "suspended") or is_passing(error)):
        attempt.unstored = outbox.take_unstored()
        return attempt.failure(refusal_as_failure(error))
    return {"kind": "returned"} if isinstance(error, Stale) else report
