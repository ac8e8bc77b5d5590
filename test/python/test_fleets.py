"""A full fleet, one of an older format, one with narrow permissions, and one with a deposed leader."""

import asyncio
import collections
import json
import subprocess

import nats
import pytest
from support import HERE, NODE, PATIENCE, Cluster, result, serving, shown, until, until_status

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


def test_what_needs_format_7_says_so_before_any_effect(tmp_path, app, caplog):
    effects = []

    async def ignore(ctx, failed): ...

    @app.workflow(cleanup=60, on_failure=ignore)
    async def wiring(ctx):
        await ctx.save("status", await ctx.step("plain", effects.append, "plain"))
        await ctx.step("wire", effects.append, "wire", at_most_once=True)

    migrating = app.task("migrating", migrate=lambda payload, _: payload)(lambda ctx: effects.append("migrated"))
    with Cluster(tmp_path) as cluster, conclave.blocking.connect(cluster.url, timeout=PATIENCE) as fleet:
        cluster.agent("leader", "format-6")
        with cluster.worker(app):
            for handler in (wiring, migrating):
                assert until_status(fleet.submit(handler, max_retries=0), "failed")["error"]["code"] == "CONFLICT"
            until(lambda: "on_failure does not run below ledger format 7" in caplog.text)
        with pytest.raises(conclave.ConclaveError) as refusal:
            fleet.submit(wiring, carried={"tenant": "acme"})
    assert (refusal.value.code, effects) == ("CONFLICT", ["plain"])


def test_the_shipped_roles_suffice_with_credentials_files(app, caplog):
    @app.workflow()
    async def order(ctx, text: str):
        ctx.write("begun")
        request = await ctx.accept("ask")
        await request.reply("answered")
        return await ctx.call("echo", "ts-echo", await ctx.step("double", lambda: text * 2))

    command = [*NODE, HERE / "secured.mjs"]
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
