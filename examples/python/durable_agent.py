"""Makes a Pydantic AI agent durable. docs/guides/pydantic-ai.md explains it."""

from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Literal

from pydantic import BaseModel
from pydantic_ai import ApprovalRequired, DeferredToolResults, ToolDenied
from pydantic_ai.capabilities import AbstractCapability
from pydantic_ai.messages import ModelResponse, PartDeltaEvent, PartStartEvent, TextPart, TextPartDelta
from pydantic_ai.models.wrapper import WrapperModel
from pydantic_ai.toolsets import WrapperToolset

import conclave

#: The key of the result that a step saves when its tool asks for an approval.
ASKS = "$approvalRequired"


class Approval(BaseModel):
    type: Literal["approval"] = "approval"
    call: str
    approved: bool


class Durable(AbstractCapability):
    """Each model request and tool call is a step. Give each run of an agent in one task its own `name`."""

    def __init__(self, workflow: conclave.Context, name: str = "agent"):
        self.workflow, self.name, self.requests = workflow, name, 0
        #: The steps whose tools have asked for an approval.
        self.asking: set[str] = set()

    def get_wrapper_model(self, model):
        return SteppedModel(model, self)

    def get_wrapper_toolset(self, toolset):
        return SteppedTools(toolset, self)

    async def handle_deferred_tool_calls(self, ctx, *, requests):
        results = DeferredToolResults()
        for call in requests.approvals:
            id = f"{self.name}-{self.requests}-{call.tool_call_id}"
            question = {"approve": id, "tool": call.tool_name, "arguments": call.args_as_dict()}
            if metadata := requests.metadata.get(call.tool_call_id):
                question["metadata"] = metadata
            self.workflow.write(question)
            approved = await self.decision(id)
            results.approvals[call.tool_call_id] = approved or ToolDenied("Nobody has approved this call.")
        return results

    async def decision(self, id: str) -> bool:
        """Skips the answers to other calls, such as a second click on an earlier one."""
        deadline, number = self.workflow.now() + timedelta(days=3), 0
        while True:
            number += 1
            left = max(deadline - self.workflow.now(), timedelta(0))
            answer = await self.workflow.receive(f"{id}-approval-{number}", Approval, timeout=left)
            if answer is None or answer.call == id:
                return answer is not None and answer.approved


@dataclass
class SteppedTools(WrapperToolset):
    durable: Durable

    async def call_tool(self, name, tool_args, ctx, tool):
        step = f"{self.durable.name}-{self.durable.requests}-{name}-{ctx.tool_call_id}"
        if step in self.durable.asking:
            step += "-approved"
        result = await self.durable.workflow.step(step, self.called, name, tool_args, ctx, tool)
        if isinstance(result, dict) and result.keys() == {ASKS}:
            self.durable.asking.add(step)
            raise ApprovalRequired(result[ASKS])
        return result

    async def called(self, *call) -> Any:
        try:
            return await self.wrapped.call_tool(*call)
        except ApprovalRequired as request:
            # As an error, the request would be retried.
            return {ASKS: request.metadata}


class SteppedModel(WrapperModel):
    def __init__(self, model, durable: Durable):
        super().__init__(model)
        self.durable = durable

    async def request(self, messages, model_settings, model_request_parameters):
        durable = self.durable
        durable.requests += 1
        name = f"{durable.name}-{durable.requests}"
        return await durable.workflow.step(name, self.streamed, messages, model_settings, model_request_parameters)

    async def streamed(self, *request) -> ModelResponse:
        async with self.wrapped.request_stream(*request) as stream:
            async for event in stream:
                if isinstance(event, PartStartEvent) and isinstance(event.part, TextPart):
                    self.durable.workflow.write(event.part.content)
                elif isinstance(event, PartDeltaEvent) and isinstance(event.delta, TextPartDelta):
                    self.durable.workflow.write(event.delta.content_delta)
        return stream.get()
