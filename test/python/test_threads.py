"""Plain functions run in few threads, which are used again."""

import asyncio
import contextlib
import threading

import pytest
from anyio.to_thread import run_sync
from support import PATIENCE, result, until, until_status


def test_an_attempt_reuses_at_most_32_threads_and_ends_them(app, serve, fleet):
    in_a_row, together, barrier = set(), set(), threading.Barrier(32)

    def meet():
        together.add(threading.current_thread())
        barrier.wait(PATIENCE)

    @app.workflow()
    async def many_rows(ctx):
        for row in range(5):
            await ctx.step(f"row-{row}", lambda: in_a_row.add(threading.current_thread()))
        await asyncio.gather(*(ctx.step(f"meet-{row}", meet) for row in range(96)))

    serve()
    result(fleet.submit(many_rows))
    assert (len(in_a_row), len(together | in_a_row)) == (1, 32)
    until(lambda: not any(each.is_alive() for each in together))


@pytest.mark.parametrize(("steps", "threads", "warnings"), [(32, None, 0), (34, None, 1), (34, 32, 0)])
def test_steps_that_wait_for_an_attempts_thread_warn_once(app, serve, fleet, warned, steps, threads, warnings):
    release = threading.Event()

    async def let_go():
        release.set()

    @app.workflow()
    async def wide(ctx):
        blocking = [ctx.step(f"block-{each}", release.wait, PATIENCE) for each in range(steps)]
        await asyncio.gather(*blocking, ctx.step("release", let_go))

    serve(threads=threads)
    result(fleet.submit(wide))
    assert ["`threads`" in each for each in warned()] == [True] * warnings


@pytest.mark.parametrize("threads", [None, 1])
@pytest.mark.parametrize("failure", ["error", "timeout"])
def test_only_a_shared_thread_is_reused_after_a_failed_try(app, serve, fleet, failure, threads):
    used = []

    def note():
        used.append(threading.current_thread())

    def fail(ctx):
        note()
        if failure == "error":
            raise OSError("refused")
        until(lambda: ctx.is_cancelled)

    @app.workflow()
    async def books(ctx):
        with contextlib.suppress(OSError):
            await ctx.step("charge", fail, ctx, retries=0, timeout=0.01 if failure == "timeout" else None)
        await ctx.step("mark", note)
        await ctx.step("notify", note)

    serve(threads=threads)
    result(fleet.submit(books, max_retries=0))
    failed, second, third = used
    assert (failed is second, second is third) == (threads is not None, True)
    if threads is None:
        until(lambda: not failed.is_alive())


def test_a_step_that_waits_for_a_shared_thread_has_not_begun(app, serve, fleet):
    calls, release = [], threading.Event()

    def note(name):
        calls.append((name, threading.current_thread()))
        release.wait(PATIENCE)

    @app.task()
    def holds_the_thread(ctx):
        note("holder")

    @app.workflow()
    async def queues(ctx):
        timed = asyncio.create_task(ctx.step("timed", note, "timed", timeout=0.01, retries=0))
        dropped = asyncio.create_task(ctx.step("dropped", note, "dropped"))
        await ctx.step("outlast the timeout", asyncio.sleep, 0.05)
        dropped.cancel()
        await ctx.step("pause", asyncio.sleep, 0)
        release.set()
        await timed

    serve(threads=1)
    fleet.submit(holds_the_thread)
    until(lambda: calls)
    result(fleet.submit(queues, max_retries=0))
    assert calls == [(name, calls[0][1]) for name in ("holder", "timed")]


def test_a_thread_of_anyio_delays_the_suspension_until_it_ends(app, serve, fleet, monkeypatch, caplog):
    monkeypatch.setattr("conclave._idle._PLAIN_WORK_DELAY", 0)
    gate, answers = threading.Event(), []

    @app.workflow()
    async def listening(ctx):
        stop = asyncio.create_task(ctx.receive("stop"))
        prompt = await run_sync(gate.wait, PATIENCE)
        with pytest.raises(ValueError):
            await run_sync(int, "no number")
        await ctx.step("answer", run_sync, answers.append, prompt)
        return await stop

    serve()
    run = fleet.submit(listening)
    until(lambda: "keeps its slot" in caplog.text)
    gate.set()
    until_status(run, "suspended")
    assert answers == [True]
    run.send("stop")
    assert (result(run), answers) == ("stop", [True])
    assert asyncio.run(run_sync(int, "7")) == 7
