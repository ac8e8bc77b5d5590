"""The filter of `Fleet.tasks`."""

from collections.abc import Mapping
from datetime import datetime
from typing import Literal, TypedDict

from pydantic.alias_generators import to_camel

from ._values import Json, plain
from .errors import invalid


class TaskFilter(TypedDict, total=False):
    """The fields of a task filter in TypeScript, in Python's spelling. A time may be a text such as `"1h"`."""

    status: str
    name: str
    tag: str
    group: str
    agent: str
    parent: str
    schedule: str
    submitter: str
    step: str
    search: str
    error: str
    code: str
    since: datetime | str
    until: datetime | str
    on_version: int
    start_version: int
    diverged: bool
    unread: bool
    unfinished: bool
    archived: bool
    order: Literal["oldest", "newest"]
    preview: int


def filter_fields(filter: Mapping[str, object]) -> Json:
    """Raises `INVALID`; the leader checks the values."""
    for key, value in filter.items():
        if key not in TaskFilter.__annotations__:
            raise invalid(key, f"is not a filter of tasks; those are {', '.join(TaskFilter.__annotations__)}")
        if isinstance(value, datetime) and value.tzinfo is None:
            raise invalid(key, "must have a time zone")
    return {
        to_camel(key): round(value.timestamp() * 1000) if isinstance(value, datetime) else plain.dump(value, key)
        for key, value in filter.items()
        if value is not None
    }
