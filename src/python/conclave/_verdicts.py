"""What an error means for undos: whether it proves that a try had no effect, and whether it ends a run for good."""

from ._classify import classify, is_client_error
from ._stored_errors import ErrorClasses
from ._tries import is_answer
from ._values import Mismatch
from .errors import DoNotRetry, Interrupted, RetryLater

_CAUSES_MAX = 100


def is_refusal(error: BaseException, listed: ErrorClasses) -> bool:
    """A `Mismatch` refuses only a result, and so work that has succeeded."""
    failure_class = classify(error)
    if failure_class == "outcomeUnknown" or isinstance(error, Interrupted | Mismatch):
        return False
    return failure_class == "invalidRequest" or is_client_error(error) or is_answer(error, listed)


class FinalErrors:
    """Tells whether the undos run if an error leaves the handler."""

    def __init__(self, listed: ErrorClasses) -> None:
        self._listed = listed
        #: By its id. The error is kept, so that no other gets that id.
        self._verdicts: dict[int, tuple[BaseException, bool]] = {}

    def note(self, error: BaseException, *, is_final: bool) -> None:
        """For the error of an operation, which knows more than the error's class tells."""
        self._verdicts[id(error)] = error, is_final

    def includes(self, error: BaseException, depth: int = 0) -> bool:
        if id(error) in self._verdicts:
            return self._verdicts[id(error)][1]
        if isinstance(error, RetryLater | Mismatch) or depth > _CAUSES_MAX:
            return False
        if isinstance(error, (DoNotRetry, *self._listed)):
            return True
        if isinstance(error, BaseExceptionGroup):
            return all(self.includes(each, depth + 1) for each in error.exceptions)
        cause = error.__cause__
        return classify(error) == "invalidRequest" or (cause is not None and self.includes(cause, depth + 1))
