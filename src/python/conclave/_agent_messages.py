"""The messages of an agent's membership, with the fields that this package uses. `src/wire/messages` defines them."""

from typing import Any, Literal, NotRequired, TypedDict

from ._values import Json
from ._wire import Assignment, CleanupNotice


class Profile(TypedDict):
    handles: list[str]
    slots: int
    capabilities: list[str]
    labels: dict[str, str]
    priority: int
    electable: bool
    retired: NotRequired[Literal[True]]


class AnnouncedType(TypedDict):
    type: str
    #: The highest. The other fields describe its handler.
    version: int
    kind: Literal["task", "workflow"]
    lowerVersions: NotRequired[list[int]]
    defaults: NotRequired[Json | Literal["computed"]]
    cleanupMs: NotRequired[int]
    #: It reports `completed` after a cancellation only if that has not touched the handler.
    keepsResults: Literal[True]
    index: NotRequired[list[str]]
    hasFailureHook: NotRequired[Literal[True]]
    schemas: NotRequired[dict[str, Json]]
    areSchemasLeftOut: NotRequired[Literal[True]]


class AttemptName(TypedDict):
    id: str
    attempt: int


class Abort(AttemptName):
    #: How long a running child of a cancelled task may go on.
    graceMs: NotRequired[int]


class RunningAttempt(AttemptName):
    progress: NotRequired[Json]


class RunningSteps(AttemptName):
    names: list[str]
    since: list[int]
    total: int


class TypeVersions(TypedDict):
    type: str
    #: The lowest.
    version: int
    higher: NotRequired[list[int]]


class Heartbeat(TypedDict):
    incarnation: str
    number: int
    intervalMs: int
    maxSilenceMs: int
    running: list[RunningAttempt]
    steps: NotRequired[list[RunningSteps]]
    reportsPending: int
    features: list[str]
    maxPayload: int
    keyIds: NotRequired[list[str]]
    versions: list[TypeVersions]
    voting: NotRequired[list[str]]


class TermStart(TypedDict):
    term: int
    startedAt: int


class Directives(TypedDict):
    """The leader's broadcast. The reply to a join has these fields too."""

    term: int
    heartbeatIntervalMs: int
    terms: NotRequired[list[TermStart]]
    format: NotRequired[int]
    #: Only in the broadcast.
    repeatMs: NotRequired[int]


class VoteRequest(TypedDict):
    id: str
    type: str
    description: str
    data: Any
    proposer: str
    submitter: NotRequired[Json]
    deadlineMs: int
    seat: NotRequired[str]
    choices: NotRequired[list[str]]
    largePayload: NotRequired[Json]
    asksAgain: NotRequired[bool]


class Probe(TypedDict):
    kind: Literal["probe"]
    term: int


class NamedCleanup(AttemptName, CleanupNotice):
    pass


class LedgerStanding(TypedDict, total=False):
    """What a message of work says about the ledger, for all its assignments."""

    at: float
    format: int


class WorkMessage(LedgerStanding):
    kind: Literal["work"]
    term: int
    #: An incarnation.
    to: str
    isUnknown: bool
    assign: list[Assignment]
    abort: list[Abort]
    vote: list[VoteRequest]
    closedVotes: NotRequired[list[str]]
    offer: NotRequired[list[AttemptName]]
    mail: NotRequired[list[AttemptName]]
    cleanup: NotRequired[list[NamedCleanup]]


class Ballot(TypedDict):
    proposal: str
    decision: str
    reason: NotRequired[str]
    seat: NotRequired[str]
    choice: NotRequired[str]
    isError: NotRequired[bool]


class BacklogRequest(AttemptName):
    after: int
