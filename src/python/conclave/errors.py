"""The errors that Conclave raises, and those that a handler raises to steer its retries."""

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any


class ConclaveError(Exception):
    """A refusal by the fleet or by this package. `code` is stable, as in `NOT_FOUND` or `INVALID`."""

    def __init__(self, code: str, message: str, fields: Sequence[Mapping[str, str]] = ()) -> None:
        super().__init__(message)
        self.code = code
        self.fields = [dict(each) for each in fields]


class DoNotRetry(Exception):
    """Raise this from a step or a handler if another try cannot help."""


class RetryLater(Exception):
    """Ends the attempt without using a retry. The task runs again `after` this time, or these seconds."""

    def __init__(self, after: timedelta | float, message: str = "retry later") -> None:
        super().__init__(message)
        self.after_ms = milliseconds(after, "after")


class Interrupted(Exception):
    """A step with `at_most_once` was cut off, so its effect is unknown. `step` is its name."""

    def __init__(self, step: str) -> None:
        super().__init__(f"step {step} was cut off, so its effect is unknown; at_most_once keeps it from running again")
        self.step = step


class RemoteError(Exception):
    """An error whose class this process does not have, such as one from TypeScript. It keeps its fields."""

    name: str = "Error"
    code: Any = None


class TaskFailed(Exception):
    """The awaited task has failed, or was cancelled. Its error is the `__cause__`."""

    def __init__(self, message: str, id: str, status: str) -> None:
        super().__init__(message)
        self.id = id
        self.status = status


class ChildFailed(TaskFailed, DoNotRetry):
    """What `call` raises. Uncaught, it fails the parent at once, since the child has used its own retries."""


class Unanswered(Exception):
    """The task has not answered. `reason` is `completed`, `continued`, `cancelled`, `failed` or `skipped`."""

    def __init__(self, id: str, reason: str) -> None:
        super().__init__(f"task {id} has not answered the request: {reason}")
        self.id = id
        self.reason = reason


def invalid(field: str, problem: str) -> ConclaveError:
    return ConclaveError("INVALID", f"{field} {problem}", [{"field": field, "message": problem}])


def refusal_in(reply: Mapping[str, Any]) -> ConclaveError:
    return ConclaveError(reply["code"], reply["message"], reply.get("fields", ()))


def field_of(error: ConclaveError) -> str | None:
    return error.fields[0].get("field") if error.fields else None


_WAIT_MS_MAX = 3_155_760_000_000


def milliseconds(duration: object, field: str) -> int:
    """Converts a `timedelta` or a number of seconds. Raises `INVALID`."""
    seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if isinstance(seconds, int | float) and not isinstance(seconds, bool) and 0 <= seconds * 1000 <= _WAIT_MS_MAX:
        return round(seconds * 1000)
    raise invalid(field, "must be a timedelta or a number of seconds, from 0 to 100 years")
