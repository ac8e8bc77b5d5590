"""What a stored error keeps of the response of an HTTP client: its status, and the headers that are no credentials."""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from ._losses import warn_once

#: Names that suggest credentials. It must agree with `src/values/errors/copy.ts`.
CONFIDENTIAL = re.compile(
    r"^(_(?!id$).*|req|request|config|options|client|auth)$"
    r"|authorization|cookie|password|secret|credential|api.?key|token$",
    re.IGNORECASE,
)
TEXT_LENGTH_MAX = 8192
#: The names under which httpx, requests, aiohttp and urllib3 tell the status.
_STATUS_NAMES = (
    *("status_code", "status", "reason", "reason_phrase", "ok"),
    *("is_success", "is_redirect", "is_error", "is_client_error", "is_server_error"),
)


class Headers(Mapping[str, str]):
    """Ignores the case of names, as the headers of every client do."""

    def __init__(self, headers: Mapping[str, str]) -> None:
        self._entries = {name.lower(): (name, value) for name, value in headers.items()}

    def __getitem__(self, name: str) -> str:
        return self._entries[name.lower()][1]

    def __iter__(self) -> Iterator[str]:
        return (name for name, _ in self._entries.values())

    def __len__(self) -> int:
        return len(self._entries)

    def __repr__(self) -> str:
        return f"Headers({dict(self)})"


def _not_stored(name: str) -> str:
    return f"a stored response has only its status and headers; read {name} inside the step"


class BodyNotStored(AttributeError, ValueError):
    """The error of `json()`. Callers already catch `ValueError` there, for a body that is not JSON."""


class Response:
    def __init__(self, stored: dict[str, Any]) -> None:
        vars(self).update({name: stored[name] for name in _STATUS_NAMES if name in stored})
        self.headers = Headers(stored["headers"])
        self._is_true: bool = stored["isTrue"]

    def __bool__(self) -> bool:
        # A response of requests is false if its status is that of an error.
        return self._is_true

    def __getattr__(self, name: str) -> str | bytes:
        if name not in ("text", "content"):
            raise (BodyNotStored if name == "json" else AttributeError)(_not_stored(name))
        # An error here would arise in the handler's `except`, and keep it from compensating.
        problem = "is empty and a search finds nothing in it, since the body is not stored; read it inside the step"
        warn_once("a stored response", name, problem)
        return "" if name == "text" else b""

    def __repr__(self) -> str:
        return f"<Response [{vars(self).get('status_code', vars(self).get('status'))}]>"


def is_response(value: object) -> bool:
    # Asking a lazy object, such as the row of an ORM, for an attribute could run a query.
    is_named = any("Response" in each.__name__ for each in type(value).__mro__)
    names = dir(value)
    return "headers" in names and ("status_code" in names or (is_named and "status" in names))


def stored_response(response: Any, capacity: int) -> dict[str, Any]:
    status = {name: value for name in _STATUS_NAMES if isinstance(value := getattr(response, name, None), int | str)}
    return status | {"isTrue": bool(response), "headers": stored_headers(response.headers, capacity)}


def stored_headers(headers: Any, capacity: int) -> dict[str, str]:
    """The longest are left out if there is no space for all."""
    pairs = [(str(name), str(value)[:TEXT_LENGTH_MAX]) for name, value in headers.items()]
    kept: dict[str, str] = {}
    for name, value in sorted(pairs, key=lambda pair: len(pair[1])):
        if not CONFIDENTIAL.search(name) and (capacity := capacity - len(name) - len(value) - 8) >= 0:
            kept.setdefault(name, value)
    return kept
