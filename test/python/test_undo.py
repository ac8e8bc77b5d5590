"""Steps that declare their undo, on a real fleet and in `FakeContext`."""

import asyncio
import contextlib
import itertools
import json
import os
import random

import pytest
from support import PATIENCE, result, until, until_status

import conclave
from conclave import _idle, _step, _tries, _undos
from conclave._check.read import read_assignment
from conclave._check.replay import judge
from conclave.testing import FakeContext

NUMBERS = itertools.count()


class Declined(Exception):
    pass


class Shop:
    """Its services note their calls. They wait while they are `slow`, and raise their `errors` in turn."""

    def __init__(self):
        self.calls, self.slow, self.errors, self.undos, self.keys = [], set(), {}, {}, {}

    async def serve(self, name):
        self.calls.append(name)
        self.keys[name] = conclave.step_key()
        while name in self.slow:
            await asyncio.sleep(0.01)
        if self.errors.get(name):
            raise self.errors[name].pop(0)
        return name.upper()

    def undo(self, name):
        async def undo(info):
            self.undos[name] = info
            await self.serve(f"-{name}")

        return undo

    def step(self, ctx, name, **options):
        self.attempt = getattr(ctx._host, "_attempt", None)
        return ctx.step(name, self.serve, name, **options)

    def book(self, ctx, name, **options):
        return self.step(ctx, name, undo=self.undo(name), **options)

    def cancel_during(self, run, name):
        until(lambda: name in self.calls)
        run.cancel()
        until(lambda: self.attempt.cancellation)
        self.slow.clear()

    @property
    def story(self):
        return " ".join(name for name, _ in itertools.groupby(self.calls))


@pytest.fixture
def shop(monkeypatch):
    monkeypatch.setattr(_step, "GRACE", PATIENCE)
    monkeypatch.setattr(_tries, "_FIRST_PAUSE_MS", 0)
    monkeypatch.setattr(_tries, "_PATIENT_MS", 0)
    monkeypatch.setattr(_tries, "_PATIENT_TRIES", 2)
    return Shop()


@pytest.fixture
def define(app):
    return lambda function, **options: app.workflow(f"undo-{next(NUMBERS)}", errors=[Declined], **options)(function)


@pytest.fixture
def begin(define, serve, fleet):
    def begin(function, payload=None):
        workflow = define(function)
        serve()
        return fleet.submit(workflow, payload, max_retries=0)

    return begin


@pytest.fixture
def rental(shop):
    async def rental(ctx, waits: bool | None):
        await shop.book(ctx, "hold")
        await shop.book(ctx, "reserve")
        if waits and await ctx.receive("pick-up", timeout=PATIENCE) == "no":
            return await ctx.undo_all()
        await shop.step(ctx, "unlock", commits=True)
        return await shop.step(ctx, "bill")

    return rental


def outage():
    return [TimeoutError(), TimeoutError()]


def until_waiting(run, name=""):
    until(lambda: (info := run.info())["status"] == "suspended" and f"waits at {name}" in json.dumps(info))


def until_diverged(run):
    return until(lambda: run.info().get("diverged"))


FAILURES = [
    ({}, "hold reserve unlock bill"),
    ({"reserve": [Declined()]}, "hold reserve -hold"),
    ({"reserve": [TimeoutError(), Declined()]}, "hold reserve -reserve -hold"),
    ({"unlock": [Declined()]}, "hold reserve unlock -reserve -hold"),
    ({"unlock": [TimeoutError(), Declined()]}, "hold reserve unlock"),
    ({"bill": [Declined()]}, "hold reserve unlock bill"),
]


@pytest.mark.parametrize(("errors", "story"), FAILURES)
def test_a_final_error_undoes_what_may_have_acted_before_the_commit(begin, shop, rental, errors, story):
    shop.errors = {name: list(each) for name, each in errors.items()}
    until_status(begin(rental), "failed" if errors else "completed")
    assert shop.story == story


@pytest.mark.parametrize(
    ("during", "status", "story"),
    [
        ("hold", "cancelled", "hold -hold"),
        ("reserve", "cancelled", "hold reserve -reserve -hold"),
        ("unlock", "completed", "hold reserve unlock bill"),
    ],
)
def test_a_cancellation_undoes_unless_the_commit_has_begun(begin, shop, rental, during, status, story):
    shop.slow.add(during)
    run = begin(rental)
    shop.cancel_during(run, during)
    assert "unfinished" not in until_status(run, status)
    assert shop.story == story
    for name, undo in shop.undos.items():
        assert (undo.result, undo.step_key, undo.key) == (name.upper(), shop.keys[name], shop.keys[f"-{name}"])


def test_an_outage_keeps_the_undos_for_a_cancellation_and_no_repair_forgets_them(begin, shop, rental):
    shop.errors["reserve"] = outage()
    run = begin(rental)
    until_status(run, "failed")
    assert shop.story == "hold reserve"
    with pytest.raises(conclave.ConclaveError, match="undos of hold, reserve"):
        run.retry(fresh=True)
    run.cancel()
    until_status(run, "cancelled")
    assert (shop.story, shop.undos["reserve"].result) == ("hold reserve -reserve -hold", None)


def test_a_retry_continues_failed_undos_and_an_undone_run_goes_no_further(begin, shop, rental):
    shop.errors = {"unlock": [Declined("no")], "-reserve": outage()}
    run = begin(rental)
    assert "reserve (undo)" in until_status(run, "failed")["error"]["message"]
    run.retry()
    assert until_status(run, "failed")["error"]["message"] == "no"
    assert shop.story == "hold reserve unlock -reserve -hold -reserve"
    with pytest.raises(conclave.ConclaveError, match="has been undone"):
        run.retry()


def test_a_replay_does_not_go_on_from_undone_work_although_its_error_has_gone(begin, shop):
    mistakes = [Declined("no")]

    async def flaky(ctx):
        await shop.book(ctx, "hold")
        await shop.book(ctx, "reserve")
        if mistakes:
            raise mistakes.pop()
        await shop.step(ctx, "bill", undo=False)
        await ctx.commit()

    shop.errors = {"-reserve": outage()}
    until_status(run := begin(flaky), "failed")
    run.retry()
    assert until_status(run, "failed")["error"]["message"] == "no"
    assert shop.story == "hold reserve -reserve -hold -reserve"


def test_a_cancellation_continues_a_commit_in_doubt(begin, shop, rental):
    shop.errors["unlock"] = outage()
    run = begin(rental)
    until_status(run, "failed")
    run.cancel()
    assert (result(run), shop.story) == ("BILL", "hold reserve unlock bill")


def test_undo_all_runs_the_undos_of_a_replay_once(begin, shop, rental):
    async def twice(ctx):
        await rental(ctx, True)
        await ctx.receive("again")
        await shop.book(ctx, "other")
        await ctx.commit()

    run = begin(twice)
    until_waiting(run)
    run.send("no")
    until_waiting(run, "again")
    run.send("yes")
    result(run)
    assert shop.story == "hold reserve -reserve -hold other"


@pytest.mark.parametrize(
    ("mistake", "text"),
    [("undeclared", "undo=False"), ("uncommitted", "undo_all()"), ("beside", "another branch"), ("loop", "part=part")],
)
def test_code_that_leaves_an_undo_to_chance_waits_for_a_correction(begin, shop, mistake, text):
    async def careless(ctx):
        await shop.book(ctx, "hold")
        if mistake == "undeclared":
            await shop.step(ctx, "mail")
        elif mistake == "beside":
            await asyncio.gather(shop.book(ctx, "reserve"), ctx.commit())
        elif mistake == "loop":
            await asyncio.gather(*[shop.step(ctx, part, undo=lambda _: print(part)) for part in "ab"])  # noqa: B023

    run = begin(careless)
    assert text in str(until_diverged(run))
    assert shop.story == "hold"
    run.cancel(force=True)


def test_cancelled_cannot_be_swallowed(begin, shop):
    async def stubborn(ctx):
        await shop.book(ctx, "hold")
        try:
            await ctx.receive("payment")
        except Exception:
            for work in (shop.book(ctx, "reserve", cancellable=False), ctx.sleep("nap", 0), shop.step(ctx, "refund")):
                with contextlib.suppress(conclave.Cancelled):
                    await work
            await shop.step(ctx, "mail", cancellable=False)
        return "done"

    run = begin(stubborn)
    until_waiting(run)
    run.cancel()
    unfinished = until_status(run, "cancelled")["unfinished"]
    assert (unfinished["steps"], shop.story) == (["refund"], "hold mail -hold")


def test_a_step_with_an_undo_waits_for_the_ledger_format(begin, shop, rental, monkeypatch):
    monkeypatch.setattr(_undos, "UNDOS_FORMAT", 1000)
    run = begin(rental)
    until(lambda: "ledger format 1000" in json.dumps(run.info()))
    assert shop.calls == []
    run.cancel(force=True)


def test_code_that_has_lost_an_undo_diverges_and_the_check_says_so(define, begin, shop, fleet, monkeypatch):
    monkeypatch.setattr(_idle, "_STALL", 0.1)
    has_undo = True

    async def changing(ctx):
        await (shop.book(ctx, "hold") if has_undo else shop.step(ctx, "hold"))
        await ctx.receive("payment")

    run = begin(changing)
    until_waiting(run)

    async def skipping(ctx):
        await ctx.receive("payment")

    def verdict(function, **options):
        assignment = fleet._thread.wait(read_assignment(fleet._twin._api, run.id, [1]))
        judging = judge(define(function, **options), assignment, PATIENCE)
        return asyncio.run(judging, loop_factory=conclave.new_event_loop).verdict

    assert verdict(changing) == "follows"
    has_undo = False
    assert (verdict(changing), verdict(skipping, changed=["hold"])) == ("diverges", "diverges")
    run.send("paid")
    assert "no longer gives" in str(until_diverged(run))
    run.cancel(force=True)


@pytest.mark.parametrize("group", ["gather", "TaskGroup", "timeout"])
def test_undos_wait_for_the_steps_that_asyncio_has_left(begin, shop, group):
    async def refused():
        while "hotel" not in shop.calls:
            await asyncio.sleep(0.01)
        asyncio.get_running_loop().call_later(0.1, shop.slow.clear)
        raise Declined

    async def trip(ctx):
        if group == "gather":
            await asyncio.gather(shop.book(ctx, "hotel"), ctx.step("car", refused, undo=False))
        elif group == "TaskGroup":
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(shop.book(ctx, "hotel"))
                tasks.create_task(ctx.step("car", refused, undo=False))
        try:
            async with asyncio.timeout(None) as limit:
                await ctx.step("hotel", expiring, limit.reschedule, undo=shop.undo("hotel"))
        except TimeoutError:
            raise Declined from None

    async def expiring(reschedule):
        reschedule(0)
        await shop.serve("hotel")

    shop.slow.add("hotel")
    until_status(begin(trip), "failed")
    assert (shop.story, shop.undos["hotel"].result) == ("hotel -hotel", "HOTEL" if group == "gather" else None)


def test_a_child_outlasts_its_task_group_and_an_undo_may_start_a_task(app, begin, shop, fleet):
    @app.task(f"undo-{next(NUMBERS)}")
    async def child(ctx, name: str):
        shop.calls.append(name)
        while name in shop.slow:
            await asyncio.sleep(0.01)
        return ctx.id

    async def refused():
        while "part" not in shop.calls:
            await asyncio.sleep(0.01)
        raise Declined

    async def parent(ctx):
        async def undo(info):
            shop.undos["part"] = info
            await ctx.start("back", child, "-part")
            await shop.serve("after")

        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(ctx.call("part", child, "part", undo=undo))
                tasks.create_task(ctx.step("car", refused, undo=False))
        finally:
            shop.slow.clear()

    shop.slow.add("part")
    shop.errors["after"] = [TimeoutError()]
    until_status(begin(parent), "failed")
    until(lambda: "-part" in shop.calls)
    assert shop.undos["part"].result == shop.undos["part"].id
    assert (shop.calls.count("after"), shop.calls.count("-part")) == (2, 1)


def test_a_cancellation_awaits_a_request_with_an_undo(define, begin, shop, fleet):
    @define
    async def wallet(ctx):
        debit = await ctx.accept("debit")
        shop.calls.append("accepted")
        await ctx.receive("go")
        await debit.reply("receipt")
        return await ctx.receive("credit")

    async def order(ctx, to: str):
        shop.attempt = ctx._host._attempt
        await ctx.request("pay", to, "debit", undo=lambda undo: ctx.send("back", to, undo.result))
        await ctx.receive("never")

    callee = fleet.submit(wallet)
    run = begin(order, callee.id)
    until(lambda: shop.calls)
    until_waiting(run)
    run.cancel()
    until(lambda: shop.attempt.cancellation)
    until_waiting(run, "pay")
    callee.send("go")
    until_status(run, "cancelled")
    assert result(callee) == "receipt"


@pytest.mark.parametrize(("errors", "story"), FAILURES)
def test_the_fake_undoes_like_a_worker(define, shop, rental, errors, story):
    shop.errors = {name: list(each) for name, each in errors.items()}
    with pytest.raises(Declined) if errors else contextlib.nullcontext():
        asyncio.run(FakeContext(define(rental)).run())
    assert shop.story == story


def test_the_fake_cancels_and_refuses_like_a_worker(define, shop, rental):
    fake = FakeContext(define(rental), cancel_at="unlock")
    with pytest.raises(conclave.TaskFailed):
        asyncio.run(fake.run())
    assert fake.names == ["hold", "reserve", "unlock", "reserve (undo)", "hold (undo)"]
    assert asyncio.run(FakeContext(define(rental), cancel_at="bill").run()) == "BILL"
    fake = FakeContext(define(rental), messages=["no"])
    asyncio.run(fake.run(True))
    assert fake.names[-2:] == ["reserve (undo)", "hold (undo)"]

    async def careless(ctx):
        await shop.book(ctx, "hold")

    with pytest.raises(BaseException, match="undos of hold"):
        asyncio.run(FakeContext(define(careless)).run())


@pytest.mark.parametrize("options", [{"undo": True}, {"undo": lambda: None}, {"undo": print, "commits": True}])
def test_an_invalid_undo_is_refused_before_its_step(define, shop, options):
    async def wrong(ctx):
        await shop.step(ctx, "hold", **options)

    with pytest.raises(conclave.ConclaveError) as raised:
        asyncio.run(FakeContext(define(wrong)).run())
    assert (raised.value.fields[0]["field"], shop.calls) == ("undo", [])


def random_saga(chance, names, depth=0):
    if depth == 2 or (depth > 0 and chance.random() < 0.4):
        return chance.choice(["book", "book", "book", "flaky", "swallowed", "sleep", "refused"]), f"s{next(names)}"
    kind = chance.choice(["sequence", "gather", "group"])
    return kind, [random_saga(chance, names, depth + 1) for _ in range(2)]


def leaves_in(saga):
    return 1 if isinstance(saga[1], str) else sum(map(leaves_in, saga[1]))


def test_random_sagas_stand_or_are_undone_once_wherever_they_are_cancelled(define, serve, fleet, shop):
    seeds = range(int(os.environ.get("SEEDS", "4")))
    sagas = [random_saga(random.Random(seed), itertools.count()) for seed in seeds]
    logs, attempts = {}, {}

    @define
    async def saga(ctx, case: tuple[int, int, bool]):
        seed, moment, crashes = case
        log = logs.setdefault(case, [])
        attempts[case] = ctx._host._attempt

        async def effect(name, kind="book"):
            is_first = ("try", name) not in log
            log.append(("try", name))
            if kind != "refused":
                log.append(("act", name))
            if sum(what == "try" for what, _ in log) == moment + 1:
                attempt = attempts[case]
                await asyncio.to_thread(fleet.run(ctx.id).cancel)
                while attempt.cancellation is None:
                    await asyncio.sleep(0.005)
                if crashes:
                    attempt.abort()
                    await asyncio.sleep(PATIENCE)
            if kind == "refused":
                raise Declined
            if kind == "flaky" and is_first:
                raise TimeoutError

        async def undo(name):
            log.append(("undo", name))

        async def walk(kind, part):
            if kind == "sequence":
                for each in part:
                    await walk(*each)
            elif kind == "gather":
                await asyncio.gather(*(walk(*each) for each in part))
            elif kind == "group":
                async with asyncio.TaskGroup() as tasks:
                    for each in part:
                        tasks.create_task(walk(*each))
            elif kind == "sleep":
                await ctx.sleep(part, 0.01)
            else:
                with contextlib.suppress(*[Exception] * (kind == "swallowed")):
                    await ctx.step(part, effect, part, kind, undo=lambda _: undo(part))

        await walk(*sagas[seed])
        await ctx.step("commit", effect, "commit", commits=True)
        await ctx.step("bill", effect, "bill")

    serve(slots=8)
    cases = [
        (seed, at, crashes) for seed in seeds for at in range(leaves_in(sagas[seed]) + 3) for crashes in (False, True)
    ]
    runs = {case: fleet.submit(saga, case, max_retries=0) for case in cases}
    statuses = set()
    for case, run in runs.items():
        with contextlib.suppress(conclave.TaskFailed):
            result(run)
        log, status = logs[case], run.info()["status"]
        statuses.add(status)
        acted = {name for what, name in log if what == "act"}
        undone = [name for what, name in log if what == "undo"]
        context = case, sagas[case[0]], log, status
        if "commit" in acted:
            assert (status, undone, "bill" in acted) == ("completed", [], True), context
        else:
            assert acted <= set(undone) and len(undone) == len(set(undone)), context
            assert all(what == "undo" for what, _ in log[len(log) - len(undone) :]), context
    assert statuses == {"completed", "cancelled", "failed"}


def test_a_run_that_is_cancelled_at_a_wait_after_its_commit_is_unfinished(begin, shop, fleet):
    async def rental(ctx, _: None):
        await shop.book(ctx, "hold")
        await shop.step(ctx, "unlock", commits=True)
        await ctx.receive("return")
        await shop.step(ctx, "bill")

    run = begin(rental)
    until_waiting(run, "return")
    run.cancel()
    assert until_status(run, "cancelled")["unfinished"] == {"steps": ["return"]}
    run.retry(finish=True)
    until_waiting(run, "return")
    run.send("returned")
    until(lambda: shop.story == "hold unlock bill")


def test_the_unknown_outcome_of_a_step_without_an_undo_holds_back_no_undo(begin, shop):
    async def incident(ctx, _: None):
        await shop.book(ctx, "isolate")
        await shop.step(ctx, "page", undo=False)
        await ctx.commit()

    shop.slow, shop.errors = {"page"}, {"page": outage()}
    run = begin(incident)
    shop.cancel_during(run, "page")
    until_status(run, "cancelled")
    assert shop.story == "isolate page -isolate"
