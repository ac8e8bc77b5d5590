/** Seeded properties of rate windows, and of placement with groups and limits, against slow references. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { violations } from '../../../src/domain/checks/invariants.ts';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import { exceededLimitOf } from '../../../src/domain/limits/limits.ts';
import { LimitAudit } from '../../../src/domain/limits/audit.ts';
import { EMPTY_WINDOW, fitsAt, usedIn, withStart } from '../../../src/domain/limits/window.ts';
import { partsOfKey } from '../../../src/domain/base/state.ts';
import { decidePause, decideUnpause } from '../../../src/domain/fleet/decide-pauses.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { decideCancel } from '../../../src/domain/tasks/decide-tasks.ts';
import { LimitedFleet } from '../support/limited-fleet.ts';
import { ReferenceScheduler } from '../support/placement-reference.ts';
import { runsOf } from '../../support/sample.ts';

test('a rate window never undercounts, and frees a start at most 1/64 of its period late', async () => {
  const starts = fc.array(fc.tuple(fc.nat(40), fc.integer({ min: 1, max: 5 })), {
    maxLength: 300,
    size: 'max',
  });
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 3_000 }), starts, (perMs, steps) => {
      let [window, now] = [EMPTY_WINDOW, 1_750_000_000_000];
      const log: [number, number][] = [];
      const exact = (ms: number) => log.reduce((sum, [at, cost]) => (at + ms > now ? sum + cost : sum), 0);
      for (const [gap, cost] of steps) {
        now += gap;
        window = withStart(window, perMs, now, cost);
        log.push([now, cost]);
        const used = usedIn(window, perMs, now);
        const at = fitsAt(window, { starts: 20, perMs }, now, cost);
        const isEarliest = at === now || usedIn(window, perMs, at - 1) + cost > 20;
        if (used < exact(perMs) || used > exact(perMs + perMs / 64) || window.length > 132) return false;
        if (!isEarliest || usedIn(window, perMs, at) + cost > 20) return false;
      }
      return true;
    }),
    { numRuns: 100 },
  );
});

const scope = fc.constantFrom('*', 'type:scan', 'capability:gpu', 't:a', 't:b', 't:*', 't:*', 'u:*');
const running = fc.record({ running: fc.integer({ min: 1, max: 3 }) });
const rate = fc.record({
  starts: fc.integer({ min: 2, max: 6 }),
  perMs: fc.constantFrom(100, 1_000),
  counts: fc.constantFrom(undefined, undefined, undefined, 'tasks'),
});
const both = fc.tuple(running, rate).map(([one, other]) => ({ ...one, ...other }));
const kind = <const K extends string>(...names: K[]) => fc.constantFrom(...names);
const step = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      kind: kind('submit'),
      type: fc.constantFrom('scan', 'clean'),
      requiredCapabilities: fc.constantFrom<string[]>([], [], ['gpu']),
      priority: fc.constantFrom(5, 5, 5, 9),
      group: fc.constantFrom(undefined, 't:a', 't:a', 't:b', 't:c', 'u:a'),
      cost: fc.constantFrom(1, 1, 1, 2, 4),
      times: fc.integer({ min: 1, max: 4 }),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({ kind: kind('place'), capacity: fc.constantFrom(1, 2, Infinity, Infinity) }),
  },
  {
    weight: 7,
    arbitrary: fc.record({
      kind: kind('complete', 'complete', 'complete', 'return', 'cancel', 'timeOut', 'release'),
      nth: fc.nat(50),
    }),
  },
  { weight: 3, arbitrary: fc.record({ kind: kind('wait'), ms: fc.constantFrom(1, 50, 100, 600) }) },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: kind('limit'),
      scope,
      spec: fc.oneof(running, rate, rate, both, fc.constant(null)),
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: kind('pause', 'resume', 'resume', 'failOver'), scope }) },
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

function act(fleet: LimitedFleet, action: Exclude<Step, { kind: 'place' }>): void {
  const pick = <T>(all: readonly T[]) => ('nth' in action ? all[action.nth % all.length] : undefined);
  const tasks = [...fleet.state.tasks.values()];
  const active = pick(tasks.filter(({ status }) => status === 'assigned'))?.spec.id;
  if (action.kind === 'submit') {
    const { kind: _, times, ...task } = action;
    fleet.add({ ...task, maxRetries: 0 }, times);
  } else if (action.kind === 'wait') fleet.wait(action.ms);
  else if (action.kind === 'limit') fleet.limit(action.scope, action.spec);
  else if (action.kind === 'pause') decidePause(fleet, action.scope);
  else if (action.kind === 'resume') decideUnpause(fleet, [...fleet.state.pauses.keys()][0] ?? '*');
  else if (action.kind === 'cancel') {
    const task = pick(tasks.filter(({ status }) => status === 'pending'));
    if (task !== undefined) decideCancel(fleet, task.spec.id);
  } else if (action.kind === 'release') {
    const key = pick([...fleet.state.members.values()].flatMap(({ lingering }) => [...lingering]));
    if (key !== undefined) fleet.failed(partsOfKey(key).id);
  } else if (active === undefined) return;
  else if (action.kind === 'complete') fleet.completed(active);
  else if (action.kind === 'return') fleet.report(active, { kind: 'returned' });
  else if (action.kind === 'timeOut') {
    fleet.started(active);
    decideTimer(fleet, {
      kind: 'task.timeout',
      at: fleet.at,
      id: active,
      attempt: fleet.task(active).attempt,
    });
  }
}

test('placement with groups and limits matches the reference, and exceeds no limit', async () => {
  const numRuns = Number(process.env['RUNS'] ?? runsOf(250));
  const seen = { assigned: 0, held: 0, overpriced: 0, setAside: 0 };
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 120, size: 'max' }), (steps) => {
      const fleet = new LimitedFleet();
      fleet.join('any', { slots: 3, capabilities: ['gpu'] });
      fleet.join('scanner', { slots: 3, handles: ['scan'] });
      let reference = new ReferenceScheduler(fleet.state, fleet.options);
      const audit = new LimitAudit(fleet.state);
      const problems: string[] = [];
      fleet.beforeEvent = (event) => {
        if (event.type !== 'task.assigned') return;
        const { id, agent, attempt } = event;
        expect({ id, agent, attempt }).toEqual(reference.next());
        reference.assigning(event);
        seen.assigned += 1;
      };
      fleet.afterEvent = (event) => {
        reference.observe(event);
        problems.push(...audit.observe(event));
        if (event.type === 'task.failed' && event.end === null) seen.overpriced += 1;
      };
      for (const action of steps) {
        if (action.kind === 'failOver') {
          fleet.failOver();
          reference = new ReferenceScheduler(fleet.state, fleet.options);
        } else if (action.kind !== 'place') act(fleet, action);
        else {
          reference.begin(fleet.at);
          if (fleet.place(action.capacity).length === action.capacity) continue;
          expect(reference.next()).toBeNull();
          const pending = [...fleet.state.tasks.values()].filter(({ status }) => status === 'pending');
          if (pending.some(({ spec }) => exceededLimitOf(fleet.state, spec))) seen.setAside += 1;
          const { roomAt } = fleet.placement;
          if (roomAt !== null) seen.held += 1;
          // The leader sleeps until `roomAt`, so nothing may become possible earlier.
          expect(reference.wouldStartAt((roomAt ?? fleet.at + 5_000) - 1)).toBe(false);
        }
      }
      expect([...problems, ...audit.leaks(), ...violations(fleet.state)]).toEqual([]);
      const restored = restore(structuredClone(snapshotOf(fleet.state, { lastHash: '' }))).state;
      expect(canonical(restored)).toBe(canonical(fleet.state));
    }),
    { numRuns },
  );
  expect(seen.assigned).toBeGreaterThan(6 * numRuns);
  expect(seen.held).toBeGreaterThan(0.4 * numRuns);
  expect(seen.overpriced + seen.setAside).toBeGreaterThan(0.2 * numRuns);
  expect(Math.min(seen.overpriced, seen.setAside)).toBeGreaterThan(0.05 * numRuns);
});
