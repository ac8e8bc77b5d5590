"""
The client of nats-py, changed to behave as Conclave's connections do in Node. Only this file uses its private parts.

- nats-py closes a dead connection gracefully, which waits for unsent data to leave. Here it is aborted.
- Its pings cannot tell a slow link from a dead one, and can block behind other writes.
- It closes for good at most errors of the server, such as a login that a reload has withdrawn for a moment.
- It cannot be told to move to a certain server without forgetting the logins and TLS names of the others.
- It keeps every address that a cluster has ever advertised, and dials them in random order.
- It keeps the certificates with which it first connected.
"""

import asyncio
import contextlib
import dataclasses
import math
import os
import re
import ssl
import time
from collections.abc import Mapping, Sequence
from typing import Any

import nats.errors
from nats.aio.client import PING_PROTO, Client, Srv
from nats.aio.transport import TcpTransport

from ._addresses import ServerAddress
from ._certificates import CertificateFiles

# Times are in seconds. A pong is awaited in ticks, so that a pause of this process does not count against the link.
_TICK = 0.5
_PING_PAUSE = 1
_PONG_PATIENCE = 3
_CLOSE_PATIENCE = 1
#: If this much arrives in a tick, a transfer may be delaying the pong.
_TRANSFER_BYTES = 1024
#: The assumed bytes a second, and the longest time that a transfer gets.
_USUAL_UPLINK = (100_000, 10)
_SLOW_UPLINK = (8_000, 120)
_LARGE_BYTES = 8192
#: A server that is cut off stops advertising its peers just when they are needed. So an address is forgotten only once
#: a leader has been heard this long after its withdrawal, or if there are too many.
_WITHDRAWN_KEPT = 60
_WITHDRAWN_MAX = 100


class NatsClient(Client):
    def __init__(self, addresses: Sequence[ServerAddress], only_given: bool = False) -> None:
        super().__init__()
        self._logins = [each.login for each in addresses]
        self._uplink = _USUAL_UPLINK
        self._only_server: Srv | None = None
        self._is_pong_late = False
        self._only_given = only_given
        #: Since when each address of the pool has no longer been advertised, with the earliest first.
        self._withdrawn: dict[str, float] = {}
        self._destination: Srv | None = None
        self._is_pool_shuffled = False

    def _setup_server_pool(self, connect_url: list[str]) -> None:
        if self._only_server is not None:
            self._server_pool.append(self._only_server)
            self._auth_configured = self._only_server.url_credentials is not None
            return
        super()._setup_server_pool(connect_url)
        for server, login in zip(self._server_pool, self._logins, strict=True):
            server.url_credentials = login
        self._auth_configured = any(self._logins)

    @property
    def is_responsive(self) -> bool:
        """False during a slow transfer too, behind which replies may be queued."""
        return self.is_connected and not self._is_pong_late

    def other_servers(self) -> list[Srv]:
        """
        The listed servers, and then the withdrawn ones, latest first. Includes the current address if it is a name and
        the only one given, since it may be a load balancer's.
        """
        current = self.connected_url
        is_name = current is not None and not re.fullmatch(r"localhost|[\d.]+|.*:.*", current.hostname or "")
        others = [each for each in self._server_pool if each.uri != current or (is_name and len(self._logins) == 1)]
        return sorted(others, key=self._dial_rank)

    def _dial_rank(self, server: Srv) -> float:
        return -self._withdrawn.get(server.uri.netloc, math.inf)

    def _is_withdrawn(self, server: Srv) -> bool:
        return server.uri.netloc in self._withdrawn

    def forget_withdrawn(self, leader_heard_at: float) -> None:
        for address, since in list(self._withdrawn.items()):
            if leader_heard_at - since > _WITHDRAWN_KEPT or len(self._withdrawn) > _WITHDRAWN_MAX:
                del self._withdrawn[address]
                self._server_pool = [each for each in self._server_pool if each.uri.netloc != address]

    async def _process_info(self, info: dict[str, Any], initial_connection: bool = False) -> None:
        if self._only_given:
            info = info | {"connect_urls": None}
        await super()._process_info(info, initial_connection)
        # A message without a list withdraws nothing: nats-py removes the list from a greeting that precedes TLS.
        if listed := info.get("connect_urls"):
            for address in (each.uri.netloc for each in self._server_pool if each.discovered):
                if address in listed:
                    self._withdrawn.pop(address, None)
                else:
                    self._withdrawn.setdefault(address, time.monotonic())

    @property
    def ssl_context(self) -> ssl.SSLContext:
        """nats-py asks for it in each dial."""
        files = self.options.get("tls")
        return files.context() if isinstance(files, CertificateFiles) else super().ssl_context

    async def connect_once(self, server: Srv, options: Mapping[str, Any]) -> bool:
        """Dials a server of another client, without a retry or a log line. Returns whether that succeeded."""

        async def ignore(_: Exception) -> None:
            pass

        # nats-py dials a server until its `reconnects` exceed the maximum, and a maximum of 0 means no limit.
        self._only_server = dataclasses.replace(server, reconnects=1, last_attempt=None)
        with contextlib.suppress(nats.errors.Error, OSError, ValueError):
            await self.connect(allow_reconnect=False, max_reconnect_attempts=1, error_cb=ignore, **options)
        return self.is_connected

    async def move_to(self, server: Srv) -> None:
        """Reconnects. If this server does not answer, the others are dialled as usual."""
        self._destination = server
        await self.force_reconnect()

    @property
    def _tcp(self) -> asyncio.WriteTransport | None:
        """The transport below TLS."""
        writer = self._transport._bare_io_writer if isinstance(self._transport, TcpTransport) else None
        return None if writer is None else writer.transport

    def abort(self) -> None:
        """Closes the socket, and drops what is unsent. Requests are repeated, and the rest would come too late."""
        self._pending, self._pending_data_size = [], 0
        if self._tcp is not None and (not self._tcp.is_closing() or self._tcp.get_write_buffer_size() > 0):
            self._tcp.abort()

    def disown(self) -> None:
        """Closes a forked child's copy of the socket. Its number stays taken, since the socket object still has it."""
        self._status = Client.CLOSED
        if self._tcp is None or self._tcp.is_closing():
            return
        with contextlib.suppress(OSError), open(os.devnull) as nothing:  # The socket may be closed already.
            if (socket := self._tcp.get_extra_info("socket")) is not None:
                os.dup2(nothing.fileno(), socket.fileno(), inheritable=False)

    async def close(self) -> None:
        if not self.is_connected:
            self.abort()
        timer = asyncio.get_running_loop().call_later(_CLOSE_PATIENCE, self.abort)
        with contextlib.suppress(OSError):  # The last data could not be sent.
            await super().close()
        timer.cancel()
        await self._release_writers()

    async def _attempt_reconnect(self) -> None:
        self.abort()
        await self._release_writers()
        self._is_pool_shuffled = True
        await super()._attempt_reconnect()

    async def _select_next_server(self) -> None:
        """nats-py shuffles the pool when a connection is lost, and then dials its servers in rotation."""
        if self._is_pool_shuffled:
            self._server_pool.sort(key=lambda each: (each is not self._destination, self._dial_rank(each)))
            self._destination, self._is_pool_shuffled = None, False
        await super()._select_next_server()

    async def _connect_to_server(self, s: Srv) -> None:
        self.abort()
        if self._is_withdrawn(s):
            # A dead address costs a whole timeout, so all listed ones are dialled again before the next withdrawn one.
            self._server_pool.sort(key=self._is_withdrawn)
        await super()._connect_to_server(s)

    async def _release_writers(self) -> None:
        """With 2 MB unsent, each writer waits for a flush, and its request's timeout has not begun."""
        while self._flush_queue is not None and not self._flush_queue.empty():
            if not (flushed := self._flush_queue.get_nowait()).done():
                flushed.set_result(None)
            # A writer that found the queue full now takes the free place.
            await asyncio.sleep(0)

    async def _process_err(self, err_msg: str) -> None:
        """If the error is fatal, the server closes the connection, which leads to a new one."""
        self._err = nats.errors.Error("nats: " + err_msg.strip("'"))
        await self._error_cb(self._err)

    async def _ping_interval(self) -> None:
        transport, confirmed = self._transport, self.stats["out_bytes"]
        while True:
            await asyncio.sleep(_PING_PAUSE)
            written = self.stats["out_bytes"]
            if self._transport is not transport or self.is_closed or not await self._is_answered(written - confirmed):
                break
            confirmed = written
        if self._transport is transport and not self.is_closed:
            if written - confirmed >= _LARGE_BYTES:
                # It may still have been sending, and then the same transfer must not cut the next connection too.
                self._uplink = _SLOW_UPLINK
            await self._error_cb(error := nats.errors.StaleConnectionError())
            await self._process_op_err(error)

    async def _is_answered(self, bytes_ahead: int) -> bool:
        """Sends a ping. Gives up when the bytes ahead of it have had time to leave, and no transfer is arriving."""
        pong: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
        self._pongs.append(pong)
        self._pending.append(PING_PROTO)
        self._pending_data_size += len(PING_PROTO)
        if self._flush_queue is not None and self._flush_queue.empty():
            await self._flush_pending()
        rate, longest = self._uplink
        patience, waited = _PONG_PATIENCE + min(bytes_ahead / rate, longest), 0.0
        while waited < patience and not pong.done():
            received = self._received
            await asyncio.wait([pong], timeout=_TICK)
            self._is_pong_late = not pong.done()
            waited = 0 if self._received - received >= _TRANSFER_BYTES else waited + _TICK
        if pong.done() and waited <= _TICK and bytes_ahead >= _USUAL_UPLINK[0]:
            self._uplink = _USUAL_UPLINK
        return pong.done()

    @property
    def _received(self) -> int:
        return self.stats["in_bytes"] + len(self._ps.buf)
