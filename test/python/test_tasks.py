"""The client, and the worker with plain tasks."""

import asyncio
import contextlib
import sys
import threading
import time
from datetime import UTC, datetime, timedelta
from decimal import Decimal

import pytest
from pydantic import BaseModel
from support import PATIENCE, result, shown, until, until_status

import conclave


class Order(BaseModel):
    item: str
    price: Decimal
    at: datetime


class Overdrawn(Exception):
    missing: int


ORDER = Order(item="herbata 🍵", price=Decimal("1.10"), at=datetime(2026, 1, 2, tzinfo=UTC))


def test_payload_and_result_have_the_annotated_types(app, serve, cluster):
    @app.task()
    async def doubled(ctx, order: Order) -> list[Order]:
        return [order, order]

    async def main():
        async with await conclave.connect(cluster.url) as fleet:
            runs = await asyncio.gather(*(fleet.submit(doubled, ORDER) for _ in range(50)))
            return await asyncio.gather(*(each.result(timeout=PATIENCE) for each in runs))

    serve()
    assert asyncio.run(main()) == [[ORDER, ORDER]] * 50


def test_bad_input_names_the_field(app, serve, fleet):
    @app.task()
    async def priced(ctx, order: Order): ...

    serve()
    for call, text in [
        (lambda: fleet.submit(priced, {"item": "tea"}), "payload.price: Field required"),
        (lambda: fleet.submit("priced", object()), "payload cannot be stored as JSON"),
        (lambda: fleet.submit("priced", priority=11), "priority"),
        (lambda: fleet.submit("priced", prio=1), "prio is not an option"),
        (lambda: fleet.submit("priced", delay="1h"), "delay must be a timedelta"),
        (lambda: fleet.submit("priced", cost=0), "cost"),
        (lambda: fleet.submit("priced", backoff={"longest": 1}), "backoff.longest is not an option"),
        (lambda: fleet.submit("priced", run_at=datetime(2030, 1, 1)), "run_at must be a datetime with a time zone"),
        (lambda: conclave.RetryLater(1, pause=True), "pause must be the name of a pause"),
        (lambda: fleet.run("*"), "id must be"),
    ]:
        with pytest.raises(conclave.ConclaveError, match=text) as refusal:
            call()
        assert refusal.value.code == "INVALID"
    untyped = fleet.submit("priced", {"item": "tea"})
    with pytest.raises(conclave.TaskFailed, match=r"payload\.price: Field required"):
        result(untyped)
    assert untyped.info()["attempt"] == 1


def test_errors_use_retries_unless_they_say_otherwise(app, serve, fleet):
    @app.task()
    async def failing(ctx, how: str):
        ctx.log("about to fail")
        if how == "later" and ctx.attempt > 2:
            return "done"
        if how == "exit":
            sys.exit(3)
        raise {"plain": KeyError("k"), "final": conclave.DoNotRetry("no"), "later": conclave.RetryLater(0.01)}[how]

    serve()
    for how, attempts, name in [("plain", 2, "KeyError"), ("final", 1, "DoNotRetry"), ("exit", 2, "RuntimeError")]:
        run = fleet.submit(failing, how, max_retries=1)
        with pytest.raises(conclave.TaskFailed) as failure:
            result(run)
        assert (failure.value.__cause__.name, run.info()["attempt"]) == (name, attempts)
        assert run.info()["attempts"][-1]["log"] == "about to fail"
    assert result(fleet.submit(failing, "later", max_retries=0)) == "done"


def test_cost_backoff_and_times_reach_the_fleet(fleet):
    at = datetime.now(UTC).replace(microsecond=0) + timedelta(days=1)
    info = fleet.submit("later", cost=3000, backoff={"first": 2, "max": timedelta(minutes=5)}, run_at=at).info()
    assert (info["cost"], info["backoff"]) == (3000, {"firstMs": 2000, "maxMs": 300_000})
    assert (info["status"], info["notBefore"]) == ("scheduled", at.timestamp() * 1000)
    info = fleet.submit("later", name="a", replaces=True, delay=3600, max_delay=7200, backoff=1.5).info()
    assert (info["maxDelayMs"], info["backoff"]) == (7_200_000, {"firstMs": 1500})


def test_retry_later_pauses_other_tasks(app, serve, fleet):
    @app.task()
    async def throttled(ctx):
        raise conclave.RetryLater(3600, "HTTP 429", pause="type:throttled")

    @app.task()
    async def other(ctx): ...

    serve()
    until_status(fleet.submit(throttled), "scheduled")
    second = fleet.submit(throttled)
    result(fleet.submit(other))
    assert (second.info()["status"], second.info()["attempt"]) == ("pending", 0)


def test_one_result_that_the_leader_refuses_fails_no_other_task(app, serve, fleet):
    release = asyncio.Event()
    begun = []

    @app.task()
    async def nested(ctx, depth: int):
        begun.append(depth)
        if len(begun) == 3:
            release.set()
        await release.wait()
        value = 1
        for _ in range(depth):
            value = [value]
        return value

    serve()
    first, deep, last = (fleet.submit(nested, depth) for depth in (1, 90, 2))
    assert (result(first), result(last)) == ([1], [[1]])
    with pytest.raises(conclave.TaskFailed, match=r"deep|nest"):
        result(deep)


def test_plain_functions_run_in_threads_up_to_the_slots(app, serve, fleet):
    meeting = threading.Barrier(12)

    @app.task()
    def meet(ctx) -> int:
        return meeting.wait(PATIENCE)

    serve(slots=12)
    assert sorted(map(result, [fleet.submit(meet) for _ in range(12)])) == list(range(12))


def test_heartbeats_go_on_while_a_handler_blocks_the_loop(app, serve, fleet):
    release = threading.Event()

    @app.task()
    async def blocker(ctx):
        ctx.progress(0.25, "a quarter")
        release.wait(PATIENCE)

    serve()
    run = fleet.submit(blocker)
    # Only a heartbeat carries progress.
    progress = until(lambda: until_status(run, "running")["progress"])
    release.set()
    result(run)
    assert (progress["share"], progress["note"]) == (0.25, "a quarter")


def test_cancellation_reaches_coroutines_and_threads(app, serve, fleet):
    events = []

    @app.task()
    async def sleeper(ctx):
        events.append("sleeps")
        try:
            await asyncio.sleep(PATIENCE)
        finally:
            events.append("freed")

    @app.task()
    def poller(ctx):
        events.append("polls")
        until(lambda: ctx.is_cancelled)
        time.sleep(0.05)
        events.append("noticed")

    serve()
    for type, began, ended in [(sleeper, "sleeps", "freed"), (poller, "polls", "noticed")]:
        run = fleet.submit(type)
        until(lambda: began in events)  # noqa: B023
        assert run.cancel() == "cancelling"
        with pytest.raises(conclave.TaskFailed) as failure:
            result(run)
        assert (failure.value.status, events[-1]) == ("cancelled", ended)


def test_a_time_limit_stops_the_handler(app, serve, fleet):
    @app.task()
    async def endless(ctx):
        await asyncio.sleep(PATIENCE)

    serve()
    run = fleet.submit(endless, timeout=0.1, max_retries=0)
    with pytest.raises(conclave.TaskFailed):
        result(run)
    assert run.info()["attempts"][0]["end"] == "timedOut"


def test_output_is_read_live_and_late_without_what_a_retry_repeats(app, serve, fleet):
    release = threading.Event()

    @app.task()
    def printer(ctx):
        ctx.log("warming up", attempt=ctx.attempt)
        ctx.write(f"attempt {ctx.attempt}")
        if ctx.attempt == 1:
            release.wait(PATIENCE)
            raise OSError("paper jam")
        for page in range(3000):
            ctx.write(page)

    serve()
    run = fleet.submit(printer)
    reader = run.output()
    live = [next(reader), next(reader)]
    assert (live[0].text, live[0].fields, live[1].value) == ("warming up", {"attempt": 1}, "attempt 1")
    release.set()
    expected = ["attempt 2", *range(3000)]
    assert shown([*live, *reader]) == expected
    assert shown(run.output()) == expected
    assert result(fleet.submit("ts-reader", run.id)) == expected


def test_output_that_is_gone_is_a_gap(app, cluster, fleet):
    @app.task()
    async def brief(ctx):
        ctx.write("gone")

    with cluster.worker(app):
        lost, stored = fleet.submit(brief), fleet.submit(brief, keep_output=True)
        result(lost), result(stored)
    assert (shown(lost.output()), shown(stored.output())) == (["gap"], ["gone"])


def test_reads_the_output_of_typescript(fleet):
    assert shown(fleet.submit("ts-writer").output()) == ["first", "try 2", "last"]


def test_large_values_go_both_ways(app, serve, fleet):
    @app.task()
    async def mirrored(ctx, text: str) -> str:
        return text[::-1]

    serve()
    text = "zażółć" * 200_000
    assert result(fleet.submit(mirrored, text)) == text[::-1]
    assert result(fleet.submit("ts-echo", text)) == text


def test_names_and_keys_find_the_same_task(fleet):
    first = fleet.submit("ts-echo", 1, idempotency_key="once")
    assert fleet.submit("ts-echo", 1, idempotency_key="once").id == first.id
    named = fleet.submit("ts-echo", 3, name="three")
    assert result(named) == result(fleet.find("ts-echo", "three")) == result(fleet.run(named.id)) == 3
    with pytest.raises(conclave.ConclaveError) as refusal:
        result(fleet.run("01M8343JPDZWZFWX0000000000"))
    assert refusal.value.code == "NOT_FOUND"


def test_a_wait_that_times_out_cancels_nothing(app, serve, fleet):
    @app.task()
    async def belated(ctx):
        return "here"

    run = fleet.submit(belated)
    with pytest.raises(TimeoutError):
        run.result(timeout=0.05)
    serve()
    assert result(run) == "here"


def test_calls_an_actor_and_reads_its_state(fleet):
    ada = fleet.actor("account", "ada")
    assert ada.state() is None
    ada.send("deposit", 2)
    assert [ada.call("deposit", 5, idempotency_key="pay-1") for _ in range(2)] == [7, 7]
    with pytest.raises(conclave.RemoteError, match="3 too much") as remote:
        ada.call("withdraw", 10)
    assert (remote.value.name, remote.value.missing) == ("Overdrawn", 3)
    with pytest.raises(Overdrawn) as listed:
        ada.call("withdraw", 10, errors=[Overdrawn])
    assert listed.value.missing == 3
    note = "long " * 100_000
    assert ada.call("note", note) == note
    assert ada.state() == {"balance": 7, "note": note}


def test_the_next_message_frees_an_answer(fleet):
    bob, api = fleet.actor("account", "bob"), fleet._twin._api
    bob.call("deposit", 1)
    ticket = api.delivered[-1]
    assert fleet._thread.wait(api.answers.wait({"ticket": ticket}))["value"] == 1
    bob.call("deposit", 1)
    with pytest.raises(conclave.ConclaveError) as refusal:
        fleet._thread.wait(api.answers.wait({"ticket": ticket}))
    assert refusal.value.code == "NOT_FOUND"


def test_the_lifespan_surrounds_the_handlers_on_their_loop(cluster, fleet):
    events = []

    @contextlib.asynccontextmanager
    async def lifespan():
        events.append(asyncio.get_running_loop())
        yield
        events.append("closed")

    app = conclave.App(lifespan=lifespan)

    @app.task()
    async def same_loop(ctx):
        return events == [asyncio.get_running_loop()]

    with cluster.worker(app):
        assert result(fleet.submit(same_loop)) is True
    assert events[1:] == ["closed"]


def test_steps_are_refused_in_a_plain_task(app, serve, fleet):
    @app.task()
    async def stepping(ctx):
        await ctx.step("a", print)

    serve()
    with pytest.raises(conclave.TaskFailed, match=r"define stepping with @app\.workflow\(\)"):
        result(fleet.submit(stepping))
