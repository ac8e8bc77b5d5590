"""Switches and the files of a login are read as the command reads them."""

import sys
import traceback
from unittest import mock

import pytest
from nats.aio.client import Client

import conclave
from conclave.__main__ import main
from conclave._connection import _nats_options, settings_of

SEED = "SU" + "A" * 56
CREDS = f"""-----BEGIN NATS USER JWT-----
a.b.c
------END NATS USER JWT------

-----BEGIN USER NKEY SEED-----
{SEED}
------END USER NKEY SEED------
"""


def options_with(path, field, content):
    path.write_bytes(content)
    return _nats_options(settings_of(None, {field: str(path)}))


@pytest.mark.parametrize(
    ("word", "expected"), [("True", True), ("1", True), ('"yes"\r', True), ("off", False), ("\r", False)]
)
def test_every_switch_takes_the_words_of_the_command(monkeypatch, word, expected):
    workers = []
    monkeypatch.setattr(conclave.Worker, "__init__", lambda *_, retired, **__: workers.append(retired))
    monkeypatch.setattr(conclave.Worker, "run", lambda _: None)
    monkeypatch.setattr(sys, "argv", ["conclave", "programs:app"])
    for name in ("NATS_TLS_FIRST", "ONLY_GIVEN_SERVERS", "AGENT_RETIRED"):
        monkeypatch.setenv(f"CONCLAVE_{name}", word)
    with mock.patch("conclave.__main__.logging"):
        main()
    settings = settings_of(None, {})
    assert [settings["tls_first"], settings["only_given_servers"], *workers] == [expected] * 3


def test_another_word_is_refused(monkeypatch):
    monkeypatch.setenv("CONCLAVE_NATS_TLS_FIRST", "maybe")
    with pytest.raises(conclave.ConclaveError, match="tls_first") as refusal:
        settings_of(None, {})
    assert refusal.value.code == "INVALID"


def test_a_login_file_may_have_a_byte_order_mark_spaces_and_crlf(tmp_path):
    creds = options_with(tmp_path / "a", "creds", CREDS.replace("\n", " \r\n").encode("utf-8-sig"))["user_credentials"]
    assert Client()._read_creds_user_jwt(creds) == b"a.b.c"
    assert Client()._read_creds_user_nkey(creds) == SEED.encode()
    assert options_with(tmp_path / "b", "nkey", f"{SEED}\r\n".encode("utf-8-sig"))["nkeys_seed_str"] == SEED


def test_rotated_credentials_apply_once_they_are_complete(tmp_path):
    creds = options_with(tmp_path / "a", "creds", CREDS.encode())["user_credentials"]
    for text, jwt in [(CREDS[:20], b"a.b.c"), (CREDS.replace("a.b.c", "d.e.f"), b"d.e.f")]:
        (tmp_path / "a").write_text(text)
        assert Client()._read_creds_user_jwt(creds) == jwt


@pytest.mark.parametrize("field", ["creds", "nkey", "tls_ca", "tls_cert"])
@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "latin-1"])
def test_another_encoding_is_refused(tmp_path, field, encoding):
    with pytest.raises(conclave.ConclaveError, match=r"login\.txt.*UTF-8") as refusal:
        options_with(tmp_path / "login.txt", field, f"é\n{CREDS}".encode(encoding))
    assert refusal.value.code == "INVALID"


@pytest.mark.parametrize("password", ["swordfish/", "[swordfish]", "swordfish,b", "swordfish\u2100"])
def test_no_traceback_shows_a_password(password):
    with pytest.raises(conclave.ConclaveError) as refusal:
        settings_of(f"nats://ada:{password}@host", {})
    assert "swordfish" not in "".join(traceback.format_exception(refusal.value))
