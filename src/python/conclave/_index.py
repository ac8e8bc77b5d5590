"""
The index of a workflow: what its functions make of the payload, and what its handler has changed since. Each replay
computes it again. The limits are those of `src/domain/base/task-index.ts`.
"""

import inspect
import math
import re
from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Any

from ._stored_errors import cut, message_of
from ._values import SAFE_INTEGER_MAX
from ._wire import TaskIndex
from .errors import invalid

#: `formatFor.indexes` in `src/domain/base/format-table.ts`.
INDEXES_FORMAT = 11
_FIELDS_MAX = 8
_TEXT_MAX = 128
_ERROR_MAX = 200

#: The value of an indexed field. A string has at most 128 characters, and a `datetime` needs a time zone.
type IndexValue = str | int | float | bool | datetime | None
#: For each indexed field, the function that computes it from the payload.
type IndexFunctions = Mapping[str, Callable[[Any], IndexValue]]


def checked_index(index: object) -> IndexFunctions:
    """Raises `INVALID`."""
    if index is None:
        return {}
    if not isinstance(index, Mapping) or not 1 <= len(index) <= _FIELDS_MAX:
        raise invalid("index", f"must be a dict of 1 to {_FIELDS_MAX} functions")
    for name, function in index.items():
        if not isinstance(name, str) or not re.fullmatch(r"[A-Za-z][A-Za-z0-9_]{0,31}", name):
            raise invalid("index", f"has the field {name}, but a name is a letter and up to 31 letters, digits or _")
        if not callable(function) or inspect.iscoroutinefunction(function):
            raise invalid(f"index.{name}", "must be a def or a lambda that takes the payload")
    return dict(index)


class WorkflowIndex:
    """A function that raises, or a bad value, only makes the task unindexed, so that its work goes on."""

    def __init__(self, functions: IndexFunctions, version: int, payload: object) -> None:
        self._names = list(functions)
        self._version = version
        self._values: dict[str, str | float | None] = {}
        self._errors: dict[str, str] = {}
        for name, function in functions.items():
            self._compute(name, function, payload)

    @property
    def stored(self) -> TaskIndex:
        if self._errors:
            return {"version": self._version, "values": {}, "error": next(iter(self._errors.values()))}
        return {"version": self._version, "values": dict(self._values)}

    def change(self, fields: Mapping[str, object]) -> None:
        """Raises `INVALID` for a field that is not declared."""
        for name in fields.keys() - self._names:
            declared = f"those are {', '.join(self._names)}" if self._names else "declare it in the option index"
            raise invalid(f"index.{name}", f"is not an indexed field of this workflow; {declared}")
        for name, value in fields.items():
            self._compute(name, lambda given: given, value)

    def _compute(self, name: str, function: Callable[[Any], object], argument: object) -> None:
        try:
            self._values[name] = _stored_value(function(argument))
            self._errors.pop(name, None)
        except Exception as error:
            self._errors[name] = cut(f"index.{name}: {type(error).__name__}: {message_of(error)}", _ERROR_MAX)


def _stored_value(value: object) -> str | float | None:
    if isinstance(value, datetime) and value.utcoffset() is not None:
        return round(value.timestamp() * 1000)
    if value is None or (isinstance(value, str) and cut(value, _TEXT_MAX) == value):
        return value
    if isinstance(value, float) and math.isfinite(value):
        # The leader has no negative zero.
        return float(value) + 0
    if isinstance(value, int) and abs(value) <= SAFE_INTEGER_MAX:
        return value
    raise TypeError(
        f"must be a str of at most {_TEXT_MAX} characters, an int below 2**53, a finite float, a bool, "
        "a datetime with a time zone, or None"
    )
