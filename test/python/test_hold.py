"""A restore with a hold, on real servers."""

import subprocess

import pytest
from support import HERE, PATIENCE, Cluster, result, until_status

import conclave

#: The first leader after a stop takes the ledger's time from this clock.
A_DAY_LATER = "data:text/javascript,const now = Date.now; Date.now = () => now() + 86400000;"


def test_a_message_during_a_hold_beats_its_timeout_and_a_cancellation_needs_a_choice(tmp_path_factory, app):
    refunded = []

    @app.workflow()
    async def order(ctx):
        try:
            return "cancelled" if await ctx.receive("payment", timeout=3600) is None else "shipped"
        except conclave.Cancelled:
            await ctx.step("refund", refunded.append, ctx.id)
            raise

    backup, first, second = (tmp_path_factory.mktemp(name) for name in ("backup", "first", "second"))
    with Cluster(first) as cluster, conclave.blocking.connect(cluster.url, timeout=PATIENCE) as fleet:
        cluster.agent("leader")
        started = [*(fleet.submit(order) for _ in range(5)), fleet.submit(order, group="shop:bulk")]
        with cluster.worker(app):
            for each in started:
                until_status(each, "suspended")
        cluster.command("backup", backup)
    with Cluster(second) as cluster, conclave.blocking.connect(cluster.url, timeout=PATIENCE) as fleet:
        cluster.command("restore", backup)
        command = ["node", "--import", A_DAY_LATER, HERE / "agent.mjs", cluster.url, "leader"]
        assert cluster.start(command, stdout=subprocess.PIPE).stdout.readline() == "joined\n"
        paid, unpaid, forced, *cleaned = (fleet.run(each.id) for each in started)
        with cluster.worker(app):
            paid.send({"type": "paid"})
            assert unpaid.info()["status"] == "suspended"
            with pytest.raises(conclave.ConclaveError, match="held after a restore"):
                forced.cancel()
            with pytest.raises(AssertionError, match="--cleanup"):
                cluster.command("cancel", forced.id)
            forced.cancel(force=True)
            cleaned[0].cancel(cleanup=True)
            cluster.command("cancel", cleaned[1].id, "--cleanup")
            cluster.command("cancel", "--group", "shop:bulk", "--cleanup", "--yes")
            cluster.command("resume", "*")
            assert [result(paid), result(unpaid)] == ["shipped", "cancelled"]
            for each in (forced, *cleaned):
                until_status(each, "cancelled")
            assert sorted(refunded) == sorted(each.id for each in cleaned)
