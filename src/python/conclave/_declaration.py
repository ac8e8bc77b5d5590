"""What the options `undo` and `commits` declare of an operation, and what the journal has learned of it since."""

import contextvars
import inspect
from annotationlib import Format
from collections.abc import Callable, Reversible, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from ._captures import Captured
from ._wire import Record, UndoNote
from .errors import invalid

#: `formatFor.undos` in `src/domain/base/format-table.ts`.
UNDOS_FORMAT = 11
_NAMES_LISTED = 5


@dataclass(frozen=True)
class Undo[T]:
    """The argument of an `undo` function."""

    #: The key of the undo itself, which is the same in every try.
    key: str
    #: The key that the original step had.
    step_key: str
    #: What the original work has returned, or None if its outcome is unknown.
    result: T | None = None
    #: For a `call`, the id of the child.
    id: str | None = None


#: The compensation of a side effect, or False if it needs none.
type UndoOption[T] = Callable[[Undo[T]], object] | Literal[False] | None
#: `undoes`: it is an undo, or a part of one. `settles`: it records that `undo_all` has run the undos.
type Role = Literal["undo", "none", "commits", "undoes", "settles"]


@dataclass(eq=False, slots=True)
class Declaration:
    role: Role
    undo: Callable[[Undo[Any]], object] | None = None
    captured: Captured | None = None
    #: It has begun, and not each of its tries was refused.
    may_have_acted: bool = False
    #: The generation in its key, if that is not the first of its run.
    generation: int | None = None
    #: Its latest record, open or not.
    record: Record | None = None
    #: The undo runs with the context variables of its declaration.
    context: contextvars.Context = field(default_factory=contextvars.copy_context)

    @property
    def needs_outcome(self) -> bool:
        return self.role in ("undo", "commits")

    @property
    def is_unrecorded(self) -> bool:
        """Whether only this attempt knows that it may have had its effect."""
        is_noted = self.record is not None and self.record["journal"].get("undo") != "refused"
        return self.needs_outcome and self.may_have_acted and not is_noted

    def mistake_after(self, what: str, pending: Reversible[Declaration]) -> str | None:
        """For an undo that would not get the values of its own round of a loop."""
        if self.captured is None:
            return None
        mistake = self.captured.mistake_after(each.captured for each in reversed(pending))
        return mistake and f"the undo of {what} {mistake}"

    def note(self, *, is_running: bool) -> UndoNote:
        if self.role == "none" or self.role == "undoes":
            return self.role
        if not (self.may_have_acted or is_running):
            return "refused"
        return "pending" if self.role == "undo" else "commits"


def declaration_of(undo: object, commits: object) -> Declaration | None:
    """None if the options declare nothing. Raises `INVALID`."""
    if not isinstance(commits, bool):
        raise invalid("commits", "must be True or False")
    if undo is None or undo is False:
        return Declaration("commits") if commits else None if undo is None else Declaration("none")
    captured = undo if isinstance(undo, Captured) else None
    undo = undo if captured is None else captured.function
    if inspect.iscoroutine(undo):
        undo.close()
    if not callable(undo) or not _takes_one_argument(undo):
        raise invalid("undo", "must be False, or a function of one argument, as in lambda undo: release(undo.key)")
    if commits:
        raise invalid("undo", "cannot be combined with commits, which forgets the undos")
    return Declaration("undo", undo, captured)


def _takes_one_argument(function: Callable[..., object]) -> bool:
    """Otherwise the mistake would show only when the undo is needed."""
    try:
        inspect.signature(function, annotation_format=Format.STRING).bind(None)
    except TypeError:
        return False
    except ValueError:
        # Some built-in functions have no signature.
        return True
    return True


def undo_name_of(name: str) -> str:
    return f"{name} (undo)"


def listed(names: Sequence[str]) -> str:
    more = f" and {len(names) - _NAMES_LISTED} more" if len(names) > _NAMES_LISTED else ""
    return ", ".join(names[:_NAMES_LISTED]) + more


def undeclared(what: str, pending: Sequence[str]) -> str:
    choices = "give it an undo, or undo=False if it needs none, or commits=True if it is the point of no return"
    return f"{what} follows {listed(pending)}, which can be undone; {choices}"


def uncommitted(pending: Sequence[str]) -> str:
    choices = "set commits=True on the step that is the point of no return, or await commit() or undo_all() first"
    return f"the handler returns while it has the undos of {listed(pending)}; {choices}"


def beside(what: str, other: str) -> str:
    advice = "await that first; a saga for each item needs a child workflow for each"
    return f"{what} is beside {other}, in another branch; {advice}"
