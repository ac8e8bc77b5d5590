/** Random sagas with `undo` are cancelled at every moment of their life, while their agent crashes and their services refuse or time out. */
import { expect, test } from 'vitest';
import { defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { SeededRandom } from '../../src/simulation/index.ts';
import { SEED } from '../support/seed.ts';
import { errors, HOUR, MINUTE, SECOND, shop } from './shop.ts';

const RUNS = 30;
/** The runs begin together, and are cancelled this far apart. */
const APART_MS = 200;
const rounds = Array.from({ length: Number(process.env['SEEDS'] ?? 2) }, (_, round) => round);

const leaves = ['step', 'step', 'step', 'once', 'mail', 'sleep', 'children', 'request'];
const branches = ['loop', 'loop', 'all', 'limited', 'swallow', 'race'];

function programOf(random, depth) {
  const kinds = depth === 0 || random.next() < 0.15 ? leaves : branches;
  const kind = kinds[Math.floor(random.next() * kinds.length)];
  const count = kinds === leaves ? 0 : kind === 'swallow' ? 1 : kind === 'limited' ? 3 : 2;
  return { kind, parts: Array.from({ length: count }, () => programOf(random, depth - 1)) };
}

/** Runs two jobs at a time. As in p-limit, a job that fails starts the next one. */
function limiter() {
  const queue: (() => void)[] = [];
  let free = 2;
  return async (job) => {
    if (free === 0) await new Promise<void>((resolve) => void queue.push(resolve));
    else free -= 1;
    try {
      return await job();
    } finally {
      if (queue.length === 0) free += 1;
      queue.shift()?.();
    }
  };
}

test.for(rounds)('each effect stands in a committed run, or is undone once (%i)', async (round) => {
  const seed = SEED * 1_000 + round;
  const [s, random] = [
    await shop({ seed, settings: round % 2 === 0 ? {} : { coldAfterMs: 1 } }),
    new SeededRandom(seed),
  ];
  const programs = Array.from({ length: RUNS }, () => programOf(random, 3));
  /** For each run, the keys with which each effect was made and undone. */
  const books = programs.map(() => new Map<string, { done: Set<string>; undone: Set<string> }>());
  const wrong: string[] = [];
  let isTroubled = true;
  const happens = (chance) => isTroubled && random.next() < chance;

  /** The service acts once for each key, halfway through a call. The call of a crashed agent goes on. */
  async function service(id, name, kind: 'done' | 'undone', key) {
    await s.slow(100);
    const entry = books[id].getOrInsertComputed(name, () => ({ done: new Set(), undone: new Set() }));
    if (happens(0.08)) throw errors.unavailable();
    if (!entry[kind].has(key) && happens(0.04)) throw new DoNotRetry('refused');
    if (kind === 'done' && entry.undone.size > 0) wrong.push(`${id}: ${name} was made after its undo`);
    entry[kind].add(key);
    await s.slow(100 + 200 * random.next());
    if (happens(0.05)) throw errors.timeout();
  }
  const make =
    (id, name) =>
    ({ key }) =>
      service(id, name, 'done', key);
  const undo =
    (id, name) =>
    ({ key }) =>
      service(id, name, 'undone', key);
  const backoff = { firstMs: 500 };

  const [saga, part] = ['saga', 'part'].map((type) => defineWorkflow(type, { steps: { backoff } }));
  const desk = defineWorkflow('desk');
  async function run(id, { kind, parts }, name, context) {
    const { step, sleep, call, request } = context;
    const jobs = parts.map((each, i) => () => run(id, each, `${name}.${i}`, context));
    if (kind === 'step' || kind === 'once')
      await step(name, make(id, name), { undo: undo(id, name), atMostOnce: kind === 'once' });
    else if (kind === 'mail') await step(name, () => s.slow(200), { undo: false });
    else if (kind === 'sleep') await sleep(name, id % 2 === 0 ? 400 : 40);
    else if (kind === 'children') {
      const children = [0, 1].map((i) => part.task({ id, name: `${name}[${i}]` }));
      await call(name, children, { undo: (info) => undo(id, info.result)(info) });
    } else if (kind === 'request') {
      const to = { type: desk, name: `${id} ${name}`, orStart: null };
      await request(name, to, { id, name }, { undo: undo(id, name) });
    } else if (kind === 'loop') for (const job of jobs) await job();
    else if (kind === 'all') await Promise.all(jobs.map((job) => job()));
    else if (kind === 'limited') await Promise.all(jobs.map(limiter()));
    else if (kind === 'swallow') await jobs[0]().catch(() => null);
    else await Promise.race([jobs[0](), sleep(`${name} is late`, HOUR * 1_000)]);
  }
  const tasks = [
    desk.handle(async (_, { accept, sleep }) => {
      const { message, reply } = await accept('request');
      await sleep('work', 300);
      books[message.id].getOrInsert(message.name, { done: new Set(['request']), undone: new Set() });
      await reply();
    }),
    part.handle(async ({ payload: { id, name } }, { step, commit }) => {
      await step('make', make(id, name), { undo: undo(id, name) });
      await commit();
      return name;
    }),
    saga.handle(async ({ payload: id }, context) => {
      const { step, undoAll } = context;
      // A `catch` may have left branches behind, which the commit must not overlap.
      const open = new Set<Promise<unknown>>();
      const tracked =
        (begin) =>
        (...args) => {
          const work = begin(...args);
          open.add(work);
          return work;
        };
      const names = ['step', 'call', 'request', 'sleep'];
      const own = Object.fromEntries(names.map((name) => [name, tracked(context[name])]));
      await run(id, programs[id], 'n', {
        ...own,
        sleep: (name, ms) => (ms > HOUR ? context : own).sleep(name, ms),
      });
      for (const work of open)
        await work
          .then(
            () => null,
            () => null,
          )
          .then(async () => {
            for (let jobs = 0; jobs < 50; jobs += 1) await Promise.resolve();
          });
      if (id % 7 === 0) return undoAll();
      await step('ship', make(id, 'ship'), { commits: true });
      await step('bill', () =>
        s
          .slow(200)
          .then(() => books[id].set('bill', books[id].get('ship')))
          .then(() => null),
      );
    }),
  ];
  const join = () => s.join(tasks, { slots: 10 * RUNS });
  await join();
  const runs = await s.fleet.submitMany(saga, [...programs.keys()]);
  const ignoreEnded = (error: unknown) => expect(error).toMatchObject({ code: 'ALREADY_ENDED' });
  for (const [id, task] of runs.entries()) {
    if (id % 5 !== 4) await task.cancel().catch(ignoreEnded);
    await s.sim.pass(APART_MS);
    if (round % 4 === 3 || random.next() > 0.12) continue;
    s.crash();
    // What the crashed process has sent must arrive before the undo of its effect.
    await s.sim.pass(SECOND / 2);
    await join();
  }
  await s.sim.pass(MINUTE);
  // A run that has failed with undos or an open commit can be continued.
  isTroubled = false;
  for (let retries = 0; retries < 2; retries += 1) {
    for (const type of ['saga', 'part']) await s.fleet.retryMany({ type });
    for (const { id } of (await s.fleet.tasks({ type: 'part', status: 'failed' })).tasks)
      if ((await s.fleet.task(id)).attempts.at(-1).blame?.isCleanup) await s.fleet.retry(id);
    await s.sim.pass(MINUTE / 2);
  }

  const statuses = new Set<string>();
  for (const [id, task] of runs.entries()) {
    const view = await s.fleet.task(task.id);
    const isShipped = (books[id].get('ship')?.done.size ?? 0) > 0;
    const status = `${view.status}${isShipped ? ' shipped' : ''}`;
    statuses.add(status);
    const isRight = isShipped ? view.status === 'completed' && books[id].has('bill') : view.endedAt !== null;
    if (!isRight || view.unfinished?.needsAttention)
      wrong.push(`${id} is ${status}: ${view.error?.message ?? view.diverged?.message}`);
    for (const [name, { done, undone }] of books[id]) {
      // A child that has failed or was cancelled undoes itself, even in a run that commits.
      const undos = isShipped && !name.endsWith(']') ? [0] : isShipped || done.size === 0 ? [0, 1] : [1];
      if (done.size > 1 || !undos.includes(undone.size))
        wrong.push(`${id} is ${status}, and ${name} was made ${done.size} and undone ${undone.size} times`);
    }
  }
  expect(wrong).toEqual([]);
  expect([...statuses]).toEqual(expect.arrayContaining(['completed shipped', 'cancelled']));
});
