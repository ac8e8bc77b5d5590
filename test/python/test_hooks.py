"""`around`, `on_failure` and `carried`."""

import asyncio
import contextlib
import contextvars
import threading

import pytest
from support import result, until, until_status

import conclave

path = contextvars.ContextVar("path", default="")


@pytest.fixture
def ended():
    return []


@pytest.fixture
def app(ended):
    def trace(work):
        token = path.set(f"{path.get()}/{work.name}")
        try:
            yield
        finally:
            path.reset(token)
            ended.append((work.name, work.number, work.status, work.error and type(work.error).__name__))

    return conclave.App(around=[trace])


def test_around_sees_each_attempt_and_try_and_lends_its_context(app, serve, fleet, ended):
    async def flaky():
        assert ended
        return path.get()

    @app.workflow(step_backoff=0, step_retries=5)
    async def traced(ctx):
        paths = [await ctx.step("flaky", flaky), await ctx.step("plain", path.get)]
        paths.append(await ctx.step("lambda", lambda: flaky()))
        with contextlib.suppress(TimeoutError):
            await ctx.step("slow", asyncio.sleep, 3600, timeout=0.01, retries=0)
        await ctx.receive("go")
        return paths

    serve()
    until_status(run := fleet.submit(traced), "suspended")
    run.send("go")
    assert result(run) == ["/traced/flaky", "/traced/plain", "/traced/lambda"]
    assert ended == [
        ("flaky", 1, "failed", "AssertionError"),
        ("flaky", 2, "completed", None),
        ("plain", 1, "completed", None),
        ("lambda", 1, "completed", None),
        ("slow", 1, "failed", "TimeoutError"),
        ("traced", 1, "suspended", None),
        ("traced", 2, "completed", None),
    ]


def test_around_sees_a_cancellation_and_refused_values(app, serve, fleet, ended, monkeypatch):
    monkeypatch.setattr(conclave._step, "GRACE", 0)
    begun = []

    @app.workflow()
    async def stopped(ctx):
        await ctx.step("long", lambda: begun.append(1) or asyncio.sleep(3600))

    @app.task()
    def picky(ctx, count: int) -> int:
        return "many"

    serve()
    run = fleet.submit(stopped)
    until(lambda: begun)
    run.cancel()
    until(lambda: len(ended) == 2)
    for payload in (1, "one"):
        until_status(fleet.submit("picky", payload), "failed")
    refused = ("picky", 1, "failed", "DoNotRetry")
    assert ended == [("long", 1, "stopped", None), ("stopped", 1, "stopped", None), refused, refused]


def test_around_runs_in_the_thread_of_a_plain_def_and_cannot_change_the_work(cluster, fleet, caplog):
    threads = []

    @contextlib.contextmanager
    def swallowing(work):
        threads.append(threading.current_thread())
        with contextlib.suppress(Exception):
            yield
        threads.append(threading.current_thread())

    app = conclave.App(around=[lambda work: 1 / 0, swallowing])

    @app.task()
    def threaded(ctx):
        threads.append(threading.current_thread())
        raise ValueError("its own")

    with cluster.worker(app), pytest.raises(conclave.TaskFailed, match="its own"):
        result(fleet.submit(threaded, max_retries=1))
    assert threads == [threads[1]] * 3 + [threads[4]] * 3
    assert caplog.text.count("a hook of around has raised") == 1
    with pytest.raises(conclave.ConclaveError, match="around must list plain functions"):
        conclave.App(around=[asyncio.sleep])


def test_carried_goes_from_the_callers_thread_to_tasks_children_and_hooks(cluster):
    local, seen = threading.local(), set()
    app = conclave.App(around=[lambda work: contextlib.nullcontext(seen.add(work.carried["tenant"]))])

    @app.workflow()
    async def carrying(ctx, is_child: bool):
        return dict(ctx.carried) if is_child else await ctx.call("child", carrying, True, carried={"from": "parent"})

    client = conclave.blocking.connect(cluster.url, carried=lambda: {"tenant": local.tenant, "user": None})
    with cluster.worker(app), client as fleet:
        local.tenant = "acme"
        run = fleet.submit(carrying, False, carried={"own": "yes"})
        assert result(run) == {"tenant": "acme", "own": "yes", "from": "parent"}
        local.tenant = "initech"
        assert result(fleet.run(fleet.named(carrying, "sent", or_start=True).send("hi"))) == {"tenant": "initech"}
        for local.tenant, field in [(7, "carried.tenant"), ("x" * 2048, "carried")]:
            with pytest.raises(conclave.ConclaveError) as refusal:
                fleet.submit(carrying, True)
            assert (refusal.value.code, refusal.value.fields[0]["field"]) == ("INVALID", field)
    assert seen == {"acme", "initech"}


@pytest.mark.parametrize("type", ["doomed", "doomed-" + "x" * 56])
def test_on_failure_follows_each_final_failure_once(app, serve, fleet, type):
    failures = []

    async def mark(ctx, failed):
        await ctx.sleep("replay", 0.3)
        await ctx.step("mark", failures.append, failed)

    @app.task(type, version=2, on_failure=mark)
    def doomed(ctx, count: int):
        raise ValueError("no stock")

    serve()
    run = fleet.submit(doomed, 3, name="tea", max_retries=1, carried={"tenant": "acme"})
    [failed] = until(lambda: failures)
    assert failed == conclave.FailedTask(run.id, type, "tea", 3, failed.error, None, {"tenant": "acme"})
    assert (failed.error.name, str(failed.error)) == ("ValueError", "no stock")
    fleet.submit(type, "refused")
    until(lambda: len(failures) > 1)
    assert [each.payload for each in failures] == [3, "refused"]
    assert [each.payload_version for each in failures] == [2, None]


@pytest.mark.parametrize("client", ["async", "blocking"])
def test_only_a_running_hook_itself_retries_its_task_without_despite_hook(app, cluster, serve, fleet, client):
    has_begun, may_retry = threading.Event(), threading.Event()

    def wait():
        has_begun.set()
        until(may_retry.is_set)

    def blocking(id):
        fleet.run(id).retry()

    async def on_loop(id):
        async with await conclave.connect(cluster.url) as own:
            await own.run(id).retry()

    async def again(ctx, failed):
        await ctx.step("wait", wait)
        await ctx.step("again", on_loop if client == "async" else blocking, failed.id, retries=0)

    @app.task(f"second-time-{client}", on_failure=again)
    def second_time(ctx):
        if not may_retry.is_set():
            raise conclave.DoNotRetry("no stock")

    serve()
    run = fleet.submit(second_time)
    until(has_begun.is_set)
    with pytest.raises(conclave.ConclaveError, match="despiteHook"):
        run.retry()
    may_retry.set()
    until(lambda: run.info()["status"] == "completed")


def test_a_schedule_warns_once_that_it_drops_the_clients_entries(cluster, caplog):
    local = threading.local()

    def warnings_after_schedule(**options):
        fleet.schedule("report", "report", every=3600, **options)
        fleet.unschedule("report")
        return caplog.text.count("option carried")

    with conclave.blocking.connect(cluster.url, carried=lambda: {"tenant": local.tenant, "baggage": "a=b"}) as fleet:
        assert warnings_after_schedule() == 0
        local.tenant = "acme"
        assert warnings_after_schedule(carried={"tenant": "acme"}) == 0
        assert [warnings_after_schedule(), warnings_after_schedule()] == [1, 1]


def test_on_failure_must_be_a_workflow_with_a_type_of_its_own(app):
    with pytest.raises(conclave.ConclaveError, match="on_failure must be an async def"):
        app.task("pay", on_failure=print)(lambda ctx: None)
    app.task("pay:failed")(lambda ctx: None)
    with pytest.raises(conclave.ConclaveError, match="on_failure needs the type pay:failed"):
        app.task("pay", on_failure=asyncio.sleep)(lambda ctx: None)
