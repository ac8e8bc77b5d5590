"""Objects that stand for a value which a handler cannot have: an unresolved result, or an error's redacted text."""

import operator
from collections.abc import Callable
from typing import Any, NoReturn

from .errors import DoNotRetry


class Placeholder:
    """It can be passed on, and shown with `repr`. Any other use, also `isinstance`, calls `resolve` for the value."""

    __slots__ = ("_resolve", "_shown")

    def __init__(self, shown: object, resolve: Callable[[], object]) -> None:
        self._shown, self._resolve = shown, resolve

    def __getattribute__(self, name: str) -> Any:
        return getattr(resolved(self), name)

    def __repr__(self) -> str:
        return repr(shown(self))


def resolved(value: Any) -> Any:
    """Counts as a use of a placeholder. Any other value stays as it is."""
    return object.__getattribute__(value, "_resolve")() if type(value) is Placeholder else value


def shown(value: Any) -> Any:
    """What a placeholder shows, without a use. Any other value stays as it is."""
    return object.__getattribute__(value, "_shown") if type(value) is Placeholder else value


def unresolved_result(class_name: str) -> Placeholder:
    """For a result that is not plain JSON, of a step whose return annotation cannot be resolved."""
    text = f"the {class_name} of a step whose return annotation cannot be resolved"

    def refuse() -> NoReturn:
        advice = "import its type at run time, as with `lazy from`, or pass `returns=` to its step"
        raise DoNotRetry(f"{text} cannot be used; {advice}")

    return Placeholder(text, refuse)


def _forward(name: str, function: Callable[..., object]) -> None:
    """Python looks operators up on the class, where `object` has a silent default for some."""
    setattr(Placeholder, f"__{name}__", lambda self, *others: function(resolved(self), *others))


def _swapped(function: Callable[[Any, Any], object]) -> Callable[[Any, Any], object]:
    return lambda value, other: function(other, value)


for _function in (bool, str, format, bytes, int, float, hash, len, iter, abs, round):
    _forward(_function.__name__, _function)
for _name in ("eq", "ne", "lt", "le", "gt", "ge", "contains", "getitem", "setitem", "call", "index", "neg"):
    _forward(_name, getattr(operator, _name))
for _name in ("add", "sub", "mul", "truediv", "floordiv", "mod"):
    _forward(_name, getattr(operator, _name))
    _forward(f"r{_name}", _swapped(getattr(operator, _name)))
