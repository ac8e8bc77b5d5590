"""A fork starts afresh. Each test forks in a process of its own."""

import os
import signal
import subprocess
import sys

from support import PATIENCE, ask_leader, result, until

CLIENTS = """
import asyncio, gc, os, sys, conclave
fleet, closed = conclave.blocking.connect(timeout=120), conclave.blocking.connect()
closed.close()
loop = asyncio.new_event_loop()
other = loop.run_until_complete(conclave.connect(timeout=120))
earlier = fleet.submit("ts-echo", "earlier")
earlier.result()
worker = conclave.App()
worker.task("unused")(lambda ctx: None)
worker = conclave.Worker(worker)
first_id = worker.id

async def echo(text):
    async with other:
        return await (await other.submit("ts-echo", text)).result()

children = []
for name in ("one", "two", "idle"):
    if (child := os.fork()) == 0:
        gc.collect()
        assert worker.id != first_id
        with fleet:
            if name != "idle":
                assert list(earlier.output()) == [] and earlier.result() == "earlier"
                assert [fleet.submit("ts-echo", name).result() for _ in range(5)] == [name] * 5
                assert asyncio.run(echo(name)) == name
        try:
            closed.submit("ts-echo")
        except conclave.ConclaveError as error:
            sys.exit(error.code != "CLOSED")
        sys.exit(1)
    children.append(child)
print([os.waitpid(each, 0)[1] for each in children])
print(fleet.submit("ts-echo", "parent").result(), loop.run_until_complete(echo("too")))
"""

WORKER = """
import multiprocessing, signal, sys, time, conclave
app, forks = conclave.App(), multiprocessing.get_context("fork")

def started(function, *arguments):
    child = forks.Process(target=function, args=arguments)
    child.start()
    return child

@app.task()
async def fork_children(ctx):
    signal.signal(signal.SIGINT, own := lambda *_: None)
    checking = started(lambda: sys.exit(signal.getsignal(signal.SIGINT) is not own))
    terminated = started(time.sleep, 300)
    terminated.terminate()
    checking.join(), terminated.join()
    return [checking.exitcode, terminated.exitcode, started(time.sleep, 300).pid]

conclave.Worker(app, id="forking", max_silence=3600).run()
"""


def test_clients_work_in_each_child_and_in_the_parent(cluster):
    command = [sys.executable, "-c", CLIENTS]
    ended = subprocess.run(command, env=cluster.environment(), capture_output=True, text=True, timeout=PATIENCE)
    assert ended.stdout == "[0, 0, 0]\nparent too\n", ended.stderr
    assert "Traceback" not in ended.stderr and "destroyed" not in ended.stderr, ended.stderr


def test_a_child_has_neither_the_signal_handlers_nor_the_socket_of_its_worker(cluster, fleet):
    worker = cluster.start([sys.executable, "-c", WORKER], env=cluster.environment())
    *codes, orphan = result(fleet.submit("fork_children"))
    try:
        assert codes == [0, -signal.SIGTERM]
        worker.kill()
        until(lambda: ask_leader(fleet, "agent", id="forking")["state"] == "dead")
    finally:
        os.kill(orphan, signal.SIGKILL)
