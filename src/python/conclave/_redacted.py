"""Replaces the redacted texts of a rebuilt error with placeholders, so that none reaches an effect unnoticed."""

from typing import Any

from ._error_credentials import ErrorFields, is_redacted
from ._losses import warn_once
from ._output import current_try
from ._placeholders import Placeholder
from ._stored_errors import keep_message
from .errors import DoNotRetry

_ADVICE = "catch the error inside the step that raises it, and return what you need"


def guarded[Error: BaseException](error: Error) -> Error:
    """Changes the error, its cause and its members. Logging them is no use of a placeholder."""
    if changed := _changes_in(vars(error), type(error).__name__):
        keep_message(error)
        vars(error).update(changed)
    for each in (error.__cause__, *(error.exceptions if isinstance(error, BaseExceptionGroup) else ())):
        if each is not None:
            guarded(each)
    return error


def _guarded(value: Any, place: str) -> Any:
    """Returns the value itself if it has no redacted text."""
    if type(value) is str:
        return Placeholder(value, lambda: _used(value, place)) if is_redacted(value) else value
    if type(value) is list:
        # A text stays, so that the list can be written as JSON.
        items = [each if type(each) is str else _guarded(each, f"{place}.*") for each in value]
        return value if all(new is old for new, old in zip(items, value, strict=True)) else items
    if type(value) is dict and (changed := _changes_in(value, place)):
        return ErrorFields(value, changed)
    return value


def _changes_in(fields: dict[Any, Any], place: str) -> dict[Any, Any]:
    parts = {key: _guarded(each, f"{place}.{key}") for key, each in fields.items() if key != "message"}
    return {key: each for key, each in parts.items() if each is not fields[key]}


def _used(text: str, place: str) -> str:
    """Outside steps it only warns, since the text may lead to nothing but a step that is saved already."""
    if (current := current_try.get()) is None:
        warn_once("a stored error", place, f"is redacted, so a text made of it is wrong; {_ADVICE}")
        return text
    current.mistake = f"step {current.step} uses {place} of a stored error, which is redacted; {_ADVICE}"
    raise DoNotRetry(current.mistake)
