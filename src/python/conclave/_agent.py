"""
One incarnation of a worker. Its connection has a thread of its own, so a handler that blocks delays no heartbeat,
unless it keeps the interpreter's lock. The methods of `Agent` run in that thread unless they say otherwise.
"""

import asyncio
import contextlib
import contextvars
import itertools
import json
import os
import threading
import time
from collections.abc import Callable, Coroutine
from dataclasses import dataclass
from typing import Any, cast

from nats.aio.subscription import Subscription

from ._agent_messages import (
    BacklogRequest,
    Ballot,
    Directives,
    Heartbeat,
    Probe,
    Profile,
    RunningAttempt,
    RunningSteps,
    TypeVersions,
    VoteRequest,
    WorkMessage,
)
from ._announcement import Announcement
from ._attempt import Attempt, Stale
from ._ballots import Ballots
from ._connection import Connection, Incoming, log, random_id, retried
from ._held import Held
from ._output import Output
from ._reports import Reports
from ._runner import handler_for, run_attempt
from ._threads import Threads, using_threads
from ._values import Json, encode
from .app import App
from .errors import ConclaveError
from .votes import Voter, ballot_of

_FEATURES = [
    "durable",
    "journal",
    "divergence",
    "output",
    "largeValues",
    "exactValues",
    "causalKeys",
    "typeMarks",
    "extendedMarks",
    "atMostOnce",
    "daemons",
    "cancellation",
    "finishing",
    "ownRetries",
    "undo",
]
#: In seconds: how long an attempt runs before its start is reported, and how long its output outlasts it.
_STARTED_AFTER = 0.25
_OUTPUT_KEPT = 60
#: The oldest ledger format of a fleet that a worker joins: `FORMAT_FLOOR` in `src/domain/base/format-table.ts`.
_FORMAT_FLOOR = 10
#: After the time for draining, cancelled handlers and the last request each get this long.
_LAST_CHANCE = 2
#: In seconds: how long no leader is heard before the agent warns. A leader may also miss this many of its directives.
_LEADER_SILENCE, _DIRECTIVES_MISSED = 60, 5
_SEEN_MAX = 20_000
_ENDED_OUTPUTS_MAX = 10_000
_ENDED_OUTPUT_BYTES_MAX = 32 * 1_048_576


@dataclass(frozen=True)
class AgentOptions:
    settings: Json
    profile: Profile
    announcement: Announcement
    #: In seconds.
    drain: float
    max_silence_ms: int
    has_default_slots: bool


class Restored(ConclaveError):
    def __init__(self) -> None:
        what = "the ledger lacks entries that this agent has seen: it was restored from an older backup, or replaced"
        super().__init__("LEDGER_BROKEN", what)


class Agent:
    def __init__(self, app: App, id: str, options: AgentOptions, threads: Threads | None) -> None:
        fleet = options.settings["fleet"]
        self._app = app
        self._id = id
        self._options = options
        self._threads = threads
        self._connection = Connection(options.settings | {"inbox_prefix": f"_INBOX_agent.{fleet}.{id}"})
        self._connection.seen.on_restored = lambda: self._end(Restored())
        self._prefix = f"conclave.{fleet}"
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
        self._is_fleet_too_old = False
        self._joining: asyncio.Task[None] | None = None
        self._inbox: Subscription | None = None
        self._ballots = Ballots(self._vote, lambda ballot: self._ask("ballot", encode(ballot)))
        self._features = [*_FEATURES, "noVote" if app.voter is None else "panels"]
        if options.has_default_slots:
            self._features.append("defaultSlots")
        self._term = 0
        self._interval = 1.0
        #: Monotonic time from which the agent warns that it reaches no leader.
        self._warns_at = 0.0
        self._has_warned = False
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
            self._tell_handlers(ended.set_result, failure)
            if owns_process and not has_noticed.wait(_LAST_CHANCE):
                log.error("a handler blocks the event loop, so the process ends without waiting for it")
                os._exit(1)

        threading.Thread(target=run, name="conclave connection", daemon=True).start()
        cancellation = None
        while not ended.done():
            try:
                await asyncio.shield(ended)
            except asyncio.CancelledError as error:
                cancellation = error
                self.stop()
        failure = cancellation or ended.result()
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

    async def ask_as_client(self, operation: str, request: Json) -> Json:
        """One try."""
        return await self._on_network(self._connection.request(f"{self._prefix}.api.{operation}", encode(request)))

    async def _report(self, reports: bytes) -> Json:
        try:
            return await self._on_network(self._ask("report", self._reports_message(reports)))
        except Stale:
            return {"answers": ["stale"] * len(json.loads(reports))}

    def _reports_message(self, reports: bytes) -> bytes:
        return b'{"incarnation":"%s","reports":%s}' % (self._incarnation.encode(), reports)

    async def _on_network(self, work: Coroutine[Any, Any, Json]) -> Json:
        """Raises `Stale` if the agent has ended, so that its attempts do not stay on a loop that outlives it."""
        if self._network.is_closed():
            work.close()
            raise Stale
        try:
            return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, self._network))
        except asyncio.CancelledError:
            if (task := asyncio.current_task()) is not None and task.cancelling():
                raise
            raise Stale from None

    async def _decide(self, voter: Voter, request: VoteRequest) -> Ballot:
        with using_threads(self._threads):
            return await ballot_of(voter, request, lambda part: self.ask_leader(part, {"Conclave-Value": "read"}))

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
            with using_threads(self._threads):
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
        with contextlib.suppress(RuntimeError):  # The application has closed its loop.
            self._handlers.call_soon_threadsafe(action, *arguments)

    async def _live(self) -> None:
        stopping = self._spawn(self._stopping.wait())
        try:
            await self._first_of(connecting := self._spawn(self._connect()), stopping)
            if self._seen and not connecting.done():
                # Work has overtaken the reply to the join. The agent is a member, and must drain as one.
                patience = max(self._options.drain, _LAST_CHANCE)
                await self._first_of(connecting, self._spawn(self._hurrying.wait()), timeout=patience)
            if connecting.done():
                connecting.result()
                await self._first_of(stopping)
            connecting.cancel()
            if self._is_member and not self._refused.done():
                await self._leave()
            if self._connection.seen.restores > 0 or self._is_fleet_too_old:
                await self._abandon()
            if self._refused.done():
                raise self._refused.result()
        finally:
            await self._connection.close()

    async def _first_of(self, *works: asyncio.Future[Any], timeout: float | None = None) -> None:
        await asyncio.wait([*works, self._refused], timeout=timeout, return_when=asyncio.FIRST_COMPLETED)

    async def _connect(self) -> None:
        fleet = self._connection.fleet
        await self._connection.open(None)
        await self._open_inbox()
        await self._connection.subscribe(f"{self._prefix}.agent.orders.*", self._on_orders)
        self._expect_directives(1000)
        await self._connection.subscribe(f"{self._prefix}.backlog.{self._id}", self._on_backlog, is_receiver=True)
        # The leader assigns tasks as soon as the agent has joined, and must know its versions and features by then.
        await self._beat()
        patience = self._network.call_later(3, log.warning, "waits for a leader of the fleet %s to let it join", fleet)
        await self._rejoin()
        patience.cancel()
        self._spawn(self._keep_beating())
        if self._is_member:
            log.info("%s has joined the fleet %s as process %d", self._id, fleet, os.getpid())

    async def _open_inbox(self) -> None:
        if self._inbox is None:
            subject = f"_conclave.{self._connection.fleet}.inbox.{self._id}"
            self._inbox = await self._connection.subscribe(subject, self._on_inbox, is_receiver=True)

    def _rejoin(self) -> asyncio.Future[None]:
        if self._joining is None or self._joining.done():
            self._joining = self._spawn(self._join())
        return asyncio.shield(self._joining)

    async def _join(self) -> None:
        try:
            reply = await retried(self._ask_to_join, None)
            if reply.get("format", 0) < _FORMAT_FLOOR:
                return self._refuse_old_fleet(reply.get("format"))
            self._heed(cast(Directives, reply))
            self._is_member = True
            await self._open_inbox()
            if self.is_draining:
                await self._ask("join", self._membership("drain"))
        except ConclaveError as error:
            self._end(error)

    def _refuse_old_fleet(self, format: int | None) -> None:
        self._is_fleet_too_old = True
        found = f"a ledger format below {_FORMAT_FLOOR}" if format is None else f"ledger format {format}"
        what = f"fleet {self._connection.fleet} is live in {found}, and this release needs format {_FORMAT_FLOOR}"
        self._end(ConclaveError("CONFLICT", f"{what}: roll to 0.10.0 first, or stop everything and start this release"))

    async def _ask_to_join(self) -> Json:
        subject, announcement = f"{self._prefix}.agent.join.{self._id}", self._options.announcement
        headers = {"Conclave-Max-Silence": str(self._options.max_silence_ms)}
        if self._connection.key_ids is not None:
            headers["Conclave-Key-Ids"] = ",".join(self._connection.key_ids)
        try:
            return await announcement.join(
                self._options.profile,
                lambda fields, own: self._connection.request(
                    subject, self._membership("join", **fields), own | headers
                ),
            )
        except ConclaveError as error:
            # While this process listens on the inbox, NATS cannot report that the former holder of the id is gone.
            if error.code == "HOLDER_SILENT" and self._inbox is not None:
                inbox, self._inbox = self._inbox, None
                await inbox.unsubscribe()
            raise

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
        await self._first_of(
            self._spawn(self._drained()), self._spawn(self._hurrying.wait()), timeout=self._options.drain
        )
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

    def _heed(self, directives: Directives) -> None:
        self._learn_term(directives["term"])
        repeat = directives.get("repeatMs", 0) / 1000
        self._warns_at = time.monotonic() + max(_LEADER_SILENCE, _DIRECTIVES_MISSED * repeat)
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
        # If the application closes its loop without stopping the worker, heartbeats would keep its tasks for ever.
        while not self._connection.nats.is_closed and not self._handlers.is_closed():
            self._interval_changed.clear()
            await self._beat()
            self._check_contact()
            self._forget_outputs()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(self._interval):
                    await self._interval_changed.wait()
        self._end(ConclaveError("CLOSED", f"NATS has closed the connection: {self._connection.nats.last_error}"))

    def _check_contact(self) -> None:
        is_lost = time.monotonic() >= self._warns_at
        if is_lost and not self._has_warned:
            what = "its handlers keep running, and it gets no new tasks"
            log.warning("%s has reached no leader for a minute; %s", self._id, what)
        elif self._has_warned and not is_lost:
            log.info("%s reaches a leader again", self._id)
        self._has_warned = is_lost

    async def _beat(self) -> None:
        beat = Heartbeat(
            incarnation=self._incarnation,
            number=next(self._beats),
            intervalMs=round(self._interval * 1000),
            maxSilenceMs=self._options.max_silence_ms,
            running=[],
            reportsPending=0,
            features=self._features,
            maxPayload=self._connection.nats.max_payload,
            versions=[],
        )
        if self._connection.key_ids is not None:
            beat["keyIds"] = self._connection.key_ids
        if panels := self._ballots.panels:
            beat["voting"] = panels
        for name, versions in self._app.handlers.items():
            lowest, *higher = sorted(versions)
            beat["versions"].append(TypeVersions(type=name, version=lowest))
            if higher:
                beat["versions"][-1]["higher"] = higher
        running = list(self._running.items())
        for (id, number), attempt in running:
            beat["running"].append(RunningAttempt(id=id, attempt=number))
            progress, at = attempt.progress or (None, 0)
            if progress:
                beat["running"][-1]["progress"] = progress | {"agoMs": round((time.monotonic() - at) * 1000)}
            if tries := list(attempt.running_steps.values()):
                names, since = [each.step for each in tries[:10]], [each.started_at for each in tries[:10]]
                steps = RunningSteps(id=id, attempt=number, names=names, since=since, total=len(tries))
                beat.setdefault("steps", []).append(steps)
        data = encode(beat)
        if len(data) > self._connection.bytes_max:
            beat.pop("steps", None)
            for each, (_, attempt) in zip(beat["running"], running, strict=True):
                if attempt.assignment.get("needsProgress"):
                    each.get("progress", {}).pop("note", None)
                else:
                    each.pop("progress", None)
            data = encode(beat)
        await self._connection.publish(f"{self._prefix}.agent.heartbeat.{self._id}", data)

    def _expect_directives(self, repeat_ms: float) -> None:
        self._connection.search.expect_directives(f"{self._prefix}.agent.join.{self._id}", repeat_ms / 1000)

    async def _on_orders(self, message: Incoming) -> None:
        if not self._connection.seen.guard.admit(message.headers, are_directives=True):
            return
        directives: Directives = json.loads(message.data)
        self._connection.search.heard_leader()
        self._expect_directives(directives["repeatMs"])
        if directives["term"] >= self._term:
            self._heed(directives)
        # The reply to a join tells whether the ledger of a new leader has everything that this agent has seen.
        if "terms" in directives and self._is_member and not (self.is_draining or self._refused.done()):
            latest = directives["terms"][-1]
            if f"{latest['term']}@{latest['startedAt']}" != self._connection.seen.named:
                self._rejoin()

    async def _on_inbox(self, message: Incoming) -> None:
        if not self._connection.seen.guard.admit(message.headers, are_directives=False):
            return
        work: WorkMessage | Probe = json.loads(message.data)
        # Anything else is meant for another process that has, or had, this id.
        if not (work["to"] == self._incarnation if work["kind"] == "work" else self._is_member):
            return
        self._learn_term(work["term"])
        if message.reply_to:
            answer = {"incarnation": self._incarnation, "isLeading": False, "term": self._term, "sequence": 0}
            await self._connection.respond(message, encode(answer))
        if work["kind"] == "work" and work["term"] == self._term and not self._refused.done():
            self._take(work)

    def _take(self, work: WorkMessage) -> None:
        if work["assign"] and work.get("format", 0) < _FORMAT_FLOOR:
            return self._refuse_old_fleet(work.get("format"))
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
        if attempts and self.is_draining:
            self._spawn(self._start_while_draining(attempts))
        elif attempts:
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
                self._tell_handlers(attempt.abort_after, each.get("graceMs", 0))
        for notice in work.get("cleanup", ()):
            if attempt := self._running.get((notice["id"], notice["attempt"])):
                self._tell_handlers(attempt.begin_cleanup, notice)
        for each in work.get("mail", ()):
            if attempt := self._running.get((each["id"], each["attempt"])):
                self._tell_handlers(lambda attempt: attempt.on_news(), attempt)
        for proposal in work["vote"]:
            self._spawn(self._ballots.answer(proposal))
        if closed := work.get("closedVotes"):
            self._ballots.close(closed)

    async def _start_while_draining(self, attempts: list[Attempt]) -> None:
        """An operator may have resumed this agent. A workflow that it returns would then come back until it fails."""
        await self._ask("join", self._membership("drain"))
        self._tell_handlers(self._start, attempts)

    async def _vote(self, request: VoteRequest) -> Ballot:
        if self._app.voter is None:
            # Without a ballot, the vote would have to wait.
            return Ballot(proposal=request["id"], decision="abstain")
        deciding = self._decide(self._app.voter, request)
        decided = self._handler_context.copy().run(asyncio.run_coroutine_threadsafe, deciding, self._handlers)
        return await asyncio.wrap_future(decided)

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
            has_capacity = (
                len(self._ended_outputs) <= _ENDED_OUTPUTS_MAX and self._ended_bytes <= _ENDED_OUTPUT_BYTES_MAX
            )
            if has_capacity and until > time.monotonic():
                return
            self._ended_bytes -= output.size
            del self._ended_outputs[key]

    async def _on_backlog(self, message: Incoming) -> None:
        if not message.reply_to.startswith("_INBOX"):
            return
        asked: BacklogRequest = json.loads(message.data)
        key = (asked["id"], asked["attempt"])
        attempt = self._running.get(key)
        output = attempt.output if attempt else self._ended_outputs.get(key, (None,))[0]
        count, pieces = (output.count, output.page(asked["after"])[0]) if output else (0, b"[]")
        await self._connection.respond(message, b'{"count":%d,"pieces":%s}' % (count, pieces))
