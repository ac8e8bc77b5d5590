"""
Reads the addresses of NATS servers as `src/nats/connection/server-urls.ts` does. The login is taken out here, because
nats-py does not decode it, and takes a `/`, `?` or `#` in a password for the end of the host.
"""

import re
from collections.abc import Sequence
from typing import NamedTuple
from urllib.parse import unquote, urlsplit

from .errors import invalid

_SCHEME = re.compile(r"^[a-z]+://", re.I)


class ServerAddress(NamedTuple):
    #: With a scheme, and without a login.
    url: str
    #: A user and a password, or a token and None.
    login: tuple[str, str | None] | None


def addresses_in(given: object) -> list[ServerAddress]:
    """An address without a login gets that of the first which has one. Raises `INVALID`, and quotes no password."""
    texts = _split(given) if isinstance(given, str) else given
    if not isinstance(texts, Sequence | set | frozenset) or not texts or not all(map(_is_address, texts)):
        raise invalid("servers", "must be like nats://127.0.0.1:4222, several separated by commas")
    first = next(filter(None, map(_login_in, texts)), "")
    return [ServerAddress(_url_in(each), _decoded_login(_login_in(each) or first)) for each in texts]


def _split(text: str) -> list[str]:
    """Splits at commas, except those inside a password. No password spans the start of a scheme."""
    groups = re.split(r",(?=\s*[a-z]+://)", re.sub(r",\s*$", "", text), flags=re.I)
    return [address for group in groups for address in _joined(group.split(","))]


def _joined(pieces: list[str]) -> list[str]:
    last = max((index for index, each in enumerate(pieces) if "@" in each), default=0)
    login = _login_in(pieces[last])

    def ends_address(piece: str) -> bool:
        has_host = re.fullmatch(r"[\w.-]+|(?:.*@)?[\w.-]+:\d{4,5}", _SCHEME.sub("", piece.strip()))
        return _login_in(piece) == login or (":" in login and has_host is not None)

    if all(map(ends_address, pieces[:last])):
        return pieces
    if not _is_address(pieces[0]) and "@" not in pieces[0]:
        return [",".join(pieces[: last + 1]), *pieces[last + 1 :]]
    advice = "write a comma in a password as %2C, and start each address with nats://"
    raise invalid("servers", f"has a comma that can separate two addresses or belong to a password; {advice}")


def _login_in(text: str) -> str:
    return _SCHEME.sub("", text.strip()).rpartition("@")[0]


def _url_in(text: str) -> str:
    scheme = _SCHEME.match(text.strip())
    return (scheme[0].lower() if scheme else "nats://") + _SCHEME.sub("", text.strip()).rpartition("@")[2]


def _is_address(text: object) -> bool:
    if not isinstance(text, str):
        return False
    try:
        url = urlsplit(_url_in(text))
        has_host = re.fullmatch(r"[^\s,]+", url.hostname or "") is not None
        return url.scheme in ("nats", "tls", "ws", "wss") and has_host and url.port != 0
    except ValueError:
        return False


def _decoded_login(text: str) -> tuple[str, str | None] | None:
    user, colon, password = text.partition(":")
    return (_decoded(user), _decoded(password) if colon else None) if text else None


def _decoded(text: str) -> str:
    """Text that is not percent-encoded as a whole is taken literally."""
    try:
        return text if re.search(r"%(?![0-9A-Fa-f]{2})", text) else unquote(text, errors="strict")
    except UnicodeDecodeError:
        return text
