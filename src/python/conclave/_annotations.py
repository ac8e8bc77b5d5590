"""Finds the annotations of users' functions, and lets pydantic take numpy's scalars."""

import dataclasses
import functools
import inspect
import re
import sys
import types
import typing
from annotationlib import Format, get_annotations
from collections.abc import Callable
from typing import Annotated, Any

import typing_extensions
from pydantic import GetCoreSchemaHandler, GetPydanticSchema, PydanticUserError, TypeAdapter
from pydantic_core import CoreSchema, core_schema

from .errors import invalid


def signature_of(function: Callable[..., Any]) -> inspect.Signature:
    return inspect.signature(function, annotation_format=Format.FORWARDREF)


def _unwrapped(function: Callable[..., Any]) -> Any:
    target: Any = inspect.unwrap(function)
    while isinstance(target, functools.partial):
        target = inspect.unwrap(target.func)
    return target


def name_of(function: Callable[..., Any]) -> str:
    target = _unwrapped(function)
    if type(target).__module__ == "unittest.mock":
        # Only its text has the name of what a mock replaces.
        return re.sub(r" id='\d+'", "", repr(target))
    name: str = getattr(target, "__qualname__", type(target).__qualname__).replace(".<locals>", "")
    return f"{name} in line {target.__code__.co_firstlineno}" if name.endswith("<lambda>") else name


def annotation_of(function: Callable[..., Any], name: str) -> Any:
    """The type of one parameter, or of `return`. The other annotations need not be resolvable."""
    target = _unwrapped(function)
    if type(target) is not types.FunctionType:
        if inspect.isclass(target):
            return target
        if not inspect.isroutine(target):
            target = type(target).__call__
    try:
        # Reading `__annotations__` would evaluate all of them, also those that are imported only for type checkers.
        annotation = get_annotations(target, format=Format.FORWARDREF).get(name, Any)
        if annotation is None or inspect.isclass(annotation):
            return annotation
        return _evaluated(annotation, target, has_metadata=True)
    except Exception as error:
        # Also a submodule that is not imported, or a class that is generic only in its stubs.
        problem = f"has an annotation that cannot be resolved ({error}): define that type in its module"
        raise invalid(getattr(target, "__name__", "function"), problem) from error


def without_metadata(annotation: Any) -> Any:
    """Removes every `Annotated`, and so the validators in it."""
    return _evaluated(annotation, None, has_metadata=False)


def _evaluated(annotation: Any, function: Any, *, has_metadata: bool) -> Any:
    def holder() -> None: ...

    holder.__annotations__ = {"value": annotation}
    parameters = {each.__name__: each for each in getattr(function, "__type_params__", ())}
    hints = typing.get_type_hints(holder, getattr(function, "__globals__", {}), parameters, include_extras=has_metadata)
    return hints["value"]


def hints_of(cls: type) -> dict[str, Any]:
    """The annotations of a dataclass, a `TypedDict` or a named tuple. Empty if they cannot be resolved."""
    for names in (None, {cls.__name__: cls}):
        try:
            return typing.get_type_hints(cls, localns=names, include_extras=True)
        except NameError:
            # A class that is defined in a function may refer to itself.
            continue
    return {}


def is_numpy_scalar(cls: object) -> bool:
    numpy = sys.modules.get("numpy")
    return numpy is not None and isinstance(cls, type) and issubclass(cls, numpy.generic)


def adapter_for(annotation: Any) -> TypeAdapter[Any]:
    try:
        return TypeAdapter(annotation)
    except PydanticUserError:
        return TypeAdapter(_supported(annotation, set()))


def _supported(annotation: Any, seen: set[type]) -> Any:
    """The annotation with a schema for each of numpy's scalars. The `TypedDict`s in it get theirs in place."""
    if is_numpy_scalar(annotation):
        return Annotated[annotation, GetPydanticSchema(_numpy_schema)]
    origin, arguments = typing.get_origin(annotation), typing.get_args(annotation)
    cls = origin or annotation
    if isinstance(cls, type) and cls not in seen:
        seen.add(cls)
        if typing_extensions.is_typeddict(cls):
            _support_typed_dict(cls, {name: _supported(each, seen) for name, each in hints_of(cls).items()})
        elif dataclasses.is_dataclass(cls) or issubclass(cls, tuple):
            for each in hints_of(cls).values():
                _supported(each, seen)
    supported = tuple(_supported(each, seen) for each in arguments)
    if supported == arguments:
        return annotation
    generic: Any = typing.Union if origin is types.UnionType else origin
    return generic[supported if len(supported) > 1 else supported[0]]


def _numpy_schema(cls: Any, handler: GetCoreSchemaHandler) -> CoreSchema:
    native = type(cls(0).item())
    serializer = core_schema.plain_serializer_function_ser_schema(
        lambda value: value.item() if is_numpy_scalar(type(value)) else value
    )
    return core_schema.no_info_after_validator_function(cls, handler(native), serialization=serializer)


def _support_typed_dict(cls: Any, hints: dict[str, Any]) -> None:
    """
    Gives the class pydantic's hook, which returns the schema of a twin with these annotations. Unlike a replaced
    annotation, that also works inside a dataclass.
    """
    if hasattr(cls, "__get_pydantic_core_schema__") or len(hints) < len(cls.__required_keys__ | cls.__optional_keys__):
        return
    optional: Any = typing.NotRequired
    generic: Any = typing.Generic
    fields = {}
    for name, hint in hints.items():
        is_stated = typing.get_origin(hint) in (typing.Required, typing.NotRequired)
        fields[name] = hint if is_stated or name in cls.__required_keys__ else optional[hint]
    parameters = getattr(cls, "__parameters__", ())
    bases = (typing.TypedDict, *([generic[parameters]] if parameters else []))
    members = {"__annotations__": fields, "__module__": cls.__module__}
    twin: Any = types.new_class(cls.__name__, bases, exec_body=lambda namespace: namespace.update(members))
    if hasattr(cls, "__pydantic_config__"):
        twin.__pydantic_config__ = cls.__pydantic_config__

    def schema(source: Any, handler: GetCoreSchemaHandler) -> CoreSchema:
        arguments = typing.get_args(source)
        return handler.generate_schema(twin[arguments] if arguments else twin)

    cls.__get_pydantic_core_schema__ = staticmethod(schema)
