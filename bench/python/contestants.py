"""
The contestants of `make bench-python`. Each runs workflows of five steps that do nothing, and checks every result.
For each line on standard input, a number of seconds, it runs a turn and prints its steps a second.
"""

import asyncio
import importlib.metadata
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import conclave

STEPS = 5
IN_FLIGHT = 200

app = conclave.App()


async def one() -> int:
    return 1


@app.workflow()
async def steps(ctx: conclave.Context) -> int:
    return sum([await ctx.step(f"step{each}", one) for each in range(STEPS)])


async def start_conclave(servers):
    fleet = await conclave.connect(servers)

    async def run():
        return await (await fleet.submit(steps)).result()

    return "Conclave", run


async def start_dbos(url, style):
    """DBOS is a library, so its workflows run in this process. Either of its two styles may be the faster."""
    from dbos import DBOS

    DBOS(config={"name": style, "system_database_url": url, "sys_db_pool_size": 20, "log_level": "ERROR"})
    async_step = DBOS.step(name="async_step")(one)
    blocking_step = DBOS.step(name="blocking_step")(lambda: 1)

    @DBOS.workflow()
    async def async_steps():
        return sum([await async_step() for _ in range(STEPS)])

    @DBOS.workflow()
    def blocking_steps():
        return sum(blocking_step() for _ in range(STEPS))

    DBOS.launch()
    threads = ThreadPoolExecutor(IN_FLIGHT)

    async def in_thread():
        return await asyncio.get_running_loop().run_in_executor(threads, blocking_steps)

    return f"DBOS {importlib.metadata.version('dbos')}, {style}", async_steps if style == "async" else in_thread


async def turn(run, seconds):
    began, ended = time.monotonic(), 0

    async def lane():
        nonlocal ended
        while time.monotonic() - began < seconds:
            if (result := await run()) != STEPS:
                raise ValueError(f"a workflow has returned {result}")
            ended += 1

    await asyncio.gather(*(lane() for _ in range(IN_FLIGHT)))
    return ended * STEPS / (time.monotonic() - began)


async def main(system, *arguments):
    name, run = await {"conclave": start_conclave, "dbos": start_dbos}[system](*arguments)
    print(name, flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        print(await turn(run, float(line)), flush=True)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
