"""The connection to NATS, requests to the leader, and the transfer of large values."""

import asyncio
import base64
import contextlib
import hashlib
import json
import logging
import os
import re
import secrets
import ssl
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any, NamedTuple, TypedDict

import nats.errors
from nats.aio.msg import Msg
from nats.aio.subscription import Subscription

from ._addresses import addresses_in
from ._certificates import CertificateFiles
from ._credentials import CredentialsFile, seed_in
from ._forks import renew_after_fork
from ._keyring import KEY_VARIABLES, keyring_of
from ._marked import FIELD, Marked, from_text, json_of
from ._nats_client import NatsClient
from ._sealing import SEALING_BYTES, Content, Exchange, Sealing
from ._search import ServerSearch
from ._seen import SeenLedger
from ._values import Json, text_of
from .errors import ConclaveError, field_of, invalid, refusal_in

log = logging.getLogger("conclave")

#: The default of the fleet's `payloadBytesMax`. A larger value is uploaded.
INLINE_BYTES_MAX = 262_144
RETRYABLE = frozenset({"HOLDER_SILENT", "LIMIT_REACHED", "NO_KEY", "NO_LEADER", "NO_NATS", "TIMEOUT"})
RETRY_PAUSE = 0.25
_REPLY_TIMEOUT = 2.0
_HEADERS_BYTES = 256

#: Sends a request with the header `Conclave-Value`, until it is answered.
Transfer = Callable[[Json], Awaitable[Json]]


class ConnectOptions(TypedDict, total=False):
    """
    How to reach the fleet. Each option defaults to the environment variable that the `conclave` command reads for it.
    """

    #: Ignores the addresses that a NATS cluster advertises.
    only_given_servers: bool
    #: The name of the fleet. Default: `"default"`.
    fleet: str
    #: The name of the NATS user.
    user: str
    #: The password of `user`.
    password: str
    #: An authentication token.
    token: str
    #: The path of a credentials file. It needs the package's extra `nkeys`.
    creds: str
    #: The path of a file with a user's nkey seed. It needs the package's extra `nkeys`.
    nkey: str
    #: The path of a file with the certificate authorities to trust.
    tls_ca: str
    #: The path of the client's certificate.
    tls_cert: str
    #: The path of that certificate's private key.
    tls_key: str
    #: Begins the TLS handshake before the server's greeting, for a server with `handshake_first`.
    tls_first: bool
    #: The prefix of a client's reply subjects, if your permissions require one.
    inbox_prefix: str
    #: Keys from `conclave encryption key`, as a list or separated by commas. The first key encrypts what this process
    #: sends to NATS, and any of them can decrypt. The entry `unsealed` stands for no encryption. Encryption needs the
    #: package's extra `encryption`.
    encryption_keys: str | Sequence[str]
    #: The path of a file with that list. It is read once.
    encryption_keys_file: str | os.PathLike[str]


VARIABLES = {
    "servers": ("CONCLAVE_SERVERS", "NATS_URL"),
    "only_given_servers": ("CONCLAVE_ONLY_GIVEN_SERVERS",),
    "fleet": ("CONCLAVE_FLEET",),
    "user": ("CONCLAVE_NATS_USER", "NATS_USER"),
    "password": ("CONCLAVE_NATS_PASSWORD", "NATS_PASSWORD"),
    "token": ("CONCLAVE_NATS_TOKEN", "NATS_TOKEN"),
    "creds": ("CONCLAVE_NATS_CREDS", "NATS_CREDS"),
    "nkey": ("CONCLAVE_NATS_NKEY", "NATS_NKEY"),
    "tls_ca": ("CONCLAVE_NATS_TLS_CA", "NATS_CA"),
    "tls_cert": ("CONCLAVE_NATS_TLS_CERT", "NATS_CERT"),
    "tls_key": ("CONCLAVE_NATS_TLS_KEY", "NATS_KEY"),
    "tls_first": ("CONCLAVE_NATS_TLS_FIRST",),
    "inbox_prefix": ("CONCLAVE_NATS_INBOX_PREFIX",),
}


def checked_id(value: object, field: str) -> str:
    """An id becomes part of a subject, where a dot or a wildcard would change its meaning."""
    if isinstance(value, str) and re.fullmatch(r"[A-Za-z0-9_-]{1,63}", value):
        return value
    raise invalid(field, "must be 1 to 63 characters of A-Z a-z 0-9 _ -")


def random_id() -> str:
    return secrets.token_hex(16)


def settings_of(servers: str | Sequence[str] | None, options: Mapping[str, object]) -> Json:
    """Merges the options over the environment and the defaults. Raises `INVALID`."""
    for key in options.keys() - VARIABLES.keys() - KEY_VARIABLES.keys():
        raise invalid(key, f"is not an option; the options are {', '.join([*VARIABLES, *KEY_VARIABLES])}")
    settings: Json = {"servers": "nats://127.0.0.1:4222", "fleet": "default", "keys": keyring_of(options)}
    for key, names in VARIABLES.items():
        if value := next(filter(None, map(variable, names)), None):
            settings[key] = value
    settings |= {
        key: value for key, value in {**options, "servers": servers}.items() if value is not None and key in VARIABLES
    }
    settings["servers"] = addresses_in(settings["servers"])
    settings |= {key: checked_switch(settings.get(key, False), key) for key in ("only_given_servers", "tls_first")}
    checked_id(settings["fleet"], "fleet")
    return settings


def variable(name: str) -> str | None:
    """As for the command, an empty variable counts as unset, and a line end is not part of the value."""
    return os.environ.get(name, "").rstrip("\r\n") or None


def checked_switch(value: object, field: str) -> bool:
    """Accepts the words that the command accepts in a variable, also in the quotes of an environment file."""
    word = re.sub(r"""^(["'])(.*)\1$""", r"\2", str(value).strip()).strip().lower()
    if word not in ("true", "yes", "on", "1", "false", "no", "off", "0"):
        raise invalid(field, "must be true or false")
    return word in ("true", "yes", "on", "1")


def _client_for(settings: Json) -> NatsClient:
    return NatsClient(settings["servers"], only_given=settings["only_given_servers"])


def _nats_options(settings: Json) -> Json:
    names = {"user": "user", "password": "password", "token": "token", "inbox_prefix": "inbox_prefix"}
    options = {theirs: settings[ours] for ours, theirs in names.items() if ours in settings}
    if "user" in options and "password" not in options:
        options["token"] = options.pop("user")
    for key in ("creds", "nkey", "tls_ca", "tls_cert", "tls_key"):
        if key in settings and not os.path.isfile(settings[key]):
            raise invalid(key, f"names no file: {settings[key]}")
    if "creds" in settings:
        options["user_credentials"] = CredentialsFile(settings["creds"])
    if "nkey" in settings:
        options["nkeys_seed_str"] = seed_in(settings["nkey"])
    is_first = settings["tls_first"]
    if is_first or "tls_ca" in settings or "tls_cert" in settings:
        files = CertificateFiles(settings.get("tls_ca"), settings.get("tls_cert"), settings.get("tls_key"))
        options |= {"tls": files, "tls_handshake_first": is_first}
    return options


class Incoming(NamedTuple):
    """An accepted message, with its plain body and headers."""

    data: bytes
    headers: Mapping[str, str]
    #: Empty unless it is a request.
    reply_to: str
    exchange: Exchange | None


class Connection:
    """
    Reconnects for as long as it is open. Use it only on the event loop that has opened it. Its methods seal and open
    all messages, so never send or subscribe through `nats` itself.
    """

    def __init__(self, settings: Json) -> None:
        self.fleet: str = settings["fleet"]
        self.nats = _client_for(settings)
        self._settings = settings
        #: None unless the process has a list of keys.
        self.key_ids: list[str] | None = settings["keys"] and settings["keys"].ids
        self._sealing = Sealing(self.fleet, settings["keys"])
        self._has_warned_of_keys = self._has_dropped = False
        self._trouble: Exception | None = None
        self._first_trouble: asyncio.Future[None] | None = None
        self.seen = SeenLedger()
        self.search = ServerSearch()
        #: A subject that the permissions need not allow, so its refusal is not logged.
        self.optional_subject: str | None = None
        self._is_inherited = False
        self._reopening: asyncio.Task[None] | None = None
        renew_after_fork(self, Connection._start_afresh)

    def _start_afresh(self) -> None:
        if self._is_inherited or not self.nats.is_closed:
            self.nats.disown()
            self.search.disown()
            self.search = ServerSearch()
            self.nats = _client_for(self._settings)
            self._is_inherited, self._reopening = True, None

    async def reopen_if_inherited(self, timeout: float | None = None) -> None:
        """Connects at the first use after a fork. Raises `NO_NATS` after `timeout`, and goes on trying."""
        if not self._is_inherited:
            return
        if self._reopening is None:
            self.nats = _client_for(self._settings)
            self._reopening = asyncio.create_task(self.open(None))
        await asyncio.wait([reopening := self._reopening], timeout=timeout)
        if not reopening.done():
            raise ConclaveError("NO_NATS", f"cannot connect to NATS: {self._trouble!r}")
        self._reopening = None
        if not reopening.cancelled():
            reopening.result()

    async def open(self, timeout: float | None) -> None:
        """Raises `FORBIDDEN` for refused credentials, and `NO_NATS` if no server answers within `timeout`."""
        refused = self._first_trouble = asyncio.get_running_loop().create_future()
        urls = [each.url for each in self._settings["servers"]]
        options = _nats_options(self._settings)
        connecting = asyncio.ensure_future(
            self.nats.connect(
                urls,
                max_reconnect_attempts=-1,
                reconnect_time_wait=0.5,  # type: ignore[arg-type]
                error_cb=self._on_error,
                **options,
            )
        )
        try:
            await asyncio.wait([connecting, refused], timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
        finally:
            is_done = connecting.done()
            if connecting.cancel():
                self.nats.abort()
            self._first_trouble = None
        if not is_done:
            code = "FORBIDDEN" if refused.done() else "NO_NATS"
            raise ConclaveError(code, f"cannot connect to NATS at {', '.join(urls)}: {self._trouble!r}")
        try:
            connecting.result()
        except ImportError as error:
            raise invalid("creds", "and nkey need the package nkeys: install it beside this one") from error
        self._trouble, self._is_inherited = None, False
        self.search.start(self.nats, options)

    async def _on_error(self, error: Exception) -> None:
        is_expected = self.optional_subject is not None and f'"{self.optional_subject.lower()}"' in str(error).lower()
        if repr(error) != repr(self._trouble) and not is_expected:
            log.warning("NATS: %r", error)
        self._trouble = error
        # Of several servers, another may offer TLS.
        lacks_tls = isinstance(error, nats.errors.SecureConnWantedError) and len(self._settings["servers"]) == 1
        is_tls = lacks_tls or isinstance(error, ssl.SSLError)
        is_refusal = is_tls or "authorization violation" in str(error).lower()
        if is_refusal and self._first_trouble is not None and not self._first_trouble.done():
            self._first_trouble.set_result(None)

    async def close(self) -> None:
        self._is_inherited = False
        if self._reopening is not None:
            self._reopening.cancel()
        await self.search.close()
        await self.nats.close()

    @property
    def bytes_max(self) -> int:
        """The longest body of a message."""
        return self.nats.max_payload - (0 if self.key_ids is None else SEALING_BYTES)

    async def subscribe(
        self, subject: str, handle: Callable[[Incoming], Awaitable[None]], *, is_receiver: bool = False
    ) -> Subscription:
        """The receiver of a request that cannot be accepted refuses it. Any other such message is dropped."""

        async def receive(message: Msg) -> None:
            if opened := self._sealing.open(message.subject, Content(message.data, message.headers or {})):
                return await handle(Incoming(*opened[0], message.reply, opened[1]))
            if not self._has_dropped:
                self._has_dropped = True
                advice = "compare its encryption keys with those of the fleet; this is logged once"
                log.warning("this process cannot accept a message on %s; %s", message.subject, advice)
            if is_receiver and message.reply.startswith("_INBOX"):
                await self._send(message.reply, self._sealing.refusal)

        return await self.nats.subscribe(subject, cb=receive)

    async def publish(self, subject: str, data: bytes) -> None:
        await self._send(subject, self._sealed(subject, Content(data))[0])

    async def respond(self, request: Incoming, data: bytes) -> None:
        await self._send(request.reply_to, self._sealing.seal_reply(request.exchange, Content(data)))

    def _sealed(self, subject: str, content: Content) -> tuple[Content, Exchange | None]:
        return self._sealing.seal(subject, content, self.bytes_max - _HEADERS_BYTES)

    async def _send(self, subject: str, content: Content) -> None:
        """At most once. What is published during an outage would only arrive too late, so it is dropped."""
        if self.nats.is_connected and len(content.data) <= self.nats.max_payload:
            with contextlib.suppress(nats.errors.Error, OSError):
                await self.nats.publish(subject, content.data, headers=dict(content.headers) or None)

    async def request(
        self, subject: str, data: bytes, headers: dict[str, str] | None = None, timeout: float = _REPLY_TIMEOUT
    ) -> Json:
        """One try. Raises the refusal, or a retryable error if there is no answer."""
        await self.reopen_if_inherited(timeout)
        if self.nats.is_closed:
            raise ConclaveError("CLOSED", "the connection to the fleet is closed")
        if not self.nats.is_connected:
            raise ConclaveError("NO_NATS", "the connection to NATS is down")
        if len(data) + _HEADERS_BYTES > self.bytes_max:
            raise ConclaveError("TOO_LARGE", f"a message of {len(data)} bytes exceeds the max_payload of NATS")
        headers = (headers or {}) | self.seen.guard.headers | {"Conclave-Seen-Term": self.seen.named}
        sent, exchange = self._sealed(subject, Content(data, headers))
        # A slow link gets a second more for each 100 kB.
        timeout += len(data) / 100_000
        try:
            received = await self.nats.request(subject, sent.data, timeout, headers=dict(sent.headers) or None)
        except nats.errors.NoRespondersError:
            self.search.observe(subject, None)
            raise ConclaveError("NO_LEADER", f"the fleet {self.fleet} has no leader") from None
        except (nats.errors.Error, OSError) as error:
            if "permissions violation" in (trouble := str(self._trouble).lower()) and subject.lower() in trouble:
                raise ConclaveError("FORBIDDEN", str(self._trouble)) from None
            self.search.observe(subject, None)
            raise ConclaveError("TIMEOUT", f"no reply on {subject}: {error}") from None
        try:
            reply = self._reply_in(subject, exchange, Content(received.data, received.headers or {}))
        except ConclaveError as error:
            # A worker, and a wait for a result, retry without an end.
            if error.code == "NO_KEY" and not self._has_warned_of_keys:
                self._has_warned_of_keys = True
                log.warning("%s", error)
            raise
        self._has_warned_of_keys = False
        return reply

    def _reply_in(self, subject: str, exchange: Exchange | None, received: Content) -> Json:
        try:
            message = self._sealing.open_reply(exchange, received)
        except ConclaveError as error:
            self.search.observe(subject, received.headers if error.code == "NO_KEY" else None)
            raise
        self.search.observe(subject, message.headers)
        if not self.seen.admit(message.headers):
            raise ConclaveError("TIMEOUT", f"only a deposed leader has answered on {subject}")
        reply: Json = json.loads(message.data)
        if isinstance(reply.get("code"), str) and "message" in reply:
            raise _Lasting(reply["code"], reply["message"]) if reply.get("isLasting") else refusal_in(reply, self.fleet)
        return reply


class _Lasting(ConclaveError):
    """Its code is retryable, but a retry within the time of one call cannot succeed."""


async def retried(attempt: Callable[[], Awaitable[Json]], timeout: float | None) -> Json:
    """Repeats a request while its error is retryable. Without a `timeout`, that goes on indefinitely."""
    clock = asyncio.get_running_loop().time
    deadline = None if timeout is None else clock() + timeout
    while True:
        try:
            return await attempt()
        except ConclaveError as error:
            is_late = deadline is not None and (clock() >= deadline or isinstance(error, _Lasting))
            if error.code not in RETRYABLE or is_late:
                raise
        await asyncio.sleep(RETRY_PAUSE)


def is_upload_gone(error: ConclaveError) -> bool:
    """A new leader does not have the uploads of the previous one."""
    return error.code == "NOT_FOUND" and field_of(error) == "upload"


async def upload(transfer: Transfer, text: bytes) -> str:
    """Returns the id by which a request names the value."""
    head = {"upload": random_id(), "bytes": len(text)}
    part: Json = {}
    while True:
        try:
            reply = await transfer(head | part)
        except ConclaveError as error:
            if not (part and is_upload_gone(error)):
                raise
            part = {}
            continue
        offset = reply["received"]
        if offset >= len(text):
            return str(head["upload"])
        part = {"offset": offset, "data": base64.b64encode(text[offset : offset + reply["partBytes"]]).decode()}


async def download(transfer: Transfer, task: str, field: str, large: Json) -> Any:
    text = bytearray()
    while len(text) < large["bytes"]:
        reply = await transfer({"task": task, "field": field, "hash": large["hash"], "offset": len(text)})
        if not reply["data"]:
            break
        text += base64.b64decode(reply["data"])
    if base64.urlsafe_b64encode(hashlib.sha256(text).digest()).rstrip(b"=").decode() != large["hash"]:
        raise ConclaveError("INTERNAL", f"the {field} of {task} does not match its hash")
    return from_text(bytes(text))


async def with_upload(transfer: Transfer, holder: Json, field: str, bytes_max: int = INLINE_BYTES_MAX) -> Json:
    """A copy of `holder` in which this field, if it is large, is replaced by its upload."""
    text, data = text_of(holder.get(field)), json_of(holder.get(field))
    if len(text) <= bytes_max:
        return holder
    copy = holder | {field: None, f"{field}Upload": await upload(transfer, text)}
    if field == "payload":
        del copy[field]
    if isinstance(holder[field], Marked):
        # The leader does not look into an upload, and must still refuse marks that its fleet cannot store.
        copy[FIELD] = ""
    if field == "message" and isinstance(data, dict) and isinstance(data.get("type"), str):
        copy["messageType"] = data["type"]
    return copy


async def with_message_uploads(transfer: Transfer, send: Json) -> Json:
    send = await with_upload(transfer, send, "message")
    return send | {"orStart": await with_upload(transfer, send["orStart"], "payload")} if "orStart" in send else send
