"""An error keeps its class, and the attributes by which a handler decides."""

import asyncio
import collections
import contextlib
import dataclasses
import enum
import http.server
import json
import re
import smtplib
import subprocess
import sys
import threading
import traceback
import types
import urllib.request
from decimal import Decimal

import httpx2
import pytest
import requests
from pydantic import BaseModel, Field, TypeAdapter, ValidationError, field_validator
from pydantic_core import PydanticCustomError
from support import result, until_status

from conclave._stored_errors import reported_error, restored_error, stored_error
from conclave._values import encode
from conclave.testing import FakeContext


class Reason(enum.Flag):
    FUNDS = 1
    FRAUD = 2


@dataclasses.dataclass(frozen=True, slots=True)
class Declined(Exception):
    reason: Reason
    short: Decimal


class Coded(Exception):
    def __new__(cls, code):
        return super().__new__(cls, code)


class Form(BaseModel):
    price: Decimal = Field(gt=Decimal(1))
    sizes: list[int]
    name: str
    city: str
    password: int = 0

    @field_validator("name", "city")
    @classmethod
    def refuse(cls, value):
        raise ValueError("taken") if value == "Ada" else PydanticCustomError("far", "{km} km away", {"km": 9})


def again(error):
    return restored_error(json.loads(encode(stored_error(error))))


def raised(action):
    try:
        action()
    except Exception as error:
        return error
    raise AssertionError("nothing was raised")


def test_a_validation_error_keeps_its_errors():
    error = raised(lambda: Form(price=0, sizes=[1, "many"], name="Ada", city="Oslo"))
    got = again(error)
    assert (type(got), str(got), got.json()) == (ValidationError, str(error), error.json())


def test_a_validation_error_is_bounded_and_keeps_no_credentials_as_input(warned):
    got = again(raised(lambda: Form(password="sesame")))
    assert isinstance(got, ValidationError) and [each["input"] for each in got.errors()] == [None] * 5
    many = raised(lambda: TypeAdapter(list[int]).validate_python(["x"] * 1000))
    assert len(encode(stored_error(many))) < 32_768 and 100 < again(many).error_count() < 1000
    assert [each.split()[0] for each in warned()] == ["ValidationError.errors"]


def test_unusual_classes_are_kept_and_nothing_is_imported():
    error = Declined(Reason.FUNDS | Reason.FRAUD, Decimal("2.50"))
    assert again(error) == error and type(again(Coded(7))) is Coded
    text = encode(stored_error(error)).decode().replace(f"{__name__}:Reason", "this:Reason")
    assert restored_error(json.loads(text)).reason == 3 and "this" not in sys.modules


def test_a_record_without_marks_reads_as_it_did():
    stored = stored_error(raised(Form))
    del stored["$python"]["marks"]
    assert type(restored_error(stored)) is ValueError


class Busy(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response_only(429)
        for header in {"Retry-After": "7", "Set-Cookie": "private", "X-Api-Key": "private"}.items():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(b"private")


def with_requests(url, headers):
    with requests.Session() as session:
        session.trust_env = False
        session.get(url, headers=headers).raise_for_status()


def with_httpx(url, headers):
    httpx2.get(url, headers=headers, trust_env=False).raise_for_status()


def with_urllib(url, headers):
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(urllib.request.Request(url, headers=headers))


@pytest.mark.parametrize("get", [with_requests, with_httpx, with_urllib])
def test_a_response_keeps_its_status_and_headers_and_nothing_else(get):
    with http.server.HTTPServer(("127.0.0.1", 0), Busy) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        error = raised(lambda: get(f"http://127.0.0.1:{server.server_port}/path", {"X-Sent": "private"}))
    stored, got = stored_error(error), again(again(error))
    assert b"private" not in encode(stored) and "/path" not in stored["$python"]["marks"]
    assert isinstance(got, type(error))
    if get is with_urllib:
        assert (got.code, got.headers["retry-after"]) == (429, "7")
        return
    assert (got.response.status_code, got.response.headers["retry-AFTER"]) == (429, "7")
    assert bool(got.response) == bool(error.response)
    for name in ("json", "url", "request"):
        with pytest.raises(AttributeError, match=f"read {name} inside the step"):
            getattr(got.response, name)


@pytest.mark.parametrize("get", [with_requests, with_httpx, with_urllib])
@pytest.mark.parametrize("is_reached", [True, False])
def test_no_value_of_a_query_is_stored_or_reported(get, is_reached):
    query = "?address=Oslo&key=private"
    with http.server.HTTPServer(("127.0.0.1", 0), Busy, bind_and_activate=False) as server:
        server.server_bind()
        if is_reached:
            server.server_activate()
            threading.Thread(target=server.handle_request, daemon=True).start()
        error = raised(lambda: get(f"http://127.0.0.1:{server.server_port}/path{query}", {}))
    assert not re.search(b"Oslo|private", encode([stored_error(error), reported_error(error)]))
    assert str(again(error)) == str(error).replace(query, "?address=redacted&key=redacted")


def test_another_attribute_keeps_its_address():
    link = "https://pay.example/confirm?session=17"
    got = again(having(url=link, status=402, body={"message": link}))
    assert (got.url, got.body["message"]) == (link, link)


def refuse_with_response():
    raise requests.HTTPError(response=types.SimpleNamespace(status_code=409, headers={}, text="sold out"))


def test_the_body_of_a_response_is_empty_and_cannot_be_parsed(warned):
    response = again(again(raised(refuse_with_response))).response
    assert warned() == []
    assert [response.text, response.content, response.text, response.content] == ["", b"", "", b""]
    assert [each.split()[0] for each in warned()] == ["text", "content"]
    with pytest.raises(ValueError, match="read json inside the step"):
        response.json()


@pytest.mark.parametrize(("name", "part"), [("text", "sold out"), ("content", b"sold out")])
def test_a_search_in_the_body_of_a_response_finds_nothing_and_warns(warned, name, part):
    response = again(raised(refuse_with_response)).response
    assert part not in getattr(response, name)
    [warning] = warned()
    assert warning.startswith(name) and "a search finds nothing" in warning


def test_a_handler_can_pass_the_empty_body_on(app, serve, fleet):
    class Refund(BaseModel):
        reason: str

    def refund(reason) -> Refund:
        return Refund(reason=reason)

    @app.workflow()
    async def refunds(ctx):
        try:
            await ctx.step("ship", refuse_with_response, retries=0)
        except requests.HTTPError as error:
            text = error.response.text
            ctx.log(text)
            return [text, (await ctx.step("refund", refund, text)).reason, await ctx.step("note", lambda: text)]

    serve()
    assert result(fleet.submit(refunds, max_retries=0)) == ["", "", ""]


def test_a_handler_decides_alike_in_its_first_run_and_in_a_replay(app, serve, fleet):
    seen = []

    def decline():
        raise Declined(Reason.FUNDS, Decimal("2.50"))

    @app.workflow(errors=[ValidationError, Declined])
    async def deciding(ctx):
        try:
            await ctx.step("parse", Form)
        except ValidationError as error:
            seen.append(error.errors()[0]["loc"])
        try:
            await ctx.step("pay", decline)
        except Declined as error:
            seen.append((error.reason, error.short))
        await ctx.receive("go")

    serve()
    run = fleet.submit(deciding)
    until_status(run, "suspended")
    run.send("go")
    result(run)
    assert seen == [("price",), (Reason.FUNDS, Decimal("2.50"))] * 2


def having(**attributes):
    error = ValueError("failed")
    vars(error).update(attributes)
    return error


def test_bytes_and_mappings_are_kept(warned):
    refused = again(again(smtplib.SMTPRecipientsRefused({"a@example.test": (550, b"\xffunknown")})))
    assert refused.recipients == refused.args[0] == {"a@example.test": (550, b"\xffunknown")}
    limits, meta = types.MappingProxyType({1: Decimal(2)}), httpx2.Headers({"Retry-After": "7"})
    got = again(again(having(limits=limits, meta=meta, buffer=bytearray(b"a"))))
    assert (got.limits, got.meta["RETRY-after"], type(got.buffer)) == ({1: Decimal(2)}, "7", bytearray)
    assert warned() == []


def test_long_bytes_are_cut_between_characters_and_displace_nothing(warned):
    error = subprocess.CalledProcessError(1, "make", output="€".encode() * 100_000, stderr=b"broken")
    error.__cause__ = having(amounts=[Decimal(1)] * 700)
    got = again(error)
    assert (set(got.stdout.decode()), got.stderr, len(got.__cause__.amounts)) == ({"€"}, b"broken", 700)
    assert len(got.stdout) == 2046
    assert [each.split()[0] for each in warned()] == ["CalledProcessError.output"]


def test_json_bytes_are_kept_whole_or_not_at_all(warned):
    fitting, excessive = (json.dumps({"trace": "x" * length}).encode() for length in (9_000, 90_000))
    got = again(having(body=fitting, dump=excessive, log=b"[error] " * 10_000))
    assert (got.body, hasattr(got, "dump"), got.log[:8]) == (fitting, False, b"[error] ")
    assert len(warned()) == 2


def test_only_bytes_and_mappings_without_a_plain_form_are_filtered():
    sent = types.MappingProxyType({"user": {"id": 1, b"Password": "private"}, "api_key": "private"})
    got = again(having(sent=sent, raw=[(b"cookie", b"private"), (b"a", b"b")], secret=b"private", config=sent))
    assert vars(got) == {"sent": {"user": {"id": 1}}, "raw": [(b"a", b"b")]}
    got = again(having(plain=collections.OrderedDict({1: "a", "token": "b"}), typed={"token": Decimal(1)}))
    assert vars(got) == {"plain": {"1": "a", "token": "b"}, "typed": {"token": Decimal(1)}}


def test_plain_attributes_keep_no_credentials():
    request = {"method": "POST", "url": "https://ada:private@a.example/send?key=private", "data": "private"}
    details = {"apiKey": "private", "price": Decimal(1), "invalid_token": "kept"}
    error = having(request=request, auth=("ada", "private"), details=details, config={"retries": 3})
    assert b"private" not in encode(stored_error(error))
    assert vars(again(error)) == {
        "request": {"method": "POST", "url": "https://a.example/send"},
        "auth": ("[redacted]", "[redacted]"),
        "details": details | {"apiKey": "[redacted]"},
        "config": {"retries": 3},
    }


def test_an_address_in_a_message_keeps_no_credentials():
    error = ValueError("cannot reach 'postgres://ada:private@db.example/shop' or https://a.example?api_key=private now")
    assert b"private" not in encode(stored_error(error))
    assert str(again(error)) == str(error).replace("private", "redacted")


def test_a_group_keeps_the_members_that_fit(warned):
    inner = ExceptionGroup("inner", [having(body=bytes([number])) for number in range(15)])
    got = again(ExceptionGroup("outer", [*map(KeyError, range(12)), inner]))
    assert [each.body[0] for each in got.exceptions[12].exceptions] == list(range(15)) and warned() == []
    many = ExceptionGroup("many", list(map(KeyError, range(5000))))
    assert len(encode(stored_error(many))) < 20_000 and len(again(many).exceptions) > 50
    assert [each.split()[0] for each in warned()] == ["ExceptionGroup.exceptions"]


def test_bytes_never_make_an_error_too_long_for_a_parent():
    error = having(**{f"text{number}": "x" * 8000 for number in range(8)}, body=b"x" * 8000)
    assert len(encode(stored_error(error))) <= 65_536 and again(error).body


LAZY_MODULES = {
    "lazy_billing/__init__": "lazy from ._errors import Declined",
    "lazy_billing/_errors": "class Declined(Exception): ...",
    "lazy_facade": "from lazy_billing._errors import Declined",
}


@pytest.mark.parametrize(
    ("statement", "name"),
    [
        ("lazy from lazy_billing._errors import Declined as Refused", "Refused"),
        ("lazy from lazy_billing import Declined", "Declined"),
        ("lazy from lazy_facade import Declined", "Declined"),
        ("lazy import lazy_billing", "lazy_billing.Declined"),
        ("import lazy_billing", "lazy_billing.Declined"),
    ],
)
def test_a_lazily_imported_class_counts_as_imported(tmp_path, monkeypatch, statement, name):
    (tmp_path / "lazy_billing").mkdir()
    for path, source in LAZY_MODULES.items():
        (tmp_path / f"{path}.py").write_text(source)
    monkeypatch.syspath_prepend(tmp_path)
    stored = stored_error(type("Declined", (Exception,), {"__module__": "lazy_billing._errors"})())
    program = {}
    try:
        exec(f"{statement}\nlazy import this\ndef is_declined(error): return isinstance(error, {name})", program)
        assert program["is_declined"](restored_error(stored)) and "this" not in sys.modules
    finally:
        for module in [each for each in sys.modules if each.startswith("lazy_")]:
            del sys.modules[module]
        sys.lazy_modules.difference_update([each for each in sys.lazy_modules if each.startswith(("lazy_", "this"))])


class NeedsCustomer(Exception):
    def __init__(self):
        self.client_secret = "private"
        self.body = {"intents": [{"id": "pi_1", "client_secret": "private"}]}

    def __str__(self):
        return f"confirm {len(self.client_secret)} characters"


def needs_customer():
    raise NeedsCustomer


def swallowing(error):
    with contextlib.suppress(Exception):
        return "#" + error.client_secret


@pytest.mark.parametrize(
    "use",
    [
        lambda error: f"#{error.client_secret}",
        lambda error: json.dumps({"secret": error.body["intents"][0].get("client_secret")}),
        swallowing,
    ],
)
def test_a_step_that_uses_a_redacted_text_fails_its_task_past_any_except(app, serve, fleet, use):
    effects = []

    @app.workflow(errors=[NeedsCustomer])
    async def renew(ctx):
        try:
            await ctx.step("charge", needs_customer)
        except NeedsCustomer as error:
            try:
                await ctx.step("mail", lambda it: (link := use(it)) and effects.append(link), error)
            except Exception:
                await ctx.step("close", effects.append, "close")

    serve()
    message = until_status(fleet.submit(renew), "failed")["error"]["message"]
    assert ("client_secret" in message, "inside the step" in message, effects) == (True, True, [])
    with pytest.raises(BaseException, match="client_secret"):
        asyncio.run(FakeContext(renew).run(None))
    assert effects == []


def test_logging_an_error_is_safe_and_a_use_outside_steps_warns(app, warned):
    def log(error):
        return [str(error), json.dumps(error.body), f"{vars(error)}", *traceback.format_exception(error)][:2]

    @app.workflow(errors=[NeedsCustomer])
    async def renew(ctx):
        try:
            await ctx.step("charge", needs_customer)
        except NeedsCustomer as error:
            logged = await ctx.step("log", log, error)
            assert (vars(again(error)), warned()) == (
                {"client_secret": "[redacted]", "body": json.loads(logged[1])},
                [],
            )
            return [logged[0], f"#{error.client_secret}", error.client_secret]

    assert asyncio.run(FakeContext(renew).run(None)) == ["confirm 7 characters", "#[redacted]", "[redacted]"]
    assert warned()[0].startswith("NeedsCustomer.client_secret")
