"""Only mypy reads this file."""

from typing import Any, assert_type

import conclave
from conclave import typed
from conclave.context import StepOptions
from conclave.testing import FakeContext


def text(number: int) -> str:
    return str(number)


async def handler(ctx: conclave.Context, form: object, options: StepOptions) -> None:
    assert_type(await ctx.step("a", text, 1), str)
    assert_type(await ctx.step("a", text, 1, returns=typed(int), retries=0), int)
    assert_type(await ctx.step("a", lambda: [], returns=typed(list[int] | None)), list[int] | None)
    assert_type(await ctx.step("a", text, 1, returns=form), str)
    assert_type(await ctx.step("a", text, 1, **options), str)
    assert_type(await ctx.step("a", text, 1, returns=typed(int | bytes)), int | bytes)
    assert_type(await ctx.step("a", text, 1, returns=typed(list[int])), list[int])
    await ctx.step("a", text, "1", returns=typed(int))  # type: ignore[arg-type]
    assert_type(await ctx.request("a", "id", 1), Any)
    assert_type(await ctx.request("a", "id", 1, returns=typed(int | str)), int | str)
    assert_type(await ctx.actor("a", "b").call("a", "get", returns=typed(int)), int)


async def client(run: conclave.Run[None], blocking: conclave.blocking.Run[None]) -> None:
    assert_type(await run.request(1, returns=typed(int)), int)
    assert_type(blocking.request(1, returns=typed(int)), int)
    assert_type(blocking.saved("a", returns=typed(int)), int | None)
    reply, saved = blocking.request(1), await run.saved("a")
    print(reply["a"], saved["a"], blocking.saved("a")["a"])


async def without_typed(ctx: conclave.Context, actor: conclave.blocking.Actor, form: object) -> None:
    assert_type(await ctx.step("a", text, 1, returns=int), str)
    assert_type(await ctx.request("a", "id", 1, returns=int), Any)
    assert_type(actor.call("get", returns=form), Any)
    assert_type(actor.state(returns=int | None), Any)


@conclave.App().task()
def count(ctx: conclave.Context, number: int) -> str:
    return str(number)


async def payloads(fleet: conclave.Fleet, ctx: conclave.Context) -> None:
    assert_type(await fleet.submit(count, 1), conclave.Run[str])
    await fleet.submit(count, "1")  # type: ignore[misc]
    await ctx.call("a", count, "1")  # type: ignore[misc]
    await FakeContext(count).run("1")  # type: ignore[arg-type]


def decision_in(vote: conclave.Vote) -> str:
    return vote if isinstance(vote, str) else vote[0]


@conclave.App().vote()
async def chooses(proposal: conclave.Proposal) -> conclave.Vote | conclave.Choice:
    return conclave.Choice("a")


def by_tenant(tenant: str) -> conclave.TaskOptions:
    return {"group": f"tenant:{tenant}"}


conclave.App().task(defaults={"max_retries": 0, "backoff": {"first": 2}})
conclave.App().task(defaults=lambda order: {"priority": order.priority})
conclave.App().workflow(defaults=by_tenant)
conclave.App().task(defaults={"maxRetries": 0})  # type: ignore[arg-type]


def length_of(text: str) -> int:
    return len(text)


def undoes_text(undo: conclave.Undo[str]) -> None:
    assert_type(undo.result, str | None)


async def undos(ctx: conclave.Context) -> None:
    assert_type(await ctx.step("a", length_of, "a", undo=lambda undo: print(undo.key)), int)
    assert_type(await ctx.step("g", str.upper, "g", undo=undoes_text), str)
    assert_type(await ctx.step("b", length_of, "b", undo=False, commits=True), int)
    assert_type(await ctx.call("c", count, 1, undo=undoes_text), str)
    assert_type(await ctx.start("d", count, 1, undo=undoes_text), str)
    await ctx.request("e", "ID", 1, returns=conclave.typed(str), undo=undoes_text)
    await ctx.send("f", "ID", 1, undo=True)  # type: ignore[arg-type]
