"""Finds a class by its stored path. Stored data never causes an import that the program has not declared."""

import contextlib
import pkgutil
import sys
import types
from typing import Any


def imported(path: str) -> Any:
    """What this process has under `module:name`, or None. A lazy import counts, and is resolved for this."""
    module, _, name = path.partition(":")
    tried: set[str] = set()
    # A package may declare further lazy imports when it is loaded.
    while module not in sys.modules and (pending := _lazy_imports_of(module, name) - tried):
        tried.add(nearest := min(pending, key=lambda each: (not f"{module}.".startswith(f"{each}."), len(each), each)))
        # It may be an optional dependency, whose failure belongs to the code that uses it.
        with contextlib.suppress(Exception):
            pkgutil.resolve_name(nearest)
    found: Any = sys.modules.get(module)
    for part in name.split("."):
        found = getattr(found, "__dict__", {}).get(part)
        if type(found) is types.LazyImportType:
            with contextlib.suppress(Exception):
                found = found.resolve()
    return found


def _lazy_imports_of(module: str, name: str) -> set[str]:
    """The unresolved imports that may lead to the class: those of its package, and of its name from any package."""
    package, outermost = module.partition(".")[0], name.partition(".")[0]
    declared = set(sys.lazy_modules)
    return {each for each in declared if each.partition(".")[0] == package or each.rpartition(".")[2] == outermost}
