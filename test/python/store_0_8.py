"""The handlers that continue the work in the Python store of 0.8.0.

The names and the order of steps must match the stored records. What ran before the store was closed gave "made", and
what runs now gives "opened".
"""

import asyncio
from typing import Any

from pydantic import BaseModel

import conclave
from conclave import Context

ERA = "opened"
PANEL = {"panel": ["dns"], "choices": ["made", "opened"], "timeout": 365 * 86_400}

app = conclave.App()


class Customer(BaseModel):
    era: str
    nickname: str = None


class Refused(Exception):
    pass


def invalid_customer() -> Customer:
    return Customer.model_construct(era=ERA, nickname=5)


def refuse() -> None:
    error = Refused("no")
    error.raw = b"\xff" + ERA.encode()
    raise error


@app.workflow(errors=[Refused], strict_results=True)
async def incident(ctx: Context) -> list[Any]:
    customer = await ctx.step("customer", invalid_customer, returns=conclave.typed(Customer))
    try:
        await ctx.step("refuse", refuse)
    except Refused as error:
        raw = error.raw.hex()
    first = await ctx.ask("first", "verdict", "now", **PANEL)
    second = await ctx.ask("second", "verdict", "later", **PANEL)
    return [customer.era, customer.nickname, raw, first.choice, first.ballots[0].seat, second.choice]


@app.task()
async def watch(ctx: Context) -> None:
    """Saves the token of this attempt beside that of the one which ran in 0.8.0."""
    await ctx.save(ERA, [ctx.attempt_token, ctx.saved["made"][0]])
    await asyncio.Event().wait()


@app.task()
def fragile(ctx: Context) -> str:
    return ERA


@app.vote()
def vote(proposal: conclave.Proposal) -> conclave.Choice:
    return conclave.Choice(ERA, proposal.seat)
