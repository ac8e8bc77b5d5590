"""
Keeps a step's result that is an instance of its annotated class, although that class would refuse its JSON. Such an
instance may have a default of the wrong type, come from `model_construct`, or have a validator for raw input only.

Pydantic cannot skip the validation of one field. So each model and collection on the way to a refused field is
assembled here, and its other parts are validated one by one. The mark `unchecked` says how a place is read.

Any client can write marks. These bypass validation, so they count only in the record of a step.
"""

import collections
import contextlib
import dataclasses
import functools
import json
import sys
import typing
from collections.abc import Mapping
from typing import Any, NamedTuple

from pydantic import BaseModel
from pydantic_core import SchemaValidator, core_schema

from ._annotations import adapter_for
from ._error_attributes import tagged, untagged
from ._mark_reader import Validator, read
from ._marks import Marks, marks_at
from ._shapes import ROOT, SEQUENCES, SETS, Shape, fields_in, fields_of, is_same_json, key_in, parts_of, path_of

_ANY = Shape(Any)


def is_refusal(error: Exception) -> bool:
    """Whether an error from validation has a class of Python or pydantic, and so is no signal of the application."""
    package = type(error).__module__.partition(".")[0]
    return package in sys.stdlib_module_names or package in ("pydantic", "pydantic_core")


class Node(NamedTuple):
    """One place in a stored value."""

    shape: Shape
    data: Any
    marks: Marks
    place: str
    #: That of the field at this place, with the field's constraints and validators.
    validator: Validator | None = None

    def below(self, cls: Any, name: object, key: str, data: Any) -> Node:
        fields = fields_of(cls)
        is_extra = fields is not None and all(each.name != name for each in fields)
        shape = _ANY if is_extra else self.shape.narrowed(cls).part(key)
        validator = _validators_of(cls).get(name) if fields else None
        return Node(shape, data, self.marks.get("parts", {}).get(key, {}), f"{self.place}.{name}", validator)


def mark_refused(value: Any, node: Node, is_in_instance: bool = False) -> list[str]:
    """
    Marks a value that validation refuses, and returns the places at fault. Raises if the fault is outside every
    instance of an annotated class: that is a wrong annotation, which the task must report.
    """
    cls = node.shape.member_for(type(value))
    fields = None if cls is None else fields_of(cls)
    is_instance = fields is not None or hasattr(cls, "_fields")
    if cls is None or not (is_instance or isinstance(value, (Mapping, *SEQUENCES, *SETS))):
        raise ValueError(f"{node.place} has no parts")
    node.marks["unchecked"] = "parts"
    if node.shape.is_union:
        node.marks["classes"] = [path_of(cls)]
    if fields and (absent := [each.name for each in fields if _is_absent(value, each.name)]):
        node.marks["absent"] = absent
    places = []
    for name, part, key, data in parts_of(value, node.data):
        below = node.below(cls, name, key, data)
        if not _is_accepted(part, below):
            below = below._replace(marks=marks_at(node.marks, (key,)))
            places += _mark_part(part, below) if is_instance or is_in_instance else mark_refused(part, below)
    # The annotation may have a validator of its own, which has refused a sound instance.
    if not places and (not is_instance or _is_accepted(value, node._replace(marks=node.marks | {"unchecked": "type"}))):
        raise ValueError(f"{node.place} is refused as a whole")
    # A serializer may have given the JSON another structure, from which the value cannot be assembled.
    read_unchecked(node)
    return places or [node.place]


def _mark_part(value: Any, node: Node) -> list[str]:
    """Finds a way to read a refused part of an instance."""
    node.marks["unchecked"] = "type"
    with contextlib.suppress(Exception):
        if isinstance(value, type(read_unchecked(node))) or "masked" in node.marks:
            return [node.place]
    with contextlib.suppress(Exception):
        return mark_refused(value, node, is_in_instance=True)
    node.marks["unchecked"] = "value"
    if not is_same_json(value, node.data):
        # What has no tagged form comes back as JSON, with the warning of any loss.
        with contextlib.suppress(ValueError):
            node.marks["tagged"] = tagged(value, sys.maxsize)
    return [node.place]


def _is_accepted(value: object, node: Node) -> bool:
    try:
        got = read_unchecked(node)
    except Exception:
        return False
    # Another member of a union may have taken what the value's own class refuses.
    return fields_in(value) is None or isinstance(got, node.shape.member_for(type(value)) or object)


def _is_absent(value: object, name: str) -> bool:
    """Whether the JSON is bound to lack this field."""
    if isinstance(value, BaseModel):
        return name not in vars(value) or bool(type(value).model_fields[name].exclude)
    return not hasattr(value, name)


def read_unchecked(node: Node) -> Any:
    """Raises if the marks no longer fit the annotation, or if a part without the mark is refused."""
    shape, data, marks, place, validator = node
    match marks.get("unchecked"):
        case "parts":
            [cls] = [shape.member_named(marks["classes"])] if shape.is_union and "classes" in marks else shape.members
            return _collection(cls, node) if fields_of(cls) is None else _instance(cls, node)
        case "value" if "tagged" in marks:
            return untagged(marks["tagged"])
        case "value":
            return read(_ANY.bare_adapter, _ANY, data, marks, place)
        case "type":
            validator = None
    return read(validator or shape.bare_adapter, shape, data, marks, place)


def _collection(cls: Any, node: Node) -> Any:
    if issubclass(cls, Mapping):
        annotation = node.shape.members[cls][0]
        arguments = typing.get_args(annotation)
        # This converts the keys, and gives the mapping its class.
        holder: Any = typing.get_origin(annotation)[arguments[0], list] if len(arguments) == 2 else dict
        mapping = _adapter_of(holder).validate_json(json.dumps({key: [] for key in node.data}))
        for name, (key, data) in zip(list(mapping), node.data.items(), strict=True):
            mapping[name] = read_unchecked(node.below(cls, name, key, data))
        if isinstance(mapping, collections.defaultdict):
            mapping.default_factory = _adapter_of(annotation).validate_json("{}").default_factory
        return mapping
    is_abstract = cls.__module__ == "collections.abc"
    if not isinstance(node.data, list) or not (is_abstract or issubclass(cls, SEQUENCES + SETS)):
        raise ValueError(f"{node.place} is no collection")
    items = [read_unchecked(node.below(cls, index, str(index), data)) for index, data in enumerate(node.data)]
    return items if is_abstract else cls(*items) if hasattr(cls, "_fields") else cls(items)


def _instance(cls: Any, node: Node) -> Any:
    values: dict[str, Any] = {}
    given = set()
    keys = {each.name: key_in(node.data, each) for each in fields_of(cls) or ()}
    others = {} if ROOT in keys.values() else {key: each for key, each in node.data.items() if key not in keys.values()}
    is_model = issubclass(cls, BaseModel)
    has_extras = is_model and cls.model_config.get("extra") == "allow"
    for name, key in keys.items():
        if key is not None:
            values[name] = read_unchecked(node.below(cls, name, key, node.data if key == ROOT else node.data[key]))
            if key not in node.marks.get("unset", ()):
                given.add(name)
            continue
        values |= _default_of(cls, name, values)
        # An unknown key may be this field under an earlier name, which only a validator of the class could convert.
        if name not in node.marks.get("absent", ()) and (name not in values or (others and not has_extras)):
            raise ValueError(f"{node.place}.{name} is missing")
    instance = object.__new__(cls)
    if is_model:
        extra = {key: read_unchecked(node.below(cls, key, key, others[key])) for key in others} if has_extras else None
        # `model_construct` would take names for aliases, and the classes of some SDKs convert values in it.
        state = {"__dict__": {}, "__pydantic_fields_set__": given.union(extra or ()), "__pydantic_extra__": extra}
        instance.__setstate__(state | {"__pydantic_private__": None})
    _assign(instance, values)
    # The hook derives the attributes that are not stored. It may also be what refuses the fields, or change them again.
    with contextlib.suppress(Exception):
        instance.model_post_init(None) if is_model else instance.__post_init__()
    _assign(instance, values)
    return instance


def _assign(instance: object, values: dict[str, Any]) -> None:
    if isinstance(instance, BaseModel):
        vars(instance).update(values)
    else:
        for name, value in values.items():
            object.__setattr__(instance, name, value)


def _default_of(cls: Any, name: str, values: dict[str, Any]) -> dict[str, Any]:
    """Empty if the field has no default."""
    if (info := getattr(cls, "__pydantic_fields__", {}).get(name)) is not None:
        return {} if info.is_required() else {name: info.get_default(call_default_factory=True, validated_data=values)}
    field = next(each for each in dataclasses.fields(cls) if each.name == name)
    default = field.default if field.default_factory is dataclasses.MISSING else field.default_factory()
    return {} if default is dataclasses.MISSING else {name: default}


_adapter_of = functools.lru_cache(maxsize=1024)(adapter_for)


@functools.lru_cache(maxsize=1024)
def _validators_of(cls: Any) -> dict[object, SchemaValidator]:
    """By the name of each field of a model or dataclass. Empty if its schema does not show the fields' types."""
    if not issubclass(cls, BaseModel) and getattr(cls, "__parameters__", None):
        return {}
    schema: Any = adapter_for(cls).core_schema
    definitions, config = schema.get("definitions", []), None
    while "fields" not in schema or "schema" in schema:
        config = schema.get("config", config)
        if schema["type"] == "definition-ref":
            schema = next(each for each in definitions if each["ref"] == schema["schema_ref"])
        elif schema.get("root_model"):
            schema = {"fields": {"root": schema}}
        else:
            schema = schema.get("schema", {"fields": {}})
    fields = schema["fields"]
    named = fields if isinstance(fields, dict) else {each["name"]: each for each in fields}
    return {
        name: SchemaValidator(core_schema.definitions_schema(field["schema"], definitions), config)
        for name, field in named.items()
    }
