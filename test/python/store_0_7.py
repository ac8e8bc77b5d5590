"""The handlers that continue the workflows in the Python store of 0.7.0.

The names and the order of steps must match the stored records. What ran before the store was closed gave "made", and
what runs now gives "opened".
"""

import asyncio
import contextvars
from datetime import date, datetime, timedelta
from decimal import Decimal
from zoneinfo import ZoneInfo

from pydantic import BaseModel, Field, SecretStr, field_validator

import conclave
from conclave import Context

ERA = "opened"

tenant = contextvars.ContextVar("tenant", default=None)
#: Each step that has run: the names of its task and of the step, and then its key and its tenant.
ran = []


def step(ctx, name, function=lambda: ERA, *, who=None, **options):
    def noted():
        ran.append((f"{who or ctx.name} {name}", [conclave.step_key(), tenant.get()]))
        return function()

    return ctx.step(name, noted, **options)


def as_tenant(work: conclave.Work):
    token = tenant.set(work.carried.get("tenant"))
    try:
        yield
    finally:
        tenant.reset(token)


app = conclave.App(around=[as_tenant])


class Approved(BaseModel):
    by: str


class Rejected(BaseModel):
    by: str


class Marked(BaseModel):
    """A field for each kind of mark."""

    verdict: Approved | Rejected
    unset: int = 0
    aliased: str = Field(serialization_alias="other")
    at: datetime
    raw: bytes
    cents: int
    secret: SecretStr

    @field_validator("cents")
    @classmethod
    def from_euros(cls, value):
        return value * 100


def marked(by: str, length: int = 1) -> Marked:
    return Marked(
        verdict=Rejected(by=by),
        aliased="a" * length,
        at=datetime(2020, 1, 2, tzinfo=ZoneInfo("Europe/Berlin")),
        raw=b"\xff",
        cents=5,
        secret="word",
    )


def shown(value: Marked):
    try:
        is_mask_used = value.secret.get_secret_value() != "word"
    except conclave.DoNotRetry:
        is_mask_used = False
    return [
        repr(value.verdict),
        "unset" in value.model_fields_set,
        len(value.aliased),
        str(value.at.tzinfo),
        value.raw.hex(),
        value.cents,
        is_mask_used,
    ]


@app.task()
async def echo(ctx: Context, value: Marked) -> Marked:
    return value


@app.workflow()
async def marks(ctx: Context, payload: Marked):
    values = [
        payload,
        await ctx.step("small", marked, ERA),
        await ctx.step("large", marked, ERA, 300_000),
        await ctx.call("child", echo, marked(ERA)),
    ]
    question = await ctx.accept("question", Marked)
    await question.reply(marked(ERA))
    await ctx.receive("go", type="go")
    return [shown(each) for each in [*values, question.message, await ctx.receive("unread", Marked)]]


class Declined(Exception):
    pass


class Response:
    status_code, headers = 402, {"Retry-After": "3"}


def decline():
    error = Declined(f"declined when {ERA}")
    error.amounts, error.response = {"due": (Decimal("1.10"), date(2020, 1, 2))}, Response()
    raise error


@app.workflow(errors=[Declined])
async def catcher(ctx: Context):
    order = [await each for each in asyncio.as_completed([step(ctx, name, lambda name=name: name) for name in "abcd"])]
    first = await step(ctx, "note", lambda: order)
    try:
        await step(ctx, "charge", decline)
    except Declined as error:
        await ctx.receive("go", type="go")
        return [
            order == first,
            error.amounts == {"due": (Decimal("1.10"), date(2020, 1, 2))},
            error.response.status_code,
            error.response.headers["retry-after"],
        ]


@app.workflow(cleanup=timedelta(days=365))
async def booking(ctx: Context):
    await step(ctx, "book")
    try:
        await ctx.receive("go", type="go")
    except asyncio.CancelledError:
        await step(ctx, "refund", cancellable=False)
        await ctx.receive("refunded", type="refunded")
        await step(ctx, "release")
        raise


async def tell(ctx: Context, failed: conclave.FailedTask):
    await step(ctx, "mark", who=failed.name)
    await step(
        ctx, f"tell {failed.type} {failed.payload} {type(failed.error).__name__} {failed.error}", who=failed.name
    )


@app.workflow(errors=[Declined], on_failure=tell)
async def fragile(ctx: Context, payload: int):
    decline()


@app.workflow()
async def wire(ctx: Context):
    try:
        return [await step(ctx, "done", at_most_once=True), await step(ctx, "wire", at_most_once=True)]
    except conclave.Interrupted as error:
        return f"{error.step} was cut off"


@app.task()
def importer(ctx: Context):
    if "row" not in ctx.saved:
        ctx.save_blocking("row", [7, ERA])
    return [ERA, ctx.saved["row"]]


@app.workflow()
async def leaf(ctx: Context):
    return await step(ctx, "pay")


@app.workflow()
async def causes(ctx: Context):
    for half in ["early", "late"]:
        await ctx.start(f"{half} start", leaf, name=half)
        await ctx.actor("account", "ada").send(f"{half} call", "add", 1)
        await ctx.save("half", half)
        if half == "early":
            await ctx.receive("go", type="go")
    await ctx.send("send", conclave.named("price", "price"), {"type": "go"})


@app.workflow(version=3, migrate=lambda euros, version: euros * 100 if version == 2 else euros)
async def price(ctx: Context, amount: int):
    await ctx.receive("go", type="go")
    return amount


@app.task()
async def ticked(ctx: Context, payload: Marked):
    return [ctx.tick.schedule, ctx.tick.is_manual, shown(payload)]
