"""Answers the leader's requests for votes. All of it runs on the loop of the network."""

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field

from ._agent_messages import Ballot, VoteRequest
from .errors import ConclaveError

_BALLOTS_MAX = 10_000
_VOTING_MAX = 256
#: In seconds: how long a voter may stay silent before a repeated request calls it again. It doubles with each call.
_SILENCE = 300

#: A proposal, and the seat if it has a panel.
_Key = tuple[str, str | None]


@dataclass
class _Calls:
    """The calls of the voter for one request."""

    futures: list[asyncio.Future[Ballot]] = field(default_factory=list)
    again_at: float = 0


class Ballots:
    def __init__(
        self, decide: Callable[[VoteRequest], Awaitable[Ballot]], send: Callable[[Ballot], Awaitable[object]]
    ) -> None:
        self._decide = decide
        self._send = send
        self._deciding: dict[_Key, _Calls] = {}
        self._decided: dict[_Key, Ballot] = {}

    @property
    def panels(self) -> list[str]:
        """The panels on which the voter is deciding. Heartbeats name them, and the leader says which have closed."""
        return list({id: None for id, seat in self._deciding if seat is not None})[:_VOTING_MAX]

    async def answer(self, request: VoteRequest) -> None:
        """The voter decides once, although a new leader asks again, unless it stays silent. An error is no decision."""
        key = request["id"], request.get("seat")
        if (ballot := self._decided.get(key)) is None:
            if (ballot := await self._call(key, request)) is None:
                return
            if not ballot.get("isError"):
                self._decided[key] = ballot
            if len(self._decided) > _BALLOTS_MAX:
                del self._decided[next(iter(self._decided))]
        with contextlib.suppress(ConclaveError):  # The proposal has been decided.
            await self._send(ballot)

    async def _call(self, key: _Key, request: VoteRequest) -> Ballot | None:
        """None if an earlier call may still give the ballot. The first ballot cancels the other calls."""
        calls = self._deciding.setdefault(key, _Calls())
        if time.monotonic() < calls.again_at:
            return None
        is_first = not calls.futures
        calls.again_at = time.monotonic() + _SILENCE * 2 ** len(calls.futures)
        calls.futures.append(own := asyncio.ensure_future(self._decide(request)))
        ballot = None
        try:
            ballot = await own
        finally:
            is_over = is_first or (ballot is not None and not ballot.get("isError"))
            if is_over := is_over and self._deciding.get(key) is calls:
                del self._deciding[key]
                for each in calls.futures:
                    each.cancel()
        return ballot if is_over else None

    def close(self, ids: list[str]) -> None:
        """Cancels the voter on these panels. In any other vote, a program may rely on it running to its end."""
        for (id, seat), calls in self._deciding.items():
            if seat is not None and id in ids:
                for each in calls.futures:
                    each.cancel()
