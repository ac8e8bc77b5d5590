"""`FakeContext` ends given messages, then running steps, then the earliest deadline, and then raises `WouldWait`."""

import asyncio
import itertools

import pytest

from conclave.testing import FakeContext, WouldWait

RIVALS = {
    "second": lambda ctx: ctx.receive("second", type="second"),
    "first": lambda ctx: ctx.receive("first", type="first", timeout=1),
    "step": lambda ctx: ctx.step("step", asyncio.sleep, 0.01),
    "minute": lambda ctx: ctx.receive("minute", type="never", timeout=60),
    "hour": lambda ctx: ctx.sleep("hour", 3600),
    "endless step": lambda ctx: ctx.step("endless", asyncio.Event().wait),
    "never": lambda ctx: ctx.receive("never", type="never"),
    "child": lambda ctx: ctx.call("child", "child"),
}


@pytest.mark.parametrize(
    ("winner", "loser"),
    [
        *itertools.combinations(["first", "second", "step", "minute", "hour", "never"], 2),
        ("hour", "endless step"),
        ("hour", "child"),
    ],
)
def test_a_race_has_its_natural_winner_although_the_loser_begins_first(app, winner, loser):
    @app.workflow()
    async def race(ctx):
        tasks = [asyncio.create_task(RIVALS[each](ctx), name=each) for each in (loser, winner)]
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        return [each.get_name() for each in done]

    assert asyncio.run(FakeContext(race, messages=[{"type": "first"}, {"type": "second"}]).run()) == [winner]


def test_waits_side_by_side_share_their_time(app):
    @app.workflow()
    async def both(ctx):
        start = ctx.now()
        waits = [ctx.sleep("long", 60), ctx.request("ask", "ID", "hello", timeout=10)]
        _, answer = await asyncio.gather(*waits, return_exceptions=True)
        return [(ctx.now() - start).seconds, type(answer).__name__]

    assert asyncio.run(FakeContext(both).run()) == [60, "TimeoutError"]


@pytest.mark.parametrize("naps", [1, 10**9])
def test_a_wait_without_an_end_stops_the_handler_as_a_suspension_does(app, naps):
    @app.workflow()
    async def waiting(ctx):
        async def remind():
            for number in range(naps):
                await ctx.sleep(f"nap {number}", 60)

        try:
            await asyncio.gather(ctx.receive("go"), remind(), return_exceptions=True)
        finally:
            await ctx.step("release", print)

    fake = FakeContext(waiting)
    with pytest.raises(WouldWait, match="waits at go"):
        asyncio.run(fake.run())
    assert "nap 0" in fake.names and "release" not in fake.names
