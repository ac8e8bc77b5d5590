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
    with pytest.raises(WouldWait, match="waits at go for a message; supply one in messages"):
        asyncio.run(FakeContext(careless).run("go"))
    with pytest.raises(BaseException, match="the name nap is used for two operations"):
        asyncio.run(FakeContext(careless).run("nap"))


def test_starts_sends_saves_and_steps_that_run_at_most_once(app):
    @app.workflow()
    async def busy(ctx):
        await ctx.save("page", ctx.saved["page"] + 1)
        await ctx.step("thread", ctx.save_blocking, "tenant", ctx.carried["tenant"])
        await ctx.send("tell", await ctx.start("audit", "audit", 7), "hello")
        await ctx.actor("account", "ada").send("book", "deposit", 5)
        steps = [ctx.step(name, print, at_most_once=True) for name in ("cut", "later")]
        errors = await asyncio.gather(*steps, ctx.send("lost", "GONE", 1), return_exceptions=True)
        return [ctx.saved["page"], *(type(each).__name__ for each in errors)]

    results = {"cut": conclave.Interrupted("cut"), "later": conclave.RetryLater(1), "lost": Declined()}
    fake = FakeContext(busy, results=results, saved={"page": 1}, carried={"tenant": "acme"})
    assert asyncio.run(fake.run()) == [1, "Interrupted", "RetryLater", "Declined"]
    assert (fake.saves, fake.started) == ({"page": 2, "tenant": "acme"}, {"audit": {"type": "audit", "payload": 7}})
    assert fake.sent == {
        "tell": {"to": "STARTED-1", "message": "hello"},
        "book": {"to": "account/ada", "message": {"type": "deposit", "argument": 5}},
    }


@pytest.mark.parametrize("join", [lambda tasks: asyncio.gather(*tasks), asyncio.wait])
@pytest.mark.parametrize("cleanup", [None, False])
def test_a_cancellation_runs_the_cleanup_of_every_branch(app, join, cleanup):
    released = []

    @app.workflow(cleanup=cleanup)
    async def trip(ctx):
        async def book(part):
            try:
                await ctx.sleep(f"wait-{part}", 60)
            finally:
                await ctx.step(f"release-{part}", lambda: released.append((part, ctx.is_cancelled)))
                await ctx.step(f"tell-{part}", released.append, (part, ctx.is_cancelled))

        await join([asyncio.create_task(book(part)) for part in "ab"])

    with pytest.raises(conclave.TaskFailed, match="was cancelled"):
        asyncio.run(FakeContext(trip, cancel_at="wait-b").run())
    assert sorted(released) == ([("a", False), ("a", True), ("b", False), ("b", True)] if cleanup is None else [])
    with pytest.raises(conclave.ConclaveError, match="cancel_at names no operation"):
        asyncio.run(FakeContext(trip, cancel_at="typo").run())


def test_a_cancellation_waits_for_a_step_that_is_not_cancellable(app):
    @app.workflow()
    async def paying(ctx):
        await ctx.step("pay", ctx.write, "paid", cancellable=False)
        await ctx.step("ship", ctx.write, "shipped")

    fake = FakeContext(paying, cancel_at="pay")
    with pytest.raises(conclave.TaskFailed):
        asyncio.run(fake.run())
    assert fake.output == ["paid"]


def test_runs_on_failure(app):
    async def tell(ctx, failed):
        await ctx.step("tell", ctx.write, [failed.type, failed.payload, str(failed.error)])

    app.task("order", on_failure=tell)(lambda ctx: None)
    fake = FakeContext(app.handlers["order:failed"][1], failure=Declined("no"))
    asyncio.run(fake.run(7))
    assert fake.output == [["order", 7, "no"]]


def test_the_guide_works_as_printed(cluster, monkeypatch, capsys):
    handlers, client, *_, test = guide_samples()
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
