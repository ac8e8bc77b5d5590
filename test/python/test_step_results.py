"""A step that has had its effect gives its result to the handler, or stops the task."""

import asyncio
import collections
import contextlib
import copy
import dataclasses
import enum
from collections.abc import Mapping, Sequence
from datetime import date, datetime
from decimal import Decimal
from typing import Annotated, Any, Generic, Literal, NamedTuple, TypedDict, TypeVar
from unittest.mock import AsyncMock, Mock
from zoneinfo import ZoneInfo

import pydantic
import pytest
from marked_values import stored
from pydantic import (
    AfterValidator,
    Base64Bytes,
    BaseModel,
    BeforeValidator,
    Field,
    RootModel,
    create_model,
    model_validator,
)
from support import result, until, until_status

import conclave
from conclave._check.replay import judge
from conclave._history import FIRST_PARTS, STRICT_AFTER
from conclave._values import Mismatch, codec_for
from conclave.testing import FakeContext

T = TypeVar("T")
NOON = datetime(2026, 1, 1, 12, tzinfo=ZoneInfo("Europe/Oslo"))
Plan = enum.Enum("Plan", {"FREE": "free"})


class Customer(BaseModel):
    id: int
    nickname: str = None


class Receipt(BaseModel, frozen=True):
    created: Annotated[datetime, BeforeValidator(lambda value: datetime.fromtimestamp(value, NOON.tzinfo))]


class Rich(BaseModel, extra="allow", use_enum_values=True, defer_build=True):
    tier: Literal["auto"] = "other"
    at: datetime = Field(serialization_alias="when")
    file: Base64Bytes
    raw: bytes
    cents: Annotated[int, AfterValidator(lambda value: value * 100)]
    plan: Plan
    _cache: int = 7


class Tree(BaseModel):
    size: int = Field(0, gt=0)
    children: list["Tree"] = []


class Unwrapped(BaseModel):
    day: date

    @model_validator(mode="before")
    @classmethod
    def unwrap(cls, data):
        return data["data"]


@dataclasses.dataclass(frozen=True, slots=True)
class Import:
    day: date
    errors: list[str] = None


@dataclasses.dataclass
class Parsed:
    day: date

    def __post_init__(self):
        self.day = date.fromisoformat(self.day)


@dataclasses.dataclass
class Box(Generic[T]):
    item: T
    label: str = None


@pydantic.dataclasses.dataclass
class Checked:
    day: date
    note: str = None


class Pair(NamedTuple):
    day: date
    note: str = None


class Page(TypedDict):
    day: date
    first: Customer


ADA = Customer(id=1)


def written(annotation, value):
    return codec_for(annotation, "").recorded(value, "it")


def read(annotation, record):
    return codec_for(annotation, "").load(stored(record), "it", is_step=True)


@pytest.mark.parametrize(
    ("annotation", "value", "place"),
    [
        (Customer, ADA, "it.nickname"),
        (Customer, Customer.model_construct(nickname="no id"), "it"),
        (Receipt, Receipt(created=1), "it.created"),
        (Rich, Rich(at=NOON, file=b"aGk=", raw=b"\xff", cents=2, plan="free", more=[1]), "it.tier"),
        (Tree, Tree(size=1, children=[Tree(size=1), Tree()]), "it.children.*.size"),
        (Unwrapped, Unwrapped(data={"day": date.min}), "it"),
        (Import, Import(date.min), "it.errors"),
        (Import, Import(NOON, []), "it.day"),
        (Import, Import(date.min, ["a", None]), "it.errors.*"),
        (Parsed, Parsed("2026-01-01"), "it"),
        (Box[date], Box(date.min), "it.label"),
        (Checked, Checked(date.min), "it.note"),
        (Pair, Pair(date.min), "it.*"),
        (Page, {"day": date.min, "first": ADA}, "it.first.nickname"),
        (RootModel[list[Customer]], RootModel[list[Customer]]([ADA]), "it.root.*.nickname"),
        (Receipt | Customer | None, ADA, "it.nickname"),
        (Sequence[Customer | None], [None, ADA, ADA], "it.*.nickname"),
        (tuple[Decimal, Customer], (Decimal(1), ADA), "it.*.nickname"),
        (frozenset[Import], frozenset([Import(date.min)]), "it.*.errors"),
        (Mapping[int, Customer], {1: ADA}, "it.*.nickname"),
        (collections.defaultdict[str, list[Customer]], collections.defaultdict(list, a=[ADA]), "it.a.*.nickname"),
    ],
)
def test_an_instance_that_its_class_refuses_is_kept_and_warns(annotation, value, place, warned):
    got = read(annotation, written(annotation, value))
    assert (got, repr(got), copy.deepcopy(got)) == (value, repr(value), value)
    assert getattr(got, "model_fields_set", None) == getattr(value, "model_fields_set", None)
    assert [each.partition(",")[0] for each in warned()] == [f"{place} fails validation"]


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Customer, {"id": "one"}),
        (Receipt, ADA),
        (list[Customer], [ADA, None]),
        (Annotated[list[int], Field(min_length=1)], []),
        (Annotated[str, AfterValidator(Decimal)], "no number"),
        (Annotated[Tree, AfterValidator(lambda tree: tree.children[0])], Tree(size=1)),
    ],
)
def test_what_is_wrong_outside_an_instance_is_a_mismatch(annotation, value):
    with pytest.raises(Mismatch):
        read(annotation, written(annotation, value))


def test_changed_code_validates_the_other_fields():
    record = written(Customer, ADA)
    assert read(create_model("Customer", __base__=Customer, age=(int, 3)), record).age == 3
    assert read(Any, record) == {"id": 1, "nickname": None}
    for fields in ({"age": (int, ...)}, {"id": (int, Field(gt=1))}):
        with pytest.raises(Mismatch):
            read(create_model("Customer", __base__=Customer, **fields), record)


def test_the_mark_counts_only_for_a_step():
    with pytest.raises(Mismatch):
        codec_for(Customer, "").load(written(Customer, ADA), "payload")


def test_an_error_of_the_application_passes():
    class Fraud(KeyError): ...

    def screen(value):
        raise Fraud

    model = create_model("Screened", id=(Annotated[int, AfterValidator(screen)], ...))
    with pytest.raises(Fraud):
        read(model, written(model, model.model_construct(id=1)))


Rated = Annotated[str, AfterValidator(lambda currency: {"EUR": currency}[currency])]


def test_a_replay_gets_the_kept_result_and_a_key_error_stops_the_task(app, serve, fleet):
    seen = []

    @app.workflow()
    async def converting(ctx):
        seen.append(await ctx.step("find", lambda: ADA, returns=Customer))
        await ctx.receive("go")
        try:
            await ctx.step("charge", lambda: "NOK", returns=Rated)
        except Exception:
            seen.append("charged again")

    serve()
    run = fleet.submit(converting)
    until_status(run, "suspended")
    run.send("go")
    assert "has run, but its result: validation raises KeyError" in until_status(run, "failed")["error"]["message"]
    assert seen == [ADA, ADA]


def falling_back(app, rates, **options):
    """A workflow that catches the `KeyError` of its validator. Returns it, and the steps for which it has done so."""
    caught = set()
    rated = Annotated[str, AfterValidator(lambda currency: rates[currency])]

    @app.workflow(**options)
    async def quoting(ctx):
        for step in ("first", "second"):
            try:
                await ctx.step(step, str, "NOK", returns=rated)
            except KeyError:
                caught.add(step)
            if await ctx.receive(f"after {step}") == "end":
                return

    return quoting, caught


def begun_as_by_release_0_9(fleet, handler, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(conclave._recorder, "STRICT_AFTER", "(unused)")
        patch.setattr(conclave._step.Step, "predates_strict_results", True)
        until_status(run := fleet.submit(handler), "suspended")
    return run


def test_a_stored_run_that_has_caught_the_key_error_finishes(app, serve, fleet, monkeypatch):
    handler, caught = falling_back(app, {})
    serve()
    run = begun_as_by_release_0_9(fleet, handler, monkeypatch)
    caught.clear()
    run.send("end")
    result(run)
    assert caught == {"first"}


def test_the_new_steps_of_a_stored_run_are_strict_also_in_a_retry(app, serve, fleet, monkeypatch):
    handler, caught = falling_back(app, {})
    serve()
    run = begun_as_by_release_0_9(fleet, handler, monkeypatch)
    run.send("go")
    assert until_status(run, "failed")["error"]["code"] == "INVALID"
    run.retry()
    until(lambda: run.info().get("diverged"))
    assert caught == {"first"}
    run.cancel(force=True)


@pytest.mark.parametrize("is_stored", [False, True])
def test_a_run_that_was_strict_diverges_when_its_validator_begins_to_raise(app, serve, fleet, monkeypatch, is_stored):
    rates = {"NOK": "NOK"}
    handler, caught = falling_back(app, rates, strict_results=is_stored or None)
    serve()
    run = begun_as_by_release_0_9(fleet, handler, monkeypatch) if is_stored else fleet.submit(handler)
    until_status(run, "suspended")
    rates.clear()
    run.send("end")
    until(lambda: run.info().get("diverged"))
    assert not caught
    run.cancel(force=True)


def test_a_fake_context_does_not_let_the_handler_catch_a_refused_result(app):
    @app.workflow()
    async def catching(ctx):
        with contextlib.suppress(Exception):
            await ctx.step("quote", str, "NOK", returns=Rated)

    with pytest.raises(Mismatch):
        asyncio.run(FakeContext(catching).run())


@pytest.mark.parametrize("value", [False, "yes"])
def test_strict_results_cannot_be_turned_off(app, value):
    with pytest.raises(conclave.ConclaveError) as refusal:
        app.workflow(strict_results=value)
    assert refusal.value.fields[0]["field"] == "strict_results"


def test_the_check_reports_a_validator_that_raises(app):
    @app.workflow()
    async def checked(ctx):
        await ctx.step("charge", str, returns=Rated)

    entry = {"after": 0, "order": 1, "startedAt": 0}
    record = {"name": "charge", "kind": "step", "value": "NOK", "tookMs": 0, "journal": entry}
    parts = [*FIRST_PARTS, {"name": STRICT_AFTER, "kind": "part", "value": 0}]
    assignment = {"id": "A", "attempt": 2, "durable": {"saved": [record, *parts], "messages": [], "open": []}}
    with asyncio.Runner(loop_factory=conclave.new_event_loop) as runner:
        finding = runner.run(judge(checked, assignment, 120))
    assert finding.verdict == "diverges" and "KeyError" in finding.reason


def same(value: T) -> T:
    return value


@pytest.mark.parametrize("function", [same, AsyncMock(name="same", wraps=same), Mock(name="same", wraps=same)])
def test_the_warning_for_a_generic_or_mocked_function_names_it_and_the_remedy(app, function, warned):
    @app.workflow()
    async def untyped(ctx):
        assert await ctx.step("typed", function, date.min, returns=conclave.typed(date)) == date.min
        assert await ctx.step("untyped", function, date.min) == "0001-01-01"

    asyncio.run(FakeContext(untyped).run())
    [line] = warned()
    assert "same" in line and "returns=" in line
