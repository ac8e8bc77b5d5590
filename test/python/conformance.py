"""The task types of `conclave try-agent`."""

import asyncio

import conclave

app = conclave.App()


@app.task()
async def echo(ctx, payload):
    return payload


@app.task()
async def slow(ctx, payload):
    await asyncio.sleep(payload["ms"] / 1000)


@app.task()
async def fail(ctx, payload):
    raise ValueError(payload["message"])


@app.task()
async def tell(ctx, payload):
    for value in payload:
        ctx.write(value)


@app.task()
async def half(ctx):
    ctx.progress(0.5)
    await asyncio.Event().wait()


@app.workflow()
async def flow(ctx):
    first = await ctx.receive("first")
    return [await ctx.step("echo", lambda: first), await ctx.receive("second")]
