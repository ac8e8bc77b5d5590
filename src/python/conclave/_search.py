"""
Moves a connection away from a NATS server that answers its clients but is cut off from its peers, as `src/nats/search`
does. It asks through a second connection, and moves only if a leader answers there and then not on its own.
"""

import asyncio
import json
import logging
import math
import random
import time
from collections.abc import Mapping

import nats.errors

from ._nats_client import NatsClient
from ._sealing import is_key_refusal
from ._values import Json

log = logging.getLogger("conclave")

# Times are in seconds.
_CHECK = 1
#: Longer than an ordinary election.
_PATIENCE = 3
_FIRST_PAUSE, _LONGEST_PAUSE = 2, 30
_PROBE_TIMEOUT = 2
#: An unanswered request counts for this long, so a client that has given up stops searching.
_UNANSWERED = 30


def _is_served(headers: Mapping[str, str] | None) -> bool:
    """Takes those of a reply, if there is one. A refusal counts too, unless it says that the fleet is unavailable."""
    return headers is not None and (headers.get("Nats-Service-Error-Code") != "503" or is_key_refusal(headers))


async def _reaches_leader(client: NatsClient, subject: str) -> bool:
    """The body is not JSON, so a leader that does not know the header refuses it, which is an answer too."""
    headers = {"Conclave-Probe": "leader", "Content-Type": "application/json"}
    try:
        reply = await client.request(subject, b"probe", _PROBE_TIMEOUT, headers=headers)
        # Standbys answer `status` while there is no leader.
        return _is_served(reply.headers or {}) and json.loads(reply.data).get("hasLeader") is not False
    except nats.errors.Error, OSError, ValueError:
        return False


class ServerSearch:
    def __init__(self) -> None:
        #: Each has the subject for a probe, and a time: until when the request counts, and when directives are late.
        self._unanswered: tuple[str, float] | None = None
        self._directives: tuple[str, float] | None = None
        self._second: NatsClient | None = None
        self._task: asyncio.Task[None] | None = None
        self._turn = 0
        self._leader_heard_at = -math.inf

    def start(self, client: NatsClient, options: Json) -> None:
        self._task = asyncio.create_task(self._run(client, options))

    async def close(self) -> None:
        if self._task is not None and self._task.cancel():
            await asyncio.wait([self._task])

    def disown(self) -> None:
        """For a forked child, in which the task does not run."""
        if self._second is not None:
            self._second.disown()

    def observe(self, subject: str, headers: Mapping[str, str] | None) -> None:
        # Agents answer the requests for a backlog.
        if subject.split(".")[2:3] == ["backlog"]:
            return
        self._unanswered = None if _is_served(headers) else (subject, time.monotonic() + _UNANSWERED)
        if self._unanswered is None:
            self.heard_leader()

    def heard_leader(self) -> None:
        """The next search begins with the listed servers again."""
        self._leader_heard_at, self._turn = time.monotonic(), 0

    def expect_directives(self, probe_subject: str, interval: float) -> None:
        """An idle worker sends no requests, but misses the leader's directives."""
        self._directives = (probe_subject, time.monotonic() + 2 * interval)

    def _missed_on(self) -> str | None:
        if self._directives is not None and time.monotonic() >= self._directives[1]:
            return self._directives[0]
        if self._unanswered is not None and time.monotonic() < self._unanswered[1]:
            return self._unanswered[0]
        return None

    async def _run(self, client: NatsClient, options: Json) -> None:
        due: float | None = None
        pause = _FIRST_PAUSE
        while not client.is_closed:
            # A program's tests may mock `asyncio.sleep`, and this loop would then never yield.
            await asyncio.wait([asyncio.Future()], timeout=_CHECK)
            client.forget_withdrawn(self._leader_heard_at)
            if (subject := self._missed_on()) is None:
                due, pause = None, _FIRST_PAUSE
            elif due is None:
                due = time.monotonic() + _PATIENCE
            elif time.monotonic() >= due and client.is_responsive:
                await self._search(client, options, subject)
                # The global generator belongs to the program, which may have seeded it.
                due = time.monotonic() + random.SystemRandom().uniform(pause / 2, pause)
                pause = min(2 * pause, _LONGEST_PAUSE)

    async def _search(self, client: NatsClient, options: Json, subject: str) -> None:
        if not (others := client.other_servers()):
            return
        server, reconnects = others[self._turn % len(others)], client.stats["reconnects"]
        self._turn += 1
        second = self._second = NatsClient([])
        try:
            is_there = await second.connect_once(server, options) and await _reaches_leader(second, subject)
        finally:
            await second.close()
            self._second = None
        if not is_there:
            return
        # This connection is asked last, so that a leader which has only just been elected causes no move.
        if await _reaches_leader(client, subject):
            self._unanswered = None
        elif self._missed_on() is not None and client.is_responsive and client.stats["reconnects"] == reconnects:
            log.warning("the leader answers only through another NATS server; moving to %s", server.uri.netloc)
            await client.move_to(server)
