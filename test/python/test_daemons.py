"""The rules of daemons that depend on the worker. `test/simulation/placement/daemons.test.ts` has the leader's."""

import asyncio
import contextlib
import queue
import threading
import time

import pytest
from support import ask_leader, result, until_status

import conclave


def app_with(name, kind, events):
    app = conclave.App()

    async def coroutine(ctx):
        if ctx.attempt == 1:
            raise OSError("offline")
        events.put(("started", ctx.saved.get("position")))
        if ctx.attempt > 2:
            return ctx.attempt_token
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.Event().wait()
        await ctx.save("position", 7)
        events.put("stopped")
        if kind == "raises":
            raise conclave.DoNotRetry("stopped")

    def thread(ctx):
        if ctx.attempt == 1:
            raise OSError("offline")
        events.put(("started", None))
        if ctx.attempt > 2:
            return ctx.attempt_token
        while not ctx.is_cancelled:
            time.sleep(0.2)
        events.put("stopped")

    app.task(name)(thread if kind == "thread" else coroutine)
    return app


@pytest.mark.parametrize("kind", ["returns", "raises", "thread"])
def test_a_daemon_outlives_an_error_and_its_worker(cluster, fleet, kind):
    name, events = f"daemon-{kind}", queue.Queue()
    with contextlib.ExitStack() as first:
        first.enter_context(cluster.worker(app_with(name, kind, events)))
        run = fleet.submit(name, daemon={"rebalance": False}, max_retries=0)
        assert events.get(timeout=120) == ("started", None)
        with cluster.worker(app_with(name, kind, events)):
            first.close()
            assert result(run) > 3
    assert list(events.queue) == ["stopped", ("started", None if kind == "thread" else 7)]


def test_a_daemon_that_blocks_without_progress_starts_again(cluster, fleet):
    app, released = conclave.App(), threading.Event()

    @app.task("daemon-hangs")
    def watch(ctx):
        ctx.progress(0)
        if ctx.attempt == 1:
            released.wait()
        released.set()
        return "started again"

    with pytest.raises(conclave.ConclaveError, match=r"daemon\.progress_timeout"):
        fleet.submit(watch, daemon={"progress_timeout": "soon"})
    with pytest.raises(conclave.ConclaveError, match=r"daemon\.timeout"):
        fleet.submit(watch, daemon={"timeout": 1})
    with cluster.worker(app, slots=2):
        run = fleet.submit(watch, daemon={"progress_timeout": 0.5})
        assert result(run) == "started again"
    first = ask_leader(fleet, "task", id=run.id)["attempts"][0]
    assert (first["end"], first["error"]["message"]) == ("timedOut", "reported no progress for 500 ms")


def test_only_a_retry_with_now_ends_the_backoff(cluster, fleet):
    app = conclave.App()

    @app.task("daemon-backs-off")
    def watch(ctx):
        if ctx.attempt == 1:
            raise OSError("offline")
        return "started again"

    with cluster.worker(app):
        run = fleet.submit(watch, daemon=True, backoff=600)
        until_status(run, "scheduled")
        with pytest.raises(conclave.ConclaveError, match="`now`") as refusal:
            run.retry()
        assert refusal.value.code == "CONFLICT"
        run.retry(now=True)
        assert result(run) == "started again"


def test_a_workflow_cannot_be_a_daemon(cluster, fleet):
    app = conclave.App()

    @app.workflow("daemon-flow")
    async def flow(ctx):
        return "ran"

    with pytest.raises(conclave.ConclaveError, match="daemon"):
        fleet.submit(flow, daemon=True)
    with cluster.worker(app):
        until_status(fleet.submit("daemon-flow", daemon=True), "failed")
