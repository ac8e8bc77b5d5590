"""A workflow that runs on the packages of both releases. Each step appends a line to the file in `EFFECTS`."""

import asyncio
import os
from decimal import Decimal

from pydantic import BaseModel

import conclave

app = conclave.App()


class Price(BaseModel):
    amount: Decimal


class Declined(Exception):
    pass


def note(what: str) -> Price:
    with open(os.environ["EFFECTS"], "a") as effects:
        print(what, file=effects)
    return Price(amount=Decimal("1.10"))


def decline(what: str):
    note(what)
    error = Declined("no")
    error.status = 402
    raise error


@app.workflow()
async def order(ctx: conclave.Context, price: Price) -> Price:
    for turn in range(3):
        async with asyncio.TaskGroup() as group:
            charge = group.create_task(ctx.step(f"charge {turn}", note, f"charge {turn}"))
        price = Price(amount=price.amount + charge.result().amount)
        try:
            await ctx.step(f"decline {turn}", decline, f"decline {turn}", retries=0)
        except Declined as error:
            assert error.status == 402
        await ctx.receive(f"go {turn}")
    return price
