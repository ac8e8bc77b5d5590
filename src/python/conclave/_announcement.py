"""
What a worker tells the fleet of its types. Every join names a digest of each type. The leader asks for the types whose
digests it lacks, so a known type costs no more than that.
"""

import hashlib
from collections.abc import Awaitable, Callable
from typing import Any
from urllib.parse import urlencode

from ._agent_messages import AnnouncedType
from ._handler import Handler
from ._values import Json, encode
from .app import App
from .errors import ConclaveError

#: For what surrounds the types and the profile in a join: its other fields, and its other headers.
_ENVELOPE_BYTES = 1024
_CLEANUP_MS = 7 * 86_400_000


class Announcement:
    def __init__(self, app: App) -> None:
        own = {name: versions for name, versions in app.handlers.items() if name not in app.failure_hooks}
        self._types = {name: _announced(versions) for name, versions in own.items()}
        digests = {name: hashlib.sha256(encode(each)).hexdigest()[:24] for name, each in self._types.items()}
        #: Those of every join.
        self.headers = {"Conclave-Types": urlencode(digests)} if digests else {}
        if app.failure_hooks:
            self.headers["Conclave-Failure-Hooks"] = ",".join(app.failure_hooks.values())

    async def join(self, profile: object, ask: Callable[[Json], Awaitable[Json]]) -> Json:
        """`ask` sends a join with these fields. Returns the reply that accepts it."""
        fields: Json = {"profile": profile}
        wanted: set[str] = set()
        reply = await ask(fields)
        while "wantedTypes" in reply:
            if wanted.issuperset(reply["wantedTypes"]):
                raise ConclaveError("TIMEOUT", "the leader has not taken the types that it asked for")
            wanted.update(reply["wantedTypes"])
            capacity = reply["bytesMax"] - len(encode([fields, self.headers])) - _ENVELOPE_BYTES
            types = _within([each for name, each in self._types.items() if name in wanted], capacity)
            reply = await ask(fields | {"types": types})
        return reply


def _announced(versions: dict[int, Handler[Any, Any]]) -> AnnouncedType:
    *lower, highest = sorted(versions)
    handler = versions[highest]
    announced = AnnouncedType(
        type=handler.name, version=highest, kind="workflow" if handler.is_workflow else "task", keepsResults=True
    )
    if handler.has_cleanup:
        announced["cleanupMs"] = handler.cleanup_ms or _CLEANUP_MS
    if lower:
        announced["lowerVersions"] = lower
    if handler.defaults:
        announced["defaults"] = "computed" if callable(handler.defaults) else handler.defaults
    if handler.index:
        announced["index"] = list(handler.index)
    if handler.has_failure_hook:
        announced["hasFailureHook"] = True
    offered = {"payload": handler.payload.json_schema, "result": handler.result.json_schema}
    if schemas := {name: schema for name, schema in offered.items() if schema}:
        announced["schemas"] = schemas
    return announced


def _within(types: list[AnnouncedType], bytes_max: int) -> list[AnnouncedType]:
    """Leaves out the largest schemas until the types fit."""
    types = [each.copy() for each in types]
    size = len(encode(types))
    for each in sorted(types, key=lambda each: len(encode(each.get("schemas"))), reverse=True):
        if size > bytes_max and "schemas" in each:
            size -= len(encode(each))
            del each["schemas"]
            each["areSchemasLeftOut"] = True
            size += len(encode(each))
    return types
