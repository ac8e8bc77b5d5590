"""The handlers that continue the workflows in the Python store of 0.6.0.

The names and the order of steps must match the stored records. What ran before the store was closed gave "made", and
what runs now gives "opened".
"""

import asyncio
import math
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Literal
from uuid import UUID, uuid4

from pydantic import BaseModel, Field

import conclave
from conclave import Context

ERA = "opened"
FAR = timedelta(days=60 * 365)
LARGE = "grüß 👋 " * 30_000

app = conclave.App()
#: The key of each step that has run, by the names of its task and of the step.
ran = {}


def step(ctx, name, function=lambda: ERA, **options):
    def noted():
        ran[f"{ctx.name} {name}"] = conclave.step_key()
        return function()

    return ctx.step(name, noted, **options)


@dataclass
class Line:
    item: str
    price: Decimal


class Order(BaseModel):
    era: str
    lines: list[Line]
    at: datetime
    big: int
    pair: tuple[int, set[str]]
    raw: bytes


def order_of(era: str) -> Order:
    return Order(
        era=era,
        lines=[Line("tea 👋", Decimal("1.10"))],
        at=datetime(2020, 1, 2, tzinfo=UTC),
        big=2**70,
        pair=(1, {"a"}),
        raw=b"hi",
    )


class Go(BaseModel):
    type: Literal["go"] = "go"
    id: UUID = Field(default_factory=uuid4)


class Declined(Exception):
    pass


def decline():
    error = Declined(f"declined when {ERA}")
    error.status = 402
    raise error from KeyError("card")


@app.task()
async def echo(ctx: Context, order: Order) -> Order:
    return order


@app.task("declining")
def declining_in_a_thread(ctx: Context):
    decline()


@app.workflow()
async def values(ctx: Context, order: Order) -> tuple[list[Order], list]:
    if order.era == "first":
        return ctx.continue_as_new(order_of(ERA))
    orders = [order, await ctx.step("typed", order_of, ERA), await ctx.call("child", echo, order_of(ERA))]
    orders.append(await step(ctx, "returns", lambda: order_of(ERA), returns=Order))
    rest = [
        await step(ctx, "plain", lambda: (ERA, None)),
        await step(ctx, "large", lambda: ERA + LARGE),
        await ctx.call("typescript", "dated"),
    ]
    await step(ctx, "talk", lambda: ctx.write(ERA))
    await ctx.receive("go", Go)
    ctx.write("end")
    return [*orders, await ctx.receive("unread", Order)], rest


@app.workflow()
async def stable(ctx: Context, payload: Go) -> list[str]:
    """It returns the ids and times of its last replay, and those that it first had."""
    own = [payload.id, ctx.uuid("grüß 👋"), ctx.now(), (await ctx.receive("early", Go)).id]
    own += [
        await ctx.sleep("nap", 0.02),
        ctx.now(),
        await ctx.receive("silence", type=["a", "b"], timeout=0.02),
        ctx.now(),
        await step(ctx, "a"),
        ctx.now(),
    ]
    first = await step(ctx, "note", lambda: " ".join(map(str, own)))
    await ctx.receive("go", Go)
    return [" ".join(map(str, own)), first]


@app.workflow(errors=[Declined])
async def catcher(ctx: Context):
    own, child, actor = await asyncio.gather(
        step(ctx, "charge"),
        ctx.call("child", declining_in_a_thread, max_retries=0),
        ctx.actor("account", "ada").call("actor", "refuse"),
        return_exceptions=True,
    )
    await ctx.receive("go", Go)
    return [
        [[isinstance(each, Declined), str(each), each.status] for each in (own, child.__cause__, actor)],
        isinstance(own.__cause__, KeyError),
        isinstance(child, conclave.ChildFailed),
    ]


@app.workflow()
async def parallel(ctx: Context):
    ends = []

    async def branch(name):
        await step(ctx, name)
        ends.append(name)

    async with asyncio.TaskGroup() as group:
        for each in ["slow", "quick"]:
            group.create_task(branch(each))
    first = await step(ctx, "note", lambda: ends)
    for name, rival in [("decided", lambda: step(ctx, "winner")), ("open", lambda: ctx.receive("go", Go))]:
        timer, other = asyncio.create_task(ctx.sleep(name, FAR)), asyncio.create_task(rival())
        await asyncio.wait([timer, other], return_when=asyncio.FIRST_COMPLETED)
        assert not timer.done()
        timer.cancel()
    return ends == first


@app.workflow()
async def desk(ctx: Context):
    await (await ctx.accept("answered", type="answered")).reply(order_of(ERA))
    await (await ctx.accept("refused", type="refused", timeout=FAR)).reject(Declined(ERA))
    held: conclave.Accepted = await ctx.accept("held", type="held")
    await ctx.receive("go", Go, timeout=FAR)
    await held.reply([held.message["era"], ERA])


@app.workflow()
async def asker(ctx: Context):
    added = await ctx.actor("account", "ada").call("add", "add", 5, returns=int, timeout=FAR)
    return [
        added,
        *await asyncio.gather(
            ctx.request("ask", conclave.named(desk, "desk"), {"type": "held", "era": ERA}), ctx.call("child", "later")
        ),
    ]


@app.workflow()
async def napper(ctx: Context):
    due = ctx.now().replace(microsecond=0) + timedelta(seconds=30)
    due = await step(ctx, "due", lambda: due, returns=datetime)
    await ctx.sleep("nap", due)
    return ctx.now() == due


@app.workflow(step_backoff=60)
async def trier(ctx: Context):
    await step(ctx, "flaky", retries=math.inf)


@app.workflow()
async def killed(ctx: Context):
    return [await step(ctx, "debit"), await step(ctx, "bank")]


@app.workflow(errors=[Declined])
async def failed(ctx: Context):
    return [await step(ctx, "debit"), await step(ctx, "bank")]


@app.workflow(changed=["audit", "metric-*"])
async def changing(ctx: Context):
    """The task "diverged" met faulty code while the store was made, and "stubborn" meets it now."""
    is_faulty = ctx.name == "stubborn"
    charged = await step(ctx, "bill" if is_faulty else "charge")
    await step(ctx, "audit")
    await ctx.receive("go", Go)
    return [charged, await step(ctx, "ship")]


def add_version(version):
    @app.workflow("priced", version=version)
    async def priced(ctx: Context):
        return [version, ctx.start_version, await step(ctx, f"price {version}"), (await ctx.receive("go", Go)).type]


for each in [1, 2]:
    add_version(each)
