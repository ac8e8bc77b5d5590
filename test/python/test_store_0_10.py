"""The work that a Python worker of release 0.10.0 left open continues, and runs no saved step again."""

import pytest
import store_0_10
from store_0_9 import ran, steps_of
from stores import continued_fleet, finish, skip_if_year_old, steps_made, unpacked
from support import result, until, until_status

CONTINUED = ["made", "opened"]


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return unpacked("dc0e3f78", tmp_path_factory.mktemp("store"))


@pytest.fixture(scope="module")
def fleet(store):
    ran.clear()
    with continued_fleet(store, store_0_10.app) as (_, fleet):
        yield fleet


def test_a_suspended_run_continues(fleet):
    assert finish(fleet.find("plain", "suspended")) == CONTINUED


def test_a_cancellation_runs_the_default_cleanup(fleet):
    run = fleet.find("plain", "to cancel")
    run.cancel()
    until_status(run, "cancelled")
    assert steps_of("to cancel") == ["release", "refund"]


@pytest.mark.parametrize("name", ["killed", "returning"])
def test_a_cleanup_in_an_except_exception_continues(fleet, name):
    run = fleet.find("lasting", name)
    skip_if_year_old(run)
    if name == "returning":
        run.send({"type": "return"})
    until_status(run, "cancelled")
    assert steps_of(name) == ["refund"]


def test_each_of_many_open_waits_wakes_its_run(fleet):
    run = fleet.find("parts", "parts")
    for n in range(store_0_10.PARTS - 1, 0, -1):
        run.send({"type": f"part-{n}", "era": "opened"})
        until(lambda n=n: f"after {n}" in steps_of("parts"))
    assert finish(fleet.find("plain", "booking of parts")) == CONTINUED
    assert result(run) == [["made", "made"], *[["opened", "opened"]] * (store_0_10.PARTS - 1), CONTINUED]


def test_a_step_between_default_tries_runs_again(fleet):
    assert result(fleet.find("fetch", "patient")) == CONTINUED


def test_a_caught_error_keeps_its_class_and_fields(fleet):
    assert finish(fleet.find("caught", "caught")) == ["declined when made", 402, "opened"]


def test_typed_values_are_read_past_a_refused_message(fleet):
    assert finish(fleet.find("form", "form")) == [True, True]


def test_a_successor_continues(fleet):
    assert finish(fleet.find("chain", "chain")) == 2
    assert steps_of("chain") == ["turn 2"]


def test_a_task_keeps_the_defaults_of_its_announced_type(fleet):
    run = fleet.find("resize", "later")
    assert [result(run), run.info()["priority"]] == ["opened", 9]


def test_only_open_steps_run_again_and_keep_their_keys(fleet, store):
    # A cleanup that is a year old has expired.
    cut_off = sorted({"patient b"} | {"killed refund"} & dict(ran).keys())
    made = steps_made(store)
    assert sorted(each for each in ran if each[0] in made) == [(step, made[step]) for step in cut_off]
