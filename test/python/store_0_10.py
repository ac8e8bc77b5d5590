"""The handlers that continue the work in the Python store of 0.10.0.

The names and the order of steps must match the stored records. What ran before the store was closed gave "made", and
what runs now gives "opened".
"""

import asyncio
from datetime import UTC, datetime
from typing import Literal

from pydantic import BaseModel
from store_0_9 import ERA, YEAR, step

import conclave
from conclave import Context

AT = datetime(2021, 3, 4, tzinfo=UTC)
#: More open waits than the note of a suspended task names.
PARTS = 8

app = conclave.App()


class Declined(Exception):
    pass


class Stamp(BaseModel):
    type: Literal["stamp"] = "stamp"
    at: datetime


async def booking(ctx: Context):
    held = await step(ctx, "hold")
    try:
        await ctx.receive("payment", type="go")
        return [held, await step(ctx, "confirm")]
    except Exception:
        await step(ctx, "release")
        if "returning" in ctx.name:
            await ctx.receive("return", type="return")
        await step(ctx, "refund")
        raise


@app.workflow()
async def plain(ctx: Context):
    return await booking(ctx)


@app.workflow(cleanup=YEAR)
async def lasting(ctx: Context):
    return await booking(ctx)


@app.workflow()
async def parts(ctx: Context):
    async def part(n):
        message = await ctx.receive(f"part {n}", type=f"part-{n}")
        return [message["era"], await step(ctx, f"after {n}")]

    return await asyncio.gather(*map(part, range(PARTS)), ctx.call("booking", plain, name="booking of parts"))


@app.workflow()
async def fetch(ctx: Context):
    return [await step(ctx, "a"), await step(ctx, "b")]


@app.workflow(errors=[Declined])
async def caught(ctx: Context):
    try:
        return await step(ctx, "charge")
    except Declined as error:
        await ctx.receive("go", type="go")
        return [str(error), error.status, await step(ctx, "notify")]


@app.workflow()
async def form(ctx: Context, begun: datetime):
    stamp = await ctx.receive("stamp", Stamp)
    await ctx.receive("go", type="go")
    return [begun == AT, stamp.at == AT]


@app.workflow()
async def chain(ctx: Context, turn: int):
    await step(ctx, f"turn {turn}")
    if turn == 1:
        await ctx.receive("go", type="go")
    return turn if turn == 2 else ctx.continue_as_new(turn + 1)


@app.task(defaults={"priority": 9})
async def resize(ctx: Context):
    return ERA
