"""The work that a Python worker of release 0.9.0 left open continues, and runs no saved step again."""

import asyncio

import pytest
import store_0_9
from store_0_9 import caught, ran, steps_of
from stores import continued_fleet, finish, skip_if_year_old, steps_made, unpacked
from support import ask_leader, result, until, until_status

import conclave

SUSPENDED, KILLED = ["made", "made", "opened"], ["made", "opened", "opened"]


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return unpacked("53f6dd4b", tmp_path_factory.mktemp("store"))


@pytest.fixture(scope="module")
def continued(store):
    ran.clear()
    with continued_fleet(store, store_0_9.app) as continued:
        yield continued


@pytest.fixture(scope="module")
def fleet(continued):
    return continued[1]


@pytest.mark.parametrize("type", ["bare", "guarded", "waived"])
def test_suspended_and_killed_runs(fleet, type):
    assert finish(fleet.find(type, f"{type} suspended")) == SUSPENDED
    assert finish(fleet.find(type, f"{type} killed")) == KILLED


def test_a_cleanup_begins(fleet):
    run = fleet.find("guarded", "to cancel")
    run.cancel()
    until_status(run, "cancelled")
    assert steps_of("to cancel") == ["release", "refund"]
    assert caught["to cancel"] is conclave.Cancelled


def test_a_cleanup_continues(fleet):
    run = fleet.find("guarded", "cleaning")
    skip_if_year_old(run)
    until_status(run, "cancelled")
    assert steps_of("cleaning") == ["refund"]
    # Otherwise an `except Exception` could take another path than the records show.
    assert caught["cleaning"] is asyncio.CancelledError


def test_typed_and_large_values_and_an_unread_message(fleet):
    assert finish(fleet.find("values", "values")) == [True, True, True, {"type": "unread", "era": "made"}]


def test_parallel_steps_and_children(fleet):
    assert result(fleet.find("parallel", "parallel")) == [["made", "made"], ["made", "opened"]]
    assert finish(fleet.find("bare", "child")) == SUSPENDED
    assert result(fleet.find("parent", "parent")) == ["made", SUSPENDED, "opened"]


def test_a_sleep_a_backoff_and_a_delay_end(fleet):
    assert result(fleet.find("sleeper", "sleeper")) == ["made", "opened"]
    assert result(fleet.find("tried", "tried")) == ["made", "opened"]
    assert result(fleet.find("job", "later")) == "opened"


def test_a_failed_run_is_retried_from_its_step(fleet):
    run = fleet.find("fragile", "fragile")
    run.retry()
    assert result(run) == ["made", "opened"]


def test_a_person_decides_an_open_vote(continued):
    cluster, fleet = continued
    run = fleet.find("asker", "asker")
    skip_if_year_old(run)
    [proposal] = ask_leader(fleet, "proposals")["proposals"]
    cluster.command("vote", proposal["id"], "approve", "--as", "alice", "--yes", "--fleet", "python")
    assert result(run) == ["made", "approved", "opened"]


def test_a_daemon_continues_with_a_higher_token(fleet):
    run = fleet.find("watch", "watch")
    token, earlier_token = until(lambda: run.saved("opened"))
    assert token > earlier_token > 0


def test_only_open_steps_run_again_and_keep_their_keys(fleet, store):
    cut_off = ["bare killed pack", "fragile b", "guarded killed pack", "parallel 1 b", "tried b", "waived killed pack"]
    # A cleanup that is a year old has expired.
    cut_off += {"cleaning refund"} & dict(ran).keys()
    made = steps_made(store)
    assert sorted(each for each in ran if each[0] in made) == [(step, made[step]) for step in sorted(cut_off)]


def test_runs_that_began_without_a_cleanup_get_one(tmp_path):
    earlier = ran[:]
    with continued_fleet(unpacked("53f6dd4b", tmp_path), store_0_9.app) as (_, fleet):
        until_status(fleet.find("bare", "bare killed"), "suspended")
        for type in ("bare", "waived"):
            run = fleet.find(type, f"{type} suspended")
            run.cancel()
            until_status(run, "cancelled")
    steps = [step for step, _ in ran[len(earlier) :] if " suspended " in step]
    ran[:] = earlier
    assert steps == ["bare suspended release", "bare suspended refund"]
