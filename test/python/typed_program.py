"""Only mypy reads this file."""

from typing import Any, assert_type

import conclave
from conclave.context import StepOptions


def text(number: int) -> str:
    return str(number)


async def handler(ctx: conclave.Context, form: object, options: StepOptions) -> None:
    assert_type(await ctx.step("a", text, 1), str)
    assert_type(await ctx.step("a", text, 1, returns=int, retries=0), int)
    assert_type(await ctx.step("a", lambda: [], returns=list[int] | None), list[int] | None)
    assert_type(await ctx.step("a", text, 1, returns=form), str)
    await ctx.step("a", text, 1, **options)
    assert_type(await ctx.step("a", text, 1, returns=int | bytes), int | bytes)
    assert_type(await ctx.step("a", text, 1, returns=list[int]), list[int])
    await ctx.step("a", text, "1", returns=int)  # type: ignore[arg-type]
    assert_type(await ctx.request("a", "id", 1), Any)
    assert_type(await ctx.request("a", "id", 1, returns=int | str), int | str)
    assert_type(await ctx.actor("a", "b").call("a", "get", returns=int), int)


async def client(run: conclave.Run[None], blocking: conclave.blocking.Run[None]) -> None:
    assert_type(await run.request(1, returns=int), int)
    assert_type(blocking.request(1, returns=int), int)
    assert_type(blocking.saved("a", returns=int), int | Any)
    reply, saved = blocking.request(1), await run.saved("a")
    print(reply["a"], saved["a"], blocking.saved("a")["a"])
