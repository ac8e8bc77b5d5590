"""
A fork starts afresh. The child has a copy of every socket and signal handler, but none of the threads that serve them.
Its copy of a socket would also hide the parent's death from NATS.
"""

import contextlib
import os
import signal
import threading
import weakref
from collections.abc import Callable, Iterator
from typing import Any

_SIGNALS = (signal.SIGTERM, signal.SIGINT)


_renewals: weakref.WeakKeyDictionary[Any, Callable[[Any], None]] = weakref.WeakKeyDictionary()
#: The parent's tasks and loops. Collecting them would run their cleanups, on a selector that the parent still uses.
_inherited: list[object] = []
#: By signal: Conclave's handler, and the one that it has replaced.
_handlers: dict[signal.Signals, tuple[object, Any]] = {}
_forking = threading.local()


def renew_after_fork[T](owner: T, renew: Callable[[T], None]) -> None:
    """Has `renew(owner)` called in each child process, before the child's own code."""
    _renewals[owner] = renew


@contextlib.contextmanager
def handling_signals(action: Callable[[], object]) -> Iterator[None]:
    """Calls `action` at SIGTERM and SIGINT, in this process only. Use it in the main thread."""

    def handler(*_: object) -> None:
        action()

    for each in _SIGNALS:
        _handlers[each] = (handler, signal.signal(each, handler) or signal.SIG_DFL)
    try:
        yield
    finally:
        while _handlers:
            each, (_, former) = _handlers.popitem()
            signal.signal(each, former)


def _hold_signals() -> None:
    """A child that is terminated at once would otherwise lose that signal to Conclave's handler."""
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS) if _handlers else None


def _release_signals() -> None:
    if (mask := getattr(_forking, "mask", None)) is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _start_afresh() -> None:
    try:
        while _handlers:
            each, (own, former) = _handlers.popitem()
            if signal.getsignal(each) is own:
                signal.signal(each, former)
        for owner, renew in list(_renewals.items()):
            _inherited.append(dict(vars(owner)))
            renew(owner)
    finally:
        _release_signals()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_hold_signals, after_in_parent=_release_signals, after_in_child=_start_afresh)
