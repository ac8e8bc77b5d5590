/** What the console says about a statechart, and which parts it highlights for an instance. */
import { expect, test } from 'vitest';
import { createMachine, fromPromise, setup } from 'xstate';
import { charts, ownChartOf } from '../../../src/cli/charts/own-chart.ts';
import { childId, diagramOf, type Arrow } from '../../../src/console/views/machines/diagram.ts';
import { acceptedEvents, instanceOf, timersByState } from '../../../src/console/views/machines/instance.ts';
import { arrowsOf, litBy } from '../../../src/console/views/machines/lit.ts';
import { linesOf } from '../../../src/console/views/machines/sizes.ts';
import { chartOf, chartTreeOf } from '../../../src/lib/chart-graph.ts';
import { parseShape } from '../../../src/wire/views/chart-shape.ts';
import { orderMachine } from '../../support/sample-machines.ts';

const chart = chartOf(orderMachine);
const order = diagramOf({ chart, isCounted: true });
const nameOf = ({ from, to }: Arrow): string => `${from} → ${to}`;
const labelled = (arrow: Arrow): string =>
  `${nameOf(arrow)}: ${linesOf(arrow, () => 1)
    .map(({ text }) => text)
    .join(' ')}`;

test("an arrow's label describes its trigger without XState's internal names", () => {
  const labels = order.arrows.map(labelled);
  expect(labels).toEqual(
    expect.arrayContaining([
      'cart → checkout: check out',
      'cart → cart: add item',
      'cart → abandoned: after 1 d',
      'delivered → closed: after 14 d',
      'screening → manualReview: screen failed',
      'routing → manualReview: if risky and not digital',
      'routing → fulfilment: otherwise',
      'fulfilment → shipped: when finished',
      'any: → cancelled: delete account',
      'any:checkout → checkout.address: start over',
    ]),
  );
  expect(labels.join()).not.toContain('xstate');
});

test('our own charts use their labels, and the task chart starts at an initial-state dot', () => {
  const task = diagramOf({ chart: ownChartOf(charts.task), isCounted: true, startsAbsent: true });
  expect(task.nodes.get('unborn')?.kind).toBe('start');
  expect(task.arrows.map(labelled)).toContain(
    'unborn → waiting.awaiting_approval: submitted if it needs approval',
  );
});

const [charging, reserving] = ['fulfilment.payment.charging', 'fulfilment.warehouse.reserving'];

test.each([
  ['CANCEL', ['checkout.review'], ['cancelled'], ['checkout → cancelled']],
  ['ADD_ITEM', ['cart'], ['cart'], ['cart → cart']],
  ['RESOLVED', ['withSupport'], ['checkout.review'], ['withSupport → checkout.resume']],
  ['done screen', ['screening'], [charging, reserving], ['screening → routing', 'routing → fulfilment']],
  [
    'done charge',
    [charging, reserving],
    ['fulfilment.payment.paid', reserving],
    [`${charging} → fulfilment.payment.paid`],
  ],
  ['UNKNOWN', ['cart'], ['cart'], []],
  ['CANCEL', [], ['cancelled'], []],
])('the event %s from %j to %j took the arrows %j', (event, from, to, arrows) => {
  expect(arrowsOf(order, { event, from, to }).map(nameOf)).toEqual(arrows);
});

test('the active states, the states before them and the last arrow are highlighted', () => {
  const moves = [
    { at: 2, event: 'NEXT', from: ['checkout.address'], to: ['checkout.delivery'] },
    { at: 1, event: 'CHECK_OUT', from: ['cart'], to: ['checkout.address'] },
  ];
  const lit = litBy(order, { states: ['checkout.delivery'], moves });
  expect(['cart', 'checkout', 'checkout.delivery', 'shipped'].map(lit.state)).toEqual([
    'been',
    'around',
    'active',
    '',
  ]);
  expect(
    order.arrows.filter((arrow) => lit.arrow(arrow) !== '').map((arrow) => [nameOf(arrow), lit.arrow(arrow)]),
  ).toEqual([
    ['cart → checkout', 'been'],
    ['checkout.address → checkout.delivery', 'last'],
  ]);
});

test('an operator is offered the events of the state and its ancestors, but no timer', () => {
  expect(acceptedEvents(order, ['delivered']).sort()).toEqual(['ADD_NOTE', 'DELETE_ACCOUNT', 'RETURN']);
});

test("an instance's timers and moves are matched to the chart, and malformed ones are ignored", () => {
  const event = 'xstate.error.actor.0.order.screening';
  const saved = {
    timers: [null, { at: 1e99, label: 'x' }, { at: 5, id: 'xstate.after.returnWindow.order.delivered' }],
    moves: [7, { at: 1, event, from: ['screening', 3], to: 'x' }],
  };
  const { timers, moves } = instanceOf(saved, chart);
  expect(moves).toEqual([{ at: 1, event: 'error screen', from: ['screening'], to: [] }]);
  expect([...timersByState(order, ['delivered'], timers)]).toEqual([
    ['delivered', { at: 5, event: 'after returnWindow' }],
  ]);
  expect(instanceOf('text', chart)).toEqual({
    version: null,
    context: undefined,
    timers: [],
    moves: [],
    machines: [],
  });
});

const check = createMachine({ id: 'fraud', initial: 'asking', states: { asking: {} } });
const payment = createMachine({
  initial: 'charging',
  id: 'pay',
  states: {
    charging: { invoke: { src: check }, after: { 500: 'paid' }, on: { again: '#pay' } },
    paid: { invoke: { src: fromPromise(async () => 1), onDone: 'charging' } },
  },
});
const shop = setup({ actors: { payment, parcel: check } }).createMachine({
  initial: 'paying',
  states: {
    paying: { invoke: { src: 'payment', onSnapshot: 'closed' }, after: { 500: 'closed' } },
    closed: {},
  },
});
const shopChart = parseShape(JSON.stringify(chartTreeOf(shop)))!;
const shopDiagram = diagramOf({ chart: shopChart, name: 'shop', isCounted: true });

test('invoked, spawned and inline child machines are regions beside their parent, with labelled arrows', () => {
  const { root, nodes, arrows } = shopDiagram;
  expect(root.children.map(({ label }) => label)).toEqual([
    'shop',
    'shop › payment',
    'shop › payment › fraud',
    'shop › parcel',
  ]);
  const inPayment = (id: string) => childId(['payment'], id);
  expect(['paying', inPayment('charging'), inPayment('paid')].map((id) => nodes.get(id)?.actors)).toEqual([
    ['runs payment'],
    ['runs fraud'],
    ['runs inline actor'],
  ]);
  expect(arrows.map(labelled)).toEqual(
    expect.arrayContaining([
      'paying → closed: payment changed or after 500 ms',
      `${inPayment('paid')} → ${inPayment('charging')}: inline actor done`,
      `${inPayment('charging')} → start:${inPayment('')}: again`,
    ]),
  );
});

test("a running child machine has its active states and its own timers, apart from its parent's", () => {
  const child = { kind: 'machine', src: 'payment', state: { value: 'charging' } };
  const inline = 'xstate.invoke.0.pay.charging';
  const saved = {
    actors: [
      { ...child, id: 'first', key: 'a' },
      { ...child, id: '0.pay.charging', key: 'b', parent: 'a', src: inline, state: { value: 'asking' } },
      { ...child, id: 'ended', key: 'c', end: 'done' },
      { ...child, id: 'orphan', key: 'd', parent: 'unknown' },
      { id: 'task', key: 'e', src: 'job' },
    ],
    timers: [
      { id: 'xstate.after.500.pay.charging', at: 1, owner: 'a' },
      { id: 'xstate.after.500.(machine).paying', at: 2 },
    ],
  };
  const { machines, timers } = instanceOf(saved, shopChart);
  const [charging, asking] = [childId(['payment'], 'charging'), childId(['payment', inline], 'asking')];
  expect(machines.map(({ id, states }) => [id, states])).toEqual([
    ['first', [charging]],
    [null, [asking]],
  ]);
  expect(shopDiagram.nodes.has(asking)).toBe(true);
  const byState = timersByState(shopDiagram, ['paying', charging, asking], timers);
  expect([...byState].map(([state, { at }]) => [state, at])).toEqual([
    ['paying', 2],
    [charging, 1],
  ]);
});

test('a machine that spawns itself has a finite chart', () => {
  const folder = createMachine({ initial: 'open', states: { open: {} } }, { actors: {} });
  Object.assign(folder.implementations.actors, { folder });
  expect(chartTreeOf(folder).children).toEqual([{ src: 'folder', chart: chartOf(folder) }]);
});
