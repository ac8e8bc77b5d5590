"""A step that raises is tried for an hour, unless its error is an answer, or it has a count."""

import asyncio
import contextlib
import functools
import logging

import pytest
from support import PATIENCE, result, until, until_status

import conclave
from conclave import _failed_tries, _tries
from conclave._tries import Tries
from conclave.testing import FakeContext


class Declined(Exception):
    pass


@pytest.fixture
def calls():
    return []


@pytest.fixture
def down(calls):
    async def down(error=OSError):
        calls.append("try")
        raise error("503")

    return down


def pauses_of(tries):
    pauses = []
    while tries.retries_left(len(pauses) + 1, sum(pauses)) > 0:
        pauses.append(tries.pause_ms(len(pauses) + 1))
    return pauses


def test_the_default_lasts_an_hour_and_twenty_tries_and_a_given_count_ends_that():
    for _ in range(50):
        pauses = pauses_of(Tries())
        assert pauses[0] <= 4000 and max(pauses) <= 300_000 and sum(pauses) >= 3_600_000 and len(pauses) >= 19
    assert Tries().retries_left(19, 10**9) == 1 and Tries().retries_left(20, 10**9) == 0
    assert len(counted := pauses_of(Tries(retries=30))) == 30 and max(counted) <= 60_000
    assert sum(pauses_of(Tries(backoff_ms=1))) >= 3_600_000


def test_default_tries_end_the_task_and_a_manual_retry_begins_them_afresh(app, serve, fleet, down, calls, monkeypatch):
    monkeypatch.setattr(_tries, "_FIRST_PAUSE_MS", 0)
    monkeypatch.setattr(_tries, "_PATIENT_MS", 0)

    @app.workflow()
    async def patient(ctx):
        await ctx.step("mail", down)

    serve()
    until_status(run := fleet.submit(patient), "failed")
    assert len(calls) == 20
    run.retry()
    until_status(run, "failed")
    assert len(calls) == 40


@pytest.mark.parametrize(
    ("error", "options", "count"),
    [
        (OSError, {"retries": 0}, 1),
        (OSError, {"retries": 2, "backoff": 0}, 3),
        (Declined, {}, 1),
        (Declined, {"retries": 3}, 1),
        (conclave.DoNotRetry, {}, 1),
    ],
)
def test_an_answer_and_a_count_are_final_however_the_handler_wraps_them(
    app, serve, fleet, down, calls, error, options, count
):
    @app.workflow(errors=[Declined])
    async def paying(ctx):
        with contextlib.suppress(error):
            await ctx.step("pay", down, error, **options)
        raise ValueError("not paid")

    serve()
    run = fleet.submit(paying)
    assert until_status(run, "failed")["attempt"] == 1
    assert len(calls) == count
    run.retry()
    until_status(run, "failed")
    assert len(calls) == 2 * count


def test_a_rejection_and_a_refusal_of_a_schema_are_answers_inside_a_step(app, serve, fleet, calls):
    def withdraw():
        calls.append("withdraw")
        fleet.actor("account", "poor").call("withdraw", 5)

    def submit():
        calls.append("submit")
        fleet.submit(conclave.TaskType("counted", payload=int), "many")

    @app.workflow()
    async def answered(ctx):
        await asyncio.gather(ctx.step("withdraw", withdraw), ctx.step("submit", submit), return_exceptions=True)

    serve()
    result(fleet.submit(answered))
    assert sorted(calls) == ["submit", "withdraw"]


def test_a_child_is_patient_and_a_submitted_task_is_not(app, serve, fleet):
    @app.task()
    async def shaky(ctx):
        if ctx.attempt < 6:
            raise OSError("503")

    @app.workflow()
    async def calling(ctx):
        await ctx.call("child", shaky)

    serve()
    assert until_status(fleet.submit(shaky), "failed")["attempt"] == 4
    result(fleet.submit(calling))


def test_a_retry_with_now_is_an_extra_try_and_ends_no_given_backoff(app, serve, fleet, calls, monkeypatch):
    monkeypatch.setattr(_tries, "_FIRST_PAUSE_MS", 7_200_000)
    monkeypatch.setattr(_tries, "_PAUSE_MS_MAX", 7_200_000)

    async def mend(name):
        calls.append(name)
        if calls.count(name) < 4:
            raise OSError("503")

    @app.workflow()
    async def paused(ctx):
        fixed = asyncio.create_task(ctx.step("fixed", mend, "fixed", backoff=7200))
        await ctx.step("default", mend, "default", retries=1)
        fixed.cancel()

    serve()
    run = fleet.submit(paused)
    for count in (1, 2, 3):
        until(lambda count=count: calls.count("default") == count)
        until_status(run, "suspended")
        run.retry(now=True)
    result(run)
    assert (calls.count("default"), calls.count("fixed")) == (4, 1)


def timeout_of(wait):
    with pytest.raises(TimeoutError) as timeout:
        wait(timeout=0.1)
    return str(timeout.value)


def test_a_new_worker_ends_the_pause_and_the_log_and_a_timeout_name_the_step(
    app, cluster, fleet, calls, monkeypatch, caplog
):
    monkeypatch.setattr(_tries, "_FIRST_PAUSE_MS", 7_200_000)
    monkeypatch.setattr(_tries, "_PATIENT_PAUSE_MS_MAX", 7_200_000)

    @app.workflow()
    async def buggy(ctx):
        return await ctx.step("parse", lambda: calls[0])

    with cluster.worker(app):
        until_status(run := fleet.submit(buggy), "suspended")
    [logged] = [each for each in caplog.records if each.module == "_failed_tries"]
    assert logged.levelno == logging.WARNING and {"parse", run.id, "list index out of range"} <= set(logged.args)
    monkeypatch.setattr(conclave.client, "_EXPLAIN_TIMEOUT", PATIENCE)
    for wait in (run.result, functools.partial(run.request, "hello")):
        until(lambda wait=wait: "parse" in (text := timeout_of(wait)) and "list index out of range" in text)
    calls.append("fixed")
    with cluster.worker(app):
        assert result(run) == "fixed"


def test_the_log_counts_the_later_failures(monkeypatch, caplog):
    log = _failed_tries.FailedTries("order")
    for second in range(600):
        monkeypatch.setattr(_failed_tries, "monotonic", lambda second=second: second)
        log.note(f"task {second}", "mail", "503", 1000, is_first=second < 20, is_patient=True)
    assert len(caplog.records) == 12
    assert [each.args[2] for each in caplog.records[10:]] == [51, 300]


def test_the_fake_makes_twenty_tries(app, down, calls):
    @app.workflow()
    async def faked(ctx):
        await ctx.step("mail", down)

    with pytest.raises(OSError):
        asyncio.run(FakeContext(faked).run())
    assert len(calls) == 20


def test_the_timeout_of_a_request_names_the_step_that_its_recipient_keeps_trying(app, serve, fleet, down):
    @app.workflow()
    async def cashier(ctx):
        await ctx.step("charge", down)

    @app.workflow()
    async def payer(ctx, cashier: str):
        try:
            await ctx.request("pay", cashier, "please", timeout=1.5)
        except TimeoutError as error:
            return str(error)

    serve()
    until_status(callee := fleet.submit(cashier), "suspended")
    message = result(fleet.submit(payer, callee.id))
    callee.cancel(force=True)
    assert "charge" in message and "503" in message
