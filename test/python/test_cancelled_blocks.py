"""Which blocks get a cancellation, and what they may begin. Each program runs on a fleet, and in a `FakeContext`."""

import asyncio
import contextlib
import itertools

import anyio
import pytest
from support import until_status

import conclave
from conclave.testing import FakeContext

#: Each program, with the effects that it has if it is cancelled while it waits at `hold`.
PROGRAMS = {}


def has(*effects):
    def register(program):
        PROGRAMS[program.__name__] = program, list(effects)

    return register


def hold(ctx):
    return ctx.receive("hold", type="never")


def decline():
    raise conclave.DoNotRetry("no")


@has("refund", "mail")
async def except_exception(ctx, do):
    try:
        await hold(ctx)
    except Exception:
        await do("refund")
        await ctx.sleep("replay", 0.3)
        await do("mail")
        raise


@has("inner", "outer")
async def except_cancelled_error_around_a_group(ctx, do):
    async def member():
        try:
            await ctx.sleep("beside", 3600)
        except Exception:
            await do("inner")
            raise

    try:
        async with asyncio.TaskGroup() as group:
            group.create_task(member())
            await hold(ctx)
    except asyncio.CancelledError:
        await do("outer")
        raise


@has("refund")
async def except_around_a_cleanup_whose_group_fails(ctx, do):
    try:
        try:
            await hold(ctx)
        except Exception:
            await in_group(ctx.step("release", decline))
            raise
    except Exception:
        await do("refund")
    raise conclave.Cancelled


async def in_group(work):
    async with asyncio.TaskGroup() as group:
        group.create_task(work)


async def in_anyio(work):
    async with anyio.create_task_group() as group:
        group.start_soon(lambda: work)


JOINS = {
    "gather": asyncio.gather,
    "settled": lambda work: asyncio.gather(work, return_exceptions=True),
    "wait": lambda work: asyncio.wait([asyncio.create_task(work)]),
    "task": asyncio.create_task,
    "shield": asyncio.shield,
    "group": in_group,
    "anyio": in_anyio,
}

for name, join in JOINS.items():

    async def joined(ctx, do, join=join):
        try:
            await join(hold(ctx))
            await do("ship")
        except Exception:
            await join(do("refund"))
            raise

    PROGRAMS[f"through_{name}"] = joined, ["refund"]


@has("noted", "exempt", "refund")
async def swallowed_once(ctx, do):
    try:
        try:
            await hold(ctx)
        except Exception:
            await do("noted")
        await do("exempt", cancellable=False)
        await do("ship")
    except Exception:
        await do("refund")


@has()
async def a_task_that_is_created_outside(ctx, do):
    with contextlib.suppress(Exception):
        await hold(ctx)
    await asyncio.gather(do("ship"), do("mail"))


@has("refund", "release")
async def a_helper_of_the_cleanup_catches_failures(ctx, do):
    async def undo():
        with contextlib.suppress(conclave.DoNotRetry):
            await ctx.step("notify", decline)
        await do("refund")
        with contextlib.suppress(conclave.DoNotRetry):
            await asyncio.gather(ctx.step("notify again", decline))
        await do("release")

    try:
        await hold(ctx)
    finally:
        await undo()


@has("flight", "hotel")
async def an_exit_stack_and_a_wrapped_error(ctx, do):
    async with contextlib.AsyncExitStack() as stack:
        for part in ("hotel", "flight"):
            stack.push_async_callback(do, part)
        try:
            await hold(ctx)
        except conclave.Cancelled as error:
            raise conclave.DoNotRetry("not booked") from error


@has("back-off-0")
async def a_loop_with_other_work(ctx, do):
    for round in itertools.count():
        try:
            await ctx.receive(f"hold-{round}" if round else "hold", type="never")
        except Exception:
            await do(f"back-off-{round}")


@has("back-off-0")
async def a_loop_of_branches(ctx, do):
    for round in itertools.count():
        try:
            await asyncio.gather(ctx.receive(f"hold-{round}" if round else "hold", type="never"))
        except Exception:
            await do(f"back-off-{round}")


@has()
async def a_loop_without_other_work(ctx, do):
    for round in itertools.count():
        with contextlib.suppress(Exception):
            await ctx.receive(f"hold-{round}" if round else "hold", type="never")


@has("refund")
async def a_short_loop_that_skips_items(ctx, do):
    try:
        for name in ("hold", "second", "third"):
            with contextlib.suppress(Exception):
                await ctx.receive(name, type="never")
        await do("ship")
    finally:
        await do("refund")


def defined(app, name):
    effects, (program, expected) = [], PROGRAMS[name]

    @app.workflow(name)
    async def handler(ctx):
        await program(ctx, lambda name, **options: ctx.step(name, effects.append, name, **options))

    return handler, effects, expected


@pytest.mark.parametrize("name", PROGRAMS)
def test_on_a_fleet(app, serve, fleet, name):
    handler, effects, expected = defined(app, name)
    serve()
    until_status(run := fleet.submit(handler), "suspended")
    assert not effects
    run.cancel()
    until_status(run, "cancelled")
    assert effects == expected


@pytest.mark.parametrize("name", PROGRAMS)
def test_in_a_fake(app, name):
    handler, effects, expected = defined(app, name)
    with pytest.raises((conclave.TaskFailed, conclave.DoNotRetry)):
        asyncio.run(FakeContext(handler, cancel_at="hold").run())
    assert effects == expected
