"""What a cancellation does to the work that has begun, and how the task then ends."""

import asyncio
import contextlib
import itertools
import threading

import pytest
from support import PATIENCE, result, until, until_status

import conclave
from conclave import _cancellation, _step, _stragglers, _tries

NUMBERS = itertools.count()


class Declined(Exception):
    pass


class Shop:
    """Its services note their calls. They wait while they are `slow`, and raise their `errors` in turn."""

    def __init__(self):
        self.calls, self.slow, self.errors = [], set(), {}

    async def serve(self, name):
        self.calls.append(name)
        while name in self.slow:
            await asyncio.sleep(0.01)
        if self.errors.get(name):
            raise self.errors[name].pop(0)

    def step(self, ctx, name, **options):
        return ctx.step(name, self.serve, name, **options)

    def cancel_during(self, run, name):
        until(lambda: name in self.calls)
        run.cancel()
        until(lambda: self.attempt.cancellation or self.attempt._grace)
        self.slow.clear()


@pytest.fixture
def shop(monkeypatch):
    monkeypatch.setattr(_step, "GRACE", PATIENCE)
    monkeypatch.setattr(_tries, "_FIRST_PAUSE_MS", 0)
    return Shop()


@pytest.fixture
def saga(app, shop):
    @app.workflow(f"saga-{next(NUMBERS)}", errors=[Declined])
    async def saga(ctx, options: dict | None):
        shop.attempt = ctx._host._attempt
        try:
            await shop.step(ctx, "charge")
            await shop.step(ctx, "ship", **options or {})
        except Exception:
            await shop.step(ctx, "refund")
            raise
        return "shipped"

    return saga


@pytest.mark.parametrize(
    ("during", "errors", "status", "calls"),
    [
        ("charge", [], "cancelled", "charge refund"),
        ("ship", [], "completed", "charge ship"),
        ("ship", [OSError], "completed", "charge ship ship"),
        ("ship", [OSError] * 3, "cancelled", "charge ship ship refund"),
        ("ship", [Declined], "cancelled", "charge ship refund"),
        ("refund", [Declined], "cancelled", "charge ship refund"),
    ],
)
def test_a_running_step_finishes(saga, shop, serve, fleet, during, errors, status, calls):
    shop.slow, shop.errors = {during}, {"ship": [*errors]}
    serve()
    shop.cancel_during(run := fleet.submit(saga, None), during)
    until_status(run, status)
    assert shop.calls == calls.split()


def test_a_running_step_is_stopped_after_its_grace(saga, shop, serve, fleet, monkeypatch):
    monkeypatch.setattr(_step, "GRACE", 0.05)
    shop.slow = {"ship"}
    serve()
    run = fleet.submit(saga, None)
    until(lambda: "ship" in shop.calls)
    run.cancel()
    until_status(run, "cancelled")
    assert shop.calls == ["charge", "ship", "refund"]


@pytest.mark.parametrize(("failures", "status"), [(1, "completed"), (5, "cancelled")])
def test_a_paused_step_gets_one_last_try(saga, shop, serve, fleet, failures, status):
    shop.errors = {"ship": [OSError] * failures}
    serve()
    until_status(run := fleet.submit(saga, {"backoff": 7200}), "suspended")
    run.cancel()
    until_status(run, status)
    assert shop.calls.count("ship") == 2


@pytest.mark.parametrize(
    ("errors", "status", "calls"),
    [
        ([ConnectionRefusedError], "cancelled", "charge ship refund"),
        ([TimeoutError, ConnectionRefusedError, ConnectionRefusedError], "completed", "charge ship ship ship ship"),
    ],
)
def test_the_worst_try_decides_about_further_ones(saga, shop, serve, fleet, errors, status, calls):
    shop.errors, shop.slow = {"ship": list(errors)}, {"ship"}
    serve()
    shop.cancel_during(run := fleet.submit(saga, None), "ship")
    until_status(run, status)
    assert shop.calls == calls.split()


def test_an_outcome_that_stays_unknown_fails_the_run_at_its_step(saga, shop, serve, fleet, monkeypatch):
    monkeypatch.setattr(_cancellation, "_OUTCOME_MS", 0)
    shop.errors, shop.slow = {"ship": [TimeoutError]}, {"ship"}
    serve()
    shop.cancel_during(run := fleet.submit(saga, None), "ship")
    assert "outcome of step ship is still unknown" in until_status(run, "failed")["error"]["message"]
    assert shop.calls == ["charge", "ship"]
    run.retry()
    assert result(run) == "shipped"


def test_an_expiry_grants_no_last_try(saga, shop, serve, fleet):
    def expired():
        # On a slow machine, a task can expire before it has begun.
        shop.calls, shop.errors = [], {"ship": [OSError]}
        error = until_status(fleet.submit(saga, {"backoff": 7200}, expires=1.5), "failed")["error"]
        return "ship" in shop.calls and error

    serve()
    assert until(expired)["code"] == "EXPIRED"
    assert shop.calls == ["charge", "ship", "refund"]


def test_a_cut_off_step_is_tried_until_its_outcome_is_known(app, saga, shop, cluster, fleet, monkeypatch):
    monkeypatch.setattr(_tries, "_FIRST_PAUSE_MS", 300)
    shop.slow = {"ship"}
    with cluster.worker(app):
        run = fleet.submit(saga, None)
        until(lambda: "ship" in shop.calls)
    run.cancel()
    shop.slow, shop.errors = set(), {"ship": [OSError] * 3}
    with cluster.worker(app):
        assert result(run) == "shipped"
    assert shop.calls == ["charge", *["ship"] * 5]


def test_a_second_crash_does_not_begin_the_next_step(app, shop, cluster, fleet):
    @app.workflow()
    async def crashing(ctx):
        async def order():
            await shop.step(ctx, "charge")
            shop.calls.append("charged")
            await shop.step(ctx, "ship")

        await asyncio.gather(order(), shop.step(ctx, "reserve"))

    shop.slow = {"charge", "reserve"}
    with cluster.worker(app):
        run = fleet.submit(crashing)
        until(lambda: len(shop.calls) == 2)
    run.cancel()
    shop.slow.remove("charge")
    with cluster.worker(app):
        until(lambda: "charged" in shop.calls)
    shop.slow.clear()
    with cluster.worker(app):
        until_status(run, "cancelled")
    assert [shop.calls.count(each) for each in ("charge", "reserve", "ship")] == [2, 3, 0]


def test_a_failed_cleanup_fails_the_task_and_a_retry_continues_it(saga, shop, serve, fleet):
    shop.slow, shop.errors = {"charge"}, {"refund": [OSError, OSError, Declined]}
    serve()
    shop.cancel_during(run := fleet.submit(saga, None), "charge")
    assert until_status(run, "failed")["error"]["name"] == "Declined"
    run.retry()
    until_status(run, "cancelled")
    assert shop.calls == ["charge", *["refund"] * 4]


def test_gather_does_not_hide_the_failed_cleanup_of_a_branch(app, shop, serve, fleet):
    @app.workflow(errors=[Declined])
    async def hiding(ctx):
        async def branch():
            try:
                await ctx.receive("hold")
            finally:
                await shop.step(ctx, "refund")

        await asyncio.gather(ctx.sleep("nap", 3600), branch())

    shop.errors = {"refund": [Declined]}
    serve()
    until_status(run := fleet.submit(hiding), "suspended")
    run.cancel()
    assert until_status(run, "failed")["error"]["name"] == "Declined"


def test_a_failed_task_is_cancelled_at_its_step(app, shop, serve, fleet):
    @app.workflow()
    async def incident(ctx):
        try:
            await shop.step(ctx, "isolate")
            await shop.step(ctx, "scan", retries=1, cancellable=False)
        except conclave.Cancelled:
            await shop.step(ctx, "release")
            raise

    shop.errors = {"scan": [OSError] * 2}
    serve()
    until_status(run := fleet.submit(incident), "failed")
    run.cancel()
    until_status(run, "cancelled")
    assert shop.calls == ["isolate", "scan", "scan", "release"]


def test_a_failed_parent_is_cancelled_at_its_call(app, shop, serve, fleet):
    @app.workflow()
    async def failed_parent(ctx):
        try:
            await ctx.call("child", "ts-overdraw")
        except conclave.Cancelled:
            await shop.step(ctx, "release")
            raise

    serve()
    until_status(run := fleet.submit(failed_parent), "failed")
    run.cancel()
    until_status(run, "cancelled")
    assert shop.calls == ["release"]


def test_only_the_first_step_after_the_handlers_own_error_is_exempt(app, shop, serve, fleet):
    @app.workflow()
    async def doubting(ctx):
        shop.attempt = ctx._host._attempt
        try:
            await shop.step(ctx, "charge")
            raise Declined
        except Declined:
            await shop.step(ctx, "refund")
            await shop.step(ctx, "mail")

    shop.slow = {"charge"}
    serve()
    shop.cancel_during(run := fleet.submit(doubting), "charge")
    until_status(run, "cancelled")
    assert shop.calls == ["charge", "refund"]


@pytest.mark.parametrize("steps", ["a", "ab"])
def test_a_loop_whose_items_all_fail_stops(app, shop, serve, fleet, steps):
    @app.workflow(f"failing-{steps}", errors=[Declined])
    async def failing(ctx):
        shop.attempt = ctx._host._attempt
        for round in itertools.count():
            with contextlib.suppress(Declined):
                await ctx.step(f"a-{round}", shop.serve, "a")
            if "b" in steps:
                with contextlib.suppress(Declined):
                    await ctx.step(f"b-{round}", shop.serve, "b")

    shop.slow, shop.errors = {"a"}, {name: [Declined] * 100 for name in steps}
    serve()
    shop.cancel_during(run := fleet.submit(failing), "a")
    until_status(run, "cancelled")
    assert shop.calls == (["a"] if steps == "a" else ["a", "b", "a"])


def test_a_task_that_has_not_begun_just_ends(saga, shop, serve, fleet):
    serve()
    (run := fleet.submit(saga, None, delay=3600)).cancel()
    until_status(run, "cancelled")
    assert not shop.calls


def test_a_handler_that_waits_outside_operations_is_cancelled_also_in_a_replay(app, shop, serve, fleet, monkeypatch):
    monkeypatch.setattr(_step, "GRACE", 0.1)

    @app.workflow()
    async def blocked(ctx):
        await shop.step(ctx, "charge")
        try:
            shop.calls.append("waits")
            await asyncio.Event().wait()
        except Exception:
            await ctx.sleep("replay", 0.5)
            await shop.step(ctx, "refund")

    serve()
    run = fleet.submit(blocked)
    until(lambda: "waits" in shop.calls)
    run.cancel()
    until_status(run, "cancelled")
    assert shop.calls[-1] == "refund"


def test_a_parent_gets_the_result_of_a_child_that_finishes(app, shop, serve, fleet):
    @app.task()
    async def shipping(ctx):
        shop.attempt = ctx._host._attempt
        await shop.serve("ship")
        return "shipped"

    @app.workflow()
    async def ordering(ctx):
        try:
            return await ctx.call("ship", shipping)
        except Exception:
            await shop.step(ctx, "refund")

    shop.slow = {"ship"}
    serve()
    shop.cancel_during(run := fleet.submit(ordering), "ship")
    assert (result(run), shop.calls) == ("shipped", ["ship"])


@pytest.mark.parametrize(("how", "status"), [("ignores", "completed"), ("looks", "cancelled"), ("async", "cancelled")])
def test_a_plain_task_completes_unless_it_has_learned_of_its_cancellation(app, serve, fleet, how, status):
    has_begun = threading.Event()

    def in_thread(ctx):
        has_begun.set()
        until(lambda: ctx.is_cancelled if how == "looks" else ctx._host._attempt.is_aborted)

    async def on_loop(ctx):
        has_begun.set()
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.Event().wait()

    handler = app.task(f"plain-{how}")(on_loop if how == "async" else in_thread)
    serve()
    run = fleet.submit(handler)
    until(has_begun.is_set)
    run.cancel()
    until_status(run, status)


def test_a_successor_inherits_the_cancellation(app, shop, serve, fleet):
    @app.workflow()
    async def monthly(ctx):
        shop.attempt = ctx._host._attempt
        try:
            await shop.step(ctx, "charge")
        except Exception:
            await shop.step(ctx, "close")
            raise
        return ctx.continue_as_new()

    shop.slow = {"charge"}
    serve()
    shop.cancel_during(run := fleet.submit(monthly), "charge")
    with pytest.raises(conclave.TaskFailed, match="cancelled"):
        result(run)
    assert shop.calls == ["charge", "close"]


async def in_a_row(ctx, shop):
    for name in ("charge", "ship", "mail"):
        await shop.step(ctx, name)


async def with_two_undos(ctx, shop):
    shop.errors = {"book": [Declined]}
    try:
        await shop.step(ctx, "book")
    except Declined:
        await in_a_row(ctx, shop)
        raise


async def beside_a_wait(ctx, shop):
    await asyncio.gather(ctx.receive("never"), in_a_row(ctx, shop))


async def with_a_refund(ctx, shop):
    try:
        await beside_a_wait(ctx, shop)
    except Exception:
        await shop.step(ctx, "refund")
        raise


@pytest.mark.parametrize(
    ("program", "unfinished"),
    [
        (in_a_row, {"steps": ["ship"]}),
        (with_two_undos, {"steps": ["ship"], "needsAttention": True}),
        (beside_a_wait, {"steps": ["ship"]}),
        (with_a_refund, None),
    ],
)
def test_a_retry_finishes_an_unfinished_run(app, shop, serve, fleet, program, unfinished):
    @app.workflow(f"order-{next(NUMBERS)}", errors=[Declined])
    async def order(ctx):
        shop.attempt = ctx._host._attempt
        await program(ctx, shop)

    shop.slow = {"charge"}
    serve()
    shop.cancel_during(run := fleet.submit(order), "charge")
    assert until_status(run, "cancelled").get("unfinished") == unfinished
    with pytest.raises(conclave.TaskFailed) as failed:
        result(run)
    assert failed.value.unfinished == (unfinished and unfinished["steps"])
    if unfinished is not None:
        shop.calls.clear()
        run.retry(finish=True)
        assert "unfinished" not in until_status(run, "cancelled")
        assert shop.calls == ["ship", "mail"]


def test_a_retry_finishes_a_step_that_got_no_last_try(app, shop, serve, fleet):
    @app.workflow()
    async def refused(ctx):
        await shop.step(ctx, "charge")
        await asyncio.gather(ctx.receive("never"), shop.step(ctx, "ship", backoff=7200))

    shop.errors = {"ship": [ConnectionRefusedError]}
    serve()
    until_status(run := fleet.submit(refused), "suspended")
    run.cancel()
    assert until_status(run, "cancelled")["unfinished"] == {"steps": ["ship"], "needsAttention": True}
    run.retry(finish=True)
    assert "unfinished" not in until_status(run, "cancelled")
    assert shop.calls == ["charge", "ship", "ship"]


async def two_rows(ctx, shop):
    async def row(name):
        for each in (name, f"{name}-2", f"{name}-3"):
            await shop.step(ctx, each)

    await asyncio.gather(row("charge"), row("book"))


async def two_rows_beside_a_wait(ctx, shop):
    await asyncio.gather(ctx.receive("never"), two_rows(ctx, shop))


async def two_rows_beside_a_cleanup(ctx, shop):
    async def watch():
        try:
            await ctx.receive("never")
        finally:
            await shop.step(ctx, "unwatch")

    await asyncio.gather(two_rows(ctx, shop), watch(), return_exceptions=True)


async def two_rows_in_a_group(ctx, shop):
    async with asyncio.TaskGroup() as group:
        group.create_task(ctx.receive("never"))
        group.create_task(two_rows(ctx, shop))


async def two_rows_before_a_cleanup(ctx, shop):
    """The record of the cancellation is that of a refused step, which the retry forgets."""

    ended = []

    async def row(name):
        await shop.step(ctx, name)
        ended.append(name)
        for each in (f"{name}-2", f"{name}-3"):
            await shop.step(ctx, each)

    async def after_both():
        while len(ended) < 2:
            await asyncio.sleep(0.01)

    async def late():
        await ctx.step("late", after_both)
        try:
            await ctx.receive("never")
        finally:
            await shop.step(ctx, "unwatch")

    await asyncio.gather(late(), row("charge"), row("book"))


@pytest.mark.parametrize(
    "program",
    [two_rows, two_rows_beside_a_wait, two_rows_beside_a_cleanup, two_rows_in_a_group, two_rows_before_a_cleanup],
)
def test_a_retry_finishes_several_branches(app, shop, serve, fleet, program):
    @app.workflow(f"order-{next(NUMBERS)}")
    async def order(ctx):
        shop.attempt = ctx._host._attempt
        await program(ctx, shop)

    shop.slow = {"charge", "book"}
    serve()
    run = fleet.submit(order)
    until(lambda: "book" in shop.calls)
    shop.cancel_during(run, "charge")
    assert sorted(until_status(run, "cancelled")["unfinished"]["steps"]) == ["book-2", "charge-2"]
    shop.calls.clear()
    run.retry(finish=True)
    assert "unfinished" not in until_status(run, "cancelled")
    assert sorted(shop.calls) == ["book-2", "book-3", "charge-2", "charge-3"]


async def gathered(hotel, flight):
    await asyncio.gather(hotel(), flight())


async def nested(hotel, flight):
    await asyncio.gather(asyncio.gather(hotel()), gathered(flight, lambda: asyncio.sleep(0)))


async def in_a_task(hotel, flight):
    await asyncio.create_task(gathered(hotel, flight))


@pytest.fixture
def trip(app, shop):
    """Its flight is declined while its hotel and an unrelated video are slow."""

    def define(group):
        @app.workflow(f"trip-{next(NUMBERS)}", errors=[Declined])
        async def trip(ctx):
            shop.ctx = ctx

            async def hotel():
                await shop.step(ctx, "hotel")
                await shop.step(ctx, "confirm")

            video = asyncio.create_task(shop.step(ctx, "video"))
            try:
                await group(hotel, lambda: shop.step(ctx, "flight"))
            except Declined:
                shop.calls.append("caught")
                await shop.step(ctx, "release")
            await video

        shop.slow, shop.errors = {"hotel", "video"}, {"flight": [Declined]}
        return trip

    return define


@pytest.mark.parametrize("group", [gathered, nested, in_a_task])
def test_the_first_step_after_a_failed_gather_waits_for_its_group_alone(trip, shop, serve, fleet, group):
    workflow = trip(group)
    serve()
    run = fleet.submit(workflow)
    until(lambda: "caught" in shop.calls)
    shop.slow.remove("hotel")
    until(lambda: "release" in shop.calls)
    assert shop.calls[-2:] == ["confirm", "release"]
    shop.slow.clear()
    result(run)


def test_a_branch_that_catches_its_own_failure_waits_for_nothing(trip, shop, serve, fleet):
    async def tolerant(hotel, flight):
        async def caught():
            with contextlib.suppress(Declined):
                await flight()
            await shop.step(shop.ctx, "train")

        await asyncio.gather(hotel(), caught())

    workflow = trip(tolerant)
    serve()
    run = fleet.submit(workflow)
    until(lambda: "train" in shop.calls)
    shop.slow.clear()
    result(run)


def test_a_run_that_overtakes_a_step_records_that(trip, shop, serve, fleet, monkeypatch, caplog):
    monkeypatch.setattr(_stragglers, "WAIT", 0.05)
    workflow = trip(gathered)
    serve()
    run = fleet.submit(workflow)
    until(lambda: "release" in shop.calls)
    assert "although hotel may still be running" in caplog.text
    shop.slow.clear()
    result(run)


def test_a_cancellation_awaits_a_request_to_an_actor(app, shop, serve, fleet, tmp_path):
    @app.workflow()
    async def paying(ctx):
        try:
            await ctx.actor("account", "slow").call("pay", "awaitFile", str(tmp_path / "go"))
            shop.calls.append("paid")
            await shop.step(ctx, "ship")
        finally:
            await shop.step(ctx, "close")

    serve()
    until_status(run := fleet.submit(paying), "suspended")
    run.cancel()
    until(lambda: (view := run.info())["attempt"] > 1 and view["status"] in ("suspended", "cancelled"))
    (tmp_path / "go").touch()
    until_status(run, "cancelled")
    assert shop.calls == ["paid", "close"]
