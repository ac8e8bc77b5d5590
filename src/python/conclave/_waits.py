"""How a suspension tells the leader what its task waits for. It mirrors `src/domain/workflows/waits.ts`."""

import re
from collections.abc import Callable

from ._stored_errors import cut
from ._values import size_of
from ._wire import Changes, OpenWait

#: `formatFor.openWaits` in `src/domain/base/format-table.ts`.
OPEN_WAITS_FORMAT = 11
_SHOWN = 5
_LISTED_MAX = 100
_LIST_BYTES_MAX = 65_536
_AMBIGUOUS = re.compile(
    r"(;(?= +(?:waits|sleeps|is cancelled|then continues|and \d))"
    r"|for(?= +(?:a message|an answer|an outcome|a child|\d+ children))) "
)


def list_of(waits: list[OpenWait], is_needed: Callable[[int], bool]) -> Changes:
    """All waits if they are within the limits. Otherwise those that are shown, and as many of the needed as fit."""
    if len(waits) <= _LISTED_MAX and size_of(waits) <= _LIST_BYTES_MAX:
        return {"waits": waits}
    listed: list[OpenWait] = []
    bytes_left = _LIST_BYTES_MAX
    for index, wait in enumerate(waits):
        if index < _SHOWN or is_needed(index):
            if (bytes_left := bytes_left - size_of(wait)) < 0:
                break
            listed.append(wait)
    unlisted = len(waits) - len(listed)
    return {"waits": listed, "unlistedWaits": unlisted} if unlisted else {"waits": listed}


def note_in_place_of(waits: list[OpenWait]) -> Changes:
    """For ledger format 10, whose leader reads the names of waits back from a note."""
    more = [f"and {len(waits) - _SHOWN} more"] if len(waits) > _SHOWN else []
    return {"note": cut("; ".join([*map(phrase_of, waits[:_SHOWN]), *more]), 255)}


def phrase_of(wait: OpenWait) -> str:
    """Completes "the task …"."""
    name = _escaped(wait["name"])
    of_type = f" of type {_escaped(' or '.join(wait['types']))}" if "types" in wait else ""
    return {
        "sleep": f"sleeps at {name}",
        "retry": f"waits to try step {name} again",
        "vote": f"waits for the vote {name}",
        "message": f"waits at {name} for a message{of_type}",
        "answer": f"waits at {name} for an answer",
        "children": f"waits at {name} for a child{of_type}",
    }[wait["kind"]]


def _escaped(name: str) -> str:
    """A further space keeps a name from ending early."""
    return _AMBIGUOUS.sub(r"\g<0> ", name)
