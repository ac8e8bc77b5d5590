"""A plugin of pytest that writes the result of each file as JSON, in the form of `FileResult` in `verdict.ts`."""

import json
from pathlib import Path

files = {}
tests = {}


def file_of(node_id):
    name = node_id.partition("::")[0]
    return files.setdefault(name, {"file": name, "errors": [], "tests": []})


def message_of(report):
    crash = getattr(report.longrepr, "reprcrash", None)
    return crash.message if crash else report.longreprtext


def pytest_addoption(parser):
    parser.addoption("--results", help="the file for the results")


def pytest_collectreport(report):
    if report.failed:
        file_of(report.nodeid)["errors"].append(message_of(report))


def pytest_collection_finish(session):
    for item in session.items:
        tests[item.nodeid] = {"name": item.nodeid.partition("::")[2], "state": "pending", "errors": []}
        file_of(item.nodeid)["tests"].append(tests[item.nodeid])


def pytest_runtest_logreport(report):
    test = tests[report.nodeid]
    if report.failed:
        # A failed fixture counts against the file, so that no exception excuses it.
        owner = test if report.when == "call" else file_of(report.nodeid)
        owner["errors"].append(message_of(report))
    if report.when == "call" or not report.passed:
        test["state"] = report.outcome


def pytest_sessionfinish(session):
    Path(session.config.getoption("--results")).write_text(json.dumps(list(files.values())))
