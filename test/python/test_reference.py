"""The reference is complete and current, and its examples work. `make docs` writes its pages."""

import asyncio
import inspect
import re
from datetime import timedelta

import api
import python_reference
from support import PATIENCE, ROOT, Cluster, result, until_status

import conclave
from conclave.pytest_plugin import LocalFleet

PAGES = python_reference.pages()


def test_the_pages_match_the_sources():
    def words(text):
        """The formatter only wraps lines, and escapes characters."""
        return text.replace("\\", "").split()

    assert {ROOT / "docs/reference/python.md", *(ROOT / "docs/reference/python").iterdir()} == PAGES.keys()
    for path, text in PAGES.items():
        assert words(path.read_text()) == words(text), f"{path.name} is outdated: run make docs"


def test_each_export_has_a_section_and_the_blocking_client_has_each_method():
    headings = {found for text in PAGES.values() for found in re.findall(r"^#+ (.*)", text, re.M)}
    assert set(conclave.__all__) - headings == {"blocking"}
    for name in ("Fleet", "Run", "Recipient", "Actor"):
        methods = {each for each in vars(getattr(conclave, name)) if not each.startswith("_")}
        assert {f"{name}.{each}" for each in methods} <= headings
        assert methods <= vars(getattr(conclave.blocking, name)).keys()


def test_the_examples_work(tmp_path, monkeypatch):
    """In a fleet of its own, because a voter that has left delays later votes."""

    async def awaited(example):
        async with asyncio.timeout(PATIENCE), await conclave.connect() as client:
            await example(client)

    with Cluster(tmp_path) as cluster:
        cluster.agent("leader")
        monkeypatch.setenv("CONCLAVE_SERVERS", cluster.url)
        fleet = (local := LocalFleet(cluster.url, cluster)).client
        api.test_a_paid_order_is_reserved()
        api.test_a_greeting(local)
        paid = [fleet.submit(api.hold, api.Order(id=4)), fleet.submit(api.staged)]
        for run in paid:
            run.send(api.Paid(amount=1))
        assert [result(run) for run in paid] == [None, None] and paid[1].info()["index"] == {"stage": "paid"}
        for handler, payload, expected in [
            (api.remind, timedelta(0), None),
            (api.forward, api.Order(id=5), None),
            (api.pay, fleet.submit(api.till, 17).id, 3),
            (api.refund, 99, "refunded"),
            (api.top_up, "babbage", 5),
            (api.countdown, 1, "done"),
        ]:
            assert result(fleet.submit(handler, payload)) == expected
        assert result(fleet.find(api.fulfil, "order-5")) == "shelf 5"
        until_status(fleet.submit(api.fulfil, api.Order(id=6, site="east")), "suspended")
        assert result(fleet.submit(api.waive, "east")) == 1
        assert result(fleet.run(result(fleet.submit(api.sign_up, "Cas")))) == "Hello, Cas"
        for name, example in vars(api).items():
            if name.startswith("use_"):
                asyncio.run(awaited(example)) if inspect.iscoroutinefunction(example) else example()
        assert [name for name in api.app.handlers if not fleet.count_tasks(name, status="completed").total] == []
