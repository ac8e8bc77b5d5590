"""An error while the worker drains uses no try."""

import asyncio

import pytest
from support import PATIENCE, ask_leader, result

import conclave


@pytest.mark.parametrize("kind", ["task", "step"])
def test_an_error_during_the_drain_uses_no_try(app, fleet, cluster, kind):
    begun, closed = asyncio.Event(), asyncio.Event()
    calls = []

    async def write():
        calls.append(len(calls) + 1)
        if len(calls) == 1:
            begun.set()
            await closed.wait()
            raise RuntimeError("the pool is closed")
        return "written"

    async def handler(ctx):
        return await (write() if kind == "task" else ctx.step("write", write, retries=0))

    work = (app.task if kind == "task" else app.workflow)(f"drained-{kind}")(handler)
    run = fleet.submit(work, max_retries=0)

    async def deployment():
        old = conclave.Worker(app, cluster.url, drain=PATIENCE)
        serving = asyncio.create_task(old.serve())
        await begun.wait()
        old.stop()
        while ask_leader(fleet, "agent", id=old.id)["state"] != "draining":
            await asyncio.sleep(0.02)
        closed.set()
        await serving
        new = conclave.Worker(app, cluster.url)
        serving = asyncio.create_task(new.serve())
        while run.info()["status"] not in ("completed", "failed"):
            await asyncio.sleep(0.02)
        new.stop()
        await serving

    with asyncio.Runner(loop_factory=conclave.new_event_loop) as runner:
        runner.run(asyncio.wait_for(deployment(), PATIENCE))
    assert (result(run), calls) == ("written", [1, 2])
