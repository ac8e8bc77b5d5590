"""Stored values and errors, and definitions. These need no fleet."""

import errno
import functools
import json
import math
import random
import subprocess
from enum import StrEnum
from typing import Annotated, Any, Literal

import pytest
from pydantic import BaseModel, Field, ValidationError

import conclave
from conclave._annotations import annotation_of
from conclave._stored_errors import restored_error, stored_error
from conclave._values import codec_for, encode, plain


def test_the_stored_form_is_what_javascript_gives_back():
    chance = random.Random(1)
    scalars = [0, -0.0, 1.0, 0.1, 1e20, 1e21, 1e-7, 2**53 - 1, 2**53, -(2**70), math.nan, math.inf, True, None, "é\0🍵"]
    keys = ["b", "a", "10", "9", "0", "01", "-1", "4294967294", "4294967295", "__proto__", "²"]

    def value(depth):
        if depth == 0:
            return chance.choice(scalars)
        return {key: [value(depth - 1)] for key in chance.sample(keys, 4)}

    stored = plain.dump([value(2) for _ in range(100)], "value")
    script = "process.stdout.write(JSON.stringify(JSON.parse(fs.readFileSync(0, 'utf8'))))"
    returned = subprocess.run(["node", "-e", script], input=encode(stored), capture_output=True, check=True).stdout
    assert repr(json.loads(returned)) == repr(stored)


@pytest.mark.parametrize("value", [2**70, 1.0, 1e20, math.inf, b"text", (1, "a"), {1: 2.5}])
def test_a_typed_value_comes_back_whole(value):
    codec = codec_for({tuple: tuple[int, str], dict: dict[int, float]}.get(type(value), type(value)), "value")
    assert repr(codec.load(codec.dump(value, "value"), "value")) == repr(value)


class Colour(StrEnum):
    RED = "red"
    BLUE = "blue"


class Paid(BaseModel):
    type: Literal["paid", "settled"]


class Painted(BaseModel):
    kind: Colour = Field(alias="type")


class Untyped(BaseModel):
    type: str


@pytest.mark.parametrize(
    ("schema", "types"),
    [
        (Paid, ["paid", "settled"]),
        (Annotated[Paid | Painted, "either"], ["paid", "settled", "red", "blue"]),
        (Paid | Untyped, None),
        (str, None),
        (Any, None),
    ],
)
def test_message_types_come_from_the_field(schema, types):
    assert codec_for(schema, "schema").message_types == types


class HttpError(Exception):
    def __init__(self, response):
        self.response, self.status, self.name = response, 503, "gateway"

    def __str__(self):
        return f"{type(self.response).__name__} said {self.status}"


def again(error, listed=()):
    return restored_error(json.loads(encode(stored_error(error))), listed)


def test_errors_keep_their_class_text_and_plain_attributes():
    class Local(LookupError): ...

    for error in [KeyError("k"), FileNotFoundError(errno.ENOENT, "gone", "a.txt"), HttpError(object()), Exception()]:
        assert isinstance(again(error), type(error)) and str(again(error)) == str(error)
    assert again(FileNotFoundError(errno.ENOENT, "gone")).errno == errno.ENOENT
    assert vars(again(HttpError(object()))) == {"status": 503, "name": "gateway"}
    assert (type(again(Local("x"))), type(again(Local("x"), [Local]))) == (LookupError, Local)
    group = again(ExceptionGroup("both", [KeyError("k"), ValueError(1)]))
    assert repr(group.exceptions) == "(KeyError('k'), ValueError(1))"
    with pytest.raises(ValidationError) as refusal:
        Paid.model_validate({})
    assert isinstance(again(refusal.value), ValueError) and str(again(refusal.value)) == str(refusal.value)


def test_the_type_of_a_result_is_found_through_wrappers():
    def text(unknown: "Missing") -> "list[Paid]": ...  # noqa: F821

    class Tool:
        async def __call__(self) -> int: ...

    functions = [text, functools.partial(text, 1), functools.cache(text), Tool(), Paid, print, lambda: 1]
    assert [annotation_of(each, "return") for each in functions] == [*[list[Paid]] * 3, int, Paid, Any, Any]


def test_only_the_needed_annotation_is_evaluated(app):
    def handler(ctx: Missing, paid: Paid) -> list[Paid]: ...  # noqa: F821
    def unknown() -> list[Missing]: ...  # noqa: F821

    assert app.task()(handler).payload is codec_for(Paid, "payload")
    with pytest.raises(conclave.ConclaveError, match="cannot be resolved"):
        annotation_of(unknown, "return")


def test_a_bad_definition_is_refused_with_advice():
    async def fine(ctx): ...
    async def two(ctx, a, b): ...
    async def opaque(ctx, payload: subprocess.Popen): ...
    def blocking(ctx): ...

    app = conclave.App()
    app.task()(fine)
    for define, text in [
        (lambda: app.task(fine), "with its parentheses"),
        (lambda: app.task()(fine), "already has a handler of version 1"),
        (lambda: app.task()(two), "at most one payload"),
        (lambda: app.task()(opaque), "the payload of opaque has the type"),
        (lambda: app.workflow()(blocking), "must be an async def"),
        (lambda: app.workflow(changed="audit"), "changed must be a list"),
        (lambda: app.workflow(step_retries=-1), "step_retries must be"),
    ]:
        with pytest.raises(conclave.ConclaveError, match=text):
            define()
