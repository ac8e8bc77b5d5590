/** Pending tasks, queued by their requirements. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { TaskSpec } from '../../../src/domain/base/events.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { BACKLOG_FROM, firstEntry, nextBucket, Queues } from '../../../src/domain/placement/order/queues.ts';
import { requirementOf, signatureOf } from '../../../src/domain/placement/eligibility/requirement.ts';
import { goesFirst } from '../../../src/domain/placement/order/ages.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';

const waiting = (ordinal: number, given: Partial<TaskSpec> = {}, status = 'pending') => ({
  spec: {
    id: `t${ordinal}` as TaskId,
    type: 'scan',
    payload: null,
    priority: 5,
    requiredCapabilities: [],
    target: null,
    maxRetries: 0,
    runTimeoutMs: null,
    notBefore: null,
    proposal: null,
    ...given,
  },
  ordinal,
  status,
  attempts: [],
});

const tasks = fc.array(fc.record({ priority: fc.integer({ min: 1, max: 10 }), isPending: fc.boolean() }), {
  minLength: 1,
  maxLength: 30,
});

it('a queue yields tasks by priority, then age, and skips those no longer waiting', async () => {
  await fc.assert(
    fc.property(tasks, (given) => {
      const all = given.map(({ priority }, i) => waiting(i, { priority }));
      const index = new Queues(emptyState());
      for (const task of all) index.add(task);
      const queue = [...index.all()][0]!;
      for (const task of all.filter((_, i) => !given[i]?.isPending)) {
        task.status = 'cancelled';
        index.remove(task);
      }
      const order = [];
      for (let bucket = nextBucket(queue); bucket !== undefined; bucket = nextBucket(queue)) {
        order.push(firstEntry(bucket).task);
        index.take(firstEntry(bucket), () => undefined);
      }
      const expected = all
        .filter((task) => task.status === 'pending')
        .sort((a, b) => b.spec.priority - a.spec.priority || a.ordinal - b.ordinal);
      expect(order).toEqual(expected);
      expect([...index.all()]).toEqual([]);
    }),
  );
});

it('an unconsumed queue holds at most about twice as many entries as waiting tasks', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(7), { minLength: 1, maxLength: 200, size: 'max' }), (fates) => {
      const index = new Queues(emptyState());
      // Never cancelled, and the first: the others are never at the top.
      index.add(waiting(0));
      let live = 1;
      fates.forEach((fate, i) => {
        const task = waiting(i + 1);
        index.add(task);
        live += 1;
        if (fate > 0) {
          task.status = 'cancelled';
          index.remove(task);
          live -= 1;
        }
        expect(index.size).toBeGreaterThanOrEqual(live);
        expect(index.size).toBeLessThanOrEqual(2 * live);
      });
    }),
  );
});

describe('a long queue', () => {
  const submitted = (ordinal: number) => ({ ...waiting(ordinal), submittedAt: ordinal >> 2 });

  it('has entries only for the tasks at its front', () => {
    const index = new Queues(emptyState());
    for (let ordinal = 0; ordinal < 5_000; ordinal += 1) index.add(submitted(ordinal), ordinal >> 2);
    const bucket = nextBucket([...index.all()][0]!)!;
    for (let ordinal = 0; ordinal < 5_000; ordinal += 1) {
      if (ordinal % 500 === 0) expect(bucket.tasks.count).toBe(BACKLOG_FROM + 1);
      if (firstEntry(bucket).task.ordinal !== ordinal) expect.fail(`task ${ordinal} is not next`);
      index.take(firstEntry(bucket), () => undefined);
    }
    expect([index.size, [...index.all()]]).toEqual([0, []]);
  });

  it('knows its oldest and its longest-ready task', async () => {
    const change = fc.record({
      kind: fc.constantFrom('submit', 'submit', 'take', 'cancel', 'retry', 'move', 'touch'),
      at: fc.nat(),
      count: fc.integer({ min: 1, max: 3 * BACKLOG_FROM }),
    });
    await fc.assert(
      fc.property(fc.array(change, { minLength: 4, maxLength: 16 }), (changes) => {
        const [all, readyAt, lanes] = [[], new Map(), new Map()];
        const index = new Queues(emptyState(), { laneOf: (task) => ({ lane: lanes.get(task) ?? 0 }) });
        const add = (task, at) => {
          if (index.add(task, at) !== readyAt.has(task)) expect.fail(`add of task ${task.ordinal}`);
          if (!readyAt.has(task)) readyAt.set(task, at);
        };
        const apply = {
          submit: () => add(all[all.push(submitted(all.length)) - 1], (all.length - 1) >> 2),
          take: () => {
            const [queue] = index.all();
            const entry = queue && firstEntry(nextBucket(queue)!);
            if (entry) index.take(entry, () => readyAt.delete(entry.task));
          },
          cancel: (task) => {
            if (index.remove(task) !== readyAt.delete(task)) expect.fail(`removal of task ${task.ordinal}`);
          },
          retry: (task) => add(task, all.length),
          move: (task) => {
            lanes.set(task, 1 - (lanes.get(task) ?? 0));
            add(task, task.submittedAt);
          },
          touch: (task) => add(task, task.submittedAt),
        };
        for (const { kind, at, count } of changes) {
          for (let i = 0; i < count; i += 1)
            if (kind === 'submit' || all.length > 0) apply[kind](all[(at + i) % all.length]);
          const queued = all.filter((task) => readyAt.has(task));
          const ordinals = Array.from(index.tasksIn('type:scan'), ({ ordinal }) => ordinal);
          expect(ordinals.sort((a, b) => a - b)).toEqual(queued.map(({ ordinal }) => ordinal));
          expect(index.size).toBeLessThanOrEqual(2 * queued.length);
          for (const queue of index.all()) {
            const own = queued.filter((task) => (lanes.get(task) ?? 0) === queue.lane);
            expect(firstEntry(nextBucket(queue)!).task).toBe(own[0]);
            own.sort((a, b) => readyAt.get(a) - readyAt.get(b));
            expect(nextBucket(queue)!.tasks.longestReady.task).toBe(own[0]);
          }
        }
      }),
      { numRuns: 60 },
    );
  });
});

describe('a requirement', () => {
  it('consists of only the type and the capabilities', () => {
    const index = new Queues(emptyState());
    index.add(waiting(0, { priority: 1, target: 'here' }));
    index.add(waiting(1, { priority: 9, target: 'there' }));
    index.add(waiting(2, { requiredCapabilities: ['a'] }));
    index.add(waiting(3, { type: 'clean' }));
    const queues = [...index.all()].map((queue) => [queue.requirement.type, queue.requirement.capabilities]);
    expect(queues).toEqual([
      ['scan', []],
      ['scan', ['a']],
      ['clean', []],
    ]);
  });

  it('has a unique signature', async () => {
    const name = fc.stringMatching(/^[A-Za-z0-9_-]{1,3}$/);
    const requirement = fc.record({
      type: name,
      requiredCapabilities: fc.uniqueArray(name, { maxLength: 3 }),
    });
    await fc.assert(
      fc.property(requirement, requirement, (a, b) => {
        expect(signatureOf(requirementOf({ spec: a })) === signatureOf(requirementOf({ spec: b }))).toBe(
          JSON.stringify(a) === JSON.stringify(b),
        );
      }),
    );
  });
});

it('tasks are totally ordered', async () => {
  await fc.assert(
    fc.property(fc.nat(9), fc.nat(9), fc.nat(3), fc.nat(3), (p, q, i, j) => {
      fc.pre(i !== j);
      const [a, b] = [waiting(i, { priority: p }), waiting(j, { priority: q })];
      expect(goesFirst(a, b)).toBe(!goesFirst(b, a));
    }),
  );
});
