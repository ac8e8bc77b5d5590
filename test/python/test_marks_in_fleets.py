"""Marks travel with a value in every use, and other readers get its JSON."""

from dataclasses import dataclass
from datetime import date, datetime

import pytest
from marked_values import Approved, Loan, Rejected, loan, state_of
from support import result, until, until_status

import conclave
from conclave._mark_record import MarkRecord
from conclave._marked import Marked


@pytest.mark.parametrize("pages", [1, 30_000])
def test_a_value_is_whole_in_every_use_and_in_a_replay(app, serve, fleet, pages, warned):
    value, seen = loan(pages), []

    @app.task(f"loan-echo-{pages}")
    async def echo(ctx, given: Loan) -> Loan:
        return given

    @app.workflow(f"loan-desk-{pages}")
    async def desk(ctx, given: Loan):
        request = await ctx.accept("ask", Loan)
        await request.reply([given, request.message])

    @app.workflow(f"loan-relay-{pages}")
    async def relay(ctx, given: Loan | list[Loan]) -> list[Loan]:
        if isinstance(given, list):
            return given
        values = [given, await ctx.step("step", loan, pages), await ctx.call("child", echo, given)]
        values += await ctx.request("request", conclave.named(desk, "a", or_start=given), given, returns=list[Loan])
        values.append(await ctx.receive("message", Loan))
        seen.append(values)
        await ctx.receive("go")
        return ctx.continue_as_new(values)

    serve()
    run = fleet.submit(relay, value)
    run.send(value)
    until(lambda: seen or run.info()["status"] == "failed")
    until_status(run, "suspended")
    run.send("go")
    # The second result is read from the ended task, and the first from its event.
    assert state_of([result(run), result(run), *seen]) == state_of([[value] * 6] * 4)
    answer = fleet.named(desk, "b", or_start=value).request(value, returns=list[Loan])
    assert state_of(answer) == state_of([value] * 2)
    assert warned() == []


def test_typescript_gets_the_json_and_a_key_ignores_marks(fleet):
    run = fleet.submit("ts-echo", Rejected(id=1), idempotency_key="marked")
    assert result(run) == run.info()["payload"] == {"id": 1}
    assert fleet.submit("ts-echo", {"id": 1}, idempotency_key="marked").id == run.id
    assert fleet.actor("account", "marked").call("note", Approved(id=2)) == {"id": 2}


def test_a_value_of_temporal_is_its_string_or_what_the_annotation_parses(app, serve, fleet):
    @dataclass
    class Times:
        Instant: datetime
        PlainDate: date
        ZonedDateTime: str

    @app.task("times")
    async def times(ctx, given: Times):
        return [given.Instant.microsecond, given.PlainDate.day, given.ZonedDateTime]

    serve()
    assert result(fleet.submit("ts-times")) == ["2020-02-29", [123456, 29, "2020-10-25T02:30:00+01:00[Europe/Berlin]"]]


def test_a_workflow_keeps_the_payload_with_which_it_has_begun():
    marked = Marked({"id": 1}, "{}")
    plain_step, marked_step = ({"name": "a", "kind": "step", "value": each} for each in (1, marked))

    def commit(saved, payload, record):
        report = MarkRecord(saved, payload).added_to({"kind": "saved", "changes": {"values": [record]}})
        return [*saved, *report["changes"]["values"]]

    assert commit([], 1, plain_step) == [plain_step]
    assert MarkRecord(commit([], marked, plain_step), marked).payload == marked
    begun_without = commit([plain_step], marked, marked_step)
    assert MarkRecord(begun_without, marked).payload == {"id": 1}
    without_marks = {"name": "(marks)", "kind": "part", "value": {"ofPayload": False}}
    assert MarkRecord([without_marks], marked).payload == {"id": 1}
