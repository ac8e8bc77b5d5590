"""Reads the files of a login. nats-py would misread a byte order mark and CRLF, and never return from UTF-16."""

import contextlib
import re
from pathlib import Path

from nats.aio.client import RawCredentials

from .errors import ConclaveError, invalid


def seed_in(path: str) -> str:
    """Raises `INVALID`."""
    if found := re.search(r"^\s*(SU[A-Z2-7]{56})\s*$", text_in("nkey", path), re.M):
        return found[1]
    raise invalid("nkey", f"names the file {path}, which does not hold a user's seed (SU…)")


def text_in(field: str, path: str) -> str:
    """UTF-8, with or without a byte order mark. Every line end becomes a line feed. Raises `INVALID`."""
    try:
        # A `UnicodeError` holds the secret, so it must not become the context of our error.
        with contextlib.suppress(UnicodeError):
            # The zero bytes of UTF-16 are valid UTF-8.
            if "\0" not in (text := Path(path).read_text("utf-8-sig")):
                return text
    except OSError as error:
        raise invalid(field, f"names the file {path}, which cannot be read ({error.strerror})") from error
    raise invalid(field, f"names the file {path}, which is not UTF-8 text; save it as UTF-8")


class CredentialsFile(RawCredentials):
    """Is read again for each dial. While it is unreadable or half written, its previous text stays in use."""

    def __init__(self, path: str) -> None:
        """Raises `INVALID`."""
        self._path = path
        self._text = self._read()

    @property
    def data(self) -> str:  # type: ignore[override]
        with contextlib.suppress(ConclaveError):
            self._text = self._read()
        return self._text

    def _read(self) -> str:
        text = text_in("creds", self._path)
        if "BEGIN NATS USER JWT" not in text or "END USER NKEY SEED" not in text:
            raise invalid("creds", f"names the file {self._path}, which does not hold a user JWT and its seed")
        # nats-py takes the whole line after each marker.
        return "".join(f"{line}\n" for line in map(str.strip, text.splitlines()) if line)
