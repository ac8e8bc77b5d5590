"""The apps `before` and `after` for `test_check.py`. `test/deployments/strict-histories.test.ts` explains the cases."""

import asyncio
import collections
import contextlib
import json
from typing import Literal

from support import ROOT

import conclave

CASES = json.loads((ROOT / "test/deployments/strict-histories.json").read_text())
before, after = conclave.App(), conclave.App()
#: By the id of the task.
effects = collections.defaultdict(list)


async def run(program, ctx):
    def act(name, fails=False):
        print("effect", name)
        effects[ctx.id].append(name)
        assert not fails

    for each in program:
        match each.split() if isinstance(each, str) else None:
            case None:
                await asyncio.gather(*(run(branch, ctx) for branch in each))
            case ["step" | "once" as kind, name]:
                await ctx.step(name, act, name, at_most_once=kind == "once")
            case ["fail", name]:
                with contextlib.suppress(AssertionError):
                    await ctx.step(name, act, name, True, retries=0)
            case ["sleep", name]:
                await ctx.sleep(name, 0)
            case ["call" | "start" as kind, name]:
                await getattr(ctx, kind)(name, "ts-echo")
            case ["send", name, to]:
                await ctx.send(name, conclave.named("ts-echo", to, or_start=1), "hello")
            case ["save", name]:
                await ctx.save(name, 1)
            case ["wait"]:
                await ctx.receive("go")
            case _:
                raise ValueError(each)


def handler_of(program):
    async def handler(ctx):
        await run(program, ctx)

    return handler


for case in CASES:
    before.workflow(f"strict-{case['name']}")(handler_of(case["before"]))
    after.workflow(f"strict-{case['name']}", changed=case.get("changed", []))(handler_of(case["after"]))

# These two differ in the input that they accept.
lax, picky = conclave.App(), conclave.App()


@lax.workflow("checked")
async def taking_anything(ctx, how):
    await ctx.save("status", "new")
    for page in range(4 if str(how).startswith("large") else 1):
        await ctx.step(f"page-{page}", str, how * (1 + page // 3))
    if how == "timeout":
        await ctx.receive("early", timeout=0)
    await ctx.receive("go")


@picky.workflow("checked", migrate=lambda payload, _: "converted" if payload == 1 else payload)
async def taking_text(ctx, how: str):
    if how == "checkpoint":
        print("effect", ctx.saved["status"])
    if how == "deferred":
        raise conclave.RetryLater(1)
    if how == "hanging":
        await asyncio.Event().wait()
    for page in range(4 if how.startswith("large") else 1):
        assert await ctx.step(f"page-{page}", print, "effect") == how * (1 + page // 3)
    if how == "timeout":
        await ctx.receive("early")
    await ctx.receive("go", int)


webhooks = conclave.App()


@webhooks.workflow()
async def awaits_payment(ctx):
    await ctx.receive("go", dict[str, Literal["paid"]], type="paid")
