"""
`save`: a value that the handler manages itself, and that has no end in the history. A replay passes every earlier
`save` again, and readers must not see the value go back. So those are held, and only the last of each name is written.
"""

import asyncio
import collections
import copy
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Protocol

from ._attempt import Attempt, Stale, is_passing
from ._history import FIRST_PARTS, History
from ._outbox import Change, Outbox
from ._output import current_try
from ._turns import Turns
from ._values import encode
from ._wire import Record
from .errors import ConclaveError


class SavedValues(Mapping[str, Any]):
    """What earlier attempts have saved. `on_found` is called whenever the handler finds one of them."""

    def __init__(self, attempt: Attempt, on_found: Callable[[], object] = lambda: None) -> None:
        self.records = {each["name"]: each for each in attempt.durable["saved"] if "kind" not in each}
        self._on_found = on_found

    def __getitem__(self, name: str) -> Any:
        record = self.records[name]
        self._on_found()
        return copy.deepcopy(record["value"])

    def __iter__(self) -> Iterator[str]:
        return iter(self.records if len(self) > 0 else ())

    def __len__(self) -> int:
        if self.records:
            self._on_found()
        return len(self.records)


class TaskSaves:
    """For a task that is no workflow, and so has no replay."""

    def __init__(self, attempt: Attempt) -> None:
        self.values = SavedValues(attempt)
        self._attempt = attempt
        #: An attempt may have only one commit under way.
        self._lock = asyncio.Lock()

    async def save(self, name: str, value: Any) -> None:
        await self.store({"name": name, "value": value})

    async def store(self, record: Record) -> None:
        async with self._lock:
            # A daemon that stops for a move can still save where its next attempt continues.
            while not self._attempt.is_aborted or self._attempt.assignment.get("isDaemon"):
                try:
                    return await self._attempt.report({"kind": "saved", "changes": {"values": [record, *FIRST_PARTS]}})
                except Stale:
                    self._attempt.abort()
                    break
                except ConclaveError as error:
                    if not is_passing(error):
                        raise
                    await asyncio.sleep(1)
        raise asyncio.CancelledError


@dataclass(eq=False, slots=True)
class _Pause:
    """A branch of the handler that waits for its `save`."""

    resumed: asyncio.Future[None]
    is_prompted: bool
    is_over: bool = False


class _Replay(Protocol):
    """What a save needs of its journal, mainly how far the replay has come."""

    attempt: Attempt
    history: History
    outbox: Outbox
    turns: Turns
    names: set[str]
    position: int
    is_replaying: bool

    @property
    def is_ending(self) -> bool: ...
    def refuse(self, mistake: str) -> None: ...
    def on_checkpoint_found(self) -> None: ...


class WorkflowSaves:
    def __init__(self, journal: _Replay) -> None:
        self.values = SavedValues(journal.attempt, self._on_found)
        #: The names that this attempt has used.
        self.names: set[str] = set()
        #: Only a first run waits for the commit. No end is delivered meanwhile, or a replay would take another path.
        self.pauses: collections.deque[_Pause] = collections.deque()
        self._journal = journal
        #: The records of earlier attempts that this one has not replaced.
        self._earlier = dict(self.values.records)
        self._held: dict[str, Record] = {}
        self._in_steps: set[asyncio.Future[None]] = set()
        self._is_read = False

    def _on_found(self) -> None:
        if current_try.get() is None:
            self._is_read = True
            self._journal.on_checkpoint_found()

    async def save(self, name: str, value: Any) -> None:
        journal, is_inner = self._journal, current_try.get() is not None
        if name in journal.names or name in journal.history.recorded:
            journal.refuse(f"the name {name} is used for a saved value and for an operation")
            raise asyncio.CancelledError
        # A step that is finishing after the handler's end may still save.
        if journal.is_ending and (not is_inner or journal.attempt.is_aborted or journal.outbox.error is not None):
            await asyncio.sleep(0)
            raise asyncio.CancelledError
        self.names.add(name)
        self._held.pop(name, None)
        record: Record = {"name": name, "value": value, "journal": {"after": journal.position}}
        await (self._save_in_step(record) if is_inner else self._save_in_handler(record))

    async def _save_in_step(self, record: Record) -> None:
        record["journal"]["isInner"] = True
        stored = asyncio.get_running_loop().create_future()
        self._write(record, lambda: _resume(stored))
        self._in_steps.add(stored)
        try:
            await stored
        finally:
            self._in_steps.discard(stored)

    async def _save_in_handler(self, record: Record) -> None:
        turns = self._journal.turns
        pause = _Pause(asyncio.get_running_loop().create_future(), turns.is_prompted)
        self.pauses.append(pause)

        def end_pause() -> None:
            pause.is_over = True
            turns.schedule()

        if self._may_be_repeat(record["name"]):
            self._held[record["name"]] = record
            end_pause()
        else:
            self._write(record, end_pause)
        await pause.resumed

    def _may_be_repeat(self, name: str) -> bool:
        journal, earlier = self._journal, self._earlier.get(name)
        if journal.history.missing is not None:
            return True
        if earlier is None or not journal.is_replaying:
            return False
        # A handler that continues from a checkpoint relies on each write.
        return not self._is_read or earlier.get("journal", {}).get("after", 0) > journal.position

    def _write(self, record: Record, on_stored: Callable[[], object] | None = None) -> None:
        self._earlier.pop(record["name"], None)
        self._journal.outbox.commit_before_failures(Change({"values": [record]}, on_stored))

    def resume_first(self) -> None:
        if self.pauses[0].is_over:
            pause = self.pauses.popleft()
            _resume(pause.resumed)
            self._journal.turns.begin(pause.is_prompted)

    def release(self) -> None:
        """Writes the held values that differ from the stored ones. Call it when the replay has caught up."""
        while self._held:
            name, record = self._held.popitem()
            if (earlier := self._earlier.get(name)) is not None:
                entry = earlier.get("journal", {})
                # A replay does not run a step's function, and so does not repeat the later save inside it.
                is_superseded = "isInner" in entry and record["journal"]["after"] <= entry["after"]
                if is_superseded or encode(earlier["value"]) == encode(record["value"]):
                    continue
            self._write(record)

    def cancel(self) -> None:
        """Frees whatever waits for a commit that may never come, such as the thread of a step."""
        for each in (*self._in_steps, *(pause.resumed for pause in self.pauses)):
            each.cancel()


def _resume(future: asyncio.Future[None]) -> None:
    if not future.done():
        future.set_result(None)
