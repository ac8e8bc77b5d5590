"""Sends the reports of all attempts in batches, so that many share a request and a write to the ledger."""

import asyncio
import collections
import contextvars
from collections.abc import Awaitable, Callable
from typing import NamedTuple

from ._values import Json, encode
from .errors import ConclaveError, refusal_in

_BATCH_BYTES_MAX = 200_000
_BATCH_GROUPS_MAX = 1000
_IN_FLIGHT_MAX = 2


class _Group(NamedTuple):
    """Reports of one attempt that must arrive in order. The verdict is that of the last."""

    text: bytes
    length: int
    verdict: asyncio.Future[str]


class Reports:
    """Lives on the loop of the handlers."""

    def __init__(self, ask: Callable[[bytes], Awaitable[Json]]) -> None:
        """`ask` sends a JSON list of reports until it is answered."""
        self._ask = ask
        self._queue: collections.deque[_Group] = collections.deque()
        self._senders: set[asyncio.Task[None]] = set()
        self._is_sender_due = False

    def send(self, *reports: Json) -> asyncio.Future[str]:
        """Gives `recorded` or `stale`, or raises the refusal."""
        group = _Group(b",".join(map(encode, reports)), len(reports), asyncio.get_running_loop().create_future())
        self._queue.append(group)
        if not self._is_sender_due and len(self._senders) < _IN_FLIGHT_MAX:
            self._is_sender_due = True
            self._senders.add(asyncio.create_task(self._drain(), context=contextvars.Context()))
        return group.verdict

    async def _drain(self) -> None:
        self._is_sender_due = False
        try:
            while self._queue:
                batch = [self._queue.popleft()]
                size = len(batch[0].text)
                while self._queue and len(batch) < _BATCH_GROUPS_MAX:
                    if (size := size + len(self._queue[0].text)) > _BATCH_BYTES_MAX:
                        break
                    batch.append(self._queue.popleft())
                await self._exchange(batch)
        finally:
            self._senders.discard(asyncio.current_task())

    async def _exchange(self, batch: list[_Group]) -> None:
        try:
            reply = await self._ask(b"[" + b",".join(each.text for each in batch) + b"]")
        except ConclaveError as error:
            if len(batch) == 1:
                _settle(batch[0], error)
                return
            # One bad report has the whole message refused, and must not fail the others.
            await self._exchange(batch[: len(batch) // 2])
            await self._exchange(batch[len(batch) // 2 :])
            return
        refusals = {each["index"]: each for each in reply.get("refusals", ())}
        index = -1
        for group in batch:
            index += group.length
            _settle(group, refusal_in(refusals[index]) if index in refusals else reply["answers"][index])


def _settle(group: _Group, outcome: str | ConclaveError) -> None:
    if group.verdict.done():
        return
    if isinstance(outcome, ConclaveError):
        group.verdict.set_exception(outcome)
    else:
        group.verdict.set_result(outcome)
