"""Keeps credentials out of stored errors. It must agree with `error-credentials.ts`."""

import re
from typing import Any

from ._placeholders import shown

_SECRET_NAME = re.compile(
    r"(?i:authorization|cookie|password|secret(?!ar)|credential|api.?key|(?:access|refresh).?token)"
    r"|(?:(?<![a-zA-Z])(?:id|ID)|Id).?(?:[tT]oken|TOKEN)"
)
_REQUEST_NAMES = ("config", "request", "req", "options")
_ADDRESS_NAMES = ("url", "uri", "href", "baseURL")
_HTTP_METHODS = ("get", "head", "post", "put", "patch", "delete", "options")
_ADDRESS = re.compile(r"[a-z][a-z\d+.-]*://\S+", re.IGNORECASE)
#: A parameter and its value, which ends before the punctuation of a sentence, or the line and column of a stack frame.
_PARAMETER = re.compile(
    r'((?:[?&]|\\u0026)[^\s"<>\\?&#=]+=)[^\s"<>\\&#]+?' r"""(?=(?::\d+:\d+)?['),.;:\]]{0,3}(?:[\s"<>\\&#]|$))"""
)
_REDACTED = "[redacted]"
_REDACTED_ADDRESS = re.compile(r"(?:[a-z][a-z\d+.-]*:/)?/\S*(?::redacted@|=redacted(?:[&#]|$))", re.IGNORECASE)
#: Deeper than any value that can be stored.
_DEPTH_MAX = 40


class ErrorFields(dict[Any, Any]):
    """A dictionary in a rebuilt error. A lookup of a redacted text gives its placeholder, and JSON gets the text."""

    def __init__(self, fields: Any = (), guarded: dict[Any, Any] | None = None) -> None:
        super().__init__(fields)
        self._guarded = {key: (fields[key], each) for key, each in (guarded or {}).items()}

    def __getitem__(self, key: Any) -> Any:
        value = super().__getitem__(key)
        original, guarded = self._guarded.get(key, (value, value))
        # The handler may have replaced the entry.
        return guarded if value is original else value

    def get(self, key: Any, default: Any = None) -> Any:
        return self[key] if key in self else default


def is_redacted(text: str) -> bool:
    """Whether a stored text stands for a secret, or is an address that has lost one."""
    return text == _REDACTED or _REDACTED_ADDRESS.match(text) is not None


def without_credentials(value: Any, is_secret: bool = False, holders: tuple[int, ...] = ()) -> Any:
    """Copies texts, and plain dictionaries, lists and tuples. Any other value stays as it is."""
    value = shown(value)
    cls = dict if type(value) is ErrorFields else type(value)
    if cls is str:
        return _REDACTED if is_secret else _without_secret_parts(value)
    if cls not in (dict, list, tuple) or id(value) in holders or len(holders) > _DEPTH_MAX:
        return value
    holders = (*holders, id(value))
    if cls is dict:
        return {key: _field(key, each, is_secret, holders) for key, each in value.items()}
    if not is_secret and all(type(each) in (list, tuple) and len(each) == 2 for each in value):
        return cls(type(pair)((pair[0], _field(pair[0], pair[1], False, holders))) for pair in value)
    return cls(without_credentials(each, is_secret, holders) for each in value)


def _field(name: object, value: Any, is_secret: bool, holders: tuple[int, ...]) -> Any:
    if not isinstance(name, str):
        return without_credentials(value, is_secret, holders)
    if name == "auth" and type(value) is dict:
        return {}
    if name in _REQUEST_NAMES and _is_http_request(value):
        kept = ("method", "path", *_ADDRESS_NAMES)
        return {key: _bare(each) for key, each in value.items() if key in kept and isinstance(each, str)}
    if name in _REQUEST_NAMES and type(value) is str and _ADDRESS.fullmatch(value) and not is_secret:
        return _bare(value)
    if name == "response" and type(value) is dict:
        value = without_request_queries(value)
    return without_credentials(value, is_secret or name == "auth" or bool(_SECRET_NAME.search(name)), holders)


def _is_http_request(value: Any) -> bool:
    if type(value) is not dict:
        return False
    method = value.get("method")
    is_http_method = isinstance(method, str) and method.lower() in _HTTP_METHODS
    return is_http_method or any(name in value for name in (*_ADDRESS_NAMES, "headers"))


def _bare(address: str) -> str:
    return re.sub(r"^([^/]*//)[^/]*@", r"\1", re.split(r"[?#]", address)[0])


def without_query_values(value: Any) -> Any:
    """Changes only a text. Any parameter may be a key or a signature, also in a relative address."""
    return _without_secret_parts(_PARAMETER.sub(r"\1redacted", value)) if isinstance(value, str) else value


def without_request_queries(fields: dict[str, Any]) -> dict[str, Any]:
    """For an error's attributes. One that has a status and headers stands for a response, as that of urllib does."""
    address = fields.get("url") if _is_http_response(fields) else None
    return {
        name: without_query_values(value) if name == "message" or (type(value) is str and value == address) else value
        for name, value in fields.items()
    }


def _is_http_response(fields: dict[str, Any]) -> bool:
    has_status = any(isinstance(fields.get(name), int) for name in ("status", "status_code", "code"))
    return has_status and not fields.keys().isdisjoint(("headers", "hdrs"))


def _without_secret_parts(text: str) -> str:
    """Redacts the password and the secret parameters of each address in a text."""
    return re.sub(r'://[^\s"<>\\]+', lambda address: _redacted(address[0]), text)


def _redacted(address: str) -> str:
    text = re.sub(r"^(://[^/?#:]*:)[^/?#]*@", r"\1redacted@", address)
    parameter = r"([?&#][^?&#=]*=)(?!redacted\b)[^&#]*"
    return re.sub(parameter, lambda part: f"{part[1]}redacted" if _SECRET_NAME.search(part[1]) else part[0], text)
