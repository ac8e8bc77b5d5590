/** The time axis of a run's waterfall, the names of an instance's events, and the folding of large charts. */
import { expect, test } from 'vitest';
import { diagramOf, type Arrow } from '../../../src/console/views/machines/diagram.ts';
import { eventName, whyNoEvent } from '../../../src/console/views/machines/event-names.ts';
import { foldableIn, folded } from '../../../src/console/views/machines/folding.ts';
import { labelOf, litBy } from '../../../src/console/views/machines/lit.ts';
import { axisOf, labelsOn, placeOn } from '../../../src/console/views/run/folded-axis.ts';
import { chartOf } from '../../../src/lib/chart-graph.ts';
import { orderMachine } from '../../support/sample-machines.ts';

const DAY_MS = 86_400_000;
const work = (from: number, to: number) => ({ from, to, workFrom: from, state: 'done' as const });
const wait = (from: number, to: number) => ({ ...work(from, to), workFrom: null });

test('a long wait is folded, and the steps around it keep their proportions', () => {
  const axis = axisOf([work(0, 100), wait(100, DAY_MS), work(DAY_MS, DAY_MS + 300)]);
  const [first, last] = [placeOn(axis, 100), 1 - placeOn(axis, DAY_MS)];
  expect(first).toBeGreaterThan(0.2);
  expect(last / first).toBeCloseTo(3);
  expect(labelsOn(axis, 600, 0).filter(({ isFold }) => isFold)).toMatchObject([{ text: '23 h' }]);
});

test('a long step is not folded, unless it has not ended', () => {
  const folds = (state: 'done' | 'running') =>
    axisOf([work(0, 100), { ...work(100, DAY_MS), state }]).filter(({ isFolded }) => isFolded);
  expect(folds('done')).toEqual([]);
  expect(folds('running')).toMatchObject([{ from: 100, to: DAY_MS }]);
});

test.each([
  ['one moment', [wait(5, 5)]],
  ['only waits', [wait(0, DAY_MS), wait(DAY_MS, 3 * DAY_MS)]],
  ['2,000 waits', Array.from({ length: 2_000 }, (_, day) => work(day * DAY_MS, day * DAY_MS + 10))],
])('an axis of %s keeps times in order and within its ends', (_, rows) => {
  const axis = axisOf(rows);
  const places = rows.flatMap(({ from, to }) => [placeOn(axis, from), placeOn(axis, to)]);
  expect(places).toEqual(places.toSorted((a, b) => a - b));
  expect(places.every((place) => place >= 0 && place <= 1.000_001)).toBe(true);
});

test.each([
  ['event', 'PAY_NOW', 'PAY_NOW'],
  ['start', 'xstate.init', 'started'],
  ['timer', 'after 3600000', 'after 1 h'],
  ['actor', 'xstate.done.actor.card', 'card done'],
  ['actor', 'xstate.error.actor.0.(machine).shipping', 'shipping failed'],
] as const)('the %s %s is called %s', (kind, type, name) => {
  expect(eventName({ kind, type })).toBe(name);
});

const order = diagramOf({ chart: chartOf(orderMachine), isCounted: true, isUsers: true });
const nameOf = ({ from, to }: Arrow): string => `${from} → ${to}`;

test("a user's names are shown as written, and a state with its region", () => {
  expect(order.nodes.get('manualReview')?.label).toBe('manualReview');
  expect(order.arrows.flatMap(({ transitions }) => transitions.map(({ label }) => label))).toContain(
    'CHECK_OUT',
  );
  expect(labelOf(order, 'fulfilment.payment.charging')).toBe('fulfilment.payment.charging');
});

test('a folded chart keeps the regions of a parallel state, and the path through what it hides', () => {
  const foldable = foldableIn(order);
  const shown = folded(order, foldable, foldable);
  expect(shown.nodes.get('fulfilment')?.children.map(({ id }) => id)).toContain('fulfilment.payment');
  expect(shown.nodes.has('checkout.address')).toBe(false);
  const moves = [{ at: 1, event: 'RESOLVED', from: ['withSupport'], to: ['checkout.review'] }];
  const lit = litBy(order, { states: ['checkout.review'], moves });
  expect(shown.arrows.filter((arrow) => lit.arrow(arrow) === 'last').map(nameOf)).toEqual([
    'withSupport → checkout',
  ]);
});

test('an unfolded large chart has every arrow, and none crosses the border of a state', () => {
  const { arrows, parents } = folded(order, foldableIn(order), []);
  expect(new Set(arrows.flatMap(({ parts = [] }) => parts))).toEqual(new Set(order.arrows));
  expect(arrows.filter(({ from, to }) => parents.get(from) !== parents.get(to)).map(nameOf)).toEqual([]);
});

test.each([
  [5, 'is no longer kept'],
  [10, null],
  [901, 'does not exist'],
  [NaN, 'does not exist'],
])('a link to event %d, which is not loaded: %s', (number, why) => {
  expect(whyNoEvent(number, { first: 10, latest: 900 })).toBe(why);
});
