"""
Marks say what a value's JSON leaves open. They form a tree that follows the keys and indexes of the JSON, and have
nodes only where there is something to say. This module writes them, and `_mark_reader.py` applies them.
"""

from collections.abc import Callable
from datetime import datetime, time
from typing import Any, Literal, TypedDict
from zoneinfo import ZoneInfo

from pydantic import BaseModel

from ._annotations import is_numpy_scalar
from ._shapes import JSON_TYPES, ROOT, Shape, fields_in, fields_of, parts_of, path_of
from ._special_values import BINARY_KEY, SECRETS, is_masked


class Marks(TypedDict, total=False):
    """These keys are stored, and so never change. A reader ignores those that it does not know."""

    #: The member of a union. A sender without an annotation gives the value's class and its bases.
    classes: list[str]
    #: Keys of a model's fields: those that were not set, and those that validation expects under another alias.
    unset: list[str]
    aliased: list[str]
    #: The field changes at every validation, so it gets its stored value back if it still has a class of this name.
    stored: str
    zone: str
    binary: bool
    masked: bool
    #: For `_unchecked.py`: the place is assembled from its parts, validated by its bare type, or taken as is.
    unchecked: Literal["parts", "type", "value"]
    #: With `parts`, the names of the fields that the JSON may lack. With `value`, the value if it is not plain JSON.
    absent: list[str]
    tagged: Any
    #: The class of a step's result that was stored without its annotation, and whether it had no JSON form.
    unresolved: str
    omitted: bool
    parts: dict[str, Marks]


#: Gives the marks of a model or dataclass under its own class, for its JSON and its place.
OwnMarks = Callable[[Any, Any, str], Marks]

_COMMON_BASES = frozenset({"abc", "builtins", "enum", "pydantic.main", "pydantic.root_model", "typing"})


def marks_of(value: Any, data: Any, shape: Shape, place: str, own_marks: OwnMarks | None = None) -> Marks:
    """`own_marks` is for a value whose sender has no annotation, while its reader may have any."""
    cls = type(value)
    if value is None or (cls is type(data) and cls not in (list, dict) and not shape.is_union):
        return {}
    marks: Marks = {}
    if isinstance(value, bytes | bytearray) and isinstance(data, dict) and BINARY_KEY in data:
        return {"binary": True}
    fields = fields_in(value)
    member = shape.member_for(cls)
    if own_marks is not None:
        is_same_number = cls is float and type(data) is int
        if cls is not type(data) and not is_same_number and not is_numpy_scalar(cls):
            bases = (each for each in cls.__mro__[1:] if each.__module__ not in _COMMON_BASES)
            marks["classes"] = [path_of(each) for each in (cls, *bases)]
        if fields is not None:
            return marks | own_marks(value, data, place)
    elif member is not None and _has_rival(cls, data, shape):
        marks["classes"] = [path_of(member)]
    if own_marks is not None or not shape.is_any:
        marks |= _own_state(value, data)
    shape = shape.narrowed(member)
    parts = {
        key: found
        for name, part, key, json in parts_of(value, data)
        if (found := marks_of(part, json, shape.part(key), f"{place}.{name}" if own_marks else place, own_marks))
    }
    if parts:
        marks["parts"] = parts
    return marks


def _has_rival(cls: type, data: Any, shape: Shape) -> bool:
    """Whether another member might take this JSON. Among JSON's own types, pydantic finds the right one."""
    if not shape.is_union or cls is not type(data):
        return shape.is_union
    return any(each not in JSON_TYPES and (cls is dict or fields_of(each) is None) for each in shape.members)


def _own_state(value: Any, data: Any) -> Marks:
    if (fields := fields_in(value)) is not None:
        marks: Marks = {}
        written = [each for each in fields if isinstance(data, dict) and each.key in data]
        if aliased := [each.key for each in written if each.is_read_elsewhere]:
            marks["aliased"] = aliased
        if isinstance(value, BaseModel):
            given = value.model_fields_set
            if unset := [each.key for each in written if each.name not in given]:
                marks["unset"] = unset
        return marks
    if isinstance(value, datetime | time) and isinstance(value.tzinfo, ZoneInfo) and value.tzinfo.key:
        return {"zone": value.tzinfo.key}
    return {"masked": True} if isinstance(value, SECRETS) and is_masked(value, data) else {}


def marks_at(marks: Marks, keys: tuple[str, ...]) -> Marks:
    """The node at this place, which is added if it is missing."""
    for key in keys:
        marks = marks.setdefault("parts", {}).setdefault(key, {})
    return marks


def marks_after_change(marks: Marks, before: Any, after: Any) -> Marks:
    """The marks that still hold when user code has converted the JSON: those of unchanged parts, and the classes."""
    if before == after:
        return marks
    old, new = _by_key(before), _by_key(after)
    if len(old) == 1 or type(before) is not type(after):
        return {}
    shared = old.keys() & new.keys()
    parts = marks.get("parts", {})
    return {
        "classes": marks.get("classes", []),
        "aliased": marks.get("aliased", []),
        "unset": [key for key in marks.get("unset", ()) if key in shared and old[key] == new[key]],
        "parts": {key: marks_after_change(parts[key], old[key], new[key]) for key in parts if key in shared},
    }


def _by_key(data: Any) -> dict[str, Any]:
    if isinstance(data, list):
        return {ROOT: data} | {str(index): each for index, each in enumerate(data)}
    return {ROOT: data} | (data if isinstance(data, dict) else {})
