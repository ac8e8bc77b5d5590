"""Traces an error that has left a handler to the operation or message that caused it, which a repair needs."""

from ._attempt import final, leaves_of
from ._classify import chain_of
from ._open_work import Ordered
from ._wire import Blame
from .errors import RetryLater


class Causes:
    def __init__(self) -> None:
        #: The outcomes whose errors the handler has got, by the id of the error.
        self._errors: dict[int, Ordered] = {}
        #: The number of the latest message, while nothing has come of it.
        self._last_message: int | None = None

    def delivered(self, ordered: Ordered) -> None:
        if ordered.error is None or ordered.operation.kind != "step":
            message = ordered.record["journal"].get("message")
            self._last_message = message["number"] if message else None
        if ordered.error is not None:
            self._errors[id(ordered.error)] = ordered

    def blame_for(self, error: Exception) -> Blame:
        blame: Blame = {} if self._last_message is None else {"message": self._last_message}
        given = [self._errors[id(each)] for each in chain_of(error) if id(each) in self._errors]
        # An error that is not stored may not come again, so it decides.
        if culprit := next((each for each in given if not each.is_stored), given[0] if given else None):
            if culprit.operation.is_cleanup:
                blame["isCleanup"] = True
            blame["step"] = culprit.operation.name
            if culprit.is_stored:
                blame["isStored"] = True
            if culprit.operation.is_exhausted:
                blame["isExhausted"] = True
        return blame

    @property
    def has_unstored_failure(self) -> bool:
        """Whether another attempt would run a step again that has used its tries, or has had its answer."""
        return any(not each.is_stored and each.operation.kind in ("step", "call") for each in self._errors.values())

    def to_report(self, error: Exception) -> Exception:
        """A deferral in a group defers the task. One that is stored as a failure would do so in every replay."""
        for each in leaves_of(error):
            if isinstance(each, RetryLater) and not (id(each) in self._errors and self._errors[id(each)].is_stored):
                return each
        return final(error) if isinstance(error, RetryLater) else error
