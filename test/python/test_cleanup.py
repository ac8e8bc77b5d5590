"""The cleanups of branches and trees, after a cancellation or an expiry."""

import asyncio
import threading

import pytest
from support import PATIENCE, result, until, until_status

import conclave


def until_cleaned_up(run):
    info = until_status(run, "cancelled")
    assert not info["attempts"][-1].get("error"), info


async def by_gather(jobs):
    await asyncio.gather(*jobs)


async def by_group(jobs):
    async with asyncio.TaskGroup() as group:
        for each in jobs:
            group.create_task(each)


async def by_wait(jobs):
    await asyncio.wait([asyncio.create_task(each) for each in jobs])


async def by_detached_group(jobs):
    await by_wait([by_group(jobs)])


@pytest.mark.parametrize("join", [by_gather, by_group, by_wait, by_detached_group])
def test_each_branch_cleans_up_once_through_replays_and_no_queued_job_begins(app, serve, fleet, join):
    effects = []

    @app.workflow(join.__name__)
    async def booking(ctx):
        limit = asyncio.Semaphore(2)

        async def job(item):
            async with limit:
                await ctx.step(f"book-{item}", effects.append, f"book-{item}")
                try:
                    await ctx.sleep(f"hold-{item}", 3600)
                finally:
                    await ctx.sleep(f"replay-{item}", 0.3)
                    await ctx.step(f"undo-{item}", effects.append, f"undo-{item}")

        await join([job(item) for item in range(4)])
        await ctx.step("ship", effects.append, "ship")

    serve()
    until_status(run := fleet.submit(booking), "suspended")
    assert run.cancel() == "cancelling"
    until_cleaned_up(run)
    assert sorted(effects) == ["book-0", "book-1", "undo-0", "undo-1"]


def test_a_group_whose_body_cleans_up_first_does_not_interrupt_the_cleanups_of_its_tasks(app, serve, fleet):
    effects = []

    @app.workflow()
    async def nested(ctx):
        async def member():
            try:
                await ctx.receive("never", type="never")
            finally:
                await has_body_ended.wait()
                await ctx.step("undo-member", effects.append, "member")

        has_body_ended = asyncio.Event()
        async with asyncio.TaskGroup() as group:
            group.create_task(member())
            try:
                await ctx.sleep("hold", 3600)
            finally:
                await ctx.step("undo-body", effects.append, "body")
                has_body_ended.set()

    serve()
    until_status(run := fleet.submit(nested), "suspended")
    run.cancel()
    until_cleaned_up(run)
    assert effects == ["body", "member"]


@pytest.mark.parametrize("how", ["thread", "exempt", "async"])
def test_a_running_step_is_stopped_or_else_gives_its_result_to_the_cleanup(app, serve, fleet, how, monkeypatch):
    monkeypatch.setattr(conclave._step, "GRACE", 0.05)
    effects, is_stopped = [], threading.Event()

    def book():
        effects.append("began")
        is_stopped.wait(PATIENCE)
        return "room"

    async def book_async():
        return await asyncio.to_thread(book)

    async def watch():
        try:
            effects.append("began")
            await asyncio.Event().wait()
        finally:
            is_stopped.set()

    @app.workflow(f"running-{how}")
    async def running(ctx):
        room, watching = None, asyncio.create_task(ctx.step("watch", watch))
        try:
            room = await ctx.step("book", book if how == "thread" else book_async, cancellable=how != "exempt")
            await ctx.step("ship", effects.append, "ship")
            await watching
        except asyncio.CancelledError:
            await ctx.sleep("replay", 0.3)
            await ctx.step("undo", lambda outside: effects.append((room, outside, ctx.is_cancelled)), ctx.is_cancelled)
            raise

    serve()
    run = fleet.submit(running)
    until(lambda: len(effects) == 2)
    run.cancel()
    until_cleaned_up(run)
    assert effects[2:] == [(None if how == "async" else "room", True, False)]


def test_a_tree_cleans_up_from_the_inside_out(app, serve, fleet):
    effects = []

    @app.workflow()
    async def level(ctx, depth: int):
        try:
            await (ctx.call("child", level, 1, name="leaf") if depth == 0 else ctx.step("in", effects.append, "in"))
            await ctx.receive("never", type="never")
        finally:
            await ctx.sleep("slow", 0.5 * depth)
            await ctx.step("undo", effects.append, await ctx.call("echo", "ts-echo", depth))

    serve()
    run = fleet.submit(level, 0)
    until(lambda: effects)
    run.cancel()
    until_cleaned_up(run)
    assert effects == ["in", 1, 0]


def test_only_messages_from_before_the_cancellation_come_first(app, cluster, fleet):
    effects = []

    @app.workflow()
    async def reading(ctx):
        taken = [asyncio.create_task(ctx.receive(name, type=name)) for name in ("early", "late")]
        try:
            await asyncio.gather(*taken)
        finally:
            await ctx.step("note", effects.extend, [each.done() and not each.cancelled() for each in taken])

    with cluster.worker(app):
        until_status(run := fleet.submit(reading), "suspended")
    run.send({"type": "early"})
    run.cancel()
    run.send({"type": "late"})
    with cluster.worker(app):
        until_cleaned_up(run)
    assert effects == [True, False]


def test_an_expiry_reports_a_failed_cleanup_and_a_repair_forgets_it(app, serve, fleet, cluster):
    @app.workflow()
    async def expiring_order(ctx):
        try:
            return await ctx.receive("paid")
        except asyncio.CancelledError as error:
            raise ValueError(await ctx.step("undo", str, error)) from None

    def expired():
        # On a slow machine, a task can expire before its first wait, and then has nothing to clean up.
        run = fleet.submit(expiring_order, expires=2)
        return "causes" in until_status(run, "failed")["error"] and run

    serve()
    run = until(expired)
    error = run.info()["error"]
    assert (error["code"], error["causes"][0]["message"]) == ("EXPIRED", "the task has expired")
    cluster.command("retry", run.id, "--from", "paid")
    assert until_status(run, "failed")["error"]["code"] == "EXPIRED"


def test_bad_options_are_refused(app, serve, fleet):
    with pytest.raises(conclave.ConclaveError, match="cleanup must be"):
        app.workflow(cleanup=0)

    @app.workflow()
    async def misspelt(ctx):
        await ctx.step("pay", str, cancellable="no")

    serve()
    with pytest.raises(conclave.TaskFailed, match="cancellable must be"):
        result(fleet.submit(misspelt, max_retries=0))
