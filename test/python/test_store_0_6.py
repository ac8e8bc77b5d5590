"""The workflows that a Python worker of release 0.6.0 left open continue, and repeat no saved step."""

import pytest
import store_0_6
from store_0_6 import LARGE, Declined, Go, Order, order_of, ran
from stores import continued_fleet, steps_made, unpacked
from support import result, shown, until

import conclave


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return unpacked("ddfabb39", tmp_path_factory.mktemp("store"))


@pytest.fixture(scope="module")
def fleet(store):
    with continued_fleet(store, store_0_6.app) as (cluster, fleet):
        cluster.command("retry", fleet.find("failed", "failed").id, "--fleet", "python")
        yield fleet


def finish(run):
    run.send(Go())
    return result(run)


def test_values_and_output(fleet):
    run = fleet.find(store_0_6.values, "values")
    orders, rest = finish(run)
    assert orders == [order_of("made")] * 4 + [order_of("sent")]
    assert rest == [["made", None], "made" + LARGE, ["made", "1970-01-01T00:00:00.000Z"]]
    assert shown(run.output()) == ["made", "end"]


def test_ids_times_defaults_and_races(fleet):
    replayed, first = finish(fleet.find("stable", "stable"))
    assert replayed == first
    assert finish(fleet.find("parallel", "parallel")) is True
    assert result(fleet.find("napper", "napper")) is True


def test_errors(fleet):
    assert finish(fleet.find("catcher", "catcher")) == [[[True, "declined when made", 402]] * 3, True, True]


def test_answers_and_open_requests(fleet):
    desk = fleet.named("desk", "desk")
    assert desk.request({"type": "answered"}, idempotency_key="answered", returns=Order) == order_of("made")
    with pytest.raises(Declined, match="made"):
        desk.request({"type": "refused"}, idempotency_key="refused", errors=[Declined])
    desk.send(Go())
    assert result(fleet.find("asker", "asker")) == [5, ["made", "opened"], "opened"]
    assert fleet.actor("account", "ada").state() == {"balance": 5}


def test_versions_and_changed_code(fleet):
    assert finish(fleet.find("priced", "priced")) == [1, 1, "made", "go"]
    assert finish(fleet.submit(conclave.TaskType("priced", version=2), name="new")) == [2, 2, "opened", "go"]
    assert result(fleet.find("changing", "diverged")) == ["made", "opened"]
    stubborn = fleet.find("changing", "stubborn")
    stubborn.send(Go())
    until(lambda: "diverged" in stubborn.info())
    assert [each for each in list(ran) if each.startswith(("diverged", "stubborn"))] == [
        "diverged audit",
        "diverged ship",
    ]


def test_only_open_steps_run_again_and_keep_their_keys(fleet, store):
    results = [result(fleet.find(name, name)) for name in ["killed", "failed", "trier"]]
    assert results == [["made", "opened"], ["made", "opened"], None]
    made = steps_made(store)
    again = {step: ran[step] for step in made if step in ran}
    assert again == {step: made[step] for step in ["killed bank", "failed bank", "trier flaky"]}
