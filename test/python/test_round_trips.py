"""Generated models, dataclasses and errors: each comes back equal, or warns. `SEED=n` tries others."""

import dataclasses
import enum
import itertools
import json
import math
import os
import random
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import Annotated, Any, TypedDict
from uuid import UUID

from marked_values import BERLIN, PDF, state_of, stored
from pydantic import AfterValidator, Field, SecretStr, create_model

from conclave._stored_errors import restored_error, stored_error
from conclave._values import codec_for, encode

SEED = int(os.environ.get("SEED", "1"))


class Colour(enum.Enum):
    RED = "red"
    BLUE = 2


SAMPLES = {
    int: [0, -7, 2**70],
    float: [0.5, 3.0, math.inf],
    bool: [True, False],
    str: ["", "red", "12", "2026-01-01", "zażółć 🍵"],
    bytes: [b"text", PDF],
    Decimal: [Decimal("2.50"), Decimal(12)],
    UUID: [UUID(int=7)],
    date: [date(2026, 1, 1)],
    datetime: [datetime(2026, 1, 1, tzinfo=zone) for zone in (None, UTC, BERLIN)],
    timedelta: [timedelta(days=-1, microseconds=5)],
    Colour: list(Colour),
}


class Generator:
    """A type is its annotation with a function that makes its values. `may_lose` says that one has a known loss."""

    def __init__(self, seed):
        self.chance = random.Random(f"{SEED} {seed}")
        self.may_lose = False
        self._names = (f"Type{each}" for each in itertools.count())

    def type(self, depth):
        kinds = [self.scalar, self.scalars, self.container, self.model, self.twins, self.dataclass, self.typed_dict]
        return (
            self.lossy(depth)
            if self.chance.random() < 0.04
            else self.chance.choice(kinds if depth else kinds[:2])(depth)
        )

    def scalar(self, _):
        cls = self.chance.choice(list(SAMPLES))
        return cls, lambda: self.chance.choice(SAMPLES[cls])

    def scalars(self, depth):
        (first, make_first), (second, make_second) = self.scalar(depth), self.scalar(depth)
        return first | second | None, lambda: self.chance.choice([make_first(), make_second(), None])

    def container(self, depth):
        item, make = self.type(depth - 1)
        return self.chance.choice(
            [
                (list[item], lambda: [make() for _ in range(self.chance.randrange(3))]),
                (tuple[int, item], lambda: (1, make())),
                (dict[str, item], lambda: {"b": make(), "a": make()}),
                (dict[date, item], lambda: {date.min: make()}),
            ]
        )

    def _fields(self, depth):
        types = {name: self.type(depth - 1) for name in "abc"[: self.chance.randint(1, 3)]}
        return {name: each[0] for name, each in types.items()}, lambda: {
            name: each[1]() for name, each in types.items()
        }

    def _models(self, depth, count):
        annotations, make = self._fields(depth)
        aliases = {name: self.chance.choice([None, None, name.upper()]) for name in annotations}
        fields = {name: (each, Field(serialization_alias=aliases[name])) for name, each in annotations.items()}
        fields["cents"] = (Annotated[int, AfterValidator(lambda each: each * 100)], self.chance.choice([0, 1]))
        classes = [create_model(next(self._names), **fields) for _ in range(count)]
        return classes, lambda: make() | self.chance.choice([{}, {"cents": 5}])

    def model(self, depth):
        [cls], make = self._models(depth, 1)
        return cls, lambda: cls(**make())

    def twins(self, depth):
        classes, make = self._models(depth, 2)
        return classes[0] | classes[1], lambda: self.chance.choice(classes)(**make())

    def dataclass(self, depth):
        annotations, make = self._fields(depth)
        cls = dataclasses.make_dataclass(next(self._names), annotations.items(), frozen=self.chance.random() < 0.5)
        return cls, lambda: cls(**make())

    def typed_dict(self, depth):
        annotations, make = self._fields(depth)
        cls = TypedDict(next(self._names), annotations)
        return cls, make

    def lossy(self, depth):
        self.may_lose = True
        base = create_model("Base", hidden=(int, Field(0, exclude=True)))
        derived = create_model("Derived", __base__=base, more=(int, 1))
        anything = [each for cls, values in SAMPLES.items() for each in values if each != 3.0]
        return self.chance.choice(
            [
                (base, derived),
                (base, lambda: base(hidden=1)),
                (SecretStr, lambda: SecretStr("sesame")),
                (Any, lambda: self.chance.choice(anything)),
                (dict[int, int], lambda: {2: 0, 1: 0}),
            ]
        )

    def attribute(self, depth):
        if depth > 0 and self.chance.random() < 0.4:
            items = [self.attribute(depth - 1) for _ in range(2)]
            return self.chance.choice([items, tuple(items), {2: items[0], "a": items[1]}])
        if self.chance.random() < 0.05:
            self.may_lose = True
            return range(3)
        return self.scalar(0)[1]()


def test_a_value_comes_back_equal_or_warns(warned):
    outcomes = set()
    for seed in range(150):
        generator = Generator(seed)
        annotation, make = generator.chance.choice([generator.model, generator.twins, generator.dataclass])(3)
        codec = codec_for(annotation, "")
        for write in (codec.recorded, codec.dump_checked):
            value = make()
            before = state_of(value)
            got = codec.load(stored(write(value, "it")), "it")
            is_equal, warnings = state_of(got) == before, warned()
            assert is_equal != bool(warnings) and (is_equal or generator.may_lose), (seed, warnings, value, got)
            assert state_of(value) == before
            outcomes.add(is_equal)
    assert outcomes == {True, False}


def test_an_error_comes_back_equal_or_warns(warned):
    outcomes = set()
    for seed in range(300):
        generator = Generator(seed)
        cls = type("Failure", (generator.chance.choice([Exception, KeyError, ValueError, OSError]),), {})
        error = cls(generator.attribute(1))
        vars(error).update({name: generator.attribute(2) for name in ("amount", "name", "errors")})
        got = restored_error(json.loads(encode(stored_error(error))), [cls])
        assert isinstance(got, cls) and str(got) == str(error)
        states = [state_of([each.args, sorted(vars(each).items())]) for each in (got, error)]
        is_equal = states[0] == states[1]
        assert is_equal != bool(warned()) and (is_equal or generator.may_lose), (seed, states)
        outcomes.add(is_equal)
    assert outcomes == {True, False}
