"""
The records of earlier attempts, and the strict rule: recorded outcomes are delivered in their recorded order. Until the
handler has begun every recorded operation, nothing new begins, no new outcome is delivered, and the handler may not
end.
"""

import heapq
import math
import re
from collections.abc import Callable
from dataclasses import dataclass

from ._operations import Operation
from ._values import Json
from ._wire import Record

#: The part that says which language has written a task's records. Those of TypeScript have none.
_LANGUAGE: Record = {"name": "(language)", "kind": "part", "value": "python"}
#: The part that says that `_ordering.py` applies. An old task may lack it. Its records then have an
#: arbitrary order, which a fixed one might never follow.
_ORDERING: Record = {"name": "(asyncio)", "kind": "part", "value": "ordered"}
#: These are stored with a task's first record.
FIRST_PARTS = (_LANGUAGE, _ORDERING)
#: The part with the order after which results are strict. Up to there, a worker of 0.9.0 or earlier has run the task.
STRICT_AFTER = "(strict after)"
#: The part that says that each step which a cancellation concerns has a record if it has begun.
CANCELLATION = "(cancellation)"
#: The part with the order of the last outcome after which the handler's own output is kept.
OUTPUT_POSITION = "(output)"
#: Begins the name of the part that outlasts a stored failure, and so shows that `retry --only` has forgotten it.
FAILURE_NOTE = "(failure at "


@dataclass(eq=False, slots=True)
class Recorded:
    """The latest record of one operation."""

    name: str
    record: Record
    after: int
    #: Infinite while the operation is open.
    order: float
    is_unprompted: bool
    #: It need not be begun, or may be begun at another place.
    is_unordered: bool = False
    is_begun: bool = False

    @property
    def kind(self) -> str:
        return "step" if self.record["kind"] in ("try", "failure") else self.record["kind"]

    @property
    def is_given_up(self) -> bool:
        """The handler had cancelled it. A replay is expected to do so again."""
        return self.record["journal"].get("mark") in ("withdrawn", "dropped")


def is_from_python(saved: list[Record]) -> bool:
    return any(each["name"] == _LANGUAGE["name"] and each["value"] == _LANGUAGE["value"] for each in saved)


def patterns_of(changed: tuple[str, ...]) -> Callable[[str], bool]:
    pattern = re.compile("|".join(".*".join(map(re.escape, each.split("*"))) for each in changed), re.DOTALL)
    return lambda name: bool(changed) and pattern.fullmatch(name) is not None


class History:
    def __init__(self, saved: list[Record], is_changed: Callable[[str], bool]) -> None:
        self._is_changed = is_changed
        parts = {each["name"]: each["value"] for each in saved if each.get("kind") == "part"}
        self.has_language = is_from_python(saved)
        self.is_asyncio_ordered = _ORDERING["name"] in parts or not self.has_language
        self.parts = parts if self.has_language else {}
        self.output_position: int = self.parts.get(OUTPUT_POSITION, -1)
        self.recorded: dict[str, Recorded] = {}
        #: The records of undos, which are outside the handler's history.
        self.undos: dict[str, Record] = {}
        for record in saved if self.has_language else ():
            if record.get("kind") in ("part", None):
                continue
            journal = record["journal"]
            if journal.get("undo") == "undoes":
                self.undos[record["name"]] = record
                continue
            name = journal["of"] if record["kind"] == "failure" else record["name"]
            # The record of a step's tries stays beside that of its failure.
            if record["kind"] == "failure" or name not in self.recorded:
                order = journal.get("order", math.inf)
                self.recorded[name] = Recorded(name, record, journal["after"], order, "isUnprompted" in journal)
        notes = [value for name, value in self.parts.items() if name.startswith(FAILURE_NOTE)]
        orders = [each.order for each in self.recorded.values() if each.order < math.inf]
        orders += [each["journal"].get("order", 0) for each in self.undos.values()]
        self.last_order = int(max([0, *orders, *(note["order"] for note in notes)]))
        # A retry from a step may have forgotten records, whose orders are then given again.
        self.strict_after: int = min(self.parts.get(STRICT_AFTER, self.last_order), self.last_order)
        self.pending_undos = self._pending_undos()
        self._required = self._required_among(notes)
        self._claims: list[tuple[float, Recorded, Operation]] = []
        self._has_unordered = any(each.is_unordered for each in self.recorded.values())
        #: A branch has work that the recorded run did not have at this place.
        self._has_new_work = False

    def _pending_undos(self) -> set[str]:
        """The work whose undo no commit has forgotten. It mirrors `src/domain/workflows/undos.ts`."""
        noted = [each for each in self.recorded.values() if "undo" in each.record["journal"]]
        commits = (each for each in noted if each.record["journal"]["undo"] == "commits")
        settled_at = max((each.order for each in commits if each.order < math.inf), default=0)
        return {each.name for each in noted if each.record["journal"]["undo"] == "pending" and each.after >= settled_at}

    def _required_among(self, notes: list[Json]) -> list[Recorded]:
        """What the handler must begin, the earliest last."""
        # After a repair, the code may go another way between the forgotten failure and the step's new outcome.
        repairs = [
            (note["order"], self.recorded[note["name"]].order if note["name"] in self.recorded else math.inf)
            for note in notes
        ]
        repairs = [(start, end) for start, end in repairs if start != end]
        required = []
        for each in self.recorded.values():
            is_repaired = any(start <= each.after < end for start, end in repairs)
            is_exempt = is_repaired or self._is_changed(each.name)
            each.is_unordered = is_exempt or "isAdded" in each.record["journal"]
            # A try that has thrown does not count, so that a fix can lead around a failing step.
            counts = not is_exempt and (each.record["kind"] != "try" or "isRunning" in each.record["value"])
            if counts or (each.name in self.pending_undos and not is_repaired):
                required.append(each)
        return sorted(required, key=lambda each: (each.after, each.order), reverse=True)

    @property
    def missing(self) -> Recorded | None:
        """The first record that the handler has yet to begin."""
        while self._required and self._required[-1].is_begun:
            self._required.pop()
        return self._required[-1] if self._required else None

    @property
    def has_plain_cancellation(self) -> bool:
        """A worker of 0.9.0 or earlier has delivered the cancellation, which no `except Exception` has caught."""
        marks = (each.record["journal"].get("mark") for each in self.recorded.values())
        return CANCELLATION not in self.parts and "cancelled" in marks

    def follows_forgotten_outcome(self, recorded: Recorded) -> bool:
        """Whether it began after an outcome whose record a retry has removed."""
        return recorded.after > 0 and all(each.order != recorded.after for each in self.recorded.values())

    def require_nothing(self) -> None:
        self._required.clear()

    def begin(self, operation: Operation) -> str | None:
        """Gives the operation what its record says. Returns how it contradicts that record, if it does."""
        recorded = self.recorded.get(operation.name)
        if recorded is None:
            if self.missing is not None:
                self._has_new_work = True
                operation.is_added = self._is_changed(operation.name)
            return None
        record, what = recorded.record, f"{operation.kind} {operation.name}"
        if recorded.kind != operation.kind and not (record["kind"] == "failure" and operation.may_be_refused):
            return f"{what} is recorded as a {recorded.kind}"
        recorded.is_begun = True
        operation.recall(record)
        if recorded.is_given_up:
            return None
        former = None if operation.recipient is None else (record["value"] or {}).get("to")
        if former not in (None, operation.recipient):
            return f"{what} went to {former}, and now goes to {operation.recipient}"
        subject = operation.subject
        if (
            subject
            and (record["value"] or {}).get("subject", subject) != subject
            and not self._is_changed(operation.name)
        ):
            return f"{what} has opened its vote with another type or other data"
        operation.after, operation.started_at = recorded.after, record["journal"]["startedAt"]
        operation.is_unprompted = recorded.is_unprompted
        operation.is_added = "isAdded" in record["journal"]
        self._has_new_work |= operation.is_added
        operation.has_end = recorded.order < math.inf
        operation.predates_strict_results = recorded.order <= self.strict_after
        if operation.has_end:
            heapq.heappush(self._claims, (recorded.order, recorded, operation))
        else:
            operation.record = record
        return None

    def may_start_early(self, operation: Operation) -> bool:
        """Whether it may start although a record is missing."""
        return (operation.is_added or self._is_changed(operation.name)) and self._may_go_early(operation)

    def take_claim(self) -> tuple[Recorded, Operation] | None:
        """The next recorded outcome that may be delivered."""
        while self._claims and self._claims[0][2].is_closed:
            heapq.heappop(self._claims)
        if not self._claims:
            return None
        order, recorded, operation = self._claims[0]
        if self._blocker_of(operation, order) is None:
            heapq.heappop(self._claims)
            return recorded, operation
        early = (each for each in self._claims if each[1].is_unordered and not each[2].is_closed)
        claims = [each for each in early if self._may_go_early(each[2], each[0])] if self._has_unordered else []
        if not claims:
            return None
        claim = min(claims, key=lambda each: each[0])
        self._claims.remove(claim)
        heapq.heapify(self._claims)
        return claim[1], claim[2]

    def _may_go_early(self, operation: Operation, order: float = math.inf) -> bool:
        """
        Exempt work may end before its turn, since it may lead to what is missing. It must not beat I/O outside steps.
        """
        blocker = self._blocker_of(operation, order)
        return operation.is_added or blocker is None or not blocker.is_unprompted

    def _blocker_of(self, operation: Operation, order: float) -> Recorded | None:
        """
        The missing record for which an outcome with this order must wait. That is any with an earlier outcome. Work
        that had only begun by then counts too where a race could get another winner: if I/O outside steps has led to
        either, or if new work may have made a branch longer.
        """
        if self.missing is None:
            return None
        for index in range(len(self._required) - 1, -1, -1):
            each = self._required[index]
            if each.after >= order:
                break
            if each.is_begun:
                del self._required[index]
            elif not each.is_unordered and (
                each.order < order
                or each.is_unprompted
                or operation.is_unprompted
                or (self._has_new_work and each.after > operation.after)
            ):
                return each
        return None
