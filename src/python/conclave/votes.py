"""A worker's votes on the fleet's proposals."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Literal, get_args

from . import _loop
from ._agent_messages import Ballot, VoteRequest
from ._connection import Transfer, download, log
from ._stored_errors import cut, message_of
from ._submitter import Submitter, submitter_in
from .errors import invalid

_REASON_LENGTH_MAX = 1024

#: What a voter decides.
Decision = Literal["approve", "reject", "abstain"]


@dataclass(frozen=True)
class Choice:
    """A vote for one of a proposal's `choices`."""

    #: One of the proposal's `choices`.
    choice: str
    #: Why the worker has chosen it.
    reason: str | None = None


#: A decision, alone or with its reason.
Vote = Decision | tuple[Decision, str]


@dataclass(frozen=True)
class Proposal:
    """What a worker's vote function is asked about."""

    #: The proposal's id.
    id: str
    #: Its type, such as `deploy.prod`.
    type: str
    #: The proposer's text for people.
    description: str
    #: The proposer's JSON. For the approval of a task, it has the task's `type`, `target` and `payload`.
    data: Any
    #: The name that the proposer gave.
    proposer: str
    #: The time until the deadline, when the leader asked.
    time_left: timedelta
    #: On a panel, the capability for which the worker is asked.
    seat: str | None = None
    #: On a panel, the options to choose from, if there are any.
    choices: tuple[str, ...] | None = None
    #: The submitter of the task that waits or asks, if that is known.
    submitter: Submitter | None = None


Voter = Callable[[Proposal], Vote | Choice | Awaitable[Vote | Choice]]


async def ballot_of(voter: Voter, request: VoteRequest, read: Transfer) -> Ballot:
    """If the voter fails, it has not voted, and the leader asks again. Call it on the loop of the handlers."""
    seat = request.get("seat")
    asks_again = seat is not None or request.get("asksAgain", False)
    try:
        ballot = _ballot_for(await _loop.call(voter, await _proposal_in(request, read)), request)
        if asks_again and seat is None and ballot["decision"] == "abstain":
            ballot["isError"] = False
    except (Exception, SystemExit, asyncio.CancelledError) as error:
        if (task := asyncio.current_task()) is not None and task.cancelling():
            raise asyncio.CancelledError from None
        effect = "the worker will be asked again" if asks_again else "the worker abstains"
        log.warning("the vote on proposal %s has failed, so %s", request["id"], effect, exc_info=True)
        ballot = _ballot_for(("abstain", f"error: {message_of(error) or type(error).__name__}"), request)
        if asks_again:
            ballot["isError"] = True
    if seat is not None:
        ballot["seat"] = seat
    return ballot


def _ballot_for(vote: Vote | Choice, request: VoteRequest) -> Ballot:
    """Raises `INVALID`."""
    choices = request.get("choices", [])
    if isinstance(vote, Choice):
        if vote.choice not in choices:
            raise invalid("choice", f"must be among the proposal's choices {choices}, not {vote.choice!r}")
        ballot, reason = Ballot(proposal=request["id"], decision="approve", choice=vote.choice), vote.reason
    else:
        decision, reason = vote if isinstance(vote, tuple) else (vote, None)
        if choices and decision not in ("reject", "abstain"):
            raise invalid("vote", f"must be a conclave.Choice among {choices}, reject or abstain, not {decision!r}")
        if decision not in get_args(Decision):
            raise invalid("vote", f"must be approve, reject or abstain, not {decision!r}")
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
    seat, choices = request.get("seat"), tuple(request.get("choices", ())) or None
    id, type, description, proposer = request["id"], request["type"], request["description"], request["proposer"]
    return Proposal(id, type, description, data, proposer, time_left, seat, choices, submitter_in(request))
