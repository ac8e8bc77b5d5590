"""Takes one attempt from its assignment to its last report, on the loop of the handlers."""

import asyncio
import time
from collections.abc import Awaitable
from typing import Any

from . import _loop
from ._attempt import Attempt, Stale, final, refusal_as_failure
from ._connection import log
from ._held import Held
from ._journal import Journal, divergence
from ._operations import Operation
from ._output import current_try
from ._values import Json, Mismatch
from .app import Handler
from .context import Context, completion
from .errors import ConclaveError, RetryLater


class _Host:
    def __init__(self, attempt: Attempt, journal: Journal | None) -> None:
        self._attempt = attempt
        self._journal = journal

    @property
    def time(self) -> float:
        return self._attempt.start_time if self._journal is None else self._journal.time

    @property
    def is_cancelled(self) -> bool:
        if (current := current_try.get()) is not None and current.is_stopped:
            current.has_noticed = True
            return True
        return self._attempt.is_aborted

    def refuse(self, mistake: str) -> None:
        assert self._journal is not None
        self._journal.refuse(mistake)

    async def perform(self, operation: Operation) -> Any:
        assert self._journal is not None
        return await self._journal.perform(operation)

    def write(self, piece: Json) -> None:
        writer = current_try.get()
        if writer is not None or self._journal is None or self._journal.is_output_new():
            self._attempt.output.write(piece, writer)

    def set_progress(self, progress: Json) -> None:
        self._attempt.progress = (progress, time.monotonic())


def handler_for(versions: dict[int, Handler[Any, Any]], assignment: Json) -> Handler[Any, Any]:
    """The lowest version that is not below the one which the leader has recorded."""
    return versions[min((each for each in versions if each >= assignment.get("version", 1)), default=max(versions))]


async def run_attempt(attempt: Attempt, versions: dict[int, Handler[Any, Any]], held: Held) -> None:
    try:
        report = await _outcome(attempt, versions)
    except Stale:
        return
    except Exception as error:
        if not isinstance(error, RetryLater):
            log.warning("task %s has failed in attempt %d", attempt.id, attempt.number, exc_info=error)
        report = attempt.failure(error)
    if attempt.unstored and held.keep(attempt):
        report["retryLater"]["isHeld"] = True
    await attempt.end(report)


async def _outcome(attempt: Attempt, versions: dict[int, Handler[Any, Any]]) -> Json:
    assignment = attempt.assignment
    handler = handler_for(versions, assignment)
    if "version" not in assignment and attempt.format >= 4:
        # The leader has not heard this agent's versions yet, so the task would get a wrong start version.
        needed = max(versions) if attempt.number == 1 and attempt.format >= 6 else handler.version
        if needed > 1:
            return {"kind": "returned", "needsVersion": needed}
    if attempt.is_aborted:
        return {"kind": "returned"}
    try:
        await attempt.load()
    except ConclaveError as error:
        raise refusal_as_failure(error) from None
    if attempt.is_aborted:
        return {"kind": "returned"}
    if handler.is_workflow and attempt.format < 6:
        raise ConclaveError("CONFLICT", "a workflow in Python needs ledger format 6: upgrade every electable agent")
    journal = Journal(attempt, handler.is_changed) if handler.is_workflow else None
    saved = [each for each in attempt.durable["saved"] if each.get("kind") != "part"]
    if saved and (journal is None or not journal.history.has_language):
        cause = "its handler is not a workflow" if journal is None else "another language has written them"
        remedy = "keep the earlier handler until the task has ended, or retry the task with fresh"
        expected = {"expected": {"name": saved[0]["name"]}}
        return divergence(attempt, f"the task has records, and {cause}; {remedy}", expected)
    payload = assignment.get("payload") if journal is None else journal.pinned_payload(handler.payload)
    try:
        arguments = (handler.payload.load(payload, "payload"),) if handler.takes_payload else ()
    except Mismatch as error:
        if not saved:
            raise final(error) from None
        return divergence(attempt, f"the payload of an open task is refused ({error}); accept it again", {})
    context = Context(handler, _Host(attempt, journal), assignment)

    async def call() -> Json:
        return completion(context, await _loop.call(handler.function, context, *arguments))

    return await (_run_plain(attempt, call()) if journal is None else journal.run_handler(call))


async def _run_plain(attempt: Attempt, call: Awaitable[Json]) -> Json:
    async def outcome() -> Json | Exception:
        try:
            return await call
        except BaseException as error:
            return _loop.as_failure(error)

    task = asyncio.create_task(outcome())
    # The handler begins before a cancellation can reach it, so that its coroutine is never left unawaited.
    attempt.on_abort = lambda: asyncio.get_running_loop().call_soon(task.cancel)
    ended = await task
    if not isinstance(ended, Exception):
        return ended
    if attempt.is_aborted:
        return {"kind": "returned"}
    raise ended
