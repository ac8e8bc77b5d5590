"""An agent in Python 3.15 or newer. docs/guides/other-languages.md explains it, part by part."""

import asyncio, collections, contextlib, itertools, json, os, signal, sys, uuid
import nats

FLEET = os.environ.get("CONCLAVE_FLEET", "default")
AGENT = os.environ.get("CONCLAVE_AGENT_ID", "python_1")
SERVER = os.environ.get("NATS_URL", "nats://127.0.0.1:4222")
AWAY = (nats.errors.TimeoutError, nats.errors.NoRespondersError, nats.errors.OutboundBufferLimitError)
TRY_AGAIN = ("HOLDER_SILENT", "LIMIT_REACHED", "NO_LEADER", "TIMEOUT")


async def echo(payload, attempt): return payload
async def slow(payload, attempt): await asyncio.sleep(payload["ms"] / 1000)
async def fail(payload, attempt): raise ValueError(payload["message"])


async def keep(payload, attempt):
    if "kept" not in attempt.saved:
        await attempt.save("kept", payload)
    message = attempt.receive()  # without one, the task suspends, and later runs again from the top
    return [attempt.saved["kept"], message]


async def tell(payload, attempt):
    for value in payload:
        await attempt.write(value)


TASKS = {"echo": echo, "slow": slow, "fail": fail, "keep": keep, "tell": tell}
FEATURES = ["durable", "output"]
PROFILE = {"handles": list(TASKS), "slots": 4, "capabilities": [], "labels": {}, "priority": 0, "electable": False}


def vote(proposal):
    return "approve"  # or "reject", or "abstain"


class Suspend(BaseException):
    """Ends an attempt until a message comes. `except Exception` does not catch it."""


class Attempt:
    """A handler's second argument: saved values, messages and output."""

    def __init__(self, agent, task):
        self.agent, self.task = agent, task
        self.name = {"id": task["id"], "attempt": task["attempt"]}
        self.saved, self.messages, self.read, self.commits = {}, [], [], 0
        self.count, self.pieces = 0, collections.deque(maxlen=1_000)  # the latest output, for late readers

    async def run(self):
        page = self.task.get("durable", {"saved": [], "messages": []})
        while page:
            self.saved |= {each["name"]: each["value"] for each in page["saved"]}
            self.messages += page["messages"]
            if "next" not in page:
                return await TASKS[self.task["type"]](self.task["payload"], self)
            fetch = self.name | {"cursor": page["next"]}
            page = (await self.agent.ask("report", incarnation=self.agent.incarnation, fetch=fetch))["page"]
        raise asyncio.CancelledError  # the task is not ours any more

    async def save(self, name, value):
        """Await each save before the next: the leader recognises a repeat by its number."""
        self.commits += 1
        changes = {"values": [{"name": name, "value": value}]}
        if await self.report(kind="saved", commit=self.commits, changes=changes) == "stale":
            raise asyncio.CancelledError
        self.saved[name] = value

    def receive(self):
        """The oldest unread message. It counts as read when the task completes."""
        for each in self.messages:
            if each["kind"] == "sent" and each["number"] not in self.read:
                self.read.append(each["number"])
                return each["data"]
        raise Suspend

    async def write(self, value):
        piece = {"number": self.count + 1, "kind": "value", "value": value}
        data = json.dumps({"attempt": self.name["attempt"], "pieces": [piece]}).encode()
        self.count += 1
        self.pieces.append(json.loads(data)["pieces"][0])  # a copy: the handler may change its value
        self.agent.writers[self.name["id"], self.name["attempt"]] = self
        with contextlib.suppress(*AWAY):
            await self.agent.nc.publish(f"conclave.{FLEET}.output.{self.name['id']}.{AGENT}", data)

    async def report(self, **what):
        if self.count and what["kind"] != "started":
            what["output"] = {"pieces": self.count}
        said = await self.agent.ask("report", incarnation=self.agent.incarnation, reports=[self.name | what])
        refusal = said if "code" in said else next(iter(said.get("refusals", [])), None)
        if refusal is None:
            return said["answers"][0]
        if what["kind"] == "saved":
            raise RuntimeError(refusal["message"])
        # A result that is too large, for example, is never taken.
        return await self.report(kind="failed", error={"message": refusal["message"]}, isFinal=True)


class Agent:
    def __init__(self, nc, spawn):
        self.nc, self.spawn = nc, spawn
        self.incarnation = uuid.uuid4().hex  # names this process; the next one has another
        self.is_member = False
        self.term = 0  # of the latest leader
        self.running = {}  # (id, attempt) -> handler, until its outcome is recorded
        self.ended = collections.deque(maxlen=10_000)  # attempts that are over
        self.writers = {}  # (id, attempt) -> attempt with output, until a minute after its end
        self.ballots = {}
        self.end = asyncio.Queue()  # why this process ends; None: it was told to

    async def ask(self, verb, **message):
        """Asks until there is an answer: a leader may die, and the next one needs a moment."""
        subject = f"conclave.{FLEET}.agent.{verb}.{AGENT}"
        while True:
            try:
                answer = await self.nc.request(subject, json.dumps(message, default=str).encode(), timeout=2)
                said = json.loads(answer.data)
            except nats.errors.MaxPayloadError:
                said = {"code": "TOO_LARGE", "message": "this is more than NATS takes"}
            except AWAY:
                said = {"code": "NO_LEADER"}
            if said.get("code") == "NOT_A_MEMBER":
                await self.join()
            elif said.get("code") not in TRY_AGAIN:
                return said
            await asyncio.sleep(0.25)

    async def join(self):
        said = await self.ask("join", kind="join", incarnation=self.incarnation, profile=PROFILE)
        if "code" in said:  # ID_TAKEN, REMOVED, INVALID
            return await self.end.put(f"{AGENT} is not let in: {said['message']}")
        self.heed(said)
        self.is_member = True

    def heed(self, said):
        self.term, self.interval = said["term"], said["heartbeatIntervalMs"] / 1000

    async def leave(self):
        signal.alarm(30)  # ends the process if this takes too long
        await self.ask("join", kind="drain", incarnation=self.incarnation)
        while self.running:
            await asyncio.sleep(0.05)
        await self.ask("join", kind="leave", incarnation=self.incarnation)
        await self.end.put(None)

    async def beat(self):
        for number in itertools.count(1):
            running = [{"id": id, "attempt": attempt} for id, attempt in self.running]
            beat = {"incarnation": self.incarnation, "number": number, "reportsPending": 0}
            beat |= {"intervalMs": round(self.interval * 1000), "running": running, "features": FEATURES}
            with contextlib.suppress(*AWAY):
                await self.nc.publish(f"conclave.{FLEET}.agent.heartbeat.{AGENT}", json.dumps(beat).encode())
            await asyncio.sleep(self.interval)

    async def on_orders(self, message):
        if (orders := json.loads(message.data))["term"] >= self.term:
            self.heed(orders)

    async def on_inbox(self, message):
        said = json.loads(message.data)
        is_work = said["kind"] == "work"
        is_for_us = said["to"] == self.incarnation if is_work else self.is_member
        if not is_for_us:
            return  # but for another process that has, or had, this id
        self.term = max(self.term, said["term"])
        answer = {"incarnation": self.incarnation, "isLeading": False, "term": self.term, "sequence": 0}
        if message.reply:  # answer first, work afterwards
            await message.respond(json.dumps(answer).encode())
        if is_work and said["term"] == self.term:
            self.take(said)

    async def on_backlog(self, message):
        asked = json.loads(message.data)
        attempt = self.writers.get((asked["id"], asked["attempt"]))
        count, kept = (attempt.count, attempt.pieces) if attempt else (0, [])
        pieces = [each for each in kept if each["number"] > asked["after"]][:10]  # the reader asks for more
        await message.respond(json.dumps({"count": count, "pieces": pieces}).encode())

    def take(self, work):
        if work["isUnknown"]:
            self.spawn(self.join())
        for task in work["assign"]:
            key = (task["id"], task["attempt"])
            if key not in self.running and key not in self.ended:
                attempt = Attempt(self, task)
                self.running[key] = handler = asyncio.create_task(attempt.run())
                self.spawn(self.finish(key, attempt, handler))
        for each in work["abort"]:
            if handler := self.running.get((each["id"], each["attempt"])):
                handler.cancel()
        for proposal in work["vote"]:
            ballot = self.ballots.setdefault(proposal["id"], vote(proposal))
            self.spawn(self.ask("ballot", proposal=proposal["id"], decision=ballot))

    async def finish(self, key, attempt, handler):
        await asyncio.wait({handler}, timeout=0.25)
        if not handler.done() and await attempt.report(kind="started", agoMs=250) == "stale":
            handler.cancel()  # the task is not ours any more
        await asyncio.wait({handler})
        if handler.cancelled():
            await attempt.report(kind="returned")
        elif isinstance(error := handler.exception(), Suspend):
            await attempt.report(kind="suspended", wake={"messages": "any"})
        elif error:
            await attempt.report(kind="failed", error={"message": repr(error)}, isFinal=False)
        else:
            changes = {"changes": {"read": attempt.read}} if attempt.read else {}
            await attempt.report(kind="completed", result=handler.result(), **changes)
        self.ended.append(key)
        del self.running[key]
        if attempt.count:
            asyncio.get_running_loop().call_later(60, self.writers.pop, key)


async def main():
    nc = await nats.connect(SERVER, max_reconnect_attempts=-1, inbox_prefix=f"_INBOX_agent.{FLEET}.{AGENT}")
    async with asyncio.TaskGroup() as group:
        agent = Agent(nc, group.create_task)
        for each in (signal.SIGTERM, signal.SIGINT):
            asyncio.get_running_loop().add_signal_handler(each, lambda: group.create_task(agent.leave()))
        await nc.subscribe(f"_conclave.{FLEET}.inbox.{AGENT}", cb=agent.on_inbox)
        await nc.subscribe(f"conclave.{FLEET}.agent.orders.*", cb=agent.on_orders)
        await nc.subscribe(f"conclave.{FLEET}.backlog.{AGENT}", cb=agent.on_backlog)
        await agent.join()
        group.create_task(agent.beat())
        sys.exit(await agent.end.get())


asyncio.run(main())
