"""The work that a Python worker of release 0.8.0 left open continues, with its votes, marks and daemon."""

import time

import pytest
import store_0_8
from stores import continued_fleet, unpacked
from support import result, until


@pytest.fixture(scope="module")
def fleet(tmp_path_factory):
    store = unpacked("923738d6", tmp_path_factory.mktemp("store"))
    with continued_fleet(store, store_0_8.app, capabilities=["dns"]) as (_, fleet):
        yield fleet


def test_a_refused_field_the_bytes_of_an_error_and_votes(fleet):
    run = fleet.find("incident", "incident")
    *stored, open_vote = result(run)
    assert stored == ["made", 5, b"\xffmade".hex(), "made", "dns"]
    # A vote lasts at most a year. Around that day, the open one may end either way.
    is_year_old = time.time() - run.info()["submittedAt"] / 1000 > 364 * 86_400
    assert open_vote in (["opened", None] if is_year_old else ["opened"])


def test_a_daemon_continues_with_a_higher_token(fleet):
    run = fleet.find("watch", "watch")
    token, earlier_token = until(lambda: run.saved("opened"))
    assert token > earlier_token > 0


def test_a_failed_task_is_listed_and_retried(fleet):
    [view] = fleet.tasks(store_0_8.fragile, status="failed")
    run = fleet.run(view["id"], store_0_8.fragile)
    run.retry()
    assert result(run) == "opened"
