"""The package as a whole."""

import ast
import graphlib
import pickle
import tomllib
from importlib.util import resolve_name
from pathlib import Path

import pytest

import conclave
from conclave._stored_errors import restored_error, stored_error

SOURCE = Path(conclave.__file__).parent.parent


def test_no_modules_import_each_other_even_for_types():
    paths = {".".join(each.relative_to(SOURCE).with_suffix("").parts): each for each in SOURCE.glob("conclave/**/*.py")}

    def imports_of(module):
        for node in ast.walk(ast.parse(paths[module].read_text())):
            if isinstance(node, ast.Import):
                yield from (each.name for each in node.names)
            elif isinstance(node, ast.ImportFrom):
                base = resolve_name("." * node.level + (node.module or ""), module.rpartition(".")[0])
                yield from (name if (name := f"{base}.{each.name}") in paths else base for each in node.names)

    graph = {module.removesuffix(".__init__"): set(imports_of(module)) for module in paths}
    assert {"conclave._idle", "conclave._history"} < graph["conclave._journal"]
    # This raises an error that lists the cycle.
    graphlib.TopologicalSorter(graph).prepare()


def test_the_version_and_the_readme_are_those_of_the_distribution():
    project = tomllib.loads((SOURCE / "pyproject.toml").read_text())["project"]
    assert conclave.__version__ == project["version"] and (SOURCE / project["readme"]).exists()


class Declined(conclave.DoNotRetry):
    def __init__(self, card, amount):
        super().__init__(card, amount)


@pytest.mark.parametrize(
    "error",
    [
        conclave.ConclaveError("INVALID", "wrong", [{"field": "name"}]),
        conclave.TaskFailed("failed", "ID", "failed"),
        conclave.ChildFailed("failed", "ID", "cancelled"),
        conclave.Unanswered("ID", "completed"),
        conclave.Interrupted("pay"),
        conclave.RetryLater(3),
        Declined("visa", 3),
        restored_error({"name": "TypeError", "message": "from TypeScript", "code": 7}),
        restored_error(stored_error(Declined("visa", 3)) | {"message": "a text of its own"}),
    ],
)
def test_errors_have_one_base_and_can_be_pickled(error):
    got = pickle.loads(pickle.dumps(error))
    assert (repr(got), str(got), vars(got)) == (repr(error), str(error), vars(error))
    assert isinstance(got, conclave.ConclaveException)
    assert isinstance(got, conclave.ConclaveError) == (type(error) is conclave.ConclaveError)


def test_a_pickled_failure_keeps_its_cause():
    class Local(Exception): ...

    failure = conclave.TaskFailed("failed", "ID", "failed")
    for cause, expected in [(KeyError("a"), "KeyError('a')"), (Local("a"), "RemoteError('a')")]:
        failure.__cause__ = cause
        assert repr(pickle.loads(pickle.dumps(failure)).__cause__) == expected
