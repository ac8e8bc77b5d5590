"""A step with `at_most_once` begins at most once."""

import asyncio

import pytest
from support import result, until, until_status

import conclave


@pytest.mark.parametrize("keeps_option", [True, False])
def test_a_step_that_was_cut_off_raises_interrupted(app, cluster, fleet, keeps_option):
    calls = []

    async def wire():
        calls.append("wire")
        await asyncio.sleep(3600)

    @app.workflow(f"wiring-{keeps_option}")
    async def wiring(ctx):
        try:
            await ctx.step("wire", wire, at_most_once=keeps_option or not calls)
        except conclave.Interrupted as error:
            await ctx.sleep("replay", 0.3)
            return error.step

    with cluster.worker(app):
        run = fleet.submit(wiring)
        until(lambda: calls)
    with cluster.worker(app):
        assert (result(run), calls) == ("wire", ["wire"])


@pytest.mark.parametrize("error", [OSError("down"), conclave.RetryLater(0, "down")], ids=["error", "deferral"])
def test_any_error_is_final_until_a_repair_forgets_it(app, serve, cluster, fleet, error):
    calls = []

    def wire():
        calls.append("wire")
        if len(calls) == 1:
            raise error
        return "sent"

    @app.workflow(f"once-{type(error).__name__}")
    async def failing(ctx):
        return await ctx.step("wire", wire, at_most_once=True)

    serve()
    info = until_status(run := fleet.submit(failing), "failed")
    assert (info["error"]["message"], info["attempt"], calls) == ("down", 1, ["wire"])
    cluster.command("retry", run.id, "--only", "wire")
    assert (result(run), len(calls)) == ("sent", 2)


def test_a_step_that_only_the_first_attempt_cancels_does_not_run_again(app, serve, fleet):
    calls = []

    @app.workflow()
    async def impatient(ctx):
        begun = asyncio.Event()

        async def wire():
            calls.append("wire")
            begun.set()
            await asyncio.sleep(3600)

        wiring = asyncio.create_task(ctx.step("wire", wire, at_most_once=True))
        if ctx.attempt == 1:
            await begun.wait()
            wiring.cancel()
        await ctx.receive("go")
        await wiring

    serve()
    until_status(run := fleet.submit(impatient), "suspended")
    run.send("go")
    assert (until_status(run, "failed")["error"]["name"], calls) == ("Interrupted", ["wire"])


def test_it_refuses_retries(app, serve, fleet):
    @app.workflow()
    async def retried(ctx):
        await ctx.step("wire", str, at_most_once=True, retries=0)

    serve()
    with pytest.raises(conclave.TaskFailed, match="retries cannot be combined"):
        result(fleet.submit(retried, max_retries=0))
