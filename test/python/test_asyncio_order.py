"""`as_completed`, `wait` and `TaskGroup` have one order in a handler, and are asyncio's own elsewhere."""

import asyncio
import inspect
import random
from asyncio import TaskGroup, as_completed, wait

import pytest
from support import result, until_status

import conclave

ITEMS = list(range(20))


async def completing(ctx, note):
    limit = asyncio.Semaphore(1)

    async def fetch(item):
        async with limit:
            await note(item)

    for each in as_completed([fetch(item) for item in ITEMS]):
        await each


def tasks_for_items():
    return [asyncio.create_task(asyncio.sleep(0, item)) for item in ITEMS]


async def completed_already(ctx, note):
    tasks = set(tasks_for_items())
    await wait(tasks)
    async for each in as_completed(tasks):
        await note(each.result())


async def waiting(ctx, note):
    done, pending = await wait(random.sample(tasks_for_items(), len(ITEMS)))
    await note(done.pop().result())
    for each in set() | (done - pending):
        await note(each.result())


async def grouping(ctx, note):
    lock = asyncio.Lock()

    async def hold(item):
        try:
            await ctx.sleep(f"hold-{item}", 3600)
        finally:
            async with lock:
                await note(item)

    try:
        async with TaskGroup() as group:
            for item in ITEMS:
                group.create_task(hold(item))
            await ctx.step("begun", str)
            raise KeyError
    except* KeyError:
        pass


@pytest.mark.parametrize("program", [completing, completed_already, waiting, grouping])
def test_a_first_run_and_its_replay_have_the_order_of_creation(app, serve, fleet, program):
    effects = []

    @app.workflow(program.__name__)
    async def ordered(ctx):
        await program(ctx, lambda item: ctx.step(f"note-{item}", effects.append, item))
        await ctx.receive("go")

    serve()
    until_status(run := fleet.submit(ordered), "suspended")
    assert effects == ITEMS
    run.send("go")
    result(run)
    assert effects == ITEMS


async def is_asyncios_own():
    done, _ = await wait(tasks_for_items())
    return [type(done) is set, "conclave" not in type(as_completed([])).__module__, type(TaskGroup()._tasks) is set]


def test_steps_other_code_and_the_tasks_of_release_0_6_get_asyncios_own(app, serve, fleet, monkeypatch):
    @app.workflow()
    async def own(ctx):
        await ctx.receive("go")
        return [await is_asyncios_own(), await ctx.step("inside", is_asyncios_own)]

    serve()
    with monkeypatch.context() as patch:
        patch.setattr(conclave._recorder, "FIRST_PARTS", [{"name": "(language)", "kind": "part", "value": "python"}])
        until_status(old := fleet.submit(own), "suspended")
    until_status(new := fleet.submit(own), "suspended")
    for run in (old, new):
        run.send("go")
        assert result(run) == [[run is old] * 3, [True] * 3]
    assert asyncio.run(is_asyncios_own()) == [True] * 3
    assert str(inspect.signature(as_completed)) == "(fs, *, timeout=None)"
    assert inspect.iscoroutinefunction(wait)


def test_timeouts_errors_and_bad_input_are_as_in_asyncio(app, serve, fleet):
    async def outcomes(ctx):
        async def fail():
            raise KeyError

        never = asyncio.get_running_loop().create_future()
        failed = asyncio.create_task(fail())
        await wait([failed])
        works = [*as_completed([never, failed, failed], timeout=0.05), wait([]), wait(never), wait([never], timeout=0)]
        with pytest.raises(TypeError):
            list(as_completed(never))
        return [type(each).__name__ for each in await asyncio.gather(*works, return_exceptions=True)]

    handler = app.workflow()(outcomes)
    serve()
    expected = ["KeyError", "TimeoutError", "ValueError", "TypeError", "tuple"]
    assert result(fleet.submit(handler)) == asyncio.run(outcomes(None)) == expected
