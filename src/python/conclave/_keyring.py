"""Encryption keys: their text, their ids, and where a process finds its list. No error or `repr` reveals a key."""

import base64
import hashlib
import os
import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from ._credentials import text_in
from .errors import invalid
lazy from ._xaes import Xaes

#: The entry of a list that stands for no encryption. It is also its own id.
UNSEALED = "unsealed"
KEYS_MAX = 16
#: The variable of each option.
KEY_VARIABLES = {"encryption_keys": "CONCLAVE_ENCRYPTION_KEYS", "encryption_keys_file": "CONCLAVE_ENCRYPTION_KEYS_FILE"}
_PREFIX = "conclave_key_"
#: The last character has only four bits of the key, and no other spelling is accepted.
_KEY = re.compile(_PREFIX + r"([A-Za-z0-9_-]{42}[AEIMQUYcgkosw048])")


class Key(NamedTuple):
    id: bytes
    #: Quoted, or this class would import the extra.
    cipher: "Xaes"  # noqa: UP037


class Keyring:
    """A list of keys, in which the first seals and all open."""

    def __init__(self, given: object, field: str) -> None:
        """Raises `INVALID` for `field`."""
        texts: Sequence[Any] = given if isinstance(given, list | tuple) else [given]
        if not all(isinstance(each, str) for each in texts):
            raise invalid(field, "must be a string or a list of strings, and none may be None")
        entries = [entry for each in texts for entry in re.findall(r"[^\s,]+", each) or [""]]
        if not entries or "" in entries:
            raise invalid(field, f"is empty, or has an empty entry; for no encryption, set it to {UNSEALED}")
        if len(entries) > KEYS_MAX:
            raise invalid(field, f"must have at most {KEYS_MAX} entries")
        keys = [None if each == UNSEALED else _key_in(each, field, place) for place, each in enumerate(entries, 1)]
        #: None if the first entry is `UNSEALED`.
        self.first = keys[0]
        self.by_id = {key.id: key for key in keys if key is not None}
        #: In the order of the list, and in hexadecimal.
        self.ids = list(dict.fromkeys(UNSEALED if key is None else key.id.hex() for key in keys))
        self.admits_unsealed = UNSEALED in self.ids


def _key_in(text: str, field: str, place: int) -> Key:
    if (found := _KEY.fullmatch(text)) is None:
        raise invalid(
            field, f"has neither a key nor {UNSEALED} as entry {place}; `conclave encryption key` makes a key"
        )
    key = base64.urlsafe_b64decode(found[1] + "=")
    try:
        return Key(hashlib.sha256(b"conclave key id" + key).digest()[:8], Xaes(key))
    except ImportError as error:
        raise invalid(
            field, "needs the package cryptography: install this package with its extra encryption"
        ) from error


def keyring_of(options: Mapping[str, object]) -> Keyring | None:
    """None if the process has no list. Raises `INVALID`, also for an empty variable, as when a secret is missing."""
    return _keyring_in(options, *KEY_VARIABLES) or _keyring_in(os.environ, *KEY_VARIABLES.values())


def _keyring_in(source: Mapping[str, object], list_field: str, file_field: str) -> Keyring | None:
    keys, path = source.get(list_field), source.get(file_field)
    if path is None:
        return None if keys is None else Keyring(keys, list_field)
    if keys is not None:
        raise invalid(file_field, f"cannot be combined with {list_field}")
    # The error about an unreadable file would quote the key.
    if not isinstance(path, str | os.PathLike) or not path or re.search(_PREFIX + r"[\w-]{20}", str(path)):
        raise invalid(file_field, f"must be the path of a file; the keys themselves belong in {list_field}")
    return Keyring(text_in(file_field, os.fspath(path)), file_field)
