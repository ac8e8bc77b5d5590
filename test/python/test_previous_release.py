"""Workers of the previous release and of this one continue each other's workflows, under a leader of either."""

import contextlib
import os
import subprocess
from decimal import Decimal
from pathlib import Path

import pytest
from mixed_releases import Price, order
from support import COMMAND, HERE, PATIENCE, ROOT, Cluster, result, until, until_status

import conclave

pytestmark = pytest.mark.release


@pytest.fixture(scope="module")
def old_command():
    script = """
        const { oldRelease } = await import('./test/support/old-release.ts');
        console.log((await oldRelease())?.command ?? '');
    """
    printed = subprocess.check_output(["node", "--input-type=module", "--eval", script], cwd=ROOT, text=True).strip()
    if printed.startswith("SKIPPED"):
        print(printed)
        pytest.skip(printed)
    return Path(printed)


@pytest.mark.parametrize("leader", ["old", "new"])
@pytest.mark.parametrize("workers", ["old new old", "new old new"])
def test_a_workflow_moves_between_releases(tmp_path, old_command, leader, workers):
    packages = {"old": old_command.parents[2] / "src/python", "new": ROOT / "src/python"}
    effects = tmp_path / "effects"
    effects.touch()
    with Cluster(tmp_path) as cluster:
        command = ["node", old_command] if leader == "old" else COMMAND
        patient = ["--set", "settings.deadAfterIntervals=100", "--set", "settings.leaderSilenceMs=60000"]
        cluster.start(
            [*command, "agent", "--id", "leader", "--run", "unused=true", *patient], env=cluster.environment()
        )
        fleet = cluster.enter_context(conclave.blocking.connect(cluster.url, timeout=PATIENCE))
        run = fleet.submit(order, Price(amount=Decimal(1)))
        for turn, release in enumerate(workers.split()):
            path = os.pathsep.join(map(str, [packages[release], HERE]))
            worker = cluster.worker_process("mixed_releases:app", PYTHONPATH=path, EFFECTS=str(effects))
            until(lambda turn=turn: f"decline {turn}" in effects.read_text())
            until_status(run, "suspended")
            if turn < 2:
                worker.terminate()
                worker.wait()
            run.send({"type": "go"})
        assert result(run) == Price(amount=Decimal("4.30"))
    assert effects.read_text().splitlines() == [f"{what} {turn}" for turn in range(3) for what in ("charge", "decline")]


def test_under_the_old_leader_an_index_is_left_out_and_its_queries_wait_for_the_upgrade(tmp_path, old_command, app):
    @app.workflow(index={"site": str})
    async def indexed(ctx, site: str):
        ctx.index(site="south")
        return await ctx.step("echo", str, site)

    with Cluster(tmp_path) as cluster:
        agent = ["agent", "--no-handlers", "--set", "settings.formatDelayMs=1", "--id"]
        old = cluster.start(["node", old_command, *agent, "old"], env=cluster.environment())
        fleet = cluster.enter_context(conclave.blocking.connect(cluster.url, timeout=PATIENCE))
        cluster.enter_context(cluster.worker(app))
        assert result(fleet.submit(indexed, "north")) == "north"
        open = fleet.submit("unhandled")
        queries = [fleet.count_tasks, lambda type: fleet.tasks(type, where={"site": 1})]
        for query in [*queries, lambda type: fleet.send_many(type, "news")]:
            with pytest.raises(conclave.ConclaveError, match="upgrade the electable agents") as refusal:
                query("unhandled")
            assert refusal.value.code == "CONFLICT"
        assert open.info()["status"] == "pending"

        old.terminate()
        old.wait()
        cluster.start([*COMMAND, *agent, "new"], env=cluster.environment())

        def is_found():
            result(fleet.submit(indexed, "north"))
            with contextlib.suppress(conclave.ConclaveError):
                return fleet.count_tasks(indexed, where={"site": "south"}).total

        until(is_found)
