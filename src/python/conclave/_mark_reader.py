"""
Reads JSON with its marks. Pydantic validates the whole value, as it does without them. Before that, aliases and binary
data are put into the form that it expects. Afterwards, the value gets back what validation cannot know.

If pydantic has taken the wrong member of a union, the value is read a second time, with the marked members already
built. So the validators around a union see the right member. A mark that does not fit the annotation is ignored.
"""

import base64
import contextlib
import itertools
import json
from datetime import datetime, time
from typing import Any
from zoneinfo import ZoneInfo

from pydantic import BaseModel, TypeAdapter
from pydantic_core import SchemaValidator

from ._losses import warn_once
from ._marks import Marks
from ._shapes import JSON_TYPES, ROOT, SETS, Shape, fields_in, name_in, parts_of
from ._special_values import BINARY_KEY, SECRETS, masked

Validator = TypeAdapter[Any] | SchemaValidator


def read(adapter: Validator, shape: Shape, data: Any, marks: Marks, place: str) -> Any:
    """Raises what validation raises. The result shares nothing with `data`."""
    first, second = _Reading(builds_members=False), _Reading(builds_members=True)
    try:
        value = first.read(adapter, shape, data, marks, place)
    except Exception:
        # A validator may have refused the wrong member.
        return second.read(adapter, shape, data, marks, place)
    if first.has_wrong_member:
        with contextlib.suppress(Exception):
            return second.read(adapter, shape, data, marks, place)
    return value


class _Reading:
    def __init__(self, *, builds_members: bool) -> None:
        self.has_wrong_member = False
        self._builds_members = builds_members
        #: How many parts are Python objects already. Input with any of those cannot be validated as JSON.
        self._built = 0

    def read(self, adapter: Validator, shape: Shape, data: Any, marks: Marks, place: str) -> Any:
        prepared = self._prepared(json.loads(json.dumps(data)), shape, marks)
        return self._restored(_validated(adapter, prepared, self._built == 0), shape, data, marks, place)

    def _prepared(self, data: Any, shape: Shape, marks: Marks) -> Any:
        """Changes `data`."""
        if "binary" in marks:
            self._built += 1
            return base64.b64decode(data[BINARY_KEY])
        member = shape.member_named(marks.get("classes", ())) if shape.is_union else None
        shape, built = shape.narrowed(member), self._built
        for key, below in marks.get("parts", {}).items():
            if key == ROOT:
                data = self._prepared(data, shape.part(key), below)
            elif isinstance(data, list):
                data[int(key)] = self._prepared(data[int(key)], shape.part(key), below)
            elif key in data:
                data[key] = self._prepared(data[key], shape.part(key), below)
        if "aliased" in marks:
            _move_aliases(data, shape, marks["aliased"])
        if member is not None and self._builds_members:
            # The member may no longer accept this data. Pydantic then chooses among all.
            with contextlib.suppress(Exception):
                if member is not type(data):
                    data = _validated(shape.bare_adapter, data, self._built == built)
                self._built += 1
        return data

    def _restored(self, value: Any, shape: Shape, data: Any, marks: Marks, place: str) -> Any:
        """Changes `value`, or returns another if that is immutable."""
        if marks.get("stored") == type(value).__name__:
            others = marks.copy()
            del others["stored"]
            with contextlib.suppress(Exception):
                return read(shape.bare_adapter, shape, data, others, place)
        member = shape.member_for(type(value))
        if classes := marks.get("classes"):
            if shape.is_union and shape.member_named(classes) not in (None, member):
                self.has_wrong_member = True
            elif _warn_of_lost_class(value, shape, classes, place):
                return value
        if "zone" in marks and isinstance(value, datetime | time):
            return in_zone(value, marks["zone"])
        if "masked" in marks and isinstance(value, SECRETS):
            return masked(value, place)
        if isinstance(value, SETS):
            return value
        shape, below, unset = shape.narrowed(member), marks.get("parts", {}), marks.get("unset", ())
        changes = {}
        for name, part, key, part_data in parts_of(value, data) if below or unset else ():
            if key in unset and isinstance(value, BaseModel):
                value.model_fields_set.discard(name)
            if key in below:
                restored = self._restored(part, shape.part(key), part_data, below[key], f"{place}.{name}")
                if restored is not part:
                    changes[name] = restored
        return _changed(value, changes) if changes else value


def _validated(adapter: Validator, data: Any, is_json: bool) -> Any:
    # Strict validation takes a date as text only from JSON.
    return adapter.validate_json(json.dumps(data)) if is_json else adapter.validate_python(data, strict=False)


def _move_aliases(data: dict[str, Any], shape: Shape, keys: list[str]) -> None:
    paths = {each.key: each.paths[0] for each in shape.fields if each.is_read_elsewhere}
    # One field may be written under the name by which another is read, so all are taken out first.
    for path, value in [(paths[key], data.pop(key)) for key in keys if key in paths and key in data]:
        holder: Any = data
        for step, following in itertools.zip_longest(path, path[1:]):
            if isinstance(step, int):
                holder += [None] * (max(step + 1, -step) - len(holder))
            else:
                holder.setdefault(step, None)
            if following is None:
                holder[step] = value
            elif holder[step] is None:
                holder[step] = [] if isinstance(following, int) else {}
            holder = holder[step]


def _warn_of_lost_class(value: object, shape: Shape, classes: list[str], place: str) -> bool:
    """A sender without an annotation cannot know what its reader loses. Returns whether the value has stayed JSON."""
    sent, *bases = map(name_in, classes)
    name = type(value).__name__
    is_json = shape.is_any and type(value) in JSON_TYPES
    if name != sent and (is_json or name in bases):
        warn_once("", place, f"was sent as {sent}, and arrives as {name}; annotate it with its type")
    return is_json


def in_zone(value: datetime | time, key: str) -> datetime | time:
    """The same time in its zone. It keeps its bare offset if this machine lacks the zone, or has other rules for it."""
    with contextlib.suppress(LookupError, OSError, ValueError):
        for fold in (0, 1):
            if (zoned := value.replace(tzinfo=ZoneInfo(key), fold=fold)).utcoffset() == value.utcoffset():
                return zoned
    return value


def _changed(value: Any, changes: dict[Any, Any]) -> Any:
    if isinstance(value, tuple):
        return tuple.__new__(type(value), (changes.get(index, each) for index, each in enumerate(value)))
    extra = getattr(value, "__pydantic_extra__", None) or {}
    for name, part in changes.items():
        if fields_in(value) is None:
            value[name] = part
        elif name in extra:
            extra[name] = part
        else:
            # This also works on a frozen class, and runs no validator.
            object.__setattr__(value, name, part)
    return value
