"""A worker's votes on the fleet's proposals."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Literal, get_args

from . import _loop
from ._agent_messages import Ballot, VoteRequest
from ._connection import Transfer, download, log
from ._stored_errors import cut
from .errors import invalid

_REASON_LENGTH_MAX = 1024

Decision = Literal["approve", "reject", "abstain"]
#: A decision, alone or with its reason.
Vote = Decision | tuple[Decision, str]


@dataclass(frozen=True)
class Proposal:
    id: str
    type: str
    description: str
    #: The proposer's JSON. For the approval of a task, it has the task's `type`, `target` and `payload`.
    data: Any
    proposer: str
    #: What was left until the deadline when the leader asked.
    time_left: timedelta


Voter = Callable[[Proposal], Vote | Awaitable[Vote]]


async def ballot_of(voter: Voter, request: VoteRequest, read: Transfer) -> Ballot:
    """Abstains if the voter fails. Call it on the loop of the handlers."""
    try:
        vote = await _loop.call(voter, await _proposal_in(request, read))
        decision, reason = vote if isinstance(vote, tuple) else (vote, None)
        if decision not in get_args(Decision):
            raise invalid("vote", f"must be approve, reject or abstain, not {decision!r}")
    except (Exception, SystemExit):
        log.warning("the vote on proposal %s has failed, so the worker abstains", request["id"], exc_info=True)
        decision, reason = "abstain", None
    ballot = Ballot(proposal=request["id"], decision=decision)
    if reason:
        ballot["reason"] = cut(str(reason), _REASON_LENGTH_MAX)
    return ballot


async def _proposal_in(request: VoteRequest, read: Transfer) -> Proposal:
    data = request["data"]
    if large := request.get("largePayload"):
        data = data | {"payload": await download(read, large["task"], "payload", large)}
        data.pop("payloadPreview", None)
    time_left = timedelta(milliseconds=request["deadlineMs"])
    return Proposal(request["id"], request["type"], request["description"], data, request["proposer"], time_left)
