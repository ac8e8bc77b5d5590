"""The pytest fixture `conclave_fleet`: a real fleet for one test, started with `conclave up`."""

import contextlib
import json
import os
import shlex
import shutil
import socket
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import Future
from pathlib import Path
from typing import Any

import pytest

from . import blocking
from ._connection import VARIABLES
from ._keyring import KEY_VARIABLES
from .app import App
from .worker import Worker

#: How long a worker or the fleet may take to end, in seconds.
_PATIENCE = 60


class LocalFleet:
    """The value of the fixture `conclave_fleet`. Everything that it starts ends with the test."""

    def __init__(self, url: str, cleanups: contextlib.ExitStack) -> None:
        #: The URL of the fleet's NATS server.
        self.url = url
        #: A blocking client of the fleet.
        self.client = cleanups.enter_context(blocking.connect(url))
        self._cleanups = cleanups

    def serve(self, app: App, **options: Any) -> Worker:
        """
        Runs a worker in threads of this process, so that its handlers see the test's patches. It takes the options of
        `Worker`.
        """
        options.setdefault("drain", 0)
        worker = Worker(app, self.url, **options)
        ended: Future[None] = Future()

        def run() -> None:
            try:
                worker.run()
                ended.set_result(None)
            except BaseException as error:
                ended.set_exception(error)

        threading.Thread(target=run, name="conclave worker", daemon=True).start()
        self._cleanups.callback(ended.result, _PATIENCE)
        self._cleanups.callback(worker.stop)
        return worker


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini("conclave_command", "the conclave command (default: in node_modules/.bin, or on the PATH)")


@pytest.fixture
def conclave_fleet(
    pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> Iterator[LocalFleet]:
    """
    A pytest fixture that starts a real, empty fleet for one test. It points `NATS_URL` at that fleet, so the code under
    test cannot reach another.
    """
    with contextlib.ExitStack() as cleanups:
        url = cleanups.enter_context(_running(_command(pytestconfig), tmp_path_factory.mktemp("conclave")))
        for name in (
            "CONCLAVE_AGENT_ID",
            *KEY_VARIABLES.values(),
            *(name for names in VARIABLES.values() for name in names),
        ):
            monkeypatch.delenv(name, raising=False)
        monkeypatch.setenv("NATS_URL", url)
        yield LocalFleet(url, cleanups)


def _command(config: pytest.Config) -> list[str]:
    program, *arguments = shlex.split(config.getini("conclave_command")) or ["conclave"]
    folders = [str(each / "node_modules/.bin") for each in (config.rootpath, *config.rootpath.parents)]
    found = shutil.which(program, path=os.pathsep.join([*folders, *os.get_exec_path()]))
    if found is None:
        advice = "install Conclave's package for Node, or set conclave_command in pytest's configuration"
        pytest.fail(f"the command {program} is not found; {advice}", pytrace=False)
    return [os.path.abspath(found), *arguments]


@contextlib.contextmanager
def _running(command: list[str], folder: Path) -> Iterator[str]:
    """Gives the server's URL once the fleet has a leader. The project's own configuration does not apply."""
    # The default port would attract the workers that a developer has running.
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    # The agent has handlers for a demonstration, such as `scan`. Retired, it leaves those types to the test.
    options = ["--agents", "1", "--port", str(port), "--no-http", "--json", "--set", "agent.retired=true"]
    variables = {
        name: value
        for name, value in os.environ.items()
        if name == "CONCLAVE_NATS_SERVER" or not name.startswith(("CONCLAVE_", "NATS_"))
    }
    with subprocess.Popen(
        [*command, "up", *options], cwd=folder, env=variables, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE
    ) as process:
        try:
            if not any(json.loads(line).get("kind") == "up" for line in process.stdout or () if line.startswith(b"{")):
                pytest.fail("conclave up has failed; its standard error says why", pytrace=False)
            yield f"nats://127.0.0.1:{port}"
        finally:
            process.terminate()
            try:
                process.communicate(timeout=_PATIENCE)
            finally:
                process.kill()
