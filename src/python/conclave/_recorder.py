"""Makes the records of one attempt, gives each end its order, and puts both into the outbox."""

from collections.abc import Callable

from ._attempt import Attempt
from ._declaration import UNDOS_FORMAT
from ._history import FAILURE_NOTE, FIRST_PARTS, OUTPUT_POSITION, STRICT_AFTER, History
from ._index import INDEXES_FORMAT
from ._mailbox import Mailbox
from ._open_work import Ordered
from ._operations import End, Operation
from ._outbox import Change, Outbox
from ._values import Json, Mismatch
from ._wire import Changes, Entry, Mark, Record, TaskIndex


class Recorder:
    def __init__(
        self,
        attempt: Attempt,
        history: History,
        mailbox: Mailbox,
        cleanup_ms: int | None,
        on_error: Callable[[Exception], object],
    ) -> None:
        self.outbox = Outbox(attempt, self._completed, on_error)
        #: The order after which the handler has last written output outside steps, until that is committed.
        self.output_position: int | None = None
        self._attempt = attempt
        self._history = history
        self._mailbox = mailbox
        self._index: TaskIndex | None = None
        self._cleanup_ms = cleanup_ms
        self._last_order = history.last_order
        #: What goes with the next commit that has records.
        self._first_parts: list[Record] = [] if history.has_language else [*FIRST_PARTS]
        if history.parts.get(STRICT_AFTER) != history.strict_after:
            self._first_parts.append({"name": STRICT_AFTER, "kind": "part", "value": history.strict_after})

    def set_index(self, index: TaskIndex) -> None:
        if self._attempt.format < INDEXES_FORMAT:
            return
        if self._index is None and not self._attempt.durable["saved"]:
            # So a new run can be found during its first step.
            self.outbox.add_soon(Change({"read": []}))
        self._index = index

    def open(self, operation: Operation, value: Json | None, kind: str = "", entry: Entry | None = None) -> Record:
        """The record of an operation that has not ended. The caller adds it to the outbox."""
        journal = _entry_of(operation) | (entry or Entry())
        operation.record = {"name": operation.name, "kind": kind or operation.kind, "value": value, "journal": journal}
        if operation.declared is not None and operation.kind != "step":
            # The leader performs it in the entry that stores this record.
            operation.declared.may_have_acted = True
        return self._with_undo(operation, operation.record)

    def add_given_up(self, operation: Operation, mark: Mark, changes: Changes) -> None:
        record = self._record_of(operation, End(operation.given_up_value, self._attempt.now(), {"mark": mark}))
        add = self.outbox.add_soon if changes else self.outbox.add
        add(Change(changes | {"values": [record]}))

    def add_end(self, operation: Operation, end: End, on_stored: Callable[[], object] | None) -> Ordered:
        record = self._record_of(operation, end)
        ordered = Ordered.of(operation, record)
        if isinstance(ordered.error, Mismatch) and not end.is_failure and operation.kind != "step":
            record["journal"]["mark"] = "refused"
        values = [record]
        tries, note = operation.record, record["journal"].get("undo")
        if end.is_failure and tries is not None and tries["journal"].get("undo") == "pending" and note == "refused":
            values.append(tries | {"journal": tries["journal"] | {"undo": "refused"}})
        if end.is_failure and ordered.error is not None:
            ordered.error.with_traceback(end.traceback)
            order = record["journal"]["order"]
            failure = {"name": operation.name, "order": order}
            values.append(
                {"name": f"{FAILURE_NOTE}{order})", "kind": "part", "value": failure, "journal": {"after": order}}
            )

        def stored() -> None:
            ordered.is_stored = True
            if on_stored is not None:
                on_stored()

        operation.has_end = True
        changes = end.changes | {"values": values}
        is_failure = ordered.error is not None
        self.outbox.add(Change(changes, stored, writer=end.writer, is_failure=is_failure, is_sleep=end.is_lone_sleep))
        return ordered

    def _record_of(self, operation: Operation, end: End) -> Record:
        self._last_order += 1
        entry = _entry_of(operation) | {"order": self._last_order} | end.journal
        name, kind = operation.name, operation.kind
        if end.is_failure:
            name, kind, entry["of"] = f"{name} (failure 1)", "failure", name
        took_ms = max(0, end.at - operation.started_at)
        record: Record = {"name": name, "kind": kind, "value": end.value, "tookMs": took_ms, "journal": entry}
        return self._with_undo(operation, record)

    def _with_undo(self, operation: Operation, record: Record) -> Record:
        if (declared := operation.declared) is not None and self._attempt.format >= UNDOS_FORMAT:
            declared.record, entry = record, record["journal"]
            entry["undo"] = declared.note(is_running=record["kind"] == "try" and "isRunning" in record["value"])
            if declared.role == "undo" and declared.generation is not None:
                entry["generation"] = declared.generation
        return record

    def _completed(self, changes: Changes, may_be_refused: bool) -> Changes:
        """Adds what every commit carries. The parts in a commit that may be refused are sent again with the next."""
        parts: list[Record] = []
        if changes.get("values") or self.output_position is not None:
            parts += self._first_parts
            self._first_parts = self._first_parts if may_be_refused else []
        if self.output_position is not None:
            parts.append({"name": OUTPUT_POSITION, "kind": "part", "value": self.output_position})
            self.output_position = self.output_position if may_be_refused else None
        if parts:
            changes["values"] = [*changes.get("values", ()), *parts]
        # During a replay the index is behind, but the leader drops the stored one at a record that comes without.
        if self._index is not None and (changes.get("values") or self._history.missing is None):
            changes["index"] = self._index
        if self._cleanup_ms is not None:
            changes["cleanupMs"] = self._cleanup_ms
        if self._mailbox.shown is not None:
            changes["shown"] = self._mailbox.shown
        return changes


def _entry_of(operation: Operation) -> Entry:
    entry: Entry = {"after": operation.after, "startedAt": operation.started_at}
    if operation.is_unprompted:
        entry["isUnprompted"] = True
    if operation.is_added:
        entry["isAdded"] = True
    return entry
