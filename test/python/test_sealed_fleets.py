"""Clients and workers in fleets with encryption keys."""

import asyncio
import contextlib
import json
import re
import threading

import nats
import pytest
from pydantic import BaseModel
from support import PATIENCE, ROOT, Cluster, result, subscribed, until, until_status

import conclave

OLD, NEW = (each["text"] for each in json.loads((ROOT / "test/sealing/vectors.json").read_text())["keys"])
KINDS = """
    payload large name tag group key carried index step saved output log field progress error failure child message
    request answer result schedule proposal reason schema label
"""


def mark(kind):
    assert kind in KINDS.split()
    return f"marker_{kind}_"


def kinds_in(chunks):
    return {found.decode() for each in chunks for found in re.findall(rb"marker_([a-z]+)_", each)}


def contents_of(folder):
    return [each.read_bytes() for each in folder.rglob("*") if each.is_file()]


@contextlib.contextmanager
def overheard(url):
    """Gives a list of all that a subscriber to every subject gets."""
    chunks, loop = [], asyncio.new_event_loop()

    async def note(message):
        chunks.append(f"{message.subject} {message.reply} {message.headers}".encode() + message.data)

    async def listen():
        client = await nats.connect(url)
        await client.subscribe(">", cb=note)
        await subscribed(client)
        return client

    (thread := threading.Thread(target=loop.run_forever, daemon=True)).start()
    client = asyncio.run_coroutine_threadsafe(listen(), loop).result()
    try:
        yield chunks
    finally:
        asyncio.run_coroutine_threadsafe(client.drain(), loop).result()
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()


class Order(BaseModel):
    """marker_schema_"""

    text: str


@pytest.mark.parametrize("keys", [OLD, None], ids=["sealed", "unsealed"])
def test_nats_sees_the_users_data_only_without_a_key(tmp_path, tmp_path_factory, app, keys):
    large, may_go_on = mark("large") * 30_000, threading.Event()

    @app.vote()
    def vote(proposal):
        return "approve", mark("reason")

    @app.task()
    def fails(ctx, text: str):
        raise conclave.DoNotRetry(mark("failure"))

    @app.workflow(index={"site": lambda _: mark("index")})
    async def marked(ctx, order: Order):
        def work():
            ctx.write(mark("output"))
            ctx.log(mark("log"), field=mark("field"))
            ctx.progress(0.5, mark("progress"))
            may_go_on.wait(PATIENCE)
            return [mark("step"), large]

        def refuse():
            raise conclave.DoNotRetry(mark("error"))

        assert await ctx.step("work", work) == [mark("step"), large]
        await ctx.save("saved", mark("saved"))
        with contextlib.suppress(conclave.DoNotRetry):
            await ctx.step("refuse", refuse)
        with contextlib.suppress(conclave.ChildFailed):
            await ctx.call("child", fails, mark("child"))
        decided = await ctx.ask("vote", "question", mark("proposal"), timeout=PATIENCE)
        message, request = await ctx.receive("message"), await ctx.accept("request")
        await request.reply(mark("answer"))
        return [mark("result"), order.text, decided.ballots[0].reason, message, request.message, dict(ctx.carried)]

    with Cluster(tmp_path) as cluster, overheard(cluster.url) as messages:
        cluster.agent("leader", **({"CONCLAVE_ENCRYPTION_KEYS": keys} if keys else {}))
        fleet = cluster.enter_context(conclave.blocking.connect(cluster.url, timeout=PATIENCE, encryption_keys=keys))
        cluster.enter_context(cluster.worker(app, labels={"zone": mark("label")}, encryption_keys=keys))
        fleet.schedule("yearly", fails, mark("schedule"), cron="0 0 1 1 *")
        options = {"name": mark("name"), "tags": [mark("tag")], "group": f"tenant:{mark('group')}"}
        options |= {"idempotency_key": mark("key"), "carried": {"tenant": mark("carried")}}
        run = fleet.submit(marked, Order(text=mark("payload")), **options)
        until(lambda: run.info().get("progress"))
        # The step is still running, so these come from the worker's backlog.
        pieces = run.output()
        assert (next(pieces).value, next(pieces).text) == (mark("output"), mark("log"))
        may_go_on.set()
        run.send(mark("message"))
        assert run.request(mark("request"), timeout=PATIENCE) == mark("answer")
        expected = [*map(mark, ["result", "payload", "reason", "message", "request"]), {"tenant": mark("carried")}]
        assert (result(run), list(pieces), run.saved("saved")) == (expected, [], mark("saved"))
        assert fleet.count_tasks(marked, where={"site": mark("index")}, tag=mark("tag")).total == 1
        backup, given_keys = tmp_path_factory.mktemp("backup"), ["--set", f"encryptionKeys={keys}"] if keys else []
        cluster.command("backup", backup, *given_keys)
    # A backup is compressed, so it is read as the server stores it.
    with Cluster(restored := tmp_path_factory.mktemp("restored")) as other:
        other.command("restore", backup, *given_keys)
    stored, backed_up = contents_of(tmp_path), contents_of(backup) + contents_of(restored)
    everything = set() if keys else set(KINDS.split())
    assert kinds_in(messages) == everything
    # Progress is never stored.
    assert kinds_in(stored) | {"progress"} == kinds_in(backed_up) | {"progress"} == everything | {"progress"}
    assert not any(OLD[13:].encode() in each for each in [*messages, *stored, *backed_up])


def test_without_the_key_a_call_fails_and_a_worker_waits_until_the_leader_has_its_key(tmp_path, app, caplog):
    @app.workflow()
    async def waits(ctx):
        return await ctx.receive("go")

    with Cluster(tmp_path) as cluster:
        leader = cluster.agent("leader", CONCLAVE_ENCRYPTION_KEYS=OLD)
        fleet = cluster.enter_context(conclave.blocking.connect(cluster.url, encryption_keys=[OLD, NEW]))
        run = fleet.submit(waits)
        for keys in (None, NEW):
            with conclave.blocking.connect(cluster.url, timeout=PATIENCE, encryption_keys=keys) as stranger:
                stranger._twin._api._timeout = 0
                until(lambda stranger=stranger: code_of(stranger.submit, waits) == "NO_KEY")
        caplog.clear()
        cluster.enter_context(cluster.worker(app, encryption_keys=[NEW, OLD]))
        until(lambda: "accepts only" in caplog.text)
        assert [each["status"] for each in fleet.tasks(waits)] == ["pending"]
        leader.terminate()
        leader.wait()
        cluster.agent("successor", CONCLAVE_ENCRYPTION_KEYS=f"{NEW},{OLD}")
        until_status(run, "suspended")
        run.send("done")
        assert result(run) == "done"


def code_of(call, *arguments):
    with pytest.raises(conclave.ConclaveError) as refusal:
        call(*arguments)
    return refusal.value.code
