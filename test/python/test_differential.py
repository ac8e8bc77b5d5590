"""
Random programs mean on Conclave what they mean on plain asyncio, through suspensions, deferrals and kills of the worker
and the leader. A race may go either way, so the plain run gets its ends in the order that the durable run reports.
`SEED` sets the first seed, and `SEEDS` their number.
"""

import asyncio
import collections
import json
import os

import pytest
from programs import leaves_of, program_of, run_plainly
from support import PATIENCE, Cluster, result, until

import conclave


def compare(cluster, fleet, folder, count, disturb=None):
    first = int(os.environ.get("SEED", 1))
    seeds = range(first, first + int(os.environ.get("SEEDS", count)))
    effects = folder / "effects"
    effects.touch()

    def start_worker():
        arguments = ["--slots", "100", "--log-level", "error"]
        return cluster.worker_process("programs:app", *arguments, EFFECTS=str(effects))

    workers = [start_worker()]
    runs = {seed: fleet.submit("program", seed, max_retries=20) for seed in seeds}
    if disturb is not None:
        until(lambda: effects.read_text().count("\n") > len(seeds))
        disturb(workers[0])
        workers.append(start_worker())
    for seed, run in runs.items():
        for kind, name, _ in leaves_of(program_of(seed)):
            try:
                if kind == "receive":
                    run.send({"type": name})
            except conclave.ConclaveError as error:
                assert error.code == "ALREADY_ENDED"
    outcomes = {seed: result(run) for seed, run in runs.items()}
    for each in workers:
        each.kill()
    for seed, outcome in outcomes.items():
        assert asyncio.run(run_plainly(seed, outcome["trace"])) == outcome, f"seed {seed}"
    counts = collections.Counter()
    for seed, name, trace in map(json.loads, effects.read_text().splitlines()):
        counts[seed, name] += 1
        assert outcomes[seed]["trace"][: len(trace)] == trace, f"seed {seed}: {name} has acted on a forgotten history"
    for seed, outcome in outcomes.items():
        for name in outcome["trace"]:
            if name.startswith(("step", "thread", "flaky", "deferring", "call")):
                assert 1 <= counts[seed, name] <= (1 if disturb is None else 2), f"seed {seed}: {name}"


def test_programs_mean_the_same(cluster, fleet, tmp_path):
    compare(cluster, fleet, tmp_path, 100)


@pytest.mark.parametrize("count", [40, pytest.param(600, marks=pytest.mark.release)])
def test_programs_mean_the_same_after_kills_of_the_worker_and_the_leader(tmp_path, count):
    with Cluster(tmp_path) as cluster, conclave.blocking.connect(cluster.url, timeout=PATIENCE) as fleet:
        leader = cluster.agent("first")
        cluster.agent("second")
        assert json.loads(cluster.command("status", "--json"))["leader"] == "first"

        def disturb(worker):
            leader.kill()
            fleet.submit("ts-echo")
            worker.kill()

        compare(cluster, fleet, tmp_path, count, disturb)


@pytest.mark.release
def test_programs_mean_the_same_after_a_restart_of_nats(tmp_path):
    with Cluster(tmp_path) as cluster, conclave.blocking.connect(cluster.url, timeout=PATIENCE) as fleet:
        cluster.agent("only")
        compare(cluster, fleet, tmp_path, 100, lambda _: cluster.restart_server())
