"""What an annotation allows at one place in a value, and how the parts of a value correspond to those of its JSON."""

import collections
import dataclasses
import functools
import types
import typing
from collections.abc import Iterable, Iterator, Mapping
from typing import Annotated, Any, Literal, NamedTuple, TypeVar

import typing_extensions
from pydantic import AliasChoices, AliasPath, BaseModel, RootModel, TypeAdapter
from pydantic.fields import FieldInfo
from pydantic_core import to_jsonable_python

from ._annotations import adapter_for, hints_of, is_numpy_scalar, without_metadata

JSON_TYPES = frozenset({types.NoneType, bool, int, float, str, list, dict})
SEQUENCES = (list, tuple, collections.deque)
SETS = (set, frozenset)
#: The key of the only field of a `RootModel`, whose JSON is that of the model.
ROOT = "(root)"
_WRAPPERS = (Annotated, typing.Required, typing.NotRequired, typing.Final, typing.ReadOnly)


class Field(NamedTuple):
    name: str
    annotation: Any
    #: Its key in the JSON that is written, and the paths at which validation looks for it.
    key: str
    paths: list[list[str | int]]
    has_factory: bool = False

    @property
    def is_read_elsewhere(self) -> bool:
        return [self.key] not in self.paths


@functools.lru_cache(maxsize=4096)
def fields_of(cls: Any) -> list[Field] | None:
    """None unless the class is a model or a dataclass."""
    if issubclass(cls, RootModel):
        return [Field("root", cls.model_fields["root"].annotation, ROOT, [[ROOT]])]
    if issubclass(cls, BaseModel):
        return [_field(name, info, cls.model_config) for name, info in cls.model_fields.items()]
    if not hasattr(cls, "__dataclass_fields__"):
        return None
    hints, infos = hints_of(cls), getattr(cls, "__pydantic_fields__", {})
    config = getattr(cls, "__pydantic_config__", {})
    fields = []
    for each in dataclasses.fields(cls):
        field = _field(each.name, infos.get(each.name) or FieldInfo.from_annotation(hints.get(each.name, Any)), config)
        fields.append(field if each.default_factory is dataclasses.MISSING else field._replace(has_factory=True))
    return fields


def fields_in(value: object) -> list[Field] | None:
    cls: Any = type(value)
    return fields_of(cls)


def _field(name: str, info: FieldInfo, config: Mapping[str, Any]) -> Field:
    alias = info.validation_alias if config.get("validate_by_alias", True) else None
    choices = alias.choices if isinstance(alias, AliasChoices) else [alias or name]
    paths: list[list[str | int]] = [each.path if isinstance(each, AliasPath) else [each] for each in choices]
    if config.get("populate_by_name") or config.get("validate_by_name"):
        paths.append([name])
    return Field(name, info.annotation, info.serialization_alias or name, paths, info.default_factory is not None)


def path_of(cls: type) -> str:
    return f"{cls.__module__}:{cls.__qualname__}"


def name_in(path: str) -> str:
    """The name of a class without its module, which differs between a script and those who import it."""
    name, bracket, arguments = path.partition(":")[2].partition("[")
    return name.rpartition(".")[2] + bracket + arguments


def json_key(key: Any) -> str:
    if type(key) is str:
        return key
    # A key that only its own serializer can write gets a text that the JSON may not have, and then has no marks.
    entry = {key.item() if is_numpy_scalar(type(key)) else key: None}
    try:
        return str(next(iter(to_jsonable_python(entry))))
    except TypeError, ValueError:
        return str(key)


def is_json_only(annotation: Any) -> bool:
    """Whether it is made of JSON's own types and `Any`, without validators."""
    origin, arguments = typing.get_origin(annotation), typing.get_args(annotation)
    if origin is None:
        return annotation in (Any, None, *JSON_TYPES)
    # JSON does not tell a whole float from an integer.
    is_ambiguous = float in arguments and int in arguments
    is_composed = origin in (list, dict, typing.Union, types.UnionType)
    return is_composed and not is_ambiguous and all(map(is_json_only, arguments))


def is_same_json(value: Any, data: Any) -> bool:
    cls = type(value)
    if cls is not type(data):
        return cls is float and type(data) is int
    if cls is dict:
        return list(value) == list(data) and all(map(is_same_json, value.values(), data.values(), strict=True))
    return cls is not list or (len(value) == len(data) and all(map(is_same_json, value, data, strict=True)))


class Shape:
    """The types that may stand at one place, without None. Those of its parts are resolved when they are needed."""

    def __init__(self, *annotations: Any) -> None:
        self._annotations = annotations
        #: By the class of their values. `list[A] | list[B]` has one class with two annotations.
        self.members: dict[Any, list[Any]] = {}
        for cls, annotation in (member for each in annotations for member in _members_of(each)):
            self.members.setdefault(cls, []).append(annotation)
        self.is_any = self.members.keys() <= {object}
        self.is_union = len(self.members) > 1
        self._narrowed: dict[type, Shape] = {}
        self._parts: dict[str | None, Shape] = {}

    def member_for(self, cls: type) -> Any:
        """The member that takes a value of this class, or None."""
        for each in cls.__mro__[:-1]:
            if each in self.members:
                return each
        abstract = (each for each in self.members if each.__module__ == "collections.abc")
        return next((each for each in abstract if issubclass(cls, each)), None)

    def member_named(self, paths: Iterable[str]) -> Any:
        """The member that a mark means, or None. No other class is ever looked up."""
        for path in paths:
            named = [each for each in self.members if path_of(each) == path]
            named = named or [each for each in self.members if name_in(path_of(each)) == name_in(path)]
            if len(named) == 1:
                return named[0]
        return None

    def narrowed(self, member: Any) -> Shape:
        if member is None or not self.is_union:
            return self
        if member not in self._narrowed:
            self._narrowed[member] = Shape(*self.members[member])
        return self._narrowed[member]

    def part(self, key: str) -> Shape:
        """The shape under this key or index of the JSON."""
        named = key if key in self._keys else None
        if named not in self._parts:
            annotations = (table.get(named, table.get(None)) for table in self._tables)
            self._parts[named] = Shape(*annotations)
        return self._parts[named]

    @functools.cached_property
    def _tables(self) -> list[dict[str | None, Any]]:
        return [_annotations_in(each) for annotations in self.members.values() for each in annotations]

    @functools.cached_property
    def _keys(self) -> set[str | None]:
        return {key for table in self._tables for key in table}

    @functools.cached_property
    def fields(self) -> list[Field]:
        return [field for each in self.members for field in fields_of(each) or ()]

    @functools.cached_property
    def bare_adapter(self) -> TypeAdapter[Any]:
        """Converts to these types without the validators that their annotations add."""
        union: Any = typing.Union
        return adapter_for(without_metadata(union[self._annotations]))


def _members_of(annotation: Any) -> Iterator[tuple[type, Any]]:
    """What cannot be told, such as an unbound type variable, has the class `object`."""
    origin, arguments = typing.get_origin(annotation), typing.get_args(annotation)
    cls = origin or annotation
    if origin in _WRAPPERS:
        yield from _members_of(arguments[0])
    elif origin in (typing.Union, types.UnionType):
        for each in arguments:
            yield from _members_of(each)
    elif origin is Literal:
        yield from ((type(each), type(each)) for each in arguments if each is not None)
    elif isinstance(cls, typing.TypeAliasType):
        yield from _members_of(_substituted(cls.__value__, dict(zip(cls.__type_params__, arguments, strict=False))))
    elif isinstance(annotation, typing.NewType):
        yield from _members_of(annotation.__supertype__)
    elif isinstance(annotation, TypeVar):
        for each in annotation.__constraints__ or [annotation.__bound__ or Any]:
            yield from _members_of(each)
    elif typing_extensions.is_typeddict(cls):
        yield dict, annotation
    elif annotation not in (None, types.NoneType):
        yield (cls if isinstance(cls, type) and annotation is not Any else object), annotation


def _annotations_in(annotation: Any) -> dict[str | None, Any]:
    """The annotations of a type's parts by their keys in JSON. That under None is for every other key."""
    cls, arguments = typing.get_origin(annotation) or annotation, typing.get_args(annotation)
    if not isinstance(cls, type):
        return {}
    named: dict[str, Any]
    if (fields := fields_of(cls)) is not None:
        named = {str(path[0]): each.annotation for each in fields for path in each.paths if len(path) == 1}
        named |= {each.key: each.annotation for each in fields}
    elif typing_extensions.is_typeddict(cls):
        named = hints_of(cls)
    elif issubclass(cls, tuple) and ... not in arguments:
        items = hints_of(cls).values() if hasattr(cls, "_fields") else arguments
        named = {str(index): each for index, each in enumerate(items)}
    else:
        return {None: arguments[-1 if issubclass(cls, Mapping) else 0]} if arguments else {}
    variables = dict(zip(getattr(cls, "__parameters__", ()), arguments, strict=False))
    return {key: _substituted(each, variables) for key, each in named.items()}


def _substituted(annotation: Any, variables: dict[Any, Any]) -> Any:
    if isinstance(annotation, TypeVar):
        return variables.get(annotation, annotation)
    parameters = getattr(annotation, "__parameters__", ()) if variables and typing.get_origin(annotation) else ()
    return annotation[tuple(variables.get(each, each) for each in parameters)] if parameters else annotation


def key_in(data: Any, field: Field) -> str | None:
    """The key under which this JSON has the field."""
    if field.key == ROOT:
        return ROOT
    if not isinstance(data, dict):
        return None
    if field.key in data:
        return field.key
    return next((str(path[0]) for path in field.paths if len(path) == 1 and path[0] in data), None)


def parts_of(value: Any, data: Any) -> Iterator[tuple[Any, Any, str, Any]]:
    """For each part that the JSON has too: its name, key or index in the value, the part, its JSON key and its JSON."""
    if (fields := fields_in(value)) is not None:
        for field in fields:
            if (key := key_in(data, field)) is not None:
                yield field.name, field_value(value, field.name), key, data if key == ROOT else data[key]
        yield from parts_of(getattr(value, "__pydantic_extra__", None), data)
    elif isinstance(data, dict) and isinstance(value, Mapping):
        for name, part in value.items():
            if (key := json_key(name)) in data:
                yield name, part, key, data[key]
    elif isinstance(data, list) and isinstance(value, SEQUENCES + SETS) and len(value) == len(data):
        for index, part in enumerate(value):
            yield index, part, str(index), data[index]


def field_value(value: object, name: str) -> Any:
    # Reading a deprecated field of a model as an attribute would warn.
    return vars(value).get(name) if isinstance(value, BaseModel) else getattr(value, name, None)
