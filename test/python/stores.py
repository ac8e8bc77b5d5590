"""Opens the Python stores of earlier releases."""

import contextlib
import json
import subprocess
import time

import pytest
from support import PATIENCE, ROOT, Cluster, result

import conclave


def unpacked(commit, folder):
    subprocess.run(
        ["tar", "-xzf", ROOT / f"test/migrations/stores/store-python-{commit}.tar.gz", "-C", folder], check=True
    )
    return folder


@contextlib.contextmanager
def continued_fleet(store, app, **worker_options):
    """Gives the cluster and a client while a worker runs the app, and then verifies the ledger."""
    with Cluster(store) as cluster:
        cluster.agent("leader", program="store-agent.mjs")
        with (
            cluster.worker(app, fleet="python", slots=20, **worker_options),
            conclave.blocking.connect(cluster.url, fleet="python", timeout=PATIENCE) as fleet,
        ):
            yield cluster, fleet
        cluster.command("verify", "--fleet", "python")


def finish(run):
    run.send({"type": "go"})
    return result(run)


def skip_if_year_old(run):
    if time.time() - run.info()["submittedAt"] / 1000 > 364 * 86_400:
        pytest.skip("a cleanup or a vote lasts at most a year, and the store is older")


def steps_made(store):
    """What was noted of each step that ran before the store was closed."""
    return dict(map(json.loads, (store / "made.jsonl").read_text().splitlines()))
