"""Stands for the result of a step whose return annotation cannot be resolved, if that result is not plain JSON."""

from typing import NoReturn

from .errors import DoNotRetry

_ADVICE = "import its type at run time, as with `lazy from`, or give its step `returns=`"
#: Python looks these up on the class, and `object` has a silent default for some of them.
_OPERATORS = """
    bool eq ne lt le gt ge hash str format bytes int float index round abs neg pos len iter contains getitem setitem
    call fspath add radd sub rsub mul rmul truediv rtruediv floordiv rfloordiv mod rmod or ror and rand
"""


class Unresolved:
    """It can be passed on and shown with `repr`. Any other use raises, also `isinstance`."""

    __slots__ = ("_name",)

    def __init__(self, class_name: str) -> None:
        self._name = class_name

    def __getattribute__(self, name: str) -> NoReturn:
        _refuse(self)

    def __repr__(self) -> str:
        return f"<{object.__getattribute__(self, '_name')} of a step whose return annotation cannot be resolved>"


def _refuse(result: Unresolved, *_: object, **__: object) -> NoReturn:
    raise DoNotRetry(f"{result!r} cannot be used; {_ADVICE}")


for _operator in _OPERATORS.split():
    setattr(Unresolved, f"__{_operator}__", _refuse)
