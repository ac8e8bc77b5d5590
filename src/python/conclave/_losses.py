"""Compares a value with what comes back from its stored form, and warns of each difference once."""

import functools
import logging
import re
from collections.abc import Iterator, Mapping
from datetime import datetime, time
from typing import Any, NamedTuple

from pydantic import BaseModel, RootModel

from ._annotations import is_numpy_scalar
from ._shapes import JSON_TYPES, SEQUENCES, SETS, Field, field_value, fields_in, json_key
from ._special_values import SECRETS, Masked

#: A larger dictionary is taken for a table, whose entries share one warning.
_NAMED_KEYS_MAX = 32
_NUMBERED = re.compile(r"(?<=\.)(?![A-Za-z_]+\d?(?:\.|$))[^.]+")


class ValidatedField(NamedTuple):
    """A field that was validated when its holder was made: its keys in the JSON, and the name of its value's class."""

    keys: tuple[str, ...]
    class_name: str


class Place(NamedTuple):
    text: str
    keys: tuple[str, ...] = ()
    #: The innermost around it. Outside any, the value is raw input, which validation is meant to convert.
    field: ValidatedField | None = None

    def below(self, name: object, key: str) -> Place:
        return Place(f"{self.text}.{name}", (*self.keys, key), self.field)


Losses = Iterator[tuple[Place, str]]


def warn_once(owner: str, place: str, problem: str) -> None:
    """Places that differ only in an index or an id count as one. No warning shows a value, which may be private."""
    _warn(owner, _NUMBERED.sub("*", place), problem)


@functools.lru_cache(maxsize=10_000)
def _warn(owner: str, place: str, problem: str) -> None:
    logging.getLogger("conclave").warning("%s%s %s", place, f" of {owner}" if owner else "", problem)


def losses_of(sent: Any, got: Any, place: Place) -> Losses:
    if is_numpy_scalar(type(sent)) and type(got) is not type(sent):
        sent = sent.item()
    if isinstance(sent, SECRETS):
        if not isinstance(sent, Masked) and (isinstance(got, Masked) or sent != got):
            yield place._replace(field=None), "is a secret, of which only a mask is stored"
        return
    is_raw = place.field is None and type(sent) in JSON_TYPES
    if type(sent) is not type(got) and not _is_conversion(sent, got, is_raw):
        advice = "annotate it with its type, or pass `returns=` to its step, which a generic or mocked function needs"
        yield place, f"is {type(sent).__name__}, and comes back as {type(got).__name__}; {advice}"
        if not isinstance(sent, type(got)):
            return
    if (fields := fields_in(got)) is not None:
        yield from _in_fields(sent, got, fields, place)
    elif isinstance(sent, Mapping) and isinstance(got, Mapping):
        yield from _in_mapping(sent, got, place)
    elif isinstance(sent, SEQUENCES) and isinstance(got, SEQUENCES) and len(sent) == len(got):
        for index, (before, after) in enumerate(zip(sent, got, strict=True)):
            if not _is_same_scalar(before, after):
                yield from losses_of(before, after, place.below(index, str(index)))
    elif not _is_equal(sent, got):
        if not is_raw:
            yield place, "comes back with another value"
    elif isinstance(sent, SETS):
        twins = {each: each for each in got}
        for each in sent:
            yield from (
                (at._replace(field=None), problem) for at, problem in losses_of(each, twins[each], place.below("*", ""))
            )
    elif isinstance(sent, datetime | time) and _zone_of(sent) != _zone_of(got):
        yield place, "comes back with an offset in place of its time zone"


def _is_same_scalar(sent: object, got: object) -> bool:
    return type(sent) is type(got) and (sent is None or type(sent) in (str, int, float, bool)) and sent == got


def _is_conversion(sent: Any, got: Any, is_raw: bool) -> bool:
    """Whether another class is no loss: for an equal number, or where the annotation has converted raw input."""
    if type(sent) in (int, float) and type(got) in JSON_TYPES:
        return bool(sent == got)
    return is_raw


def _is_equal(sent: Any, got: Any) -> bool:
    try:
        # NaN differs from itself.
        return bool(sent == got or (sent != sent and got != got))
    except Exception:
        # Arrays have no single answer.
        return repr(sent) == repr(got)


def _zone_of(value: datetime | time) -> str | None:
    """None for a fixed offset, which the JSON has."""
    return str(value.tzinfo) if value.tzinfo is not None and value.tzinfo.utcoffset(None) is None else None


def _in_fields(sent: Any, got: Any, fields: list[Field], place: Place) -> Losses:
    if not isinstance(sent, type(got)):
        # Raw input may hold models.
        for field in fields if isinstance(sent, dict) else ():
            for key in {str(path[0]) for path in field.paths if len(path) == 1} & sent.keys():
                yield from losses_of(sent[key], field_value(got, field.name), place.below(field.name, key))
        return
    is_validated = hasattr(sent, "__pydantic_validator__") or hasattr(sent, "__post_init__")
    for field in fields:
        before, after = field_value(sent, field.name), field_value(got, field.name)
        if _is_same_scalar(before, after):
            continue
        below = place.below(field.name, field.key)
        if is_validated:
            below = below._replace(field=ValidatedField(below.keys, type(before).__name__))
        found = list(losses_of(before, after, below))
        is_changed = not found and type(before) is type(after) and type(before) in (str, int, float, bool)
        yield from [(below, "comes back with another value")] if is_changed and not _is_equal(before, after) else found
    if isinstance(got, BaseModel):
        place = place._replace(field=None)
        yield from _in_mapping(sent.model_extra or {}, got.model_extra or {}, place)
        for name in () if isinstance(got, RootModel) else sorted(got.model_fields_set - sent.model_fields_set):
            yield place.below(name, name), "is unset, and comes back set"
        for name, before in (sent.__pydantic_private__ or {}).items():
            if not _is_equal(before, (got.__pydantic_private__ or {}).get(name)):
                yield place.below(name, name), "is private, and is not stored"


def _in_mapping(sent: Mapping[Any, Any], got: Mapping[Any, Any], place: Place) -> Losses:
    twins = {json_key(key): key for key in got}
    keys = [json_key(key) for key in sent]
    for key, (name, before) in zip(keys, sent.items(), strict=True):
        shown = key if len(sent) <= _NAMED_KEYS_MAX else "*"
        if key not in twins:
            yield place.below(shown, key), "does not come back"
            continue
        if type(name) is not str:
            yield from losses_of(name, twins[key], place._replace(text=f"a key of {place.text}"))
        if not _is_same_scalar(before, after := got[twins[key]]):
            yield from losses_of(before, after, place.below(shown, key))
    if len(got) > len(sent) and place.field is not None:
        yield place, "comes back with further keys"
    elif len(got) == len(sent) and keys != list(twins) and any(key.isdigit() for key in keys):
        yield place._replace(field=None), "comes back with its numeric keys first and sorted; use a list of pairs"
