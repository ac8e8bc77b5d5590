"""Clients, tasks and durable workflows of Conclave."""

from . import blocking
from ._around import Work
from ._bulk_send import SentMany
from ._declaration import Undo
from ._failure import FailedTask
from ._reader import Piece
from ._submitter import Submitter
from ._task_filter import TaskCount, TaskList
from ._typed import typed
from .app import App, Handler
from .client import Actor, Fleet, Recipient, Run, connect
from .context import Accepted, Context, step_key
from .errors import (
    Cancelled,
    ChildFailed,
    ConclaveError,
    ConclaveException,
    DoNotRetry,
    Interrupted,
    RemoteError,
    RetryLater,
    TaskFailed,
    Unanswered,
)
from .proposals import Ballot, ProposalResult
from .schedules import Tick
from .tasks import TaskOptions, TaskType, named
from .votes import Choice, Proposal, Vote
from .worker import Worker, new_event_loop

__version__ = "0.11.0"

__all__ = [
    "Accepted",
    "Actor",
    "App",
    "Ballot",
    "Cancelled",
    "ChildFailed",
    "Choice",
    "ConclaveError",
    "ConclaveException",
    "Context",
    "DoNotRetry",
    "FailedTask",
    "Fleet",
    "Handler",
    "Interrupted",
    "Piece",
    "Proposal",
    "ProposalResult",
    "Recipient",
    "RemoteError",
    "RetryLater",
    "Run",
    "SentMany",
    "Submitter",
    "TaskCount",
    "TaskFailed",
    "TaskList",
    "TaskOptions",
    "TaskType",
    "Tick",
    "Unanswered",
    "Undo",
    "Vote",
    "Work",
    "Worker",
    "blocking",
    "connect",
    "named",
    "new_event_loop",
    "step_key",
    "typed",
]
