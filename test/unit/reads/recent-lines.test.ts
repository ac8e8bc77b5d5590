/** Recent events as text: individually at a low rate, and as exact counts at a high rate. */
import { expect, it } from 'vitest';
import { RecentLines } from '../../../src/runtime/reads/events/recent-lines.ts';
import type { RecentView } from '../../../src/wire/views/history.ts';
import { Harness } from '../support/harness.ts';

/** Shows a fleet's entries as they are written; `add` gives those that are new. */
function watched(fleet: Harness): { readonly add: () => void; readonly view: () => RecentView } {
  const lines = new RecentLines(() => fleet.state);
  let known = fleet.entries.length;
  return {
    add: () => {
      for (const entry of fleet.entries.slice(known)) lines.add(entry, (known += 1));
    },
    view: () => lines.view(),
  };
}

it('at a low rate, keeps every line except housekeeping', () => {
  const fleet = new Harness();
  const { add, view } = watched(fleet);
  fleet.join('ada');
  fleet.submit({ type: 'scan' });
  add();
  expect(view().rows.map(({ line }) => line?.kind)).toEqual(['agent.joined', 'task.submitted']);
});

it('at a high rate, counts routine events by kind and type, and keeps important ones', () => {
  const fleet = new Harness();
  const { add, view } = watched(fleet);
  for (let each = 0; each < 50; each += 1) fleet.submit({ type: each < 40 ? 'scan' : 'parse' });
  fleet.join('ada');
  for (let each = 0; each < 5; each += 1) fleet.submit({ type: 'scan' });
  add();
  const { rows, perSecond } = view();
  expect(rows.map(({ line, folded }) => line?.kind ?? folded?.total)).toEqual([
    ...Array<string>(20).fill('task.submitted'),
    30,
    'agent.joined',
    5,
  ]);
  expect(rows[20]?.folded?.kinds).toEqual([
    { kind: 'task.submitted', type: 'scan', number: 20 },
    { kind: 'task.submitted', type: 'parse', number: 10 },
  ]);
  expect(perSecond).toBe(55);
});

it('returns to individual lines one second after the rate falls', () => {
  const fleet = new Harness();
  const { add, view } = watched(fleet);
  for (let each = 0; each < 30; each += 1) fleet.submit();
  fleet.wait(1_000);
  fleet.submit();
  fleet.wait(1_000);
  fleet.submit();
  add();
  expect(
    view()
      .rows.slice(20)
      .map(({ folded }) => folded?.total ?? 'line'),
  ).toEqual([11, 'line']);
});

it('reports the entry after which it is complete, even after dropping old rows', () => {
  const fleet = new Harness();
  const { add, view } = watched(fleet);
  expect(view().after).toBe(fleet.state.sequence);
  for (let each = 0; each < 601; each += 1) {
    fleet.submit();
    fleet.wait(1_000);
  }
  add();
  const { after, rows } = view();
  expect([rows.length, rows[0]?.line?.sequence]).toEqual([300, after + 1]);
});
