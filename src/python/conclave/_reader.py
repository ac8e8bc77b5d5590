"""
Reads a task's output in order. Published pieces may be lost or early, so the stored output and the agent's backlog
fill the holes. The ledger says where an attempt ends, and which of its pieces a later attempt writes again.
"""

import asyncio
import contextlib
import json
import math
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterator
from dataclasses import dataclass, field, replace
from typing import Any, Literal

from ._connection import RETRYABLE, Connection, Incoming
from ._values import Json, encode
from .errors import ConclaveError

_ENDED = ("completed", "failed", "cancelled")
_POLL_MIN = 0.05
_POLL_MAX = 1.0
#: A task lists the output of this many attempts. Only the stored output knows of earlier ones.
_RECORDS_MAX = 32
#: A reader that is further behind drops published pieces, and fetches them when it gets there.
_HELD_MAX = 10_000
#: How long an agent may be silent before its pieces become a gap, in seconds.
_PATIENCE = 3.0
_LAST_NUMBER = 2**53 - 1


@dataclass(frozen=True)
class Piece:
    """One item of a task's output."""

    #: A `value` from `ctx.write`, a `log` line, a `gap` for pieces that are no longer kept, or a `restart` of work
    #: whose output is written again.
    kind: Literal["value", "log", "gap", "restart"]
    #: The attempt that wrote it.
    attempt: int
    #: Its position in that attempt. For a `restart`, the position of the last piece that is not withdrawn.
    number: int
    #: For a `value`, what the handler wrote, as plain JSON.
    value: Any = None
    #: For a `log`, its line.
    text: str = ""
    #: For a `log`, its fields.
    fields: dict[str, Any] = field(default_factory=dict)
    #: The reader has had this piece before. It comes again because a `restart` withdrew it along with another step's
    #: pieces.
    is_repeat: bool = False

    def withdraws(self, earlier: Piece) -> bool:
        """Whether this is a `restart` after which the reader must discard the `earlier` piece."""
        return self.kind == "restart" and (earlier.attempt, earlier.number) > (self.attempt, self.number)


class _Restored(Exception):
    """A restored ledger uses the numbers of attempts a second time, so all output is withdrawn and read again."""


class OutputReader:
    def __init__(self, connection: Connection, ask: Callable[[str, Json], Awaitable[Json]], id: str) -> None:
        self._connection = connection
        self._ask = ask
        self._id = id
        self._task: Json = {}
        self._news = asyncio.Event()
        self._is_task_outdated = False
        #: Pieces on the wire, by attempt and number.
        self._held: dict[tuple[int, int], Json] = {}
        self._stored_records: dict[int, Json] = {}
        #: The connection's count of restores at the latest look.
        self._restores: int | None = None
        self._has_shown = False
        self._attempt = 1
        self._number = 0
        #: The pieces of this attempt that count so far, each with its try.
        self._shown: list[tuple[Piece, int | None]] = []

    async def pieces(self) -> AsyncGenerator[Piece]:
        subject = f"conclave.{self._connection.fleet}.output.{self._id}.*"
        await self._connection.reopen_if_inherited()
        subscription = await self._connection.subscribe(subject, self._on_published)
        try:
            await self._look()
            while True:
                with contextlib.suppress(_Restored):
                    async for piece in self._read_attempts():
                        yield piece
                    return
                self._held, self._stored_records = {}, {}
                self._enter(1)
                if self._has_shown:
                    yield Piece("restart", 1, 0)
        finally:
            if not self._connection.nats.is_closed:
                await subscription.unsubscribe()

    async def _read_attempts(self) -> AsyncGenerator[Piece]:
        while True:
            if self._attempt <= (discarded := self._last_discarded()):
                if self._has_shown:
                    yield Piece("restart", 1, 0)
                self._enter(discarded + 1)
            if await self._skip_unlisted():
                yield Piece("gap", self._attempt, 0, text="earlier output is no longer kept")
            async for piece in self._read_attempt():
                self._has_shown = True
                yield piece
            if self._attempt >= self._task["attempt"] and self._task["status"] in _ENDED:
                return
            record = self._record()
            for piece in self._withdraw(record.get("kept", 0), record.get("unsaved", [])):
                yield piece
            self._enter(self._attempt + 1)

    async def _on_published(self, message: Incoming) -> None:
        output = json.loads(message.data)
        if len(self._held) < _HELD_MAX:
            self._hold(output["attempt"], output["pieces"])
        self._is_task_outdated |= output.get("isLast", False) or output["attempt"] > self._task.get("attempt", 0)
        self._news.set()

    def _hold(self, attempt: int, pieces: list[Json]) -> None:
        position = (self._attempt, self._number)
        self._held |= {key: each for each in pieces if (key := (attempt, each["number"])) > position}

    async def _look(self) -> None:
        self._is_task_outdated = False
        self._task = await self._ask("task", {"id": self._id, "preview": 0})
        before, self._restores = self._restores, self._connection.seen.restores
        if before not in (None, self._restores):
            raise _Restored

    def _enter(self, attempt: int) -> None:
        self._attempt, self._number, self._shown = attempt, 0, []
        self._held = {key: each for key, each in self._held.items() if key[0] >= attempt}
        self._stored_records = {key: each for key, each in self._stored_records.items() if key >= attempt}

    def _last_discarded(self) -> int:
        discarded = [each["attempt"] for each in self._task.get("output", ()) if each["isDiscarded"]]
        return int(max([*discarded, self._task.get("storedOutput", {}).get("discarded", 0)]))

    def _record(self) -> Json:
        listed = (each for each in self._task.get("output", ()) if each["attempt"] == self._attempt)
        return next(listed, self._stored_records.get(self._attempt, {}))

    async def _skip_unlisted(self) -> bool:
        """Moves to the next attempt of which there is a record. Returns whether output was lost on the way."""
        records = self._task.get("output", [])
        if len(records) < _RECORDS_MAX or self._attempt >= records[0]["attempt"] or self._record():
            return False
        is_cut = await self._load((self._attempt - 1, _LAST_NUMBER)) if "storedOutput" in self._task else True
        self._enter(min([*self._stored_records, records[0]["attempt"]]))
        return is_cut

    def _is_over(self) -> bool:
        if self._attempt < self._task["attempt"] or self._task["status"] in _ENDED:
            return True
        # An attempt that the leader has given up is resumed if its handler turns out to be running.
        return self._attempt_view().get("end") not in (None, "lost", "returned")

    def _attempt_view(self) -> Json:
        return next((each for each in self._task["attempts"] if each["attempt"] == self._attempt), {})

    async def _read_attempt(self) -> AsyncGenerator[Piece]:
        pause, is_quiet, silent_since = _POLL_MIN, True, math.inf
        clock = asyncio.get_running_loop().time
        while True:
            self._news.clear()
            while (piece := self._held.pop((self._attempt, self._number + 1), None)) is not None:
                self._number += 1
                for each in self._take(piece):
                    yield each
            is_over, record = self._is_over(), self._record()
            last = record.get("pieces") or record.get("kept", 0)
            if is_over and self._number >= last:
                return
            ahead = min((number for attempt, number in self._held if attempt == self._attempt), default=None)
            if ahead is not None or is_over or is_quiet:
                has_answered = await self._fetch()
                if (self._attempt, self._number + 1) in self._held:
                    silent_since = math.inf
                    continue
                silent_since = min(silent_since, clock()) if ahead is not None or is_over else math.inf
                if (has_answered and silent_since < math.inf) or clock() - silent_since > _PATIENCE:
                    later = [number for attempt, number in self._held if attempt == self._attempt]
                    yield Piece("gap", self._attempt, self._number + 1, text="some output is no longer kept")
                    self._number, silent_since = min(later, default=last + 1) - 1, math.inf
                    continue
                if has_answered and any(attempt == self._attempt for attempt, _ in self._held):
                    continue
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(pause):
                    await self._news.wait()
            is_quiet = not self._news.is_set()
            pause = min(2 * pause, _POLL_MAX) if is_quiet else _POLL_MIN if self._is_task_outdated else pause
            if is_quiet or self._is_task_outdated:
                await self._look()

    async def _fetch(self) -> bool:
        """Asks for the pieces behind the position. Returns false if the attempt's agent has not answered."""
        stored = self._task.get("storedOutput")
        if stored is not None and (self._attempt, self._number) < (stored["attempt"], stored["number"]):
            await self._load((self._attempt, self._number))
            if (self._attempt, self._number + 1) in self._held:
                return True
        agent = self._attempt_view().get("agent") or self._record().get("agent")
        if agent is None:
            return True
        request = encode({"id": self._id, "attempt": self._attempt, "after": self._number})
        try:
            reply = await self._connection.request(f"conclave.{self._connection.fleet}.backlog.{agent}", request)
        except ConclaveError as error:
            if error.code in RETRYABLE:
                return False
            raise
        self._hold(self._attempt, reply["pieces"])
        return True

    async def _load(self, after: tuple[int, int]) -> bool:
        """Holds a page of the stored output. Returns whether output before it is missing."""
        position = {"attempt": after[0], "number": after[1]} if after[0] > 0 else {"attempt": 1, "number": 0}
        page = await self._ask("workflow", {"id": self._id, "outputAfter": position})
        for each in page["attempts"]:
            items = [item for chunk in each.pop("chunks") for item in json.loads(chunk)]
            self._hold(each["attempt"], [piece for item in items for piece in _expanded(item)])
            if each["attempt"] >= self._attempt:
                self._stored_records[each["attempt"]] = each
        return bool(page["isCut"])

    def _take(self, piece: Json) -> Iterator[Piece]:
        if "withdraws" in piece:
            yield from self._withdraw(self._number, [piece["withdraws"]["try"]])
            return
        value, text, fields = piece.get("value"), piece.get("text", ""), piece.get("fields", {})
        taken = Piece(piece["kind"], self._attempt, self._number, value, text, fields)
        self._shown.append((taken, piece.get("try")))
        yield taken

    def _withdraw(self, kept: int, tries: list[int]) -> Iterator[Piece]:
        """Withdraws the pieces after `kept` and those of `tries`, and repeats the others that lie between them."""
        first = min((each.number for each, of in self._shown if each.number > kept or of in tries), default=None)
        if first is None:
            return
        self._shown = [(each, of) for each, of in self._shown if each.number <= kept and of not in tries]
        yield Piece("restart", self._attempt, first - 1)
        yield from (replace(each, is_repeat=True) for each, _ in self._shown if each.number > first)


def _expanded(item: Json) -> list[Json]:
    """A stored item is a piece, or stands for consecutive values."""
    if "kind" in item:
        return [item]
    values = enumerate(item["values"], item["number"])
    return [{"kind": "value", "number": number, "value": value, "try": item.get("try")} for number, value in values]
