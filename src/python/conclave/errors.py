"""The errors that Conclave raises, and those that a handler raises to steer its retries."""

import asyncio
import pickle
import re
from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any


class ConclaveException(Exception):
    """The base of all of Conclave's exception classes."""

    def __reduce__(self) -> str | tuple[Any, ...]:
        """By default, pickle calls the constructor with the message alone, and drops the cause."""
        # A subclass with the constructor of the application, or of a base such as `OSError`, may rely on that call.
        constructor = next(each for each in type(self).__mro__ if "__init__" in vars(each))
        if constructor is not Exception and constructor.__module__.partition(".")[0] != __package__:
            return super().__reduce__()
        cause = {} if self.__cause__ is None else {"__cause__": _picklable(self.__cause__)}
        return _blank, (type(self), self.args), vars(self) | cause


class ConclaveError(ConclaveException):
    """The fleet, or this package, has refused a call."""

    def __init__(self, code: str, message: str, fields: Sequence[Mapping[str, str]] = ()) -> None:
        super().__init__(message)
        #: A stable code, such as `NOT_FOUND` or `INVALID`.
        self.code = code
        #: For `INVALID`, each wrong `field` with its `message`.
        self.fields = [dict(each) for each in fields]


class DoNotRetry(ConclaveException):
    """Raise this from a step or a handler if another try cannot help."""


class RetryLater(ConclaveException):
    """Raise this to end the attempt without using a retry."""

    pause: str | None = None

    def __init__(self, after: timedelta | float, message: str = "retry later", *, pause: str | None = None) -> None:
        """
        The `message` is shown as the reason why the task waits.

        Args:
            after: How long the task waits before it runs again.
            pause: Other work to pause for the same time: the task's own `type:NAME`, its group, or one of its
                capabilities.
        """
        super().__init__(message)
        self.after_ms = milliseconds(after, "after")
        if pause is not None:
            if not isinstance(pause, str) or not 0 < len(pause) <= _PAUSE_LENGTH_MAX:
                raise invalid("pause", "must be the name of a pause, like type:ask")
            self.pause = pause


class Cancelled(asyncio.CancelledError, ConclaveException):
    """
    A workflow's task was cancelled, or has expired. Unlike the `CancelledError` of a suspension, this is an
    `Exception`. In a run without undos, an `except` block may run further steps and waits.
    """

    # By this class's name, the leader knows that a cleanup has ended normally.
    def __init__(self, is_expiry: bool = False) -> None:
        super().__init__("the task has expired" if is_expiry else "the task was cancelled")
        #: The task has expired, and was not cancelled.
        self.is_expiry = is_expiry


class Interrupted(ConclaveException):
    """A crash has interrupted a step with `at_most_once`, so its side effect is unknown."""

    def __init__(self, step: str) -> None:
        super().__init__(f"step {step} was cut off, so its effect is unknown; at_most_once keeps it from running again")
        #: The name of the step.
        self.step = step


class RemoteError(ConclaveException):
    """An error whose class this process does not have, such as one from TypeScript. Its fields are attributes."""

    #: The name of the original class.
    name: str = "Error"
    #: The original's code, if it had one.
    code: Any = None


class TaskFailed(ConclaveException):
    """The awaited task has failed, or was cancelled. Its error is the `__cause__`."""

    def __init__(self, message: str, id: str, status: str) -> None:
        super().__init__(message)
        #: The task's id.
        self.id = id
        #: `failed` or `cancelled`.
        self.status = status
        #: The steps that a cancelled run has not run, or None if the run is not unfinished.
        self.unfinished: list[str] | None = None


class ChildFailed(TaskFailed, DoNotRetry):
    """The child of a `Context.call` has failed. If the parent does not catch it, the parent fails without a retry."""


class Unanswered(ConclaveException):
    """The recipient of a request has not replied, and no longer will."""

    def __init__(self, id: str, reason: str) -> None:
        super().__init__(f"task {id} has not replied to the request: {reason}")
        #: The recipient's id.
        self.id = id
        #: `completed`, `continued`, `cancelled`, `failed` or `skipped`.
        self.reason = reason


def _blank(cls: type[Exception], args: tuple[object, ...]) -> Exception:
    return cls.__new__(cls, *args)


def _picklable(error: BaseException) -> BaseException:
    """The error itself, or else a substitute with its name and text."""
    try:
        pickle.loads(pickle.dumps(error))
    except Exception:
        substitute = RemoteError(str(error))
        substitute.name = type(error).__name__
        return substitute
    return error


def invalid(field: str, problem: str) -> ConclaveError:
    return ConclaveError("INVALID", f"{field} {problem}", [{"field": field, "message": problem}])


def refusal_in(reply: Mapping[str, Any], fleet: str | None = None) -> ConclaveError:
    """A `NOT_FOUND` names the `fleet`, since what is missing is often in another one."""
    message = reply["message"]
    if reply["code"] == "NOT_FOUND" and fleet is not None:
        named = re.sub(r" in (?:this|the) fleet\b", f" in fleet {fleet}", message, count=1)
        message = f"{message} (fleet {fleet})" if named == message else named
    return ConclaveError(reply["code"], message, reply.get("fields", ()))


def field_of(error: ConclaveError) -> str | None:
    return error.fields[0].get("field") if error.fields else None


_WAIT_MS_MAX = 3_155_760_000_000
_PAUSE_LENGTH_MAX = 255


def milliseconds(duration: object, field: str) -> int:
    """Converts a `timedelta` or a number of seconds. Raises `INVALID`."""
    seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if isinstance(seconds, int | float) and not isinstance(seconds, bool) and 0 <= seconds * 1000 <= _WAIT_MS_MAX:
        return round(seconds * 1000)
    raise invalid(field, "must be a timedelta or a number of seconds, from 0 to 100 years")
