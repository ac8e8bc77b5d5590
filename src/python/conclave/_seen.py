"""
What a connection has seen of the ledger in replies. By that it recognises a deposed leader, and a restore.

A restored ledger uses terms and sequences a second time, but its terms begin at other times. So each request names the
latest term with its start. A leader of another term names its own, and says where the seen one ends in its ledger.
"""

import time
from collections.abc import Callable, Mapping

from ._ledger_guard import LedgerGuard

#: A leader cannot always prove a restore, so a lower term also counts once the highest is this old, in seconds.
_TERM_REMEMBERED = 30


class SeenLedger:
    def __init__(self) -> None:
        #: The latest term whose leader has named its start, as `<term>@<startedAt>`.
        self.named = "0@0"
        #: How often the ledger has turned out to lack something that was seen.
        self.restores = 0
        self.on_restored: Callable[[], object] = lambda: None
        #: Only a worker gives it messages. Another ledger lacks what was seen, as a restored one does.
        self.guard = LedgerGuard(self._note_restore)
        #: The highest sequence seen in the named term.
        self._sequence = 0
        self._term, self._term_seen_at = 0, 0.0

    def admit(self, headers: Mapping[str, str]) -> bool:
        """Records a reply. Returns false if its leader has not noticed its successor, and answers from an old state."""
        if "Conclave-Term" not in headers:
            return True
        term = int(headers["Conclave-Term"])
        change = headers.get("Conclave-Term-Change", "").split()
        # Of several concurrent requests, only the first reply is about the term that is still the latest here.
        is_news = change[:1] == [self.named]
        is_restored = is_news and len(change) > 2 and int(change[2]) < self._sequence
        if not is_restored and term < self._term and time.monotonic() - self._term_seen_at < _TERM_REMEMBERED:
            return False
        self._term, self._term_seen_at = term, time.monotonic()
        if is_news:
            self.named, self._sequence = change[1], 0
        self.saw(term, int(headers.get("Conclave-Sequence", 0)))
        if is_restored:
            self._note_restore()
        return True

    def _note_restore(self) -> None:
        self.restores += 1
        self.on_restored()

    def saw(self, term: int, sequence: int) -> None:
        """Records an entry that the leader of this term has committed."""
        if self.named.startswith(f"{term}@"):
            self._sequence = max(self._sequence, sequence)
