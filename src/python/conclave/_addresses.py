"""
Reads the addresses of NATS servers as `src/nats/connection/server-urls.ts` does. The login is taken out here, because
nats-py does not decode it. No error quotes an address, since any part of an invalid one may be a password.
"""

import contextlib
import re
from collections.abc import Sequence
from typing import NamedTuple
from urllib.parse import unquote, urlsplit

from .errors import invalid

_ALLOWED = "must be like nats://127.0.0.1:4222, several separated by commas"
_ENCODING_ADVICE = "in a login, write , / ? # [ ] as %2C %2F %3F %23 %5B %5D"


class ServerAddress(NamedTuple):
    #: With a scheme, and without a login.
    url: str
    #: A user and a password, or a token and None.
    login: tuple[str, str | None] | None


def addresses_in(given: object) -> list[ServerAddress]:
    """An address without a login gets that of the first which has one. Raises `INVALID`."""
    texts = _split(given) if isinstance(given, str) else given
    if not isinstance(texts, Sequence | set | frozenset) or not texts or any(not isinstance(x, str) for x in texts):
        raise invalid("servers", _ALLOWED)
    addresses = [_address_in(each.strip()) for each in texts]
    first = next((each.login for each in addresses if each.login), None)
    return [ServerAddress(each.url, each.login or first) for each in addresses]


def _split(text: str) -> list[str]:
    pieces = text.rstrip().removesuffix(",").split(",")
    if any("@" in each and "://" not in each for each in pieces[1:]):
        advice = f"start each address with nats://, and {_ENCODING_ADVICE}"
        raise invalid("servers", f"has a comma that can separate two addresses or belong to a password; {advice}")
    return pieces


def _address_in(text: str) -> ServerAddress:
    # The `ValueError` may quote a password, so it must not become the context of our error.
    with contextlib.suppress(ValueError):
        url = urlsplit(text if "://" in text else f"nats://{text}")
        has_host = re.fullmatch(r"[^\s,]+", url.hostname or "") is not None and url.port != 0
        # An `@` after the host shows that the start of a login was taken for the host.
        if url.scheme in ("nats", "tls", "ws", "wss") and has_host and "@" not in url.path + url.query + url.fragment:
            user, password = unquote(url.username or ""), unquote(url.password or "")
            without_login = url._replace(netloc=url.netloc.rpartition("@")[2])
            return ServerAddress(without_login.geturl(), (user, password or None) if user or password else None)
    raise invalid("servers", f"{_ALLOWED}; {_ENCODING_ADVICE}")
