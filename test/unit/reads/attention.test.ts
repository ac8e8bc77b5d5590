/** The overview's list of what needs attention, and its rows of workflows and machines. */
import { expect, test } from 'vitest';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../src/lib/duration.ts';
import { QueriesStage } from '../support/queries-fixture.ts';

function stageOf() {
  const stage = new QueriesStage();
  const { fleet, queries } = stage;
  fleet.join('a');
  // Builds the indexes, so that events update them.
  queries.overview();
  const instance = (name: string, state: string, wake = {}): TaskId => {
    const id = fleet.running('a', { type: 'order', options: { name } });
    fleet.emit({ type: 'task.saved', id, attempt: 1, states: [state] });
    fleet.emit({ type: 'task.suspended', id, attempt: 1, wake });
    return id;
  };
  const attention = () => {
    const rows = queries.overview().attention;
    expect(stage.freshQueries().overview().attention).toEqual(rows);
    return rows;
  };
  return { stage, fleet, queries, instance, attention };
}

test('names the types that failed in the last day, the latest first', () => {
  const { fleet, attention } = stageOf();
  for (const type of ['mail', 'mail', 'charge']) {
    fleet.wait(HOUR_MS);
    fleet.failed(fleet.running('a', { type }), true);
  }
  expect(attention()).toMatchObject([
    { text: '1 task of `charge` failed', view: 'tasks', id: expect.any(String) },
    { text: '2 tasks of `mail` failed', view: 'failures', filter: { type: 'mail' } },
  ]);
  fleet.wait(DAY_MS + 1);
  expect(attention()).toEqual([]);
});

test('counts the tasks of the error that it shows, and puts the failures that a parent has survived last', () => {
  const { fleet, attention } = stageOf();
  const fail = (id, message) => {
    fleet.wait(MINUTE_MS);
    fleet.report(id, { kind: 'failed', error: { message }, isFinal: true });
  };
  for (const message of ['declined', 'declined', 'no address'])
    fail(fleet.running('a', { type: 'order' }), message);
  const parent = fleet.running('a', { type: 'order' });
  fleet.emit({ type: 'task.saved', id: parent, attempt: 1 });
  for (const key of ['a', 'b', 'c'])
    fail(fleet.running('a', { type: 'quote', parent: { id: parent, key, level: 1 } }), 'busy');
  expect(attention()).toMatchObject([
    { text: '2 tasks of `order` failed', detail: 'declined' },
    { text: '1 task of `order` failed', detail: 'no address' },
    { text: '3 tasks of `quote` failed', detail: 'busy' },
  ]);
});

test('a run is stuck after an hour without a timer, unless many of its type rest in that state', () => {
  const { fleet, instance, attention } = stageOf();
  const id = instance('order-17', 'paying');
  instance('order-18', 'shipping', { at: fleet.at + DAY_MS });
  for (let i = 0; i < 11; i += 1) instance(`cart-${i}`, 'idle');
  fleet.wait(HOUR_MS - MINUTE_MS);
  expect(attention()).toEqual([]);
  instance('order-19', 'paying');
  fleet.wait(2 * MINUTE_MS);
  expect(attention()).toMatchObject([{ kind: 'stuck', text: '`order-17` is still in `paying`', id }]);
  fleet.wait(HOUR_MS);
  expect(attention()).toMatchObject([
    { text: '2 runs of `order` are still in `paying`', filter: { type: 'order', state: 'paying' } },
  ]);
});

test('an actor that waits for its next call is not stuck, and its type is marked', () => {
  const { fleet, queries, instance, attention } = stageOf();
  const id = fleet.running('a', { type: 'account', options: { name: 'alice' } });
  fleet.emit({ type: 'task.saved', id, attempt: 1, isActor: true });
  fleet.emit({ type: 'task.suspended', id, attempt: 1, wake: {} });
  fleet.wait(2 * HOUR_MS);
  instance('order-17', 'paying');
  expect(attention()).toEqual([]);
  expect(queries.overview().runs.map(({ isActor }) => isActor)).toEqual([true, undefined]);
});

test('a running daemon is not stuck', () => {
  const { fleet, attention } = stageOf();
  const id = fleet.running('a', { type: 'watch', options: { name: 'gate', daemon: true } });
  fleet.emit({ type: 'task.saved', id, attempt: 1 });
  fleet.wait(2 * HOUR_MS);
  expect(attention()).toEqual([]);
});

test('a source that keeps reading is not stuck', () => {
  const { fleet, attention } = stageOf();
  const id = fleet.running('a', { type: 'readings', source: 'readings' });
  fleet.emit({ type: 'task.saved', id, attempt: 1 });
  fleet.wait(2 * HOUR_MS);
  expect(attention()).toEqual([]);
});

test('a call needs attention once another has waited five minutes for it', () => {
  const { fleet, attention } = stageOf();
  const id = fleet.running('a', { type: 'account', options: { name: 'alice' } });
  const send = (number, messageType) =>
    fleet.emit({ type: 'task.messaged', id, number, messageType, data: '{}' });
  send(1, 'verify');
  fleet.emit({ type: 'task.saved', id, attempt: 1, isActor: true, call: 1 });
  const since = fleet.at;
  fleet.emit({ type: 'task.suspended', id, attempt: 1, wake: { at: since + DAY_MS, messages: [] } });
  fleet.wait(HOUR_MS);
  send(2, 'deposit');
  fleet.wait(4 * MINUTE_MS);
  expect(attention()).toEqual([]);
  fleet.wait(2 * MINUTE_MS);
  expect(attention()).toMatchObject([{ text: 'call 1 (verify) blocks `account alice`', id, since }]);
  fleet.emit({ type: 'task.callDropped', id, call: 2 });
  expect(attention()).toEqual([]);
});

test('shows the votes that expire first, and warns in the last quarter of their time', () => {
  const { fleet, queries, attention } = stageOf();
  const first = fleet.propose({ description: 'pay the supplier', timeoutMs: DAY_MS });
  for (let i = 0; i < 3; i += 1) fleet.propose({ timeoutMs: 2 * DAY_MS });
  expect(queries.overview().votes[0]?.id).toBe(first);
  expect(attention()).toEqual([]);
  fleet.wait(0.8 * DAY_MS);
  expect(attention()).toMatchObject([{ kind: 'vote', id: first, detail: 'pay the supplier' }]);
});

test('counts the open runs of each type by state', () => {
  const { fleet, queries, instance } = stageOf();
  const oldestAt = fleet.at;
  instance('order-1', 'paying');
  fleet.wait(MINUTE_MS);
  for (const name of ['order-2', 'order-3']) instance(name, 'shipping');
  fleet.running('a', { type: 'plain' });
  expect(queries.overview().runs).toMatchObject([
    {
      type: 'order',
      open: 3,
      oldestAt,
      states: [
        { state: 'shipping', runs: 2 },
        { state: 'paying', runs: 1 },
      ],
    },
  ]);
});

test('the overview and sorted lists read as many tasks with 2,000 instances as with 1,000', () => {
  const { fleet, queries, instance } = stageOf();
  let reads = 0;
  const readsWith = (size: number): number => {
    for (let i = fleet.state.tasks.size; i < size; i += 1) {
      const task = fleet.task(instance(`order-${i}`, i < 3 ? 'paying' : 'idle'));
      const { spec } = task;
      Object.defineProperty(task, 'spec', { get: () => ((reads += 1), spec) });
    }
    fleet.wait(2 * HOUR_MS);
    reads = 0;
    expect(queries.overview().attention).toHaveLength(1);
    expect(queries.tasks({ name: 'order-17' }).tasks).toHaveLength(1);
    expect(queries.tasks({ sort: 'entered', state: 'paying' }).tasks).toHaveLength(3);
    for (const sort of ['name', 'state', 'entered'] as const)
      expect(queries.tasks({ sort, order: 'newest' }).tasks).toHaveLength(50);
    return reads;
  };
  const few = readsWith(1_000);
  expect(readsWith(2_000)).toBe(few);
});

test('a new cause is not hidden behind the larger ones of its type', () => {
  const { fleet, attention } = stageOf();
  for (const message of ['a', 'a', 'a', 'b', 'b', 'c', 'c', 'd', 'd', 'new']) {
    fleet.wait(MINUTE_MS);
    fleet.report(fleet.running('a', { type: 'order' }), {
      kind: 'failed',
      error: { message },
      isFinal: true,
    });
  }
  expect(attention().map(({ detail, text }) => detail ?? text)).toEqual([
    'a',
    'new',
    'd',
    'and 2 more errors',
  ]);
});

test('a queue that stands still is found without reading its backlog', () => {
  const { fleet, queries } = stageOf();
  const read = new Set();
  for (let i = 0; i < 2_000; i += 1) {
    const task = fleet.task(fleet.submit({ type: 'order' }));
    const { spec } = task;
    Object.defineProperty(task, 'spec', { get: () => (read.add(task), spec) });
    if (i < fleet.state.members.get('a').profile.slots)
      fleet.emit({ type: 'task.assigned', id: spec.id, agent: 'a', attempt: 1 });
  }
  fleet.wait(11 * MINUTE_MS);
  read.clear();
  expect(queries.overview().attention).toMatchObject([{ filter: { status: 'pending', type: 'order' } }]);
  expect(read.size).toBeLessThan(200);
});

const textsAbout = (queries, name) => {
  const { reasons, attention } = queries.overview(name);
  return [...reasons, ...attention].map(({ text }) => text);
};
const failing = (agent, more) => ({
  agent,
  type: 'infer',
  error: 'no device',
  isExcluded: false,
  since: 1,
  ...more,
});

test('a thing gets every line that names it, also one that the overview merges or only counts', () => {
  const { stage, fleet, queries, attention } = stageOf();
  const agents = 'b c d e f g h'.split(' ');
  for (const id of [...agents, 'bb', 'x', 'y', 'z']) fleet.join(id);
  for (const id of 'xyz') stage.states.set(id, 'dead');
  stage.failingAgents = agents.map((id) => failing(id));
  stage.problems = [
    {
      cause: 'of_a_later_release',
      subject: 'b',
      names: ['h'],
      count: 2,
      text: '`b` and `h` are hot',
      remedy: 'wait',
    },
  ];
  const ids = 'v w x y z'.split(' ').map((letter) => fleet.running('a', { type: `type-${letter}` }));
  for (const id of ids) fleet.failed(id, true);
  expect(
    attention()
      .map(({ text }) => text)
      .slice(3),
  ).toEqual(['and 2 more errors', 'agents `b`, `c`, `d`, `e`, `f` and 2 more keep failing tasks of `infer`']);
  expect(textsAbout(queries, 'h')).toEqual([
    '`b` and `h` are hot',
    'agent `h` keeps failing tasks of `infer`',
  ]);
  expect(textsAbout(queries, 'z')).toEqual(['z is dead']);
  expect(textsAbout(queries, 'bb')).toEqual([]);
  expect(textsAbout(queries, 'infer')).toHaveLength(1);
  for (const id of ids) expect(textsAbout(queries, id)).toEqual([expect.stringContaining('failed')]);
  expect(queries.agents({ first: 'troubled', limit: 4 }).agents.map(({ id }) => id)).toEqual([
    'x',
    'y',
    'z',
    'b',
  ]);
});

test('a failing agent has a line unless a reason names it, and the map marks it', () => {
  const { stage, fleet, queries, attention } = stageOf();
  fleet.join('b');
  stage.failingAgents = [failing('b', { isExcluded: true }), failing('c', { isExcluded: true })];
  const text = '`b` is excluded from `infer` (no device); so is `c`';
  stage.problems = [
    { cause: 'excluded_agents', subject: 'b', names: ['infer', 'c'], count: 2, text, remedy: 'repair it' },
  ];
  expect(attention()).toEqual([]);
  expect(textsAbout(queries, 'b')).toEqual([text]);
  expect(textsAbout(queries, 'c')).toEqual([text, 'agent `c` is excluded from `infer`']);
  stage.failingAgents.push(failing('e'));
  expect(attention()).toMatchObject([{ view: 'agents', id: 'e', detail: 'no device' }]);
  expect(queries.overview().members.filter(({ isFailing }) => isFailing)).toMatchObject([{ id: 'b' }]);
});

test('a drain forecast counts the free slots of the agents that can take each daemon', () => {
  const { stage, fleet, queries } = stageOf();
  for (const id of ['from', 'free', 'excluded', 'suspect'])
    fleet.join(id, { slots: id === 'from' ? 9 : 2, handles: ['watch'] });
  fleet.join('other', { handles: ['mail'] });
  stage.states.set('suspect', 'suspect').set('a', 'dead');
  stage.failingAgents = [failing('excluded', { type: 'watch', isExcluded: true })];
  const start = (name, more) =>
    fleet.running('from', { type: 'watch', options: { name, daemon: true, ...more } });
  start('gate');
  start('pinned', { agent: 'from' });
  fleet.running('from', { type: 'watch' });
  expect(queries.drainForecast(['from'])).toMatchObject({
    total: 2,
    withoutSlot: 1,
    paused: 0,
    daemons: [{ name: 'gate' }, { name: 'pinned' }],
  });
  expect(queries.drainForecast(['from', 'other']).unhandledTypes).toEqual(['mail']);
  start('yard');
  fleet.running('free', { type: 'watch' });
  expect(queries.drainForecast(['from']).withoutSlot).toBe(2);
  expect(queries.drainForecast(['from', 'free']).withoutSlot).toBe(3);
  expect(queries.drainForecast(['free', 'unknown']).total).toBe(0);
});

test("the line about voters' errors names each voter, whose page has its own error", () => {
  const { fleet, queries, attention } = stageOf();
  const panel = { seats: ['legal', 'fraud'], needs: 2 };
  const id = fleet.propose({ type: 'plan', timeoutMs: DAY_MS, panel, hasFleet: false });
  for (const [agent, seat] of Object.entries({ b: 'legal', c: 'fraud' })) {
    fleet.wait(1);
    fleet.emit({ type: 'seat.failed', id, seat, agent, message: `no ${seat} model` });
  }
  expect(attention()).toMatchObject([{ text: 'voters `b`, `c` failed in 1 vote on `plan`' }]);
  expect(queries.overview('b').attention).toMatchObject([
    { id, text: 'voter `b` failed in 1 vote on `plan`', detail: 'b for seat legal: no legal model' },
  ]);
  expect(textsAbout(queries, 'a')).toEqual([]);
});

test('the lines about an exclusion have its time, if the leader tells it', () => {
  const { stage, queries } = stageOf();
  const text = '`b` is excluded from `infer` (no device); so is `c`';
  stage.problems = [
    { cause: 'excluded_agents', subject: 'b', names: ['infer', 'c'], count: 2, text, remedy: 'repair it' },
  ];
  stage.failingAgents = [
    failing('b', { isExcluded: true, excludedAt: 5 }),
    failing('c', { isExcluded: true, excludedAt: 7 }),
  ];
  expect(queries.overview('c')).toMatchObject({ reasons: [{ since: 5 }], attention: [{ since: 7 }] });
  stage.failingAgents = [failing('b', { isExcluded: true })];
  expect(queries.overview('b').reasons).toMatchObject([{ since: null }]);
});

test.each([
  [[HOUR_MS], 0, 'a vote expires within 1 hour'],
  [[DAY_MS], 19.5 * HOUR_MS, 'a vote expires within 5 hours'],
  [[20 * HOUR_MS, DAY_MS], 19.5 * HOUR_MS, '2 votes on `plan` expire within 5 hours'],
])('the line about votes of %j ms says after %d ms when they expire', (timeouts, ms, text) => {
  const { fleet, attention } = stageOf();
  for (const timeoutMs of timeouts) fleet.propose({ type: 'plan', timeoutMs });
  fleet.wait(ms);
  expect(attention()).toMatchObject([{ text }]);
});
