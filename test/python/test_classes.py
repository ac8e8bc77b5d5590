"""The class of an error decides how often work is tried. The errors are those of real clients, from local servers."""

import asyncio
import contextlib
import socket
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import httpx
import psycopg
import pytest
import requests
from support import PATIENCE, result, until, until_status

import conclave
from conclave import _tries
from conclave._classify import classify, worse_of
from conclave.testing import FakeContext


class Declined(Exception):
    pass


class HttpError(Exception):
    def __init__(self, status_code):
        self.status_code = status_code


def caused_by(cause, error=None):
    error = error or RuntimeError("wrapped")
    error.__cause__ = cause
    return error


def during(context):
    error = RuntimeError("a bug")
    error.__context__ = context
    return error


def group(*errors):
    return ExceptionGroup("several", errors)


def class_of(request, *arguments, **options):
    with pytest.raises(Exception) as raised:
        request(*arguments, **options)
    return classify(raised.value)


class Service(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/silent":
            self.rfile.read()
        elif self.path != "/closed":
            self.send_error(int(self.path[1:]))

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def url():
    with ThreadingHTTPServer(("127.0.0.1", 0), Service) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture
def closed_port():
    with socket.socket() as unheard:
        unheard.bind(("127.0.0.1", 0))
        yield unheard.getsockname()[1]


@pytest.fixture(params=["httpx", "async httpx", "requests"])
def get(request):
    async def get_async(url, timeout):
        async with httpx.AsyncClient(trust_env=False) as client:
            return await client.get(url, timeout=timeout)

    def get(url, timeout=PATIENCE):
        if request.param == "async httpx":
            return asyncio.run(get_async(url, timeout)).raise_for_status()
        with httpx.Client(trust_env=False) if request.param == "httpx" else requests.Session() as client:
            if request.param == "requests":
                client.trust_env = False
            return client.get(url, timeout=timeout).raise_for_status()

    return get


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        (400, "invalidRequest"),
        (402, "invalidRequest"),
        (404, "other"),
        (429, "notReached"),
        (503, "unavailable"),
        (504, "outcomeUnknown"),
        ("closed", "outcomeUnknown"),
    ],
)
def test_a_reply(get, url, path, expected):
    assert class_of(get, f"{url}/{path}") == expected


def test_a_refused_connection_and_a_timeout(get, url, closed_port):
    assert class_of(get, f"http://127.0.0.1:{closed_port}") == "notReached"
    # The time limit applies to connecting too.
    until(lambda: class_of(get, f"{url}/silent", timeout=0.2) == "outcomeUnknown")


def test_a_timeout_while_connecting(get):
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, contextlib.ExitStack() as queued:
        with contextlib.suppress(TimeoutError):
            while True:
                queued.enter_context(socket.create_connection(full.getsockname(), timeout=0.2))
        assert class_of(get, f"http://127.0.0.1:{full.getsockname()[1]}", timeout=0.2) == "notReached"


def test_psycopg(closed_port):
    assert class_of(psycopg.connect, host="127.0.0.1", port=closed_port) == "notReached"
    script = Path(__file__).with_name("postgres.mjs")
    with subprocess.Popen(["node", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as server:
        if (line := server.stdout.readline().strip()).startswith("SKIPPED"):
            pytest.skip(line)
        with psycopg.connect(line, autocommit=True) as database:
            database.execute("create table t (id int primary key)")
            assert class_of(database.execute, "insert into t values (1), (1)") == "invalidRequest"
            assert class_of(database.execute, "select 1 / 0") == "invalidRequest"
            assert class_of(database.execute, "select * from missing") == "other"
            with socket.fromfd(database.fileno(), socket.AF_INET, socket.SOCK_STREAM) as connection:
                connection.shutdown(socket.SHUT_RDWR)
            assert class_of(database.execute, "select 1") == "outcomeUnknown"


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (OSError("503 timeout"), "other"),
        (socket.gaierror(), "notReached"),
        (caused_by(HttpError(402)), "invalidRequest"),
        (during(HttpError(402)), "other"),
        (group(HttpError(400), ConnectionRefusedError(), HttpError(503), TimeoutError()), "outcomeUnknown"),
        (group(HttpError(400), ValueError(), ConnectionRefusedError()), "notReached"),
        (group(HttpError(400), ValueError()), "other"),
    ],
)
def test_several_errors(error, expected):
    assert classify(error) == expected


def test_a_try_that_did_not_arrive_does_not_hide_an_earlier_one():
    assert worse_of("other", "notReached") == "other"


@pytest.mark.parametrize(
    ("errors", "options", "count"),
    [
        ([HttpError(402)], {}, 4),
        ([HttpError(402)], {"retries": 5}, 6),
        ([*[HttpError(400)] * 3, HttpError(503), HttpError(400)], {}, 8),
        ([caused_by(Declined())], {}, 1),
        ([caused_by(conclave.DoNotRetry())], {}, 1),
        ([group(Declined(), caused_by(Declined()))], {}, 1),
        ([group(Declined(), OSError()), during(Declined()), Declined()], {}, 3),
    ],
)
def test_the_tries_of_a_step(app, serve, fleet, monkeypatch, errors, options, count):
    monkeypatch.setattr(_tries, "_FIRST_PAUSE_MS", 0)
    calls = []

    async def charge():
        calls.append("try")
        raise errors[min(len(calls), len(errors)) - 1]

    @app.workflow(errors=[Declined])
    async def charging(ctx):
        await ctx.step("charge", charge, **options)

    serve()
    until_status(fleet.submit(charging), "failed")
    assert len(calls) == count
    calls.clear()
    with pytest.raises(type(errors[-1])):
        asyncio.run(FakeContext(charging).run())
    assert len(calls) == count


def test_a_try_keeps_its_causes(app, serve, fleet):
    async def charge():
        raise caused_by(ConnectionRefusedError("10.0.0.7"))

    @app.workflow()
    async def refused(ctx):
        await ctx.step("charge", charge, backoff=600)

    serve()
    until_status(run := fleet.submit(refused), "suspended")
    assert [each["id"] for each in fleet.tasks(type="refused", error="10.0.0.7")] == [run.id]
    run.cancel(force=True)


def test_a_submitted_task_outlasts_a_refused_connection(app, serve, fleet):
    @app.task()
    async def mailing(ctx):
        if ctx.attempt < 6:
            raise ConnectionRefusedError

    serve()
    result(fleet.submit(mailing))
    assert until_status(fleet.submit(mailing, max_retries=3), "failed")["attempt"] == 4
