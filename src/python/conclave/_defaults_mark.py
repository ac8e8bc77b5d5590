"""
The mark of a task whose submitter has called its type's `defaults` function, so that no agent needs to. A report has
the field, and a client's request has a header instead.
"""

from ._values import Json

_FIELD = "defaultsMark"
APPLIED = {_FIELD: "applied"}


def with_mark_in_header(request: Json) -> tuple[Json, dict[str, str] | None]:
    """A client's request with at most one task, and its headers."""
    if "tasks" in request:
        [task] = request["tasks"]
        unmarked = request | {"tasks": [_unmarked(task)]}
    else:
        task, unmarked = request.get("task") or request.get("orStart", {}), _with_unmarked_task(request)
    return unmarked, {"Conclave-Defaults": "a"} if _FIELD in task else None


def _with_unmarked_task(holder: Json) -> Json:
    return holder | {name: _unmarked(holder[name]) for name in holder.keys() & {"task", "orStart"}}


def _unmarked(task: Json) -> Json:
    return {name: value for name, value in task.items() if name != _FIELD}
