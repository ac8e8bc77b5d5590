"""The handlers that continue the work in the Python store of 0.9.0.

The names and the order of steps must match the stored records. What ran before the store was closed gave "made", and
what runs now gives "opened".
"""

import asyncio
from datetime import UTC, datetime, timedelta

import conclave
from conclave import Context

ERA = "opened"
YEAR = timedelta(days=365)
AT = datetime(2020, 1, 2, tzinfo=UTC)

app = conclave.App()
#: Each step that has run: the names of its task and of the step, and then its key.
ran = []
#: By the name of each order, the class of the last cancellation or suspension that it has caught.
caught = {}


def step(ctx, name, function=lambda: ERA, **options):
    def noted():
        ran.append((f"{ctx.name} {name}", conclave.step_key()))
        return function()

    return ctx.step(name, noted, **options)


def steps_of(name):
    return [step.removeprefix(f"{name} ") for step, _ in ran if step.startswith(f"{name} ")]


async def order(ctx: Context):
    charged = await step(ctx, "charge")
    try:
        packed = await step(ctx, "pack")
        await ctx.receive("go", type="go")
        return [charged, packed, await step(ctx, "ship")]
    except asyncio.CancelledError as error:
        caught[ctx.name] = type(error)
        await step(ctx, "release", cancellable=False)
        await step(ctx, "refund", cancellable=False)
        raise


@app.workflow()
async def bare(ctx: Context):
    return await order(ctx)


@app.workflow(cleanup=YEAR)
async def guarded(ctx: Context):
    return await order(ctx)


@app.workflow(cleanup=False)
async def waived(ctx: Context):
    return await order(ctx)


@app.workflow()
async def values(ctx: Context, payload: datetime):
    dated = await step(ctx, "dated", lambda: {ERA: AT}, returns=dict[str, datetime])
    large = await step(ctx, "large", lambda: ERA * 70_000)
    await ctx.receive("go", type="go")
    return [payload == AT, dated == {"made": AT}, large == "made" * 70_000, await ctx.receive("unread", type="unread")]


@app.workflow()
async def parallel(ctx: Context):
    async def branch(n):
        return [await step(ctx, f"{n} a"), await step(ctx, f"{n} b")]

    return await asyncio.gather(branch(0), branch(1))


@app.workflow()
async def tried(ctx: Context):
    return [await step(ctx, "a"), await step(ctx, "b", retries=5, backoff=40)]


@app.workflow()
async def fragile(ctx: Context):
    return [await step(ctx, "a"), await step(ctx, "b", retries=0)]


@app.workflow()
async def sleeper(ctx: Context):
    before = await step(ctx, "before")
    await ctx.sleep("nap", 40)
    return [before, await step(ctx, "after")]


@app.workflow()
async def asker(ctx: Context):
    before = await step(ctx, "before")
    verdict = await ctx.ask("may", "deploy", people=["alice"], timeout=YEAR)
    return [before, verdict.status, await step(ctx, "after")]


@app.task()
async def job(ctx: Context):
    return ERA


@app.workflow()
async def parent(ctx: Context):
    return [await ctx.call("ended", job), await ctx.call("open", bare, name="child"), await step(ctx, "after")]


@app.task()
async def watch(ctx: Context):
    await ctx.save(ERA, [ctx.attempt_token, ctx.saved.get("made", [0])[0]])
    await asyncio.Event().wait()
