"""A worker that is alive but broken. These are the Python rows of `test/simulation/placement/broken-agents.test.ts`."""

import asyncio

import pytest
from support import result, until_status

import conclave


def app_with(name, kind, fault, wasted):
    app = conclave.App()

    async def work():
        if fault is None:
            return "done"
        wasted.append(fault)
        if fault == "hangs":
            await asyncio.Event().wait()
        raise OSError("no device")

    @(app.task if kind == "task" else app.workflow)(name)
    async def job(ctx):
        if kind == "task":
            return await work()
        # A pause of more than a second ends the attempt.
        return await ctx.step("work", work, retries=1, backoff=3, timeout=0.1 if fault == "hangs" else None)

    @app.task(f"{name}.other")
    async def other(ctx):
        if fault == "throws":
            raise OSError("no device")

    return app


@pytest.mark.parametrize("kind", ["task", "step"])
@pytest.mark.parametrize("fault", ["throws", "hangs", "fails-one-type"])
def test_the_only_retry_goes_to_the_sound_worker(cluster, fleet, kind, fault):
    name, wasted = f"{kind}-{fault}", []
    bad, good = f"{name}-bad", f"{name}-good"
    with (
        cluster.worker(app_with(name, kind, fault, wasted), id=bad, slots=40),
        cluster.worker(app_with(name, kind, None, wasted), id=good, slots=40),
    ):
        for agent in (bad, good):
            run = fleet.submit(f"{name}.other", agent=agent, max_retries=0)
            until_status(run, "failed" if (agent, fault) == (bad, "throws") else "completed")
        options = {"max_retries": 0 if kind == "step" else 1}
        if (kind, fault) == ("task", "hangs"):
            options["timeout"] = 10
        runs = [fleet.submit(name, **options) for _ in range(12)]
        assert [result(each) for each in runs] == ["done"] * 12
        assert wasted
