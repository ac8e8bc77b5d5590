"""The strict rule, `changed` and versions."""

import asyncio
import time

import pytest
from support import result, until, until_status

import conclave


def app_with(name, *handlers, **options):
    app = conclave.App()
    for version, handler in enumerate(handlers, options.pop("version", 1)):
        app.workflow(name, version=version, **options)(handler)
    return app


def divergence_of(run):
    return until(lambda: run.info().get("diverged"))


@pytest.fixture
def calls():
    return []


@pytest.fixture
def steps(calls):
    """A handler with these steps before and after a wait."""

    def make(before, after=("ship",)):
        async def handler(ctx):
            for name in before:
                await ctx.step(name, calls.append, name)
            await ctx.receive("go")
            for name in after:
                await ctx.step(name, calls.append, name)
            await ctx.sleep("replay", 0.3)

        return handler

    return make


def begun(cluster, fleet, app, **options):
    with cluster.worker(app):
        run = fleet.submit(next(iter(app.handlers)), **options)
        until_status(run, "suspended")
    return run


def test_changed_code_has_no_effect_and_the_old_code_goes_on(cluster, fleet, calls, steps):
    async def returning(ctx):
        await ctx.step("charge", calls.append, "charge")

    async def other_kind(ctx):
        await ctx.sleep("charge", 1)

    async def other_type(ctx):
        await ctx.step("charge", calls.append, "charge", returns=int)

    changes = {
        "renamed": (steps(["pay"]), "the handler begins step pay without reaching step charge"),
        "returning": (returning, "the handler returns without reaching receive go"),
        "other-kind": (other_kind, "sleep charge is recorded as a step"),
        "other-type": (other_type, "the stored value of step charge is refused"),
    }
    old, new = conclave.App(), conclave.App()
    for name, (handler, _) in changes.items():
        old.workflow(name)(steps(["charge"]))
        new.workflow(name)(handler)
    with cluster.worker(old):
        runs = [fleet.submit(name) for name in changes]
        for run in runs:
            until_status(run, "suspended")
    with cluster.worker(new):
        for run in runs:
            run.send({"type": "go"})
        for run, (_, text) in zip(runs, changes.values(), strict=True):
            assert text in str(divergence_of(run))
        assert "(result: Input should be a valid integer)" in cluster.command("explain", runs[-1].id)
    assert calls == ["charge"] * 4
    with cluster.worker(old):
        for run in runs:
            result(run)
    assert calls == ["charge"] * 4 + ["ship"] * 4


def test_another_subject_and_a_timestamp_wait_for_corrected_code(cluster, fleet, calls):
    def paying(cents, pause):
        async def handler(ctx):
            vote = asyncio.ensure_future(ctx.ask("ok", "expense", cents, people=["alice"]))
            await ctx.receive("go")
            await ctx.sleep("due", pause)
            await ctx.step("pay", calls.append, cents)
            vote.cancel()

        return app_with("corrected", handler)

    run = begun(cluster, fleet, paying(100, 0))
    with cluster.worker(paying(119, 0)):
        run.send({"type": "go"})
        assert "other data" in str(divergence_of(run))
    with cluster.worker(paying(100, time.time())):
        until(lambda: "datetime" in str(run.info().get("diverged")))
    with cluster.worker(paying(100, 0)):
        result(run)
    assert calls == [100]


def test_changed_lists_added_and_removed_work(cluster, fleet, calls, steps):
    run = begun(cluster, fleet, app_with("listed", steps(["reserve", "metric-1", "charge"])))
    with cluster.worker(app_with("listed", steps(["audit", "reserve", "charge"]), changed=["audit", "metric-*"])):
        run.send({"type": "go"})
        result(run)
    assert calls == ["reserve", "metric-1", "charge", "audit", "ship"]


def test_a_decided_race_keeps_its_winner_when_its_branch_gets_longer(cluster, fleet):
    def racing(has_audit):
        async def handler(ctx):
            async def first():
                await ctx.step("fast", time.sleep, 0)
                if has_audit:
                    await ctx.step("audit", time.sleep, 0.1)

            tasks = [asyncio.create_task(each) for each in (first(), ctx.receive("slow", type="slow"))]
            await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            winner = "fast" if tasks[0].done() else "slow"
            await ctx.receive(f"after-{winner}", type="go")
            return winner

        return handler

    with cluster.worker(app_with("longer", racing(False))):
        run = fleet.submit("longer")
        first = until_status(run, "suspended")["attempt"]
        run.send({"type": "slow"})
        until(lambda: until_status(run, "suspended")["attempt"] > first)
    with cluster.worker(app_with("longer", racing(True), changed=["audit"])):
        run.send({"type": "go"})
        assert result(run) == "fast"


def test_two_versions_run_in_one_process_and_start_version_guards_a_change(cluster, fleet, calls, steps):
    kept = begun(cluster, fleet, app_with("kept", steps(["old"], ["old-end"])))
    with cluster.worker(app_with("kept", steps(["old"], ["old-end"]), steps(["new"], ["new-end"]))):
        for run in (kept, fleet.submit("kept")):
            run.send({"type": "go"})
            result(run)
    assert sorted(calls) == ["new", "new-end", "old", "old-end"]

    async def guarded(ctx):
        await steps(["check", "charge"] if ctx.start_version >= 2 else ["charge"])(ctx)
        return ctx.start_version

    old = begun(cluster, fleet, app_with("guarded", steps(["charge"])))
    with cluster.worker(app_with("guarded", guarded, version=2)):
        runs = [old, fleet.submit("guarded")]
        for run in runs:
            run.send({"type": "go"})
        assert list(map(result, runs)) == [1, 2]


def test_time_in_which_the_loop_is_blocked_is_no_stall(cluster, fleet):
    async def handler(ctx):
        async def slow_branch():
            await asyncio.sleep(0.01)
            if ctx.attempt > 1:
                time.sleep(0.5)
                await asyncio.sleep(0.01)
            await ctx.step("late", time.sleep, 0)

        await asyncio.gather(slow_branch(), ctx.receive("go"))

    with pytest.MonkeyPatch.context() as patch:
        for limit in ("_STALL", "_UNPROMPTED_STALL", "_PLAIN_WORK_STALL"):
            patch.setattr(conclave._idle, limit, 0.3)
        with cluster.worker(app_with("blocked", handler)):
            run = fleet.submit("blocked")
            until_status(run, "suspended")
            run.send({"type": "go"})
            result(run)
    assert run.info()["attempt"] == 2


def test_records_of_the_other_language_diverge(cluster, fleet):
    async def shared(ctx):
        await ctx.step("first", lambda: "python")
        return await ctx.receive("go")

    app = app_with("shared", shared)
    ours = begun(cluster, fleet, app)
    typescript = cluster.agent("shared", "shared")
    theirs = fleet.submit("shared")
    until_status(theirs, "suspended")
    ours.send("go")
    assert "another language" in str(divergence_of(ours))
    typescript.terminate()
    typescript.wait()
    with cluster.worker(app):
        assert result(ours) == "go"
        theirs.send("go")
        assert "another language" in str(divergence_of(theirs))
    theirs.cancel()
