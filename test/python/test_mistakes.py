"""Ordinary Python that must not have a wrong effect: threads, asyncio's timers, defaults and forgotten awaits."""

import asyncio
import time
import uuid
from dataclasses import dataclass, field
from datetime import timedelta

import anyio
import pytest
from pydantic import BaseModel, Field
from support import guide_samples, result, until, until_status

import conclave


class Refused(Exception): ...


def test_no_try_and_no_compensation_overtakes_a_thread_whose_time_is_up(app, serve, fleet):
    events = []

    @app.workflow(step_retries=1, step_backoff=0, step_timeout=0.05)
    async def overdue(ctx, is_polite: bool):
        def charge():
            events.append("began")
            if is_polite:
                deadline = time.monotonic() + 5
                until(lambda: ctx.is_cancelled or time.monotonic() > deadline)
            time.sleep(0.3)
            events.append("ended")
            return "charged"

        try:
            return await ctx.step("charge", charge)
        except TimeoutError:
            await ctx.step("refund", events.append, "refund", timeout=None)

    serve()
    assert (result(fleet.submit(overdue, True)), events) == (None, ["began", "ended"] * 2 + ["refund"])
    events.clear()
    assert (result(fleet.submit(overdue, False)), events) == ("charged", ["began", "ended"])


@pytest.mark.parametrize("how", ["compensates", "raises", "times-out"])
def test_the_thread_of_a_cancelled_step_is_awaited_and_its_result_saved(app, serve, fleet, cluster, how):
    events = []

    def hotel():
        events.append("began")
        until(lambda: "cancelled" in events)
        time.sleep(0.3)
        events.append("booked")
        return "room-12"

    def car():
        until(lambda: events)
        if "booked" not in events:
            raise Refused

    @app.workflow(f"cancelling-{how}", errors=[Refused])
    async def cancelling(ctx):
        try:
            if how == "times-out":
                await asyncio.wait_for(ctx.step("hotel", hotel), 0.5)
            else:
                async with asyncio.TaskGroup() as group:
                    group.create_task(ctx.step("hotel", hotel))
                    group.create_task(ctx.step("car", car))
        except Exception:
            if "cancelled" not in events:
                events.append("cancelled")
            if how == "raises":
                raise
            await ctx.step("undo", events.append, "undone")
        await ctx.sleep("replay", 0.3)

    serve()
    run = fleet.submit(cancelling)
    if how == "raises":
        until_status(run, "failed")
        run.retry()
    result(run)
    assert events == ["began", "cancelled", "booked"] + ["undone"] * (how != "raises")
    assert "room-12" in cluster.command("task", run.id, "--json")


def test_a_long_timer_of_asyncio_expires_also_after_a_drain_and_in_a_replay(app, cluster, fleet, monkeypatch, caplog):
    for limit in ("_PLAIN_WORK_DELAY", "_PLAIN_WORK_STALL"):
        monkeypatch.setattr(conclave._idle, limit, 0.1)
    lengths = [3600]

    @app.workflow()
    async def expiring(ctx):
        try:
            await asyncio.wait_for(ctx.receive("never"), lengths[-1])
        except TimeoutError:
            await ctx.sleep("replay", 0.3)
            return "expired"

    with cluster.worker(app, drain=60):
        run = fleet.submit(expiring)
        until(lambda: "use ctx.sleep" in caplog.text)
        assert run.info()["status"] != "suspended"
    lengths.append(1)
    with cluster.worker(app):
        assert result(run) == "expired"


def test_a_result_of_the_wrong_type_is_saved_for_the_corrected_code(app, serve, fleet, cluster):
    calls, types = [], [str]

    @app.workflow()
    async def mistyped(ctx):
        return await ctx.step("charge", lambda: calls.append("charge") or 17, returns=types[-1])

    serve()
    run = fleet.submit(mistyped)
    assert "step charge has run, but its result: " in until_status(run, "failed")["error"]["message"]
    types.append(int)
    cluster.command("retry", run.id)
    assert (result(run), calls) == (17, ["charge"])


@dataclass
class Line:
    id: uuid.UUID = field(default_factory=uuid.uuid4)


class Order(BaseModel):
    id: uuid.UUID = Field(default_factory=uuid.uuid4, alias="orderId")
    lines: list[Line] = Field(default_factory=list)


def test_defaults_that_change_are_the_same_in_a_replay(app, serve, fleet):
    seen = []

    @app.workflow()
    async def defaulted(ctx, order: Order):
        message = await ctx.receive("more", Order)
        child = await ctx.call("child", conclave.TaskType("ts-echo", result=Order), {})
        seen.append([order, message, child, await ctx.step("line", dict, returns=Line)])
        await ctx.receive("go")

    serve()
    given = uuid.uuid4()
    run = fleet.submit("defaulted", {"lines": [{}, {"id": given}]})
    run.send({})
    until(lambda: seen)
    until_status(run, "suspended")
    run.send("go")
    result(run)
    assert len(seen) >= 2 and seen[0] == seen[-1]
    assert seen[0][0].lines[1].id == given


def test_a_plain_task_gets_the_same_defaults_in_every_attempt(app, serve, fleet):
    seen = []

    class Payout(Order):
        day: int = Field(default_factory=lambda: len(seen))

    @app.task()
    async def payout(ctx, payout: Payout):
        seen.append(payout)
        if len(seen) == 1:
            raise conclave.RetryLater(0.01)

    serve()
    result(fleet.submit("payout", {"lines": [{}]}))
    assert len(seen) == 2 and seen[0] == seen[1]


def test_a_forgotten_await_fails_the_task_before_the_next_effect(app, serve, fleet):
    calls = []

    @app.workflow()
    async def forgetting(ctx, is_last: bool):
        ctx.step("charge", calls.append, "charge")
        if not is_last:
            await ctx.step("ship", calls.append, "ship")

    serve()
    for is_last in (False, True):
        with pytest.raises(conclave.TaskFailed, match="step charge is never awaited; write await"):
            result(fleet.submit(forgetting, is_last))
    assert calls == []


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
def test_an_operation_that_is_awaited_later_or_given_up_is_not_forgotten(app, serve, fleet):
    @app.workflow()
    async def deferring(ctx):
        asyncio.create_task(ctx.step("cancelled", str)).cancel()
        steps = [ctx.step(name, lambda: "done") for name in ("first", "left-over")]
        first = await steps[0]
        steps.clear()
        async with anyio.create_task_group() as group:
            group.start_soon(ctx.sleep, "long", 3600)
            await ctx.sleep("short", 0)
            group.cancel_scope.cancel()
        return first

    serve()
    assert result(fleet.submit(deferring)) == "done"


def test_a_key_error_is_shown_with_its_class(app, serve, fleet, cluster):
    @app.task()
    async def priceless(ctx):
        return {}["price"]

    serve()
    until_status(run := fleet.submit(priceless, max_retries=0), "failed")
    assert "KeyError: 'price'" in cluster.command("explain", run.id)


def test_the_guide_compensates_as_printed(app, serve, fleet):
    booked = set()

    def book(part):
        if part == "yacht":
            raise conclave.DoNotRetry("none is left")
        time.sleep(0.1)
        booked.add(part)

    names = {"asyncio": asyncio, "conclave": conclave, "timedelta": timedelta, "app": app}
    exec(guide_samples()[2], names | {"book": book, "release": lambda part: booked.discard(part)})
    serve()
    until_status(fleet.submit("trip", ["hotel", "yacht"]), "failed")
    assert booked == set()
    until_status(run := fleet.submit("trip", ["hotel", "car"]), "suspended")
    run.cancel()
    until_status(run, "cancelled")
    assert booked == set()
    until_status(run := fleet.submit("trip", ["hotel", "car"]), "suspended")
    run.send({"type": "paid"})
    assert (result(run), booked) == ("booked", {"hotel", "car"})


def test_a_refusal_from_a_task_group_inside_a_step_is_not_retried(app, serve, fleet):
    charges = []

    async def charge():
        charges.append(1)
        raise conclave.DoNotRetry("declined")

    async def charge_in_group():
        async with asyncio.TaskGroup() as group:
            group.create_task(charge())

    @app.workflow(step_backoff=0, step_retries=5)
    async def grouped(ctx):
        await ctx.step("charge", charge_in_group)

    serve()
    until_status(fleet.submit(grouped), "failed")
    assert charges == [1]


def test_a_step_whose_annotation_cannot_be_stored_warns_although_the_error_is_caught(app, serve, fleet, warned):
    class Receipt: ...

    def send() -> Receipt:
        return Receipt()

    @app.workflow()
    async def forgiving(ctx):
        try:
            await ctx.step("send", send)
        except Exception:
            return "fallback"

    serve()
    assert result(fleet.submit(forgiving)) == "fallback"
    assert ["never runs" in each for each in warned()] == [True]
