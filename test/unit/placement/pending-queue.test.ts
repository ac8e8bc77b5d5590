/** Pending tasks, queued by their requirements. */
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { TaskSpec } from '../../../src/domain/base/events.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { firstEntry, nextBucket, Queues } from '../../../src/domain/placement/order/queues.ts';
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

it('a queue yields tasks by priority, then age, and skips those no longer waiting', () => {
  fc.assert(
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

it('an unconsumed queue holds at most about twice as many entries as waiting tasks', () => {
  fc.assert(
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

  it('has a unique signature', () => {
    const name = fc.stringMatching(/^[A-Za-z0-9_-]{1,3}$/);
    const requirement = fc.record({
      type: name,
      requiredCapabilities: fc.uniqueArray(name, { maxLength: 3 }),
    });
    fc.assert(
      fc.property(requirement, requirement, (a, b) => {
        expect(signatureOf(requirementOf({ spec: a })) === signatureOf(requirementOf({ spec: b }))).toBe(
          JSON.stringify(a) === JSON.stringify(b),
        );
      }),
    );
  });
});

it('tasks are totally ordered', () => {
  fc.assert(
    fc.property(fc.nat(9), fc.nat(9), fc.nat(3), fc.nat(3), (p, q, i, j) => {
      fc.pre(i !== j);
      const [a, b] = [waiting(i, { priority: p }), waiting(j, { priority: q })];
      expect(goesFirst(emptyState(), a, b)).toBe(!goesFirst(emptyState(), b, a));
    }),
  );
});
