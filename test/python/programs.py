"""Random programs, and an app that runs them. A program returns the order in which it has got its ends."""

import asyncio
import itertools
import json
import os
import random

import anyio

import conclave

LEAVES = ["step"] * 5 + ["thread", "flaky", "failing", "deferring", "nap", "sleep", "receive", "timeout", "call"]
BRANCHES = ["sequence", "gather", "settled", "group", "race", "anyio", "limited", "finally"]


class Failed(Exception):
    pass


def program_of(seed):
    chance, numbers = random.Random(seed), itertools.count()

    def node(depth):
        if depth == 0 or (depth < 3 and chance.random() < 0.3):
            kind = chance.choice(LEAVES)
            return [kind, f"{kind}-{next(numbers)}", chance.choice([0, 0, 0.005, 0.03])]
        return [chance.choice(BRANCHES), [node(depth - 1) for _ in range(chance.randint(2, 3))]]

    return ["sequence", [node(3), node(2)]]


def leaves_of(node):
    return [node] if node[0] in LEAVES else [leaf for each in node[1] for leaf in leaves_of(each)]


async def interpret(program, perform):
    """`perform` gets a leaf, and the ends that the program had got when it began that leaf."""
    trace = []

    async def caught(node):
        try:
            return await run(node)
        except* Failed:
            pass
        return "caught"

    async def run(node):
        kind, nodes = node[:2]
        if kind in LEAVES:
            try:
                value = await perform(node, list(trace))
            except Failed:
                trace.append(node[1])
                raise
            trace.append(node[1])
            return value
        if kind == "sequence":
            return [await caught(each) for each in nodes]
        if kind == "gather":
            return await asyncio.gather(*map(run, nodes))
        if kind == "settled":
            values = await asyncio.gather(*map(run, nodes), return_exceptions=True)
            return ["failed" if isinstance(each, Exception) else each for each in values]
        if kind == "group":
            async with asyncio.TaskGroup() as group:
                tasks = [group.create_task(run(each)) for each in nodes]
            return [each.result() for each in tasks]
        if kind == "race":
            tasks = [asyncio.create_task(caught(each)) for each in nodes]
            try:
                await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
                return [each.result() if each.done() else "lost" for each in tasks]
            finally:
                for each in tasks:
                    each.cancel()
        if kind == "anyio":
            winners = []

            async def compete(each):
                winners.append(await caught(each))
                group.cancel_scope.cancel()

            async with anyio.create_task_group() as group:
                for each in nodes:
                    group.start_soon(compete, each)
            return winners
        if kind == "limited":
            limit = asyncio.Semaphore(1)

            async def limited(each):
                async with limit:
                    return await run(each)

            return await asyncio.gather(*map(limited, nodes))
        try:
            return await run(nodes[0])
        finally:
            await caught(nodes[1])

    return {"value": await run(program), "trace": list(trace)}


app = conclave.App()
seen = set()


def effect(seed, leaf, trace):
    kind, name, _ = leaf
    is_first = (seed, name) not in seen
    seen.add((seed, name))
    if kind == "deferring" and is_first:
        raise conclave.RetryLater(0)
    if kind == "flaky" and is_first:
        raise OSError("once")
    with open(os.environ["EFFECTS"], "a") as file:
        file.write(json.dumps([seed, name, trace]) + "\n")
    if kind == "failing":
        raise Failed(name)
    return name


async def slow_effect(seed, leaf, trace):
    await asyncio.sleep(leaf[2])
    return effect(seed, leaf, trace)


@app.task()
async def child(ctx, arguments):
    return await slow_effect(*arguments)


@app.workflow(errors=[Failed], step_backoff=0.01, step_retries=5)
async def program(ctx, seed: int):
    async def perform(leaf, trace):
        kind, name, seconds = leaf
        if kind in ("nap", "sleep"):
            return await ctx.sleep(name, seconds if kind == "nap" else 0.3 + seconds)
        if kind in ("receive", "timeout"):
            return await ctx.receive(name, type=name, timeout=None if kind == "receive" else 10 * seconds)
        if kind == "call":
            return await ctx.call(name, child, [seed, leaf, trace], max_retries=20)
        return await ctx.step(name, effect if kind == "thread" else slow_effect, seed, leaf, trace)

    return await interpret(program_of(seed), perform)


async def run_plainly(seed, order):
    """Runs the program on plain asyncio, where its leaves end in this order."""
    open_leaves = {}

    async def perform(leaf, _):
        kind, name, _ = leaf
        if task.done():
            raise asyncio.CancelledError
        open_leaves[name] = asyncio.get_running_loop().create_future()
        await open_leaves[name]
        if kind == "failing":
            raise Failed(name)
        return {"nap": None, "sleep": None, "timeout": None, "receive": {"type": name}}.get(kind, name)

    task = asyncio.create_task(interpret(program_of(seed), perform))
    for name in [*order, None]:
        for _ in range(60):
            await asyncio.sleep(0)
        if name is not None:
            open_leaves[name].set_result(None)
    assert task.done(), f"seed {seed} has not ended on plain asyncio"
    return task.result()
