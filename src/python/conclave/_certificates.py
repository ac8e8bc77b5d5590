"""The files of a TLS connection. They are read again for each dial, so rotated certificates need no restart."""

import contextlib
import ssl
from pathlib import Path

from .errors import ConclaveError, invalid


class CertificateFiles:
    def __init__(self, ca: str | None, cert: str | None, key: str | None) -> None:
        """Raises `OSError` for a file that cannot be read, and `INVALID` for one that cannot be used."""
        self._ca, self._cert, self._key = ca, cert, key
        self._contents = self._read()
        self._context = self._load()

    def context(self) -> ssl.SSLContext:
        """The files are accepted together. While one is unreadable or half written, the previous ones stay in use."""
        with contextlib.suppress(OSError, ConclaveError):
            if (contents := self._read()) != self._contents:
                self._context, self._contents = self._load(), contents
        return self._context

    def _read(self) -> list[bytes]:
        return [Path(each).read_bytes() for each in (self._ca, self._cert, self._key) if each is not None]

    def _load(self) -> ssl.SSLContext:
        field, files = "tls_ca", f"the file {self._ca}"
        try:
            context = ssl.create_default_context(cafile=self._ca)
            if self._cert is not None:
                field, files = "tls_cert", f"the file {self._cert} with the key in {self._key or self._cert}"
                context.load_cert_chain(self._cert, self._key)
        except ssl.SSLError as error:
            raise invalid(field, f"names {files}, which cannot be used ({error}); it must be PEM in UTF-8") from error
        return context
