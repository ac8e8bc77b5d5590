"""
`send_many` in a workflow: a step that makes the client's requests. The leader keeps the cursor under the step's key, so
a later try or attempt continues it, and the journal has one record however many tasks there are.
"""

from typing import Any

from ._attempt import Attempt
from ._bulk_send import OPERATION, SentMany, send_in_batches
from ._connection import RETRYABLE
from ._handler import Handler
from ._keys import step_key_of
from ._operations import Scheduler
from ._output import Try
from ._step import Step
from ._task_filter import asking_for_upgrade
from ._tries import Tries
from ._values import Json, codec_for
from ._wire import Changes
from .errors import ConclaveError

_OUTAGE_BACKOFF_MS = 2_000
#: `progressKeptMs.withKey` in `src/domain/messages/bulk-sends-model.ts`.
_PROGRESS_KEPT_MS = 72 * 3_600_000


class SendMany(Step):
    _attempt: Attempt

    def __init__(self, name: str, handler: Handler[Any, Any], request: Json, not_before: float) -> None:
        """No try can have begun before the ledger time `not_before`."""
        super().__init__(name, handler, self._send, (), codec_for(SentMany, "result"), Tries())
        self.request = request
        self._not_before = not_before
        self._may_have_begun = False

    def start(self, journal: Scheduler) -> None:
        self._attempt = journal.attempt
        self._may_have_begun = self.is_cut_off or self.record is not None or "retry" in journal.attempt.durable
        super().start(journal)

    async def _send(self) -> SentMany:
        attempt = self._attempt
        request = self.request | {
            "from": attempt.name | {"step": step_key_of(attempt.key_id, attempt.generation, self.name)}
        }
        # The leader may have forgotten an earlier try. It then refuses, so that no task gets the message twice.
        if self._may_have_begun and attempt.now() - self._not_before >= _PROGRESS_KEPT_MS:
            request["continues"] = True
        return await send_in_batches(self._ask, request)

    async def _ask(self, batch: Json) -> Json:
        with asking_for_upgrade():
            reply = await self._attempt.link.ask_as_client(OPERATION, batch)
        # The refusal of a later batch does not make the undo needless.
        self._had_acted = True
        return reply

    def changes_with_result(self, current: Try) -> Changes:
        return {"sentMany": [current.key]}

    def is_final_error(self, error: Exception) -> bool:
        """A missing permission or an unindexed task may pass, and so gets the tries of any step."""
        return isinstance(error, ConclaveError) and error.code in ("INVALID", "TOO_LARGE")

    def extra_pause_ms(self, error: Exception) -> int | None:
        return _OUTAGE_BACKOFF_MS if isinstance(error, ConclaveError) and error.code in RETRYABLE else None
