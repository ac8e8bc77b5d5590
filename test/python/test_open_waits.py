"""What a suspension tells the leader of its waits."""

import asyncio

import pytest
from support import until_status

from conclave._waits import list_of, note_in_place_of


@pytest.mark.parametrize("count", [9, 150])
def test_a_filter_finds_a_run_at_each_of_its_waits(app, serve, fleet, count):
    type, names = f"parts-{count}", [*(f"part {n}" for n in range(count)), "x; sleeps at ghost"]

    @app.workflow(type)
    async def parts(ctx):
        await asyncio.gather(*(ctx.receive(name, type=name) for name in names))

    serve()
    run = fleet.submit(type)
    until_status(run, "suspended")
    found = [[each["id"] for each in fleet.tasks(type, step=step)] for step in (*names[-2:], "ghost")]
    assert found == [[run.id], [run.id], []]
    note = run.info()["waiting"]["note"]
    assert note.startswith("waits at part 0 for a message of type part 0; ")
    assert note.endswith(f"; and {count - 4} more")


def test_a_long_list_has_the_first_five_waits_and_the_needed_ones():
    waits = [{"kind": "sleep", "name": str(n)} for n in range(101)]
    assert list_of(waits[:100], lambda _: False) == {"waits": waits[:100]}
    assert list_of(waits, lambda n: n == 100) == {"waits": [*waits[:5], waits[100]], "unlistedWaits": 95}


def test_format_10_gets_a_note_that_its_leader_can_read():
    waits = [{"kind": "message", "name": "a; sleeps", "types": ["x", "y"]}, {"kind": "retry", "name": "pay"}]
    note = "waits at a;  sleeps for a message of type x or y; waits to try step pay again"
    assert note_in_place_of(waits) == {"note": note}
