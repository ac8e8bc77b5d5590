"""The filter of tasks, and what lists and counts return."""

import contextlib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal, TypedDict

from pydantic.alias_generators import to_camel

from ._values import Json, plain
from .errors import ConclaveError, invalid

#: The fields of requests that a leader of the previous release does not know.
_NEWER_FIELDS = frozenset({"where", "unindexed", "unfinished", "count", "sendMany"})


class RecipientFilter(TypedDict, total=False):
    """Selects the tasks that match every field that you set. A time is a `datetime`, or text: `"1h"` is an hour ago."""

    #: A status such as `"failed"`, or `"open"` for each task that has not ended.
    status: str
    #: The task's name.
    name: str
    #: One of the task's tags, or a list of tags that it must all have.
    tag: str | Sequence[str]
    #: A state of the task's machine as a dotted path, or a list of states that it must all be in.
    state: str | Sequence[str]
    #: For each indexed field, a value that it must equal, or a dict of `in`, `lt`, `lte`, `gt` and `gte`.
    where: Mapping[str, object]
    #: The task lacks a field of its type's index, or another version has computed the index.
    unindexed: bool
    #: The task's group, or `KIND:*` for all groups of a kind.
    group: str
    #: The id of the agent that has, or had, the latest attempt.
    agent: str
    #: The id of the task's parent.
    parent: str
    #: The name of the schedule that submitted the task.
    schedule: str
    #: The name of the task's submitter.
    submitter: str
    #: A step that the workflow runs, waits at or has failed at. `item-#` matches `item-17`.
    step: str
    #: The code of the task's error, or of one of its causes.
    code: str
    #: The task ended at or after this time. For an open task, its submission counts.
    since: datetime | str
    #: Like `since`, for the end of the range.
    until: datetime | str
    #: The task has been in its machine's state, or else in its status, since this time or longer.
    entered_before: datetime | str
    #: The highest version that has run the task, or that it asks for.
    on_version: int
    #: The version that first ran the task.
    start_version: int
    #: The task cannot replay on its code, and waits for other code.
    diverged: bool
    #: The task is suspended or diverged, and has an unread message.
    unread: bool
    #: The run was cancelled, and some of its steps have not run.
    unfinished: bool


class CountFilter(RecipientFilter, total=False):
    """A filter that can also search texts."""

    #: A substring of the task's name, payload or error, in any letter case.
    search: str
    #: A substring of the message, name or code of the task's error or its causes, in any letter case.
    error: str


class TaskFilter(CountFilter, total=False):
    """A filter together with the options of a list."""

    #: Lists the archive instead of the other tasks.
    archived: bool
    #: The order of the list. The default is `"oldest"`.
    order: Literal["oldest", "newest"]
    #: A payload or result that is longer than this many characters is replaced by a preview.
    preview: int


class TaskList(list[dict[str, Any]]):
    """The views of tasks, as the wire protocol describes them."""

    #: With `where`, the number of tasks that match the rest of the filter, but whose index is missing or outdated.
    unindexed: int = 0


@dataclass(frozen=True)
class TaskCount:
    """The result of `Fleet.count_tasks`."""

    #: The number of matching tasks.
    total: int
    #: With `where` or `by`, the number of tasks that match the rest of the filter, but whose index is missing or
    #: outdated.
    unindexed: int
    #: With `by`, the 1,000 most frequent values, each with its count. The most frequent one is first.
    groups: list[tuple[Any, int]]


def filter_fields(filter: Mapping[str, object], kind: type) -> Json:
    """`kind` is the class of the filter. Raises `INVALID`; the leader checks the values."""
    for key in filter.keys() - kind.__annotations__.keys():
        raise invalid(key, f"is not an option of this call; those are {', '.join(kind.__annotations__)}")
    return {to_camel(key): _on_wire(value, key) for key, value in filter.items() if value is not None}


def _on_wire(value: object, field: str) -> Any:
    if isinstance(value, Mapping):
        return {key: _on_wire(each, f"{field}.{key}") for key, each in value.items()}
    if isinstance(value, list | tuple | set | frozenset):
        return [_on_wire(each, field) for each in value]
    if not isinstance(value, datetime):
        return plain.dump(value, field)
    if value.utcoffset() is None:
        raise invalid(field, "must have a time zone")
    return round(value.timestamp() * 1000)


@contextlib.contextmanager
def asking_for_upgrade() -> Iterator[None]:
    """Surrounds a request. A leader of the previous release says only in words that a field is unknown."""
    try:
        yield
    except ConclaveError as error:
        for each in error.fields:
            if each.get("field") in _NEWER_FIELDS and each.get("message", "").startswith("is unknown"):
                what = f"{each['field']} is not supported by the leader, which runs an older release"
                raise ConclaveError("CONFLICT", f"{what}: upgrade the electable agents") from error
        raise
