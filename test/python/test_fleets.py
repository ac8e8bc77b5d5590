"""A full fleet, one below the oldest format, one with narrow permissions, and one with a deposed leader."""

import asyncio
import collections
import json
import subprocess

import nats
import pytest
from support import HERE, PATIENCE, Cluster, result, serving, shown, until, until_status

import conclave


def test_a_full_fleet_drains_and_no_step_runs_twice(tmp_path, app):
    runs, ended = collections.Counter(), set()

    async def grow():
        runs[conclave.step_key()] += 1
        return "x" * 17_000

    @app.workflow()
    async def child(ctx):
        await ctx.step("a", grow)
        await ctx.sleep("pause", 0.5)
        await ctx.step("b", grow)

    @app.workflow()
    async def family(ctx):
        await ctx.receive("go")
        await ctx.step("plan", grow)
        await ctx.sleep("pause", 0.5)
        # A beginning that the full fleet refuses must not make this step look cut off.
        right = ctx.step("right", grow, at_most_once=True)
        await asyncio.gather(ctx.step("left", grow), right, ctx.call("child", child, max_retries=0))
        ended.add(ctx.id)

    with Cluster(tmp_path) as cluster, conclave.blocking.connect(cluster.url, timeout=PATIENCE) as fleet:
        cluster.agent("leader", "small")
        # Together they need three times what the fleet has.
        started = [fleet.submit(family, max_retries=0) for _ in range(24)]
        for each in started:
            each.send({"type": "go"})
        with cluster.worker(app, slots=8):
            until(lambda: len(ended) == len(started))
    assert {key: count for key, count in runs.items() if count != 1} == {}
    assert len(runs) == 24 * 5


@pytest.mark.parametrize(
    ("joined", "assigned", "found"),
    [
        ({"terms": []}, None, "a ledger format below 10"),
        ({"terms": [], "format": 9}, None, "ledger format 9"),
        (None, {"format": 9}, "ledger format 9"),
    ],
)
def test_a_worker_leaves_a_live_fleet_below_format_10(cluster, app, joined, assigned, found):
    kinds, effects = [], []
    app.task("old")(lambda ctx: effects.append("ran"))

    async def on_join(message):
        request = json.loads(message.data)
        kinds.append(request["kind"])
        if joined or request["kind"] != "join":
            await message.respond(json.dumps({"term": 1, "heartbeatIntervalMs": 1000} | (joined or {})).encode())
        if assigned and request["kind"] == "join":
            work = {"kind": "work", "term": 1, "to": request["incarnation"], "isUnknown": False} | assigned
            work |= {"assign": [{"id": "a", "type": "old", "attempt": 1}], "abort": [], "vote": []}
            await leader.publish("_conclave.old.inbox.worker", json.dumps(work).encode())

    async def join():
        await leader.connect(cluster.url)
        await leader.subscribe("conclave.old.agent.join.worker", cb=on_join)
        await leader.flush()
        async with leader, asyncio.timeout(PATIENCE):
            try:
                await asyncio.to_thread(worker.run)
            finally:
                worker.stop()

    leader, worker = nats.NATS(), conclave.Worker(app, cluster.url, fleet="old", id="worker")
    with pytest.raises(conclave.ConclaveError, match=f"{found}.*roll to 0.10.0 first") as refusal:
        asyncio.run(join())
    assert (refusal.value.code, kinds, effects) == ("CONFLICT", ["join", "leave"], [])


def test_a_proposal_has_no_outside_voters(fleet):
    with pytest.raises(conclave.ConclaveError) as refusal:
        fleet.propose("release", voters=["grace"])
    assert (refusal.value.code, refusal.value.fields[0]["field"]) == ("INVALID", "voters")


def test_the_shipped_roles_suffice_with_credentials_files(app, caplog):
    @app.workflow()
    async def order(ctx, text: str):
        ctx.write("begun")
        request = await ctx.accept("ask")
        await request.reply("answered")
        return await ctx.call("echo", "ts-echo", await ctx.step("double", lambda: text * 2))

    command = ["node", HERE / "secured.mjs"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as server:
        logins = json.loads(server.stdout.readline())
        url = logins["shop"]["servers"]
        worker, shop = ({"creds": each["creds"], "tls_ca": each["tls"]["caFile"]} for each in logins.values())
        with (
            conclave.blocking.connect(
                url, timeout=PATIENCE, inbox_prefix="_INBOX_client.default.shop", **shop
            ) as fleet,
            serving(app, url, id="worker", **worker),
        ):
            run = fleet.submit(order, "x" * 300_000)
            until_status(run, "suspended")
            assert run.request({"type": "ask"}, timeout=PATIENCE) == "answered"
            assert result(run) == "x" * 600_000
            assert shown(run.output()) == ["begun"]
    assert "violation" not in caplog.text


def test_the_answer_of_a_deposed_leader_is_ignored(cluster):
    answers = [
        (2, {"status": "running"}),
        (1, {"code": "NOT_FOUND", "message": "there is no such task"}),
        (1, {"status": "pending"}),
        (2, {"status": "completed"}),
    ]

    async def answer(message):
        term, body = answers.pop(0)
        await leaders.publish(message.reply, json.dumps(body).encode(), headers={"Conclave-Term": str(term)})

    async def statuses():
        await leaders.connect(cluster.url)
        await leaders.subscribe("conclave.split.api.task", cb=answer)
        await leaders.flush()
        async with leaders, await conclave.connect(cluster.url, fleet="split", timeout=PATIENCE) as fleet:
            return [(await fleet.run("any").info())["status"] for _ in range(2)]

    leaders = nats.NATS()
    assert asyncio.run(statuses()) == ["running", "completed"]
