"""
The changes of a workflow that the leader does not have yet. They are committed in order, one commit at a time, so the
ledger always holds a prefix of what the handler has seen.
"""

import asyncio
import collections
import contextvars
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import cast

from ._attempt import Attempt, Stale, is_passing
from ._carried import carried_in
from ._output import Try
from ._values import Json, size_of
from ._wire import Changes, Record
from .errors import ConclaveError

#: Leaves capacity for one value of the largest inline size in the same entry of the ledger.
_COMMIT_BYTES_MAX = 100_000
_CHILD_BYTES = 350
#: The leader adds the electorate to each vote. This allows for about a hundred voters.
_VOTE_BYTES = 5_000


@dataclass(slots=True)
class Change:
    """Lists for the fields of `changes`, which are stored together."""

    fields: Changes
    on_stored: Callable[[], object] | None = None
    #: With this, the change gets its own commit, and a refusal concerns only its operation.
    on_refused: Callable[[ConclaveError], object] | None = None
    #: The try whose end this is.
    writer: Try | None = None
    #: The end of an operation that has raised. It is stored only if the handler goes on from it.
    is_failure: bool = False
    #: The only record of a sleep. One step may begin before it is stored, so it is never discarded.
    is_sleep: bool = False
    size: int = field(init=False)

    def __post_init__(self) -> None:
        self.size = size_of(self.fields) if self.fields else 0


class Outbox:
    def __init__(
        self, attempt: Attempt, completed: Callable[[Changes, bool], Changes], on_error: Callable[[Exception], object]
    ) -> None:
        """`completed` adds what every commit carries. After `on_error`, nothing more is committed."""
        self._attempt = attempt
        self._completed = completed
        self._on_error = on_error
        self._changes: collections.deque[Change] = collections.deque()
        #: How many of the first changes are to be committed now. The others wait for a reason.
        self._due = 0
        self._has_soon = False
        self._sender: asyncio.Task[None] | None = None
        self.error: Exception | None = None
        #: The commit that was refused with `error`, and whether it has the end of a step.
        self._refused: tuple[Changes, bool] | None = None

    def add(self, change: Change) -> None:
        if children := change.fields.get("children"):
            # The leader adds these to each child.
            change.size += len(children) * (_CHILD_BYTES + size_of(dict(carried_in(self._attempt.assignment))))
        change.size += len(change.fields.get("votes", ())) * _VOTE_BYTES
        if submitter := self._attempt.assignment.get("submitter"):
            fields = change.fields
            effects = len(fields.get("children", ())) + len(fields.get("starts", ()))
            effects += len(fields.get("sends", ())) + len(fields.get("votes", ()))
            change.size += 2 * effects * size_of({"submitter": submitter})
        self._changes.append(change)

    def add_soon(self, change: Change) -> None:
        """For a change that may wait for a suspension, but not while the attempt waits in its slot."""
        self.add(change)
        self._has_soon = True

    def flush_soon(self) -> None:
        if self._has_soon:
            self.flush()

    def commit_before_failures(self, change: Change) -> None:
        """For a change that does not count as going on from a failure, so that a retry can still repeat the work."""
        while self._due < len(self._changes) and not self._changes[self._due].is_failure:
            self._due += 1
        self._changes.insert(self._due, change)
        self._send_up_to(self._due + 1)

    def flush(self) -> None:
        self._has_soon = False
        self._send_up_to(len(self._changes))

    def _send_up_to(self, count: int) -> None:
        self._due = count
        if self._sender is None and self._due > 0 and self.error is None:
            self._sender = asyncio.create_task(self._send(), context=contextvars.Context())

    def store_sleep(self) -> None:
        if self._due < len(self._changes) and self._changes[self._due].is_sleep:
            self._send_up_to(self._due + 1)

    def before_step(self, action: Callable[[], object]) -> None:
        """Does this when all that was added is in the ledger, except perhaps one sleep. A replay allows for that."""
        if self._sender is None and (not self._changes or (len(self._changes) == 1 and self._changes[0].is_sleep)):
            action()
        else:
            self.add(Change({}, action))
            self.flush()

    def discard_undue(self) -> set[str]:
        """Returns the names of the discarded records."""
        self.store_sleep()
        names: set[str] = set()
        while len(self._changes) > self._due:
            names.update(each["name"] for each in self._changes.pop().fields.get("values", ()))
        return names

    async def settled(self) -> None:
        while self._sender is not None:
            await asyncio.wait([self._sender])

    async def take_last(self) -> Changes:
        """The changes for the last report. What would not fit into it is committed first."""
        await self.settled()
        if self._first_commit_length(len(self._changes)) < len(self._changes) or self._is_large(self._changes):
            self.flush()
            await self.settled()
        if self.error is not None:
            return {}
        return self._merged(list(self._changes)) if self._changes else self._completed({}, False)

    def take_unstored(self) -> list[Changes]:
        """The commits that were due when the fleet had no capacity. Without a step's end, a replay makes them again."""
        if self._refused is None:
            return []
        first, has_result = self._refused
        commits = [first]
        while self._due > 0:
            batch = self._take_batch()
            has_result |= _has_result(batch)
            if any(each.fields for each in batch):
                commits.append(self._merged(batch))
        for each in commits:
            each["values"] = [record for record in each.get("values", ()) if not _announces_try(record)]
        return commits if has_result else []

    @staticmethod
    def _is_large(changes: collections.deque[Change] | list[Change]) -> bool:
        return sum(each.size for each in changes) > _COMMIT_BYTES_MAX

    def _first_commit_length(self, count: int) -> int:
        size, keys = 0, set[object]()
        for index, change in zip(range(count), self._changes, strict=False):
            size += change.size
            # The leader cancels before it starts, so it would miss a child that the same commit starts.
            is_apart = change.on_refused is not None or not keys.isdisjoint(change.fields.get("cancel", ()))
            if index > 0 and (is_apart or size > _COMMIT_BYTES_MAX):
                return index
            if change.on_refused is not None:
                return 1
            keys.update(each["key"] for each in change.fields.get("children", []) + change.fields.get("votes", []))
        return count

    def _merged(self, changes: list[Change]) -> Changes:
        merged: Json = {}
        for change in changes:
            for name, items in change.fields.items():
                merged.setdefault(name, []).extend(items)
            if change.writer is not None:
                self._attempt.output.save(change.writer)
        if len(merged.get("values", ())) > 1:
            merged["values"] = list({each["name"]: each for each in merged["values"]}.values())
        return self._completed(cast(Changes, merged), changes[0].on_refused is not None)

    def _take_batch(self) -> list[Change]:
        batch = [self._changes.popleft() for _ in range(self._first_commit_length(self._due))]
        self._due -= len(batch)
        return batch

    async def _send(self) -> None:
        try:
            while self._due > 0:
                await self._commit(self._take_batch())
        except (Stale, ConclaveError) as error:
            self.error = error
            self._on_error(error)
        finally:
            self._sender = None

    async def _commit(self, batch: list[Change]) -> None:
        changes = self._merged(batch) if any(each.fields for each in batch) else None
        while changes is not None:
            try:
                await self._attempt.report({"kind": "saved", "changes": changes}, may_be_large=self._is_large(batch))
                break
            except ConclaveError as error:
                if not is_passing(error) and batch[0].on_refused is not None:
                    batch[0].on_refused(error)
                    return
                if not is_passing(error):
                    raise
                # While a step runs, the attempt needs its slot anyway.
                if self._attempt.is_aborted or not self._attempt.running_steps:
                    self._refused = (changes, _has_result(batch))
                    raise
            await asyncio.sleep(1)
        for each in batch:
            if each.on_stored is not None:
                each.on_stored()


def _has_result(changes: list[Change]) -> bool:
    return any(each.writer is not None for each in changes)


def _announces_try(record: Record) -> bool:
    """Once the attempt has ended, such a record would make a step look cut off that has never begun."""
    return record.get("kind") == "try" and "isRunning" in record["value"]
