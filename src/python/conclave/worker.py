"""
An agent that runs the handlers of an `App`. Its connection has a thread of its own, so a handler that blocks delays
other handlers, and never a heartbeat. The methods of `_Agent` run in that thread unless they say otherwise.
"""

import asyncio
import contextlib
import contextvars
import functools
import itertools
import json
import os
import re
import signal
import socket
import threading
import time
from collections.abc import Callable, Coroutine, Iterator, Mapping, Sequence
from typing import Any, Unpack

from nats.aio.msg import Msg

from ._attempt import Attempt
from ._connection import Connection, ConnectOptions, checked_id, log, random_id, retried, settings_of
from ._held import Held
from ._loop import HandlerLoop
from ._output import Output
from ._reports import Reports
from ._runner import handler_for, run_attempt
from ._values import Json, encode
from .app import App
from .errors import ConclaveError, invalid, milliseconds
from .tasks import Duration

_FEATURES = [
    "durable",
    "journal",
    "divergence",
    "output",
    "largeValues",
    "exactValues",
    "wideNames",
    "anyKeys",
    "causalKeys",
    "typeMarks",
    "atMostOnce",
]
#: In seconds: how long an attempt runs before its start is reported, and how long its output outlasts it.
_STARTED_AFTER = 0.25
_OUTPUT_KEPT = 60
#: After the time for draining, cancelled handlers and the last request each get this long.
_LAST_CHANCE = 2
_SEEN_MAX = 20_000
_ENDED_OUTPUTS_MAX = 10_000
_ENDED_OUTPUT_BYTES_MAX = 32 * 1_048_576


class Worker:
    def __init__(
        self,
        app: App,
        servers: str | Sequence[str] | None = None,
        *,
        id: str | None = None,
        slots: int = 10,
        capabilities: Sequence[str] = (),
        labels: Mapping[str, str] | None = None,
        drain: Duration = 30,
        **options: Unpack[ConnectOptions],
    ) -> None:
        """`slots` is how many handlers run at once. `drain` is how long they may go on after `stop`."""
        if not app.handlers:
            raise invalid("app", "has no handlers; add one with @app.task() or @app.workflow()")
        if type(slots) is not int or not 1 <= slots <= 10_000:
            raise invalid("slots", "must be a whole number from 1 to 10000")
        host = re.sub(r"[^A-Za-z0-9_-]", "-", socket.gethostname())[:40]
        self.id = checked_id(id or os.environ.get("CONCLAVE_AGENT_ID") or f"python-{host}-{random_id()[:6]}", "id")
        settings = settings_of(servers, options)
        settings["inbox_prefix"] = f"_INBOX_agent.{settings['fleet']}.{self.id}"
        profile = {"handles": list(app.handlers), "slots": slots, "capabilities": list(capabilities)}
        profile |= {"labels": dict(labels or {}), "priority": 0, "electable": False}
        self._app = app
        self._new_agent = functools.partial(
            _Agent, app, self.id, settings, profile, milliseconds(drain, "drain") / 1000
        )
        self._agent = self._new_agent()
        self._is_stopped = False

    def run(self) -> None:
        """
        Runs the handlers on a new event loop in this thread, until the worker has left. In the main thread, SIGTERM
        and SIGINT call `stop`. Raises `ConclaveError` if the fleet refuses or removes the agent.
        """
        is_main = threading.current_thread() is threading.main_thread()
        with self._stopping_at_signals(is_main), asyncio.Runner(loop_factory=HandlerLoop) as runner:
            runner.run(self._serve(is_main))

    def stop(self) -> None:
        """Takes no more tasks, lets the running ones end, and leaves. Any thread may call it; twice, it hurries."""
        self._is_stopped = True
        self._agent.stop()

    @contextlib.contextmanager
    def _stopping_at_signals(self, is_main: bool) -> Iterator[None]:
        signals = (signal.SIGTERM, signal.SIGINT) if is_main else ()
        former = [signal.signal(each, lambda *_: self.stop()) for each in signals]
        try:
            yield
        finally:
            for each, handler in zip(signals, former, strict=True):
                signal.signal(each, handler)

    async def _serve(self, owns_process: bool) -> None:
        async with self._app.lifespan() if self._app.lifespan else contextlib.nullcontext():
            while True:
                try:
                    return await self._agent.serve(owns_process)
                except _Restored as restored:
                    log.warning("%s; the worker drops its work, and joins again", restored)
                # Its attempts, reports and terms belong to a history that the ledger does not have.
                self._agent = self._new_agent()
                if self._is_stopped:
                    self._agent.stop()


class _Restored(ConclaveError):
    def __init__(self) -> None:
        what = "the ledger lacks entries that this agent has seen: it was restored from an older backup"
        super().__init__("LEDGER_BROKEN", what)


class _Agent:
    def __init__(self, app: App, id: str, settings: Json, profile: Json, drain: float) -> None:
        self._app = app
        self._id = id
        self._profile = profile
        self._drain = drain
        self._connection = Connection(settings)
        self._connection.seen.on_restored = lambda: self._end(_Restored())
        self._prefix = f"conclave.{settings['fleet']}"
        self._incarnation = random_id()
        self._network = asyncio.new_event_loop()
        self._handlers: asyncio.AbstractEventLoop
        self._handler_context: contextvars.Context
        self._tasks: set[asyncio.Task[Any]] = set()
        self._attempt_tasks: set[asyncio.Task[Any]] = set()
        self.reports = Reports(self._report)
        self._held = Held(self.reports)
        self.is_draining = False
        self._is_member = False
        self._joining: asyncio.Task[None] | None = None
        self._term = 0
        self._interval = 1.0
        self._beats = itertools.count(1)
        self._interval_changed = asyncio.Event()
        self._stopping = asyncio.Event()
        self._hurrying = asyncio.Event()
        self._refused: asyncio.Future[ConclaveError] = self._network.create_future()
        #: An attempt is here until its outcome is recorded.
        self._running: dict[tuple[str, int], Attempt] = {}
        self._seen: dict[tuple[str, int], None] = {}
        self._ended_outputs: dict[tuple[str, int], tuple[Output, float]] = {}
        self._ended_bytes = 0

    # For the loop of the handlers.

    async def serve(self, owns_process: bool) -> None:
        self._handlers = asyncio.get_running_loop()
        self._handler_context = contextvars.copy_context()
        ended: asyncio.Future[BaseException | None] = self._handlers.create_future()
        has_noticed = threading.Event()

        def run() -> None:
            failure = None
            try:
                with asyncio.Runner(loop_factory=lambda: self._network) as runner:
                    runner.run(self._live())
            except BaseException as error:
                failure = error
            self._handlers.call_soon_threadsafe(ended.set_result, failure)
            if owns_process and not has_noticed.wait(_LAST_CHANCE):
                log.error("a handler blocks the event loop, so the process ends without waiting for it")
                os._exit(1)

        threading.Thread(target=run, name="conclave connection", daemon=True).start()
        failure = await ended
        has_noticed.set()
        for each in list(self._running.values()):
            each.abort()
        if failure is not None:
            raise failure

    def stop(self) -> None:
        with contextlib.suppress(RuntimeError):  # It has left already.
            self._network.call_soon_threadsafe(
                lambda: (self._hurrying if self._stopping.is_set() else self._stopping).set()
            )

    async def ask_leader(self, request: Json, headers: dict[str, str] | None = None) -> Json:
        return await self._on_network(self._ask("report", encode(request), headers))

    async def _report(self, reports: bytes) -> Json:
        return await self._on_network(self._ask("report", self._reports_message(reports)))

    def _reports_message(self, reports: bytes) -> bytes:
        return b'{"incarnation":"%s","reports":%s}' % (self._incarnation.encode(), reports)

    async def _on_network(self, work: Coroutine[Any, Any, Json]) -> Json:
        if self._network.is_closed():
            work.close()
            raise asyncio.CancelledError
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, self._network))

    def has_output(self, attempt: Attempt) -> None:
        with contextlib.suppress(RuntimeError):  # It has left already.
            self._network.call_soon_threadsafe(lambda: self._spawn(self._publish(attempt)))

    def _start(self, attempts: list[Attempt]) -> None:
        for attempt in attempts:
            self._held.forget(attempt.id, attempt.number)
            task = self._handlers.create_task(self._run(attempt), context=self._handler_context.copy())
            self._attempt_tasks.add(task)
            task.add_done_callback(self._attempt_tasks.discard)

    async def _run(self, attempt: Attempt) -> None:
        try:
            await run_attempt(attempt, self._app.handlers[attempt.assignment["type"]], self._held)
        except Exception:
            log.exception("the outcome of task %s could not be reported", attempt.id)
        finally:
            key = (attempt.id, attempt.number)
            if attempt.output.count > 0 and not self._network.is_closed():
                self._network.call_soon_threadsafe(self._keep_output, attempt)
            else:
                del self._running[key]

    # For the connection's thread.

    def _spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        task = self._network.create_task(work, context=contextvars.Context())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def _tell_handlers(self, action: Callable[..., object], *arguments: object) -> None:
        self._handlers.call_soon_threadsafe(action, *arguments)

    async def _live(self) -> None:
        stopping = self._spawn(self._stopping.wait())
        try:
            await self._first_of(connecting := self._spawn(self._connect()), stopping)
            if connecting.done():
                connecting.result()
                await self._first_of(stopping)
            connecting.cancel()
            if self._is_member and not self._refused.done():
                await self._leave()
            if self._connection.seen.restores > 0:
                await self._abandon()
            if self._refused.done():
                raise self._refused.result()
        finally:
            if self._connection.nats.is_connected or self._connection.nats.is_reconnecting:
                await self._connection.close()

    async def _first_of(self, *works: asyncio.Future[Any], timeout: float | None = None) -> None:
        await asyncio.wait([*works, self._refused], timeout=timeout, return_when=asyncio.FIRST_COMPLETED)

    async def _connect(self) -> None:
        nats, fleet = self._connection.nats, self._connection.fleet
        await self._connection.open(None)
        await nats.subscribe(f"_conclave.{fleet}.inbox.{self._id}", cb=self._on_inbox)
        await nats.subscribe(f"{self._prefix}.agent.orders.*", cb=self._on_orders)
        await nats.subscribe(f"{self._prefix}.backlog.{self._id}", cb=self._on_backlog)
        # The leader assigns tasks as soon as the agent has joined, and must know its versions and features by then.
        await self._beat()
        patience = self._network.call_later(3, log.warning, "waits for a leader of the fleet %s to let it join", fleet)
        await self._rejoin()
        patience.cancel()
        self._spawn(self._keep_beating())
        if self._is_member:
            log.info("%s has joined the fleet %s as process %d", self._id, fleet, os.getpid())

    def _rejoin(self) -> asyncio.Future[None]:
        if self._joining is None or self._joining.done():
            self._joining = self._spawn(self._join())
        return asyncio.shield(self._joining)

    async def _join(self) -> None:
        try:
            self._heed(await self._ask("join", self._membership("join", profile=self._profile)))
            self._is_member = True
            if self.is_draining:
                await self._ask("join", self._membership("drain"))
        except ConclaveError as error:
            self._end(error)

    def _end(self, error: ConclaveError) -> None:
        if not self._refused.done():
            self._refused.set_result(error)

    def _membership(self, kind: str, **fields: object) -> bytes:
        return encode({"kind": kind, "incarnation": self._incarnation} | fields)

    async def _ask(self, verb: str, data: bytes, headers: dict[str, str] | None = None) -> Json:
        """Asks until there is an answer, from this leader or a later one."""
        subject = f"{self._prefix}.agent.{verb}.{self._id}"
        while True:
            try:
                return await retried(lambda: self._connection.request(subject, data, headers), None)
            except ConclaveError as error:
                if error.code in ("ID_TAKEN", "REMOVED", "REPLACED"):
                    self._end(error)
                elif error.code != "NOT_A_MEMBER" or asyncio.current_task() is self._joining:
                    raise
            if not self._refused.done():
                await self._rejoin()
            if self._refused.done():
                raise asyncio.CancelledError

    async def _leave(self) -> None:
        log.info("%s drains: %d tasks are running", self._id, len(self._running))
        self.is_draining = True
        self._poke_all()
        await self._first_of(self._spawn(self._drained()), self._spawn(self._hurrying.wait()), timeout=self._drain)
        if self._running:
            log.warning("%s cancels %d tasks, which other agents will run", self._id, len(self._running))
            for each in list(self._running.values()):
                self._tell_handlers(each.abort)
            await self._first_of(self._spawn(self._until(lambda: not self._running)), timeout=_LAST_CHANCE)
        await self._first_of(self._spawn(self._ask("join", self._membership("leave"))), timeout=_LAST_CHANCE)

    async def _abandon(self) -> None:
        """Leaves at once, so that the next incarnation need not wait until this one is declared dead."""
        for each in list(self._running.values()):
            self._tell_handlers(each.abort)
        with contextlib.suppress(ConclaveError):  # The restored ledger may not know this incarnation.
            await self._connection.request(f"{self._prefix}.agent.join.{self._id}", self._membership("leave"))

    async def _drained(self) -> None:
        await self._ask("join", self._membership("drain"))
        await self._until(lambda: not self._running and self._held.is_empty)

    @staticmethod
    async def _until(condition: Callable[[], bool]) -> None:
        while not condition():
            await asyncio.sleep(0.02)

    def _poke_all(self) -> None:
        for each in list(self._running.values()):
            self._tell_handlers(lambda attempt: attempt.on_news(), each)

    def _heed(self, directives: Json) -> None:
        self._learn_term(directives["term"])
        interval = directives["heartbeatIntervalMs"] / 1000
        if interval != self._interval:
            self._interval = interval
            self._interval_changed.set()

    def _learn_term(self, term: int) -> None:
        if term > self._term:
            self._term = term
            # A new leader does not know which attempts wait for messages.
            self._poke_all()

    async def _keep_beating(self) -> None:
        while not self._connection.nats.is_closed:
            self._interval_changed.clear()
            await self._beat()
            self._forget_outputs()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(self._interval):
                    await self._interval_changed.wait()
        self._end(ConclaveError("CLOSED", f"NATS has closed the connection: {self._connection.nats.last_error}"))

    async def _beat(self) -> None:
        running, steps = [], []
        for attempt in list(self._running.values()):
            progress, at = attempt.progress or (None, 0)
            ago = {"agoMs": round((time.monotonic() - at) * 1000)}
            running.append(attempt.name | {"progress": progress | ago} if progress else attempt.name)
            if tries := list(attempt.running_steps.values()):
                names, since = [each.step for each in tries[:10]], [each.started_at for each in tries[:10]]
                steps.append(attempt.name | {"names": names, "since": since, "total": len(tries)})
        versions = [(name, sorted(each)) for name, each in self._app.handlers.items()]
        beat = {
            "incarnation": self._incarnation,
            "number": next(self._beats),
            "intervalMs": round(self._interval * 1000),
            "running": running,
            "reportsPending": 0,
            "features": _FEATURES,
            "maxPayload": self._connection.nats.max_payload,
            "versions": [
                {"type": name, "version": lowest} | ({"higher": higher} if higher else {})
                for name, (lowest, *higher) in versions
            ],
        }
        data = encode(beat | {"steps": steps} if steps else beat)
        if len(data) > self._connection.nats.max_payload:
            data = encode(beat | {"running": [{"id": each["id"], "attempt": each["attempt"]} for each in running]})
        await self._connection.publish(f"{self._prefix}.agent.heartbeat.{self._id}", data)

    async def _on_orders(self, message: Msg) -> None:
        if (directives := json.loads(message.data))["term"] >= self._term:
            self._heed(directives)
        # The reply to a join tells whether the ledger of a new leader has everything that this agent has seen.
        if "terms" in directives and self._is_member and not (self.is_draining or self._refused.done()):
            latest = directives["terms"][-1]
            if f"{latest['term']}@{latest['startedAt']}" != self._connection.seen.named:
                self._rejoin()

    async def _on_inbox(self, message: Msg) -> None:
        work = json.loads(message.data)
        is_work = work["kind"] == "work"
        # Anything else is meant for another process that has, or had, this id.
        if not (work["to"] == self._incarnation if is_work else self._is_member):
            return
        self._learn_term(work["term"])
        if message.reply:
            answer = {"incarnation": self._incarnation, "isLeading": False, "term": self._term, "sequence": 0}
            await self._connection.publish(message.reply, encode(answer))
        if is_work and work["term"] == self._term and not self._refused.done():
            self._take(work)

    def _take(self, work: Json) -> None:
        if work["isUnknown"]:
            self._rejoin()
        attempts = []
        for assignment in work["assign"]:
            key = (assignment["id"], assignment["attempt"])
            if key in self._running or key in self._seen:
                continue
            self._seen[key] = None
            self._connection.seen.saw(work["term"], assignment.get("attemptToken", 0))
            if len(self._seen) > _SEEN_MAX:
                self._seen = dict.fromkeys(list(self._seen)[_SEEN_MAX // 2 :])
            is_workflow = handler_for(self._app.handlers[assignment["type"]], assignment).is_workflow
            attempts.append(Attempt(self, self._incarnation, work, assignment, is_workflow))
            self._running[key] = attempts[-1]
        if attempts:
            self._tell_handlers(self._start, attempts)
        # The time limit of a task runs from the report of its start.
        if timed := [each for each in attempts if each.assignment.get("isTimed")]:
            self._report_starts(timed, 0)
        if untimed := [each for each in attempts if not each.assignment.get("isTimed")]:
            self._network.call_later(_STARTED_AFTER, self._report_starts, untimed, _STARTED_AFTER)
        for each in work.get("offer", ()):
            self._tell_handlers(self._held.offer, each["id"], each["attempt"])
        for each in work["abort"]:
            self._tell_handlers(self._held.forget, each["id"], each["attempt"])
            if attempt := self._running.get((each["id"], each["attempt"])):
                self._tell_handlers(attempt.abort)
        for notice in work.get("cleanup", ()):
            if attempt := self._running.get((notice["id"], notice["attempt"])):
                self._tell_handlers(attempt.begin_cleanup, notice)
        for each in work.get("mail", ()):
            if attempt := self._running.get((each["id"], each["attempt"])):
                self._tell_handlers(lambda attempt: attempt.on_news(), attempt)
        for proposal in work["vote"]:
            self._spawn(self._abstain(proposal["id"]))

    async def _abstain(self, proposal: str) -> None:
        """Every agent is in the electorate, and a vote would wait for this one until its deadline."""
        with contextlib.suppress(ConclaveError):  # The proposal has been decided.
            await self._ask("ballot", encode({"proposal": proposal, "decision": "abstain"}))

    def _report_starts(self, attempts: list[Attempt], ago: float) -> None:
        async def report(started: list[Attempt]) -> None:
            reports = [each.name | {"kind": "started", "agoMs": ago * 1000} for each in started]
            reply = await self._ask("report", self._reports_message(encode(reports)))
            for attempt, answer in zip(started, reply["answers"], strict=True):
                if answer == "stale":
                    self._tell_handlers(attempt.abort)

        running = [each for each in attempts if (each.id, each.number) in self._running]
        for first in range(0, len(running), 1000):
            self._spawn(report(running[first : first + 1000]))

    async def _publish(self, attempt: Attempt, is_last: bool = False) -> None:
        subject = f"{self._prefix}.output.{attempt.id}.{self._id}"
        pages = [page + b"}" for page in attempt.output.take_unpublished()]
        for page in [*pages, b'[],"isLast":true}'] if is_last else pages:
            await self._connection.publish(subject, b'{"attempt":%d,"pieces":%s' % (attempt.number, page))

    def _keep_output(self, attempt: Attempt) -> None:
        key = (attempt.id, attempt.number)
        self._ended_outputs[key] = (attempt.output, time.monotonic() + _OUTPUT_KEPT)
        self._ended_bytes += attempt.output.size
        del self._running[key]
        self._forget_outputs()
        self._spawn(self._publish(attempt, is_last=True))

    def _forget_outputs(self) -> None:
        while self._ended_outputs:
            key, (output, until) = next(iter(self._ended_outputs.items()))
            has_room = len(self._ended_outputs) <= _ENDED_OUTPUTS_MAX and self._ended_bytes <= _ENDED_OUTPUT_BYTES_MAX
            if has_room and until > time.monotonic():
                return
            self._ended_bytes -= output.size
            del self._ended_outputs[key]

    async def _on_backlog(self, message: Msg) -> None:
        if not message.reply.startswith("_INBOX"):
            return
        asked = json.loads(message.data)
        key = (asked["id"], asked["attempt"])
        attempt = self._running.get(key)
        output = attempt.output if attempt else self._ended_outputs.get(key, (None,))[0]
        count, pieces = (output.count, output.page(asked["after"])[0]) if output else (0, b"[]")
        await self._connection.publish(message.reply, b'{"count":%d,"pieces":%s}' % (count, pieces))
