"""Tells a client that it is called from an `on_failure`, whose retry of its own task needs no `despite_hook`."""

import contextvars

#: The id of the failed task, in its hook and in the hook's steps.
hooked_task: contextvars.ContextVar[str | None] = contextvars.ContextVar("conclave.hooked_task", default=None)
