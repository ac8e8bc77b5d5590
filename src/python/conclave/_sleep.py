"""
A sleep. A short one keeps its attempt, because a suspension would cost more than the slot. If it is also the only open
operation, its beginning has no record, and its end is stored with the result of the next step. That step may then have
run although the sleep has no record, so after a lost attempt the sleep counts as cut off, like that step.
docs/internals/design/journal.md has the rules.
"""

from ._attempt import Attempt
from ._mailbox import Mailbox
from ._operations import End, Operation, Scheduler
from ._outbox import Change
from ._wire import Changes, OpenWait

_SHORT_MS_MAX = 100
#: Later sleeps suspend, so that a loop frees its slot, and meets pauses and new versions.
_FIRST_MS = 1_000
#: `formatFor.taskKinds` in `src/domain/base/format-table.ts`.
_SHORT_SLEEPS_FORMAT = 11


class Sleep(Operation):
    kind = "sleep"
    has_effect = False

    def __init__(self, name: str, *, length: float = 0, until: float | None = None) -> None:
        super().__init__(name)
        self._length, self._date = length, until
        #: Nothing can race it, so a crash only makes it begin again.
        self._may_lack_record = False
        #: Its attempt stays for it.
        self.is_short = False
        #: It is new, and ends its attempt even if its time is up at once.
        self.needs_suspension = False

    def until_after(self, start: float) -> float:
        return start + self._length if self._date is None else self._date

    @property
    def is_cut_off(self) -> bool:
        """A lost attempt may have got past it. A suspension would forget that, and a cancellation must let it end."""
        return self.keeps_slot

    def note_alone(self, attempt: Attempt, *, is_raced: bool, follows_loss: bool) -> None:
        """Call at its beginning, if the handler itself awaits it and has nothing else open."""
        is_new = self.record is None and not (self.has_end or self.is_added)
        if is_new and self._date is None and self._length <= _SHORT_MS_MAX and attempt.format >= _SHORT_SLEEPS_FORMAT:
            self._may_lack_record, self.keeps_slot = follows_loss or not is_raced, follows_loss

    def record_beginning(self, journal: Scheduler) -> None:
        """Call when it stops being all that its attempt waits for."""
        if self._may_lack_record:
            self._may_lack_record = self.keeps_slot = False
            if self.is_short:
                self._record(journal)

    def is_under_way(self, mailbox: Mailbox) -> bool:
        return self.record is not None or self.is_cut_off

    def start(self, journal: Scheduler) -> None:
        if self.record is not None:
            self.until = self.record["value"]["until"]
        # A time from 2020 to 2065. As a length, it is 51 to 95 years.
        elif 1.6e12 < self._length < 3e12:
            journal.await_correction(
                f"sleep {self.name} would last for decades; to sleep until a time, pass a datetime"
            )
            return
        else:
            self.until = self.until_after(self.started_at)
            self.is_short = self.is_cut_off or self._keeps(journal.attempt)
            self.needs_suspension = not self.is_short and self._date is None
            self._may_lack_record &= self.is_short
            if not self._may_lack_record:
                self._record(journal)
        journal.wait(self)

    def _keeps(self, attempt: Attempt) -> bool:
        if not attempt.assignment.get("keepsSlotInShortSleeps") or attempt.link.is_draining:
            return False
        return self.until - self.started_at <= _SHORT_MS_MAX and self.until <= attempt.assigned_at + _FIRST_MS

    def _record(self, journal: Scheduler) -> None:
        record = journal.recorder.open(self, {"until": self.until})
        record["tookMs"] = max(0, self.until - self.started_at)
        journal.outbox.add_soon(Change({"values": [record]}))

    def stop(self, journal: Scheduler) -> Changes:
        self.record_beginning(journal)
        return {}

    def end_wait(self, journal: Scheduler) -> End:
        return End({"until": self.until}, self.until, is_lone_sleep=self.record is None)

    @property
    def open_wait(self) -> OpenWait:
        return {"kind": "sleep", "name": self.name}
