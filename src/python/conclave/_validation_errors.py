"""Stores pydantic's `ValidationError`, which has no attributes and can be made only from its list of errors."""

import contextlib
import json
from typing import Any

from pydantic import ValidationError
from pydantic_core import PydanticCustomError

from ._error_attributes import tagged, untagged
from ._responses import CONFIDENTIAL, TEXT_LENGTH_MAX
from ._values import Json

_PART_LENGTH_MAX = 1024


def stored_validation(error: ValidationError, capacity: int) -> Json:
    """As many errors as fit into this many characters. Their inputs get only the space that is left."""
    errors = error.errors(include_url=False)
    lines: list[Json] = []
    for each in errors:
        line: Json = {"type": each["type"], "loc": each["loc"], "msg": each["msg"][:TEXT_LENGTH_MAX]}
        if "ctx" in each:
            line["ctx"] = {name: _part(value) for name, value in each["ctx"].items()}
        if (capacity := capacity - len(json.dumps(line))) < 0:
            break
        lines.append(line)
    # Only its text shows whether the model has `hide_input_in_errors`.
    is_hidden = "input_value=" not in str(error)
    for line, each in zip(() if is_hidden else lines, errors, strict=False):
        given = _part(each["input"])
        if not _has_credentials([*each["loc"], given]) and (capacity := capacity - len(json.dumps(given)) - 10) >= 0:
            line["input"] = given
    return {"title": error.title[:255], "lines": lines, "isHidden": is_hidden}


def _part(value: object) -> Any:
    with contextlib.suppress(ValueError):
        stored = tagged(str(value) if isinstance(value, Exception) else value, _PART_LENGTH_MAX)
        if len(json.dumps(stored)) <= _PART_LENGTH_MAX:
            return stored
    return None


def _has_credentials(stored: object) -> bool:
    if isinstance(stored, list):
        return any(map(_has_credentials, stored))
    return isinstance(stored, str) and CONFIDENTIAL.search(stored) is not None


def restored_validation(cls: type[ValidationError], stored: Json) -> ValidationError:
    lines = [_details(each) for each in stored["lines"]]
    return cls.from_exception_data(stored["title"], lines, hide_input=stored["isHidden"])


def _details(line: Json) -> Any:
    context = {name: untagged(value) for name, value in line.get("ctx", {}).items()}
    if "error" in context and line["type"] in ("value_error", "assertion_error"):
        context["error"] = (ValueError if line["type"] == "value_error" else AssertionError)(context["error"])
    details: Any = {"type": line["type"], "loc": tuple(line["loc"]), "input": untagged(line.get("input"))}
    known: Any = details | {"ctx": context} if context else details
    # The type may be the application's own, or have another text in this release of pydantic.
    with contextlib.suppress(KeyError, TypeError, ValueError):
        if ValidationError.from_exception_data("", [known]).errors()[0]["msg"] == line["msg"]:
            return known
    return details | {"type": PydanticCustomError(line["type"], line["msg"], context or None)}
