"""When a failed step is tried again. The default has the constants of `src/domain/base/patience.ts`."""

import random
from dataclasses import dataclass

from ._attempt import leaves_of
from ._classify import FailureClass, is_or_wraps
from ._stored_errors import ErrorClasses, is_rejection
from ._values import Mismatch
from .errors import DoNotRetry

_FIRST_PAUSE_MS = 4000
_PATIENT_TRIES, _PATIENT_MS, _PATIENT_PAUSE_MS_MAX = 20, 3_600_000, 280_000
_INVALID_RETRIES = 3
#: For a step with a count.
_PAUSE_MS_MAX = 60_000


@dataclass(frozen=True)
class Tries:
    """The options of a step. None stands for one that neither the step nor its workflow gives."""

    retries: float | None = None
    backoff_ms: int | None = None
    timeout_ms: int | None = None
    is_once: bool = False

    @property
    def is_patient(self) -> bool:
        return self.retries is None and not self.is_once

    def retries_left(self, failures: int, elapsed_ms: float, invalid: int = 0) -> float:
        """How many tries at least follow these failures, if the first is this old. See `invalid_after`."""
        if invalid > 0:
            return max(0, _INVALID_RETRIES + 1 - invalid)
        if self.is_patient:
            return max(_PATIENT_TRIES - failures, 1 if elapsed_ms < _PATIENT_MS else 0)
        return max(0, (0 if self.is_once else self.retries or 0) + 1 - failures)

    def invalid_after(self, invalid: int, failure_class: FailureClass) -> int:
        """How many of the latest default tries, in a row, are invalid requests once another has failed."""
        return invalid + 1 if self.is_patient and failure_class == "invalidRequest" else 0

    def pause_ms(self, failures: int) -> int:
        first_ms = _FIRST_PAUSE_MS if self.backoff_ms is None else self.backoff_ms
        if self.backoff_ms == 0 and self.is_patient:
            # The pauses must grow, or the step would be tried for an hour without any.
            first_ms = 1
        max_ms = max(first_ms, _PATIENT_PAUSE_MS_MAX if self.is_patient else _PAUSE_MS_MAX)
        return round(min(max_ms, first_ms << min(failures - 1, 30)) * random.uniform(0.5, 1))


def is_answer(error: BaseException, listed: ErrorClasses) -> bool:
    """Whether the error is a decision, which another try would only get again."""
    return is_or_wraps(error, (DoNotRetry, *listed)) or all(
        isinstance(each, Mismatch) or is_rejection(each) or is_or_wraps(each, (DoNotRetry, *listed))
        for each in leaves_of(error)
    )
