"""The work that a Python worker of release 0.7.0 left open continues, with its marks, cleanups and step keys."""

import json
import time

import pytest
import store_0_7
from store_0_7 import Marked, marked, ran, shown
from stores import continued_fleet, steps_made, unpacked
from support import result, until, until_status

GO = {"type": "go"}
#: The last step of the failure hook.
TOLD = "fragile tell fragile 5 Declined declined when made"
#: The key that 0.7.0 gives the step of a task which starts after the store is opened. A restore relies on that.
LATE_KEY = "0DVWVM6FVY08VMTJHR2FVJYZ4P/pay"


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return unpacked("774067ed", tmp_path_factory.mktemp("store"))


@pytest.fixture(scope="module")
def fleet(store):
    with continued_fleet(store, store_0_7.app) as (_, fleet):
        yield fleet


def finish(run):
    run.send(GO)
    return result(run)


def test_marks_in_a_workflow(fleet):
    run = fleet.find("marks", "marks")
    answer = run.request(marked("asked"), idempotency_key="question", returns=Marked)
    assert shown(answer) == shown(marked("made"))
    values = [marked("sent"), marked("made"), marked("made", 300_000), *map(marked, ["made", "asked", "unread"])]
    assert finish(run) == [shown(each) for each in values]


def test_marks_in_a_result_and_a_schedule(fleet):
    assert shown(result(fleet.find(store_0_7.echo, "echo"))) == shown(marked("ended"))
    assert result(fleet.run_schedule("rare", store_0_7.ticked)) == ["rare", True, shown(marked("planned"))]


def test_order_of_completion_and_attributes_of_errors(fleet):
    assert finish(fleet.find("catcher", "catcher")) == [True, True, 402, "3"]


def finish_cleanup(run, name):
    run.send({"type": "refunded"})
    until_status(run, "cancelled")
    assert f"{name} release" in dict(ran)


def test_a_cleanup_begins(fleet):
    run = fleet.find("booking", "booking")
    run.cancel()
    until(lambda: "refunded" in json.dumps(run.info().get("waiting")))
    finish_cleanup(run, "booking")


def test_a_cleanup_continues(fleet):
    run = fleet.find("booking", "cleaning")
    if time.time() - run.info()["submittedAt"] / 1000 > 364 * 86_400:
        pytest.skip("a cleanup lasts at most a year, and the store is older")
    finish_cleanup(run, "cleaning")


def test_a_step_that_begins_at_most_once_and_a_checkpoint(fleet):
    assert result(fleet.find("wire", "wire")) == "wire was cut off"
    assert result(fleet.find("importer", "importer")) == ["opened", [7, "made"]]


def test_starts_sends_and_migrate(fleet):
    run = fleet.find("causes", "causes")
    assert run.saved("half", returns=str) == "early"
    finish(run)
    assert result(fleet.find("price", "price")) == 500
    assert fleet.actor("account", "ada").call("add", 0) == 2
    assert until(lambda: dict(ran).get("late pay")) == [LATE_KEY, "made"]


def test_only_open_steps_run_again_and_keep_their_keys_and_tenants(fleet, store):
    cut_off = ["early pay", TOLD]
    until(lambda: set(cut_off) <= dict(ran).keys())
    made = steps_made(store)
    assert sorted(each for each in ran if each[0] in made) == [(step, made[step]) for step in cut_off]
