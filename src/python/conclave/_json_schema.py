"""The JSON Schema that a worker announces for an annotation. Only the worker validates, so no task depends on it."""

import json
import math
from typing import Any

from pydantic import TypeAdapter
from pydantic.json_schema import GenerateJsonSchema, JsonSchemaWarningKind

#: The leader refuses a message that is nested too deeply, and a join has levels of its own around a schema.
_DEPTH_MAX = 28


class _Quiet(GenerateJsonSchema):
    """The application has not asked for the schema, so what that omits is no reason for a warning."""

    def emit_warning(self, kind: JsonSchemaWarningKind, detail: str) -> None:
        return


def json_schema_of(adapter: TypeAdapter[Any]) -> dict[str, Any] | None:
    """Describes the values that the annotation takes. None if it takes any, or offers no schema that can be sent."""
    try:
        return _sendable(json.loads(json.dumps(adapter.json_schema(schema_generator=_Quiet))), 1) or None
    except Exception:
        # A class may have its own hook for the schema, which can raise anything.
        return None


def _sendable(data: Any, depth: int) -> Any:
    """Omits the bounds and defaults for which JSON has no number, such as `math.inf`."""
    if not isinstance(data, dict | list):
        return data
    if depth > _DEPTH_MAX:
        raise ValueError("the schema is nested too deeply")
    if isinstance(data, list):
        return [_sendable(each, depth + 1) for each in data if _is_finite(each)]
    return {key: _sendable(value, depth + 1) for key, value in data.items() if _is_finite(value)}


def _is_finite(value: object) -> bool:
    return not isinstance(value, float) or math.isfinite(value)
