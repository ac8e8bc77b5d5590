"""Converts errors to the JSON that records, answers and reports hold, and back. TypeScript reads the same form."""

import contextlib
import json
import sys
import traceback
from collections.abc import Sequence
from typing import Any

from ._values import Json, as_stored, encode
from .errors import ChildFailed, ConclaveError, RemoteError, TaskFailed, Unanswered

ErrorClasses = Sequence[type[Exception]]

_DEPTH_MAX = 4
_FIELD_BYTES_MAX = 8192
_GROUP_MAX = 10
_DESCRIBING = frozenset({"message", "stack", "cause", "errors"})
_OS_ERROR_FIELDS = ("errno", "strerror", "filename")


def cut(text: str, length: int) -> str:
    """At most `length` characters as the leader counts them, in UTF-16."""
    return text.encode("utf-16-le", "surrogatepass")[: 2 * length].decode("utf-16-le", "ignore")


def message_of(error: BaseException) -> str:
    try:
        return cut(str(error), 8192)
    except Exception:
        return type(error).__name__


def description_of(error: BaseException) -> str:
    """The text for people, who may see it without the class. That of a `KeyError` is only the key."""
    message = message_of(error)
    return f"{_name_of(error)}: {message}" if message and isinstance(error, KeyError) else message or _name_of(error)


def _name_of(error: BaseException) -> str:
    return cut(str(error.name if isinstance(error, RemoteError) else type(error).__name__), 255)


def stored_error(error: BaseException, depth: int = 0) -> Json:
    """Never raises. Attributes that are not plain JSON, such as a response object, are left out."""
    classes = [each for each in type(error).__mro__ if issubclass(each, BaseException)]
    fields = dict(vars(error))
    if isinstance(error, OSError):
        fields |= {key: getattr(error, key) for key in _OS_ERROR_FIELDS if getattr(error, key) is not None}
    stored: Json = {"name": _name_of(error), "message": message_of(error)}
    kept = _plain_fields(fields)
    stored |= {key: value for key, value in kept.items() if key != "name" and key not in _DESCRIBING}
    stored["$classes"] = [each.__name__ for each in classes if each not in (Exception, BaseException)] + ["Error"]
    stored["$python"] = {
        "classes": [f"{each.__module__}:{each.__qualname__}" for each in classes],
        "args": _plain_fields({"args": error.args}).get("args", [stored["message"]]),
        # The attributes whose names the stored form uses for itself.
        "fields": {key: value for key, value in kept.items() if key == "name" or key in _DESCRIBING},
    }
    if depth < _DEPTH_MAX and error.__cause__ is not None:
        stored["cause"] = stored_error(error.__cause__, depth + 1)
    if depth < _DEPTH_MAX and isinstance(error, BaseExceptionGroup):
        stored["errors"] = [stored_error(each, depth + 1) for each in error.exceptions[:_GROUP_MAX]]
        stored["$python"]["args"] = [cut(error.message, 8192)]
    return stored


def _plain_fields(fields: Json) -> Json:
    kept: Json = {}
    for key, value in fields.items():
        with contextlib.suppress(TypeError, ValueError, RecursionError):
            text = encode(value)
            if len(text) <= _FIELD_BYTES_MAX and not key.startswith(("__", "$")):
                kept[key] = as_stored(json.loads(text))
    return kept


def restored_error(stored: Any, listed: ErrorClasses = ()) -> Exception:
    """
    The error as an instance of the most specific class that is `listed` or already imported. No module is imported
    and no constructor is called, since its arguments are unknown.
    """
    if not isinstance(stored, dict):
        return RemoteError(stored if isinstance(stored, str) else encode(stored).decode())
    stored = json.loads(encode(stored))
    python = stored.get("$python", {})
    message = str(stored.get("message", ""))
    error = next(each for cls in _classes_for(stored, listed) if (each := _blank(cls, stored, listed)) is not None)
    if not isinstance(error, BaseExceptionGroup):
        error.args = tuple(python.get("args", [message]))
    fields = {key: value for key, value in stored.items() if key not in _DESCRIBING and not key.startswith("$")}
    if isinstance(error, RemoteError):
        # A JavaScript class that sets no name of its own is still told apart.
        if fields.get("name") in stored.get("$classes", [])[1:]:
            fields["name"] = stored["$classes"][0]
    else:
        fields.pop("name", None)
    for key, value in (fields | python.get("fields", {})).items():
        with contextlib.suppress(AttributeError, TypeError):
            setattr(error, key, value)
    if "cause" in stored:
        error.__cause__ = restored_error(stored["cause"], listed)
    if message_of(error) != message and not isinstance(error, BaseExceptionGroup):
        error = _with_message(error, message)
    return error


def _classes_for(stored: Json, listed: ErrorClasses) -> list[type[Exception]]:
    known: list[type[Exception]] = [ConclaveError, *listed]
    by_name = {each.__name__: each for each in known}
    if "$python" in stored:
        paths = stored["$python"]["classes"]
        found = [_imported(path) or by_name.get(path.rpartition(":")[2].rpartition(".")[2]) for path in paths]
    else:
        found = [by_name.get(name) for name in (*stored.get("$classes", ()), stored.get("name", ""))]
    if found and found[0] is Exception:
        return [Exception]
    return [*(each for each in found if each is not None and each is not Exception), RemoteError]


def _imported(path: str) -> type[Exception] | None:
    module, _, name = path.partition(":")
    found: Any = sys.modules.get(module)
    for part in name.split("."):
        found = getattr(found, "__dict__", {}).get(part)
    return found if isinstance(found, type) and issubclass(found, Exception) else None


def _blank(cls: type[Exception], stored: Json, listed: ErrorClasses) -> Exception | None:
    """None for a class that cannot be made without arguments, such as pydantic's `ValidationError`."""
    try:
        if issubclass(cls, ExceptionGroup):
            members = [restored_error(each, listed) for each in stored["errors"]]
            return ExceptionGroup.__new__(cls, stored["$python"]["args"][0], members)
        return cls.__new__(cls)
    except Exception:
        return None


def _with_message(error: Exception, message: str) -> Exception:
    """The class builds its text from something that was not stored, so a subclass gives the stored text."""
    cls = type(error)
    members = {"__str__": lambda _: message, "__module__": cls.__module__, "__qualname__": cls.__qualname__}
    try:
        error.__class__ = type(cls.__name__, (cls,), members)
    except TypeError:
        # A built-in class, which stands for one that is missing.
        error.args = (message,)
    return error


def reported_error(error: BaseException) -> Json:
    """The `error` of a report, which the command and the console show."""
    reported = _summary(error, 8192)
    causes: list[Json] = []
    cause = _cause_of(error)
    while cause is not None and len(causes) < 8:
        causes.append(_summary(cause, 1024))
        cause = _cause_of(cause)
    if causes:
        reported["causes"] = causes
    # The innermost frames come last, and matter most.
    reported["stack"] = cut("".join(traceback.format_exception(error))[-2048:], 2048)
    return reported


def _cause_of(error: BaseException) -> BaseException | None:
    return error.exceptions[0] if isinstance(error, BaseExceptionGroup) else error.__cause__


def _summary(error: BaseException, length: int) -> Json:
    summary = {"name": _name_of(error), "message": cut(description_of(error), length)}
    code = vars(error).get("code")
    return summary | {"code": cut(code, 255)} if isinstance(code, str) and code else summary


def failure_of(cls: type[TaskFailed], subject: str, end: Json, listed: ErrorClasses = ()) -> TaskFailed:
    """The error for a task's outcome, or a child's, that is not `completed`."""
    reported = end.get("error")
    if end["status"] != "failed" or reported is None:
        return cls(f"{subject} was {end['status']}", end["id"], end["status"])
    failure = cls(f"{subject} failed: {reported['message']}", end["id"], end["status"])
    whole = json.loads(end["thrown"]) if cls is ChildFailed and "thrown" in end else reported
    failure.__cause__ = restored_error(whole, listed)
    return failure


def reply_in(answer: Json, listed: ErrorClasses = ()) -> Any:
    """Returns the JSON of a reply, or raises the rejection or `Unanswered`."""
    if answer["status"] == "replied":
        return answer.get("value")
    if answer["status"] == "rejected":
        raise restored_error(answer.get("value"), listed)
    raise Unanswered(answer["id"], answer["status"])
