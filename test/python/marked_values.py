"""Models whose JSON alone comes back as another value."""

import dataclasses
from datetime import datetime
from zoneinfo import ZoneInfo

from pydantic import BaseModel, Field, SecretStr, field_validator

from conclave._marked import from_text
from conclave._values import text_of

BERLIN = ZoneInfo("Europe/Berlin")
PDF = b"%PDF \xe2\xe3\xcf\xd3"


class Approved(BaseModel):
    id: int


class Rejected(BaseModel):
    id: int


class Patch(BaseModel):
    name: str | None = None
    email: str | None = None


class Login(BaseModel):
    password: SecretStr


class Invoice(BaseModel):
    discount: int = Field(0, serialization_alias="discountCents")


class Charge(BaseModel):
    amount: int

    @field_validator("amount")
    @classmethod
    def in_cents(cls, value):
        return value * 100


class Loan(BaseModel):
    verdict: Approved | Rejected
    patch: Patch
    invoice: Invoice
    charge: Charge
    due: datetime
    contract: bytes


def loan(pages=1) -> Loan:
    return Loan(
        verdict=Rejected(id=1),
        patch=Patch(name="Ada"),
        invoice=Invoice(discount=50),
        charge=Charge(amount=5),
        due=datetime(2026, 3, 28, 9, tzinfo=BERLIN),
        contract=PDF * pages,
    )


def stored(value):
    return from_text(text_of(value))


def state_of(value):
    """Tells apart what `==` takes for equal, such as an offset and a zone, or a set and an unset field."""
    if isinstance(value, BaseModel):
        return type(value), state_of(dict(value)), set(value.model_fields_set)
    if dataclasses.is_dataclass(value):
        return type(value), [state_of(getattr(value, each.name)) for each in dataclasses.fields(value)]
    if isinstance(value, dict):
        return type(value), [(state_of(key), state_of(each)) for key, each in value.items()]
    if isinstance(value, list | tuple):
        return type(value), [state_of(each) for each in value]
    if isinstance(value, datetime):
        return value.isoformat(), getattr(value.tzinfo, "key", None)
    return type(value), value if value == value else "NaN"
