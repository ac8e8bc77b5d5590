"""Addresses are read as in Node, and nothing waits on a dead connection."""

import asyncio
import contextlib
import json
import signal
import socket
import subprocess
from urllib.parse import quote, urlsplit

import pytest
from support import PATIENCE, ROOT, Cluster, eventually

import conclave
from conclave import _nats_client
from conclave._addresses import addresses_in
from conclave._connection import Connection, settings_of

IN_NODE = """
import { serverUrls } from './src/nats/connection/server-urls.ts';
console.log(JSON.stringify(process.argv.slice(1).map((text) => {
  try {
    const { servers, login } = serverUrls(text);
    const urls = servers.map((url) => (url.includes('://') ? url : `nats://${url}`));
    return urls.map((url) => [url, login.token ?? login.user ?? null, login.pass ?? null]);
  } catch (error) {
    return error.code;
  }
})));
"""


def test_addresses_are_read_as_in_node():
    passwords = ["p%40ss", "p@ss", "a/b?c#d", "a,b", "4222,b", "100%", "%41%", "%ff", "a:b", "%5Bx%5D", "12/b", "é", ""]
    logins = ["", "token@", *(f"ada:{each}@" for each in passwords)]
    hosts = ["one", "[::1]:4223", "one:4222, two,", "one,nats://two", "one:port", "one:70000"]
    texts = [scheme + login + host for scheme in ("", " TLS://", "http://") for login in logins for host in hosts]
    texts += ["", "one:4222,ada:secret@two", "token@one,token@two"]

    def read(text):
        try:
            return [[each.url, *(each.login or (None, None))] for each in addresses_in(text)]
        except conclave.ConclaveError as error:
            return error.code

    expected = json.loads(subprocess.check_output(["node", "--input-type=module", "-e", IN_NODE, *texts], cwd=ROOT))
    assert {each: read(each) for each in texts} == dict(zip(texts, expected, strict=True))


async def opened(url):
    connection = Connection(settings_of(url, {}))
    await connection.open(PATIENCE)
    return connection


def test_tls_never_falls_back_to_clear_text(cluster):
    with pytest.raises(conclave.ConclaveError, match="SecureConnWanted"):
        conclave.blocking.connect(cluster.url.replace("nats:", "tls:"), timeout=PATIENCE)


def test_a_login_in_the_url_outlasts_its_withdrawal(tmp_path):
    def config(password):
        return json.dumps({"authorization": {"user": "ada", "password": password}})

    async def check():
        connection = await opened(cluster.url.replace("//", f"//ada:{quote('p@ss/#1', safe='')}@"))
        for password, state in [("other", "is_reconnecting"), ("p@ss/#1", "is_connected")]:
            (tmp_path / "nats.conf").write_text(config(password))
            cluster._server.send_signal(signal.SIGHUP)
            await eventually(lambda state=state: getattr(connection.nats, state))
        await connection.close()

    with Cluster(tmp_path, config("p@ss/#1")) as cluster:
        asyncio.run(check())


@pytest.mark.parametrize("then", ["reconnects", "closes"])
def test_a_dead_link_with_unsent_data_holds_nobody(cluster, monkeypatch, then):
    monkeypatch.setattr(_nats_client, "_USUAL_UPLINK", (100_000, 0))
    monkeypatch.setattr(_nats_client, "_PONG_PATIENCE", 1 if then == "reconnects" else 2 * PATIENCE)
    writers = []

    async def copy(reader, writer):
        with contextlib.suppress(OSError):
            while data := await reader.read(65536):
                writer.write(data)

    async def relay(reader, writer):
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", urlsplit(cluster.url).port)
        writers.extend([writer, far_writer])
        await asyncio.gather(copy(reader, far_writer), copy(far_reader, writer))

    async def check():
        listener = socket.create_server(("127.0.0.1", 0))
        proxy = await asyncio.start_server(relay, sock=listener)
        connection = await opened(f"127.0.0.1:{listener.getsockname()[1]}")
        for each in writers:
            each.transport.pause_reading()
        # More than the buffers of the kernel and the queue of nats-py hold.
        sending = asyncio.gather(*(connection.publish("nobody", b"x" * 20_000) for _ in range(1500)))
        await asyncio.sleep(0)
        if then == "reconnects":
            await eventually(lambda: connection.nats.stats["reconnects"] > 0)
            await connection.nats.flush(PATIENCE)
            await sending
        await connection.close()
        await sending
        proxy.close()
        for each in writers:
            each.transport.abort()

    asyncio.run(asyncio.wait_for(check(), PATIENCE))
