"""The recipes of docs/guides/python-web.md, as printed, on a real PostgreSQL and through `kill -9`."""

import contextlib
import json
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
import urllib.request
from urllib.parse import urlsplit

import pytest
from support import COMMAND, HERE, PATIENCE, ROOT, result, until

pytestmark = pytest.mark.release

PACKAGES = [
    "django==6.1.4",
    "fastapi==0.171.0",
    "gunicorn==27.0.1",
    "psycopg[binary,pool]==3.3.11",
    "sqlalchemy[asyncio]==2.1.11",
    "uvicorn==0.59.1",
]
#: Each shipment blocks in its commit while the test holds the lock.
GATE = """
CREATE OR REPLACE FUNCTION gate() RETURNS trigger LANGUAGE plpgsql AS
    'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN NULL; END';
CREATE CONSTRAINT TRIGGER gate AFTER INSERT ON entries INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW.kind = 'shipped') EXECUTE FUNCTION gate()
"""


def samples(language):
    return re.findall(rf"```{language}\n(.*?)```", (ROOT / "docs/guides/python-web.md").read_text(), re.S)


@pytest.fixture(scope="module")
def postgres():
    with subprocess.Popen(["node", HERE / "postgres.mjs"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        yield server.stdout.readline().decode().strip()


@pytest.fixture
def database(postgres, monkeypatch, capsys):
    if postgres.startswith("SKIPPED"):
        with capsys.disabled():
            print(postgres)
        pytest.skip(postgres)
    folder = ROOT / ".cache/python-recipes"
    stamp = folder / "installed"
    if not stamp.exists() or stamp.read_text().split() != PACKAGES:
        subprocess.run([sys.executable, "-m", "pip", "install", "-qU", "--target", folder, *PACKAGES], check=True)
        stamp.write_text(" ".join(PACKAGES))
    monkeypatch.setattr(sys, "path", [*sys.path, str(folder)])
    url = urlsplit(postgres)
    for name, value in {"HOST": url.hostname, "PORT": url.port, "USER": url.username, "DATABASE": "postgres"}.items():
        monkeypatch.setenv(f"PG{name}", str(value))
    import psycopg

    with psycopg.connect(postgres, autocommit=True) as connection:
        connection.execute(f"DROP TABLE IF EXISTS entries; {samples('sql')[0]}; {GATE}")
        yield connection


@pytest.mark.parametrize(("index", "module"), [(0, "api"), (1, "shop")], ids=["fastapi", "django"])
def test_each_order_is_booked_once(cluster, fleet, database, tmp_path, index, module):
    (tmp_path / f"{module}.py").write_text(samples("python")[index])
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    variables = cluster.environment(
        UVICORN_PORT=str(port), GUNICORN_CMD_ARGS=f"--bind 127.0.0.1:{port}", HOME=str(tmp_path)
    )
    commands = [
        [sys.executable, "-m", *line.removeprefix("python -m").split()] for line in samples("sh")[index].splitlines()
    ]

    def ask(method, order):
        request = urllib.request.Request(f"http://127.0.0.1:{port}/orders/{order}", method=method)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE) as response:
            return json.load(response)

    def is_up(processes):
        assert all(each.poll() is None for each in processes)
        with contextlib.suppress(OSError):
            return ask("GET", "none")

    @contextlib.contextmanager
    def running_until_killed():
        processes = [cluster.start(each, cwd=tmp_path, env=variables, process_group=0) for each in commands]
        try:
            until(lambda: is_up(processes))
            yield processes
        finally:
            for each in processes:
                if each.poll() is None:
                    os.killpg(each.pid, signal.SIGKILL)
                each.wait()

    def count(rows):
        return database.execute(f"SELECT count(*) FROM {rows}").fetchone()[0]

    orders = [f"{module}-{number}" for number in range(30)]
    database.execute("SELECT pg_advisory_lock(1)")
    with running_until_killed():
        tasks = [ask("PUT", each)["task"] for each in orders]
        until(lambda: count("pg_locks WHERE locktype = 'advisory' AND NOT granted") == 4)
    # The four commits now succeed, although their process is dead and has not saved its steps.
    database.execute("SELECT pg_advisory_unlock(1)")
    until(lambda: count("entries WHERE kind = 'shipped'") == 4)
    with running_until_killed() as processes:
        assert ask("PUT", orders[0])["task"] == tasks[0]
        for each in tasks:
            result(fleet.run(each))
        assert [ask("GET", each)["entries"] for each in orders] == [["charged", "shipped"]] * len(orders)
        for each in processes:
            each.terminate()
            assert each.wait(PATIENCE) in (0, -signal.SIGTERM)


SHOP_TEST = """
import pytest, shop
from django.test import Client
from django.utils import timezone, translation

@pytest.mark.parametrize("language, zone", [("de", "Europe/Berlin"), ("ja", "Asia/Tokyo")])
def test_order(conclave_fleet, monkeypatch, language, zone):
    seen = []
    monkeypatch.setattr(shop, "book", lambda *_: seen.append(shop.active_locale()))
    conclave_fleet.serve(shop.app, threads=1)
    browser = Client(SERVER_NAME="127.0.0.1")
    with translation.override(language), timezone.override(zone):
        id = browser.put("/orders/1").json()["task"]
    assert browser.put("/orders/1").json()["task"] == id
    conclave_fleet.client.run(id).result(timeout=120)
    conclave_fleet.client.submit(shop.fulfil, "2").result(timeout=120)
    assert seen == [{"language": language, "zone": zone}] * 2 + [shop.active_locale()] * 2
"""


def test_each_test_of_django_reaches_its_own_fleet_with_its_locale(cluster, database, tmp_path):
    (tmp_path / "shop.py").write_text(samples("python")[1])
    (tmp_path / "test_shop.py").write_text(SHOP_TEST)
    options = ["-p", "conclave.pytest_plugin", "-o", f"conclave_command={shlex.join(COMMAND)}"]
    variables = cluster.environment(CONCLAVE_NATS_SERVER=str(cluster._command[0]))
    ended = subprocess.run(
        [sys.executable, "-m", "pytest", *options], cwd=tmp_path, env=variables, capture_output=True, text=True
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr
