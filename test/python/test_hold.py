"""A restore with a hold, on real servers."""

import subprocess

from support import HERE, PATIENCE, Cluster, result, until_status

import conclave

#: The first leader after a stop takes the ledger's time from this clock.
A_DAY_LATER = "data:text/javascript,const now = Date.now; Date.now = () => now() + 86400000;"


def test_a_message_during_a_hold_beats_its_timeout(tmp_path_factory, app):
    @app.workflow()
    async def order(ctx):
        return "cancelled" if await ctx.receive("payment", timeout=3600) is None else "shipped"

    backup, first, second = (tmp_path_factory.mktemp(name) for name in ("backup", "first", "second"))
    with Cluster(first) as cluster, conclave.blocking.connect(cluster.url, timeout=PATIENCE) as fleet:
        cluster.agent("leader")
        started = [fleet.submit(order) for _ in range(2)]
        with cluster.worker(app):
            for each in started:
                until_status(each, "suspended")
        cluster.command("backup", backup)
    with Cluster(second) as cluster, conclave.blocking.connect(cluster.url, timeout=PATIENCE) as fleet:
        cluster.command("restore", backup)
        command = ["node", "--import", A_DAY_LATER, HERE / "agent.mjs", cluster.url, "leader"]
        assert cluster.start(command, stdout=subprocess.PIPE).stdout.readline() == "joined\n"
        paid, unpaid = (fleet.run(each.id) for each in started)
        with cluster.worker(app):
            paid.send({"type": "paid"})
            assert unpaid.info()["status"] == "suspended"
            cluster.command("resume", "*")
            assert [result(paid), result(unpaid)] == ["shipped", "cancelled"]
