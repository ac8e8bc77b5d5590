"""A step runs although its return annotation cannot be resolved, as with an import under `TYPE_CHECKING`."""

import asyncio
import dataclasses
import json
from decimal import Decimal
from typing import TYPE_CHECKING

import pytest
from pydantic import BaseModel
from support import result, until_status

import conclave
from conclave._values import result_codec

if TYPE_CHECKING:
    from decimal import Decimal as Money


@dataclasses.dataclass
class Receipt:
    amount: Money


class Refund(BaseModel):
    amount: Money


type Amounts = list[Money]


def missing() -> Money: ...
def quoted() -> "list[Money] | None": ...  # noqa: UP037
def in_dataclass() -> Receipt: ...
def in_model() -> Refund: ...
def in_alias() -> Amounts: ...
def in_submodule() -> json.absent.Money: ...
def generic_in_stubs() -> Decimal[int]: ...
def corrected() -> Decimal | None: ...


def again(value, writer, reader=None):
    stored = result_codec(writer, "result").recorded(value, "result")
    return result_codec(reader or writer, "result").load(stored, "result", is_step=True)


@pytest.mark.parametrize(
    "function", [missing, quoted, in_dataclass, in_model, in_alias, in_submodule, generic_in_stubs]
)
def test_plain_json_comes_back_and_anything_else_raises_when_it_is_used(function):
    for value in (None, 12, {"ids": ["a", 1.5]}):
        assert again(value, function) == value
    for value in (Decimal(1), [Decimal(1)], Receipt(Decimal(1)), object()):
        got = again(value, function)
        assert type(value).__name__ in repr(got)
        uses = (bool, str, float, list, lambda it: it == 1, lambda it: 1 + it, lambda it: it.amount, "{}".format)
        for use in (*uses, lambda it: isinstance(it, Receipt)):
            with pytest.raises(conclave.DoNotRetry, match="import its type at run time"):
                use(got)
        with pytest.raises(conclave.ConclaveError, match="import its type at run time"):
            again({"passed": got}, lambda: None)


def test_corrected_code_reads_the_saved_result_unless_that_had_no_json_form():
    assert again(Decimal("2.50"), missing, corrected) == Decimal("2.50")
    with pytest.raises(conclave.DoNotRetry):
        bool(again(object(), missing, corrected))


def test_a_compensation_runs_once_and_its_unused_result_does_no_harm(app, serve, fleet):
    refunded = []

    def refund(amount) -> Money:
        refunded.append(amount)
        return Decimal(amount)

    @app.workflow()
    async def refunds(ctx):
        await ctx.step("first", refund, 1)
        await asyncio.gather(ctx.step("second", refund, 2))
        await ctx.receive("go")
        return "refunded"

    serve()
    run = fleet.submit(refunds, max_retries=0)
    until_status(run, "suspended")
    run.send("go")
    assert (result(run), refunded) == ("refunded", [1, 2])
