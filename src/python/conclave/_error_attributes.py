"""
The attributes of errors that plain JSON would change. They have no annotation, so each says what it is: a value is
either a scalar, or a list of its kind and its data.
"""

import base64
import enum
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Any
from uuid import UUID
from zoneinfo import ZoneInfo

from ._annotations import is_numpy_scalar
from ._imports import imported
from ._mark_reader import in_zone
from ._responses import CONFIDENTIAL, Headers, Response, is_response, stored_headers, stored_response
from ._shapes import path_of

_DEPTH_MAX = 8
_COLLECTIONS = (list, tuple, set, frozenset)


@dataclass
class Trimming:
    """Lets `tagged` take bytes and any mapping. It cuts long bytes, and leaves out entries that suggest credentials."""

    bytes_max: int
    has_trimmed: bool = False

    def cut(self, value: bytes | bytearray) -> bytes | bytearray:
        end = self.bytes_max
        # A handler that finds a JSON document parses it, which would fail for a part of it.
        if len(value) <= end or _is_json_document(value):
            return value
        self.has_trimmed = True
        # Text in UTF-8 must still be decodable, so the cut moves to the start of a character.
        while end > self.bytes_max - 3 and value[end] & 0xC0 == 0x80:
            end -= 1
        return value[:end]

    def filtered(self, items: Any) -> list[Any]:
        """For the entries of a mapping, and for lists, since raw headers are a list of pairs."""
        kept = [each for each in items if not _is_confidential_pair(each)]
        self.has_trimmed |= len(kept) < len(items)
        return kept


def _is_json_document(value: bytes | bytearray) -> bool:
    try:
        return value.lstrip().startswith((b"{", b"[")) and json.loads(value) is not None
    except ValueError, RecursionError:
        return False


def _is_confidential_pair(item: object) -> bool:
    key = item[0] if isinstance(item, tuple | list) and len(item) == 2 else None
    name = key.decode("latin-1") if isinstance(key, bytes) else key
    return isinstance(name, str) and CONFIDENTIAL.search(name) is not None


def _ignores_case(mapping: Mapping[Any, Any]) -> bool:
    keys = set(mapping)
    if not all(isinstance(key, str) for key in keys):
        return False
    return any(key.swapcase() not in keys and key.swapcase() in mapping for key in keys)


def tagged(value: Any, capacity: int, depth: int = 0, trimming: Trimming | None = None) -> Any:
    """Raises `ValueError` for what cannot be stored. `capacity` is in characters; the caller checks the length."""
    cls = type(value)
    if value is None or cls in (bool, int, float, str):
        return value
    if isinstance(value, enum.Enum) and imported(path_of(cls)) is cls:
        # A combination of flags has no name of its own.
        plain = value.value if type(value.value) in (int, float, str) else None
        return ["enum", path_of(cls), value.name, plain]
    if isinstance(value, datetime | time):
        zone = value.tzinfo.key if isinstance(value.tzinfo, ZoneInfo) else None
        return ["datetime" if isinstance(value, datetime) else "time", value.isoformat(), zone]
    if isinstance(value, timedelta):
        return ["timedelta", value.days, value.seconds, value.microseconds]
    for kind in (date, Decimal, UUID):
        if isinstance(value, kind):
            return [kind.__name__, str(value)]
    if trimming and isinstance(value, bytes | bytearray):
        return ["bytes" if isinstance(value, bytes) else "bytearray", base64.b64encode(trimming.cut(value)).decode()]
    if depth < _DEPTH_MAX:
        if is_numpy_scalar(cls):
            return tagged(value.item(), capacity, depth + 1)
        is_mapping = cls is dict or (trimming and isinstance(value, Mapping) and not is_response(value))
        if (is_mapping or cls in _COLLECTIONS) and len(value) < capacity:
            name, items = cls.__name__, list(value.items() if is_mapping else value)
            if trimming:
                items = trimming.filtered(items)
            if is_mapping:
                name, items = "caseless" if _ignores_case(value) else "dict", [*pair for pair in items]
            return [name, *(tagged(each, capacity // len(value), depth + 1, trimming) for each in items)]
    if is_response(value):
        return ["response", stored_response(value, capacity * 3 // 4)]
    raise ValueError(f"a {cls.__name__} cannot be stored")


def tagged_attribute(name: str, value: Any, capacity: int) -> Any:
    """The errors of aiohttp and urllib have the response's headers as an attribute of their own."""
    if name in ("headers", "hdrs") and not isinstance(value, dict) and hasattr(value, "items"):
        return ["headers", stored_headers(value, capacity * 3 // 4)]
    return tagged(value, capacity)


def untagged(stored: Any) -> Any:
    return _READERS[stored[0]](*stored[1:]) if isinstance(stored, list) else stored


def _member(path: str, name: str | None, value: Any) -> Any:
    """A process without the enum or its member gets the plain value."""
    cls = imported(path)
    if isinstance(cls, type) and issubclass(cls, enum.Enum):
        if name is not None and name in cls.__members__:
            return cls[name]
        if issubclass(cls, enum.Flag):
            return cls(value)
    return name if value is None else value


def _zoned(value: datetime | time, zone: str | None) -> datetime | time:
    return value if zone is None else in_zone(value, zone)


_READERS: dict[str, Callable[..., Any]] = {
    "enum": _member,
    "datetime": lambda text, zone: _zoned(datetime.fromisoformat(text), zone),
    "time": lambda text, zone: _zoned(time.fromisoformat(text), zone),
    "timedelta": timedelta,
    "date": date.fromisoformat,
    "Decimal": Decimal,
    "UUID": UUID,
    "dict": lambda *items: dict(zip(map(untagged, items[::2]), map(untagged, items[1::2]), strict=True)),
    "list": lambda *items: list(map(untagged, items)),
    "tuple": lambda *items: tuple(map(untagged, items)),
    "set": lambda *items: set(map(untagged, items)),
    "frozenset": lambda *items: frozenset(map(untagged, items)),
    "response": Response,
    "headers": Headers,
    "caseless": lambda *items: Headers(untagged(["dict", *items])),
    "bytes": base64.b64decode,
    "bytearray": lambda text: bytearray(base64.b64decode(text)),
}
