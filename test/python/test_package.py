"""The package as a whole."""

import ast
import graphlib
from importlib.util import resolve_name
from pathlib import Path

import conclave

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
