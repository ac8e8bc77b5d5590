"""The options with which a vote is opened, and its result."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal, TypedDict

from ._values import Json, plain
from .errors import invalid, milliseconds
from .tasks import Duration
from .votes import Decision


class ProposalOptions(TypedDict, total=False):
    """Who votes on a proposal, and what decides it. By default, all agents with a vote function vote."""

    #: A text for people, of at most 4,096 characters.
    description: str
    #: The name that is shown as the proposer.
    proposer: str
    #: How long the vote stays open. Default: 30 s for a client, an hour in a workflow, and a day with people.
    timeout: Duration
    #: Up to 64 capabilities. For each of these seats, one agent with that capability is asked.
    panel: Sequence[str]
    #: How many seats of the `panel` must approve. Default: a majority.
    needs: int
    #: No agent fills two seats. Default: True.
    distinct: bool
    #: 2 to 64 texts, of which each seat returns one as a `Choice`.
    choices: Sequence[str]
    #: The names of up to 256 people who must approve.
    people: Sequence[str]
    #: Up to 64 teams, any member of which may approve.
    teams: Sequence[str]
    #: How many of the `people` must approve, by default all. With `teams`, how many members must, by default one.
    approvals: int
    #: The agents must approve in addition to the `people` or `teams`. Default: False.
    agents: bool
    #: The fraction of the total voting weight that must take part. Default: the fleet's setting, 0.5.
    quorum: float
    #: How much each agent's vote counts. Default: `"equal"`.
    weighting: Literal["equal", "health", "priority"]


@dataclass(frozen=True)
class Ballot:
    """One vote on a proposal."""

    #: The id of the agent, or the name of the person.
    voter: str
    #: What the voter has decided.
    decision: Decision
    #: The reason that the voter gave.
    reason: str | None = None
    #: A person has voted, and not an agent.
    is_person: bool = False
    #: On a panel, the capability for which the agent has voted.
    seat: str | None = None
    #: The one of the proposal's `choices` that the voter has chosen.
    choice: str | None = None
    #: The team as whose member the person has voted.
    team: str | None = None


@dataclass(frozen=True)
class ProposalResult:
    """The outcome of a vote. It is truthy only if the proposal was approved."""

    #: The proposal's id.
    id: str
    #: How the vote has ended.
    status: Literal["approved", "rejected", "expired", "withdrawn"]
    #: The one of `choices` that has reached `needs`.
    choice: str | None = None
    #: The votes that were cast.
    ballots: tuple[Ballot, ...] = ()

    @property
    def approved(self) -> bool:
        """Whether the status is `approved`."""
        return self.status == "approved"

    def __bool__(self) -> bool:
        return self.approved


def proposal_fields(type: str, data: object, options: Mapping[str, object]) -> Json:
    """A proposal on the wire. Raises `INVALID`; the leader checks the values of the options."""
    for key in options.keys() - ProposalOptions.__annotations__.keys():
        raise invalid(key, f"is not an option of a proposal; those are {', '.join(ProposalOptions.__annotations__)}")
    given = {key: value for key, value in options.items() if value is not None}
    if "timeout" in given:
        given["timeoutMs"] = milliseconds(given.pop("timeout"), "timeout")
    return {key: plain.dump(value, key) for key, value in {"type": type, "data": data, **given}.items()}


def result_in(decided: Mapping[str, Any]) -> ProposalResult:
    """Reads the view of a proposal, which lists people's ballots apart, or the record of an `ask`."""
    of_people = [each | {"isPerson": True} for each in (decided.get("people") or {}).get("ballots", ())]
    ballots = tuple(map(_ballot_in, [*of_people, *decided.get("ballots", ())]))
    return ProposalResult(decided["id"], decided["status"], decided.get("choice"), ballots)


def _ballot_in(cast: Json) -> Ballot:
    is_person = cast.get("isPerson", False)
    seat, choice, team = cast.get("seat"), cast.get("choice"), cast.get("team")
    return Ballot(cast["voter"], cast["decision"], cast.get("reason"), is_person, seat, choice, team)
