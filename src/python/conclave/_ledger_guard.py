"""
Keeps a worker within one ledger while its fleet has two, as `src/runtime/ledger/ledger-guard.ts` does for an agent that
cannot lead. The worker belongs to the oldest ledger whose leader it has heard recently. Its requests name that ledger,
so the other leader ignores them, and it drops the other leader's messages.
"""

import re
import time
from collections.abc import Callable, Mapping
from typing import NamedTuple

_HEADER = "Conclave-Ledger"
_FORM = re.compile(r"([A-Za-z0-9]{0,64})/([0-9]{1,16})/(.{0,255})")
#: In seconds: how long a leader is silent before the worker accepts a younger ledger. The older may be deleted.
_SILENCE = 5


class _LedgerId(NamedTuple):
    """The order of the fields is that of the ledgers: the lower one continues."""

    created_us: int
    domain: str
    genesis: str

    def differs_from(self, other: _LedgerId) -> bool:
        """One property is not enough: a domain can be renamed, and a restore changes the time of creation."""
        if self.genesis and other.genesis and self.genesis != other.genesis:
            return True
        return self.domain != other.domain and self.created_us != other.created_us


class LedgerGuard:
    def __init__(self, on_switched: Callable[[], object]) -> None:
        #: For the worker's requests. Empty until a leader has named its ledger.
        self.headers: dict[str, str] = {}
        self._on_switched = on_switched
        self._current: _LedgerId | None = None
        self._heard_at = 0.0

    def admit(self, headers: Mapping[str, str] | None, are_directives: bool) -> bool:
        """Returns false for a message of another ledger. Only directives are known to come from a leader."""
        if (found := _FORM.fullmatch((headers or {}).get(_HEADER, ""))) is None:
            return True
        other, current = _LedgerId(int(found[2]), found[3], found[1]), self._current
        is_own = current is None or not current.differs_from(other)
        if not are_directives:
            return is_own
        if current is not None and not is_own:
            if current < other and time.monotonic() - self._heard_at <= _SILENCE:
                return False
            self._on_switched()
        self._current, self._heard_at, self.headers = other, time.monotonic(), {_HEADER: found[0]}
        return True
