"""The search for a server through which a leader answers. A server without routes stands for one that is cut off."""

import asyncio
import json
import time
from types import SimpleNamespace
from unittest import mock

import nats.aio.client
import pytest
from support import PATIENCE, Cluster, result, serving

import conclave
from conclave._nats_client import NatsClient
from conclave._search import ServerSearch


@pytest.fixture
def lonely(tmp_path, monkeypatch):
    """The server that every connection prefers, also when it reconnects."""
    with Cluster(tmp_path) as server:
        monkeypatch.setattr(
            nats.aio.client, "shuffle", lambda pool: pool.sort(key=lambda each: each.uri.geturl() != server.url)
        )
        yield server


def test_the_search_yields_although_a_program_has_mocked_sleep():
    async def sleeps():
        search = ServerSearch()
        # The mock raises after these results, which ends a loop that never yields.
        with mock.patch("conclave._search.asyncio", wraps=asyncio, sleep=mock.AsyncMock(side_effect=[None] * 9)) as own:
            search.start(SimpleNamespace(is_closed=False), {})
            await asyncio.sleep(0)
            await search.close()
        return own.sleep.call_count

    assert asyncio.run(sleeps()) == 0


def test_a_client_and_a_worker_move_to_the_leader(cluster, lonely, app, caplog):
    @app.task("moved")
    def moved(ctx, payload):
        return payload

    servers = [lonely.url, cluster.url]
    with serving(app, servers), conclave.blocking.connect(servers, timeout=PATIENCE) as fleet:
        assert result(fleet.submit("moved", 7)) == 7
    assert len([each for each in caplog.records if each.module == "_search"]) >= 2


def test_an_idle_worker_moves_when_the_directives_stop(cluster, fleet, lonely, app):
    @app.task("idle")
    def idle(ctx, payload):
        return payload

    leader = lonely.agent("former")
    with serving(app, [lonely.url, cluster.url]):
        with conclave.blocking.connect(lonely.url, timeout=PATIENCE) as former:
            assert result(former.submit("idle", 1)) == 1
        leader.kill()
        assert result(fleet.submit("idle", 2)) == 2


@pytest.mark.parametrize("other", ["has no leader", "refuses the login", "is down"])
def test_a_client_stays_and_asks_quietly_with_a_backoff(lonely, tmp_path_factory, monkeypatch, caplog, other):
    dials, connect_once = asyncio.Queue(), NatsClient.connect_once

    async def recorded(client, *arguments):
        is_connected = await connect_once(client, *arguments)
        dials.put_nowait((client, is_connected))
        return is_connected

    async def check():
        login = "//ada:wrong@" if other == "refuses the login" else "//ada:secret@"
        fleet = await conclave.connect([lonely.url, far.url.replace("//", login)], timeout=PATIENCE)
        begun, call = time.monotonic(), asyncio.create_task(fleet.submit("nothing", None))
        made = [await asyncio.wait_for(dials.get(), PATIENCE) for _ in range(2)]
        assert time.monotonic() - begun > 3 + 1
        call.cancel()
        await fleet.close()
        assert [(each.is_closed, was_open) for each, was_open in made] == [(True, other == "has no leader")] * 2

    monkeypatch.setattr(NatsClient, "connect_once", recorded)
    config = json.dumps({"authorization": {"user": "ada", "password": "secret"}})
    with Cluster(tmp_path_factory.mktemp("far"), config) as far:
        if other == "is down":
            far.close()
        asyncio.run(check())
    assert caplog.messages == []
