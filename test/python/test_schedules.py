"""Schedules, and the tick that their handler gets."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest
from marked_values import BERLIN, Approved, Rejected
from support import result, until

import conclave
from conclave.testing import FakeContext


def test_a_schedule_is_set_run_replaced_and_removed(app, serve, fleet):
    @app.task()
    def nightly(ctx, verdict: Approved | Rejected) -> tuple[str, conclave.Tick | None]:
        return type(verdict).__name__, ctx.tick

    serve()
    for verdict in (Approved(id=1), Rejected(id=1)):
        view = fleet.schedule("nightly", nightly, verdict, cron="0 3 29 2 *", timezone=BERLIN, late=60, priority=7)
        assert (view["timezone"], view["lateMs"]) == ("Europe/Berlin", 60_000)
        name, tick = result(run := fleet.run_schedule("nightly", nightly))
        assert (name, tick.is_manual, run.info()["priority"]) == (type(verdict).__name__, True, 7)
    fleet.schedule("nightly", nightly, verdict, every=timedelta(seconds=1))
    ticked = until(lambda: [run for each in fleet.schedules() for run in each["runs"] if not run["isManual"]])[0]
    fleet.unschedule("nightly")
    tick = conclave.Tick("nightly", datetime.fromtimestamp(ticked["tickAt"] / 1000, UTC))
    assert result(fleet.run(ticked["taskId"], nightly)) == ("Rejected", tick)
    assert asyncio.run(FakeContext(nightly, tick=tick).run(verdict)) == ("Rejected", tick)
    assert (fleet.schedules(), result(fleet.submit(nightly, verdict))) == ([], ("Rejected", None))


def test_a_manual_run_beside_an_open_one_needs_force(app, serve, fleet):
    @app.workflow()
    async def waiting(ctx):
        await ctx.receive("go")

    serve()
    fleet.schedule("waiting", waiting, every=86_400)
    first = fleet.run_schedule("waiting")
    with pytest.raises(conclave.ConclaveError, match=first.id) as refusal:
        fleet.run_schedule("waiting")
    assert refusal.value.code == "CONFLICT"
    second = fleet.run_schedule("waiting", force=True)
    assert second.id != first.id
    fleet.unschedule("waiting")
    for run in (first, second):
        run.cancel()


@pytest.mark.parametrize(
    ("options", "field"),
    [
        ({}, "cron"),
        ({"cron": "often"}, "cron"),
        ({"every": 0.5}, "every"),
        ({"evry": 5}, "evry"),
        ({"every": 5, "name": "one"}, "task.name"),
    ],
)
def test_a_bad_schedule_is_refused_with_its_field(fleet, options, field):
    with pytest.raises(conclave.ConclaveError) as refusal:
        fleet.schedule("bad", "nightly", **options)
    assert (refusal.value.code, refusal.value.fields[0]["field"]) == ("INVALID", field)
