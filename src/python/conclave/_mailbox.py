"""The unread messages that an attempt knows of: those of its assignment, and those that it has fetched since."""

import asyncio
import contextvars
import math
from collections.abc import Callable

from ._attempt import Attempt, Stale
from ._wire import ChildEnd, Message, Sent, Started
from .errors import ConclaveError


class Mailbox:
    def __init__(self, attempt: Attempt, on_fetched: Callable[[], object], on_error: Callable[[Exception], object]):
        self._attempt = attempt
        self._on_fetched = on_fetched
        self._on_error = on_error
        #: Ledger time up to which it has every message.
        self.complete_until = attempt.assigned_at
        #: Ledger time up to which it has what the task's sources deliver, and that of a due timer which is later.
        self.delivered_until = attempt.delivered_until
        self.held_at: float | None = None
        #: The number of the latest message, once the attempt has fetched any.
        self.shown: int | None = None
        #: The leader will tell of the next message, and has told of none since the last fetch.
        self.is_current = False
        #: The keys of the open children, votes and requests, and the unread ends of the others.
        self.open: set[str] = set(attempt.durable["open"])
        self.ends: dict[str, ChildEnd] = {}
        self.starts: dict[str, Started] = {}
        #: Grows with each message that it gains.
        self.revision = 0
        self._sent: dict[int, Sent] = {}
        self._fetching: asyncio.Task[None] | None = None
        self._add(attempt.durable["messages"])

    def _add(self, messages: list[Message]) -> None:
        self.revision += len(messages)
        for each in messages:
            if each["kind"] == "sent":
                self._sent[each["number"]] = each
            elif each["kind"] == "child" or each["kind"] == "vote":
                self.open.discard(each["key"])
                self.ends[each["key"]] = each
            elif each["kind"] == "started":
                self.starts[each["key"]] = each
        if any("routed" in each for each in messages):
            self._sort()

    def _sort(self) -> None:
        """A message from a source counts with its time in the stream. It mirrors `inTimeOrder` in TypeScript."""
        latest: dict[str | None, float] = {}
        times: dict[int, float] = {}
        for number, each in self._sent.items():
            source = each["routed"]["source"] if "routed" in each else None
            times[number] = latest[source] = max(each["at"], latest.get(source, 0))
        self._sent = dict(sorted(self._sent.items(), key=lambda item: times[item[0]]))

    def oldest(self, types: list[str] | None) -> Sent | None:
        return next((each for each in self._sent.values() if types is None or each["type"] in types), None)

    def oldest_except(self, types: list[str]) -> Sent | None:
        return next((each for each in self._sent.values() if each["type"] not in types), None)

    def take(self, message: Sent) -> None:
        del self._sent[message["number"]]

    def forget(self, key: str) -> None:
        self.open.discard(key)
        self.ends.pop(key, None)

    def fetch(self) -> None:
        if self._fetching is None:
            self._fetching = asyncio.create_task(self._fetch(), context=contextvars.Context())

    def close(self) -> None:
        if self._fetching is not None:
            self._fetching.cancel()

    async def _fetch(self) -> None:
        attempt = self._attempt
        asked_at = attempt.now()
        # News that comes during the fetch clears this again.
        self.is_current = True
        try:
            reply = await attempt.fetch_messages(self.shown or attempt.durable.get("shown", 0), self.held_at)
        except (Stale, ConclaveError) as error:
            self._on_error(error)
            return
        messages = reply["page"]["messages"]
        self._add(messages)
        self.shown = messages[-1]["number"] if messages else self.shown
        self.delivered_until = reply.get("deliveredUntil", math.inf)
        self.is_current &= reply.get("isWatched", False) or not messages
        self.complete_until = max(self.complete_until, reply.get("now", 0), asked_at)
        attempt.heard_time(self.complete_until)
        self._fetching = None
        self._on_fetched()
