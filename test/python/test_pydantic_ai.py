"""The recipe in examples/python, with a scripted model."""

import json

from durable_agent import Approval, Durable
from pydantic_ai import Agent, ApprovalRequired, ModelRetry, RunContext
from pydantic_ai.models.function import DeltaToolCall, FunctionModel
from support import result, shown, until_status


def test_an_agent_goes_on_after_an_approval_on_another_worker(app, cluster, fleet):
    calls = []

    def tool_call(name, id, **arguments):
        return DeltaToolCall(name, json.dumps(arguments), tool_call_id=id)

    async def script(messages, _):
        turn = len(messages) // 2
        calls.append(f"model {turn}")
        if turn == 0:
            yield "Looking. "
            yield {1: tool_call("price", "a", order=17), 2: tool_call("price", "b", order=0)}
        elif turn == 1:
            yield {1: tool_call("refund", "a", order=17)}
        else:
            yield "Result: "
            if calls.count("model 2") == 1:
                raise ConnectionError("the stream broke")
            yield str(messages[-1].parts[0].content)

    agent = Agent(FunctionModel(stream_function=script))

    @agent.tool_plain
    def price(order: int) -> int:
        calls.append(f"price {order}")
        if order == 0:
            raise ModelRetry("there is no order 0")
        return 12

    @agent.tool_plain(requires_approval=True)
    async def refund(order: int) -> str:
        calls.append(f"refund {order}")
        return "refunded"

    @app.workflow(errors=[ModelRetry], step_backoff=0, step_retries=5)
    async def support(ctx, question: str) -> str:
        return (await agent.run(question, capabilities=[Durable(ctx)])).output

    for approved, text, effects in [(True, "refunded", ["refund 17"]), (False, "Nobody has approved this call.", [])]:
        calls.clear()
        with cluster.worker(app):
            run = fleet.submit(support, "Refund order 17")
            until_status(run, "suspended")
        question = next(each.value for each in run.output() if isinstance(each.value, dict))
        assert question == {"approve": "agent-2-a", "tool": "refund", "arguments": {"order": 17}}
        run.send(Approval(call="another", approved=True))
        run.send(Approval(call=question["approve"], approved=approved))
        with cluster.worker(app):
            assert result(run) == f"Result: {text}"
        assert sorted(calls) == ["model 0", "model 1", "model 2", "model 2", "price 0", "price 17", *effects]
        assert shown(run.output()) == ["Looking. ", question, "Result: ", text]


def test_a_tool_may_ask_for_its_own_approval(app, serve, fleet):
    calls = []

    async def script(messages, _):
        call = {0: DeltaToolCall("pay", "{}", tool_call_id="a")}
        yield call if len(messages) == 1 else str(messages[-1].parts[0].content)

    agent = Agent(FunctionModel(stream_function=script))

    @agent.instructions
    def instructions() -> str:
        return "Be brief."

    @agent.tool
    def pay(ctx: RunContext) -> str:
        calls.append(ctx.tool_call_approved)
        if not ctx.tool_call_approved:
            raise ApprovalRequired({"reason": "large"})
        return "paid"

    @app.workflow()
    async def paying(ctx) -> str:
        return (await agent.run("Pay", capabilities=[Durable(ctx)])).output

    serve()
    for approved, expected in [(True, ("paid", [False, True])), (False, ("Nobody has approved this call.", [False]))]:
        calls.clear()
        run = fleet.submit(paying)
        until_status(run, "suspended")
        question = next(run.output()).value
        assert question["metadata"] == {"reason": "large"}
        run.send(Approval(call=question["approve"], approved=approved))
        assert (result(run), calls) == expected
