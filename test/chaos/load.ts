/**
 * The clients of a chaos run. They submit proposals and tasks at a steady rate (an open loop with a bound on outstanding tasks),
 * including tasks that need approval, workflows, workflows with large values, and busy instances of a machine. Every reply goes to the audit.
 */
import { createHash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { ConclaveError } from '../../src/domain/base/errors.ts';
import type { SeededRandom } from '../../src/simulation/engine/random.ts';
import type { Fleet, TaskHandle, TaskInput } from '../../src/index.ts';
import { tally as tallyMachine } from '../support/tally-machine.ts';
import type { PublicEvent } from './audit.ts';
import { persistently } from './persistently.ts';
import { NOTES } from './workflows.ts';

export interface LoadOptions {
  /** Gets the error of each call that failed. */
  readonly onRefusal: (error: unknown) => void;
  readonly fleet: Fleet;
  readonly random: SeededRandom;
  readonly tasksPerSecond: number;
  readonly proposalsPerSecond: number;
  /** Only one in this many workflows with large values is started. */
  readonly largeValuesDivisor: number;
  readonly tell: (told: PublicEvent) => void;
}

/** How many calls of a kind there were, and how they ended. */
export interface Tally {
  readonly asked: number;
  readonly answered: number;
  readonly refused: number;
}

type Counted = { -readonly [K in keyof Tally]: Tally[K] };

export interface LoadFigures {
  /** Submitted tasks and proposals, and the outcomes of the acknowledged ones. */
  readonly calls: {
    readonly tasks: Tally;
    readonly outcomes: Tally;
    readonly proposals: Tally;
    readonly decisions: Tally;
  };
  /** Tasks that were skipped because too many were outstanding. */
  readonly heldBack: number;
  /** Failed calls, counted by error. */
  readonly refused: Readonly<Record<string, number>>;
  readonly seconds: number;
  /** Seconds in which a task was acknowledged. */
  readonly secondsAtWork: number;
}

export interface Load {
  readonly figures: LoadFigures;
  /** Resolves when a request that starts after this call is acknowledged. Rejects on a permanent refusal. */
  untilAcknowledged(): Promise<void>;
  /** Stops submitting, removes the schedule, and resolves when every request has been answered. */
  stop(): Promise<void>;
}

const SCHEDULE = 'each_second';
const TURN_MS = 20;
/** The limit on tasks that are unacknowledged or unfinished. */
const OUTSTANDING_MAX = 5_000;
const APPROVAL_MS = 8_000;
/** The largest batch that a fleet accepts. */
const BATCH_MAX = 1_000;
/** The share of tasks that are submitted in batches. */
const BATCHED_SHARE = 0.8;

/** The share of single submits that are workflows. */
const WORKFLOW_SHARE = 0.07;
/** The share of workflows that are sagas, and the share of sagas that are cancelled. */
const SAGA_SHARE = 0.4;
const CANCELLED_SHARE = 0.4;
const TENANTS = 5;
/** One workflow with large values starts this often. It writes about 1.4 MB to the value stream, and sleeps until it is cold. */
const ARCHIVE_EVERY_MS = 3_000;
const ARCHIVE_SLEEP_MS = 6_000;
const FILE_BYTES = 280_000;
/** With each of those starts an instance, which gets this many requests, and so is resident nearly all the time. */
const REQUESTS = 30;
const REQUEST_PAUSE_MS = 200;

/** Sets a schedule, and limits at four times the usual demand, so that they hold the backlog after each fault. */
export async function setLimitsAndSchedule(fleet: Fleet, tasksPerSecond: number): Promise<void> {
  await fleet.limit('type:slow', { running: Math.ceil(tasksPerSecond * 0.024) });
  await fleet.limit('tenant:*', { starts: Math.ceil(tasksPerSecond * 0.08), perMs: 1_000 });
  await fleet.schedule(SCHEDULE, { everyMs: 1_000, task: { type: 'echo', payload: { mark: -1 } } });
}

export function startLoad({
  fleet,
  random,
  tasksPerSecond,
  proposalsPerSecond,
  largeValuesDivisor,
  tell,
  onRefusal,
}: LoadOptions): Load {
  const calls = {
    tasks: nothingYet(),
    outcomes: nothingYet(),
    proposals: nothingYet(),
    decisions: nothingYet(),
  };
  let heldBack = 0;
  const refused = new Map<string, number>();
  const pending = new Set<Promise<void>>();
  const atWork = new Set<number>();
  const startedAt = performance.now();
  let stoppedAt: number | null = null;
  let mark = 0;
  let outstanding = 0;
  let due = { tasks: 0, proposals: 0 };

  const refuse = (error: unknown): void => {
    const code = error instanceof ConclaveError ? error.code : String(error);
    onRefusal(error);
    refused.set(code, (refused.get(code) ?? 0) + 1);
  };
  const track = (call: Promise<void>): void => {
    const settled = call
      .catch((error: unknown) => {
        refuse(error);
      })
      .finally(() => pending.delete(settled));
    pending.add(settled);
  };
  const follow = async (handle: TaskHandle): Promise<void> => {
    const { id, status, result } = await counted(calls.outcomes, 1, handle.outcome());
    tell({ kind: 'ended', id, status, result: result ?? null });
  };
  const retried = <T>(call: () => Promise<T>): Promise<T> => persistently(call, refuse);
  const submit = async (tasks: number): Promise<void> => {
    const marks = Array.from({ length: tasks }, () => mark++);
    outstanding += tasks;
    try {
      const inputs = marks.map((each) => someTask(each, random));
      const [first] = inputs;
      const submitted =
        tasks === 1 && first !== undefined
          ? fleet.submit(first).then((handle) => [handle])
          : fleet.submitMany(inputs);
      const handles = await counted(calls.tasks, tasks, submitted);
      if (stoppedAt === null) atWork.add(Math.floor((performance.now() - startedAt) / 1_000));
      handles.forEach(({ id }, i) => tell({ kind: 'accepted', mark: marks[i] ?? -1, id }));
      const followed = handles.map(follow);
      followed.forEach(track);
      await Promise.allSettled(followed);
    } finally {
      outstanding -= tasks;
    }
  };
  const propose = async (): Promise<void> => {
    const opened = fleet.openProposal({ type: 'policy', data: { at: mark }, timeoutMs: APPROVAL_MS });
    const id = await counted(calls.proposals, 1, opened);
    tell({ kind: 'opened', id });
    const { status } = await counted(calls.decisions, 1, fleet.decision(id));
    tell({ kind: 'decided', id, outcome: status });
  };
  /** Submits one task, retrying until it is acknowledged. */
  const askOne = async (type = 'echo', payload = {}, options = {}): Promise<TaskHandle> => {
    const given = mark++;
    const input = { type, payload: { mark: given, ...payload }, idempotencyKey: `after-${given}` };
    const handle = await retried(() =>
      counted(calls.tasks, 1, fleet.submit({ ...input, ...options, maxRetries: 20 })),
    );
    tell({ kind: 'accepted', mark: given, id: handle.id });
    track(follow(handle));
    return handle;
  };
  const mayCancel = async (handle: TaskHandle): Promise<void> => {
    if (random.next() >= CANCELLED_SHARE) return;
    await delay(random.below(400));
    await retried(() => handle.cancel()).catch((error: unknown) => {
      if (!['ALREADY_ENDED', 'NOT_FOUND'].includes((error as ConclaveError).code)) throw error;
    });
  };
  /** No call may be given up: a workflow that was stored would wait for its messages for ever. */
  const runWorkflow = async (): Promise<void> => {
    outstanding += 1;
    try {
      const isSaga = random.next() < SAGA_SHARE;
      const handle = await askOne('workflow', { sleepMs: 500, isSaga });
      if (isSaga) await mayCancel(handle);
      for (const number of isSaga ? [] : NOTES)
        await retried(() => handle.send({ type: 'note', number }, { idempotencyKey: `note-${number}` }));
    } finally {
      outstanding -= 1;
    }
  };
  const runArchive = async (): Promise<void> => {
    const file = createHash('shake256', { outputLength: FILE_BYTES / 2 })
      .update(random.id())
      .digest('hex');
    const handle = await askOne('workflow', { sleepMs: ARCHIVE_SLEEP_MS, file });
    await retried(() => handle.send({ file }, { idempotencyKey: 'file' }));
  };
  const runInstance = async (): Promise<void> => {
    const name = `tally-${mark}`;
    const { id } = await askOne('tally', {}, { name });
    const instance = fleet.named(tallyMachine, name);
    for (let number = 0; number < REQUESTS && stoppedAt === null; number += 1) {
      const options = { idempotencyKey: `add-${number}` };
      const { context } = await retried(() => instance.request({ type: 'add', number }, options));
      tell({ kind: 'answered', id, number, numbers: context.numbers });
      await delay(REQUEST_PAUSE_MS);
    }
    await retried(() => instance.send({ type: 'close' }, { idempotencyKey: 'close' }));
  };
  let archivedAt = -Infinity;
  let archivesDue = 0;
  const turn = (sinceMs: number): void => {
    due = {
      tasks: due.tasks + (tasksPerSecond * sinceMs) / 1_000,
      proposals: due.proposals + (proposalsPerSecond * sinceMs) / 1_000,
    };
    const tasks = Math.floor(due.tasks);
    const proposals = Math.floor(due.proposals);
    due = { tasks: due.tasks - tasks, proposals: due.proposals - proposals };
    const room = Math.min(tasks, Math.max(0, OUTSTANDING_MAX - outstanding));
    heldBack += tasks - room;
    const batched = Math.floor(room * BATCHED_SHARE);
    for (let left = batched; left > 0; left -= BATCH_MAX) track(submit(Math.min(left, BATCH_MAX)));
    for (let i = batched; i < room; i++) track(random.next() < WORKFLOW_SHARE ? runWorkflow() : submit(1));
    if (room > 0 && performance.now() - archivedAt >= ARCHIVE_EVERY_MS) {
      archivedAt = performance.now();
      if (archivesDue++ % largeValuesDivisor === 0) track(runArchive());
      track(runInstance());
    }
    if (room > 0 || outstanding < OUTSTANDING_MAX) for (let i = 0; i < proposals; i++) track(propose());
  };
  let latest = startedAt;
  const timer = setInterval(() => {
    const now = performance.now();
    turn(now - latest);
    latest = now;
  }, TURN_MS);

  return {
    get figures() {
      const seconds = ((stoppedAt ?? performance.now()) - startedAt) / 1_000;
      const secondsAtWork = atWork.size;
      return { calls, heldBack, refused: Object.fromEntries(refused), seconds, secondsAtWork };
    },
    untilAcknowledged: () => {
      const asked = askOne().then(() => undefined);
      track(asked);
      return asked;
    },
    stop: async () => {
      clearInterval(timer);
      stoppedAt ??= performance.now();
      await retried(() => fleet.schedule(SCHEDULE, null));
      while (pending.size > 0) await Promise.all(pending);
    },
  };
}

const nothingYet = (): Counted => ({ asked: 0, answered: 0, refused: 0 });

/** Makes the call and records its outcome in the tally. */
async function counted<T>(tally: Counted, count: number, call: Promise<T>): Promise<T> {
  tally.asked += count;
  try {
    const answer = await call;
    tally.answered += count;
    return answer;
  } catch (error) {
    tally.refused += count;
    throw error;
  }
}

/** Most tasks are quick; some fail at first, some are slow, and some need approval. Each returns its mark. */
function someTask(mark: number, random: SeededRandom): TaskInput {
  const dice = random.next();
  if (dice < 0.01) return { type: 'echo', payload: { mark }, approval: { timeoutMs: APPROVAL_MS } };
  if (dice < 0.03) return { type: 'flaky', payload: { mark, failures: 1, value: { mark } } };
  if (dice < 0.05) return { type: 'slow', payload: { mark, ms: 300, value: { mark } } };
  if (dice < 0.06) return { type: 'echo', payload: { mark }, delayMs: 500 };
  if (dice < 0.16) return { type: 'echo', payload: { mark }, group: `tenant:${random.below(TENANTS)}` };
  // Long enough to be omitted from assignments.
  if (dice < 0.21) return { type: 'echo', payload: { mark, padding: 'x'.repeat(2_100) } };
  return { type: 'echo', payload: { mark }, priority: 1 + random.below(10) };
}
