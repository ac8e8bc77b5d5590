"""Lets `returns` give a result its static type, on request: a checker refuses the casts that this makes redundant."""

from typing import TYPE_CHECKING, Generic, TypeVar, cast

if TYPE_CHECKING:
    # Type checkers bring their own stubs of this module, so the installed version may lack the name.
    from typing_extensions import TypeForm

Returned = TypeVar("Returned")


class Typed(Generic[Returned]):
    """What a type checker takes the result of `typed` for. It has no instances."""


def typed(annotation: "TypeForm[Returned]", /) -> Typed[Returned]:
    """With `returns=typed(Order)`, the result's static type is `Order`. At run time, this returns its argument."""
    return cast("Typed[Returned]", annotation)
