"""
Finds an undo that reads the variable of a loop. A closure reads its variables when it runs, so each round's undo would
get the last item.
"""

from collections.abc import Iterable
from types import CellType, FunctionType

_UNBOUND = sentinel("_UNBOUND")


class Captured:
    """A closure, with the values that its variables had when the handler passed it."""

    def __init__(self, function: FunctionType) -> None:
        self.function = function
        self._values = [_value_of(each) for each in function.__closure__ or ()]

    def mistake_after(self, pending: Iterable[Captured | None]) -> str | None:
        """`pending` has the undos that are due, newest first."""
        code = self.function.__code__
        earlier = next((each for each in pending if each is not None and each.function.__code__ is code), None)
        if earlier is None:
            return None
        cells = zip(self.function.__closure__ or (), earlier.function.__closure__ or (), strict=True)
        for name, (own, other), now, before in zip(code.co_freevars, cells, self._values, earlier._values, strict=True):
            if own is other and now is not before:
                advice = f"bind it, as in lambda undo, {name}={name}: ..., or use undo.result"
                return f"reads {name}, which a loop changes, so each undo would get the last value; {advice}"
        return None


def captured(undo: object) -> object:
    """Call at once, because a coroutine that `gather` gets begins only after the loop has ended."""
    return Captured(undo) if isinstance(undo, FunctionType) and undo.__closure__ else undo


def _value_of(cell: CellType) -> object:
    try:
        return cell.cell_contents
    except ValueError:
        return _UNBOUND
