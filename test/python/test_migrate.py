"""`migrate` converts older payloads."""

import uuid

import pytest
from pydantic import BaseModel, Field
from support import result, until, until_status

import conclave


class Payment(BaseModel):
    cents: int
    key: uuid.UUID = Field(default_factory=uuid.uuid4)


def test_it_gets_the_writers_version_and_is_skipped_for_the_handlers_own(app, serve, fleet):
    versions = []

    async def migrate(payload, from_version):
        versions.append(from_version)
        return Payment(cents=payload["euros"] * 100)

    @app.task(version=3, migrate=migrate)
    def migrated(ctx, payment: Payment):
        return payment.cents

    serve()
    assert result(fleet.submit("migrated", {"euros": 1})) == 100
    assert result(fleet.submit(conclave.TaskType("migrated", version=2), {"euros": 2})) == 200
    assert (result(fleet.submit(migrated, Payment(cents=3))), versions) == (3, [None, 2])
    with pytest.raises(conclave.TaskFailed, match="migrate has raised: KeyError: 'euros'"):
        result(run := fleet.submit("migrated", {}))
    assert run.info()["attempt"] == 1


def test_an_open_task_diverges_until_its_payload_is_converted_and_keeps_its_defaults(cluster, fleet):
    keys = []

    class Old(BaseModel):
        euros: int
        key: uuid.UUID = Field(default_factory=uuid.uuid4)

    class New(Payment):
        trace: uuid.UUID = Field(default_factory=uuid.uuid4)

    def deployed(model, **options):
        app = conclave.App()

        @app.workflow(**options)
        async def converted(ctx, payment: model):
            keys.append((payment.key, getattr(payment, "trace", None)))
            await ctx.receive("go")
            await ctx.sleep("replay", 0.3)
            return payment.cents

        return cluster.worker(app)

    with deployed(Old):
        until_status(run := fleet.submit("converted", {"euros": 12}), "suspended")
    with deployed(New, version=2, migrate=lambda old, _: old["dollars"]):
        run.send("go")
        assert "dollars" in str(until(lambda: run.info().get("diverged")))
    with deployed(New, version=2, migrate=lambda old, _: old | {"cents": old["euros"] * 100}):
        assert result(run) == 1200
    assert keys[0][0] == keys[1][0] and keys[1] == keys[-1]


def test_without_it_a_worker_that_keeps_the_writers_handler_warns_once(app, serve, fleet, caplog):
    for version in (1, 2):
        app.task("unconverted", version=version)(lambda ctx, amount: amount)
    serve()
    assert [result(fleet.submit("unconverted", 12)) for _ in range(2)] == [12, 12]
    assert caplog.text.count("give it a migrate") == 1
