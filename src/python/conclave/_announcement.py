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

type _Ask = Callable[[Json, dict[str, str]], Awaitable[Json]]


class Announcement:
    def __init__(self, app: App) -> None:
        own = {name: versions for name, versions in app.handlers.items() if name not in app.failure_hooks}
        self._types = {name: _announced(versions) for name, versions in own.items()}
        self._hooks = {"Conclave-Failure-Hooks": ",".join(app.failure_hooks.values())} if app.failure_hooks else {}

    async def join(self, profile: object, ask: _Ask, types: dict[str, AnnouncedType] | None = None) -> Json:
        """`ask` sends a join with these fields and headers. Returns the reply that accepts it."""
        types = self._types if types is None else types
        digests = {name: hashlib.sha256(encode(each)).hexdigest()[:24] for name, each in types.items()}
        headers = self._hooks | ({"Conclave-Types": urlencode(digests)} if digests else {})
        fields: Json = {"profile": profile}
        wanted: set[str] = set()
        reply = await ask(fields, headers)
        while "wantedTypes" in reply:
            if wanted.issuperset(reply["wantedTypes"]):
                raise ConclaveError("TIMEOUT", "the leader has not taken the types that it asked for")
            wanted.update(reply["wantedTypes"])
            chosen = [each for name, each in types.items() if name in wanted]
            # Such a leader would keep a part under the digest of the whole. The worker joins again in each term.
            if not reply.get("storesIndex") and any("index" in each for each in chosen):
                return await self.join(profile, ask, {name: _without_index(each) for name, each in types.items()})
            capacity = reply["bytesMax"] - len(encode([fields, headers])) - _ENVELOPE_BYTES
            reply = await ask(fields | {"types": _within(chosen, capacity)}, headers)
        return reply


def _without_index(announced: AnnouncedType) -> AnnouncedType:
    reduced = announced.copy()
    reduced.pop("index", None)
    return reduced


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
