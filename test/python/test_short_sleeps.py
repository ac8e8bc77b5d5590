"""A sleep of at most 100 ms keeps its attempt, and nothing but the speed shows it."""

import asyncio
import contextlib
import itertools

import pytest
from support import PATIENCE, ask_leader, result, until, until_status

import conclave
from conclave import _sleep
from conclave._attempt import Attempt

NUMBERS = itertools.count()


@pytest.fixture(autouse=True)
def long_first_second(monkeypatch):
    monkeypatch.setattr(_sleep, "_FIRST_MS", PATIENCE * 1000)


@pytest.fixture
def define(app):
    return lambda function: app.workflow(f"short-sleeps-{next(NUMBERS)}")(function)


@pytest.fixture
def commits(monkeypatch):
    """The names of the operations in each report."""
    names, report = [], Attempt.report

    async def noting(self, content, **options):
        names.append([each["name"] for each in content.get("changes", {}).get("values", ()) if each["kind"] != "part"])
        await report(self, content, **options)

    monkeypatch.setattr(Attempt, "report", noting)
    return names


class Effects(list):
    """Its steps note their calls, and do not end while their name is `hanging`."""

    hanging = None

    async def act(self, name):
        self.append(name)
        if self.hanging is not None and name.startswith(self.hanging):
            await asyncio.Future()

    def book(self, ctx, name):
        return ctx.step(name, self.act, name, undo=lambda _: self.act(f"-{name}"))


async def paced(ctx, seconds: float):
    """Returns the attempt in which each of its steps has run."""
    attempts = []
    for number in range(3):
        attempts.append(await ctx.step(f"step-{number}", lambda: ctx.attempt))
        await ctx.sleep(f"sleep-{number}", seconds)
    return attempts


@pytest.mark.parametrize(
    ("seconds", "hindrance", "attempts"),
    [
        (0.1, None, [1, 1, 1]),
        (0.101, None, [1, 2, 3]),
        (0.001, "late", [1, 2, 3]),
        (0.001, "timeout", [1, 2, 3]),
        (0, "limit", [1, 2, 3]),
    ],
)
def test_only_a_short_early_and_unhindered_sleep_keeps_its_attempt(
    define, serve, fleet, monkeypatch, seconds, hindrance, attempts
):
    workflow = define(paced)
    if hindrance == "late":
        monkeypatch.setattr(_sleep, "_FIRST_MS", 0)
    if hindrance == "limit":
        ask_leader(fleet, "limit", name=f"type:{workflow.name}", running=5)
    serve()
    assert result(fleet.submit(workflow, seconds, timeout=PATIENCE if hindrance == "timeout" else None)) == attempts


def test_a_step_and_a_short_sleep_take_one_write(define, serve, fleet, commits):
    workflow = define(paced)
    serve()
    result(fleet.submit(workflow, 0.001))
    assert commits == [["step-0"], ["sleep-0", "step-1"], ["sleep-1", "step-2"], ["sleep-2"]]


@pytest.mark.parametrize("company", ["step", "timer", "task", "sleep", "now"])
def test_any_other_sleep_is_stored_before_the_next_step(define, serve, fleet, commits, company):
    async def handler(ctx):
        if company == "step":
            beside = asyncio.create_task(ctx.step("beside", int))
        async with asyncio.timeout(PATIENCE if company == "timer" else None):
            await (asyncio.create_task(ctx.sleep("nap", 0.01)) if company == "task" else ctx.sleep("nap", 0.01))
        if company == "step":
            await beside
        elif company == "sleep":
            await ctx.sleep("second", 0.01)
        elif company == "now":
            ctx.now()
        await ctx.step("next", int)

    workflow = define(handler)
    serve()
    result(fleet.submit(workflow))
    assert commits[-2:] == [["next"], []] and any("nap" in each for each in commits)


@contextlib.contextmanager
def crashed(cluster, app, fleet, workflow, effects, hanging):
    """The worker leaves the run at this effect. Another continues it after the block."""
    effects.hanging = hanging
    with cluster.worker(app):
        run = fleet.submit(workflow)
        until(lambda: any(each.startswith(hanging) for each in effects))
    effects.hanging = None
    yield run
    with cluster.worker(app):
        until(lambda: run.info()["status"] in ("completed", "cancelled", "failed"))


@pytest.mark.parametrize("sleeps", [1, 2])
def test_after_a_crash_a_cancellation_undoes_the_step_that_follows(app, define, cluster, fleet, sleeps):
    effects = Effects()

    async def handler(ctx):
        await effects.book(ctx, "hold")
        for number in range(sleeps):
            await ctx.sleep(f"pace-{number}", 0.01)
        await effects.book(ctx, "book")
        await ctx.sleep("rest", 0.01)
        await effects.book(ctx, "mail")
        await ctx.commit()

    with crashed(cluster, app, fleet, define(handler), effects, "book") as run:
        run.cancel()
    assert (effects, run.info()["status"]) == (["hold", "book", "book", "-book", "-hold"], "cancelled")


def test_after_a_crash_a_cancellation_ends_a_loop_of_short_sleeps_at_once(app, define, cluster, fleet):
    effects = Effects()

    async def handler(ctx):
        await ctx.step("begin", effects.act, "begin")
        if effects.hanging:
            await effects.act("hang")
        for number in range(5):
            await ctx.sleep(f"pace-{number}", 0.01)
        await ctx.step("never", effects.act, "never")

    with crashed(cluster, app, fleet, define(handler), effects, "hang") as run:
        run.cancel()
    assert (effects, run.info()["status"]) == (["begin", "hang"], "cancelled")


def test_after_a_crash_the_step_that_follows_gets_the_same_time(app, define, cluster, fleet):
    effects = Effects()

    async def handler(ctx):
        await ctx.sleep("pace", 0.01)
        await ctx.step("stamp", effects.act, f"at {ctx.now()}")

    with crashed(cluster, app, fleet, define(handler), effects, "at"):
        pass
    assert effects == [effects[0]] * 2


def test_a_cancellation_of_a_run_that_has_failed_after_a_short_sleep_reaches_its_step(define, serve, fleet):
    effects = Effects()

    async def handler(ctx):
        await ctx.sleep("pace", 0.01)
        try:
            await ctx.step("charge", lambda: 1 / 0, retries=0)
        except conclave.Cancelled:
            await ctx.step("refund", effects.act, "refund")
            raise

    workflow = define(handler)
    serve()
    until_status(run := fleet.submit(workflow, max_retries=0), "failed")
    run.cancel()
    until(lambda: run.info()["status"] == "cancelled")
    assert effects == ["refund"]
