"""Finds what a cancelled run leaves undone: the last step that each branch was refused, unless a cleanup follows."""

from collections.abc import Iterator

from ._branches import Branch
from ._operations import Operation
from ._step import Step
from ._wire import Unfinished

#: `UNFINISHED_STEPS_MAX` in `src/domain/base/workflow-bounds.ts`.
STEPS_MAX = 100


class RefusedSteps:
    def __init__(self) -> None:
        #: By branch: the name, and whether it is more than the ordinary work that a cancellation is meant to stop.
        self._latest: dict[Branch, tuple[str, bool]] = {}
        #: The branches that have cleaned up, also for those that they had created.
        self._cleaned_up: set[Branch] = set()
        self._has_acted = False

    def note_outcome(self, operation: Operation) -> None:
        self._has_acted |= operation.has_effect

    def refused(self, operation: Operation, branch: Branch, *, follows_error: bool) -> None:
        has_failed = isinstance(operation, Step) and operation.has_failed_tries
        self._has_acted |= isinstance(operation, Step) and operation.may_have_acted
        self._latest[branch] = operation.name, follows_error or has_failed
        self._cleaned_up.discard(branch)

    def cleaned_up(self, branch: Branch) -> None:
        """Call when a cleanup begins an effect. A branch that a cleanup has created acts for its creator."""
        self._cleaned_up.add(next((each for each in lineage(branch) if each.is_ordinary), branch))

    def summary(self) -> Unfinished | None:
        """A run without an effect has nothing to finish."""
        left = [refusal for branch, refusal in self._latest.items() if self._cleaned_up.isdisjoint(lineage(branch))]
        if not left or not self._has_acted:
            return None
        unfinished: Unfinished = {"steps": [name for name, _ in left[:STEPS_MAX]]}
        if any(needs_attention for _, needs_attention in left):
            unfinished["needsAttention"] = True
        return unfinished


def lineage(branch: Branch | None) -> Iterator[Branch]:
    """The branch and its ancestors."""
    while branch is not None:
        yield branch
        branch = branch.parent
