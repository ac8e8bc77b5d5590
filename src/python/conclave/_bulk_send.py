"""`send_many`: its options, its requests and its result. A request sends one batch; the leader keeps the cursor."""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from ._marked import on_wire
from ._task_filter import RecipientFilter, filter_fields
from ._values import Json, plain
from .errors import ConclaveError
from .tasks import TaskType, version_field

#: Without the field `sendMany`, a request of this operation is a cancellation.
OPERATION = "cancel"


class SendManyOptions(RecipientFilter, total=False):
    """The options of `send_many`, beside its filter."""

    #: Identifies the operation for three days. A call with the same key, filter and message resumes it.
    idempotency_key: str
    #: The most tasks that get the message, over all calls with the key.
    limit: int
    #: Only counts the tasks.
    dry_run: bool
    #: Leaves out the unindexed tasks. Otherwise a call with `where` raises `CONFLICT` while one of them is open.
    skip_unindexed: bool


@dataclass(frozen=True)
class Unreached:
    """Matching tasks that could not take a message. A repeat of the call does not try them again."""

    #: The tasks have failed, or their mailboxes are full.
    reason: Literal["failed", "mailboxFull"]
    #: The number of these tasks.
    count: int
    #: The id of the first.
    example: str


@dataclass(frozen=True)
class SentMany:
    """The result of `send_many`."""

    #: The number of tasks that have been sent the message, over all calls with the idempotency key.
    count: int
    #: The matching tasks that could not take the message, by reason.
    unreached: list[Unreached]
    #: With `where`, the number of tasks that match the rest of the filter, but whose index is missing or outdated.
    unindexed: int


def bulk_send_fields(type: TaskType[Any, Any], message: object, options: Mapping[str, object]) -> Json:
    """Raises `INVALID`."""
    fields = filter_fields(options, SendManyOptions) | version_field(type)
    return fields | {"sendMany": True, "type": type.name, "message": plain.dump_checked(message, "message")}


async def send_in_batches(ask: Callable[[Json], Awaitable[Json]], request: Json) -> SentMany:
    reply = await ask(request := on_wire(request))
    while not reply["isDone"]:
        try:
            reply = await ask(request | {"continues": True})
        except ConclaveError as error:
            what = f"{reply['count']} tasks were sent the message, then a batch failed: {error}"
            raise ConclaveError(error.code, what, error.fields) from error
    unreached = [Unreached(each["reason"], each["count"], each["example"]) for each in reply["unreached"]]
    return SentMany(reply["count"], unreached, reply.get("unindexed", 0))
