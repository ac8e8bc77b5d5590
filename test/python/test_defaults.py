"""A type's `defaults` apply to each of its tasks, and the submitter's own options win."""

import functools
from datetime import UTC, datetime

import pytest
from pydantic import BaseModel
from support import PATIENCE, Cluster, result, until, until_status

import conclave


class Payout(BaseModel):
    tenant: str = "acme"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("defaults")) as cluster:
        cluster.agent("leader", program="types-agent.mjs")
        yield cluster


@pytest.fixture(scope="module")
def fleet(cluster):
    with conclave.blocking.connect(cluster.url, timeout=PATIENCE) as fleet:
        yield fleet


@pytest.fixture
def calls():
    """The payloads that the function of `payout` has got."""
    return []


@pytest.fixture(params=["fixed", "computed"])
def payout(request, app, calls):
    def computed(payout):
        calls.append(payout)
        return {"group": f"tenant:{payout.tenant}", "max_retries": 0, "priority": 8}

    fixed = {"group": "tenant:acme", "max_retries": 0, "priority": 8}

    @app.task(f"payout-{request.param}", defaults=fixed if request.param == "fixed" else computed)
    async def payout(ctx, payout: Payout): ...

    return payout


def options_of(run):
    info = until_status(run, "completed")
    return info.get("group"), info["maxRetries"], info["priority"]


def submit_in_each_typed_way(app, payout, fleet, serve):
    """Returns the runs. All but the last have the priority 2 of their own."""

    @app.workflow()
    async def paying(ctx):
        started = await ctx.start("start", payout, Payout(), priority=2)
        await ctx.call("call", payout, Payout(), priority=2, name=ctx.id)
        return started

    serve()
    parent = fleet.submit(paying)
    runs = [fleet.run(result(parent)), fleet.find(payout, parent.id), fleet.submit(payout, Payout(), priority=2)]
    fleet.schedule("nightly", payout, Payout(), every=86_400, priority=2)
    runs.append(fleet.run_schedule("nightly"))
    fleet.unschedule("nightly")
    return [*runs, fleet.run(fleet.named(payout, "started", or_start=Payout()).send("go"))]


def test_typed_submits_children_and_starts_need_no_agent_to_evaluate_them(app, payout, fleet, serve, monkeypatch):
    evaluated = []
    monkeypatch.setattr(conclave._runner, "default_fields", lambda type, *_: evaluated.append(type))
    runs = submit_in_each_typed_way(app, payout, fleet, serve)
    assert list(map(options_of, runs)) == [*[("tenant:acme", 0, 2)] * 4, ("tenant:acme", 0, 8)]
    if callable(payout.defaults):
        assert payout not in evaluated


def test_submits_by_name_from_both_languages(app, payout, fleet, serve, calls):
    @app.workflow()
    async def naming(ctx):
        await ctx.call("call", payout.name, {}, priority=2, name=ctx.id)

    before_any_worker = fleet.submit(payout.name, {}, priority=2)
    serve()
    result(parent := fleet.submit(naming))
    from_typescript = result(fleet.submit("ts-submit", {"type": payout.name, "payload": {}, "priority": 2}))
    runs = [before_any_worker, fleet.find(payout, parent.id), fleet.run(from_typescript)]
    runs.append(fleet.submit(payout.name, {}, priority=2))
    assert list(map(options_of, runs)) == [("tenant:acme", 0, 2)] * 4
    assert calls == ([Payout()] * 4 if callable(payout.defaults) else [])


def test_a_python_client_gets_the_defaults_of_typescript(fleet):
    assert options_of(fleet.submit("ts-fixed", priority=2)) == (None, 0, 2)
    assert options_of(fleet.submit("ts-computed", "acme", max_retries=1)) == ("tenant:acme", 1, 8)


def test_a_task_runs_only_where_its_computed_defaults_place_it(app, fleet, serve):
    ran = []

    @app.workflow(defaults=lambda region: {"capabilities": [region]})
    async def regional(ctx, region: str):
        await ctx.step("pay", ran.append, region)

    serve()
    run = fleet.submit("regional", "eu")
    until(lambda: run.info()["requiredCapabilities"] == ["eu"])
    assert not ran
    there = serve(capabilities=["eu"])
    assert until_status(run, "completed")["agent"] == there.id and ran == ["eu"]


@pytest.mark.parametrize(
    ("defaults", "own"),
    [
        ({"delay": 3600}, {"run_at": datetime(2020, 1, 1, tzinfo=UTC)}),
        ({"timeout": 60}, {"daemon": True}),
        ({"replaces": True, "max_delay": 60}, {"name": "only", "once": True}),
    ],
)
@pytest.mark.parametrize("is_typed", [True, False])
def test_a_default_yields_to_an_option_that_it_conflicts_with(app, fleet, serve, defaults, own, is_typed):
    handler = app.task(f"yielding-{is_typed}", defaults=lambda _: defaults | {"priority": 8})(nothing)
    serve()
    assert options_of(fleet.submit(handler if is_typed else handler.name, **own))[2] == 8


def test_the_address_of_a_message_names_the_task_that_it_starts(app, fleet, serve):
    @app.workflow(defaults=lambda _: {"name": "other", "once": True, "idempotency_key": "key"})
    async def cart(ctx):
        await ctx.receive("item")
        return ctx.name

    serve()
    assert result(fleet.run(fleet.named(cart, "ada", or_start=None).send("book"))) == "ada"


def test_a_function_that_raises_uses_a_retry(app, fleet, serve):
    answers = [{"priority": 8}]

    @app.task(defaults=lambda _: answers.pop())
    async def looked_up(ctx): ...

    serve()
    assert options_of(fleet.submit("looked_up"))[2] == 8
    info = until_status(fleet.submit("looked_up", max_retries=1), "failed")
    assert (info["error"]["name"], len(info["attempts"])) == ("IndexError", 2)


@pytest.mark.parametrize("defaults", [{"name": "a"}, {"idempotency_key": "a"}, {"priority": 99}, {"retries": 1}, None])
def test_defaults_that_cannot_apply_fail_the_task_before_it_runs(app, fleet, serve, defaults):
    ran = []
    app.task("unusable", defaults=lambda _: defaults)(lambda ctx: ran.append(ctx.id))
    serve()
    assert until_status(fleet.submit("unusable"), "failed")["error"]["code"] == "INVALID"
    assert not ran


async def nothing(ctx): ...


@pytest.mark.parametrize(
    ("defaults", "field"),
    [
        ({"maxRetries": 0}, "defaults.maxRetries"),
        ({"timeout": "long"}, "defaults.timeout"),
        ({"backoff": {"last": 1}}, "defaults.backoff.last"),
        ({"daemon": True}, "defaults.daemon"),
        ([], "defaults"),
        (nothing, "defaults"),
    ],
)
def test_bad_defaults_are_refused_by_the_decorator(app, defaults, field):
    with pytest.raises(conclave.ConclaveError) as refusal:
        app.workflow(defaults=defaults)(nothing)
    assert (refusal.value.code, refusal.value.fields[0]["field"]) == ("INVALID", field)


def test_a_wrapper_or_a_copy_that_would_lose_the_hook_is_refused(app):
    async def refund(ctx, failed): ...

    order, other = app.workflow("order", version=2, on_failure=refund)(nothing), conclave.App()
    for each in (order, functools.wraps(order)(lambda ctx: None)):
        with pytest.raises(conclave.ConclaveError) as refusal:
            other.task("order")(each)
        assert refusal.value.fields[0]["field"] == "handler"
    other.handlers.update(app.handlers)
    with pytest.raises(conclave.ConclaveError) as refusal:
        conclave.Worker(other)
    assert refusal.value.fields[0]["field"] == "order"
