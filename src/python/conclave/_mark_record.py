"""
Keeps a workflow's replays alike among workers of which only some read marks.

A worker without the feature `typeMarks` gets the JSON alone, so sending a value with marks never makes a task wait. But
once a workflow has acted on marks, every replay needs them. It then saves the part `(marks)`, and the leader gives it
only to workers with the feature. In turn, a workflow that has begun without the marks of its payload never gets them.

The same part keeps a workflow from workers of release 0.6.0 once it has used `save` or `cleanup`. They would fail at
its saved value, and would go on with its ordinary work after a cancellation.
"""

import json
from typing import Any

from ._marked import FIELD, Marked, are_marks_stored, json_of
from ._stored_errors import has_marks
from ._values import Json

_NAME = "(marks)"


class MarkRecord:
    def __init__(self, saved: list[Any], payload: Any) -> None:
        part = next((each["value"] for each in saved if each["name"] == _NAME and each.get("kind") == "part"), None)
        has_begun = any(each.get("kind") != "part" for each in saved)
        #: The payload as the workflow has first got it.
        self.payload = payload if (part["ofPayload"] if part else not has_begun) else json_of(payload)
        self._is_stored = part is not None
        self._can_be_stored = are_marks_stored.get()

    def added_to(self, report: Json) -> Json:
        """The report with the part, if its records are the first that depend on marks."""
        values = report.get("changes", {}).get("values")
        if self._is_stored or not values or report["kind"] == "completed":
            return report
        of_payload = isinstance(self.payload, Marked)
        is_too_new = "cleanupMs" in report["changes"] or any("kind" not in each for each in values)
        if not (of_payload or (is_too_new and self._can_be_stored) or any(map(_depends_on_marks, values))):
            return report
        part = {"name": _NAME, "kind": "part", "value": {"ofPayload": of_payload}}
        return report | {"changes": report["changes"] | {"values": [*values, part]}}

    def note_stored(self, report: Json) -> None:
        self._is_stored |= any(each["name"] == _NAME for each in report.get("changes", {}).get("values", ())[-1:])


def _depends_on_marks(record: Json) -> bool:
    value, kind = record["value"], record.get("kind")
    if kind not in ("failure", "call", "request") or not isinstance(value, dict):
        return isinstance(value, Marked)
    # The result of a child and the answer to a request are inside their records, with their marks beside them.
    if any(FIELD in each for each in value.get("outcomes", [value])):
        return True
    if value.get("status") == "rejected":
        return has_marks(value["value"])
    thrown = value.get("failure", {}).get("thrown")
    return has_marks(json.loads(thrown) if thrown else value.get("error"))
