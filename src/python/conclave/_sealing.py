"""Seals and opens the messages of one fleet, with their headers. docs/reference/sealing.md has the rules."""

import base64
import json
import os
import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from ._keyring import KEYS_MAX, UNSEALED, Key, Keyring
from ._values import encode
from .errors import ConclaveError

#: What a sealed message may need beyond its body and its headers.
SEALING_BYTES = 128
#: The frame's mark, which begins no JSON, and its version.
_START = b"\xc1\x01"
_NONCE_AT, _SEALED_AT = 10, 34
_JSON = {"Content-Type": "application/json"}
_REFUSAL = _JSON | {"Nats-Service-Error": "NO_KEY", "Nats-Service-Error-Code": "503"}
#: Of the messages that stay JSON, those that this package sends. It receives none.
_MONITORED = re.compile(r"conclave\.[^.]+\.agent\.(heartbeat|ballot)\.")
_READABLE = {"heartbeat": ("incarnation", "term", "state"), "ballot": ("proposal",)}


class Content(NamedTuple):
    data: bytes
    headers: Mapping[str, str] = {}


class Exchange(NamedTuple):
    """A sealed request, to which its reply is bound."""

    key: Key
    nonce: bytes


def is_key_refusal(headers: Mapping[str, str]) -> bool:
    return headers.get("Nats-Service-Error") == "NO_KEY"


class Sealing:
    """Without a list of keys, it passes on what is unsealed, and opens nothing. An exchange is None if unsealed."""

    def __init__(self, fleet: str, keys: Keyring | None) -> None:
        self._fleet = fleet
        self._keys = keys or Keyring(UNSEALED, "")

    def seal(self, subject: str, content: Content, bytes_max: int) -> tuple[Content, Exchange | None]:
        """A message that would exceed `bytes_max` as JSON goes as a bare frame."""
        if (key := self._keys.first) is None:
            return content, None
        frame = self._frame(key, f"message {subject}", content)
        exchange = Exchange(key, frame[_NONCE_AT:_SEALED_AT])
        if monitored := _MONITORED.match(subject):
            readable = _readable(json.loads(content.data), _READABLE[monitored[1]])
            if len(data := encode(readable | {"sealed": base64.b64encode(frame).decode()})) <= bytes_max:
                return Content(data, _JSON), exchange
        return Content(frame), exchange

    def open(self, subject: str, received: Content) -> tuple[Content, Exchange | None] | None:
        """None if the message must not be accepted."""
        frame = received.data
        if not _is_frame(frame):
            return (received, None) if self._keys.admits_unsealed else None
        key = self._keys.by_id.get(frame[len(_START) : _NONCE_AT])
        if key is None or (content := self._content(key, f"message {subject}", frame)) is None:
            return None
        return content, Exchange(key, frame[_NONCE_AT:_SEALED_AT])

    def seal_reply(self, exchange: Exchange | None, content: Content) -> Content:
        if exchange is None:
            return content
        return Content(self._frame(exchange.key, f"reply {exchange.nonce.hex()}", content))

    def open_reply(self, exchange: Exchange | None, received: Content) -> Content:
        """Raises `NO_KEY` or `TIMEOUT`. Both are retryable, since anybody could have sent what is not sealed."""
        if not _is_frame(received.data):
            if exchange is not None or is_key_refusal(received.headers):
                raise self._no_key(received)
            return received
        if exchange and (content := self._content(exchange.key, f"reply {exchange.nonce.hex()}", received.data)):
            return content
        raise ConclaveError("TIMEOUT", "the only reply was not sealed for its request")

    @property
    def refusal(self) -> Content:
        """The reply to a request that must not be accepted."""
        return Content(encode({"code": "NO_KEY", "keyIds": self._keys.ids}), _REFUSAL)

    def _no_key(self, reply: Content) -> ConclaveError:
        # Any unsealed reply but the refusal comes from a process without keys.
        theirs = re.findall(rf'"([0-9a-f]{{16}}|{UNSEALED})"', reply.data.decode(errors="replace"))[:KEYS_MAX]
        accepted = ", ".join(theirs if is_key_refusal(reply.headers) else [UNSEALED])
        own = "are unsealed" if self._keys.first is None else f"have the key {self._keys.ids[0]}"
        what = f"the requests of this process {own}, and the fleet {self._fleet} accepts only {accepted}"
        return ConclaveError("NO_KEY", f"{what}; set encryption_keys or CONCLAVE_ENCRYPTION_KEYS to the fleet's list")

    def _frame(self, key: Key, binding: str, content: Content) -> bytes:
        nonce, plaintext = os.urandom(_SEALED_AT - _NONCE_AT), b"%b\n%b" % (encode(content.headers), content.data)
        return _START + key.id + nonce + key.cipher.encrypt(nonce, plaintext, self._associated(key, binding))

    def _content(self, key: Key, binding: str, frame: bytes) -> Content | None:
        if len(frame) < _SEALED_AT or not frame.startswith(_START + key.id):
            return None
        plaintext = key.cipher.decrypt(frame[_NONCE_AT:_SEALED_AT], frame[_SEALED_AT:], self._associated(key, binding))
        if plaintext is None:
            return None
        headers, _, data = plaintext.partition(b"\n")
        return Content(data, json.loads(headers))

    def _associated(self, key: Key, binding: str) -> bytes:
        return _START + key.id + f"{self._fleet} {binding}".encode()


def _is_frame(data: bytes) -> bool:
    return data[:1] == _START[:1]


def _readable(message: dict[str, Any], fields: tuple[str, ...]) -> dict[str, Any]:
    if "ballots" in message:
        return {"ballots": [_readable(each, fields) for each in message["ballots"]]}
    return {field: message[field] for field in fields if field in message}
