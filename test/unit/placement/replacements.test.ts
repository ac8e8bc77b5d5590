/** With `replacementsOvertake`, a debounced task whose `maxDelayMs` has run out keeps its place, however often it is replaced. */
import { expect, test } from 'vitest';
import { BusyFleet, TICK_MS } from '../support/busy-fleet.ts';

/** The other slot stays in use. */
function withOneFreeSlot(settings = { replacementsOvertake: true }): BusyFleet {
  const fleet = new BusyFleet(2, settings);
  fleet.work({ runMs: Infinity });
  fleet.tick();
  return fleet;
}

/** Replaces the task every second, beside what `others` submits each time. Returns when one of the replacements first started. */
function debounce(fleet: BusyFleet, others: (second: number) => void, options = {}): number | undefined {
  const [startedAt, ids] = [fleet.at, []];
  const debounced = { name: 'document', replaces: true, maxDelayMs: 5_000, ...options };
  for (let second = 0; second < 30; second += 1) {
    others(second);
    ids.push(...fleet.work({ runMs: TICK_MS }, { type: 'index', delayMs: 2_000, options: debounced }));
    fleet.run(1_000);
  }
  const first = fleet.starts.find(({ id }) => ids.includes(id));
  return first && first.at - startedAt;
}

/** Keeps a queue of four seconds. */
const backlogOf =
  (fleet: BusyFleet, given = {}) =>
  (second: number) =>
    void fleet.work({ runMs: 1_000 }, given, second === 0 ? 5 : 1);

test('it queues behind the tasks that were submitted by then, and before the later ones', () => {
  const fleet = withOneFreeSlot();
  expect(debounce(fleet, backlogOf(fleet))).toBe(10_000);
});

test('a new leader gives it the same place', () => {
  const fleet = withOneFreeSlot();
  const others = (second: number) => {
    fleet.failOver();
    backlogOf(fleet)(second);
  };
  expect(debounce(fleet, others)).toBe(10_000);
});

test('its group keeps its turn', () => {
  const fleet = withOneFreeSlot();
  for (const name of 'abcd') fleet.work({ runMs: 1_000 }, { group: `tenant:${name}` }, 30);
  expect(debounce(fleet, () => undefined, { group: 'tenant:editor' })).toBe(9_000);
});

test.each([
  ['without the setting', () => new BusyFleet(1)],
  ['under a limit of one running task for each group', withOneFreeSlot],
])('its group keeps its turn %s', (name, fleetOf) => {
  const fleet = fleetOf();
  if (name.includes('limit')) fleet.limit('tenant:*', { running: 1 });
  for (const each of 'abcd') fleet.work({ runMs: 1_000 }, { group: `tenant:${each}` }, 30);
  expect(debounce(fleet, () => undefined, { group: 'tenant:editor' })).toBe(9_000);
});

test('under that limit, it does not pass an older task of its group that has another type', () => {
  const fleet = new BusyFleet(2, { replacementsOvertake: true });
  const group = 'customer:1';
  const options = { group, name: 'document', replaces: true, maxDelayMs: 1_000 };
  const save = () => fleet.work({ runMs: TICK_MS }, { type: 'index', delayMs: 500, options });
  fleet.limit('customer:*', { running: 1 });
  const blocker = fleet.work({ runMs: 5_000 }, { group });
  save();
  fleet.run(2_000);
  const deletion = fleet.work({ runMs: TICK_MS }, { group });
  const latest = save();
  fleet.run(5_000);
  expect(fleet.starts.map(({ id }) => id)).toEqual([...blocker, ...deletion, ...latest]);
});

test('it gets its start from tasks that keep coming back', () => {
  const fleet = withOneFreeSlot();
  fleet.work({ runMs: TICK_MS, returns: 'poll' });
  expect(debounce(fleet, () => undefined)).toBe(15_000 + TICK_MS);
});

test.each([
  ['is set before', 0],
  ['is set while it is overdue', 8],
])('under a limit of one running task that %s, it keeps its own place', (_, limitedAt) => {
  const fleet = withOneFreeSlot();
  const others = (second: number) => {
    if (second === limitedAt) fleet.limit('customer:*', { running: 1 });
    backlogOf(fleet, { group: 'customer:1' })(second);
  };
  expect(debounce(fleet, others, { group: 'customer:1' })).toBeUndefined();
});

test('without the setting, the last replacement starts after the tasks that were submitted before it', () => {
  const fleet = withOneFreeSlot({ replacementsOvertake: false });
  expect(debounce(fleet, backlogOf(fleet))).toBeUndefined();
  fleet.run(10_000);
  expect(fleet.task(fleet.starts.at(-1).id).spec.type).toBe('index');
});

test.each([
  ['it queues as it does with several slots', false, 10_000],
  ['a limit of one running task still keeps the order', true, undefined],
])('on a single slot, %s', (_, isLimited, startsAt) => {
  const fleet = new BusyFleet(1, { replacementsOvertake: true });
  if (isLimited) fleet.limit('*', { running: 1 });
  expect(debounce(fleet, backlogOf(fleet))).toBe(startsAt);
});
