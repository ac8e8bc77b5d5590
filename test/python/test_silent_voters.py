"""A voter that stays silent is called again when the leader repeats its request."""

import asyncio

import pytest

from conclave import _ballots


@pytest.mark.parametrize(("silence", "expected"), [(300, (1, [])), (0, (2, ["approve"]))])
def test_a_repeated_request_calls_a_voter_only_after_its_silence(monkeypatch, silence, expected):
    monkeypatch.setattr(_ballots, "_SILENCE", silence)
    calls, sent = [], []

    async def decide(request):
        calls.append(request)
        if len(calls) == 1:
            await asyncio.Event().wait()
        return {"proposal": request["id"], "decision": "approve"}

    async def send(ballot):
        sent.append(ballot["decision"])

    async def asked_twice():
        ballots = _ballots.Ballots(decide, send)
        first = asyncio.create_task(ballots.answer({"id": "p", "seat": "dns"}))
        while not calls:
            await asyncio.sleep(0)
        await ballots.answer({"id": "p", "seat": "dns"})
        ballots.close(["p"])
        await asyncio.wait([first])
        assert ballots.panels == []

    asyncio.run(asked_twice())
    assert (len(calls), sent) == expected
