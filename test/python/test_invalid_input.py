"""Payloads and messages that do not match their annotations, on a real fleet."""

from typing import Literal

import pytest
from pydantic import BaseModel, field_validator
from support import ask_leader, result, until, until_status

import conclave
from conclave._operations import Receive
from conclave._values import Codec


class Paid(BaseModel):
    type: Literal["paid"]
    amount: int


def test_an_invalid_message_is_kept_and_a_retry_delivers_it(app, serve, fleet, cluster):
    limits = [10]

    class Limited(Paid):
        @field_validator("amount")
        @classmethod
        def within_limit(cls, amount):
            assert amount <= limits[0]
            return amount

    @app.workflow()
    async def paying(ctx):
        return [(await ctx.receive(name, Limited)).amount for name in ("first", "second")]

    def groups():
        return ask_leader(fleet, "failures", type="paying")["groups"]

    serve()
    run = fleet.submit(paying)
    run.send({"type": "paid", "amount": 50})
    with pytest.raises(conclave.ConclaveError) as refused:
        run.request({"type": "paid"})
    assert refused.value.code == "INVALID"
    run.send({"type": "paid", "amount": 5})
    until(lambda: len(groups()) == 2)
    [kept] = [each["example"] for each in groups() if "amount" in each["example"]["payload"]]
    assert (kept["type"], kept["error"]["code"]) == ("paying:refused", "INVALID")
    limits[0] = 100
    cluster.command("retry", kept["id"])
    assert result(run) == [5, 50]


def test_a_validator_that_meets_an_outage_refuses_nothing(app, serve, fleet):
    outages = [ConnectionError("the directory is down")]

    class Checked(Paid):
        @field_validator("amount")
        @classmethod
        def look_up(cls, amount):
            if outages:
                raise outages.pop()
            return amount

    @app.workflow()
    async def checking(ctx):
        try:
            return (await ctx.receive("payment", Checked)).amount
        except Exception:
            return "caught"

    serve()
    run = fleet.submit(checking)
    run.send({"type": "paid", "amount": 5})
    assert (result(run), outages) == (5, [])


def test_a_stored_refusal_is_raised_again_although_the_schema_accepts_the_message():
    receive = Receive("payment", Codec(Paid), None, None, accepts=False)
    with pytest.raises(conclave.ConclaveError) as refused:
        receive.result({"type": "paid", "amount": 5}, {"mark": "refused"})
    assert refused.value.code == "INVALID"


def test_an_invalid_payload_frees_its_name(app, serve, fleet):
    @app.workflow()
    async def isolating(ctx, host: str):
        return host

    serve()
    until_status(fleet.submit("isolating", {"hostname": "db"}, name="alert", once=True), "failed")
    assert result(fleet.submit("isolating", "db", name="alert", once=True)) == "db"
