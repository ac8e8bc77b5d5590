"""Clients, tasks and durable workflows of Conclave."""

from . import blocking
from ._around import Work
from ._failure import FailedTask
from ._reader import Piece
from .app import App, Handler
from .client import Actor, Fleet, Recipient, Run, connect
from .context import Accepted, Context, step_key
from .errors import ChildFailed, ConclaveError, DoNotRetry, Interrupted, RemoteError, RetryLater, TaskFailed, Unanswered
from .schedules import Tick
from .tasks import TaskType, named
from .worker import Worker

__all__ = [
    "Accepted",
    "Actor",
    "App",
    "ChildFailed",
    "ConclaveError",
    "Context",
    "DoNotRetry",
    "FailedTask",
    "Fleet",
    "Handler",
    "Interrupted",
    "Piece",
    "Recipient",
    "RemoteError",
    "RetryLater",
    "Run",
    "TaskFailed",
    "TaskType",
    "Tick",
    "Unanswered",
    "Work",
    "Worker",
    "blocking",
    "connect",
    "named",
    "step_key",
]
