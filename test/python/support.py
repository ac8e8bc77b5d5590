"""Real servers, agents and workers for the tests. Everything listens on the loopback interface."""

import asyncio
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import threading
import time
from pathlib import Path

import conclave

HERE = Path(__file__).parent
ROOT = HERE.parent.parent
COMMAND = ["node", str(ROOT / "dist/lib/command.cjs")]
#: In seconds. Only a test that fails waits this long.
PATIENCE = 120


def until(condition):
    deadline = time.monotonic() + PATIENCE
    while not (found := condition()):
        assert time.monotonic() < deadline, "the awaited state has not come"
        time.sleep(0.02)
    return found


async def eventually(condition):
    async with asyncio.timeout(PATIENCE):
        while not condition():
            await asyncio.sleep(0.02)


async def subscribed(client):
    """Returns when the server has the client's subscriptions. The first ping of nats-py can overtake them."""
    await client.flush(PATIENCE)
    await client.flush(PATIENCE)


def until_status(run, status):
    info = until(lambda: (info := run.info())["status"] in (status, "completed", "failed", "cancelled") and info)
    assert info["status"] == status, json.dumps(info)
    return info


def result(run):
    try:
        return run.result(timeout=PATIENCE)
    except TimeoutError:
        raise AssertionError(f"the task has not ended: {json.dumps(run.info())}") from None


def ask_leader(fleet, operation, **request):
    """An operation for which the package has no method."""
    return fleet._thread.wait(fleet._twin._api.call(operation, request))


def guide_samples():
    return re.findall(r"```python\n(.*?)```", (ROOT / "docs/guides/python.md").read_text(), re.S)


def shown(pieces):
    """The values that a reader is left with."""
    kept = []
    for piece in pieces:
        kept = [each for each in kept if not piece.withdraws(each)] if piece.kind == "restart" else [*kept, piece]
    return [each.value if each.kind == "value" else each.kind for each in kept if each.kind != "log"]


@contextlib.contextmanager
def serving(app, url, **options):
    """Runs the app in threads of this process."""
    worker = conclave.Worker(app, url, **{"drain": 0.2} | options)
    thread = threading.Thread(target=worker.run, daemon=True)
    thread.start()
    try:
        yield worker
    finally:
        worker.stop()
        thread.join(PATIENCE)
        assert not thread.is_alive()


class Cluster(contextlib.ExitStack):
    """A nats-server, and the processes that a test starts on it."""

    def __init__(self, folder, config="", scheme="nats"):
        super().__init__()
        (folder / "nats.conf").write_text(config)
        own = ROOT / ".local/bin/nats-server"
        program = os.environ.get("CONCLAVE_NATS_SERVER") or (own if own.exists() else shutil.which("nats-server"))
        options = ["-c", folder / "nats.conf", "-js", "-sd", folder, "--ports_file_dir", folder]
        self._command = [program, "-a", "127.0.0.1", *options]
        self._server = self.start([*self._command, "-p", "-1"], stderr=subprocess.DEVNULL)
        ports = until(lambda: next((text for each in folder.glob("*.ports") if (text := each.read_text())), None))
        self.url = f"{scheme}://{json.loads(ports)['nats'][0].partition('://')[2]}"

    def restart_server(self):
        self._server.terminate()
        self._server.wait()
        self._server = self.start([*self._command, "-p", self.url.rpartition(":")[2]], stderr=subprocess.DEVNULL)

    def start(self, command, **options):
        process = self.enter_context(subprocess.Popen(command, text=True, **options))
        self.callback(process.kill)
        return process

    def agent(self, id, *mode, program="agent.mjs", **variables):
        command = ["node", HERE / program, self.url, id, *mode]
        process = self.start(command, stdout=subprocess.PIPE, env=os.environ | variables)
        assert process.stdout.readline() == "joined\n"
        return process

    def environment(self, **more):
        inherited = {key: value for key, value in os.environ.items() if not key.startswith(("NATS_", "CONCLAVE_"))}
        return inherited | {"PYTHONPATH": os.pathsep.join(sys.path), "NATS_URL": self.url} | more

    def worker_process(self, app, *arguments, **variables):
        command = [sys.executable, "-m", "conclave", app, *arguments]
        return self.start(command, env=self.environment(**variables))

    def worker(self, app, **options):
        return serving(app, self.url, **options)

    def command(self, *arguments):
        ended = subprocess.run([*COMMAND, *arguments], env=self.environment(), capture_output=True, text=True)
        assert ended.returncode == 0, ended.stdout + ended.stderr
        return ended.stdout
