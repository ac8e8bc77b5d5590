"""Which addresses a connection dials, in which order, and with which certificates."""

import asyncio
import contextlib
import json
import shutil
import socket
import subprocess
import sys
import time
from unittest import mock
from urllib.parse import urlsplit

import pytest
from nats.aio.client import Client
from support import PATIENCE, Cluster, eventually

import conclave
from conclave import _nats_client
from conclave.__main__ import main
from conclave._connection import Connection, settings_of


@pytest.fixture
def dead():
    """Addresses at which nothing listens."""
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.socket()) for _ in range(5)]
        for each in sockets:
            each.bind(("127.0.0.1", 0))
        yield [f"127.0.0.1:{each.getsockname()[1]}" for each in sockets]


@pytest.fixture
def dials(monkeypatch):
    made, connect = [], Client._connect_to_server

    async def recorded(client, server):
        made.append(server.uri.netloc)
        await connect(client, server)

    monkeypatch.setattr(Client, "_connect_to_server", recorded)
    return made


@contextlib.asynccontextmanager
async def opened(url, **options):
    connection = Connection(settings_of(url, options))
    await connection.open(PATIENCE)
    try:
        yield connection
    finally:
        await connection.close()


async def advertise(connection, *addresses):
    """What nats-py's parser does with an INFO message of the server."""
    await connection.nats._process_info({"connect_urls": list(addresses)})


def others(connection):
    return [each.uri.netloc for each in connection.nats.other_servers()]


def test_each_round_dials_the_listed_addresses_and_then_one_withdrawn(tmp_path, dead, dials):
    async def check():
        async with opened(server.url) as connection:
            for each in dead:
                await advertise(connection, each)
            assert others(connection) == dead[::-1]
            dials.clear()
            server.close()
            await eventually(lambda: len(dials) >= 6)

    with Cluster(tmp_path) as server:
        asyncio.run(check())
    listed = {urlsplit(server.url).netloc, dead[4]}
    assert [set(dials[:2]), dials[2], set(dials[3:5]), dials[5]] == [listed, dead[3], listed, dead[2]]


def test_a_withdrawn_address_is_forgotten_once_a_leader_is_heard_a_minute_later(cluster, dead, monkeypatch):
    async def check():
        async with opened(cluster.url) as connection:
            await advertise(connection, *dead[:3])
            await advertise(connection, dead[0])
            await advertise(connection, *dead[:2])
            # A greeting before TLS has no list.
            await advertise(connection)
            connection.nats.forget_withdrawn(time.monotonic() + 1)
            assert set(others(connection)) == set(dead[:3])
            monkeypatch.setattr(_nats_client, "_WITHDRAWN_KEPT", 0)
            # Time alone is not enough, because a server that is cut off withdraws its peers.
            connection.nats.forget_withdrawn(connection.search._leader_heard_at)
            assert set(others(connection)) == set(dead[:3])
            await connection.request("conclave.default.api.status", b"{}", timeout=PATIENCE)
            await eventually(lambda: set(others(connection)) == set(dead[:2]))

    asyncio.run(check())


def test_an_idle_worker_forgets_too(cluster, app, serve, dead, monkeypatch):
    @app.task("never")
    def never(ctx, payload):
        return payload

    async def check():
        await eventually(lambda: connections)
        connection, loop = connections[0]
        # Only directives arrive from now on.
        connection.search.observe = lambda *_: None
        for each in dead[:2]:
            await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(advertise(connection, each), loop))
        await eventually(lambda: others(connection) == [dead[1]])

    async def recorded(connection, timeout):
        await open_connection(connection, timeout)
        connections.append((connection, asyncio.get_running_loop()))

    connections, open_connection = [], Connection.open
    monkeypatch.setattr(Connection, "open", recorded)
    monkeypatch.setattr(_nats_client, "_WITHDRAWN_KEPT", 0)
    serve()
    asyncio.run(check())


def test_the_withdrawn_addresses_are_bounded_without_a_leader(tmp_path, dead, monkeypatch):
    async def check():
        async with opened(server.url) as connection:
            for each in dead:
                await advertise(connection, each)
            await eventually(lambda: others(connection) == [dead[4], dead[3], dead[2]])

    monkeypatch.setattr(_nats_client, "_WITHDRAWN_MAX", 2)
    with Cluster(tmp_path) as server:
        asyncio.run(check())


@pytest.mark.parametrize("way", ["option", "variable"])
def test_only_given_servers_are_dialled_and_searched(tmp_path, dead, dials, monkeypatch, way):
    async def check():
        async with opened(server.url, **({"only_given_servers": True} if way == "option" else {})) as connection:
            await advertise(connection, *dead)
            assert others(connection) == []
            server.close()
            await eventually(lambda: len(dials) >= 3)

    monkeypatch.setenv("CONCLAVE_ONLY_GIVEN_SERVERS", "off" if way == "option" else "On")
    with Cluster(tmp_path) as server:
        asyncio.run(check())
    assert set(dials) == {urlsplit(server.url).netloc}


def test_reconnecting_ends_if_it_is_cancelled_just_as_a_dial_fails(tmp_path, monkeypatch):
    async def check():
        async def refuse(**_):
            refusals.append(reconnecting := connection.nats._reconnection_task)
            if len(refusals) == 1:
                asyncio.get_running_loop().call_soon(reconnecting.cancel)
            raise ConnectionRefusedError

        async with opened(server.url) as connection:
            monkeypatch.setattr(asyncio, "open_connection", refuse)
            server.close()
            await eventually(lambda: len(refusals) > 1 or (refusals and refusals[0].done()))

    refusals = []
    with Cluster(tmp_path) as server:
        asyncio.run(check())
    assert len(refusals) == 1


@pytest.mark.parametrize("flags", [[], ["--only-given-servers"]])
def test_the_worker_has_a_flag_for_it(monkeypatch, flags):
    workers = []
    monkeypatch.setattr(conclave.Worker, "run", lambda worker: workers.append(worker))
    monkeypatch.setattr(sys, "argv", ["conclave", "programs:app", *flags])
    with mock.patch("conclave.__main__.logging"):
        main()
    assert workers[0]._options.settings["only_given_servers"] is bool(flags)


def test_only_given_servers_is_true_or_false(cluster):
    with pytest.raises(conclave.ConclaveError, match="only_given_servers must be true or false") as refusal:
        conclave.blocking.connect(cluster.url, only_given_servers="west")
    assert refusal.value.code == "INVALID"


def make_certificate(folder):
    """It signs itself, and serves both sides."""
    folder.mkdir(exist_ok=True)
    subject = ["-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1", "-nodes"]
    request = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", *subject]
    subprocess.run([*request, "-keyout", "key.pem", "-out", "cert.pem"], cwd=folder, check=True, capture_output=True)


@pytest.mark.parametrize("change", ["rotated", "an empty key", "another key", "no key"])
def test_certificate_files_are_read_for_each_dial(tmp_path, change):
    served, own = tmp_path / "served", tmp_path / "own"
    make_certificate(served)
    shutil.copytree(served, own)

    async def check():
        files = {"tls_ca": own / "cert.pem", "tls_cert": own / "cert.pem", "tls_key": own / "key.pem"}
        async with opened(server.url, **{name: str(path) for name, path in files.items()}) as connection:
            if change == "rotated":
                make_certificate(served)
                shutil.copytree(served, own, dirs_exist_ok=True)
            elif change == "another key":
                make_certificate(tmp_path / "other")
                shutil.copy(tmp_path / "other/key.pem", own)
            elif change == "an empty key":
                (own / "key.pem").write_text("")
            else:
                (own / "key.pem").unlink()
            await asyncio.to_thread(server.restart_server)
            await eventually(lambda: connection.nats.stats["reconnects"] > 0 and connection.nats.is_connected)

    cert, key = str(served / "cert.pem"), str(served / "key.pem")
    tls = {"cert_file": cert, "key_file": key, "ca_file": cert, "verify": True}
    with Cluster(tmp_path, json.dumps({"tls": tls}), "tls") as server:
        asyncio.run(check())
