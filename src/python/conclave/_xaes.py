"""
XAES-256-GCM (https://c2sp.org/XAES-256-GCM): AES-256-GCM under a key that is derived from the first half of a 24-byte
nonce. Nonces of that length can be random for any number of messages. Only this file needs the extra `encryption`.
"""

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers import algorithms
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.cmac import CMAC


class Xaes:
    def __init__(self, key: bytes) -> None:
        self._cmac = CMAC(algorithms.AES256(key))

    def encrypt(self, nonce: bytes, plaintext: bytes, associated: bytes) -> bytes:
        """The ciphertext followed by the tag. A nonce must never be used twice."""
        return self._cipher_for(nonce).encrypt(nonce[12:], plaintext, associated)

    def decrypt(self, nonce: bytes, sealed: bytes, associated: bytes) -> bytes | None:
        """None unless the tag is right."""
        try:
            return self._cipher_for(nonce).decrypt(nonce[12:], sealed, associated)
        except InvalidTag:
            return None

    def _cipher_for(self, nonce: bytes) -> AESGCM:
        key = b""
        for counter in (1, 2):
            cmac = self._cmac.copy()
            cmac.update(b"\0%cX\0%b" % (counter, nonce[:12]))
            key += cmac.finalize()
        return AESGCM(key)
