/** For each fixed limit that refuses input: how to exceed it by a factor, and the refusal that must follow. */
import { enqueueActions, setup } from 'xstate';
import type { ErrorCode } from '../../src/domain/base/errors.ts';
import type { Fleet, Handler, JoinOptions } from '../../src/index.ts';
import { defineMachine, fromTask } from '../../src/machines/index.ts';
import { workflowOf, type WorkflowAttempt } from '../../src/runtime/agent/workflows/workflow-attempt.ts';
import { sample } from '../support/sample.ts';

/** By what factor the larger of the two inputs exceeds its limit. */
export const FAR_TIMES = sample({ large: 10, small: 4 });

export interface Scene {
  readonly fleet: Fleet;
  /** How many times the limit the input is. */
  readonly times: number;
  /** Starts an agent. */
  readonly join: (options: Partial<JoinOptions>) => Promise<unknown>;
}

export interface Excess {
  /** The start of the limit's row in docs/reference/limits.md. */
  readonly limit: string;
  /** Tells several ways to exceed one limit apart. */
  readonly by?: string;
  readonly code: ErrorCode;
  /** What the message must name. */
  readonly names: RegExp;
  /** Waiting could help, so the refusal may take as long as a call's timeout. */
  readonly mayWait?: true;
  /** Rejects with the refusal. */
  readonly exceed: (scene: Scene) => Promise<unknown>;
}

const KIB = 1_024;
const YEAR_MS = 365 * 86_400_000;
const text = (length: number): string => 'x'.repeat(length);
const many = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const words = (length: number): string[] => many(length, (i) => `w${i}`);

/** Rejects with the error of a task of the type `run`. */
async function failureOf({ fleet, join }: Scene, tasks: JoinOptions['tasks']): Promise<void> {
  await join({ tasks });
  const { error } = await (await fleet.submit({ type: 'run', maxRetries: 0 })).outcome();
  if (error !== undefined) throw Object.assign(new Error(error.message), { code: error.code });
}

const handler =
  (run: (context: Parameters<Handler>[1], times: number) => unknown) =>
  (scene: Scene): Promise<void> =>
    failureOf(scene, { run: (_, context) => run(context, scene.times) });

/** For limits that the steps never reach, but other agents can. */
const primitive = (run: (attempt: WorkflowAttempt, times: number) => unknown) =>
  handler((context, times) => run(workflowOf(context), times));

type Enqueue = Parameters<Parameters<typeof enqueueActions>[0]>[0]['enqueue'];

/** A machine whose entry action is `enter`. */
const machine = (enter: (enqueue: Enqueue, times: number) => void) => (scene: Scene) => {
  const chart = setup({ actors: { leaf: fromTask('leaf') } }).createMachine({
    entry: enqueueActions(({ enqueue }) => enter(enqueue as unknown as Enqueue, scene.times)),
    on: { tick: {} },
  });
  return failureOf(scene, [defineMachine('run', chart).handle()]);
};

const submit =
  (fields: (times: number) => object) =>
  ({ fleet, times }: Scene): Promise<unknown> =>
    fleet.submit({ type: 'job', ...fields(times) });

/** Makes all calls at once. Exactly `accepted` of them must succeed, and all others must fail alike. */
async function burst(calls: readonly Promise<unknown>[], accepted: number): Promise<void> {
  const ends = await Promise.allSettled(calls);
  const errors = ends.flatMap((each) =>
    each.status === 'rejected' ? [each.reason as Error & { code: string }] : [],
  );
  const codes = new Set(errors.map(({ code }) => code));
  if (codes.size > 1 || calls.length - errors.length !== accepted)
    throw new Error(`${calls.length - errors.length} were accepted, and the others got ${[...codes].join()}`);
  throw errors[0] ?? new Error('none was refused');
}

async function sleeper({ fleet, join }: Scene): Promise<string> {
  await join({ tasks: { run: (_, { sleep }) => sleep('year', YEAR_MS) } });
  const { id } = await fleet.submit({ type: 'run' });
  while ((await fleet.task(id)).status !== 'suspended');
  return id;
}

const full = { code: 'LIMIT_REACHED' } as const;
const large = { code: 'TOO_LARGE' } as const;
const invalid = { code: 'INVALID' } as const;

const ofFleets: readonly Excess[] = [
  {
    limit: '[schedules]',
    ...full,
    names: /1000 schedules/,
    exceed: ({ fleet, times }) =>
      burst(
        words(times * 1_000).map((name) => fleet.schedule(name, { everyMs: YEAR_MS, task: { type: 'job' } })),
        1_000,
      ),
  },
  {
    limit: '[concurrency and rate limits]',
    ...full,
    names: /1000 limits/,
    exceed: ({ fleet, times }) =>
      burst(
        words(times * 1_000).map((name) => fleet.limit(`type:${name}`, { running: 1 })),
        1_000,
      ),
  },
  {
    limit: 'seats of a panel',
    by: 'with seats',
    ...invalid,
    names: /panel.*64/,
    exceed: ({ fleet, times }) => fleet.propose({ type: 'plan', panel: words(times * 64) }),
  },
  {
    limit: 'seats of a panel',
    by: 'with choices',
    ...invalid,
    names: /choices.*64/,
    exceed: ({ fleet, times }) =>
      fleet.propose({ type: 'plan', panel: ['judge'], choices: words(times * 64) }),
  },
  {
    limit: 'pauses',
    ...full,
    names: /1000 pauses/,
    exceed: ({ fleet, times }) =>
      burst(
        words(times * 1_000).map((name) => fleet.pause(`type:${name}`)),
        1_000,
      ),
  },
  {
    limit: 'unread messages',
    by: 'to a task that sleeps',
    ...full,
    names: /1000 messages/,
    exceed: async (scene) => {
      const id = await sleeper(scene);
      await burst(
        many(scene.times * 1_000, (i) => scene.fleet.send(id, i)),
        1_000,
      );
    },
  },
  {
    limit: 'unread messages',
    by: 'with idempotency keys',
    ...full,
    names: /1000 messages/,
    exceed: async (scene) => {
      const id = await sleeper(scene);
      await burst(
        words(scene.times * 1_000).map((idempotencyKey) => scene.fleet.send(id, 1, { idempotencyKey })),
        1_000,
      );
    },
  },
  {
    limit: 'unread messages',
    by: 'to a task that waits for an agent',
    ...full,
    mayWait: true,
    names: /1000 messages/,
    exceed: async ({ fleet, times }) => {
      const task = await fleet.submit({ type: 'job' });
      await burst(
        many(times * 1_000, (i) => task.send(i)),
        1_000,
      );
    },
  },
  {
    limit: 'unread messages',
    by: 'in bytes',
    ...full,
    names: /1048576 bytes/,
    exceed: async (scene) => {
      const id = await sleeper(scene);
      await burst(
        many(scene.times * 10, () => scene.fleet.send(id, text(100 * KIB))),
        10,
      );
    },
  },
  {
    limit: 'message',
    ...large,
    names: /bytes/,
    exceed: async (scene) => scene.fleet.send(await sleeper(scene), text(scene.times * 32 * KIB * KIB)),
  },
];

const ofWorkflows: readonly Excess[] = [
  {
    limit: 'saved value',
    ...large,
    names: /step big|value big/,
    exceed: handler(({ step }, times) => step('big', () => text(times * 32 * KIB * KIB))),
  },
  {
    limit: 'saved values',
    by: 'of steps at once',
    ...large,
    names: /10000/,
    exceed: handler(({ step }, times) =>
      Promise.all(words(times * 10_000).map((name) => step(name, () => 1))),
    ),
  },
  {
    limit: 'saved values',
    by: 'of saves at once',
    ...large,
    names: /10000/,
    exceed: handler(({ save }, times) => Promise.all(words(times * 10_000).map((name) => save(name, 1)))),
  },
  {
    limit: 'saved values',
    by: 'of sleeps at once',
    ...large,
    names: /10000/,
    exceed: handler(({ sleep }, times) => Promise.all(words(times * 10_000).map((name) => sleep(name, 1)))),
  },
  {
    limit: 'tasks in one `call`',
    ...large,
    names: /call all/,
    exceed: handler(({ call }, times) =>
      call(
        'all',
        many(times * 30_000, () => ({ type: 'leaf' })),
      ),
    ),
  },
  {
    limit: 'started tasks',
    ...large,
    names: /1000|bytes/,
    exceed: primitive((attempt, times) =>
      attempt.commit({ starts: words(times * 1_000).map((key) => ({ key, task: { type: 'leaf' } })) }),
    ),
  },
  {
    limit: '`cleanupMs`',
    ...invalid,
    names: /cleanupMs/,
    exceed: primitive((attempt, times) => attempt.commit({ cleanupMs: times * YEAR_MS })),
  },
  {
    limit: 'open children, votes and requests',
    by: 'of a report',
    ...large,
    names: /1000|entryBytesMax|bytes/,
    exceed: primitive((attempt, times) =>
      attempt.commit({ children: words(times * 1_000).map((key) => ({ key, task: { type: 'leaf' } })) }),
    ),
  },
  {
    limit: 'open children, votes and requests',
    by: 'of a machine',
    ...large,
    names: /1000 open children/,
    exceed: machine((enqueue, times) => {
      for (const id of words(times * 1_000)) enqueue.spawnChild('leaf', { id });
    }),
  },
  {
    limit: 'levels of descendants',
    ...large,
    names: /8 levels/,
    exceed: async ({ fleet, join, times }) => {
      const run: Handler = ({ payload }, { call }) =>
        payload === 0 ? 0 : call('next', { type: 'run', payload: Number(payload) - 1, maxRetries: 0 });
      await join({ tasks: { run } });
      await (await fleet.submit({ type: 'run', payload: times * 8, maxRetries: 0 })).outcome();
      const failed = await fleet.tasks({ status: 'failed' });
      const tasks = await Promise.all(failed.tasks.map(({ id }) => fleet.task(id)));
      const error = tasks.find((task) => task.error?.name !== 'ChildFailed')?.error;
      throw Object.assign(new Error(error?.message), { code: error?.code });
    },
  },
  {
    limit: 'changes of one save or suspension',
    ...large,
    names: /1000|bytes/,
    exceed: primitive((attempt, times) =>
      attempt.commit({ sends: many(times * 1_000, (message) => ({ to: { child: 'c' }, message })) }),
    ),
  },
  {
    limit: 'name, key, note',
    ...invalid,
    names: /name/,
    exceed: handler(({ save }, times) => save(text(times * 255), 1)),
  },
  {
    limit: 'active states',
    ...invalid,
    names: /states/,
    exceed: primitive((attempt, times) => attempt.commit({ states: words(times * 64) })),
  },
  {
    limit: 'one value or log line',
    ...large,
    names: /65536|64 KiB/,
    exceed: handler(({ write }, times) => write(text(times * 64 * KIB))),
  },
  {
    limit: 'stored state',
    by: 'in context',
    ...large,
    names: /bytes/,
    exceed: machine((enqueue, times) => enqueue.assign({ text: text(times * 32 * KIB * KIB) })),
  },
  {
    limit: 'stored state',
    by: 'in timers',
    ...large,
    names: /timers/,
    exceed: machine((enqueue, times) => {
      for (let i = 0; i < times * 5_000; i += 1) enqueue.raise({ type: 'tick' }, { delay: 1_000 });
    }),
  },
  {
    limit: 'transitions of one XState actor for one event',
    ...invalid,
    names: /10000 transitions/,
    exceed: machine((enqueue, times) => {
      for (let i = 0; i < times * 10_000; i += 1) enqueue.raise({ type: 'tick' });
    }),
  },
];

const nested = (levels: number): unknown => (levels === 0 ? 1 : [nested(levels - 1)]);

const ofFields: readonly Excess[] = [
  {
    limit: 'page of a list',
    ...invalid,
    names: /limit/,
    exceed: ({ fleet, times }) => fleet.tasks({ limit: times * 500 }),
  },
  {
    limit: 'client request over NATS',
    ...large,
    names: /bytes/,
    exceed: ({ fleet, times }) =>
      // Without an approval, the payloads would be uploaded.
      fleet.submitMany(many(times * 10, () => ({ type: 'job', payload: text(103 * KIB), approval: {} }))),
  },
  {
    limit: 'fleet, agent id',
    ...invalid,
    names: /id/,
    exceed: ({ join, times }) => join({ id: text(times * 63) }),
  },
  {
    limit: 'task type, schedule',
    ...invalid,
    names: /type/,
    exceed: submit((times) => ({ type: text(times * 63) })),
  },
  {
    limit: 'person',
    ...invalid,
    names: /people/,
    exceed: ({ fleet, times }) => fleet.openProposal({ type: 'go', people: [text(times * 127)] }),
  },
  {
    limit: 'capabilities',
    ...invalid,
    names: /requiredCapabilities/,
    exceed: submit((times) => ({ requiredCapabilities: words(times * 256) })),
  },
  {
    limit: 'agent priority',
    ...invalid,
    names: /priority/,
    exceed: ({ join, times }) => join({ priority: times * 1e6 }),
  },
  {
    limit: 'slots',
    ...invalid,
    names: /slots/,
    exceed: ({ join, times }) => join({ slots: times * 10_000 }),
  },
  {
    limit: 'group',
    ...invalid,
    names: /group/,
    exceed: submit((times) => ({ group: `tenant:${text(times * 255)}` })),
  },
  {
    limit: 'own [tags]',
    ...invalid,
    names: /tags/,
    exceed: submit((times) => ({ tags: Array.from({ length: times * 10 }, (_, i) => `t${i}`) })),
  },
  {
    limit: 'length of a tag',
    ...invalid,
    names: /tags/,
    exceed: submit((times) => ({ tags: [text(times * 128)] })),
  },
  {
    limit: '[`carried`]',
    ...invalid,
    names: /carried/,
    exceed: submit((times) => ({ carried: { tenant: text(times * 2 * KIB) } })),
  },
  { limit: '`cost`', ...invalid, names: /cost/, exceed: submit((times) => ({ cost: times * 1e12 })) },
  {
    limit: 'task priority',
    ...invalid,
    names: /priority/,
    exceed: submit((times) => ({ priority: times * 10 })),
  },
  {
    limit: 'retries',
    ...invalid,
    names: /maxRetries/,
    exceed: submit((times) => ({ maxRetries: times * 1_000 })),
  },
  {
    limit: 'delay, backoff',
    ...invalid,
    names: /delayMs/,
    exceed: submit((times) => ({ delayMs: times * YEAR_MS })),
  },
  {
    limit: 'nesting of a value',
    ...invalid,
    names: /payload/,
    exceed: submit((times) => ({ payload: nested(times * 32) })),
  },
  {
    limit: 'key, label value',
    ...invalid,
    names: /idempotencyKey/,
    exceed: submit((times) => ({ idempotencyKey: text(times * 255) })),
  },
  {
    limit: 'target',
    ...invalid,
    names: /target/,
    exceed: submit((times) => ({ target: text(times * KIB) })),
  },
  {
    limit: 'description',
    ...invalid,
    names: /description/,
    exceed: ({ fleet, times }) => fleet.openProposal({ type: 'go', description: text(times * 4 * KIB) }),
  },
  {
    limit: 'cursor',
    ...invalid,
    names: /cursor/,
    exceed: ({ fleet, times }) => fleet.tasks({ cursor: text(times * 64) }),
  },
  {
    limit: 'ids in one',
    ...invalid,
    names: /ids/,
    exceed: async ({ fleet, times }) => {
      const { id } = await fleet.submit({ type: 'job' });
      await fleet.cancelMany({ ids: many(times * 1_000, () => id) });
    },
  },
];

export const excesses: readonly Excess[] = [...ofFleets, ...ofWorkflows, ...ofFields];

export function titleOf({ limit, by }: Excess): string {
  return by === undefined ? limit : `${limit}, ${by}`;
}
