"""A workflow declares an index, and a client finds, counts and messages tasks by it."""

import asyncio
import enum
import math
import threading
from datetime import UTC, datetime

import pytest
from pydantic import BaseModel
from support import PATIENCE, ask_leader, guide_samples, result, until, until_status

import conclave
from conclave import _send_many_step, _tries
from conclave._agent import Agent
from conclave.testing import FakeContext, WouldWait

#: At most two messages of this size fit into a batch.
LARGE = "x" * 200_000
DUE = datetime(2030, 1, 1, tzinfo=UTC)
DUE_MS = round(DUE.timestamp() * 1000)


class Order(BaseModel):
    site: str | None
    amount: int = 1


class Stage(enum.StrEnum):
    NEW = "new"


INDEX = {"site": lambda order: order.site, "amount": lambda order: order.amount, "stage": lambda _: Stage.NEW}


def refusal_of(call, *arguments, **options):
    with pytest.raises(conclave.ConclaveError) as refusal:
        call(*arguments, **options)
    return refusal.value.code, refusal.value.fields[0]["field"] if refusal.value.fields else None


def test_the_index_follows_the_handler_through_steps_waits_and_replays(app, serve, fleet):
    may_end = threading.Event()

    @app.workflow(index=INDEX | {"due": lambda _: None})
    async def staged(ctx, order: Order):
        order.site = "changed by the handler"
        await ctx.step("check", may_end.wait, PATIENCE)
        try:
            ctx.index(stage="checked", due=DUE)
            await ctx.receive("paid")
            ctx.index(stage="paid")
            await ctx.receive("shipped")
        finally:
            ctx.index(stage="closed")

    serve()
    run = fleet.submit(staged, Order(site="north"))
    first = {"site": "north", "amount": 1, "stage": "new", "due": None}
    assert until(lambda: run.info().get("index")) == first
    may_end.set()
    assert until_status(run, "suspended")["index"] == first | {"stage": "checked", "due": DUE_MS}
    assert len(fleet.tasks(staged, where={"due": DUE})) == len(fleet.tasks(staged, where={"due": {"gt": "1h"}})) == 1
    run.send("paid")
    until(lambda: fleet.tasks(staged, where={"stage": "paid"}, status="suspended"))
    run.send("shipped")
    result(run)
    assert run.info()["index"] == first | {"stage": "closed", "due": DUE_MS}


def test_a_client_filters_counts_and_sends(app, serve, fleet, monkeypatch):
    monkeypatch.setattr(conclave.client, "_PAGE_ITEMS_MAX", 2)

    @app.workflow(index=INDEX)
    async def found(ctx, order: Order) -> tuple[datetime, int | str]:
        return await ctx.receive("news", tuple[datetime, int | str])

    serve()
    sites = ["north", "north", "south", None, "x" * 129]
    runs = [
        fleet.submit(found, Order(site=site, amount=number), tags=["all", f"side-{number % 2}"])
        for number, site in enumerate(sites)
    ]
    infos = [until_status(run, "suspended") for run in runs]
    assert infos[4]["indexError"].startswith("index.site: TypeError: must be a str of at most 128")

    def listed(**filter):
        tasks = fleet.tasks(found, **filter)
        return [[run.id for run in runs].index(each["id"]) for each in tasks], tasks.unindexed

    assert listed(where={"site": "north"}) == ([0, 1], 1)
    assert listed(where={"site": None}, tag=["all", "side-1"]) == ([3], 0)
    assert listed(where={"site": {"in": {"north", None}}, "amount": {"gte": 0, "lt": 9}}) == ([0, 1, 3], 1)
    assert (listed(unindexed=True), listed(state=["a", "b"])) == (([4], 0), ([], 0))
    assert fleet.count_tasks(found) == conclave.TaskCount(5, 0, [])
    counted = fleet.count_tasks(found, where={"amount": {"lt": 3}}, by="site")
    assert counted == conclave.TaskCount(3, 1, [("north", 2), ("south", 1)])
    assert refusal_of(fleet.tasks, found, where={"colour": "red"})[0] == "INVALID"
    assert refusal_of(fleet.tasks, found, where={"site": {"lt": datetime(2030, 1, 1)}}) == ("INVALID", "where.site.lt")
    assert refusal_of(fleet.count_tasks, found, order="newest") == ("INVALID", "order")

    news, north = (DUE, "7"), {"where": {"site": "north"}, "idempotency_key": "wave"}
    assert refusal_of(fleet.send_many, found, news, **north)[0] == "CONFLICT"
    assert refusal_of(fleet.send_many, found, news, search="north") == ("INVALID", "search")
    north["skip_unindexed"] = True
    assert fleet.send_many(found, news, dry_run=True, **north) == conclave.SentMany(2, [], 1)
    assert fleet.send_many(found, news, limit=1, **north).count == 1
    assert result(runs[0]) == news and runs[1].info()["status"] == "suspended"
    assert fleet.send_many(found, news, **north).count == 2
    assert result(runs[1]) == news and fleet.count_tasks(found, status="open").total == 3
    for run in runs[2:]:
        run.cancel(force=True)


def test_a_bulk_send_continues_through_its_batches(fleet):
    runs = [fleet.submit("batched-send") for _ in range(5)]
    assert fleet.send_many("batched-send", LARGE) == conclave.SentMany(5, [], 0)
    for run in runs:
        run.cancel()


@pytest.fixture
def batches(monkeypatch):
    """The requests of the workflows' bulk sends. The batch after the first meets what is in `troubles`, in turn."""
    requests, troubles, ask = [], [], Agent.ask_as_client

    async def noting(self, operation, request):
        requests.append(request)
        if len(requests) > 1 and troubles:
            code = troubles.pop(0)
            await asyncio.Future() if code == "hang" else None
            raise conclave.ConclaveError(code, "trouble")
        return await ask(self, operation, request)

    monkeypatch.setattr(Agent, "ask_as_client", noting)
    monkeypatch.setattr(_send_many_step, "_OUTAGE_BACKOFF_MS", 1)
    monkeypatch.setattr(_tries, "_PATIENT_MS", 0)
    monkeypatch.setattr(_tries, "_PATIENT_TRIES", 1)
    return requests, troubles


@pytest.fixture
def readers(fleet, request):
    """Their type, and a function that gives the number of messages of each."""
    type = f"reader-{abs(hash(request.node.name))}"
    runs = [fleet.submit(type) for _ in range(3)]
    yield type, lambda: [len(ask_leader(fleet, "workflow", id=run.id, preview=0)["messages"]) for run in runs]
    for run in runs:
        run.cancel()


@pytest.mark.parametrize("trouble", ["outage", "crash", "crash for days"])
def test_a_workflow_sends_to_many_once_in_one_step(app, cluster, fleet, batches, readers, monkeypatch, trouble):
    (requests, troubles), (type, unread) = batches, readers
    troubles += ["NO_LEADER", "LIMIT_REACHED", "TIMEOUT"] if trouble == "outage" else ["hang"]

    @app.workflow(f"to-{type}")
    async def publish(ctx) -> conclave.SentMany:
        sent = await ctx.send_many("publish", type, LARGE)
        await ctx.sleep("replay", 0.101)
        return sent

    with cluster.worker(app):
        run = fleet.submit(publish)
        until(lambda: not troubles)
    if trouble == "crash for days":
        monkeypatch.setattr(_send_many_step, "_PROGRESS_KEPT_MS", 0)
    with cluster.worker(app):
        assert result(run) == conclave.SentMany(3, [], 0)
    assert unread() == [1, 1, 1]
    assert ("continues" in requests[2]) == (trouble == "crash for days")


def test_a_bulk_send_that_is_refused_midway_is_undone(app, serve, fleet, batches, readers):
    (requests, troubles), (type, unread), undone = batches, readers, []
    troubles.append("INVALID")

    @app.workflow()
    async def recalled(ctx):
        await ctx.send_many("publish", type, LARGE, undo=lambda undo: undone.append(undo.result))
        await ctx.commit()

    serve()
    error = until_status(fleet.submit(recalled), "failed")["error"]
    assert "were sent the message, then a batch failed" in error["message"]
    assert (undone, len(requests), unread()[0]) == ([None], 2, 1)


def test_the_fake_records_a_bulk_send(app):
    @app.workflow()
    async def publish(ctx) -> int:
        return (await ctx.send_many("news", "reader", {"text": "hello"}, name="ada", limit=5, undo=False)).count

    assert asyncio.run((fake := FakeContext(publish)).run()) == 0
    assert fake.sent == {"news": {"to": {"type": "reader", "name": "ada", "limit": 5}, "message": {"text": "hello"}}}
    assert asyncio.run(FakeContext(publish, results={"news": conclave.SentMany(4, [], 0)}).run()) == 4


def test_the_values_of_another_version_are_unindexed(app, cluster, fleet):
    async def waits(ctx, order: Order):
        while True:
            await ctx.receive(f"news {ctx.now()}")

    newer = conclave.App()
    old = app.workflow("reindexed", index=INDEX)(waits)
    newer.workflow("reindexed", version=2, index=INDEX | {"amount": lambda order: 100 * order.amount})(waits)
    with cluster.worker(app):
        run = fleet.submit(old, Order(site="north"))
        until_status(run, "suspended")
    with cluster.worker(newer):
        until(lambda: fleet.count_tasks(old, where={"amount": 1}) == conclave.TaskCount(0, 1, []))
        assert fleet.send_many(old, "wake", unindexed=True).count == 1
        until(lambda: fleet.count_tasks(old, where={"amount": 100}) == conclave.TaskCount(1, 0, []))
    run.cancel(force=True)


def test_the_sample_of_the_guide(cluster, fleet):
    handlers, _, _, sample, _ = guide_samples()
    exec(handlers + sample, names := {})
    with cluster.worker(names["app"]):
        small, large = (fleet.submit(names["review"], {"id": 1, "item": "tea", "amount": each}) for each in (12, 99))
        until_status(small, "suspended"), until_status(large, "suspended")
        fleet._thread.wait(names["approve_small_orders"](fleet._twin))
        assert (result(small).by, large.info()["status"]) == ("ada", "suspended")
    large.cancel(force=True)


@pytest.mark.parametrize("value", ["😀" * 65, "\ud800", math.nan, 2**53, datetime(2030, 1, 1), [], b""], ids=ascii)
def test_a_bad_value_is_an_error_until_the_handler_replaces_it(app, value):
    @app.workflow(index={"field": lambda _: -0.0, "other": lambda payload: 1 / payload})
    async def indexed(ctx, divisor: int):
        ctx.index(field=value)
        await ctx.receive("mend")
        ctx.index(field=True)

    fake = FakeContext(indexed)
    with pytest.raises(WouldWait):
        asyncio.run(fake.run(1))
    assert (fake.index, fake.index_error[:22]) == ({}, "index.field: TypeError")
    asyncio.run((fake := FakeContext(indexed, messages=[1])).run(2))
    assert (fake.index, fake.index_error) == ({"field": True, "other": 0.5}, None)
    asyncio.run((fake := FakeContext(indexed, messages=[1])).run(0))
    assert (fake.index, fake.index_error[:30]) == ({}, "index.other: ZeroDivisionError")


def test_mistakes_in_an_index_are_refused(app):
    async def handler(ctx, name: str):
        await ctx.step("inside", lambda: ctx.index(site=1), retries=0) if name == "site" else ctx.index(**{name: 1})

    for index in [{}, [str], {"a-b": str}, {f"f{number}": str for number in range(9)}]:
        assert refusal_of(app.workflow(index=index), handler) == ("INVALID", "index")
    for index in [{"site": "north"}, {"site": handler}]:
        assert refusal_of(app.workflow(index=index), handler) == ("INVALID", "index.site")
    indexed = app.workflow(index={"site": str})(handler)
    assert refusal_of(asyncio.run, FakeContext(indexed).run("site")) == ("INVALID", "index")
    assert refusal_of(asyncio.run, FakeContext(indexed).run("colour")) == ("INVALID", "index.colour")
