"""Who has asked for a task."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class Submitter:
    """Who has submitted a task."""

    #: The name of a token, of a person who is signed in, or of a NATS user.
    name: str
    #: An HTTP server has authenticated the name. Otherwise it is only what the sender has claimed.
    is_verified: bool


def submitter_in(fields: Mapping[str, Any]) -> Submitter | None:
    submitter = fields.get("submitter")
    return None if submitter is None else Submitter(submitter["name"], submitter["isVerified"])
