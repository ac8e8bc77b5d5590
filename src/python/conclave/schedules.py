"""When a schedule ticks, and what its task is told of that."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any
from zoneinfo import ZoneInfo

from pydantic.alias_generators import to_camel

from ._values import Json, plain
from .errors import invalid, milliseconds
from .tasks import Duration, TaskOptions, TaskType, task_fields


@dataclass(frozen=True)
class Tick:
    """The tick of a schedule that has submitted a task."""

    #: The name of the schedule.
    schedule: str
    #: The time for which the tick was planned, or that of a manual run. It is the same in every attempt.
    at: datetime
    #: The task was submitted by `run_schedule` or by an operator.
    is_manual: bool = False


class ScheduleOptions(TaskOptions, total=False):
    """When a schedule ticks. Set either `cron` or `every`. The options of a task apply to the task of each tick."""

    #: A cron expression, such as `"0 9 * * 1-5"`.
    cron: str
    #: The IANA time zone of `cron`. Default: UTC.
    timezone: str | ZoneInfo
    #: The time between two ticks, at least a second.
    every: Duration
    #: Submits a task even while the schedule's previous task is open. Default: such a tick is skipped.
    overlap: bool
    #: A tick whose task cannot start within this time does not run.
    late: Duration


_OWN_OPTIONS = ScheduleOptions.__annotations__.keys() - TaskOptions.__annotations__.keys()


def schedule_fields(type: TaskType[Any, Any], payload: object, options: Mapping[str, object]) -> Json:
    """A schedule on the wire, without its name. Raises `INVALID`; the leader checks the values of the options."""
    given = {key: value for key, value in options.items() if value is not None}
    for key in options.keys() - ScheduleOptions.__annotations__.keys():
        raise invalid(key, f"is not an option of a schedule; those are {', '.join(sorted(_OWN_OPTIONS))}, and a task's")
    if ("cron" in given) == ("every" in given):
        raise invalid("cron", "or every must be given, but not both")
    fields: Json = {}
    for key in given.keys() & _OWN_OPTIONS:
        value = given.pop(key)
        if ScheduleOptions.__annotations__[key] != Duration:
            fields[to_camel(key)] = value.key if isinstance(value, ZoneInfo) else plain.dump(value, key)
        elif (length := milliseconds(value, key)) >= 1000:
            fields[f"{to_camel(key)}Ms"] = length
        else:
            raise invalid(key, "must be at least one second")
    return fields | {"task": {"type": type.name} | task_fields(type, payload, given)}


def tick_in(assignment: Mapping[str, Any]) -> Tick | None:
    if (tick := assignment.get("tick")) is None:
        return None
    return Tick(tick["schedule"], datetime.fromtimestamp(tick["at"] / 1000, UTC), tick["isManual"])
