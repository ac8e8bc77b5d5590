"""Classifies an error by its fields, never by its message. `src/values/errors/classify.ts` has the same table."""

import errno
import re
from typing import Any, Literal

from .errors import ConclaveError, RetryLater

type FailureClass = Literal["outcomeUnknown", "unavailable", "notReached", "other", "invalidRequest"]

#: `formatFor.failureClasses` in `src/domain/base/format-table.ts`.
CLASSES_FORMAT = 11
#: An error with several classes has the one that comes first here.
_CLASSES: tuple[FailureClass, ...] = ("outcomeUnknown", "unavailable", "notReached", "other", "invalidRequest")
#: From the class whose try is the most likely to have had its side effect.
_BY_RISK: tuple[FailureClass, ...] = ("outcomeUnknown", "unavailable", "other", "notReached", "invalidRequest")
_CAUSES_MAX = 100
#: The HTTP statuses of Conclave's own errors, where the table has them.
_OWN_STATUSES = {
    "INVALID": 400,
    "TOO_LARGE": 413,
    "LIMIT_REACHED": 429,
    "NO_LEADER": 503,
    "NO_NATS": 503,
    "TIMEOUT": 504,
}

_NOT_CONNECTED = re.compile(
    r"^(ConnectionRefusedError|gaierror|Connect(Error|Timeout|TimeoutError)|ConnectionTimeout(Error)?|PoolTimeout"
    r"|ClientConnectorError|EndpointConnectionError)$"
)
_THROTTLED = re.compile(
    r"Throttl|RateLimitError$|^((Request|Bandwidth)?LimitExceeded|ProvisionedThroughputExceeded|TooManyRequests"
    r"|SlowDown|PriorRequestNotComplete|TransactionInProgress)(Exception)?$"
)
_TIMED_OUT = re.compile(r"Timeout(Error|Exception)?$")
_RESET = re.compile(
    r"^(Connection(Reset|Aborted|Closed)|BrokenPipe|RemoteProtocol|ServerDisconnected|ChunkedEncoding|Network)Error$"
)


def classify(error: BaseException) -> FailureClass:
    """Never raises."""
    return _class_in(error, {}) or "other"


def is_client_error(error: BaseException) -> bool:
    """Whether a service has answered with a 4xx status, other than that of a timeout."""
    statuses = [status for each in chain_of(error) if (status := _status_of(each)) is not None]
    return bool(statuses) and all(status < 500 and status != 408 for status in statuses)


def chain_of(error: BaseException) -> list[BaseException]:
    """The error, the members of its groups, and their causes."""
    chain = [error]
    for each in chain:
        members = each.exceptions if isinstance(each, BaseExceptionGroup) else ()
        chain += [more for more in (*members, each.__cause__) if more is not None and more not in chain]
    return chain


def worse_of(earlier: FailureClass | None, latest: FailureClass) -> FailureClass:
    """The worst class of a step's tries, once `latest` has failed too."""
    return next(each for each in _BY_RISK if each in (earlier, latest))


def is_or_wraps(error: BaseException, classes: tuple[type[Exception], ...], above: tuple[int, ...] = ()) -> bool:
    """Whether the error has one of these classes: itself, in a `__cause__`, or in all members of a group."""
    if isinstance(error, classes):
        return True
    # A `RetryLater` asks for another try, whatever has caused it.
    if isinstance(error, RetryLater) or id(error) in above or len(above) > _CAUSES_MAX:
        return False
    above += (id(error),)
    if error.__cause__ is not None and is_or_wraps(error.__cause__, classes, above):
        return True
    return isinstance(error, BaseExceptionGroup) and all(is_or_wraps(each, classes, above) for each in error.exceptions)


def _class_in(error: BaseException, seen: dict[int, FailureClass | None]) -> FailureClass | None:
    """None if neither the error nor any behind it has a sign. So a wrapper has the class of its cause."""
    if id(error) in seen or len(seen) > _CAUSES_MAX:
        return seen.get(id(error))
    seen[id(error)] = None
    names = [each.__name__ for each in type(error).__mro__]
    codes = (_field(error, "code"), _field(error, "response", "Error", "Code"))
    words = [*names, *(each for each in codes if isinstance(each, str))]
    found: list[FailureClass | None]
    if _is_unconnected(error, words):
        # Its cause is often a plain timeout, which does not say that the connection was never made.
        found = ["notReached"]
    else:
        members = error.exceptions if isinstance(error, BaseExceptionGroup) else ()
        # requests and urllib pass the cause as an argument, or keep it as `reason`.
        causes = (error.__cause__, _field(error, "reason"), *error.args)
        found = [
            _own_class(error, words),
            *(_class_in(each, seen) for each in causes if isinstance(each, BaseException)),
            *(_class_in(each, seen) or "other" for each in members),
        ]
    seen[id(error)] = next((each for each in _CLASSES if each in found), None)
    return seen[id(error)]


def _is_unconnected(error: BaseException, words: list[str]) -> bool:
    """psycopg sets `pgconn` only on the error of an attempt to connect."""
    is_unreachable = isinstance(error, OSError) and error.errno in (errno.EHOSTUNREACH, errno.ENETUNREACH)
    return is_unreachable or any(map(_NOT_CONNECTED.search, words)) or _field(error, "pgconn") is not None


def _own_class(error: BaseException, words: list[str]) -> FailureClass | None:
    status, state = _status_of(error), _field(error, "sqlstate") or _field(error, "pgcode")
    has_lost_database = type(error).__module__ == "psycopg" and "OperationalError" in words and state is None
    if status in (502, 504) or has_lost_database or any(_TIMED_OUT.search(w) or _RESET.search(w) for w in words):
        return "outcomeUnknown"
    if status == 503:
        return "unavailable"
    if status == 429 or any(map(_THROTTLED.search, words)):
        return "notReached"
    if status is not None:
        return "invalidRequest" if status in (400, 402, 410, 413, 422) else "other"
    return "invalidRequest" if isinstance(state, str) and state.startswith(("22", "23")) else None


def _status_of(error: BaseException) -> int | None:
    if isinstance(error, ConclaveError):
        return _OWN_STATUSES.get(error.code)
    holders = (error, _field(error, "response"))
    statuses = [_field(each, name) for each in holders for name in ("status_code", "status", "http_status")]
    statuses.append(_field(error, "response", "ResponseMetadata", "HTTPStatusCode"))
    return next((each for each in statuses if isinstance(each, int) and 400 <= each < 600), None)


def _field(value: Any, *path: str) -> Any:
    try:
        for name in path:
            value = value.get(name) if isinstance(value, dict) else getattr(value, name, None)
    except Exception:
        # A property has raised.
        return None
    return value
