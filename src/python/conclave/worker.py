"""Runs the handlers of an `App` as an agent of a fleet: its options, its event loop, its start and its end."""

import asyncio
import contextlib
import os
import re
import socket
import threading
from collections.abc import Mapping, Sequence
from typing import Unpack

from ._agent import Agent, AgentOptions, Restored
from ._agent_messages import (
    Profile,
)
from ._announcement import Announcement
from ._connection import ConnectOptions, checked_id, log, random_id, settings_of
from ._failure import hook_type_of
from ._forks import handling_signals, renew_after_fork
from ._loop import HandlerLoop
from ._threads import Threads
from .app import App
from .errors import ConclaveError, invalid, milliseconds
from .tasks import Duration

_SILENCE_MS_MAX = 3_600_000


def new_event_loop() -> asyncio.AbstractEventLoop:
    """Returns an event loop on which `Worker.serve` can run, as with `uvicorn --loop conclave:new_event_loop`."""
    return HandlerLoop()


class Worker:
    """Runs the handlers of an `App` as an agent of a fleet. A worker runs only once."""

    def __init__(
        self,
        app: App,
        servers: str | Sequence[str] | None = None,
        *,
        id: str | None = None,
        slots: int | None = None,
        capabilities: Sequence[str] = (),
        labels: Mapping[str, str] | None = None,
        drain: Duration = 30,
        threads: int | None = None,
        max_silence: Duration = 60,
        retired: bool = False,
        **options: Unpack[ConnectOptions],
    ) -> None:
        """
        Checks the options, and raises `INVALID` for a wrong one. It connects only in `run` or `serve`.

        Args:
            servers: The URLs of NATS servers, as a list or separated by commas. Default: `CONCLAVE_SERVERS`, else
                `NATS_URL`, else `nats://127.0.0.1:4222`.
            id: The agent's id, unique in the fleet. Default: `CONCLAVE_AGENT_ID`, or a new one.
            slots: How many handlers run at once. Default: ten, plus one for each handler that seems to hang.
            capabilities: What tasks can require of this agent.
            labels: Texts that describe the agent to operators.
            drain: How long running handlers may continue after `stop`.
            threads: How many threads all plain functions share. Default: each attempt has up to 32 of its own.
            max_silence: How long a call may hold the GIL before the worker is declared dead.
            retired: The worker gets only the tasks that need its version of the code.
        """
        if not app.handlers and app.voter is None:
            raise invalid("app", "has no handlers; add one with @app.task() or @app.workflow()")
        _check_hooks(app)
        if slots is not None and (type(slots) is not int or not 1 <= slots <= 10_000):
            raise invalid("slots", "must be a whole number from 1 to 10000")
        if threads is not None and (type(threads) is not int or not 1 <= threads <= 10_000):
            raise invalid("threads", "must be a whole number from 1 to 10000")
        if (max_silence_ms := milliseconds(max_silence, "max_silence")) > _SILENCE_MS_MAX:
            raise invalid("max_silence", "must be at most an hour")
        if not isinstance(retired, bool):
            raise invalid("retired", "must be True or False")
        self._given_id = id or os.environ.get("CONCLAVE_AGENT_ID")
        #: The agent's id.
        self.id = checked_id(self._given_id or _new_id(), "id")
        profile = Profile(
            handles=list(app.handlers),
            slots=slots or 10,
            capabilities=list(capabilities),
            labels=dict(labels or {}),
            priority=0,
            electable=False,
        )
        if retired:
            profile["retired"] = True
        drain_seconds = milliseconds(drain, "drain") / 1000
        settings = settings_of(servers, options)
        self._options = AgentOptions(settings, profile, Announcement(app), drain_seconds, max_silence_ms, slots is None)
        self._app = app
        self._thread_count = threads
        self._agent: Agent | None = None
        self._is_stopped = False
        renew_after_fork(self, Worker._start_afresh)

    def _start_afresh(self) -> None:
        """A server that imports the application and then forks runs this worker in each of its processes."""
        if self._agent is None:
            self.id = self._given_id or _new_id()
        self._agent = None

    def run(self) -> None:
        """
        Runs the handlers on a new event loop in this thread, until the worker has left. In the main thread, SIGTERM
        and SIGINT call `stop`. Raises `ConclaveError` if the fleet refuses or removes the agent.
        """
        is_main = threading.current_thread() is threading.main_thread()
        signals = handling_signals(self.stop) if is_main else contextlib.nullcontext()
        with signals, asyncio.Runner(loop_factory=new_event_loop) as runner:
            runner.run(self._serve(is_main))

    async def serve(self) -> None:
        """
        Like `run`, on the current event loop, which must come from `conclave.new_event_loop`. It handles no signals,
        and never exits the process. Cancelling it calls `stop`, and takes effect when the worker has left.
        """
        try:
            if not isinstance(asyncio.get_running_loop(), HandlerLoop):
                ways = "uvicorn --loop conclave:new_event_loop, or asyncio.Runner(loop_factory=conclave.new_event_loop)"
                raise invalid("loop", f"must come from conclave.new_event_loop; use {ways}")
            await self._serve(owns_process=False)
        except Exception as error:
            # This usually runs in a task that nobody awaits until the application ends.
            log.error("the worker %s has ended: %r", self.id, error)
            raise

    def stop(self) -> None:
        """
        Takes no more tasks, lets the running ones end, and leaves. Any thread may call it. A second call cancels the
        running tasks at once.
        """
        self._is_stopped = True
        if (agent := self._agent) is not None:
            agent.stop()

    async def _serve(self, owns_process: bool) -> None:
        async with self._app.lifespan() if self._app.lifespan else contextlib.nullcontext():
            if self._agent is not None:
                raise ConclaveError("CONFLICT", "a Worker runs only once; make a new one")
            count = self._thread_count
            with contextlib.closing(Threads(count)) if count else contextlib.nullcontext() as threads:
                while True:
                    self._agent = Agent(self._app, self.id, self._options, threads)
                    if self._is_stopped:
                        self._agent.stop()
                    try:
                        return await self._agent.serve(owns_process)
                    except Restored as restored:
                        # Its attempts, reports and terms belong to a history that the ledger does not have.
                        log.warning("%s; the worker drops its work, and joins again", restored)


def _check_hooks(app: App) -> None:
    for name, versions in app.handlers.items():
        if any(each.has_failure_hook for each in versions.values()) and hook_type_of(name) not in app.failure_hooks:
            raise invalid(name, "has lost its on_failure; define it with a decorator of the app that the worker runs")


def _new_id() -> str:
    host = re.sub(r"[^A-Za-z0-9_-]", "-", socket.gethostname())[:40]
    return f"python-{host}-{random_id()[:6]}"
