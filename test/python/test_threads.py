"""Plain functions run in few threads, which are used again."""

import asyncio
import threading

from support import PATIENCE, result, until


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
