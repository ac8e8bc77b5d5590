"""A worker announces its types."""

import math
from typing import Annotated, Any

import pytest
from pydantic import BaseModel, Field, PlainValidator, create_model
from support import ask_leader, result, until

from conclave._values import codec_for


class Refund(BaseModel):
    order_id: str = Field(alias="orderId")
    limit: float = math.inf


async def nothing(ctx): ...


def announced(fleet, type):
    rows = ask_leader(fleet, "types", type=type)["types"]
    return next((each for each in rows if each["type"] == type and "kind" in each), None)


def test_the_fleet_lists_what_a_worker_has_announced(app, serve, fleet):
    async def apologize(ctx, failed): ...

    @app.workflow("announced", version=3, defaults={"max_retries": 0, "timeout": 2}, on_failure=apologize)
    async def refund(ctx, refund: Refund) -> int: ...

    app.task("announced")(nothing)
    app.task("announced-bare", defaults=lambda _: {})(nothing)
    worker = serve()
    row = until(lambda: (row := announced(fleet, "announced")) and row["agents"] and row)
    assert (row["kind"], row["versions"], row["agents"]) == ("workflow", [1, 3], [worker.id])
    assert row["defaults"] == {"maxRetries": 0, "runTimeoutMs": 2000} and row["hasFailureHook"]
    assert list(row["schemas"]["payload"]["properties"]) == ["orderId", "limit"]
    assert row["schemas"]["result"] == {"type": "integer"}
    bare = announced(fleet, "announced-bare")
    assert (bare["kind"], bare["defaults"]) == ("task", "computed")
    assert not bare.keys() & {"schemas", "hasFailureHook", "hasApproval"}
    assert announced(fleet, "announced:failed") is None


def nested(depth):
    return int if depth == 0 else list[nested(depth - 1)]


class Opaque:
    @classmethod
    def __get_pydantic_json_schema__(cls, schema, handler):
        raise NotImplementedError


@pytest.mark.parametrize("annotation", [Any, Annotated[str, PlainValidator(str)], Annotated[str, Opaque], nested(28)])
def test_an_annotation_that_offers_no_schema_has_none(annotation):
    assert codec_for(annotation, "payload").json_schema is None


def test_a_worker_joins_with_the_deepest_schema_and_with_more_than_a_message_holds(app, serve, fleet):
    @app.task()
    async def deep(ctx, payload: nested(27)):
        return "ran"

    @app.task()
    async def wide(ctx, payload: create_model("Wide", __doc__="x" * 1_100_000)): ...

    serve()
    assert result(fleet.submit(deep, [])) == "ran"
    assert "payload" in announced(fleet, "deep")["schemas"]
    assert announced(fleet, "wide")["areSchemasLeftOut"]
