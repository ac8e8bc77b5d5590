"""Converts typed values to the JSON that the fleet stores, and back."""

import contextlib
import functools
import inspect
import json
import math
import typing
from collections.abc import Callable, Iterator
from typing import Any

from pydantic import PydanticUserError, TypeAdapter, ValidationError

from .errors import ConclaveError, invalid

Json = dict[str, Any]

_SAFE_INTEGER_MAX = 2**53 - 1
_ARRAY_INDEX_MAX = 2**32 - 2
_encoder = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"))


def encode(data: object) -> bytes:
    # Half of a surrogate pair has no UTF-8. Its escape is valid JSON.
    return _encoder.encode(data).encode(errors="backslashreplace")


def as_stored(data: Any) -> Any:
    """
    The JSON data as it comes back from the leader, which parses it with JavaScript's rules. A first run must see
    the same as a replay: whole floats become integers, and keys that are array indexes come first. A number that
    JavaScript would change becomes text, which a typed reader parses again.
    """
    if isinstance(data, dict):
        indexes = sorted((key for key in data if _is_array_index(key)), key=int)
        return {key: as_stored(data[key]) for key in (dict.fromkeys(indexes) | data if indexes else data)}
    if isinstance(data, list):
        return [as_stored(each) for each in data]
    if isinstance(data, float):
        if not math.isfinite(data):
            return json.dumps(data)
        if not data.is_integer() or abs(data) >= 1e21:
            return data
        return int(data) if abs(data) <= _SAFE_INTEGER_MAX else repr(data)
    if isinstance(data, int) and abs(data) > _SAFE_INTEGER_MAX:
        return str(data)
    return data


def _is_array_index(key: str) -> bool:
    is_short_number = len(key) <= 10 and key.isascii() and key.isdigit()
    return is_short_number and str(int(key)) == key and int(key) <= _ARRAY_INDEX_MAX


class Mismatch(ConclaveError):
    """A value does not have its declared type."""

    def __init__(self, field: str, error: ValidationError) -> None:
        problems = [
            {"field": ".".join([field, *map(str, each["loc"])]), "message": each["msg"]} for each in error.errors()[:10]
        ]
        super().__init__("INVALID", "; ".join(f"{each['field']}: {each['message']}" for each in problems), problems)


class Codec:
    """Stores and rebuilds the values of one type. With `Any`, they come back as plain JSON."""

    def __init__(self, annotation: Any) -> None:
        self._is_plain = annotation is Any
        self._adapter: TypeAdapter[Any] = TypeAdapter(annotation)

    def dump(self, value: object, field: str) -> Any:
        """Raises `INVALID` for what has no JSON form. The result shares nothing with `value`."""
        try:
            data = self._adapter.dump_python(value, mode="json", by_alias=True, round_trip=True, warnings=False)
            return as_stored(data)
        except (ValueError, TypeError, RecursionError) as error:
            raise invalid(field, f"cannot be stored as JSON: {error}") from error

    def load(self, data: Any, field: str) -> Any:
        """Raises `Mismatch`. The result shares nothing with `data`."""
        if self._is_plain:
            return json.loads(encode(data)) if isinstance(data, dict | list) else data
        try:
            return self._adapter.validate_json(encode(data))
        except ValidationError as error:
            raise Mismatch(field, error) from None

    def dump_checked(self, value: object, field: str) -> Any:
        """Like `dump`, and refuses what its reader would refuse."""
        data = self.dump(value, field)
        if not self._is_plain:
            self.load(data, field)
        return data

    def changing_defaults(self, data: Any) -> list[Any]:
        """The path and a value for each field that `data` omits, and that two loads fill in differently."""
        if self._has_factory:
            # The caller's own load reports what is wrong with the data.
            with contextlib.suppress(Exception):
                first, second = (self.dump(self.load(data, "value"), "value") for _ in range(2))
                if defaults := list(_differences(data, first, second, [])):
                    self.load(with_defaults(data, defaults), "value")
                return defaults
        return []

    def pinned(self, data: Any) -> Any:
        """The data to record, so that a default such as `uuid4` is the same in every replay."""
        return with_defaults(data, self.changing_defaults(data))

    @functools.cached_property
    def _has_factory(self) -> bool:
        return "default_factory" in repr(self._adapter.core_schema)

    @functools.cached_property
    def message_types(self) -> list[str] | None:
        """The values that the field `type` may have, or None if the type does not list them."""
        try:
            schema = self._adapter.json_schema()
        except PydanticUserError:
            return None
        return _types_in(schema, schema.get("$defs", {}))


def _differences(data: Any, first: Any, second: Any, path: list[str | int]) -> Iterator[Any]:
    if first == second:
        return
    if all(isinstance(each, dict) for each in (data, first, second)):
        for key, value in first.items():
            if key in data:
                yield from _differences(data[key], value, second.get(key), [*path, key])
            elif value != second.get(key):
                yield [[*path, key], value]
    elif all(isinstance(each, list) for each in (data, first, second)):
        for index, items in enumerate(zip(data, first, second, strict=False)):
            yield from _differences(items[0], items[1], items[2], [*path, index])


def with_defaults(data: Any, defaults: list[Any]) -> Any:
    """Fills in what `changing_defaults` has found, without changing `data`."""
    filled = json.loads(encode(data)) if defaults else data
    for (*parents, key), value in defaults:
        functools.reduce(lambda holder, each: holder[each], parents, filled).setdefault(key, value)
    return filled


def _types_in(schema: Json, definitions: Json) -> list[str] | None:
    schema = _resolved(schema, definitions)
    if members := schema.get("anyOf") or schema.get("oneOf"):
        lists = [_types_in(each, definitions) for each in members]
        return None if None in lists else [name for each in lists for name in each or ()]
    field = _resolved(schema.get("properties", {}).get("type", {}), definitions)
    names = [field["const"]] if "const" in field else field.get("enum", [])
    return names if names and all(isinstance(name, str) for name in names) else None


def _resolved(schema: Json, definitions: Json) -> Json:
    return definitions[schema["$ref"].rpartition("/")[2]] if "$ref" in schema else schema


plain = Codec(Any)


@functools.lru_cache(maxsize=1024)
def _cached_codec(annotation: Any, _spelling: str) -> Codec:
    # `int | float` equals `float | int`, and they may parse a value differently, so the spelling is in the key too.
    return Codec(annotation)


def _is_hashable(value: object) -> bool:
    try:
        hash(value)
    except TypeError:
        return False
    return True


def codec_for(annotation: Any, field: str) -> Codec:
    """Raises `INVALID` for a type that pydantic cannot store."""
    if annotation is Any or annotation is object or annotation is inspect.Parameter.empty:
        return plain
    try:
        return _cached_codec(annotation, repr(annotation)) if _is_hashable(annotation) else Codec(annotation)
    except (PydanticUserError, TypeError) as error:
        problem = f"has the type {annotation!r}, which cannot be stored: use a pydantic model, a dataclass or JSON"
        raise invalid(field, problem) from error


def annotation_of(function: Callable[..., Any], name: str) -> Any:
    """The type of one parameter, or of `return`. The other annotations need not be resolvable."""
    target: Any = inspect.unwrap(function)
    while isinstance(target, functools.partial):
        target = inspect.unwrap(target.func)
    if inspect.isclass(target):
        return target
    if not inspect.isroutine(target):
        target = type(target).__call__
    try:
        annotation = getattr(target, "__annotations__", {}).get(name, Any)
        if annotation is None or inspect.isclass(annotation):
            return annotation
        return _evaluated(annotation, target)
    except NameError as error:
        problem = f"has an annotation that cannot be resolved ({error}): define that type in its module"
        raise invalid(getattr(target, "__name__", "function"), problem) from error


def _evaluated(annotation: Any, function: Any) -> Any:
    def holder() -> None: ...

    holder.__annotations__ = {"value": annotation}
    parameters = {each.__name__: each for each in getattr(function, "__type_params__", ())}
    hints = typing.get_type_hints(holder, getattr(function, "__globals__", {}), parameters, include_extras=True)
    return hints["value"]
