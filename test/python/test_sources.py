"""A message that a source delivers late beats a timeout, if it was published in time."""

import asyncio

import pytest
from support import Cluster, result, until

import conclave


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Its own, since the source is paused."""
    with Cluster(tmp_path_factory.mktemp("sources")) as cluster:
        cluster.agent("leader")
        cluster.agent("reader", program="source-agent.mjs")
        yield cluster


@pytest.mark.parametrize("has_step", [False, True])
def test_a_timeout_waits_for_the_source(app, serve, cluster, has_step):
    type, outcomes, waiting = f"order-{has_step}", {}, set()

    async def work():
        while len(outcomes) < 2:
            await asyncio.sleep(0.02)

    @app.workflow(type)
    async def order(ctx, name):
        await ctx.receive("start", type="start")
        step = asyncio.create_task(ctx.step("work", work)) if has_step else None
        waiting.add(name)
        payment = await ctx.receive("payment", type="paid", timeout=1)
        outcomes[name] = "timeout" if payment is None else payment["from"]
        if step is not None:
            await step

    serve(slots=4)
    with conclave.blocking.connect(cluster.url) as fleet:
        runs = {name: fleet.submit(type, name, name=name) for name in ("early", "late")}
        result(fleet.submit("ts-publish", f"{type}.early.seen"))
        until(lambda: runs["early"].info().get("waiting", {}).get("unread"))
        cluster.command("pause", "type:payments")
        result(fleet.submit("ts-publish", f"{type}.early.paid"))
        for run in runs.values():
            run.send({"type": "start"})
        until(lambda: len(waiting) == 2)
        # A timer of the fleet that is due later proves that the timeouts are due.
        result(fleet.submit("ts-echo", delay=1.5))
        for run in runs.values():
            run.send({"type": "paid", "from": "client"})
        result(fleet.submit("ts-echo"))
        assert outcomes == {}
        cluster.command("resume", "type:payments")
        for run in runs.values():
            result(run)
    assert outcomes == {"early": "stream", "late": "timeout"}
