"""A value comes back as its annotation says, or a warning names what it loses. These need no fleet."""

import asyncio
import dataclasses
import json
from datetime import date, datetime, timedelta
from decimal import Decimal
from typing import Annotated, Any, Generic, NamedTuple, NotRequired, TypedDict, TypeVar
from uuid import UUID

import numpy
import pytest
import typing_extensions
from marked_values import BERLIN, PDF, Approved, Charge, Invoice, Loan, Login, Patch, Rejected, loan, state_of, stored
from pydantic import (
    AfterValidator,
    AliasPath,
    Base64Bytes,
    BaseModel,
    ConfigDict,
    Field,
    RootModel,
    SecretBytes,
    SecretStr,
    field_serializer,
    model_validator,
)

import conclave
from conclave._marked import Marked, json_of
from conclave._values import codec_for, plain, with_json
from conclave.testing import FakeContext

T = TypeVar("T")
Verdict = Approved | Rejected
NO = Rejected(id=1)


class Row(TypedDict):
    at: date
    rows: NotRequired[list["Row"]]


class Page(TypedDict, Generic[T], total=False):
    items: list[T]


class Counts(TypedDict):
    total: numpy.int64


class Extended(typing_extensions.TypedDict):
    total: numpy.int64
    verdict: Verdict


class Inner(TypedDict):
    verdict: Verdict


@dataclasses.dataclass(frozen=True, slots=True)
class Outer(Generic[T]):
    inner: Inner
    other: T


@dataclasses.dataclass
class Prefixed:
    name: str

    def __post_init__(self):
        self.name = f"dear {self.name}"


class Pair(NamedTuple):
    at: datetime
    verdict: Verdict


class Checked(BaseModel):
    model_config = ConfigDict(strict=True, frozen=True)
    verdict: Verdict
    on: date

    @model_validator(mode="after")
    def is_rejected(self):
        assert isinstance(self.verdict, Rejected)
        return self


class Aliased(BaseModel):
    city: str = Field(validation_alias=AliasPath("places", 1, "city"))
    a: int = Field(serialization_alias="b")
    b: int = Field(serialization_alias="a")


class Files(BaseModel, extra="allow"):
    encoded: Base64Bytes
    raw: bytes


class Revealed(Login):
    @field_serializer("password")
    def reveal(self, password):
        return password.get_secret_value()


class Prices(BaseModel):
    cents: list[Annotated[int, AfterValidator(lambda each: each * 100)]]


class Appealed(Rejected):
    court: str


class Hidden(BaseModel):
    note: str = Field("", exclude=True)
    anything: Any = None


def again(annotation, value, reader=None):
    return codec_for(reader or annotation, "").load(stored(codec_for(annotation, "").recorded(value, "it")), "it")


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Verdict, NO),
        (Loan, loan()),
        (list[Approved] | list[Rejected] | None, [NO]),
        (dict[int, Verdict], {1: NO, 2: Approved(id=2)}),
        (list[str | UUID | date | Decimal], [UUID(int=1), date.min, Decimal("1.50")]),
        (list[int | float | str], [1, 1.5, 2**70, "1"]),
        (RootModel[list[Verdict]], RootModel[list[Verdict]]([NO])),
        (Checked, Checked(verdict=NO, on=date.min)),
        (Aliased, Aliased(places=[{}, {"city": "Oslo"}], a=1, b=2)),
        (Pair, Pair(datetime(2026, 10, 25, 2, 30, fold=1, tzinfo=BERLIN), NO)),
        (datetime, datetime(2026, 3, 29, 2, 30, tzinfo=BERLIN)),
        (list[str | bytes], [PDF, b"text", "text"]),
        (set[bytes], {PDF}),
        (Files, Files(encoded=b"/w==", raw=PDF, more=PDF)),
        (Revealed, Revealed(password="sesame")),
        (Prices, Prices(cents=[1, 2])),
        (Prefixed, Prefixed("Ada")),
        (list[Row], [{"at": date.min, "rows": [{"at": date.max}]}]),
        (list[Page[Verdict]], [{"items": [NO]}, {}]),
        (tuple[numpy.int64, numpy.float32 | None, numpy.bool_], (numpy.int64(3), numpy.float32(0.1), numpy.True_)),
        (Counts, {"total": numpy.int64(3)}),
        (Extended, {"total": numpy.int64(3), "verdict": NO}),
    ],
)
def test_a_value_comes_back_whole_also_from_a_sender_without_its_type(annotation, value, warned):
    assert state_of(again(annotation, value)) == state_of(value)
    sent = stored(plain.dump_checked(value, "message"))
    assert state_of(codec_for(annotation, "").load(sent, "message")) == state_of(value)
    assert warned() == []


def test_the_json_and_its_coercion_do_not_depend_on_marks(warned):
    for value in (NO, Patch(name="Ada"), Invoice(discount=5), Charge(amount=5)):
        assert json_of(plain.dump_checked(value, "it")) == json.loads(value.model_dump_json(by_alias=True))
    assert codec_for(list[Approved], "").recorded([Approved(id=1)], "it") == [{"id": 1}]
    assert again(Charge, {"amount": "5"}).amount == 500
    assert again(Loan, dict(loan())).charge.amount == 500
    assert again(Annotated[int, AfterValidator(lambda each: each * 100)], 5) == 500
    scalars = {numpy.str_("n"): [numpy.int64(3), numpy.float32(0.5), numpy.float64(1.5), numpy.False_]}
    assert repr(again(Any, scalars)) == "{'n': [3, 0.5, 1.5, False]}"
    assert (again(int, numpy.int64(3)), again(float, numpy.float64(1e20))) == (3, 1e20)
    assert warned() == []
    assert again(Approved, Approved.model_construct(id="7")).id == 7


def test_the_arguments_of_a_generic_dataclass_count():
    value = Outer({"verdict": NO}, [NO, 1.0])
    assert state_of(again(Outer[list[Verdict | int | float]], value)) == state_of(value)


def test_a_time_keeps_the_rules_of_its_zone():
    later = again(datetime, datetime(2026, 3, 28, 9, tzinfo=BERLIN)) + timedelta(days=1)
    assert later.isoformat() == "2026-03-29T09:00:00+02:00"


def test_a_mark_that_does_not_fit_is_ignored():
    class Euros(BaseModel):
        amount: Annotated[float, AfterValidator(lambda cents: cents / 100)]

    assert again(Verdict, NO, Approved | Patch) == Approved(id=1)
    assert again(Charge, Charge(amount=5), Euros).amount == 5
    assert again(datetime, datetime(2026, 1, 1, tzinfo=BERLIN), str) == "2026-01-01T00:00:00+01:00"
    for marks in ("", "{", '{"parts":7}', '{"binary":true}', '{"classes":["os:system"],"later":1}'):
        assert codec_for(Verdict, "").load(Marked({"id": 1}, marks), "it") == Approved(id=1)
    with pytest.raises(conclave.ConclaveError, match=r"it\.id: Input should be"):
        again(Verdict, Rejected.model_construct(id="many"), Rejected)


def test_converted_json_keeps_the_marks_of_its_unchanged_parts():
    codec = codec_for(Loan, "")
    sent = codec.dump_checked(loan(), "payload")
    got = codec.load(with_json(sent, sent.json | {"patch": {"name": "Ada", "email": "new"}}), "payload")
    assert state_of(got) == state_of(loan().model_copy(update={"patch": Patch(name="Ada", email="new")}))


@pytest.mark.parametrize(
    ("annotation", "value", "warning"),
    [
        (list[Verdict], [Appealed(id=1, court="high")] * 3, "it.* is Appealed, and comes back as Rejected"),
        (Any, {"due": date.min}, "it.due is date, and comes back as str"),
        (Any, NO, "it is Rejected, and comes back as dict"),
        (Any, {1: "a"}, "a key of it is int, and comes back as str"),
        (Any, [2**70], "it.* is int, and comes back as str"),
        (Hidden, Hidden(note="private"), "it.note comes back with another value"),
        (Hidden, Hidden(anything=(1,)), "it.anything is tuple, and comes back as list"),
        (Row, {"at": date.min, "more": 1}, "it.more does not come back"),
        (dict[int, str], {2: "first", 1: "second"}, "it comes back with its numeric keys first"),
        (Login, Login(password="private"), "it.password is a secret"),
    ],
)
def test_a_loss_warns_once_with_its_field(annotation, value, warning, warned):
    for _ in range(2):
        again(annotation, value)
    [line] = warned()
    assert line.startswith(warning) and "private" not in line


def test_the_reader_of_a_message_warns_of_what_its_annotation_loses(warned):
    sent = plain.dump_checked(Appealed(id=1, court="high"), "message")
    assert (codec_for(Verdict, "").load(sent, "message"), plain.load(sent, "message")) == (NO, sent.json)
    assert [each.partition(";")[0] for each in warned()] == [
        "message was sent as Appealed, and arrives as Rejected",
        "message was sent as Appealed, and arrives as dict",
    ]


@pytest.mark.parametrize("secret", [SecretStr("sesame"), SecretBytes(b"sesame")])
def test_a_masked_secret_cannot_be_read_however_often_it_is_passed_on(secret):
    got = again(type(secret), again(type(secret), secret))
    assert isinstance(got, type(secret)) and "*" in repr(got) and secret is not got
    with pytest.raises(conclave.DoNotRetry, match="the secret it was masked"):
        got.get_secret_value()
    assert again(Login, {"password": "sesame"}).password.get_secret_value() == "sesame"


def test_an_iterator_is_never_stored_in_part():
    with pytest.raises(conclave.ConclaveError, match="make it a list"):
        again(Any, iter([1, numpy.int64(2), 3]))


def test_the_fake_passes_values_as_a_fleet_does(app):
    @app.workflow()
    async def relay(ctx, given: Loan) -> list[Loan]:
        child = await ctx.call("child", conclave.TaskType("child", result=Loan))
        return [given, child, await ctx.step("step", loan), await ctx.receive("message", Loan)]

    fake = FakeContext(relay, results={"child": loan()}, messages=[loan()])
    assert state_of(asyncio.run(fake.run(loan()))) == state_of([loan()] * 4)
