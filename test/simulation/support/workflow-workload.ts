/**
 * Workflows under faults. Each follows a random script of steps and waits, while its client sends it numbered messages. Checks that a
 * saved step never runs again, that no message is read twice, that those of one type are read in order, and that each child is
 * submitted once (by its mark, which the checker counts). Also that a caught failure and the winner of a race stay the same, and that a
 * cancelled workflow cleans up. The run itself checks that every task ends.
 */
import { throwIfBroken } from '../../../src/simulation/broken-agents.ts';
import type {
  ChildOutcome,
  WorkflowContext,
  WorkflowHandler,
  RunningTask,
  TaskHandle,
  TaskOutcome,
} from '../../../src/index.ts';
import { markDivergence } from '../../../src/runtime/agent/attempts/divergence.ts';
import { workflowOf } from '../../../src/runtime/agent/workflows/workflow-attempt.ts';
import { Cancelled } from '../../../src/values/errors/cancelled.ts';
import type { Fleet } from '../../../src/sdk/fleet.ts';
import type { SeededRandom } from '../../../src/simulation/index.ts';
import { decodeEntry } from '../../../src/wire/encoding/entry.ts';
import { fromJsonText } from '../../../src/wire/encoding/json-text.ts';
import type { Workload, WorkloadOptions } from './workload.ts';
import { followRules } from '../../../src/sdk/definition/context.ts';

const moves = [
  'step',
  'step',
  'steps',
  'beside',
  'sleep',
  'call',
  'nest',
  'ask',
  'caught',
  'race',
  'select',
  'diverge',
  'a',
  'a',
  'b',
] as const;
type Move = (typeof moves)[number];
const CLEANUP_MS = 3_600_000;
const messageTypes = ['a', 'b'] as const;

interface Script {
  readonly mark: string;
  readonly moves: readonly Move[];
  readonly cleansUp?: boolean;
}

/** What a workflow returns: the result of each step, and the numbers of the messages that it read. */
interface Seen {
  readonly steps: Record<string, unknown>;
  readonly a: number[];
  readonly b: number[];
}

/** Enough for the failures that steps throw on purpose, and for most losses. */
const retries = { maxRetries: 12, backoff: { firstMs: 100, maxMs: 2_000 } };
/** The last two: the workflow has ended, and may have been dropped. */
const expected = new Set(['NO_LEADER', 'TIMEOUT', 'NO_NATS', 'LIMIT_REACHED', 'ALREADY_ENDED', 'NOT_FOUND']);
const expectedFailure = /needs ledger format|on purpose|agent agent-\d+ /;

export class Workflows {
  readonly #options: WorkloadOptions;
  /** By `task/name`: the attempt that saved the step, and its value. */
  readonly #saved = new Map<string, { readonly attempt: number; readonly value: unknown }>();
  readonly #read = new Set<string>();
  /** Workflows that were given `Cancelled`, other than by the loser of a race. */
  readonly #told = new Set<string>();

  constructor(options: WorkloadOptions) {
    this.#options = options;
    const { world, name } = options.fleet;
    world.ledger(name).stream.consume(1, { hear: ({ data }) => this.#stored(data), gone: () => undefined });
  }

  handlerOn(hostId: string): WorkflowHandler {
    const { fleet, checker, broken = new Set() } = this.#options;
    const random = this.#options.random.fork(`workflows/${hostId}`);
    return async (task, context) => {
      checker.handlerStarted(hostId, task);
      const { clock } = fleet.world.host(hostId).ports(fleet.name);
      const seen: Seen = { steps: {}, a: [], b: [] };
      const pause = () => new Promise<void>((resolve) => clock.setTimeout(resolve, random.below(300)));
      const step = async (name: string): Promise<void> => {
        seen.steps[name] = await context.step(name, async () => {
          const saved = this.#saved.get(`${task.id}/${name}`);
          // An earlier attempt may not know yet that it is stale.
          if (saved !== undefined && saved.attempt <= task.attempt)
            checker.note(
              `attempt ${task.attempt} of ${task.id} runs step ${name}, which attempt ${saved.attempt} saved`,
            );
          await pause();
          throwIfBroken(broken, hostId);
          if (random.next() < 0.05) throw Object.assign(new Error('on purpose'), { stack: '' });
          return `${hostId} ${task.attempt}`;
        });
      };
      const script = task.payload as Script;
      if (script.cleansUp) {
        followRules(context, { cleanupMs: CLEANUP_MS });
        await context.step('acquire', () => null);
      }
      try {
        for (const [i, move] of script.moves.entries())
          await this.#play(move, `${move}-${i}`, { task, context, step, pause, seen });
      } catch (error) {
        if (error instanceof Cancelled) await context.step('release', () => null, { cancellable: false });
        throw error;
      }
      return seen;
    };
  }

  /** Starts workflows until the time is over. */
  keepStarting(client: Fleet): Workload {
    const { fleet, untilMs, askMs } = this.#options;
    const random = this.#options.random.fork('workflows');
    const workload = { pending: 0 };
    let started = 0;
    const next = (): void => {
      if (fleet.world.now >= untilMs) return;
      started += 1;
      workload.pending += 1;
      const run = this.#run(client, `flow-${started}`, random.fork(String(started)));
      fleet.world.track(run);
      void run.catch((error: unknown) => this.#excuse(error)).then(() => (workload.pending -= 1));
      fleet.world.after(4 * random.within(askMs), next);
    };
    next();
    return workload;
  }

  async #play(move: Move, name: string, { task, context, step, pause, seen }: Playing): Promise<unknown> {
    const mark = `${(task.payload as Script).mark}/${name}`;
    switch (move) {
      case 'step':
        return step(name);
      case 'diverge':
        // Some attempts cannot follow the task. A later offer can.
        if (task.attempt % 4 !== 2) return null;
        return workflowOf(context).fail(
          markDivergence(Object.assign(new Error('diverged on purpose'), { stack: '' }), {
            expected: { name },
            instead: null,
          }),
        );
      case 'steps':
        return Promise.all([1, 2, 3].map((n) => step(`${name}.${n}`)));
      case 'beside':
        return Promise.all([context.sleep(name, 200), step(`${name}.1`).then(() => step(`${name}.2`))]);
      case 'caught': {
        // It would succeed in the next attempt, and then both ways would be taken.
        const risky = context.step(name, () =>
          task.attempt % 2 === 0 ? null : Promise.reject(Object.assign(new Error('caught'), { stack: '' })),
        );
        return this.#keep(
          context,
          name,
          await risky.then(
            () => 'tried',
            (error: unknown) => (error instanceof Cancelled ? Promise.reject(error) : 'caught'),
          ),
        );
      }
      case 'race':
        return this.#keep(
          context,
          name,
          await Promise.race([1, 2].map((n) => context.step(`${name}.${n}`, () => pause().then(() => n)))),
        );
      case 'select': {
        const losers = new AbortController();
        const waits = [100, 100].map((ms, n) =>
          context.sleep(`${name}.${n}`, ms, { signal: losers.signal }).then(() => n),
        );
        const winner = await Promise.race([...waits, context.step(name, () => pause().then(() => 'step'))]);
        losers.abort();
        return this.#keep(context, name, winner);
      }
      case 'sleep':
        return context.sleep(name, 1_500);
      case 'call': {
        const children = [1, 2].map((n) => ({
          type: 'work',
          payload: { mark: `${mark}.${n}` },
          maxRetries: 1,
        }));
        return context.call(name, children, { settled: true }).then((all) => this.#checkChildren(all));
      }
      case 'nest': {
        const child = { type: 'flow', payload: { mark, moves: ['step', 'sleep'] }, ...retries };
        return context.call(name, child, { settled: true }).then((one) => this.#checkChildren([one]));
      }
      case 'ask': {
        const { id, status } = await context.ask(name, { type: 'policy', timeoutMs: 3_000 });
        this.#options.checker.decisionTold(id, status);
        return status;
      }
      case 'a':
      case 'b': {
        const message = await context.receive<{ n: number }>(name, { type: move, timeoutMs: 2_500 });
        return message !== null && seen[move].push(message.n);
      }
    }
  }

  /** Saves what the first attempt to get here saw, and compares every later one with it. */
  async #keep(context: WorkflowContext, name: string, seen: unknown): Promise<void> {
    const first = await context.step(`${name}.seen`, () => seen);
    if (first !== seen)
      this.#options.checker.note(`${name} gave ${String(first)}, and on replay ${String(seen)}`);
  }

  #checkChildren(outcomes: readonly ChildOutcome[]): void {
    for (const { id, status } of outcomes) this.#options.checker.outcomeTold(id, status);
  }

  async #run(client: Fleet, mark: string, random: SeededRandom): Promise<void> {
    const { checker, fleet } = this.#options;
    const script = Array.from({ length: 2 + random.below(6) }, () => moves[random.below(moves.length)]);
    const cancels = random.next() < 0.2;
    const payload = { mark, moves: script, cleansUp: cancels && random.next() < 0.5 };
    const task = await client.submit({ type: 'flow', payload, ...retries });
    checker.acknowledged(mark, task.id);
    const pause = () => new Promise<void>((resolve) => fleet.world.after(random.below(2_000), resolve));
    const others = [
      ...messageTypes.map((type) => this.#send(task, type, pause)),
      cancels ? pause().then(() => task.cancel()) : Promise.resolve(),
    ].map((each) => each.catch((error: unknown) => this.#excuse(error)));
    this.#check(await task.outcome(), cancels);
    await Promise.all(others);
  }

  /** One after the other, so that their numbers are in the ledger's order. Stops at the first that may not have been stored. */
  async #send(task: TaskHandle, type: string, pause: () => Promise<void>): Promise<void> {
    for (let n = 0; n < 3; n += 1) {
      await task.send({ type, n });
      await pause();
    }
  }

  #check({ id, status, result, error }: TaskOutcome, mayBeCancelled: boolean): void {
    const { checker } = this.#options;
    checker.outcomeTold(id, status);
    if (this.#told.has(id) && this.#saved.has(`${id}/acquire`) && !this.#saved.has(`${id}/release`))
      checker.note(`workflow ${id} was cancelled without its cleanup`);
    if (status !== 'completed') {
      const isExpected = status === 'cancelled' ? mayBeCancelled : expectedFailure.test(error?.message ?? '');
      if (!isExpected) checker.note(`workflow ${id} is ${status}: ${error?.message ?? ''}`);
      return;
    }
    const seen = result as Seen;
    for (const type of messageTypes)
      if (seen[type].some((n, i) => n !== i))
        checker.note(`workflow ${id} read the messages of type ${type} as ${seen[type].join(', ')}`);
    for (const [name, value] of Object.entries(seen.steps))
      if (value !== this.#saved.get(`${id}/${name}`)?.value)
        checker.note(`workflow ${id} got ${String(value)} from step ${name}, which the ledger does not have`);
  }

  #stored(data: Uint8Array): void {
    const { checker } = this.#options;
    for (const event of decodeEntry(data)?.events ?? []) {
      if (event.type !== 'task.saved') continue;
      for (const { name, value, kind, journal } of event.values ?? []) {
        if (journal?.mark === 'cancelled' && !/^(race|select)/.test(name)) this.#told.add(event.id);
        if (kind !== 'step') continue;
        const key = `${event.id}/${name}`;
        if (this.#saved.has(key)) checker.note(`step ${key} is saved twice`);
        this.#saved.set(key, { attempt: event.attempt, value: fromJsonText(value) });
      }
      for (const key of (event.read ?? []).map((number) => `${event.id}/${number}`)) {
        if (this.#read.has(key)) checker.note(`message ${key} is read twice`);
        this.#read.add(key);
      }
    }
  }

  #excuse(error: unknown): void {
    if (!expected.has((error as { code?: string }).code ?? ''))
      this.#options.checker.note(`a call about a workflow failed: ${String(error)}`);
  }
}

interface Playing {
  readonly task: RunningTask;
  readonly context: WorkflowContext;
  readonly step: (name: string) => Promise<void>;
  readonly pause: () => Promise<void>;
  readonly seen: Seen;
}
