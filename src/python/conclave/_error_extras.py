"""Chooses the attributes with bytes or mappings that fit into the space which an error's other marks have left."""

import json
from dataclasses import dataclass
from typing import Any

from ._error_attributes import Trimming, tagged

#: The lengths to which bytes may be cut.
_CUTS = (8192, 4096, 2048, 1024, 512, 256, 128, 64)


@dataclass(eq=False)
class Extra:
    #: The field `$python` of the stored error that has this attribute.
    holder: dict[str, Any]
    name: str
    value: object
    #: Its tagged form, once it has got space.
    stored: Any = None
    is_whole: bool = False

    def tag(self, capacity: int, bytes_max: int) -> int:
        """Returns how many characters it then takes, which exceed `capacity` if it cannot be stored."""
        trimming = Trimming(bytes_max)
        try:
            self.stored = tagged(self.value, capacity, trimming=trimming)
            self.is_whole = not trimming.has_trimmed
            return len(json.dumps({"extended": {self.name: self.stored}}))
        except Exception:
            # A mapping runs code of the application.
            return capacity + 1


def fitting(extras: list[Extra], capacity: int) -> list[Extra]:
    """Keeps as many as possible, and then cuts all alike, so that a long `stdout` does not displace `stderr`."""
    sizes = {each: each.tag(capacity, _CUTS[-1]) for each in extras}
    left = capacity
    chosen = [each for each in sorted(extras, key=sizes.__getitem__) if (left := left - sizes[each]) >= 0]
    for bytes_max in _CUTS:
        if sum(each.tag(capacity, bytes_max) for each in chosen) <= capacity:
            return chosen
    return []
