"""`conclave.testing`, and the samples of the guide."""

import asyncio
import sys
import types
from datetime import UTC, datetime

import pytest
from support import guide_samples

import conclave
from conclave.testing import FakeContext, WouldWait


class Declined(Exception): ...


def test_runs_steps_and_replaces_what_the_test_gives(app):
    tries = []

    @app.workflow(errors=[Declined])
    async def order(ctx, amount: int):
        def flaky():
            tries.append(conclave.step_key())
            ctx.write(len(tries))
            if len(tries) < 3:
                raise OSError
            return (1.0,)

        request = await ctx.accept("ask", type="ask")
        await request.reply(await ctx.step("flaky", flaky))
        await ctx.sleep("nap", 86_400)
        outcomes = await asyncio.gather(
            ctx.step("pay", print, amount),
            ctx.call("mail", "mail", amount),
            ctx.call("ship", "ship"),
            ctx.actor("account", "ada").call("book", "deposit", amount),
            return_exceptions=True,
        )
        ctx.log(repr([*outcomes[:2], outcomes[2].__cause__, outcomes[3]]))
        return ctx.continue_as_new(ctx.now().day)

    results = {"pay": Declined("no"), "mail": lambda amount: amount + 1, "ship": Declined("late"), "book": 7}
    fake = FakeContext(
        order, results=results, messages=["other", {"type": "ask"}], now=datetime(2026, 5, 1, tzinfo=UTC)
    )
    assert asyncio.run(fake.run(5)) is None
    assert fake.names == ["ask", "flaky", "ask (reply)", "nap", "pay", "mail", "ship", "book"]
    assert (fake.answers, fake.output, fake.successor, tries) == ({"ask": [1]}, [3], 2, ["TEST/flaky"] * 3)
    assert fake.logs == ["[Declined('no'), 6, Declined('late'), 7]"]


def test_a_wait_without_an_end_and_a_mistake_are_not_hidden(app):
    @app.workflow()
    async def careless(ctx, name: str):
        try:
            await ctx.sleep("nap", 1)
            await ctx.receive(name)
        except Exception:
            return "hidden"

    @app.workflow()
    async def forgetful(ctx):
        ctx.sleep("nap", 1)
        await ctx.receive("go")

    with pytest.raises(BaseException, match="sleep nap is never awaited"):
        asyncio.run(FakeContext(forgetful).run())
    with pytest.raises(WouldWait, match="waits at go for a message; give one in messages"):
        asyncio.run(FakeContext(careless).run("go"))
    with pytest.raises(BaseException, match="the name nap is used for two operations"):
        asyncio.run(FakeContext(careless).run("nap"))


def test_the_guide_works_as_printed(cluster, monkeypatch, capsys):
    handlers, client, _, test = guide_samples()
    refunds = types.ModuleType("refunds")
    monkeypatch.setitem(sys.modules, "refunds", refunds)
    monkeypatch.setenv("CONCLAVE_SERVERS", cluster.url)
    exec(handlers, vars(refunds))
    with cluster.worker(refunds.app):
        exec(client, {})
    printed = capsys.readouterr().out.splitlines()
    assert [each for each in printed if not each.startswith("paying 12")] == ["refund 12 for tea", "refunded"]
    exec(test, tests := {})
    tests["test_a_refund_expires"]()
