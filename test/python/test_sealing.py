"""Keys, frames, and what a connection sends and accepts. `test_sealed_fleets.py` has whole fleets."""

import asyncio
import contextlib
import hashlib
import io
import json
import os
import subprocess
import sys

import nats
import pytest
from support import PATIENCE, ROOT, subscribed

import conclave
from conclave._connection import Connection, settings_of
from conclave._keyring import Keyring
from conclave._sealing import Content, Sealing
from conclave._xaes import Xaes

VECTORS = json.loads((ROOT / "test/sealing/vectors.json").read_text())
FIRST, SECOND = (each["text"] for each in VECTORS["keys"])
FIRST_ID, SECOND_ID = (each["id"] for each in VECTORS["keys"])
LIST, FILE = "CONCLAVE_ENCRYPTION_KEYS", "CONCLAVE_ENCRYPTION_KEYS_FILE"
SUBJECT = "conclave.shop.api.submit"


def sealing_with(*keys, fleet="shop"):
    return Sealing(fleet, Keyring(keys, "keys"))


@pytest.mark.parametrize("case", VECTORS["xaes"]["cases"], ids=lambda case: case["key"][:2])
def test_the_cipher_gives_the_published_ciphertext(case):
    cipher, sealed = Xaes(bytes.fromhex(case["key"])), bytes.fromhex(case["sealed"])
    nonce, plaintext, associated = (case[each].encode() for each in ("nonce", "plaintext", "associated"))
    assert (cipher.encrypt(nonce, plaintext, associated), cipher.decrypt(nonce, sealed, associated)) == (
        sealed,
        plaintext,
    )


def test_the_cipher_gives_the_published_hash_of_accumulated_cases():
    expected = VECTORS["xaes"]["accumulated"]
    take, digest = io.BytesIO(hashlib.shake_128().digest(568 * expected["iterations"])).read, hashlib.shake_128()
    for _ in range(expected["iterations"]):
        digest.update(Xaes(take(32)).encrypt(take(24), take(take(1)[0]), take(take(1)[0])))
    assert digest.hexdigest(32) == expected["hash"]


@pytest.mark.parametrize("case", VECTORS["messages"], ids=lambda case: case["subject"])
def test_a_message_and_its_reply_are_those_of_the_vectors(case, monkeypatch):
    subject, frame = case["subject"], bytes.fromhex(case["frame"])
    content = Content(case["body"].encode(), case["headers"])
    reply = Content(case["reply"]["body"].encode(), case["reply"]["headers"])
    own, other = (FIRST, SECOND) if case["keyId"] == FIRST_ID else (SECOND, FIRST)
    sender, receiver = sealing_with(own), sealing_with(other, own)
    opened, received = receiver.open(subject, Content(frame, {"Forged": "header"}))
    assert opened == content
    with monkeypatch.context() as patches:
        nonces = iter([case["nonce"], case["reply"]["nonce"]])
        patches.setattr(os, "urandom", lambda _: bytes.fromhex(next(nonces)))
        sent, exchange = sender.seal(subject, content, 1000)
        answered = receiver.seal_reply(received, reply)
    # A worker sends no other message that stays JSON.
    if subject.split(".")[2:4] in (["agent", "heartbeat"], ["agent", "ballot"]):
        assert (json.loads(sent.data), sent.headers) == (case["json"], {"Content-Type": "application/json"})
        assert sender.seal(subject, content, len(sent.data) - 1)[0].data[:10] == frame[:10]
    else:
        assert sent == Content(frame)
    assert answered == Content(bytes.fromhex(case["reply"]["frame"]))
    assert sender.open_reply(exchange, answered) == reply
    with pytest.raises(conclave.ConclaveError, match="not sealed for its request"):
        sender.open_reply(sender.seal(subject, content, 1000)[1], answered)


def test_a_frame_opens_only_whole_and_where_it_was_sent():
    sealing = sealing_with(FIRST)
    frame = sealing.seal(SUBJECT, Content(b"secret"), 1000)[0].data
    assert sealing.open(SUBJECT, Content(frame))[0].data == b"secret"
    assert sealing.open(SUBJECT + "x", Content(frame)) is None
    for other in (sealing_with(FIRST, fleet="other"), sealing_with(SECOND, "unsealed"), Sealing("shop", None)):
        assert other.open(SUBJECT, Content(frame)) is None
    for at in range(len(frame)):
        assert sealing.open(SUBJECT, Content(frame[:at])) is None
        assert sealing.open(SUBJECT, Content(frame[:at] + bytes([frame[at] ^ 1]) + frame[at + 1 :])) is None


def test_the_keys_come_from_an_option_a_file_or_the_environment(tmp_path, monkeypatch):
    def ids(**options):
        settings = settings_of(None, options)
        assert "conclave_key" not in repr([settings, settings["keys"] and vars(settings["keys"])])
        return settings["keys"] and settings["keys"].ids

    (file := tmp_path / "keys").write_text(f"\ufeff{SECOND},unsealed\r\n{FIRST}\r\n")
    in_file = [SECOND_ID, "unsealed", FIRST_ID]
    assert (ids(), ids(encryption_keys=[FIRST]), ids(encryption_keys_file=file)) == (None, [FIRST_ID], in_file)
    monkeypatch.setenv(FILE, str(file))
    assert (ids(), ids(encryption_keys=None), ids(encryption_keys=FIRST)) == (in_file, in_file, [FIRST_ID])
    monkeypatch.delenv(FILE)
    monkeypatch.setenv(LIST, SECOND)
    assert (ids(), ids(encryption_keys_file=str(file))) == ([SECOND_ID], in_file)


@pytest.mark.parametrize(
    "given",
    [
        *({"encryption_keys": each} for each in [*VECTORS["invalidLists"], [], [None], [FIRST, ""], [FIRST] * 17]),
        {"encryption_keys": FIRST.encode()},
        {"encryption_keys": FIRST, "encryption_keys_file": "keys"},
        *({"encryption_keys_file": each} for each in ["", FIRST, "missing", os.devnull]),
        {LIST: ""},
        {FILE: ""},
    ],
    ids=lambda given: next(iter(given)),
)
def test_unusable_keys_are_refused_and_never_quoted(given, monkeypatch):
    for name in given.keys() & {LIST, FILE}:
        monkeypatch.setenv(name, given[name])
    with pytest.raises(conclave.ConclaveError) as refusal:
        settings_of(None, {name: value for name, value in given.items() if name.islower()})
    assert (refusal.value.code, refusal.value.fields[0]["field"]) == ("INVALID", list(given)[-1])
    assert FIRST[13:33] not in repr([refusal.value, refusal.value.__context__])


def test_only_keys_need_the_extra():
    script = f"""
import sys, conclave
from conclave._connection import Connection, settings_of
Connection(settings_of(None, {{}}))
assert "cryptography" not in sys.modules
sys.modules["cryptography"] = None
conclave.blocking.connect("nats://127.0.0.1:1", encryption_keys="{FIRST}")
"""
    variables = os.environ | {"PYTHONPATH": str(ROOT / "src/python")}
    ended = subprocess.run([sys.executable], input=script, env=variables, capture_output=True, text=True)
    assert ended.stderr.endswith("needs the package cryptography: install this package with its extra encryption\n")


@contextlib.asynccontextmanager
async def connected(cluster, *keys):
    """A connection with these keys, and a plain client that plays the rest of its fleet."""
    connection = Connection(settings_of(cluster.url, {"fleet": "shop", "encryption_keys": keys or None}))
    await connection.open(PATIENCE)
    async with await nats.connect(cluster.url) as peer:
        yield connection, peer
    await connection.close()


@pytest.mark.parametrize(
    ("reply", "code", "text"),
    [
        (sealing_with(SECOND, "unsealed").refusal, "NO_KEY", f"{FIRST_ID}, .* accepts only {SECOND_ID}, unsealed;"),
        (Content(b'{"ids":["FORGED"]}'), "NO_KEY", "accepts only unsealed;"),
        (Content(bytes.fromhex(VECTORS["messages"][0]["reply"]["frame"])), "TIMEOUT", "not sealed for its request"),
    ],
    ids=["refusal", "unsealed", "of another request"],
)
def test_a_client_with_keys_believes_no_other_reply_and_never_falls_back(cluster, reply, code, text):
    requests = []

    async def main():
        async with connected(cluster, FIRST, SECOND, "unsealed") as (connection, peer):

            async def answer(request):
                requests.append(request)
                await peer.publish(request.reply, reply.data, headers=dict(reply.headers) or None)

            await peer.subscribe(SUBJECT, cb=answer)
            await subscribed(peer)
            for _ in range(2):
                with pytest.raises(conclave.ConclaveError, match=text) as refusal:
                    await connection.request(SUBJECT, b"{}", {"Conclave-Value": "read"}, PATIENCE)
                assert refusal.value.code == code and code in conclave._connection.RETRYABLE

    asyncio.run(main())
    assert [(each.data[2:10].hex(), each.headers) for each in requests] == [(FIRST_ID, None)] * 2
    assert requests[0].data[10:34] != requests[1].data[10:34]


@pytest.mark.parametrize(
    ("keys", "accepted"),
    [((), ["unsealed"]), ((FIRST,), [FIRST]), (("unsealed", FIRST, SECOND), ["unsealed", FIRST, SECOND])],
    ids=["none", "one", "all"],
)
def test_a_receiver_answers_with_the_key_of_the_request_or_refuses(cluster, keys, accepted):
    subject, handled = "_conclave.shop.inbox.ada", []

    async def main():
        async with connected(cluster, *keys) as (connection, peer):

            async def handle(request):
                handled.append(request.data.decode())
                await connection.respond(request, b"done")

            await connection.subscribe(subject, handle, is_receiver=True)
            await subscribed(connection.nats)
            for key in ("unsealed", FIRST, SECOND):
                sent, exchange = (sender := sealing_with(key)).seal(subject, Content(key.encode()), 1000)
                reply = await peer.request(subject, sent.data, PATIENCE)
                if key in accepted:
                    assert sender.open_reply(exchange, Content(reply.data)).data == b"done"
                else:
                    assert json.loads(reply.data) == {"code": "NO_KEY", "keyIds": Keyring(accepted, "").ids}
                    assert reply.headers["Nats-Service-Error-Code"] == "503"

    asyncio.run(main())
    assert handled == accepted


@pytest.mark.parametrize("subject", [SUBJECT, "conclave.shop.agent.ballot.ada"])
def test_the_longest_request_fits_when_it_is_sealed(cluster, subject):
    async def main():
        async with connected(cluster, FIRST) as (connection, peer):
            received = await peer.subscribe(subject)
            await subscribed(peer)
            longest = b'{"reason":"%s"}' % (b"x" * (connection.bytes_max - 256 - 13))
            with pytest.raises(conclave.ConclaveError, match="exceeds the max_payload"):
                await connection.request(subject, longest + b" ")
            asking = asyncio.create_task(connection.request(subject, longest))
            message = await received.next_msg(PATIENCE)
            asking.cancel()
            assert sealing_with(FIRST).open(subject, Content(message.data))[0].data == longest

    asyncio.run(main())
