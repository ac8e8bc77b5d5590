"""Lets `returns` give a result its static type, on request: a checker refuses the casts that this makes redundant."""

from typing import TypeForm, cast


class Typed[Returned]:
    """What a type checker takes the result of `typed` for. It has no instances."""


def typed[Returned](annotation: TypeForm[Returned], /) -> Typed[Returned]:
    """Gives a result its static type, as in `returns=typed(Order)`. At run time, this returns its argument."""
    return cast("Typed[Returned]", annotation)
