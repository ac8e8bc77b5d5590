"""
The assignments, records and reports of the wire protocol, as far as this package uses them. Their schemas are in
`src/wire/messages/work.ts` and `workflows.ts`. Times are ledger time, in milliseconds.
"""

from typing import Any, Literal, NotRequired, Required, TypedDict

from ._values import Json

#: Why an operation has no result.
Mark = Literal["timedOut", "cancelled", "withdrawn", "refused", "dropped"]
#: What a record says of undos. docs/reference/agent-features.md explains the values.
UndoNote = Literal["pending", "commits", "refused", "none", "undoes", "undone"]


class TakenMessage(TypedDict):
    number: int
    at: float
    type: str | None


class Entry(TypedDict, total=False):
    """The place of a record in its task's history."""

    #: The highest order that the handler had got when the operation began.
    after: int
    #: The position of its end among the task's ends. An open operation has none.
    order: int
    startedAt: float
    #: The operation whose failure this is.
    of: str
    message: TakenMessage
    tries: int
    errors: list[Json]
    mark: Mark
    #: I/O outside steps, or one of asyncio's timers, has led to the operation.
    isUnprompted: Literal[True]
    #: A deployment has added the operation before others that were already recorded.
    isAdded: Literal[True]
    #: The value was saved inside a step.
    isInner: Literal[True]
    undo: UndoNote
    #: With an undo, the generation in the step's key, if that is not the first of its run.
    generation: int
    #: The undos run if this failure leaves the handler.
    isFinal: Literal[True]


class Record(TypedDict, total=False):
    """A saved value. One from `save` has no `kind`."""

    name: Required[str]
    value: Required[Any]
    kind: str
    journal: Entry
    tookMs: float
    large: Json


class _Stored(TypedDict):
    number: int
    at: float
    large: NotRequired[Json]


class Routing(TypedDict):
    source: str
    sequence: int


class Sent(_Stored):
    kind: Literal["sent"]
    type: str | None
    data: NotRequired[Any]
    isRequest: NotRequired[bool]
    routed: NotRequired[Routing]


class ChildEnd(_Stored):
    """Also the answer to a request, and the decision of a vote."""

    kind: Literal["child", "vote"]
    key: str
    id: str
    status: str
    result: NotRequired[Any]
    answer: NotRequired[str]
    isExhausted: NotRequired[bool]
    error: NotRequired[Json]


class Started(_Stored):
    kind: Literal["started"]
    key: str
    id: str


Message = Sent | ChildEnd | Started


class Page(TypedDict):
    saved: list[Record]
    messages: list[Message]
    #: The keys of the open children and requests.
    open: list[str]
    next: NotRequired[str]


class Fetched(TypedDict):
    page: Page
    now: NotRequired[float]
    isWatched: NotRequired[bool]
    deliveredUntil: NotRequired[float]


class CleanupNotice(TypedDict):
    at: float
    isExpiry: bool
    #: The leader follows the rules of format 10, and so awaits each child that is not exempt.
    awaitsChildren: NotRequired[bool]
    #: An earlier attempt or a predecessor has run.
    hasBegun: NotRequired[bool]
    #: The operation at which the task had failed when it was cancelled.
    failedStep: NotRequired[str]
    #: The open requests to actors, whose answers still come.
    awaitedRequests: NotRequired[list[str]]
    #: These operations run although the task is cancelled, and so does what follows them.
    finishes: NotRequired[list[str]]
    #: The task had failed after a lost attempt, which may have begun its first steps without a record.
    wasCutOff: NotRequired[bool]


class Durable(Page, total=False):
    at: float
    now: float
    shown: int
    generation: int
    cancellation: CleanupNotice
    isDiverged: bool
    #: Why the attempt is early: somebody has ended its pauses, or has retried the failed task.
    retry: Literal["now", "manual"]
    #: Open requests whose time is up, as `key` and `failing`, which names the work that the recipient keeps trying.
    overdue: list[dict[str, str]]


class Failure(TypedDict):
    """The failed task that an `on_failure` follows."""

    id: str
    type: str
    error: Json
    name: NotRequired[str]
    parent: NotRequired[str]
    payloadVersion: NotRequired[int]


class Assignment(TypedDict, total=False):
    deliveredUntil: float
    id: Required[str]
    attempt: Required[int]
    attemptToken: int
    tokenOffset: int
    type: str
    name: str | None
    parent: str
    payload: Any
    largePayload: Json
    #: An earlier attempt since the last suspension was cut off, and may have begun steps that have no record.
    followsLoss: bool
    payloadVersion: int
    #: The type's defaults are yet to be applied. These are the options that the submitter gave.
    needsDefaults: list[str]
    version: int
    startVersion: int
    startAt: float
    freshGeneration: int
    keySeed: str
    keepOutput: bool
    isDaemon: bool
    needsProgress: bool
    isTimed: bool
    keepsSlotInShortSleeps: bool
    tick: Json
    submitter: Json
    carried: dict[str, str]
    propagated: dict[str, str]
    traceparent: str
    tracestate: str
    failure: Failure
    durable: Durable


class OpenWait(TypedDict):
    kind: Literal["sleep", "retry", "vote", "message", "answer", "children"]
    name: str
    #: The types of its messages, unless any will do, or that of its child.
    types: NotRequired[list[str]]


class TaskIndex(TypedDict):
    #: Of the handler that has computed the values.
    version: int
    #: Empty if there is an `error`.
    values: Json
    error: NotRequired[str]


class Changes(TypedDict, total=False):
    """What one entry of the ledger stores, all or nothing."""

    values: list[Record]
    read: list[int]
    accepted: list[int]
    refused: list[Json]
    answers: list[Json]
    children: list[Json]
    votes: list[Json]
    starts: list[Json]
    sends: list[Json]
    cancel: list[str]
    sentMany: list[str]
    successor: Json
    shown: int
    note: str
    waits: list[OpenWait]
    unlistedWaits: int
    index: TaskIndex
    cleanupMs: int
    isCancelSeen: Literal[True]


class Unfinished(TypedDict):
    steps: list[str]
    needsAttention: NotRequired[Literal[True]]


class Blame(TypedDict, total=False):
    step: str
    message: int
    isStored: Literal[True]
    isPayload: Literal[True]
    isExhausted: Literal[True]
    isCleanup: Literal[True]
    unfinished: Unfinished


class Wake(TypedDict):
    messages: Literal["any"] | list[str]
    children: Literal["any", "none"]
    at: NotRequired[float]
    isRetry: NotRequired[Literal[True]]
    isHeld: NotRequired[Literal[True]]


class NamedOperation(TypedDict):
    name: str
    kind: NotRequired[str]


class Saved(TypedDict):
    kind: Literal["saved"]
    changes: Changes


class Completed(TypedDict):
    kind: Literal["completed"]
    result: Any
    changes: NotRequired[Changes]


class Suspended(TypedDict):
    kind: Literal["suspended"]
    wake: Wake
    changes: NotRequired[Changes]


class Failed(TypedDict):
    kind: Literal["failed"]
    error: Json
    isFinal: bool
    retryLater: NotRequired[Json]
    blame: NotRequired[Blame]
    thrown: NotRequired[str]
    failureClass: NotRequired[str]


class Diverged(TypedDict):
    kind: Literal["diverged"]
    error: Json
    expected: NotRequired[NamedOperation]
    instead: NotRequired[NamedOperation]


class Returned(TypedDict):
    kind: Literal["returned"]
    needsVersion: NotRequired[int]
    defaults: NotRequired[Json]


#: The last report of an attempt. `Attempt.report` adds the fields that all reports have.
Outcome = Completed | Suspended | Failed | Diverged | Returned
