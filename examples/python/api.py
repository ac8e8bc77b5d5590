"""
The examples of the reference. Each follows a comment that names its function. `test/python/test_reference.py` runs
those whose names begin with `use_`, beside a worker for `app`, and those that begin with `test_`.
"""

import asyncio
import math
from datetime import timedelta
from typing import Literal

from pydantic import BaseModel

import conclave
from conclave.pytest_plugin import LocalFleet
from conclave.testing import FakeContext

app = conclave.App()


class Order(BaseModel):
    id: int
    site: str = "north"


class Paid(BaseModel):
    type: Literal["paid"] = "paid"
    amount: int


def reserve(order: Order) -> str:
    return f"shelf {order.id}"


def release(order: Order) -> None:
    print("released", order.id)


# Example: step_key
def charge(order: Order) -> str:
    print("charging order", order.id, "with the idempotency key", conclave.step_key())
    return f"receipt {order.id}"


# Example: App.task
@app.task(defaults={"max_retries": 5})
def greet(ctx: conclave.Context, name: str) -> str:
    return f"Hello, {name}"


# Example: App.workflow
@app.workflow(index={"site": lambda order: order.site}, step_timeout=30)
async def fulfil(ctx: conclave.Context, order: Order) -> str:
    await ctx.receive("payment", Paid)
    return await ctx.step("reserve", reserve, order)


# Example: App.vote
@app.vote()
def decide(proposal: conclave.Proposal) -> conclave.Vote:
    return "approve" if proposal.data["amount"] < 100 else ("reject", "over the limit")


# Example: Context.step
@app.workflow()
async def checkout(ctx: conclave.Context, order: Order) -> str:
    await ctx.step("reserve", reserve, order, undo=lambda _: release(order))
    return await ctx.step("charge", charge, order, commits=True, timeout=10)


# Example: Context.commit
@app.workflow()
async def hold(ctx: conclave.Context, order: Order) -> None:
    await ctx.step("reserve", reserve, order, undo=lambda _: release(order))
    if await ctx.receive("payment", Paid, timeout=timedelta(days=1)) is None:
        await ctx.undo_all()
    else:
        await ctx.commit()


# Example: Context.sleep
@app.workflow()
async def remind(ctx: conclave.Context, delay: timedelta) -> None:
    await ctx.sleep("delay", delay)
    await ctx.step("remind", print, "time is up")


# Example: Context.receive
@app.workflow()
async def invoice(ctx: conclave.Context) -> int:
    paid = await ctx.receive("payment", Paid, timeout=timedelta(days=30))
    return 0 if paid is None else paid.amount


# Example: Context.accept
@app.workflow()
async def till(ctx: conclave.Context, price: int) -> None:
    request = await ctx.accept("payment", Paid)
    await request.reply({"change": request.message.amount - price})


# Example: Context.call
@app.workflow()
async def greet_all(ctx: conclave.Context, names: list[str]) -> list[str]:
    return await asyncio.gather(*[ctx.call(f"greet-{name}", greet, name) for name in names])


# Example: Context.start
@app.workflow()
async def sign_up(ctx: conclave.Context, name: str) -> str:
    return await ctx.start("welcome", greet, name, priority=2)


# Example: Context.send
@app.workflow()
async def forward(ctx: conclave.Context, order: Order) -> None:
    await ctx.send("notify", conclave.named(fulfil, f"order-{order.id}", or_start=order), Paid(amount=12))


# Example: Context.send_many
@app.workflow()
async def waive(ctx: conclave.Context, site: str) -> int:
    sent = await ctx.send_many("waive", fulfil, Paid(amount=0), where={"site": site})
    return sent.count


# Example: Context.request
@app.workflow()
async def pay(ctx: conclave.Context, till_id: str) -> int:
    reply = await ctx.request("pay", till_id, Paid(amount=20), returns=conclave.typed(dict[str, int]))
    return reply["change"]


# Example: Context.ask
@app.workflow()
async def refund(ctx: conclave.Context, amount: int) -> str:
    return "refunded" if await ctx.ask("approval", "refund", {"amount": amount}) else "declined"


# Example: Context.actor
@app.workflow()
async def top_up(ctx: conclave.Context, owner: str) -> int:
    return await ctx.actor("account", owner).call("top-up", "deposit", 5, returns=conclave.typed(int))


# Example: Context.index
@app.workflow(index={"stage": lambda _: "new"})
async def staged(ctx: conclave.Context) -> None:
    await ctx.receive("payment", Paid)
    ctx.index(stage="paid")


# Example: Context.save
@app.task()
async def export(ctx: conclave.Context, rows: int) -> None:
    pages = math.ceil(rows / 100)
    for page in range(ctx.saved.get("done", 0), pages):
        ctx.write(f"page {page}")
        await ctx.save("done", page + 1)
        ctx.progress((page + 1) / pages)


# Example: Context.continue_as_new
@app.workflow()
async def countdown(ctx: conclave.Context, left: int) -> object:
    await ctx.step("print", print, left)
    return ctx.continue_as_new(left - 1) if left > 0 else "done"


# Example: connect
async def use_connect(fleet: conclave.Fleet) -> None:
    async with await conclave.connect(timeout=timedelta(minutes=1)) as fleet:
        print(await fleet.count_tasks(status="open"))


# Example: blocking.connect
def use_blocking() -> None:
    with conclave.blocking.connect() as fleet:
        assert fleet.submit(greet, "Ada").result() == "Hello, Ada"


# Example: Fleet.submit
async def use_submit(fleet: conclave.Fleet) -> None:
    run = await fleet.submit(checkout, Order(id=1), name="order-1", tags=["customer:42"])
    assert await run.result() == "receipt 1"


# Example: Fleet.find
async def use_find(fleet: conclave.Fleet) -> None:
    run = await fleet.find(checkout, "order-1")
    assert (await run.info())["status"] == "completed"


# Example: Fleet.tasks
async def use_tasks(fleet: conclave.Fleet) -> None:
    for task in await fleet.tasks(checkout, tag="customer:42", since="1h", order="newest", limit=20):
        print(task["id"], task["status"])


# Example: Fleet.count_tasks
async def use_count_tasks(fleet: conclave.Fleet) -> None:
    counted = await fleet.count_tasks(fulfil, status="open", by="site")
    print(counted.total, dict(counted.groups), counted.unindexed)


# Example: Fleet.send_many
async def use_send_many(fleet: conclave.Fleet) -> None:
    sent = await fleet.send_many(fulfil, Paid(amount=0), where={"site": "south"}, idempotency_key="waiver", limit=500)
    print(sent.count, sent.unreached)


# Example: Fleet.named
async def use_named(fleet: conclave.Fleet) -> None:
    id = await fleet.named(fulfil, "order-2", or_start=Order(id=2)).send(Paid(amount=12))
    assert await fleet.run(id, fulfil).result() == "shelf 2"


# Example: Fleet.actor
async def use_actor(fleet: conclave.Fleet) -> None:
    account = fleet.actor("account", "lovelace")
    assert await account.call("deposit", 5) == (await account.state())["balance"]


# Example: Fleet.schedule
async def use_schedule(fleet: conclave.Fleet) -> None:
    await fleet.schedule("morning", greet, "Ada", cron="0 9 * * 1-5", timezone="Europe/London")
    assert await (await fleet.run_schedule("morning", greet)).result() == "Hello, Ada"
    await fleet.unschedule("morning")


# Example: Fleet.propose
async def use_propose(fleet: conclave.Fleet) -> None:
    decided = await fleet.propose("refund", {"amount": 500})
    print(decided.status, [ballot.reason for ballot in decided.ballots])


# Example: Recipient.send
async def use_send(fleet: conclave.Fleet) -> None:
    run = await fleet.submit(invoice)
    await run.send(Paid(amount=12), idempotency_key="transfer-7")
    assert await run.result() == 12


# Example: Recipient.request
async def use_request(fleet: conclave.Fleet) -> None:
    run = await fleet.submit(till, 15)
    assert await run.request(Paid(amount=20)) == {"change": 5}


# Example: Run.result
async def use_result(fleet: conclave.Fleet) -> None:
    run = await fleet.submit(greet_all, ["Ada", "Cas"])
    try:
        print(await run.result(timeout=timedelta(minutes=2)))
    except conclave.TaskFailed as failed:
        print(failed.status, failed.__cause__)


# Example: Run.cancel
async def use_cancel(fleet: conclave.Fleet) -> None:
    run = await fleet.submit(hold, Order(id=3))
    assert await run.cancel() in ("cancelling", "cancelled")


# Example: Run.retry
async def use_retry(fleet: conclave.Fleet) -> None:
    for task in await fleet.tasks(checkout, status="failed", code="ECONNREFUSED"):
        await fleet.run(task["id"]).retry()


# Example: Run.output
async def use_output(fleet: conclave.Fleet) -> None:
    run = await fleet.submit(export, 250, keep_output=True)
    shown: list[conclave.Piece] = []
    async for piece in run.output():
        shown = [each for each in shown if not piece.withdraws(each)] + [piece]
    assert [each.value for each in shown if each.kind == "value"] == ["page 0", "page 1", "page 2"]


# Example: Worker.serve
def use_serve() -> None:
    async def main() -> None:
        worker = conclave.Worker(app, slots=4)
        serving = asyncio.create_task(worker.serve())
        async with await conclave.connect() as fleet:
            print(await (await fleet.submit(greet, "Ada", agent=worker.id)).result())
        worker.stop()
        await serving

    asyncio.run(main(), loop_factory=conclave.new_event_loop)


# Example: FakeContext.run
def test_a_paid_order_is_reserved() -> None:
    fake = FakeContext(fulfil, messages=[Paid(amount=12)], results={"reserve": "shelf 9"})
    assert asyncio.run(fake.run(Order(id=1))) == "shelf 9"
    assert (fake.names, fake.index) == (["payment", "reserve"], {"site": "north"})


# Example: conclave_fleet
def test_a_greeting(conclave_fleet: LocalFleet) -> None:
    conclave_fleet.serve(app)
    assert conclave_fleet.client.submit(greet, "Ada").result() == "Hello, Ada"
