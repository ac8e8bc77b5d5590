import contextlib
import json
from pathlib import Path

import pytest
from support import Cluster

import conclave
from conclave import _losses


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("fleet")) as cluster:
        cluster.agent("leader")
        yield cluster


@pytest.fixture(scope="session")
def fleet(cluster):
    with conclave.blocking.connect(cluster.url) as fleet:
        yield fleet


@pytest.fixture
def app():
    return conclave.App()


@pytest.fixture
def serve(cluster, app):
    """Starts a worker for the test's app, until the test ends."""
    with contextlib.ExitStack() as stack:
        yield lambda **options: stack.enter_context(cluster.worker(app, **options))


@pytest.fixture
def warned(caplog):
    """Gives the warnings of lost values since its last call. Each may then come again."""

    def take():
        lines = [each.getMessage() for each in caplog.records if each.module == "_losses"]
        caplog.clear()
        _losses._warn.cache_clear()
        return lines

    take()
    return take


def pytest_addoption(parser):
    parser.addoption("--counts", help="write the numbers of passed and failed tests to this file, as vitest does")


def pytest_terminal_summary(terminalreporter, config):
    if path := config.getoption("--counts"):
        failed = [each for outcome in ("failed", "error") for each in terminalreporter.stats.get(outcome, [])]
        results = [
            {
                "name": f"test/python/{each.fspath}",
                "assertionResults": [
                    {"status": "failed", "title": each.head_line, "fullName": each.head_line, "failureMessages": []}
                ],
            }
            for each in failed
        ]
        counts = {"numPassedTests": len(terminalreporter.stats.get("passed", [])), "numFailedTests": len(failed)}
        Path(path).write_text(json.dumps(counts | {"testResults": results}))
